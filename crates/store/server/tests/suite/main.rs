//! The server in virtual time.

mod checkpoints;
mod reads;
mod storm;

use storm::{MEMBERS, PROTOCOLS, Tally, storm};

const SEEDS: u64 = 100;

/// Whatever fails, what was acknowledged is kept, and what was said is so.
#[test]
fn storms_lose_nothing() {
    for protocol in PROTOCOLS {
        let mut tally = Tally::default();
        for seed in 0..SEEDS {
            let came = storm(protocol, seed);
            tally.add(&came.unwrap_or_else(|wrong| panic!("{protocol}, seed {seed}, {wrong}")));
        }
        let Tally { in_commits, torn, full, fails, .. } = tally;
        let faults = [in_commits, torn, full, fails, tally.flips, tally.silent, tally.refused];
        let forgotten = [tally.replaced, tally.remembered];
        let states =
            [tally.checkpoints, tally.beside, tally.installed, tally.brought, tally.digests];
        let told = [tally.acknowledged, tally.unknown, tally.reads, tally.renewed, tally.ended];
        assert!(
            [&faults[..], &forgotten, &states, &told].concat().iter().all(|many| *many > 0),
            "{tally}"
        );
        assert_eq!(tally.undecided, 0, "{tally}");
    }
}

/// Members are added, promoted and removed meanwhile: nothing acknowledged is lost, and all that
/// are left have the same.
#[test]
fn members_come_and_go_in_storms() {
    let mut tally = Tally::default();
    for seed in 0..SEEDS {
        let came = storm(MEMBERS, seed);
        tally.add(&came.unwrap_or_else(|wrong| panic!("{MEMBERS}, seed {seed}, {wrong}")));
    }
    let told = [tally.changes, tally.left, tally.installed, tally.acknowledged, tally.reads];
    assert!(told.iter().all(|many| *many > 0) && tally.undecided == 0, "{tally}");
}

/// Another process needs a state that its owner's disk has damaged meanwhile. It gets the state
/// from the owner's store, so that nothing is lost and all end with the same.
#[test]
fn a_state_that_is_damaged_in_the_log_is_not_passed_on() {
    for (protocol, seed) in [("raft", 7_002_387), ("multi-paxos", 7_000_079)] {
        let tally = storm(protocol, seed).unwrap_or_else(|wrong| panic!("{protocol}: {wrong}"));
        assert!(tally.silent > 0 && tally.installed > 0, "{protocol}: {tally}");
    }
}
