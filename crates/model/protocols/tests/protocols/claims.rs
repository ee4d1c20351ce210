//! Tests every round-based protocol against its declared costs, claims and symmetry.

use std::collections::BTreeSet;

use quorate_kernel::{ByzantineView, Claim, Faults, Group, Message, Problem, Process, engine};
use quorate_protocols::{CataloguedRoundProtocol, RoundProtocolVisitor, descriptors, visit};

use crate::lockstep_engine::{
    RandomAdversary, RunSetup, find_violations, group, inputs, outcomes, run, run_with_bit_flips,
    setup,
};

/// Applies `visitor` to every round-based protocol of the catalogue, under its name and each alias.
fn for_each_protocol<V: RoundProtocolVisitor<Out = ()> + Clone>(visitor: V) {
    for descriptor in descriptors().into_iter().filter(|descriptor| descriptor.in_rounds) {
        visit(descriptor.name, visitor.clone()).expect("every descriptor has a protocol");
        for alias in descriptor.aliases {
            assert!(visit(alias, visitor.clone()).is_some());
        }
    }
}

#[derive(Clone)]
struct CostMatchesFormula;

impl RoundProtocolVisitor for CostMatchesFormula {
    type Out = ();

    fn visit<R: CataloguedRoundProtocol>(self) {
        for (n, f) in [(1, 0), (2, 0), (2, 1), (3, 1), (4, 1), (4, 2), (5, 1), (5, 3), (6, 2)] {
            let group = group(n, f);
            let config = R::configure(&setup(group, 2, &[])).expect("two values always fit");
            for mask in [0u16, 1, 0b10, 0b101, u16::MAX] {
                let values: Vec<u16> = (0..n).map(|at| mask >> at & 1).collect();
                let inputs = inputs::<R>(&values);
                let last = R::rounds(group, &config);
                let failure_free = RunSetup::<R> {
                    group,
                    config: &config,
                    last,
                    inputs: &inputs,
                    faulty: &[],
                    faults: Faults::None,
                };
                let run = run(&failure_free, &mut RandomAdversary(1), None);
                let cost = R::cost(group, &config, &inputs).expect("these are small");
                assert_eq!(
                    run.messages,
                    cost.messages,
                    "{} at n={n} f={f} {values:?}",
                    R::describe().name
                );
                let late = run.decisions.iter().map(|d| d.as_ref().map_or(0, |(_, at)| *at)).max();
                assert_eq!(
                    late.map(u64::from),
                    Some(cost.rounds),
                    "{} n={n} f={f}",
                    R::describe().name
                );
                assert!(
                    run.decisions.iter().all(Option::is_some),
                    "{} n={n} f={f}",
                    R::describe().name
                );
                let promised: BTreeSet<&str> =
                    R::describe().claims.iter().map(|claim| claim.requirement).collect();
                let violated: Vec<_> =
                    run.violated.iter().filter(|r| promised.contains(*r)).collect();
                assert!(
                    violated.is_empty(),
                    "{} n={n} f={f} {values:?} {violated:?}",
                    R::describe().name
                );
                assert!(run.cited != 0, "{}", R::describe().name);
                assert!(
                    run.cited < 1 << R::describe().rules.len(),
                    "{} cites unknown rules",
                    R::describe().name
                );
            }
        }
    }
}

#[test]
fn a_run_without_failures_costs_what_the_formula_says() {
    for_each_protocol(CostMatchesFormula);
}

#[derive(Clone)]
struct DecidesForAnyRoundCount;

impl RoundProtocolVisitor for DecidesForAnyRoundCount {
    type Out = ();

    fn visit<R: CataloguedRoundProtocol>(self) {
        for (n, f) in [(1, 0), (2, 1), (3, 1), (4, 1), (5, 2)] {
            let group = group(n, f);
            let config = R::configure(&setup(group, 2, &[])).expect("two values always fit");
            let values: Vec<u16> = (0..n).map(|at| at % 2).collect();
            let inputs = inputs::<R>(&values);
            for last in 1..=R::rounds(group, &config) + 3 {
                for (faulty, faults) in
                    [(vec![], Faults::None), (vec![Process(0)], Faults::Byzantine)]
                {
                    let faulty = if n == 1 { &[][..] } else { &faulty[..] };
                    let experiment = RunSetup::<R> {
                        group,
                        config: &config,
                        last,
                        inputs: &inputs,
                        faulty,
                        faults,
                    };
                    let run = run(&experiment, &mut RandomAdversary(u64::from(last)), None);
                    if faulty.is_empty() {
                        let all = run.decisions.iter().all(Option::is_some);
                        assert!(all, "{} n={n} f={f} last={last}", R::describe().name);
                    }
                }
            }
        }
    }
}

#[test]
fn a_run_of_any_length_ends_with_decisions() {
    for_each_protocol(DecidesForAnyRoundCount);
}

#[derive(Clone)]
struct AssertBoundsAreTight;

impl AssertBoundsAreTight {
    fn assert_violated<R: CataloguedRoundProtocol>(claim: &Claim, n: u16, f: u16, fewer: u16) {
        let names = [claim.requirement];
        let found = find_violations::<R>(group(n, f), claim.faults, fewer, 3_000, &names);
        assert!(
            found.contains(claim.requirement),
            "{}: {} does not break at n={n} f={f}, {fewer} rounds less; what does: {found:?}",
            R::describe().name,
            claim.requirement
        );
    }
}

impl RoundProtocolVisitor for AssertBoundsAreTight {
    type Out = ();

    fn visit<R: CataloguedRoundProtocol>(self) {
        let known: Vec<_> = R::Problem::requirements().iter().map(|r| r.name).collect();
        for claim in R::describe().claims {
            assert!(
                known.contains(&claim.requirement),
                "{}: {}",
                R::describe().name,
                claim.requirement
            );
            for (n, f) in claim.breaks {
                assert!(!(claim.within.admits)(group(*n, *f)), "{} {n} {f}", R::describe().name);
                Self::assert_violated::<R>(&claim, *n, *f, 0);
            }
            for (n, f) in claim.breaks_early {
                assert!((claim.within.admits)(group(*n, *f)), "{} {n} {f}", R::describe().name);
                Self::assert_violated::<R>(&claim, *n, *f, 1);
            }
        }
    }
}

#[test]
fn claims_are_violated_beyond_their_bounds() {
    for_each_protocol(AssertBoundsAreTight);
}

#[derive(Clone)]
struct AssertClaimsHold;

impl RoundProtocolVisitor for AssertClaimsHold {
    type Out = ();

    fn visit<R: CataloguedRoundProtocol>(self) {
        for (n, f) in [(1, 0), (2, 0), (2, 1), (3, 1), (3, 2), (4, 1), (4, 2), (5, 1)] {
            let group: Group = group(n, f);
            let holds: Vec<Claim> = R::describe()
                .claims
                .into_iter()
                .filter(|claim| (claim.within.admits)(group))
                .collect();
            for faults in Faults::ALL {
                let promised = holds.iter().filter(|claim| claim.faults >= faults);
                let promised: Vec<_> = promised.map(|claim| claim.requirement).collect();
                if promised.is_empty() {
                    continue;
                }
                // The conformance suite searches exhaustively, so a sample is enough for the large
                // cases.
                let budget = match faults {
                    _ if n < 4 => 300,
                    Faults::Omission | Faults::GeneralOmission | Faults::Byzantine => 10,
                    _ => 100,
                };
                let found = find_violations::<R>(group, faults, 0, budget, &[]);
                let wrong: Vec<_> = found.iter().filter(|name| promised.contains(*name)).collect();
                assert!(
                    wrong.is_empty(),
                    "{} n={n} f={f} {faults:?}: {wrong:?}",
                    R::describe().name
                );
            }
        }
    }
}

#[test]
fn claims_hold_within_their_bounds() {
    for_each_protocol(AssertClaimsHold);
}

#[derive(Clone)]
struct SurvivesBitFlips;

impl RoundProtocolVisitor for SurvivesBitFlips {
    type Out = ();

    fn visit<R: CataloguedRoundProtocol>(self) {
        for (n, f) in [(1, 0), (2, 1), (4, 1), (5, 2)] {
            let group = group(n, f);
            let config = R::configure(&setup(group, 2, &[])).expect("two values always fit");
            let inputs = inputs::<R>(&vec![1; usize::from(n)]);
            for seed in 0..100 {
                let last = R::rounds(group, &config);
                run_with_bit_flips::<R>(group, &config, last, &inputs, &mut RandomAdversary(seed));
            }
        }
    }
}

#[test]
fn no_flipped_bit_makes_a_protocol_panic() {
    for_each_protocol(SurvivesBitFlips);
}

#[derive(Clone)]
struct LieLabelsAreDistinct;

impl RoundProtocolVisitor for LieLabelsAreDistinct {
    type Out = ();

    fn visit<R: CataloguedRoundProtocol>(self) {
        let group = group(4, 2);
        let config = R::configure(&setup(group, 2, &[])).expect("two values always fit");
        let keys = [engine::signing_key(Process(0)), engine::signing_key(Process(3))];
        for round in 1..=R::rounds(group, &config) {
            let last = R::rounds(group, &config);
            for me in [Process(0), Process(3)] {
                let seen = &[];
                let traitor =
                    ByzantineView { me, group, config: &config, last, keys: &keys, received: seen };
                let lies = R::lies(traitor, round, Process(1));
                let labels: Vec<String> =
                    lies.lies().take(2_000).map(|w| w.label(&|v| v.to_string())).collect();
                let different: BTreeSet<&String> = labels.iter().collect();
                assert_eq!(different.len(), labels.len(), "{} round {round}", R::describe().name);
            }
        }
    }
}

#[test]
fn distinct_lies_have_distinct_labels() {
    for_each_protocol(LieLabelsAreDistinct);
}

#[derive(Clone)]
struct SymmetryIsSound;

impl RoundProtocolVisitor for SymmetryIsSound {
    type Out = ();

    fn visit<R: CataloguedRoundProtocol>(self) {
        let group = group(3, 1);
        let config = R::configure(&setup(group, 2, &[])).expect("two values always fit");
        let faults =
            if R::describe().faults == Faults::None { Faults::Crash } else { R::describe().faults };
        for (a, b) in [(0, 1), (0, 2), (1, 2)] {
            if !R::are_symmetric(Process(a), Process(b), group, &config) {
                assert!(!R::ANONYMOUS, "{}: {a} and {b} are not alike", R::describe().name);
                continue;
            }
            let swap = |p: u16| {
                if p == a {
                    b
                } else if p == b {
                    a
                } else {
                    p
                }
            };
            for (mask, faulty) in (0u16..8).flat_map(|mask| (0u16..3).map(move |p| (mask, p))) {
                let values: Vec<u16> = (0..3).map(|at| mask >> at & 1).collect();
                let swapped: Vec<u16> = (0..3).map(|at| values[usize::from(swap(at))]).collect();
                let outcomes_of = |values: &[u16], faulty: u16| {
                    let experiment = RunSetup::<R> {
                        group,
                        config: &config,
                        last: R::rounds(group, &config),
                        inputs: &inputs::<R>(values),
                        faulty: &[Process(faulty)],
                        faults,
                    };
                    outcomes(&experiment, 5_000)
                };
                let (Some(one), Some(other)) =
                    (outcomes_of(&values, faulty), outcomes_of(&swapped, swap(faulty)))
                else {
                    break;
                };
                assert_eq!(one, other, "{} {a} {b} {values:?} p{faulty}", R::describe().name);
            }
        }
    }
}

#[test]
fn swapping_symmetric_processes_changes_no_verdict() {
    for_each_protocol(SymmetryIsSound);
}
