//! Five wrong nodes that withstand partitions, the only fault of Maelstrom.

use std::time::Duration;

use quorate_maelstrom::{Options, Verdict, Workload, run, shrink};

use crate::{failing, node, options, verdict};

/// The verdict on a node whose answers are right. Two of the nodes do not support `cas`.
fn passed(script: &str) -> Verdict {
    match script {
        "lease.py" | "quorum.py" => {
            Verdict::Inconclusive("no `cas` succeeded, so that was not tested".into())
        }
        _ => Verdict::Holds,
    }
}

/// Checks that a mistake does not show under partitions, but with at most five of these faults,
/// and in ten of ten replays. The node without the mistake withstands the same run.
fn is_caught(script: &str, mistake: &str, faulty: &Options) {
    let right = node(script);
    let wrong = node(&format!("{script} {mistake}"));
    let only_cuts = Options { cuts: 4, twice: 0.0, crashes: 0, pauses: 0, ..faulty.clone() };
    assert_eq!(verdict(&wrong, &only_cuts), passed(script), "under partitions");

    let failed = failing(&wrong, faulty).expect("the mistake is found");
    let same = Options { seed: failed.plan.seed, ..faulty.clone() };
    assert_eq!(verdict(&right, &same), passed(script), "without the mistake");
    // The least run takes long to find, so it is awaited only if the first has too many faults.
    let seconds = if failed.plan.faults() > 5 { 600 } else { 1 };
    let least = shrink(&wrong, failed, Duration::from_secs(seconds));
    assert!((1..=5).contains(&least.plan.faults()), "{:?}", least.plan);
    for _ in 0..10 {
        let again = run(&wrong, &least.plan).expect("the nodes work");
        assert_eq!((&again.verdict, &again.messages), (&least.verdict, &least.messages));
    }
}

/// The options for a store whose requests are spread over so many seconds.
fn store(seconds: u64) -> Options {
    Options { requests: 200, time: Some(Duration::from_secs(seconds)), ..options(Workload::LinKv) }
}

#[test]
#[ignore = "needs python3"]
fn an_answer_before_the_write() {
    is_caught("primary.py", "--late", &Options { crashes: 4, ..store(20) });
}

#[test]
#[ignore = "needs python3"]
fn a_request_that_is_applied_twice() {
    is_caught("primary.py", "--twice", &Options { twice: 0.5, time: None, ..store(0) });
}

#[test]
#[ignore = "needs python3"]
fn a_read_by_an_old_leader() {
    is_caught("lease.py", "--local", &Options { nodes: 2, requests: 100, pauses: 4, ..store(6) });
}

#[test]
#[ignore = "needs python3"]
fn an_answer_that_is_counted_twice() {
    let faulty = Options { nodes: 5, requests: 60, twice: 0.5, cuts: 2, ..store(20) };
    is_caught("quorum.py", "--counts", &faulty);
}

#[test]
#[ignore = "needs python3"]
fn a_counter_that_is_not_stored() {
    is_caught("ids.py", "--forgets", &Options { crashes: 4, ..options(Workload::UniqueIds) });
}
