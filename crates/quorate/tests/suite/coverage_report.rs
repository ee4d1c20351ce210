//! Tests the coverage report of a search: rules fired, protocol phases hit by faults, and vacuous
//! requirements.

use std::collections::BTreeSet;

use serde_json::Value as Json;

use crate::program::quorate;

fn coverage(line: &str) -> Json {
    let result = quorate(&format!("{line} --format json"));
    assert_eq!((result.code, result.err.as_str()), (0, ""), "{line}: {result:#?}");
    result.json()
}

fn phases(met: &Json, fault: &str) -> BTreeSet<String> {
    let phases = met[fault].as_object();
    phases.map(|all| all.keys().cloned().collect()).unwrap_or_default()
}

fn untested(json: &Json) -> Vec<String> {
    let all = json["coverage"]["requirements"].as_array().expect("there are requirements");
    let untested = all.iter().filter(|one| one["tested"] == false);
    untested.map(|one| one["name"].as_str().unwrap_or_default().to_string()).collect()
}

#[test]
fn search_covers_every_crash_phase_that_a_sweep_covers() {
    for question in ["uniform -n 3 -f 1 --inputs 1,-,-", "ben-or -n 3 -f 1 --inputs 1,1,1"] {
        let searched = coverage(&format!("check {question}"));
        let swept = coverage(&format!("sweep {question} --runs 400"));
        let (met, drawn) = (&searched["coverage"]["met"], &swept["sweep"]["met"]);
        let (all, some) = (phases(met, "crash"), phases(drawn, "crash"));
        assert!(some.len() > 1, "{drawn:#}");
        assert!(all.is_superset(&some), "{all:?} {some:?}");
        assert!(met.get("restart").is_none() && met.get("lie").is_none(), "{met:#}");
    }
}

#[test]
fn fault_excluded_by_the_bounds_has_no_coverage() {
    let question = "check bracha -n 4 --inputs 1,-,-,- --set about=0 --traitor p3";
    let free = coverage(question);
    assert_eq!(phases(&free["coverage"]["met"], "lie").len(), 3, "{free:#}");
    let bound = quorate(&format!("{question} --max-lies 0"));
    assert!(bound.out.contains("\n  lie                never occurred\n"), "{}", bound.out);
}

#[test]
fn coverage_lists_each_fault_and_is_independent_of_threads() {
    let question = "check paxos -n 3 --inputs 0,1,- --set start=all --timing asynchronous \
                    --requests-first \
                    --max-timeouts 0 --max-crashes 1 --rounds 1";
    let json = coverage(&format!("{question} --threads 1"));
    let met = &json["coverage"]["met"];
    for fault in ["crash", "crash in a step", "restart", "lost message", "repeated message"] {
        assert!(!phases(met, fault).is_empty(), "{fault}: {met:#}");
    }
    // A message can be lost before its receiver has acted, but duplicated only afterwards.
    assert!(phases(met, "lost message").contains("(none)"), "{met:#}");
    assert!(!phases(met, "repeated message").contains("(none)"), "{met:#}");
    assert_eq!(json["coverage"], coverage(&format!("{question} --threads 2"))["coverage"]);
}

#[test]
fn a_requirement_is_tested_if_another_output_would_break_it() {
    let question =
        "check paxos -n 3 --set start=all --max-timeouts 0 --max-crashes 0 --timing asynchronous";
    for inputs in ["0,1,-", "1,1,-"] {
        let json = coverage(&format!("{question} --inputs {inputs}"));
        assert!(untested(&json).is_empty(), "{inputs}: {json:#}");
    }
    // Without proposals nothing is decided, so agreement holds vacuously.
    let none = quorate(&format!("{question} --inputs -,-,- --require agreement"));
    assert_eq!(none.code, 20, "{none:#?}");
    assert!(none.out.contains("agreement  not-tested"), "{}", none.out);
}
