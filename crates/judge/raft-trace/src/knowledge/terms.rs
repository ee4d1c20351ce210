//! The reconstructed facts of each term: its leader, its votes and its acknowledged entries.

use crate::event::{NodeBitSet, NodeId, RaftEvent};
use crate::knowledge::durability_evidence::RecentLeaderIndices;
use crate::knowledge::entry_terms::RunLengthLogTerms;

/// The number of recent Raft terms whose records the checker keeps when it prunes them, besides any
/// node's current term. It prunes once there are more than twice as many. Discarded terms are not
/// checked.
const TERMS_MAX: usize = 512;

/// The vote and acknowledgements of one node in one term.
#[derive(Clone, Debug, Default)]
pub(crate) struct NodeVoteAndAcksInTerm {
    /// The candidate that the node voted for, and the event that shows it.
    pub(crate) vote: Option<(NodeId, RaftEvent)>,
    /// The candidate that received the node's vote, and the receive event.
    pub(crate) vote_received: Option<(NodeId, RaftEvent)>,
    /// The candidate that received this node's vote, with the receive event, but only if the vote
    /// arrived before the voter's next crash, which proves it durable.
    pub(crate) vote_durable: Option<(NodeId, RaftEvent)>,
    /// The highest index that the node acknowledged in this term. A restart may lower it to the end
    /// of the node's log, and a trace that starts in this term sets it to that end.
    pub(crate) stored: u64,
    /// The trace event in which the node sent its highest log acknowledgement of this term.
    pub(crate) stored_at: Option<RaftEvent>,
    /// The highest log index for which the term's leader received this node's acknowledgement
    /// (Raft's `matchIndex`).
    pub(crate) match_index: u64,
    /// The trace event in which the leader received this node's highest log acknowledgement of the
    /// term.
    pub(crate) match_event: Option<RaftEvent>,
}

/// The candidates, leader, log and votes of one Raft term, as reconstructed from the trace.
#[derive(Clone, Debug, Default)]
pub(crate) struct ReconstructedTermState {
    pub(crate) term: u64,
    /// The nodes that were candidates in this Raft term.
    pub(crate) candidates: NodeBitSet,
    /// The leader of this Raft term, and the first trace event that shows it.
    pub(crate) leader: Option<(NodeId, RaftEvent)>,
    /// True if the leader's own trace events show that it leads this term, not only the messages
    /// that other nodes received.
    pub(crate) is_shown: bool,
    /// True if the trace shows the leader's election.
    pub(crate) is_elected: bool,
    /// The index up to which entries may have been acknowledged before the leader's trace starts.
    pub(crate) begins_at: u64,
    /// The leader's log. It only grows during the term.
    pub(crate) log: RunLengthLogTerms,
    /// The leader's commit index.
    pub(crate) commit: u64,
    /// The event in which the leader reached its commit index, or its first event as leader if the
    /// index has not grown since.
    pub(crate) commit_at: Option<RaftEvent>,
    pub(crate) history: RecentLeaderIndices,
    records: Vec<NodeVoteAndAcksInTerm>,
}

impl ReconstructedTermState {
    pub(crate) fn record(&self, node: NodeId) -> Option<&NodeVoteAndAcksInTerm> {
        self.records.get(node.index())
    }

    pub(crate) fn record_mut(&mut self, node: NodeId) -> &mut NodeVoteAndAcksInTerm {
        if self.records.len() <= node.index() {
            self.records.resize_with(node.index() + 1, NodeVoteAndAcksInTerm::default);
        }
        &mut self.records[node.index()]
    }

    pub(crate) fn is_led_by(&self, node: NodeId) -> bool {
        self.leader.is_some_and(|(leader, _)| leader == node)
    }

    /// Returns the nodes whose record of votes and acknowledgements in this term satisfies `has`.
    pub(crate) fn nodes_where(&self, has: impl Fn(&NodeVoteAndAcksInTerm) -> bool) -> NodeBitSet {
        let records = (0..).map(NodeId).zip(&self.records);
        records.filter(|(_, record)| has(record)).map(|(node, _)| node.singleton()).sum()
    }
}

/// The reconstructed state of each Raft term that the checker still remembers, in ascending order
/// of term.
#[derive(Clone, Debug, Default)]
pub(crate) struct ReconstructedTermTable {
    all: Vec<ReconstructedTermState>,
    /// The highest Raft term whose record was discarded to limit memory, or 0 if there is none.
    forgotten: u64,
}

impl ReconstructedTermTable {
    pub(crate) fn get(&self, term: u64) -> Option<&ReconstructedTermState> {
        // Fast path: lookups are nearly always for the latest term.
        if let Some(last) = self.all.last().filter(|last| last.term == term) {
            return Some(last);
        }
        let at = self.all.binary_search_by_key(&term, |one| one.term).ok()?;
        self.all.get(at)
    }

    pub(crate) fn get_mut(&mut self, term: u64) -> &mut ReconstructedTermState {
        let at = match self.all.last() {
            Some(last) if last.term == term => self.all.len() - 1,
            _ => match self.all.binary_search_by_key(&term, |one| one.term) {
                Ok(at) => at,
                Err(at) => {
                    self.all.insert(
                        at,
                        ReconstructedTermState { term, ..ReconstructedTermState::default() },
                    );
                    at
                }
            },
        };
        &mut self.all[at]
    }

    /// Returns whether the record of the Raft term `term` may have been discarded, so that nothing
    /// can be checked about it.
    pub(crate) fn has_forgotten(&self, term: u64) -> bool {
        term <= self.forgotten && self.get(term).is_none()
    }

    /// Returns the records of the Raft terms after `term`, latest first.
    pub(crate) fn after(&self, term: u64) -> impl Iterator<Item = &ReconstructedTermState> {
        self.all.iter().rev().take_while(move |one| one.term > term)
    }

    /// Returns the records of the Raft terms before `term`, latest first.
    pub(crate) fn before(&self, term: u64) -> impl Iterator<Item = &ReconstructedTermState> {
        self.all.iter().rev().skip_while(move |one| one.term >= term)
    }

    /// Returns the records of the Raft terms from `term` on, latest first.
    pub(crate) fn since(&mut self, term: u64) -> impl Iterator<Item = &mut ReconstructedTermState> {
        self.all.iter_mut().rev().take_while(move |one| one.term >= term)
    }

    /// Returns the commit event of the earliest leader that committed entry `index`.
    pub(crate) fn committed(&self, index: u64) -> Option<RaftEvent> {
        self.all.iter().find(|term| term.commit >= index).and_then(|term| term.commit_at)
    }

    /// Once there are too many records of Raft terms, discards the oldest, except those for which
    /// `is_used` holds.
    pub(crate) fn forget(&mut self, is_used: impl Fn(u64) -> bool) {
        if self.all.len() <= 2 * TERMS_MAX {
            return;
        }
        let old = self.all.len() - TERMS_MAX;
        let mut at = 0;
        let forgotten = &mut self.forgotten;
        self.all.retain(|one| {
            at += 1;
            let keep = at > old || is_used(one.term);
            if !keep {
                *forgotten = (*forgotten).max(one.term);
            }
            keep
        });
    }
}
