//! Tests of the server in virtual time.

mod checkpoints;
mod cluster_simulation;
mod late_writes;
mod linearizable_reads;
#[path = "../../../mvcc/tests/suite/memory_file.rs"]
mod memory_file;
mod old_age;
mod raft_scenes;
mod traitors;

use cluster_simulation::{Tally, simulate};
use quorate_seeds::seeds;

/// Under all faults, acknowledged writes survive and the history is linearizable.
#[test]
fn simulated_faults_lose_no_acknowledged_write() {
    let mut tally = Tally::default();
    seeds(20, 1_000).for_each(|seed| tally.add(&simulate(seed, false)));
    let Tally { in_commits, torn, full, fails, .. } = tally;
    let faults = [in_commits, torn, full, fails, tally.flips, tally.silent, tally.refused];
    let forgotten = [tally.replaced, tally.remembered];
    let states = [tally.checkpoints, tally.beside, tally.installed, tally.digests];
    let observed = [tally.acknowledged, tally.unknown, tally.reads, tally.renewed, tally.ended];
    assert!(
        [&faults[..], &forgotten, &states, &observed].concat().iter().all(|count| *count > 0),
        "{tally}"
    );
    assert_eq!(tally.undecided, 0, "{tally}");
}

/// With concurrent additions, promotions and removals of members, no acknowledged write is lost and
/// the remaining members converge.
#[test]
fn membership_changes_under_simulated_faults_are_safe() {
    let mut tally = Tally::default();
    seeds(4, 1_000).for_each(|seed| tally.add(&simulate(seed, true)));
    let observed = [tally.changes, tally.left, tally.installed, tally.acknowledged, tally.reads];
    assert!(observed.iter().all(|count| *count > 0) && tally.undecided == 0, "{tally}");
}
