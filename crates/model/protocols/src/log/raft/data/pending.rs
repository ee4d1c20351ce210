//! The state of Raft membership changes that are in progress, at the client and at the leader.

use alloc::vec::Vec;

use quorate_kernel::{Data, Notation, Process, Term};
use quorate_problems::{ChangeRefusal, MembershipChange};

use super::ids::RequestId;

/// The membership changes that this process has requested since its last restart and that have no
/// result yet. They are sent one at a time.
#[derive(Clone, Default, Data)]
#[data(notation)]
pub struct OutstandingMembershipChanges {
    pub(in crate::log::raft) open: Vec<MembershipChange>,
    /// The number of this process's membership change requests that have been carried out or
    /// refused since its last restart.
    pub(in crate::log::raft) completed: u64,
}

impl Notation for OutstandingMembershipChanges {
    fn notation(&self) -> Term {
        Term::shown(&self.open)
    }
}

impl OutstandingMembershipChanges {
    pub(in crate::log::raft) fn has_outstanding(&self) -> bool {
        !self.open.is_empty()
    }
}

/// A membership change that the leader has accepted but not yet appended to its log.
#[derive(Clone, Default, Data)]
pub(in crate::log::raft) struct PendingMembershipChange {
    pub(in crate::log::raft) client: Process,
    pub(in crate::log::raft) request_id: RequestId,
    pub(in crate::log::raft) change: MembershipChange,
    /// The log index that the new voters must reach to end the current catch-up round; 0 before the
    /// first round.
    pub(in crate::log::raft) target: u64,
    /// True if the current catch-up round may show that the new voters have caught up, because it
    /// is not the first round and so began after they had replied to the leader.
    pub(in crate::log::raft) round_counts: bool,
    /// The duration of the new voters' current catch-up round, in heartbeat intervals.
    /// `total_intervals` is that of all rounds.
    pub(in crate::log::raft) round_intervals: u32,
    pub(in crate::log::raft) total_intervals: u32,
}

/// A membership change request that a leader has refused in its term, with the reason.
#[derive(Clone, Data)]
pub(in crate::log::raft) struct RefusedMembershipChange {
    pub(in crate::log::raft) client: Process,
    pub(in crate::log::raft) request_id: RequestId,
    pub(in crate::log::raft) reason: ChangeRefusal,
}
