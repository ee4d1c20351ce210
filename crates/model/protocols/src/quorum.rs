//! Majority quorums.

use quorate_kernel::Group;
use quorate_threshold::{QuorumSize, quorum_size};

/// The size of a majority quorum.
pub(crate) const MAJORITY: QuorumSize = |n, _| n / 2 + 1;

/// Returns the size of a majority quorum in one group.
#[inline]
pub(crate) fn majority(group: Group) -> usize {
    quorum_size(MAJORITY, group)
}

/// Returns the threshold of the mutants that are content with one process fewer than a majority.
pub(crate) fn half() -> quorate_threshold::Threshold {
    "n/2".parse().expect("it is a formula")
}
