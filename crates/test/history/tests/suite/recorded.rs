//! Histories that were recorded, with the verdicts that are known of them.

use std::fs;
use std::path::{Path, PathBuf};

use quorate_history::{Doubt, Initial, Limits, Object, Promise, Question, Shows, Value, Verdict};

use crate::{history, judged, witness};

/// Of the even ones.
const LINEARIZABLE: [u32; 11] = [2, 18, 38, 48, 56, 76, 80, 92, 98, 100, 102];

/// The files of one collection. They are kept outside the repository.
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
fn registers_of_etcd_are_judged_as_is_known() {
    let files = folder("etcd");
    for file in &files {
        let name = file.file_stem().expect("a name").to_string_lossy();
        let number: u32 = name.trim_start_matches("etcd_").parse().expect("a number");
        let history = history(&text(file));
        assert_eq!(history.object, Object::Cas, "{name}");
        let witness = witness(&history);
        assert_eq!(witness.is_none(), LINEARIZABLE.contains(&number), "{name}");
        if let Some(witness) = witness {
            let few = witness.operations.len() <= 12;
            let shows = matches!(witness.shows, Shows::Least | Shows::Since(_));
            assert!(few && shows, "{name}: {witness:?}");
        }
    }
    assert!(!files.is_empty());
}

#[test]
#[ignore = "needs recorded histories"]
fn stores_are_judged_as_their_names_say() {
    let files = folder("kv");
    for file in &files {
        let name = file.file_stem().expect("a name").to_string_lossy();
        let judgement = judged(&text(file), None);
        let ok = name.ends_with("-ok");
        assert_eq!(judgement.verdict == Verdict::Holds, ok, "{name}: {judgement:?}");
        if let Verdict::Violated(witness) = judgement.verdict {
            assert!(
                witness.shows == Shows::Least && witness.operations.len() <= 3,
                "{name}: {witness:?}"
            );
        }
    }
    assert!(!files.is_empty());
}

/// The answer to a history, as a word.
fn answer(text: &str, initial: Initial) -> &'static str {
    let question =
        Question { initial, promise: Promise::default(), is_named: false, limits: Limits::NONE };
    let answer = question.ask(&history(text)).expect("it is a history");
    match (&answer.doubt, answer.is_violated()) {
        (Some(Doubt::NoEvidence(_)), _) => "no evidence",
        (Some(Doubt::Initial(..)), _) => "begins unknown",
        (Some(doubt), _) => panic!("{doubt:?}"),
        (None, true) => "violated",
        (None, false) => "holds",
    }
}

#[test]
#[ignore = "needs recorded histories"]
fn histories_that_testers_bring_have_their_right_answers() {
    let files = folder("reports");
    let known = [
        ("01-canonical-raft-begins-at-0.edn", "begins unknown"),
        ("03-jepsen-log-of-2018-form.log", "holds"),
        ("05-read-of-a-failed-write.edn", "violated"),
        ("07-knossos-13.log", "violated"),
        ("08-knossos-10-as-pasted.log", "holds"),
        ("09-scylla-6154-two-cas.edn", "violated"),
        ("09-scylla-6299-two-reads.log", "holds"),
        ("10-omnipaxos-kv-triples.edn", "holds"),
        ("13-list-append-no-f.edn", "violated"),
        ("13-set-no-model.edn", "holds"),
        ("13-several-registers-in-one-txn.edn", "begins unknown"),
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
        assert_eq!(answer(&text(file), Initial::Usual), *right, "{name}");
        if zero.contains(name) {
            assert_eq!(answer(&text(file), Initial::Value(Value::Int(0))), "holds", "{name}");
        }
    }
}
