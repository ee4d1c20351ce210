//! Checks that a node keeps its term, vote and log across a crash.
//!
//! A node may lose any state that no other node has observed. Only a response received before the
//! crash proves that the sender had made its term, vote and log durable.

use crate::event::RaftEvent;
use crate::knowledge::entry_terms::RunLengthLogTerms;
use crate::knowledge::reconstructed_state::ReconstructedClusterState;
use crate::violation::{CheckResult, RaftRule, entry_range, violation};

impl ReconstructedClusterState {
    /// Checks and applies the state with which a node restarts.
    pub(crate) fn restart(&mut self, event: &RaftEvent) -> CheckResult {
        let (state, node) = (event.state, event.node);
        let who = self.node_label(node);
        let member = &self.members[node.index()];
        let (stored, latest) = (member.stored.clone(), member.latest);
        if state.term < stored.term {
            let description = format!(
                "{who} starts again in term {}, but had answered in term {}",
                state.term, stored.term
            );
            return violation(RaftRule::Term, event, description, [stored.term_at, latest]);
        }
        if state.last < stored.last {
            let description = format!(
                "{who} starts again without {}, which it had acknowledged",
                entry_range(state.last + 1, stored.last)
            );
            return violation(RaftRule::Durability, event, description, [stored.last_at, latest]);
        }
        if state.commit > state.last {
            let description = format!(
                "{who} starts again with entry {} committed, but its log ends at {}",
                state.commit, state.last
            );
            return violation(RaftRule::MonotoneCommit, event, description, [latest]);
        }
        self.forget_votes(event)?;
        // Acknowledgements of entries that were lost in the crash were never sent.
        for term in self.terms.since(stored.truncated_in) {
            if term.record(node).is_some_and(|record| record.stored > state.last) {
                term.record_mut(node).stored = state.last;
            }
        }
        let member = self.member(node);
        member.log.truncate(stored.stable_prefix);
        member.log.extend_from(&RunLengthLogTerms::default(), state.last);
        member.log.truncate(state.last);
        member.reached = state.term;
        member.received = None;
        member.stored.stable_prefix = u64::MAX;
        member.is_new = state.last == 0;
        Ok(())
    }

    /// Discards the votes that the crash may have lost, and checks that durable ones survived.
    fn forget_votes(&mut self, event: &RaftEvent) -> CheckResult {
        let (state, node) = (event.state, event.node);
        let mut broke = None;
        for term in self.terms.since(state.term) {
            let is_this = term.term == state.term;
            let Some(record) = term.record(node) else { continue };
            let Some((vote, given)) = record.vote else { continue };
            if is_this && state.vote == Some(vote) {
                continue;
            }
            let heard = record.vote_durable.filter(|(heard, _)| *heard == vote);
            if heard.is_some() || is_this && state.vote.is_some() {
                broke = Some((vote, [Some(given), heard.map(|(_, event)| event)]));
                continue;
            }
            term.record_mut(node).vote = None;
        }
        if let Some((vote, causes)) = broke {
            let description = match state.vote {
                Some(now) => self.describe_double_vote(node, now, vote, state.term),
                None => format!(
                    "{} starts again in term {} and has forgotten that it voted for {}",
                    self.node_label(node),
                    state.term,
                    self.names.name(vote)
                ),
            };
            return violation(RaftRule::Vote, event, description, causes);
        }
        if let Some(vote) = state.vote {
            self.terms.get_mut(state.term).record_mut(node).vote.get_or_insert((vote, *event));
        }
        Ok(())
    }
}
