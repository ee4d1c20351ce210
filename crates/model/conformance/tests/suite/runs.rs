//! Single runs: their costs, their traces, and runs with flipped bits.

use quorate_conformance::{Bench, given, groups};
use quorate_kernel::any::{AnyMessage, AnyRounds};
use quorate_kernel::{Domain, Faults, Group, Process, ProcessSet, Value};
use quorate_protocols::Card;
use quorate_semantics::{Finished, Manner, Model, Names, Recorder, Script, Strategist, run};

use crate::{every, settings};

fn costs(card: &Card) {
    for (n, f) in (1..=7u16).flat_map(|n| (0..n).map(move |f| (n, f))) {
        let group = Group { n, f };
        if !(card.bound.admits)(group) {
            continue;
        }
        for setting in settings(card) {
            let bench = Bench::new(card, group, Domain::BINARY, &setting).expect("a setup");
            for pattern in 0..1u16 << n.min(4) {
                let proposes = |p: Process| !card.one_input || p.0 == 0;
                let inputs: Vec<Option<Value>> = group
                    .processes()
                    .map(|p| proposes(p).then(|| Value(pattern >> (p.0 % 4) & 1)))
                    .collect();
                let Some(cost) = bench.protocol.cost(group, &inputs) else { continue };
                let model = Model::of(group, Faults::None);
                let nobody = ProcessSet::new();
                let mut script = Script::default();
                let done = run(bench.arena(), &model, &given(&inputs), nobody, &mut script, None);
                let done = done.expect("nothing fails");
                let what = format!("{} {group:?} {setting:?} {inputs:?}", card.name);
                assert_eq!(u64::from(done.cost.rounds), cost.rounds, "{what}: rounds");
                assert_eq!(done.cost.messages, cost.messages, "{what}: messages");
            }
        }
    }
}

#[test]
fn runs_without_failures_cost_what_the_formulas_say() {
    every(costs);
}

fn at_random(bench: &Bench, seed: u64) -> Result<Finished<AnyRounds>, String> {
    let group = bench.group;
    let mut strategist = Strategist::<AnyMessage>::new(seed);
    let faults = if group.f > 0 { Faults::Byzantine } else { Faults::None };
    let manner = Manner::ALL[(seed % 4) as usize];
    for p in 0..group.f {
        strategist.manners.push((Process(group.n - 1 - p), manner));
    }
    let mut model = Model::of(group, faults);
    model.flips_max = 1;
    strategist.flips.push((Process(0), 1));
    let options = bench.inputs();
    let inputs: Vec<Option<Value>> =
        options.iter().enumerate().map(|(at, o)| o[(seed as usize + at) % o.len()]).collect();
    let recorder = Recorder::new(group.n, Names::default(), &bench.card.rules);
    let traitors = strategist.traitors();
    run(bench.arena(), &model, &given(&inputs), traitors, &mut strategist, Some(recorder))
}

fn is_the_same_twice(card: &Card) {
    for group in groups(card) {
        let bench = Bench::new(card, group, Domain::BINARY, &[]).expect("a plain setup");
        for seed in 0..20 {
            let once = at_random(&bench, seed).expect("the world grants it");
            let again = at_random(&bench, seed).expect("the world grants it");
            assert_eq!(once.events, again.events, "{} at {group:?}, seed {seed}", card.name);
            assert!(!once.events.is_empty() || group.n == 0);
        }
    }
}

#[test]
fn the_same_seed_makes_the_same_trace() {
    every(is_the_same_twice);
}

fn is_the_same_recorded(card: &Card) {
    for group in groups(card) {
        let bench = Bench::new(card, group, Domain::BINARY, &[]).expect("a plain setup");
        let inputs: Vec<Option<Value>> = bench.inputs().iter().map(|o| o[o.len() - 1]).collect();
        let plain = |recorder| {
            let model = Model::of(group, Faults::None);
            let nobody = ProcessSet::new();
            run(bench.arena(), &model, &given(&inputs), nobody, &mut Script::default(), recorder)
                .expect("nothing fails")
        };
        let with = plain(Some(Recorder::new(group.n, Names::default(), &card.rules)));
        let without = plain(None);
        assert_eq!(with.cost, without.cost, "{}: a record changes no cost", card.name);
        assert_eq!(with.ledger, without.ledger, "{}: a record changes no decision", card.name);
    }
}

#[test]
fn keeping_a_record_changes_nothing() {
    every(is_the_same_recorded);
}

/// Any number of rounds, any group below sixty, any traitor: no panic.
fn stands_odd_sizes(card: &Card) {
    for (n, f) in [(1, 0), (2, 1), (3, 2), (5, 4), (6, 1)] {
        for domain in [Domain::BINARY, Domain { size: 5 }] {
            let group = Group { n, f };
            let Ok(mut bench) = Bench::new(card, group, domain, &[]) else { continue };
            for last in [1, 2, 3, 5, 9] {
                bench.last = last;
                for seed in 0..4 {
                    // A flip may be refused where there is no bit to flip: that is an answer.
                    let _ = at_random(&bench, seed);
                }
            }
        }
    }
}

#[test]
fn no_size_no_number_of_rounds_and_no_lie_makes_a_protocol_panic() {
    every(stands_odd_sizes);
}
