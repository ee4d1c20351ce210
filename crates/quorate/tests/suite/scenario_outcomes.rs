//! Tests that each scenario file of the project has the outcome that its title states.

use std::path::Path;

use crate::program::{file_names, quorate, run_printed};

/// A scenario's name, its expected decisions as (process, value, round), and the violated
/// requirement, or "" for none.
type ExpectedScenarioOutcome =
    (&'static str, &'static [(&'static str, &'static str, u64)], &'static str);

const CASES: &[ExpectedScenarioOutcome] = &[
    ("traitor-lieutenant", &[("p1", "4pm", 2), ("p2", "4pm", 2)], ""),
    ("traitor-commander-majority", &[("p1", "4pm", 2), ("p2", "4pm", 2), ("p3", "4pm", 2)], ""),
    (
        "traitor-commander-default",
        &[("p1", "default", 2), ("p2", "default", 2), ("p3", "default", 2)],
        "",
    ),
    ("traitor-commander-median", &[("p1", "3pm", 2), ("p2", "3pm", 2), ("p3", "3pm", 2)], ""),
    ("traitor-commander-own-word", &[("p1", "1pm", 2), ("p2", "3pm", 2), ("p3", "4pm", 2)], "ic1"),
    ("three-generals", &[("p0", "attack", 2), ("p1", "retreat", 2)], "ic2"),
    ("hand-over-chain", &[("p2", "0", 2), ("p3", "1", 2)], "agreement"),
    ("integrity-and-the-minimum", &[("p1", "0", 2), ("p2", "0", 2)], "integrity"),
    ("early-stopping-late", &[("p2", "0", 3), ("p3", "0", 4), ("p4", "0", 4)], ""),
    ("phase-king-too-few", &[("p0", "0", 4), ("p3", "1", 4)], "agreement"),
    ("one-flipped-bit", &[("p1", "retreat", 2), ("p2", "attack", 2), ("p3", "attack", 2)], "ic1"),
    ("exposed-commander", &[("p1", "retreat", 2), ("p2", "retreat", 2)], ""),
];

/// The scenario files that run in simulated time, except those in `NON_TERMINATING`. Each comes
/// with the requirement that it violates, or "" for none.
const TIMED: &[(&str, &str)] = &[
    ("paxos-duel", "termination"),
    ("paxos-duel-ends", ""),
    ("paxos-crash-and-restart", ""),
    ("paxos-forgetful-disk", "agreement"),
    ("heartbeat-synchronous", ""),
    ("heartbeat-partial", ""),
    ("heartbeat-asynchronous", "eventual-accuracy"),
    ("chandra-toueg-wrong-suspicions", ""),
    ("chandra-toueg-blocked", "termination"),
    ("flood-set-late-message", "agreement"),
    ("two-generals-last-messenger", "agreement"),
    ("multicast-half-way", "agreement"),
    ("reliable-half-way", ""),
    ("mmr-confirmed", ""),
    ("raft-figure-8", ""),
    ("raft-star", ""),
    ("raft-bridge", ""),
    ("raft-constrained-election", ""),
    ("raft-plain-constrained-election", ""),
    ("raft-half-cut", ""),
    ("raft-plain-half-cut", ""),
    ("raft-members", ""),
    ("raft-rejoin", ""),
    ("raft-late-to-catch-up", ""),
    ("raft-pre-vote-behind", ""),
    ("raft-named", ""),
    ("raft-named-by-strangers", ""),
    ("raft-removed", ""),
    ("raft-plain-removed", ""),
    ("raft-cut-pairs", ""),
    ("raft-plain-cut-pairs", ""),
    ("raft-single-server-2015", ""),
    ("raft-single-server-unreverted", ""),
    ("raft-single-server-stale-state", ""),
    ("raft-behind-and-needed", ""),
    ("raft-candidate-takes-state", ""),
    ("raft-change-undone", ""),
    ("raft-first-companion", ""),
    ("raft-heard-and-deaf", ""),
    ("raft-heir-behind", ""),
    ("raft-plain-demoted-alone", ""),
    ("raft-plain-out-alone", ""),
    ("raft-voter-back-at-once", ""),
    ("raft-stale-read", "linearizability"),
    ("raft-stale-read-asked", ""),
    ("zyzzyva", "agreement"),
    ("zyzzyva-repaired", ""),
    ("tendermint-2016", "termination"),
    ("tendermint-2018", ""),
    ("hotstuff-gaps", "agreement"),
    ("hotstuff-without-gaps", ""),
    ("ben-or-own-coins", ""),
    ("viewstamped-forgets", "log-agreement"),
    ("viewstamped-remembers", ""),
    ("raft-unheard-leader-leaves", ""),
    ("lattice-crashed-refuser", ""),
    ("lattice-overtaken-proposal", ""),
    ("ben-or-byzantine-split", ""),
];

/// Scenarios that the correct protocol passes, each with a mutant and the violation that it shows.
const WITH_MUTANT: &[(&str, &str, &str)] = &[
    ("lattice-crashed-refuser", "trusts-refusal", "p1 proposed 0, and has decided no set"),
    ("lattice-overtaken-proposal", "holds-last-arrived", "p1 proposed 1, and has decided no set"),
    ("ben-or-byzantine-split", "majority-of-received", "p0 decided 1 and p1 decided 0"),
    ("ben-or-byzantine-split", "at-least-half", "p0 decided 1 and p1 decided 0"),
];

/// The scenario files in which the protocol never terminates, so that the run stops at its time
/// limit.
const NON_TERMINATING: &[&str] = &["mmr-unconfirmed", "ben-or-common-coin", "raft-unheard-leader"];

fn path(name: &str) -> String {
    format!("{}/../../scenarios/{name}.toml", env!("CARGO_MANIFEST_DIR"))
}

#[test]
fn every_scenario_is_tried() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../scenarios");
    let all = CASES.iter().map(|case| case.0).chain(TIMED.iter().map(|case| case.0));
    let mut known: Vec<String> =
        all.chain(NON_TERMINATING.iter().copied()).map(|name| format!("{name}.toml")).collect();
    known.sort();
    assert_eq!(file_names(&folder), known);
}

#[test]
fn synchronous_scenarios_reach_the_expected_decisions() {
    for (name, decisions, violated_name) in CASES {
        let result = quorate(&format!("run {} --format json", path(name)));
        assert_eq!((result.code, result.err.as_str()), (0, ""), "{name}: {result:#?}");
        let json = result.json();
        assert_eq!(
            json["verdict"],
            if violated_name.is_empty() { "holds" } else { "violated" },
            "{name}"
        );
        let processes = json["processes"].as_array().expect("processes are a list");
        for (id, value, round) in *decisions {
            let process = processes.iter().find(|p| p["id"] == *id).expect("the process is there");
            assert_eq!(process["output"], *value, "{name}: {process}");
            assert_eq!(process["at"]["round"], *round, "{name}: {process}");
        }
        let requirements = json["requirements"].as_array().expect("requirements are a list");
        let violated = requirements.iter().find(|r| r["verdict"] == "violated");
        assert_eq!(
            violated.map_or("", |r| r["name"].as_str().unwrap_or("?")),
            *violated_name,
            "{name}"
        );
        let line = json["reproduce"].as_str().expect("there is a line to reproduce it");
        let again = run_printed(&format!("{line} --format json"));
        assert_eq!(again.json()["processes"], json["processes"], "{name}: {line}");
    }
}

#[test]
fn timed_scenarios_violate_the_expected_requirement() {
    for (name, violated_name) in TIMED {
        let result = quorate(&format!("run {} --format json", path(name)));
        assert_eq!((result.code, result.err.as_str()), (0, ""), "{name}: {result:#?}");
        let json = result.json();
        let requirements = json["requirements"].as_array().expect("requirements are a list");
        let violated = requirements.iter().find(|r| r["verdict"] == "violated");
        assert_eq!(
            violated.map_or("", |r| r["name"].as_str().unwrap_or("?")),
            *violated_name,
            "{name}"
        );
        let line = json["reproduce"].as_str().expect("there is a line to reproduce it");
        let again = run_printed(&format!("{line} --format json"));
        assert_eq!(again.json()["processes"], json["processes"], "{name}: {line}");
    }
}

#[test]
fn schedules_that_a_protocol_withstands_break_its_mutants() {
    for (name, mutant, shown) in WITH_MUTANT {
        let result = quorate(&format!("run {} --mutant {mutant} --expect violated", path(name)));
        assert_eq!((result.code, result.err.as_str()), (0, ""), "{name}: {result:#?}");
        assert!(result.out.contains(shown), "{name} with {mutant}: {}", result.out);
    }
}

#[test]
fn chosen_values_stay_chosen_in_the_duel() {
    let result = quorate(&format!("run {} --format json", path("paxos-duel")));
    let requirements = result.json()["requirements"].clone();
    let of = |name: &str| {
        let all = requirements.as_array().expect("requirements are a list");
        all.iter().find(|r| r["name"] == name).map(|r| r["verdict"].clone())
    };
    assert_eq!(of("agreement"), Some("holds".into()));
    assert_eq!(of("termination"), Some("violated".into()));
}

/// In Mostefaoui-Moumen-Raynal consensus, an adversary that sees the common coin early prevents
/// decisions for 23 rounds, with both coin values. With the confirmation exchange, the same
/// schedule decides in round 2.
#[test]
fn without_confirmation_the_coin_is_seen_too_early() {
    let at = crate::program::temp_folder("unconfirmed");
    let saved = at.join("run.jsonl").display().to_string();
    let line = format!("run {} --format json --trace {saved}", path(NON_TERMINATING[0]));
    let result = quorate(&line);
    assert_eq!(result.code, 20, "{result:#?}");
    assert!(result.json()["notes"].as_array().is_some_and(|notes| notes.len() == 1), "{result:#?}");
    let trace = std::fs::read_to_string(&saved).expect("the trace is there");
    let of = |pattern: &str| trace.lines().filter(|line| line.contains(pattern)).count();
    assert_eq!(of("\"event\":\"decide\""), 0);
    for correct in 0..3 {
        let tosses = of(&format!("\"process\":{correct},\"event\":\"toss\""));
        assert!(tosses >= 23, "p{correct}: {tosses}");
    }
    assert!(of("\"coin\":true") > 20 && of("\"coin\":false") > 20);
    let decided = quorate(&format!("run {} --format json", path("mmr-confirmed"))).json();
    assert_eq!(decided["cost"]["rounds"], 2, "{decided:#}");
    for process in &decided["processes"].as_array().expect("processes are a list")[..3] {
        assert_eq!(process["output"], "1", "{decided:#}");
    }
}

#[test]
fn a_liar_who_signs_twice_is_exposed() {
    let result = quorate(&format!("run {}", path("exposed-commander")));
    for who in ["p1", "p2"] {
        assert!(result.out.contains(&format!("{who} proves that p0 lied")), "{}", result.out);
    }
}

#[test]
fn command_line_options_override_the_scenario() {
    let result = quorate(&format!(
        "run {} --set tie=median --expect holds --format json",
        path("traitor-commander-own-word")
    ));
    assert_eq!(result.code, 0, "{result:#?}");
    assert_eq!(result.json()["processes"][1]["output"], "3pm");
}

/// Scenarios, each with the event after which a violation is inevitable.
const POINTS_OF_NO_RETURN: &[(&str, &str)] = &[
    // p1 has lost its vote, so only p0 knows that 0 was chosen.
    ("paxos-forgetful-disk", "p0 crashes"),
    ("three-generals", "p2 to p1: says retreat (lie: should say attack)"),
];

#[test]
fn point_of_no_return_is_the_event_that_makes_the_violation_inevitable() {
    for (name, wanted) in POINTS_OF_NO_RETURN {
        let page = crate::program::temp_folder("turning").join(format!("{name}.html"));
        let line = format!("run {} --point-of-no-return --format json", path(name));
        let result = quorate(&format!("{line} --html {}", page.display())).json();
        let event = result["point_of_no_return"]["event"].as_u64().expect("there is an event");
        let page = std::fs::read_to_string(&page).expect("the page is there");
        let (_, data) = page.split_once("id=\"data\">").expect("the page has its data");
        let (data, _) = data.split_once("</script>").expect("the data ends");
        let data: serde_json::Value = serde_json::from_str(data).expect("the data is JSON");
        assert_eq!(data["words"][event as usize], *wanted, "{name}: {result:#}");
    }
}
