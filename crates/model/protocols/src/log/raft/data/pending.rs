//! Changes of the members that have no result yet.

use alloc::vec::Vec;
use core::fmt::{self, Debug};

use quorate_kernel::{Data, Process};
use quorate_problems::{Change, Refusal};

use super::ids::RequestId;

/// Changes of the members that one asked for in this life and that have no result, one at a time.
#[derive(Clone, Default, Data)]
#[data(except(Debug))]
pub struct OpenChanges {
    pub(in crate::log::raft) open: Vec<Change>,
    /// The number of changes with a result.
    pub(in crate::log::raft) settled: u64,
}

impl Debug for OpenChanges {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.open.fmt(out)
    }
}

impl OpenChanges {
    /// True if some have none.
    pub(in crate::log::raft) fn are_open(&self) -> bool {
        !self.open.is_empty()
    }
}

/// A change that a leader works on, until it is in the log.
#[derive(Clone, Default, Data)]
pub(in crate::log::raft) struct PendingChange {
    pub(in crate::log::raft) client: Process,
    pub(in crate::log::raft) attempt: RequestId,
    pub(in crate::log::raft) change: Change,
    /// The index at which the present round of catching up ends; 0 before the first.
    pub(in crate::log::raft) target: u64,
    /// True if that round began once they had answered in their membership.
    pub(in crate::log::raft) counts: bool,
    /// For how many beats it lasts, and all of them.
    pub(in crate::log::raft) beats: u32,
    pub(in crate::log::raft) total: u32,
}

/// A change that a leader has refused in its term.
#[derive(Clone, Data)]
pub(in crate::log::raft) struct RefusedChange {
    pub(in crate::log::raft) client: Process,
    pub(in crate::log::raft) attempt: RequestId,
    pub(in crate::log::raft) why: Refusal,
}
