//! View-based Byzantine consensus: in each view, a leader proposes and quorums vote. If the leader
//! fails, the next one must discover any value that may have been decided.

use alloc::collections::BTreeMap;

use quorate_kernel::{Group, Process};
use quorate_threshold::{QuorumSize, quorum_size};

pub mod fab;
pub mod hotstuff;
pub mod pbft;
mod signed_message_bit_flips;
pub mod tendermint;

/// Returns the leader of a view. Views are numbered from 1, and leaders rotate starting at `first`.
pub(crate) fn leader(view: u32, first: Process, group: Group) -> Process {
    let at = (u64::from(first.0) + u64::from(view.max(1)) - 1) % u64::from(group.n.max(1));
    Process(at as u16)
}

/// The size of a Byzantine quorum: more than (n+f)/2, so that any two share a correct process. It
/// is 2f+1 if n = 3f+1.
pub(crate) const QUORUM: QuorumSize = |n, f| (n + f) / 2 + 1;

/// Returns the size of a Byzantine quorum in one group.
#[inline]
pub(crate) fn quorum(group: Group) -> usize {
    quorum_size(QUORUM, group)
}

/// Returns the number of votes for `value`.
pub(crate) fn count<T: PartialEq>(votes: &BTreeMap<Process, T>, value: T) -> usize {
    votes.values().filter(|vote| **vote == value).count()
}

/// Returns the number of message delays until all have decided in a failure-free run, usually
/// `normal_delays`. With n = 1 it is 0. With n = 3 it is 2, because the leader's vote and a
/// process's own already form a quorum.
pub(crate) fn decision_delays(group: Group, normal_delays: u64) -> u64 {
    match group.n {
        1 => 0,
        3 => 2,
        _ => normal_delays,
    }
}
