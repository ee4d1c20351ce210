//! Compares the per-sender decomposition of broadcast searches with a search of all senders
//! together (decision 0040).

use serde_json::Value as Json;

use crate::program::quorate;

const NOTE: &str = "each sender was searched alone";

/// Returns the names of a protocol's mutants.
fn mutants(museum: &Json, protocol: &str) -> Vec<String> {
    let all = museum["pieces"].as_array().into_iter().flatten();
    let own = all.filter(|entry| entry["protocol"] == protocol);
    own.filter_map(|entry| entry["mutant"].as_str().map(String::from)).collect()
}

/// Runs a search and returns its violated and its inconclusive requirements.
fn verdicts(question: &str) -> [Vec<String>; 2] {
    let json = quorate(&format!("{question} --format json")).json();
    let lines = json["requirements"].as_array().expect("a verdict has requirements");
    ["violated", "inconclusive"].map(|verdict| {
        let with_it = lines.iter().filter(|line| line["verdict"] == verdict);
        with_it.map(|line| line["name"].to_string()).collect()
    })
}

#[test]
fn per_sender_search_finds_the_same_violations() {
    let museum = quorate("list --museum --format json").json();
    let mut violations = 0;
    for (protocol, options) in [
        ("b-multicast", "-n 3 -f 1 --inputs 0,1,- --require agreement,no-duplication,validity"),
        ("reliable", "-n 3 -f 1 --inputs 0,1,-"),
        ("reliable", "-n 2 -f 1 --require uniform-agreement,integrity"),
        ("uniform", "-n 3 -f 1 --inputs 0,1,-"),
        ("fifo", "-n 2 -f 1 --set each=2"),
        ("bracha", "-n 2 -f 1 --max-lies 3"),
        ("bracha", "-n 2 -f 1 --max-lies 3 --set thresholds=capped --inputs -,-"),
        ("bracha", "-n 3 -f 1 --max-lies 1 --inputs 0,1,- --traitor p2"),
    ] {
        let mutants = mutants(&museum, protocol);
        assert!(!mutants.is_empty(), "{protocol}");
        let mutant_options = mutants.iter().map(|mutant| format!(" --mutant {mutant}"));
        for option in mutant_options.chain([String::new()]) {
            let question = format!("check {protocol} {options} --max-timeouts 0{option}");
            let [mut parts, open] = verdicts(&question);
            let [whole, undecided] = verdicts(&format!("{question} --no-reduction"));
            assert!(open.is_empty(), "{question}: {open:?}");
            // A search continues only for a limited time after its first violation.
            parts.retain(|name| !undecided.contains(name));
            assert_eq!(parts, whole, "{question}");
            violations += whole.len();
        }
    }
    assert!(violations > 40, "{violations}");
}

#[test]
fn bracha_is_proved_for_every_sender_and_every_lie() {
    let result = quorate("check bracha -n 4");
    assert_eq!((result.code, result.err.as_str()), (0, ""), "{result:#?}");
    assert!(
        result.out.starts_with("proved: all 146 states") && result.out.contains(NOTE),
        "{result:#?}"
    );
}

/// No process multicasts, but a Byzantine process can still fabricate a message, so senders without
/// an input must be searched too.
#[test]
fn sender_without_an_input_is_still_searched() {
    let result =
        quorate("check bracha -n 4 --inputs -,-,-,- --mutant amplify-at-f --require integrity");
    assert!(result.out.starts_with("violated: integrity"), "{result:#?}");
}

/// A violation of total order needs two senders, so no per-sender search would find it.
#[test]
fn cross_sender_ordering_disables_the_decomposition() {
    let result = quorate("check reliable -n 2 -f 0 --require total-order");
    assert!(result.out.starts_with("violated") && !result.out.contains(NOTE), "{result:#?}");
}
