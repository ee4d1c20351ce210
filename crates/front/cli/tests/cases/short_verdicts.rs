//! A clean verdict has at most six lines, and those keep what could change the reader's decision.

use libtest_mimic::Trial;
use quorate_seeds::size;

use crate::program::{ProgramOutput, items, quorate, text};
use crate::trial;

/// Checks that finish at once, and of which each has something that the short form must keep.
const QUALIFIED: [&str; 5] = [
    "check paxos -n 2 -f 0 --max-timeouts 0",
    "check paxos -n 3 -f 1 --inputs 0,-,- --max-timeouts 0 --timing asynchronous",
    "check bracha -n 3 -f 1 --max-lies 0 --require consistency",
    "check b-multicast -n 3 -f 1 --max-crashes 0",
    "sweep raft --runs 3",
];

pub(crate) fn trials() -> Vec<Trial> {
    let mut trials = Vec::new();
    for descriptor in quorate_built_in::catalogue().descriptors() {
        let name = descriptor.name;
        let in_rounds = descriptor.in_rounds;
        let test = move || every_method_is_short(name, in_rounds);
        trials.push(trial(format!("short::{name}"), test));
    }
    for (index, line) in QUALIFIED.into_iter().enumerate() {
        trials.push(trial(format!("short::keeps_limits::{index}"), || keeps_its_limits(line)));
    }
    trials.push(trial("short::known_limit".into(), two_phase_commit_says_that_it_can_block));
    trials
}

fn is_clean(output: &ProgramOutput) -> bool {
    output.out.starts_with("proved") || output.out.starts_with("no-violation")
}

/// Asserts at most six lines, none of which wraps on a terminal unless it has a command.
fn assert_short(line: &str, output: &ProgramOutput) {
    let fits = |row: &str| row.chars().count() <= 100 || row.contains("quorate ");
    let rows = Vec::from_iter(output.out.lines());
    assert!(rows.len() <= 6 && rows.iter().all(|row| fits(row)), "{line}\n{}", output.out);
}

/// Not every method suits every protocol. But a sweep of a built-in protocol always ends, and finds
/// no bug. The fast tier only adds a brief check of the protocols in rounds, which are small.
fn every_method_is_short(protocol: &str, in_rounds: bool) {
    let fast: &[&str] =
        if in_rounds { &["sweep --runs 3", "check --budget 100ms"] } else { &["sweep --runs 3"] };
    let methods = size(
        fast,
        &[
            "sweep --runs 200",
            "check",
            "check -q",
            "check --guided 1",
            "check --rounds any --budget 30s",
            "check --all-sizes --budget 30s",
        ],
    );
    for method in methods {
        let line = format!("{method} {protocol}");
        let output = quorate(&line);
        if is_clean(&output) {
            assert_short(&line, &output);
        } else if method.starts_with("sweep") {
            let starts = ["violated (not promised", "not-tested"];
            assert!(
                starts.iter().any(|start| output.out.starts_with(start)),
                "{line}: {output:#?}"
            );
        }
    }
}

/// Compares the short text with the JSON, which has everything.
fn keeps_its_limits(line: &str) {
    let output = quorate(line);
    assert!(is_clean(&output), "{line}: {output:#?}");
    assert_short(line, &output);

    let json = quorate(&format!("{line} --format json")).json();
    let words = Vec::from_iter(output.out.split_whitespace()).join(" ");
    for bound in items(&json["bounds"]) {
        assert!(words.contains(text(bound)), "{line}: {bound}\n{}", output.out);
    }
    let signs = [
        ("assumes", ["assumes", "assumption"]),
        ("sampled", ["tested", "not proved"]),
        ("never_ran", ["uncovered", "not exercised"]),
    ];
    for (field, phrases) in signs {
        let is_told = phrases.iter().any(|phrase| words.contains(phrase));
        assert!(is_told || items(&json[field]).is_empty(), "{line}: {field}\n{}", output.out);
    }
}

fn two_phase_commit_says_that_it_can_block() {
    let check = size("check 2pc --max-timeouts 0", "check 2pc");
    for line in [check, "check 2pc --all-sizes", "sweep 2pc --runs 10"] {
        let output = quorate(line);
        assert_short(line, &output);
        assert!(output.out.contains("can block if a process crashes"), "{line}: {output:#?}");
    }
    assert_eq!(quorate("check 2pc --require termination -q").code, 12);
    assert!(!quorate("check 2pc -n 3 -f 0 --max-restarts 0").out.contains("can block"));
}
