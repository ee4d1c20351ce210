//! Compares the checker's run counts with brute force, with a search without symmetry reduction,
//! and with a golden file.

use std::fmt::Write;
use std::path::Path;

use quorate_checker::{SearchProgress, search};
use quorate_conformance::{RoundsFixture, enumerate, test_groups};
use quorate_kernel::{Domain, Faults, Group};
use quorate_protocols::{ProtocolDescriptor, descriptors};
use quorate_simulator::semantics::FaultModel;

use crate::for_each_round_protocol;

/// Returns the catalogue metadata of the protocol with this name.
fn descriptor_of(name: &str) -> ProtocolDescriptor {
    let descriptor = descriptors().into_iter().find(|descriptor| descriptor.name == name);
    descriptor.unwrap_or_else(|| panic!("{name} is in the catalogue"))
}

struct BruteForceCase {
    group: Group,
    domain: Domain,
    faults: Faults,
    flips: u16,
}

impl BruteForceCase {
    fn assert_same_counts(&self, descriptor: &ProtocolDescriptor) {
        let fixture =
            RoundsFixture::new(descriptor, self.group, self.domain, &[]).expect("a plain setup");
        for symmetry in [true, false] {
            let mut model = FaultModel::of(self.group, self.faults);
            model.flips_max = self.flips;
            let all = fixture.requirements().to_vec();
            let answer = search(
                &fixture.question(model.clone(), all, symmetry),
                2,
                &SearchProgress::default(),
            );
            let count = enumerate(&fixture, &model).expect("the world grants what the model does");
            let what =
                format!("{} {:?} symmetry {symmetry}", descriptor.name, (self.group, self.faults));
            assert_eq!(answer.work.runs, count.runs, "{what}: runs");
            for (at, requirement) in fixture.requirements().iter().enumerate() {
                let found = answer.findings.iter().find(|finding| finding.requirement == at);
                let violating_runs = found.map_or(0, |finding| finding.runs);
                assert_eq!(
                    violating_runs, count.violations[at],
                    "{what}: runs that break {}",
                    requirement.name
                );
            }
        }
    }
}

#[test]
fn search_counts_match_brute_force() {
    let binary = Domain::BINARY;
    let ternary = Domain { size: 3 };
    for (name, n, f, domain, faults) in [
        ("om", 3, 1, binary, Faults::Byzantine),
        ("om", 4, 1, binary, Faults::Byzantine),
        ("om", 4, 1, ternary, Faults::Byzantine),
        ("om", 5, 1, binary, Faults::Byzantine),
        ("om", 3, 1, binary, Faults::Crash),
        ("sm", 3, 1, binary, Faults::Byzantine),
        ("sm", 3, 1, ternary, Faults::Byzantine),
        ("dolev-strong", 3, 1, binary, Faults::Byzantine),
        ("flood-set", 3, 1, binary, Faults::Crash),
        ("flood-set", 3, 2, binary, Faults::Crash),
        ("flood-set", 4, 2, binary, Faults::Crash),
        ("flood-set", 3, 1, binary, Faults::Omission),
        ("flood-set", 3, 1, binary, Faults::GeneralOmission),
        ("flood-set", 3, 1, binary, Faults::Byzantine),
        ("min-flood", 3, 1, ternary, Faults::Crash),
        ("early-stopping", 3, 2, binary, Faults::Crash),
        ("early-deciding", 3, 2, binary, Faults::Crash),
        ("early-stopping", 3, 1, binary, Faults::Omission),
        ("eig", 3, 1, binary, Faults::Byzantine),
        ("phase-king", 2, 1, binary, Faults::Byzantine),
        ("interactive-consistency", 3, 1, binary, Faults::Byzantine),
    ] {
        let naive = BruteForceCase { group: Group { n, f }, domain, faults, flips: 0 };
        naive.assert_same_counts(&descriptor_of(name));
    }
}

#[test]
fn the_search_counts_every_flip_of_one_bit() {
    for (name, n, f) in [
        ("om", 3, 1),
        ("om", 4, 1),
        ("sm", 3, 1),
        ("flood-set", 3, 1),
        ("early-stopping", 3, 1),
        ("phase-king", 3, 0),
        ("interactive-consistency", 3, 1),
    ] {
        let (group, domain) = (Group { n, f }, Domain::BINARY);
        let naive = BruteForceCase { group, domain, faults: Faults::None, flips: 1 };
        naive.assert_same_counts(&descriptor_of(name));
    }
}

/// Compares OM(1) with the counts of an independent program: traitor positions times commander
/// values times lies, for exactly one traitor.
#[test]
fn om_violation_counts_match_an_independent_count() {
    let descriptor = &descriptor_of("om");
    let mut rows = Vec::new();
    for tie in ["default", "commander"] {
        for n in 3..=5 {
            let setting = [("tie".to_string(), tie.to_string())];
            let group = Group { n, f: 1 };
            let fixture =
                RoundsFixture::new(descriptor, group, Domain::BINARY, &setting).expect("a setup");
            let answer = fixture.search(Faults::Byzantine, &["ic1", "ic2"]);
            let violating_runs = |at: usize| {
                let found = answer.findings.iter().find(|f| f.requirement == at);
                found.map_or(0, |finding| finding.runs)
            };
            // Subtract the two runs without a traitor, one per order.
            rows.push((n, tie, answer.work.runs - 2, violating_runs(0), violating_runs(1)));
        }
    }
    let expected = [
        (3, "default", 16, 0, 2),
        (4, "default", 40, 0, 0),
        (5, "default", 96, 0, 0),
        (3, "commander", 16, 4, 0),
        (4, "commander", 40, 0, 0),
        (5, "commander", 96, 12, 0),
    ];
    assert_eq!(rows, expected);
}

/// Checks the number of runs of n processes with binary inputs and at most f crashes in r rounds.
#[test]
fn crash_runs_are_as_many_as_the_formula_says() {
    let runs_of = |descriptor: &ProtocolDescriptor, (n, f, last): (u16, u16, u16)| {
        let group = Group { n, f };
        let mut fixture =
            RoundsFixture::new(descriptor, group, Domain::BINARY, &[]).expect("a plain setup");
        fixture.last_round = last;
        fixture.search(Faults::Crash, &[]).work.runs
    };
    for (n, f, r, runs) in [
        (3, 1, 1, 104),
        (3, 1, 2, 200),
        (3, 2, 2, 776),
        (4, 1, 2, 1_040),
        (4, 2, 3, 24_592),
        (4, 3, 3, 87_568),
        (5, 2, 2, 128_032),
        (5, 2, 3, 314_912),
    ] {
        for name in ["flood-set", "early-stopping"] {
            assert_eq!(runs_of(&descriptor_of(name), (n, f, r)), runs, "{name} ({n}, {f}, {r})");
        }
    }
}

fn is_the_same_without_symmetry(descriptor: &ProtocolDescriptor) {
    for group in test_groups(descriptor).into_iter().filter(|g| g.n <= 4) {
        for kind in [Faults::Crash, descriptor.faults] {
            if descriptor.slow_groups.contains(&(group.n, group.f)) {
                continue;
            }
            let fixture =
                RoundsFixture::new(descriptor, group, Domain::BINARY, &[]).expect("a plain setup");
            let summary = |symmetry| {
                let all = fixture.requirements().to_vec();
                let question = fixture.question(FaultModel::of(group, kind), all, symmetry);
                let answer = search(&question, 2, &SearchProgress::default());
                let findings: Vec<(usize, u32, u32, u128)> = answer
                    .findings
                    .iter()
                    .map(|f| (f.requirement, f.faults, f.lost, f.runs))
                    .collect();
                (answer.work.runs, answer.work.cases_covered, findings)
            };
            assert_eq!(
                summary(true),
                summary(false),
                "{} at {group:?} under {kind:?}",
                descriptor.name
            );
        }
    }
}

#[test]
fn symmetry_changes_no_verdict_and_no_number_of_runs() {
    for_each_round_protocol(is_the_same_without_symmetry);
}

fn row(descriptor: &ProtocolDescriptor) -> String {
    let mut rows = String::new();
    for group in
        test_groups(descriptor).into_iter().filter(|g| g.f > 0 || descriptor.faults == Faults::None)
    {
        if descriptor.slow_groups.contains(&(group.n, group.f)) {
            continue;
        }
        let fixture =
            RoundsFixture::new(descriptor, group, Domain::BINARY, &[]).expect("a plain setup");
        let work = fixture.search(descriptor.faults, &[]).work;
        let (n, f, rounds) = (group.n, group.f, fixture.last_round);
        let (runs, states, steps) = (work.runs, work.states, work.transitions);
        let _ = writeln!(
            rows,
            "{:<30} {n} {f} {rounds:>2} {runs:>14} {states:>8} {steps:>8}",
            descriptor.name
        );
    }
    rows
}

#[test]
fn counts_match_golden_file() {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/golden/counts.txt");
    let mut table =
        format!("{:<30} n f  R {:>14} {:>8} {:>8}\n", "protocol", "runs", "states", "steps");
    for descriptor in descriptors().iter().filter(|descriptor| descriptor.in_rounds) {
        table.push_str(&row(descriptor));
    }
    if std::env::var_os("UPDATE_GOLDEN").is_some() {
        std::fs::write(&path, &table).expect("the golden file can be written");
    }
    let golden = std::fs::read_to_string(&path).expect("the golden file is there");
    assert_eq!(table, golden, "counts changed; if they should, run with UPDATE_GOLDEN=1");
}
