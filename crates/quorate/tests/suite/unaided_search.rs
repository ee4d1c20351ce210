//! Tests that `check` without options finds errors that need rare schedules or other parameters,
//! and that what it shows is a true run.

use serde_json::Value as Json;

use crate::program::{quorate, run_printed, temp_folder};

/// Checks a mutant with no other option, and replays the run that is found. Returns the report and
/// the lines of the trace.
fn found(protocol: &str, mutant: &str, requirement: &str) -> (String, Vec<Json>) {
    let path = temp_folder(&format!("unaided-{protocol}-{mutant}")).join("run.json");
    let path = path.display();
    let result = quorate(&format!("check {protocol} --mutant {mutant} --trace {path}"));
    let headline = format!("violated: {requirement} ({protocol}");
    assert!(result.out.starts_with(&headline), "{result:#?}");
    let replayed = quorate(&format!("replay {path}"));
    assert!(replayed.out.starts_with(&headline), "{replayed:#?}");
    let trace = std::fs::read_to_string(path.to_string()).expect("the trace was written");
    let lines = trace.lines().map(|line| serde_json::from_str(line).expect("each line is JSON"));
    (result.out, lines.collect())
}

/// A traitor withholds its certificate for one view, and reveals it in the next.
#[test]
fn twins_find_the_fork_of_zyzzyva() {
    let (report, trace) = found("fab", "old-evidence", "agreement");
    assert!(report.contains("in a search by views"), "{report}");
    let deliveries = trace.iter().filter(|line| line["event"] == "receive").count();
    assert!((1..40).contains(&deliveries), "the run is minimised: {report}");
}

/// Two chains grow in turns. That needs one policy under many leaders, and `turn=1`.
#[test]
fn a_repeated_policy_finds_the_gaps_of_hotstuff() {
    let (report, _) = found("hotstuff", "gaps", "agreement");
    assert!(report.contains("variation of the question: hotstuff"), "{report}");
}

/// A correct voter restarts beside a traitor, and votes again in the same view.
#[test]
fn a_restart_beside_a_traitor_finds_the_fork_of_a_forgetful_simplex() {
    let (_, trace) = found("simplex", "forgets-votes", "log-agreement");
    assert!(trace.iter().any(|line| line["event"] == "restart"));
}

#[test]
#[ignore = "slow: a plain check of each mutant"]
fn every_mutant_of_simplex_is_found_unaided() {
    let museum = quorate("list --museum --format json").json();
    let all = museum["pieces"].as_array().expect("there are pieces");
    let all: Vec<_> = all.iter().filter(|entry| entry["protocol"] == "simplex").collect();
    assert!(!all.is_empty());
    for name in all.iter().filter_map(|entry| entry["mutant"].as_str()) {
        let result = quorate(&format!("check simplex --mutant {name} --quiet"));
        assert!(result.out.starts_with("violated"), "{name}: {result:#?}");
    }
}

/// The traitor gets another process locked in each round. The run must be endless, not only long.
#[test]
fn the_livelock_of_tendermint_is_a_cycle() {
    let (_, trace) = found("tendermint", "proposes-anything", "termination");
    assert!(trace[0]["time"]["plan"]["cycle_start"].is_u64(), "{}", trace[0]);
}

#[test]
fn a_scheduler_that_sees_the_common_coin_beats_ben_or() {
    let (report, _) = found("ben-or", "common-coin", "termination");
    assert!(report.contains("it has an answer to either result"), "{report}");
}

/// Reads are off by default, and so is the timing under which a heartbeat must be accurate.
#[test]
fn parameters_and_models_are_drawn() {
    let (report, _) = found("raft", "without-t6-4-answer", "answers");
    assert!(report.contains("--set reads="), "{report}");
    let (report, _) = found("heartbeat", "beats-seldom", "strong-accuracy");
    assert!(report.contains("--timing synchronous"), "{report}");
}

#[test]
fn an_option_that_is_given_is_not_drawn() {
    let result = quorate("check raft-core --mutant reads-at-once --set reads=no --budget 2s");
    assert_ne!(result.code, 10, "{}", result.out);
}

#[test]
fn the_answer_does_not_depend_on_the_threads_and_can_be_reproduced() {
    let command = "check raft-core --mutant members-when-applied --seed 3";
    let alone = quorate(&format!("{command} --threads 1"));
    assert!(alone.out.contains("variation of the question"), "{}", alone.out);
    assert_eq!(alone.out, quorate(&format!("{command} --threads 3")).out);
    assert_eq!(alone.out, run_printed(alone.line("reproduce:").expect("it is printed")).out);
}
