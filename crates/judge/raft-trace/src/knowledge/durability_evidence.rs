//! Evidence of what a Raft node must have persisted, for checking its restarts: its responses that
//! other nodes received, and the recent log and commit indices of leaders.

use std::collections::VecDeque;

use crate::event::{Message, RaftEvent};

/// The maximum number of remembered pairs of log and commit index per Raft leader, and of responses
/// per node that are not yet known to precede its next crash.
pub(crate) const HISTORY_MAX: usize = 32;

/// A Raft response that its addressee received, kept as evidence of what the sender must have
/// persisted.
#[derive(Clone, Copy, Debug)]
pub(crate) struct DeliveredRaftResponse {
    pub(crate) message: Message,
    /// The trace event in which the response was received. `number` is its position among the
    /// receiver's events.
    pub(crate) event: RaftEvent,
    pub(crate) number: u64,
}

/// A Raft leader's last log index and commit index, with the position of the trace event from which
/// they held.
#[derive(Clone, Copy, Debug)]
pub(crate) struct LeaderLogAndCommitIndex {
    pub(crate) last: u64,
    pub(crate) commit: u64,
    /// The position, among the leader's trace events, of the first event with these log and commit
    /// indices; 0 if they may have held earlier.
    pub(crate) number: u64,
}

/// The most recent pairs of last log index and commit index of a Raft leader, oldest first.
#[derive(Clone, Debug, Default)]
pub(crate) struct RecentLeaderIndices(VecDeque<LeaderLogAndCommitIndex>);

impl RecentLeaderIndices {
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn push(&mut self, step: LeaderLogAndCommitIndex) {
        if self.0.back().is_some_and(|own| (own.last, own.commit) == (step.last, step.commit)) {
            return;
        }
        if self.0.len() == HISTORY_MAX {
            self.0.pop_front();
            self.0.front_mut().into_iter().for_each(|first| first.number = 0);
        }
        self.0.push_back(step);
    }

    /// Returns the position of the leader's earliest event that could have sent a message with
    /// these `last` and `commit` indices, or 0 if that is unknown.
    pub(crate) fn sent_after(&self, last: u64, commit: u64) -> u64 {
        let may = |step: &&LeaderLogAndCommitIndex| step.last >= last && step.commit >= commit;
        self.0.iter().rev().take_while(may).last().map_or(0, |step| step.number)
    }
}
