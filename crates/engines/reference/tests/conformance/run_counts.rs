//! Compares the checker's run counts with known ones, and with those of a search without symmetry
//! reduction.

use quorate_checker::SearchProgress;
use quorate_checker::search_erased;
use quorate_kernel::any::AnyRounds;
use quorate_kernel::{Domain, Faults, Group, ProtocolDescriptor};
use quorate_protocols::descriptors;
use quorate_reference::model::{RoundsCheckParameters, round_runs};
use quorate_seeds::size;
use quorate_simulator::semantics::FaultModel;

use crate::rounds_fixture::{RoundsFixture, searched_groups};

/// Returns the catalogue metadata of the protocol with this name.
fn descriptor_of(name: &str) -> ProtocolDescriptor {
    let descriptor = descriptors().into_iter().find(|descriptor| descriptor.name == name);
    descriptor.unwrap_or_else(|| panic!("{name} is in the catalogue"))
}

/// A protocol; n, f, the number of values and of flipped bits; the faults; the number of runs; and
/// how many of them violate each requirement of the problem.
type Counted = (&'static str, [u16; 4], Faults, u128, &'static [u128]);

/// These counts come from executing every run by itself, without the search.
const ENUMERATED: &[Counted] = &[
    ("om", [3, 1, 2, 0], Faults::Byzantine, 18, &[0, 2, 0, 0]),
    ("om", [4, 1, 2, 0], Faults::Byzantine, 42, &[0, 0, 0, 0]),
    ("om", [4, 1, 3, 0], Faults::Byzantine, 165, &[0, 0, 0, 0]),
    ("om", [5, 1, 2, 0], Faults::Byzantine, 98, &[0, 0, 0, 0]),
    ("om", [3, 1, 2, 0], Faults::Crash, 50, &[0, 12, 0, 0]),
    ("sm", [3, 1, 2, 0], Faults::Byzantine, 50, &[0, 0, 0, 0]),
    ("sm", [3, 1, 3, 0], Faults::Byzantine, 219, &[0, 0, 0, 0]),
    ("dolev-strong", [3, 1, 2, 0], Faults::Byzantine, 50, &[0, 0, 0, 0]),
    ("flood-set", [3, 1, 2, 0], Faults::Crash, 200, &[0, 0, 0, 21, 21, 0, 0, 0, 0]),
    ("flood-set", [3, 2, 2, 0], Faults::Crash, 1736, &[0, 0, 0, 528, 528, 0, 0, 0, 0]),
    ("flood-set", [4, 2, 2, 0], Faults::Crash, 24592, &[0, 0, 0, 4250, 4250, 0, 0, 0, 0]),
    ("flood-set", [3, 1, 2, 0], Faults::Omission, 320, &[0, 12, 0, 36, 36, 0, 0, 0, 0]),
    ("flood-set", [3, 1, 2, 0], Faults::GeneralOmission, 2726, &[0, 162, 0, 312, 312, 0, 0, 0, 0]),
    (
        "flood-set",
        [3, 1, 2, 0],
        Faults::Byzantine,
        6152,
        &[192, 192, 0, 1440, 1440, 720, 720, 0, 0],
    ),
    ("min-flood", [3, 1, 3, 0], Faults::Crash, 675, &[0, 0, 0, 63, 105, 0, 0, 0, 0]),
    ("early-stopping", [3, 2, 2, 0], Faults::Crash, 1736, &[0, 0, 0, 528, 528, 0, 0, 0, 0]),
    ("early-deciding", [3, 2, 2, 0], Faults::Crash, 1736, &[0, 6, 0, 528, 528, 0, 0, 0, 0]),
    ("early-stopping", [3, 1, 2, 0], Faults::Omission, 392, &[6, 9, 0, 45, 45, 0, 0, 0, 0]),
    ("eig", [3, 1, 2, 0], Faults::Byzantine, 1544, &[240, 240, 0, 312, 312, 156, 156, 0, 0]),
    ("phase-king", [2, 1, 2, 0], Faults::Byzantine, 148, &[0, 0, 0, 72, 72, 36, 36, 0, 0]),
    ("interactive-consistency", [3, 1, 2, 0], Faults::Byzantine, 392, &[168, 168, 0, 0]),
    ("om", [3, 1, 2, 1], Faults::None, 30, &[2, 16, 0, 0]),
    ("om", [4, 1, 2, 1], Faults::None, 46, &[6, 12, 0, 0]),
    ("sm", [3, 1, 2, 1], Faults::None, 54, &[8, 14, 0, 0]),
    ("flood-set", [3, 1, 2, 1], Faults::None, 284, &[9, 9, 0, 15, 15, 15, 15, 0, 0]),
    ("early-stopping", [3, 1, 2, 1], Faults::None, 1112, &[45, 45, 0, 15, 15, 15, 15, 48, 48]),
    ("phase-king", [3, 0, 2, 1], Faults::None, 168, &[48, 48, 0, 6, 6, 6, 6, 0, 0]),
    ("interactive-consistency", [3, 1, 2, 1], Faults::None, 488, &[228, 264, 0, 0]),
];

pub(crate) fn the_search_counts_each_run_once() {
    for &(name, [n, f, size, flips_max], faults, runs, violating) in ENUMERATED {
        let group = Group { n, f };
        let fixture =
            RoundsFixture::new(&descriptor_of(name), group, Domain { size }, &[]).unwrap();
        let model = FaultModel { flips_max, ..FaultModel::of(group, faults) };
        for symmetry in [true, false] {
            let question = fixture.question(model.clone(), fixture.requirements(), symmetry);
            let answer = search_erased(&question, 2, &SearchProgress::default());
            let mut found = vec![0; violating.len()];
            answer.findings.iter().for_each(|finding| found[finding.requirement] = finding.runs);
            assert_eq!((answer.work.runs, &found[..]), (runs, violating), "{name} {model:?}");
        }
    }
}

/// Compares the fewest faults that violate each requirement among three processes. The reference
/// checker has no symmetry reduction, and its traitors relay no signatures.
pub(crate) fn the_search_agrees_with_the_reference(descriptor: &ProtocolDescriptor) {
    let fixture = RoundsFixture::binary(descriptor, Group { n: 3, f: 1 });
    let (group, last_round) = (fixture.group, fixture.last_round);
    let is_large = descriptor.signed || !descriptor.slow_groups.is_empty();
    for faults in [Faults::Crash, if is_large { Faults::Omission } else { descriptor.faults }] {
        let question =
            fixture.question(FaultModel::of(group, faults), fixture.requirements(), true);
        let answer = search_erased(&question, 1, &SearchProgress::default());
        let parameters =
            RoundsCheckParameters { group, inputs: question.inputs, faults, last_round };
        let runs =
            round_runs::<AnyRounds>(fixture.protocol.config(), &parameters, usize::MAX).unwrap();
        for (at, requirement) in question.requirements.iter().enumerate() {
            let found = answer.findings.iter().find(|finding| finding.requirement == at);
            let (found, name) = (found.map(|finding| finding.faults as usize), requirement.name);
            assert_eq!(found, runs.verdict(requirement).shortest(), "{name} under {faults:?}");
        }
    }
}

/// Compares OM(1) with the counts of an independent program: traitor positions times commander
/// values times lies, for exactly one traitor.
pub(crate) fn om_violation_counts_match_an_independent_count() {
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
pub(crate) fn crash_runs_are_as_many_as_the_formula_says() {
    let runs_of = |descriptor: &ProtocolDescriptor, (n, f, last): (u16, u16, u16)| {
        let group = Group { n, f };
        let mut fixture = RoundsFixture::binary(descriptor, group);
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

pub(crate) fn symmetry_changes_no_verdict_and_no_number_of_runs(descriptor: &ProtocolDescriptor) {
    for group in searched_groups(descriptor)
        .into_iter()
        .filter(|g| g.n <= if descriptor.signed { size(3, 4) } else { 4 })
    {
        for kind in [Faults::Crash, descriptor.faults] {
            let fixture = RoundsFixture::binary(descriptor, group);
            let summary = |symmetry| {
                let all = fixture.requirements().to_vec();
                let question = fixture.question(FaultModel::of(group, kind), all, symmetry);
                let answer = search_erased(&question, 2, &SearchProgress::default());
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

pub(crate) fn counts_match_golden_file(descriptor: &ProtocolDescriptor) {
    for group in searched_groups(descriptor)
        .into_iter()
        .filter(|g| g.f > 0 || descriptor.faults == Faults::None)
    {
        let fixture = RoundsFixture::binary(descriptor, group);
        let work = fixture.search(descriptor.faults, &[]).work;
        let (n, f, rounds) = (group.n, group.f, fixture.last_round);
        let (runs, states, steps) = (work.runs, work.states, work.transitions);
        let name = descriptor.name;
        let row = format!("{name:<30} {n} {f} {rounds:>2} {runs:>14} {states:>8} {steps:>8}");
        let is_known = include_str!("counts.txt").lines().any(|line| line == row);
        assert!(is_known, "if the counts should change, put this into counts.txt:\n{row}");
    }
}
