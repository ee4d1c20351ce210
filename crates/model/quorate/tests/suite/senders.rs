//! Searches of one sender at a time, beside searches of all senders together (decision 0040).

use serde_json::Value as Json;

use crate::program::quorate;

const NOTE: &str = "each sender was searched alone";

/// The mutants of a protocol.
fn mutants(museum: &Json, protocol: &str) -> Vec<String> {
    let pieces = museum["pieces"].as_array().into_iter().flatten();
    let own = pieces.filter(|piece| piece["protocol"] == protocol);
    own.filter_map(|piece| piece["mutant"].as_str().map(String::from)).collect()
}

/// The requirements that a search has found broken, and those that it has left open.
fn verdicts(question: &str) -> [Vec<String>; 2] {
    let json = quorate(&format!("{question} --format json")).json();
    let lines = json["requirements"].as_array().expect("a verdict has requirements");
    ["violated", "inconclusive"].map(|word| {
        let with_it = lines.iter().filter(|line| line["verdict"] == word);
        with_it.map(|line| line["name"].to_string()).collect()
    })
}

#[test]
fn the_parts_break_what_the_whole_breaks() {
    let museum = quorate("list --museum --format json").json();
    let mut broken = 0;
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
        let flaws = mutants.iter().map(|mutant| format!(" --mutant {mutant}"));
        for flaw in flaws.chain([String::new()]) {
            let question = format!("check {protocol} {options} --max-timeouts 0{flaw}");
            let [mut parts, open] = verdicts(&question);
            let [whole, unjudged] = verdicts(&format!("{question} --no-reduction"));
            assert!(open.is_empty(), "{question}: {open:?}");
            // A search goes on for a limited time after its first violation.
            parts.retain(|name| !unjudged.contains(name));
            assert_eq!(parts, whole, "{question}");
            broken += whole.len();
        }
    }
    assert!(broken > 40, "{broken}");
}

#[test]
fn bracha_is_proved_for_every_sender_and_every_lie() {
    let said = quorate("check bracha -n 4");
    assert_eq!((said.code, said.err.as_str()), (0, ""), "{said:#?}");
    assert!(said.out.starts_with("proved: all 146 states") && said.out.contains(NOTE), "{said:#?}");
}

/// Nobody multicasts anything, and still the traitor makes up a message.
#[test]
fn a_sender_without_an_input_has_a_part() {
    let said =
        quorate("check bracha -n 4 --inputs -,-,-,- --mutant amplify-at-f --require integrity");
    assert!(said.out.starts_with("violated: integrity"), "{said:#?}");
}

/// Two senders are needed to break the order, so that no part would show it.
#[test]
fn an_order_between_senders_is_searched_whole() {
    let said = quorate("check reliable -n 2 -f 0 --require total-order");
    assert!(said.out.starts_with("violated") && !said.out.contains(NOTE), "{said:#?}");
}
