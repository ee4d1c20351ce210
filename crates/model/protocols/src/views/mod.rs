//! Consensus in views: in each, a leader proposes and quorums of the others vote. If the leader
//! fails, the next one has to find out what may have been decided.

use alloc::collections::BTreeMap;

use quorate_kernel::{Group, Process};

pub mod fab;
pub mod hotstuff;
pub mod pbft;
mod sealed;
pub mod tendermint;

/// The leader of a view, counted from 1: all take turns, beginning with `first`.
pub(crate) fn leader(view: u32, first: Process, group: Group) -> Process {
    let at = (u64::from(first.0) + u64::from(view.max(1)) - 1) % u64::from(group.n.max(1));
    Process(at as u16)
}

/// The least number of processes of which any two sets share a correct one: more than (n+f)/2. It
/// is 2f+1 if n = 3f+1.
pub(crate) fn quorum(group: Group) -> usize {
    (group.size() + usize::from(group.f)) / 2 + 1
}

/// The number of the votes that are for this.
pub(crate) fn count<T: PartialEq>(votes: &BTreeMap<Process, T>, value: T) -> usize {
    votes.values().filter(|vote| **vote == value).count()
}

/// The delays until all have decided, if nobody fails and a decision takes so many. Of three
/// processes two are a quorum, so that the leader's word and one's own are enough to go on.
pub(crate) fn delays(group: Group, usual: u64) -> u64 {
    match group.n {
        1 => 0,
        3 => 2,
        _ => usual,
    }
}
