//! Tests on recorded histories with known verdicts.

use std::fs;
use std::path::{Path, PathBuf};

use quorate_history::{
    HistoryQuery, InconclusiveReason, InitialValue, ObjectType, Outcome, Value, Verdict,
    WitnessMinimality,
};

use crate::{check_text, history, witness};

/// The numbers in the names of those recorded etcd history files that are linearizable. Only
/// even-numbered files are in the collection.
const LINEARIZABLE_ETCD_FILES: [u32; 11] = [2, 18, 38, 48, 56, 76, 80, 92, 98, 100, 102];

/// Returns the files of one collection of histories. The collections are stored outside the
/// repository.
pub(crate) fn folder(name: &str) -> Vec<PathBuf> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let found = root.join("../../../../shared/data/histories").join(name);
    assert!(found.is_dir(), "there is no {}", found.display());
    let files = fs::read_dir(&found).expect("the folder can be read");
    let mut files: Vec<PathBuf> = files.map(|file| file.expect("an entry").path()).collect();
    files.sort();
    assert!(!files.is_empty(), "{} is empty", found.display());
    files
}

pub(crate) fn text(file: &Path) -> String {
    fs::read_to_string(file).expect("the file can be read")
}

#[test]
#[ignore = "needs recorded histories"]
fn etcd_register_histories_get_their_known_verdicts() {
    let files = folder("etcd");
    for file in &files {
        let name = file.file_stem().expect("a name").to_string_lossy();
        let number: u32 = name.trim_start_matches("etcd_").parse().expect("a number");
        let history = history(&text(file));
        assert_eq!(history.object, ObjectType::Cas, "{name}");
        let witness = witness(&history);
        assert_eq!(witness.is_none(), LINEARIZABLE_ETCD_FILES.contains(&number), "{name}");
        if let Some(witness) = witness {
            let few = witness.operations.len() <= 12;
            let shows = matches!(
                witness.minimality,
                WitnessMinimality::Minimal | WitnessMinimality::SufficientSince(_)
            );
            assert!(few && shows, "{name}: {witness:?}");
        }
    }
    assert!(!files.is_empty());
}

#[test]
#[ignore = "needs recorded histories"]
fn key_value_histories_get_the_verdict_in_their_file_name() {
    let files = folder("kv");
    for file in &files {
        let name = file.file_stem().expect("a name").to_string_lossy();
        let result = check_text(&text(file), None);
        let ok = name.ends_with("-ok");
        assert_eq!(result.verdict == Verdict::Holds, ok, "{name}: {result:?}");
        if let Verdict::Violated(witness) = result.verdict {
            assert!(
                witness.minimality == WitnessMinimality::Minimal && witness.operations.len() <= 3,
                "{name}: {witness:?}"
            );
        }
    }
    assert!(!files.is_empty());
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
#[ignore = "needs recorded histories"]
fn user_reported_histories_get_their_known_verdicts() {
    let files = folder("reports");
    let known = [
        ("01-canonical-raft-begins-at-0.edn", "violated"),
        ("03-jepsen-log-of-2018-form.log", "holds"),
        ("05-read-of-a-failed-write.edn", "violated"),
        ("07-knossos-13.log", "violated"),
        ("08-knossos-10-as-pasted.log", "holds"),
        ("09-scylla-6154-two-cas.edn", "violated"),
        ("09-scylla-6299-two-reads.log", "holds"),
        ("10-omnipaxos-kv-triples.edn", "holds"),
        ("13-list-append-no-f.edn", "violated"),
        ("13-set-no-model.edn", "holds"),
        ("13-several-registers-in-one-txn.edn", "violated"),
        ("14-only-nemesis.edn", "no evidence"),
        ("16-long-fork-read-as-one-register.log", "holds"),
        ("17-everything-failed.log", "no evidence"),
        ("17-nothing-was-answered.log", "no evidence"),
        ("18-json-lines.jsonl", "violated"),
        ("19-jepsen-etcd-versioned-registers-violated.log", "violated"),
        ("19-jepsen-etcd-versioned-registers.log", "holds"),
        ("20-words-after-an-answer.log", "holds"),
        ("21-new-value-then-old.log", "violated"),
        ("22-eth-exam-sequential-not-linearizable.log", "violated"),
    ];
    let zero = ["01-canonical-raft-begins-at-0.edn", "13-several-registers-in-one-txn.edn"];
    for file in files.iter().filter(|file| !file.ends_with("README.md")) {
        let right = known.iter().find(|(name, _)| file.ends_with(name));
        let Some((name, right)) = right else { continue };
        assert_eq!(verdict_label(&text(file), InitialValue::Default), *right, "{name}");
        if zero.contains(name) {
            assert_eq!(
                verdict_label(&text(file), InitialValue::Value(Value::Int(0))),
                "holds",
                "{name}"
            );
        }
    }
}
