//! Compares the proof at one size with the exhaustive search of that size.
//!
//! This tests what the proof trusts: the extraction, the adapters, and the model in the formulas.

use quorate::CatalogueEntry;
use quorate::kernel::Mutation;
use quorate::prelude::*;
use quorate::threshold::Extraction;
use quorate_all_sizes::{FaultKind, Prover, Sizes, Theorem, WitnessSearch, find_run, is_covered};
use quorate_reference::generator::Random;
use quorate_seeds::{seed, size};

fn entry(name: &str) -> &'static CatalogueEntry {
    quorate_built_in::with_omissions().find(name).expect("it is built in")
}

/// Returns the protocol without a mutant, and with each. Where proofs are long, the fast tier takes
/// only some mutants.
fn variants(name: &str) -> Vec<Question> {
    let plain = Question::default().protocol(name);
    let mutants =
        entry(name).descriptor.mutant_variants.iter().map(|it| plain.clone().mutant(&it.id));
    let few = ["at-least", "keep-at-one-less", "tosses-anyway", "f-acks", "yes-not-stored"];
    let is_chosen =
        |it: &Question| it.subject.mutant.as_deref().is_some_and(|id| few.contains(&id));
    let takes_all = size(!mutants.clone().any(|it| is_chosen(&it)), true);
    mutants.filter(|it| takes_all || is_chosen(it)).chain([plain.clone()]).collect()
}

/// Asserts that no requirement is both proved and violated in one group. In synchronous rounds also
/// that every other is violated, and that counting finds a run. Returns true if one is violated.
fn compare(question: &Question, n: u16, f: u16) -> bool {
    let CatalogueEntry { descriptor, code, .. } =
        entry(question.subject.protocol.as_deref().unwrap_or_default());
    let mutant = descriptor
        .mutant_variants
        .iter()
        .find(|it| Some(&it.id) == question.subject.mutant.as_ref());
    let model = question.model.faults.unwrap_or(descriptor.faults.max(Faults::Crash));
    let faults = if model == Faults::Byzantine { FaultKind::Byzantine } else { FaultKind::Crash };
    let (has_restarts, has_losses) = (descriptor.restarts, descriptor.links == Links::Lossy);
    let extraction = Extraction {
        setup: &Setup {
            settings: question.subject.set.clone().into_iter().collect(),
            ..Setup::of(Group { n, f }, Domain::BINARY)
        },
        mutation: mutant.map_or(Mutation::None, |it| it.mutation),
        values: &[],
        has_traitors: faults == FaultKind::Byzantine,
        has_restarts,
    };
    let automaton = (code.symbolic.as_ref().expect("it only counts").automaton)(&extraction)
        .expect("it is finite");
    let mut theorem = Theorem {
        requirements: Vec::new(),
        sizes: Sizes::exactly(n, f),
        faults,
        has_restarts,
        has_losses,
    };
    let names = descriptor.requirements.iter().map(|it| it.name);
    let names: Vec<&str> = names.filter(|name| is_covered(&automaton, &theorem, name)).collect();
    theorem.requirements = names.iter().map(|name| name.to_string()).collect();
    let unproved = Prover::new(&automaton, theorem, &|_| false)
        .prove(false)
        .expect("the verifier agrees")
        .unproved;

    let sized = question.clone().group(Group { n, f }).faults(model).no_theorem();
    let sized = names.iter().fold(sized, |question, name| question.require(name));
    let searched =
        quorate::ask(quorate_built_in::with_omissions(), &sized).expect("the question is valid");
    let (violated, context) =
        (searched.violated(), format!("{question} -n {n} -f {f}: {unproved:?}\n{searched}"));
    assert!(
        violated.iter().all(|name| unproved.iter().any(|it| it == name)),
        "false proof: {context}"
    );
    // With kings that crash the proof is sound, but not complete: a node forgets spent faults.
    if descriptor.in_rounds && (faults == FaultKind::Byzantine || descriptor.special.is_none()) {
        assert_eq!(unproved.is_empty(), violated.is_empty(), "{context}");
        let has_run = |requirement: &&str| {
            find_run(WitnessSearch {
                automaton: &automaton,
                faults,
                requirement,
                n,
                f,
                must_stop: &|_| false,
            })
            .is_some()
        };
        assert_eq!(
            names.iter().copied().filter(has_run).collect::<Vec<_>>(),
            violated,
            "{context}"
        );
    }
    !violated.is_empty()
}

/// Returns the groups that are searched, also those outside the bounds.
fn groups(is_byzantine: bool) -> Vec<(u16, u16)> {
    let f_max = |n: u16| if is_byzantine { 1 + u16::from(n == 3 || n == 4) } else { 3 };
    let all = (1..=7).flat_map(|n| (0..n.min(f_max(n) + 1)).map(move |f| (n, f)));
    size(vec![(2, 0), (3, 1), (4, 1)], all.collect())
}

/// Asserts that each mutant in rounds is proved exactly where the search finds nothing.
fn compare_in_rounds(name: &str) {
    let groups = groups(entry(name).descriptor.faults == Faults::Byzantine);
    let verdicts: Vec<bool> = variants(name)
        .iter()
        .flat_map(|it| groups.iter().map(|(n, f)| compare(it, *n, *f)))
        .collect();
    assert!(verdicts.contains(&true) && verdicts.contains(&false), "{name}");
}

/// Kings that crash are a case of their own in the formulas.
#[test]
fn no_king_that_crashes_is_both_proved_and_violated() {
    for question in ["phase-king", "phase-king-3f"].into_iter().flat_map(variants) {
        for (n, f) in size(vec![(3, 1)], vec![(2, 1), (3, 1), (4, 2)]) {
            compare(&question.clone().faults(Faults::Crash), n, f);
        }
    }
}

#[test]
fn random_thresholds_are_proved_exactly_where_the_search_finds_nothing() {
    let (mut random, groups) = (Random::new(seed(1)), groups(true));
    let mut below = |limit: usize| random.below(limit);
    let (protocols, mut violated) = (size(12, 1_000), 0);
    for _ in 0..protocols {
        let name = ["phase-king", "phase-king", "phase-king-3f"][below(3)];
        let keys = entry(name).code.symbolic.as_ref().map_or(&[][..], |code| code.thresholds);
        let mut question = Question::default().protocol(name);
        for _ in 0..1 + below(keys.len()) {
            let divisor = 1 + below(10);
            let (per_n, per_f, constant) = (below(divisor + 1), below(4), below(4));
            let formula =
                format!("({per_n}n+{})/{divisor}+{per_f}f-f+{constant}-1", below(divisor));
            question = question.set(keys[below(keys.len())], formula);
        }
        let (n, f) = groups[below(groups.len())];
        violated += u32::from(compare(&question, n, f));
    }
    assert!((protocols / 10..protocols * 9 / 10).contains(&violated), "{violated} are violated");
}

/// Asserts that no mutant on a network is both proved and violated within some bounds.
fn compare_on_a_network(name: &str, n: u16, bounded: impl Fn(Question) -> Question) {
    let verdicts: Vec<bool> =
        variants(name).into_iter().map(|it| compare(&bounded(it), n, 1)).collect();
    assert!(verdicts.contains(&true) && verdicts.contains(&false), "{name}");
}

macro_rules! tests {
    ($($(#[$attribute:meta])* $name:ident: $body:expr;)*) => {
        $(#[test] $(#[$attribute])* fn $name() { $body })*
    };
}

tests! {
    wait_for_all: compare_in_rounds("wait-for-all");
    flood_set: compare_in_rounds("flood-set");
    min_flood: compare_in_rounds("min-flood");
    phase_king: compare_in_rounds("phase-king");
    phase_king_3f: compare_in_rounds("phase-king-3f");
    #[ignore = "slow: the longest proof in rounds, for each mutant"]
    turpin_coan: compare_in_rounds("turpin-coan");
    reliable: compare_on_a_network("reliable", 3, |it| it.inputs(["1", "-", "-"]).max_timeouts(0));
    uniform: compare_on_a_network("uniform", 3, |it| it.inputs(["1", "-", "-"]).max_timeouts(0));
    #[ignore = "slow: the longest proof on a network, for each mutant"]
    bracha: compare_on_a_network("bracha", 4, |it| it.inputs(["1", "-", "-", "-"]).max_timeouts(0));
    two_phase_commit: compare_on_a_network("two-phase-commit", 2, |it| {
        it.max_timeouts(1).max_crashes(1).max_restarts(1)
    });
    ben_or: compare_on_a_network("ben-or", 3, |it| it.rounds(2).inputs(["0", "1",
        "1"]).max_crashes(0));
}
