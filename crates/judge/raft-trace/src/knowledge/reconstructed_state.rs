//! The state of a Raft cluster as reconstructed from its trace, and its update by one event.

use std::collections::VecDeque;

use crate::event::{Message, NodeId, RaftEvent, RaftEventKind, RaftState, Role};
use crate::knowledge::durability_evidence::DeliveredRaftResponse;
use crate::knowledge::entry_terms::RunLengthLogTerms;
use crate::knowledge::terms::ReconstructedTermTable;
use crate::node_names::NodeNames;
use crate::violation::{CheckResult, RaftRule, node_label, violation};

/// The state of one Raft node as reconstructed from the trace.
#[derive(Clone, Debug, Default)]
pub(crate) struct ReconstructedNodeState {
    /// The node's latest event; `None` if nothing is known of it.
    pub(crate) latest: Option<RaftEvent>,
    /// The Raft state that the node logged with its latest trace event.
    pub(crate) state: RaftState,
    pub(crate) log: RunLengthLogTerms,
    /// The term in which the node's trace starts, if it starts in the middle of the run.
    pub(crate) since: Option<u64>,
    /// The highest term that the node has reached and not lost in a crash.
    pub(crate) reached: u64,
    /// The last AppendEntries, heartbeat or InstallSnapshot request that this node received from a
    /// leader. It is cleared by a message of an earlier term and by a restart.
    pub(crate) received: Option<ReceivedLeaderMessage>,
    /// The latest `RequestVote` received that was not of an earlier term, with its receive event.
    pub(crate) vote_request: Option<(Message, RaftEvent)>,
    /// True if the node started or restarted with an empty log and has received nothing since. It
    /// may then be bootstrapped with entries that no leader sent.
    pub(crate) is_new: bool,
    /// True if the node acknowledges its own appends by a message to itself, as in etcd.
    pub(crate) acks_itself: bool,
    /// The term and log entries that this node must have persisted, as proved by its responses that
    /// other nodes received.
    pub(crate) stored: StableStorageLowerBounds,
    /// The node's responses that others received, but that are not yet known to precede its next
    /// crash.
    pub(crate) answers: VecDeque<DeliveredRaftResponse>,
    /// The number of the node's events checked so far.
    pub(crate) events: u64,
}

/// Lower bounds on the contents of a node's stable storage.
#[derive(Clone, Debug)]
pub(crate) struct StableStorageLowerBounds {
    /// The highest term of the node's responses that are known to precede its next crash. `term_at`
    /// is the event that received that response.
    pub(crate) term: u64,
    pub(crate) term_at: Option<RaftEvent>,
    /// The index up to which the log is known to be durable.
    pub(crate) last: u64,
    pub(crate) last_at: Option<RaftEvent>,
    /// The index up to which all versions of the log that may be on disk agree, or `u64::MAX` if no
    /// truncation is pending.
    pub(crate) stable_prefix: u64,
    /// The term in which the node last truncated its log, or may have before its trace starts.
    pub(crate) truncated_in: u64,
}

impl Default for StableStorageLowerBounds {
    fn default() -> Self {
        Self {
            term: 0,
            term_at: None,
            last: 0,
            last_at: None,
            stable_prefix: u64::MAX,
            truncated_in: 0,
        }
    }
}

impl StableStorageLowerBounds {
    /// Records a truncation after index `last`. The disk may still hold the removed entries.
    pub(crate) fn truncate(&mut self, last: u64, term: u64) {
        self.last = self.last.min(last);
        self.stable_prefix = self.stable_prefix.min(last);
        self.truncated_in = term;
    }
}

/// A leader's message whose effect on the receiver's state is being tracked.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ReceivedLeaderMessage {
    pub(crate) message: Message,
    pub(crate) event: RaftEvent,
    /// True once the follower's trace events show that it accepted or rejected the leader's
    /// message. For a heartbeat it is true from the start.
    pub(crate) is_done: bool,
    /// The index up to which the receiver's log matches the leader's after acceptance.
    pub(crate) matched: u64,
    /// The log index up to which the leader's message allows the follower to commit.
    pub(crate) commit: u64,
}

/// The reconstructed state of a run: its nodes, terms and committed entries.
#[derive(Clone, Debug, Default)]
pub(crate) struct ReconstructedClusterState {
    pub(crate) names: NodeNames,
    pub(crate) members: Vec<ReconstructedNodeState>,
    pub(crate) terms: ReconstructedTermTable,
    /// The terms of the log entries that any node is known to have committed.
    pub(crate) committed: RunLengthLogTerms,
    /// True while checking a receive event whose send has not been seen. Such an event proves
    /// nothing about the sender's next events.
    pub(crate) is_ahead: bool,
    /// The number of votes, elections and commits that were checked.
    pub(crate) decisions: u64,
    /// True if an election or a leader's commit could not be checked for a quorum because the
    /// voters were not known.
    pub(crate) lacks_voters: bool,
}

impl ReconstructedClusterState {
    pub(crate) fn member(&mut self, node: NodeId) -> &mut ReconstructedNodeState {
        if self.members.len() <= node.index() {
            self.members.resize_with(node.index() + 1, ReconstructedNodeState::default);
        }
        &mut self.members[node.index()]
    }

    /// Returns a node's label for error messages, as in `node 3`.
    pub(crate) fn node_label(&self, node: NodeId) -> String {
        node_label(&self.names, node)
    }

    /// Checks a trace event against the rules of Raft and applies it to the reconstructed state.
    /// Any message that it receives must already have been sent, or be assumed to have been.
    pub(crate) fn check_event(&mut self, event: &RaftEvent) -> CheckResult {
        if event.kind == RaftEventKind::Start {
            self.restart(event)?;
        } else {
            self.check_term(event)?;
            self.check_vote(event)?;
            self.check_log(event)?;
            self.check_role(event)?;
            self.check_commit(event)?;
        }
        match event.kind {
            RaftEventKind::Send(message) => self.send(event, &message)?,
            RaftEventKind::Receive(message) => self.receive(event, &message)?,
            RaftEventKind::Start | RaftEventKind::Step => {}
        }
        let member = self.member(event.node);
        member.state = event.state;
        member.latest = Some(*event);
        member.events += 1;
        self.note_leader(event);
        Ok(())
    }

    /// Initialises a node from the state in its first event. Its earlier history, if any, is
    /// unknown.
    pub(crate) fn begin(&mut self, event: &RaftEvent) -> CheckResult {
        let state = event.state;
        let is_new = state.term == 0 && state.last == 0;
        let member = self.member(event.node);
        member.is_new = is_new;
        member.since = (!is_new).then_some(state.term);
        member.reached = state.term;
        member.log = RunLengthLogTerms::unknown(state.last);
        member.state = state;
        member.latest = Some(*event);
        if is_new {
            return Ok(());
        }
        // The node may have overwritten acknowledged entries that are still on its disk.
        member.stored.truncate(0, state.term);
        let log = member.log.clone();
        let term = self.terms.get_mut(state.term);
        let record = term.record_mut(event.node);
        record.stored = state.last;
        if let Some(vote) = state.vote {
            record.vote.get_or_insert((vote, *event));
        }
        match state.role {
            Role::Follower => {}
            Role::Candidate => term.candidates |= event.node.singleton(),
            Role::Leader => {
                term.is_shown = true;
                term.begins_at = state.last;
                term.log = log;
                term.commit = term.commit.max(state.commit);
                term.commit_at = Some(*event);
                self.check_only_leader(event, event.node, state.term)?;
            }
        }
        self.begin_commit(event)
    }

    fn check_term(&mut self, event: &RaftEvent) -> CheckResult {
        let member = self.member(event.node);
        let (had, has) = (member.state.term, event.state.term);
        if has >= had {
            member.reached = member.reached.max(has);
            return Ok(());
        }
        let cause = member.latest;
        let description =
            format!("{} goes back from term {had} to term {has}", self.node_label(event.node));
        violation(RaftRule::Term, event, description, [cause])
    }

    /// Checks that a node votes at most once per term. Its state shows a vote only after the
    /// response.
    fn check_vote(&mut self, event: &RaftEvent) -> CheckResult {
        let state = event.state;
        let member = &self.members[event.node.index()];
        if state.vote == member.state.vote && state.term == member.state.term {
            return Ok(());
        }
        self.decisions += u64::from(state.vote.is_some());
        let record = self.terms.get_mut(state.term).record_mut(event.node);
        let (vote, cause) = match (record.vote, state.vote) {
            (None, None) => return Ok(()),
            (None, Some(vote)) => {
                record.vote = Some((vote, *event));
                return Ok(());
            }
            (Some((before, _)), Some(vote)) if before == vote => return Ok(()),
            (Some((vote, cause)), _) => (vote, cause),
        };
        let description = match state.vote {
            Some(now) => self.describe_double_vote(event.node, now, vote, state.term),
            None => format!(
                "{} forgets in term {} that it voted for {}",
                self.node_label(event.node),
                state.term,
                self.names.name(vote)
            ),
        };
        violation(RaftRule::Vote, event, description, [Some(cause)])
    }

    pub(crate) fn describe_double_vote(
        &self,
        who: NodeId,
        now: NodeId,
        before: NodeId,
        term: u64,
    ) -> String {
        let [now, before] = [now, before].map(|node| self.names.name(node));
        format!("{} votes for {now} in term {term}, but voted for {before}", self.node_label(who))
    }
}
