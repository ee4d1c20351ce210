//! Five buggy nodes that pass under partitions, the only fault that Maelstrom injects, but fail
//! under other faults.

use std::time::Duration;

use quorate_maelstrom::{PlanGenerationOptions, Verdict, Workload, run, shrink};
use quorate_seeds::{size, soak_seed};

use crate::{failing, node, options, verdict};

/// Returns the verdict expected when the node script runs without its bug. It is inconclusive for
/// the two scripts that do not support `cas`.
fn expected_pass(script: &str) -> Verdict {
    match script {
        "lease.py" | "quorum.py" => {
            Verdict::Inconclusive("no `cas` succeeded, so that was not tested".into())
        }
        _ => Verdict::Holds,
    }
}

/// Asserts that the given faults expose a bug, while the correct node gets its expected verdict.
/// A soak run also asserts that partitions alone hide the bug, that five faults suffice, and
/// that it reproduces in ten of ten replays.
fn assert_bug_is_caught(script: &str, bug: &str, faulty: &PlanGenerationOptions) {
    let correct = node(script);
    let wrong = node(&format!("{script} {bug}"));
    let failed = failing(&wrong, faulty).expect("the mistake is found");
    let same = PlanGenerationOptions { seed: failed.plan.seed, ..faulty.clone() };
    assert_eq!(verdict(&correct, &same), expected_pass(script), "without the mistake");
    if soak_seed().is_none() {
        return;
    }
    let only_partitions = PlanGenerationOptions {
        partitions: 4,
        duplication: 0.0,
        crashes: 0,
        pauses: 0,
        ..faulty.clone()
    };
    assert_eq!(verdict(&wrong, &only_partitions), expected_pass(script), "under partitions");

    // Shrinking is slow, so it gets a large budget only if the run has too many faults.
    let seconds = if failed.plan.faults() > 5 { 600 } else { 1 };
    let minimal = shrink(&wrong, failed, Duration::from_secs(seconds));
    assert!((1..=5).contains(&minimal.plan.faults()), "{:?}", minimal.plan);
    for _ in 0..10 {
        let again = run(&wrong, &minimal.plan).expect("the nodes work");
        assert_eq!((&again.verdict, &again.messages), (&minimal.verdict, &minimal.messages));
    }
}

/// Returns the options of a `lin-kv` run whose requests are spread over `seconds` seconds.
fn store(seconds: u64) -> PlanGenerationOptions {
    PlanGenerationOptions {
        requests: size(60, 200),
        time: Some(Duration::from_secs(seconds)),
        ..options(Workload::LinKv)
    }
}

#[test]
#[ignore = "needs python3"]
fn reply_before_the_write_is_caught() {
    assert_bug_is_caught(
        "primary.py",
        "--late",
        &PlanGenerationOptions { crashes: 4, ..store(20) },
    );
}

#[test]
#[ignore = "needs python3"]
fn request_applied_twice_is_caught() {
    assert_bug_is_caught(
        "primary.py",
        "--twice",
        &PlanGenerationOptions { duplication: 0.5, time: None, ..store(0) },
    );
}

#[test]
#[ignore = "needs python3"]
fn read_from_a_deposed_leader_is_caught() {
    assert_bug_is_caught(
        "lease.py",
        "--local",
        &PlanGenerationOptions { nodes: 2, requests: 100, seed: size(2, 1), pauses: 4, ..store(6) },
    );
}

#[test]
#[ignore = "needs python3"]
fn reply_counted_twice_is_caught() {
    let faulty = PlanGenerationOptions {
        nodes: 5,
        requests: size(40, 60),
        duplication: 0.5,
        partitions: 2,
        ..store(20)
    };
    assert_bug_is_caught("quorum.py", "--counts", &faulty);
}

#[test]
#[ignore = "needs python3"]
fn unpersisted_counter_is_caught() {
    assert_bug_is_caught(
        "ids.py",
        "--forgets",
        &PlanGenerationOptions { crashes: 4, ..options(Workload::UniqueIds) },
    );
}
