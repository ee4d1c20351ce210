//! Tests on histories with known verdicts, in the forms in which testers record them.

use std::fs;
use std::path::{Path, PathBuf};

use quorate_history::{
    HistoryQuery, InconclusiveReason, InitialValue, ObjectType, Outcome, Value, WitnessMinimality,
    parse_events,
};
use quorate_seeds::size;

use crate::simulated_store::Operations;
use crate::{history, witness};

/// The files of `data/reports`, each with its verdict. Each imitates a kind of history that testers
/// have asked about in public, with the quirks of its format.
const REPORTS: [(&str, &str); 21] = [
    ("cas-as-key-and-two-values.edn", "holds"),
    ("cas-fits-on-neither-side.log", "violated"),
    ("everything-failed.log", "no evidence"),
    ("log-of-2018.log", "holds"),
    ("new-value-then-old.log", "violated"),
    ("nothing-was-answered.log", "no evidence"),
    ("one-key-loses-its-value.jsonl", "violated"),
    ("only-the-nemesis.edn", "no evidence"),
    ("pasted-with-line-numbers.log", "holds"),
    ("read-of-a-failed-write.edn", "violated"),
    ("register-begins-at-zero.edn", "violated"),
    ("registers-begin-at-zero.edn", "violated"),
    ("sequential-but-not-linearizable.log", "violated"),
    ("set-read-as-a-list.edn", "holds"),
    ("transactions-named-read-and-write.log", "holds"),
    ("two-cas-from-one-value.edn", "violated"),
    ("two-writes-get-one-version.log", "violated"),
    ("versioned-registers.log", "holds"),
    ("words-after-a-value.log", "holds"),
    ("write-skew-without-f.edn", "violated"),
    ("write-takes-effect-late.log", "holds"),
];

fn reports() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/data/reports")
}

pub(crate) fn report(name: &str) -> String {
    fs::read_to_string(reports().join(name)).expect(name)
}

#[test]
fn jepsen_logs_of_a_register_are_linearizable_unless_a_read_is_stale() {
    let (count, mut violations) = (size(20, 50), 0);
    for seed in 0..count {
        let (right, gap) = (Operations::of_register(seed), ["\t", "   "][seed as usize % 2]);
        let linearizable = history(&right.jepsen_log(gap));
        assert_eq!(linearizable.object, ObjectType::Cas, "seed {seed}");
        assert_eq!(witness(&linearizable), None, "seed {seed}");
        let Some(stale) = right.with_stale_read() else { continue };
        let witness = witness(&history(&stale.jepsen_log(gap)));
        let witness = witness.unwrap_or_else(|| panic!("seed {seed}: the stale read is missed"));
        let shows = matches!(
            witness.minimality,
            WitnessMinimality::Minimal | WitnessMinimality::SufficientSince(_)
        );
        assert!(witness.operations.len() <= 12 && shows, "seed {seed}: {witness:?}");
        violations += 1;
    }
    assert!(violations >= count * 4 / 5, "only {violations} histories have a stale read");
}

#[test]
fn key_value_histories_are_linearizable_unless_a_read_is_stale() {
    for (seed, clients) in (0..10).zip([1, 10].into_iter().cycle()) {
        let right = Operations::of_key_value_store(seed, clients);
        assert_eq!(witness(&history(&right.edn())), None, "seed {seed}");
        let stale = right.with_stale_read().expect("some key is read, updated and read again");
        let witness = witness(&history(&stale.edn()));
        let witness = witness.unwrap_or_else(|| panic!("seed {seed}: the stale read is missed"));
        assert!(
            witness.minimality == WitnessMinimality::Minimal && witness.operations.len() <= 3,
            "seed {seed}: {witness:?}"
        );
    }
}

/// Checks a history and returns a short label for the outcome.
fn verdict_label(text: &str, initial: InitialValue) -> &'static str {
    let query = HistoryQuery { initial, ..HistoryQuery::default() };
    let answer =
        query.check(&query.read(text.as_bytes()).expect("it is a history")).expect("it fits");
    match answer.outcome {
        Outcome::Inconclusive(InconclusiveReason::Vacuous(_)) => "no evidence",
        outcome => outcome.word(),
    }
}

#[test]
fn reported_histories_get_their_known_verdicts() {
    assert_eq!(fs::read_dir(reports()).expect("the folder exists").count(), REPORTS.len());
    for (name, verdict) in REPORTS {
        assert_eq!(verdict_label(&report(name), InitialValue::Default), verdict, "{name}");
    }
    for name in ["register-begins-at-zero.edn", "registers-begin-at-zero.edn"] {
        let zero = InitialValue::Value(Value::Int(0));
        assert_eq!(verdict_label(&report(name), zero), "holds", "{name}");
    }
}

#[test]
fn no_event_of_a_client_is_lost_in_parsing() {
    let register = Operations::of_register(0);
    let store = Operations::of_key_value_store(0, 10);
    let generated = [register.jepsen_log("\t"), register.jepsen_log("   "), store.edn()];
    for text in REPORTS.map(|(name, _)| report(name)).into_iter().chain(generated) {
        let read = parse_events(&text, None).unwrap_or_else(|error| panic!("{error}\n{text}"));
        let marks = [":invoke", ":ok", ":fail", ":info", "\"invoke\"", "\"ok\"", "\"info\""];
        let marked: usize = marks.iter().map(|mark| text.matches(mark).count()).sum();
        assert_eq!(read.events.len() + text.matches(":nemesis").count(), marked, "{text}");
    }
}
