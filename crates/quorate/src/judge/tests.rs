//! Gives the judge evidence for other questions than were asked.

use super::judge;
use crate::evidence::Evidence;
use crate::plan::{SoFar, gather};
use crate::{Experiment, Outcome};

fn experiment(keys: &str) -> Experiment {
    let question = keys.replace("; ", "\n").parse().expect(keys);
    Experiment::new(quorate_built_in::catalogue(), &question).expect(keys)
}

fn outcome(asked: &str, evidence: &[Evidence]) -> Option<Outcome> {
    judge(&experiment(asked), evidence).ok().map(|verdict| verdict.outcome)
}

/// For each pair of keys, asserts that `expected` is earned with the first and not with the second.
fn assert_only_for_its_question(expected: Outcome, base: &str, pairs: &[(&str, &str)]) {
    for (given, asked) in pairs {
        let [given, asked] = [given, asked].map(|keys| format!("{base}; {keys}"));
        let evidence = gather(&experiment(&given), &SoFar::default()).expect(&given).evidence;
        assert_eq!(outcome(&given, &evidence), Some(expected), "{given}");
        assert_ne!(outcome(&asked, &evidence), Some(expected), "{given} answers {asked}");
    }
}

#[test]
fn a_proof_in_rounds_counts_only_for_its_question() {
    let pairs = [
        ("n = 3", "n = 4"),
        ("n = 3", "n = 3; mutant = 'one-round-early'"),
        ("n = 3", "n = 3; rounds = 1"),
        ("n = 3", "n = 3; values = 3"),
        ("n = 3", "n = 3; faults = 'omission'"),
        ("n = 3", "n = 3; links = 'lossy'"),
        ("n = 3", "n = 3; max-flips = 1"),
        ("n = 3", "n = 3; timing = 'asynchronous'"),
        ("n = 3; inputs = [0, 1, 1]", "n = 3"),
    ];
    assert_only_for_its_question(
        Outcome::Proved,
        "protocol = 'flood-set'; f = 1; require = 'agreement'; no-theorem = true",
        &pairs,
    );
}

#[test]
fn a_proof_on_a_network_counts_only_for_its_question() {
    let base = "protocol = 'paxos'; n = 2; f = 0; inputs = [0, 1]; require = 'agreement'; \
        no-theorem = true";
    let narrower = [
        "no-duplicates = true",
        "requests-first = true",
        "crash-stop = true",
        "links = 'reliable'",
        "max-losses = 1",
        "set.start = 'all'",
    ];
    let wider =
        ["max-restarts = 2", "lossy-disks = true", "max-flips = 1", "timing = 'asynchronous'"];
    let crashes = [
        ("max-restarts = 2; max-crashes = 1", "max-restarts = 2; max-crashes = 2"),
        ("max-restarts = 2; max-crashes = 1", "max-restarts = 2"),
    ];
    let pairs =
        [&narrower.map(|key| (key, ""))[..], &wider.map(|key| ("", key)), &crashes].concat();
    assert_only_for_its_question(Outcome::Proved, &format!("{base}; max-timeouts = 0"), &pairs);
    let pairs = [
        ("max-timeouts = 0; fifo = true", "max-timeouts = 0"),
        ("max-timeouts = 0", "max-timeouts = 1"),
        ("max-timeouts = 0", ""),
    ];
    assert_only_for_its_question(
        Outcome::Proved,
        &format!("{base}; crash-stop = true; no-duplicates = true"),
        &pairs,
    );
}

#[test]
fn a_theorem_counts_only_for_its_code_its_model_and_its_sizes() {
    let pairs = [
        ("", "mutant = 'one-round-early'"),
        ("", "rounds = 1"),
        ("", "values = 3"),
        ("", "faults = 'omission'"),
        ("", "links = 'lossy'"),
        ("", "max-flips = 1"),
        ("", "timing = 'asynchronous'"),
        ("inputs = [0, 1, 1]", ""),
        ("all-sizes = true; f = 1", "all-sizes = true"),
        ("no-theorem = true", "all-sizes = true"),
    ];
    let base = "protocol = 'flood-set'; require = 'agreement'";
    assert_only_for_its_question(Outcome::Proved, base, &pairs);

    let evidence = gather(&experiment(base), &SoFar::default()).expect(base).evidence;
    assert_eq!(outcome(&format!("{base}; all-sizes = true"), &evidence), Some(Outcome::Proved));
}

#[test]
fn a_violation_counts_only_for_its_question() {
    let pairs = [
        ("n = 3", "n = 4"),
        ("n = 3", "n = 3; links = 'strong'"),
        ("n = 3", "n = 3; fifo = true"),
        ("n = 3", "n = 3; max-crashes = 0"),
        ("n = 3", "n = 3; faults = 'none'"),
        ("n = 3; links = 'lossy'", "n = 3; links = 'lossy'; no-duplicates = true"),
    ];
    let base = "protocol = 'b-multicast'; f = 1; require = 'agreement'; max-timeouts = 0";
    assert_only_for_its_question(Outcome::Violated, base, &pairs);
}

#[test]
fn without_evidence_nothing_is_proved() {
    assert_eq!(outcome("protocol = 'om'", &[]), Some(Outcome::Inconclusive));
}

#[test]
fn a_plan_has_other_groups_only_where_the_question_allows_them() {
    let most = |keys: &str| {
        let ledger =
            gather(&experiment(&format!("protocol = 'flood-set'; {keys}")), &SoFar::default())
                .expect(keys);
        ledger.evidence.iter().map(|evidence| evidence.experiment.group.f).max()
    };
    assert_eq!(["", "f = 1", "max-crashes = 1"].map(most), [2, 1, 1].map(Some));
}
