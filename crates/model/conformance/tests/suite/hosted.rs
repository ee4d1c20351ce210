//! Every protocol on a network: costs, claims from both sides, crashes at every step, disks.

use std::collections::{BTreeMap, BTreeSet};

use quorate_conformance::{Instance, beyond, edge, inside, instance, runner, sweep};
use quorate_kernel::{Claim, Faults, Group, ProcessSet, Setup, Value};
use quorate_protocols::{Card, cards};
use quorate_semantics::{CutShort, FaultEvent};
use quorate_simulator::{EVENTS_MAX, Minimiser, Runner};

/// The number of runs of a claim are made inside its bound at each group, and at most outside.
const INSIDE: u64 = 200;
const OUTSIDE: u64 = 100_000;
/// The number of events that the runs of one claim at one group have at most, about.
const EVENTS: u64 = 100_000;

/// Does something with every protocol that is not one of rounds.
pub(crate) fn every(look: impl Fn(&Card)) {
    cards().iter().filter(|card| !card.in_rounds).for_each(look);
}

fn all_or_one(card: &Card, group: Group, one: bool) -> Vec<Option<Value>> {
    let proposes = |at: u16| if one || card.one_input { at == 0 } else { true };
    (0..group.n).map(|at| proposes(at).then_some(Value(1))).collect()
}

/// A model in which nothing fails.
fn faultless(card: &Card, group: Group) -> quorate_semantics::Conditions {
    let claim = Claim::new("", Faults::None, card.bound);
    edge(&claim, group)
}

fn costs(card: &Card) {
    let (mut told, mut wrong) = (0, Vec::new());
    for n in 1..=7 {
        let f = (0..n).rev().find(|f| (card.bound.admits)(Group { n, f: *f }));
        let Some(f) = f else { continue };
        let group = Group { n, f };
        let Ok(instance) = instance(card, group, faultless(card, group), &[], &[]) else {
            continue;
        };
        for one in [true, false] {
            let inputs = all_or_one(card, group, one);
            let Some(cost) = instance.workload.protocol.cost(group, &inputs) else { continue };
            let plan = instance.calm(&inputs);
            let outcome = instance.run(&plan, EVENTS_MAX).outcome;
            let began = plan.requests.iter().map(|one| one.at).max();
            // A message takes half its bound, a timed round all of it.
            let round = instance.workload.protocol.round_ticks().unwrap_or(Setup::DELAY_TICKS / 2);
            // A process alone tells only itself, which takes no time.
            let delays = outcome.done_at.filter(|_| n > 1 && began == Some(0));
            let delays = delays.map_or(cost.rounds, |done| done / round);
            let (is, says) = ((outcome.messages, delays), (cost.messages, cost.rounds));
            if is != says {
                wrong.push(format!("n = {n}, f = {f}, one: {one}: {is:?}, not {says:?}"));
            }
            told += 1;
        }
    }
    assert!(wrong.is_empty(), "{}: messages and delays are {wrong:#?}", card.name);
    crate::say(&format!("{}: the formula holds at {told} sizes", card.name));
}

#[test]
fn a_run_without_failures_costs_what_the_formula_says() {
    every(costs);
}

fn holds_inside(card: &Card) {
    let mut runs = 0;
    for claim in card.claims.iter().filter(|claim| claim.is_promise()) {
        for group in inside(claim) {
            let conditions = edge(claim, group);
            let Ok(instance) =
                instance(card, group, conditions, &claim.settings(), &[claim.requirement])
            else {
                continue;
            };
            assert!(!instance.requirements.is_empty(), "{} is known", claim.requirement);
            let swept = sweep(&instance, INSIDE, EVENTS, false);
            let place = format!("{} {group:?} {}", card.name, claim.requirement);
            assert_eq!(swept.failure, None, "{place}");
            runs += swept.tally.runs;
        }
    }
    assert!(runs > 0, "{} promises nothing", card.name);
    crate::say(&format!("{}: {runs} runs keep what is promised", card.name));
}

#[test]
fn what_is_promised_holds_at_the_edge_of_the_model() {
    every(holds_inside);
}

/// Every case in which a catalogue entry says that something breaks.
pub(crate) fn outside(card: &Card) -> Vec<(Instance, String)> {
    let mut all = Vec::new();
    for claim in &card.claims {
        let sizes = claim.breaks.iter().map(|size| (None, *size));
        let weaker = claim.breaks_under.iter().map(|(weaker, size)| (Some(*weaker), *size));
        for (weaker, (n, f)) in sizes.chain(weaker) {
            let group = Group { n, f };
            let conditions = match weaker {
                None => edge(claim, group),
                Some(weaker) => beyond(claim, group, weaker),
            };
            let place = format!("{} {group:?} {weaker:?} {}", card.name, claim.requirement);
            let instance =
                instance(card, group, conditions, &claim.settings(), &[claim.requirement])
                    .unwrap_or_else(|text| panic!("{place}: {text}"));
            all.push((instance, place));
        }
    }
    all
}

fn breaks_outside(card: &Card) {
    for (instance, place) in outside(card) {
        let swept = sweep(&instance, OUTSIDE, u64::MAX, false);
        assert!(swept.failure.is_some(), "{place} does not break in {OUTSIDE} runs");
    }
}

/// The number of runs that the minimiser makes at most to make one simple, and of how many events.
const SIMPLER: (u64, u64) = (200, 1_000_000);

fn is_made_simple(card: &Card) {
    for (instance, place) in outside(card) {
        let failing = sweep(&instance, OUTSIDE, u64::MAX, false).failure;
        let failing = failing.unwrap_or_else(|| panic!("{place} does not break"));
        let class = instance.requirements[failing.requirement].class;
        let runner = runner(&instance).expect("it is of the catalogue");
        let mut minimiser = Minimiser::new(&*runner, (failing.requirement, class), u64::MAX);
        let drawn = runner.plan(failing.seed);
        let plan = minimiser.minimise(&drawn);
        let (tried, events) = (minimiser.tried, minimiser.events);
        crate::say(&format!("{place}: {tried} runs, {events} events, {} faults", plan.faults()));
        let broken = runner.run(&plan, EVENTS_MAX).breaches;
        let still = broken.iter().any(|(at, _)| *at == failing.requirement);
        assert!(still, "{place}: the simpler run breaks nothing");
        assert!(tried <= SIMPLER.0 && events <= SIMPLER.1, "{place}: {tried} runs, {events}");
    }
}

#[test]
fn a_failing_run_is_made_simple_with_little_work() {
    every(is_made_simple);
}

#[test]
fn what_is_not_promised_breaks() {
    every(breaks_outside);
}

/// Audits a protocol, and says which of its rules fired.
fn audited(card: &Card) -> Vec<(&'static str, bool)> {
    let claims = &card.claims;
    let mut cited = 0;
    let mut seen = BTreeSet::new();
    for claim in claims {
        for group in inside(claim) {
            let conditions = edge(claim, group);
            if !seen.insert(format!("{group:?}{conditions:?}")) {
                continue;
            }
            let Ok(instance) = instance(card, group, conditions, &[], &[]) else { continue };
            let swept = sweep(&instance, 60, EVENTS / 4, true);
            assert_eq!(swept.objection, None, "{} {group:?}", card.name);
            cited |= swept.tally.cited;
        }
    }
    let words = card
        .parameters
        .iter()
        .flat_map(|parameter| parameter.words[1..].iter().map(|word| (parameter.key, *word)));
    for setting in words.chain([("each", "4")]) {
        cited |= cited_with(card, claims, &[setting]);
    }
    // A session ends only where there are few entries to an end.
    cited |= cited_with(card, claims, &[("sessions", "yes"), ("expire", "10"), ("each", "8")]);
    // Members of whom somebody has not heard come where not all are members.
    cited |= cited_with(card, claims, &[("members", "3"), ("change", "drawn")]);
    cited |= cited_with(card, claims, &[("witness", "p2")]);
    let rules = &card.rules;
    // A mistake in a rule that breaks a run has had its occasion: the museum shows it.
    let mutants = violating_mutants(card.name);
    let shown = card.pieces.iter().filter(|piece| mutants.contains(&piece.id));
    let broken = shown.flat_map(|piece| &piece.breaks);
    let places = broken.filter_map(|id| rules.iter().position(|rule| rule.id == *id));
    cited |= places.fold(0, |all, at| all | 1 << at);
    assert!(rules.len() <= 64, "{} has more rules than a margin holds", card.name);
    let all = u64::MAX >> (64 - rules.len().max(1));
    // What is rare needs more runs: those of the claim that allows most to go wrong.
    let most = claims.iter().filter(|claim| claim.is_promise());
    let most = most.max_by_key(|claim| (claim.restarts, claim.links, claim.timing));
    let group = most.and_then(|claim| inside(claim).into_iter().find(|group| group.n == 3));
    if let (Some(claim), Some(group)) = (most.filter(|_| cited != all), group) {
        let instance = instance(card, group, edge(claim, group), &[], &[]);
        let swept = instance.map(|instance| sweep(&instance, 30_000, 20 * EVENTS, false));
        cited |= swept.map_or(0, |swept| swept.tally.cited);
    }
    rules.iter().enumerate().map(|(at, rule)| (rule.text, cited >> at & 1 == 1)).collect()
}

/// The rules that fire with these parameters set; none if the protocol has no such parameters.
fn cited_with(card: &Card, claims: &[Claim], settings: &[(&str, &str)]) -> u64 {
    let settings: Vec<(String, String)> =
        settings.iter().map(|(key, word)| (key.to_string(), word.to_string())).collect();
    let mut cited = 0;
    let mut seen = BTreeSet::new();
    for claim in claims {
        for group in inside(claim) {
            let conditions = edge(claim, group);
            // The same runs would come of it.
            if !seen.insert(format!("{group:?}{conditions:?}")) {
                continue;
            }
            let instance = instance(card, group, conditions, &settings, &[]);
            cited |=
                instance.map_or(0, |instance| sweep(&instance, 40, EVENTS / 4, false).tally.cited);
        }
    }
    cited
}

/// A rule of a part counts as seen if it fires in any protocol that has it: as a part it may have
/// no occasion to.
#[test]
fn runs_repeat_disks_give_back_what_was_stored_and_every_rule_fires() {
    let mut fired: BTreeMap<&str, bool> = BTreeMap::new();
    for card in cards().iter().filter(|card| !card.in_rounds) {
        for (rule, did) in audited(card) {
            *fired.entry(rule).or_default() |= did;
        }
    }
    let silent: Vec<&&str> = fired.iter().filter(|(_, did)| !**did).map(|(rule, _)| rule).collect();
    assert!(silent.is_empty(), "rules that never fired: {silent:#?}");
}

fn survives_crashes(card: &Card) {
    let claims = &card.claims;
    let safe: Vec<&Claim> = claims
        .iter()
        .filter(|claim| claim.is_promise() && claim.faults >= Faults::Crash)
        .filter(|claim| (claim.within.admits)(Group { n: 3, f: 1 }))
        .collect();
    let group = Group { n: 3, f: 1 };
    let (mut runs, mut cuts) = (0u32, 0u32);
    for claim in safe {
        let mut conditions = edge(claim, group);
        conditions.faults = Faults::Crash;
        let Ok(instance) =
            instance(card, group, conditions, &claim.settings(), &[claim.requirement])
        else {
            continue;
        };
        let runner = runner(&instance).expect("it is of the catalogue");
        let calm = instance.calm(&all_or_one(card, group, false));
        for at in moments(&instance, &calm) {
            for crash in crashes(group, at) {
                let mut plan = calm.clone();
                plan.fault_events = crash;
                plan.sort();
                plan.calm_from = plan.troubled_until();
                plan.over_at += plan.calm_from;
                if !claim.restarts && plan.fault_events.len() > 1 {
                    continue;
                }
                let judged = runner.run(&plan, EVENTS_MAX);
                let (name, what) = (card.name, claim.requirement);
                assert!(judged.breaches.is_empty(), "{name} {what}: {:?}", plan.fault_events);
                runs += 1;
                cuts += judged.outcome.crashes;
            }
        }
    }
    crate::say(&format!("{}: {runs} runs with a crash in a step, {cuts} crashes", card.name));
}

/// The times at which something happens in a run: each is the time of a step.
fn moments(instance: &Instance, calm: &quorate_simulator::Plan) -> Vec<u64> {
    let half = Setup::DELAY_TICKS / 2;
    let done = instance.run(calm, EVENTS_MAX).outcome.done_at.unwrap_or(0);
    let latest = done.min(30 * half) / half + 1;
    (0..=latest).map(|step| step * half).collect()
}

/// Crashes of each process in its step at that time: any part of its records, any of the others
/// reached; and the same with a restart.
fn crashes(group: Group, at: u64) -> Vec<Vec<(u64, FaultEvent)>> {
    let mut all = Vec::new();
    for process in group.processes() {
        for stored in [0, 1, u32::MAX] {
            for mask in 0..1u32 << group.n {
                let reached: ProcessSet =
                    group.processes().filter(|p| mask >> p.0 & 1 == 1).collect();
                if reached.contains(process) || (stored == 0 && mask > 0) {
                    continue;
                }
                let within = Some(CutShort { passed: 0, stored, reached });
                let crash = (at, FaultEvent::Crash { process, within, forgotten: 0 });
                let back = (at + 3 * Setup::DELAY_TICKS, FaultEvent::Restart { process });
                all.push(vec![crash.clone()]);
                all.push(vec![crash, back]);
            }
        }
    }
    all
}

#[test]
fn a_crash_in_any_step_breaks_nothing_that_is_promised() {
    every(survives_crashes);
}

/// The mutants of a protocol that violate a requirement, according to the museum.
fn violating_mutants(protocol: &str) -> Vec<String> {
    let text = include_str!("../../../quorate/src/explain/museum.toml");
    let museum: toml::Table = text.parse().expect("it is TOML");
    let all = museum["experiments"].as_array().into_iter().flatten();
    let own = all.filter(|one| one["question"]["protocol"].as_str() == Some(protocol));
    let lists = own.filter_map(|one| one.get("violates")?.as_table()).flat_map(toml::Table::values);
    let names = lists.filter_map(toml::Value::as_array).flatten().filter_map(toml::Value::as_str);
    names.map(String::from).collect()
}
