//! Simulates every message-passing protocol to test its cost formula, its claims inside and outside
//! their bounds, crashes within steps, and recovery from disk.

use std::collections::{BTreeMap, BTreeSet};

use quorate_conformance::{
    ProtocolTestInstance, groups_within, instance, model_beyond, runner, sweep, weakest_model,
};
use quorate_kernel::{Claim, Faults, Group, ProcessSet, Setup, Value};
use quorate_protocols::{ProtocolDescriptor, descriptors};
use quorate_simulator::semantics::{FaultEvent, MidStepCrash};
use quorate_simulator::{CounterexampleMinimiser, EVENTS_MAX, SimulationRunner};

/// The maximum number of simulated runs per claimed guarantee and (n, f) within its resilience
/// bound. The next constant is the maximum outside that bound.
const RUNS_INSIDE_BOUND: u64 = 200;
const RUNS_OUTSIDE_BOUND: u64 = 100_000;
/// The approximate total number of simulated events allowed for testing one claimed guarantee at
/// one (n, f).
const EVENT_BUDGET: u64 = 100_000;

/// Calls `check` for every protocol in the catalogue that is not round-based.
pub(crate) fn for_each_timed_protocol(check: impl Fn(&ProtocolDescriptor)) {
    descriptors().iter().filter(|descriptor| !descriptor.in_rounds).for_each(check);
}

fn all_or_one(descriptor: &ProtocolDescriptor, group: Group, one: bool) -> Vec<Option<Value>> {
    let proposes = |at: u16| if one || descriptor.one_input { at == 0 } else { true };
    (0..group.n).map(|at| proposes(at).then_some(Value(1))).collect()
}

/// Returns a system model without faults.
fn faultless(
    descriptor: &ProtocolDescriptor,
    group: Group,
) -> quorate_simulator::semantics::SystemModel {
    let claim = Claim::new("", Faults::None, descriptor.bound);
    weakest_model(&claim, group)
}

fn costs(descriptor: &ProtocolDescriptor) {
    let (mut sizes_checked, mut wrong) = (0, Vec::new());
    for n in 1..=7 {
        let f = (0..n).rev().find(|f| (descriptor.bound.admits)(Group { n, f: *f }));
        let Some(f) = f else { continue };
        let group = Group { n, f };
        let Ok(instance) = instance(descriptor, group, faultless(descriptor, group), &[], &[])
        else {
            continue;
        };
        for one in [true, false] {
            let inputs = all_or_one(descriptor, group, one);
            let Some(cost) = instance.workload.protocol.cost(group, &inputs) else { continue };
            let plan = instance.fault_free_plan(&inputs);
            let outcome = instance.run(&plan, EVENTS_MAX).outcome;
            let began = plan.requests.iter().map(|one| one.at).max();
            // A message takes half the delay bound, and a timed round all of it.
            let round = instance.workload.protocol.round_ticks().unwrap_or(Setup::DELAY_TICKS / 2);
            // A single process sends only to itself, which takes no time.
            let delays = outcome.done_at.filter(|_| n > 1 && began == Some(0));
            let delays = delays.map_or(cost.rounds, |done| done / round);
            let (actual, expected) = ((outcome.messages, delays), (cost.messages, cost.rounds));
            if actual != expected {
                wrong.push(format!("n = {n}, f = {f}, one: {one}: {actual:?}, not {expected:?}"));
            }
            sizes_checked += 1;
        }
    }
    assert!(wrong.is_empty(), "{}: messages and delays are {wrong:#?}", descriptor.name);
    crate::log(&format!("{}: the formula holds at {sizes_checked} sizes", descriptor.name));
}

#[test]
fn a_run_without_failures_costs_what_the_formula_says() {
    for_each_timed_protocol(costs);
}

fn holds_inside(descriptor: &ProtocolDescriptor) {
    let mut runs = 0;
    for claim in descriptor.claims.iter().filter(|claim| claim.is_promise()) {
        for group in groups_within(claim) {
            let conditions = weakest_model(claim, group);
            let Ok(instance) =
                instance(descriptor, group, conditions, &claim.settings(), &[claim.requirement])
            else {
                continue;
            };
            assert!(!instance.requirements.is_empty(), "{} is known", claim.requirement);
            let result = sweep(&instance, RUNS_INSIDE_BOUND, EVENT_BUDGET, false);
            let context = format!("{} {group:?} {}", descriptor.name, claim.requirement);
            assert_eq!(result.failure, None, "{context}");
            runs += result.stats.runs;
        }
    }
    assert!(runs > 0, "{} promises nothing", descriptor.name);
    crate::log(&format!("{}: {runs} runs keep what is promised", descriptor.name));
}

#[test]
fn claims_hold_in_their_weakest_model() {
    for_each_timed_protocol(holds_inside);
}

/// Returns a configured protocol, with a label, for every group size or weakened assumption under
/// which the catalogue declares that a requirement is violated.
pub(crate) fn declared_violations(
    descriptor: &ProtocolDescriptor,
) -> Vec<(ProtocolTestInstance, String)> {
    let mut all = Vec::new();
    for claim in &descriptor.claims {
        let sizes = claim.breaks.iter().map(|size| (None, *size));
        let weaker = claim.breaks_under.iter().map(|(weaker, size)| (Some(*weaker), *size));
        for (weaker, (n, f)) in sizes.chain(weaker) {
            let group = Group { n, f };
            let conditions = match weaker {
                None => weakest_model(claim, group),
                Some(weaker) => model_beyond(claim, group, weaker),
            };
            let context = format!("{} {group:?} {weaker:?} {}", descriptor.name, claim.requirement);
            let instance =
                instance(descriptor, group, conditions, &claim.settings(), &[claim.requirement])
                    .unwrap_or_else(|text| panic!("{context}: {text}"));
            all.push((instance, context));
        }
    }
    all
}

fn breaks_outside(descriptor: &ProtocolDescriptor) {
    for (instance, context) in declared_violations(descriptor) {
        let result = sweep(&instance, RUNS_OUTSIDE_BOUND, u64::MAX, false);
        assert!(result.failure.is_some(), "{context} does not break in {RUNS_OUTSIDE_BOUND} runs");
    }
}

/// The maximum numbers of runs and of events that minimising one failure may take.
const MINIMISER_BUDGET: (u64, u64) = (200, 1_000_000);

fn minimises_cheaply(descriptor: &ProtocolDescriptor) {
    for (instance, context) in declared_violations(descriptor) {
        let failing = sweep(&instance, RUNS_OUTSIDE_BOUND, u64::MAX, false).failure;
        let failing = failing.unwrap_or_else(|| panic!("{context} does not break"));
        let class = instance.requirements[failing.requirement].class;
        let runner = runner(&instance).expect("it is of the catalogue");
        let mut minimiser =
            CounterexampleMinimiser::new(&*runner, (failing.requirement, class), u64::MAX);
        let drawn = runner.plan(failing.seed);
        let plan = minimiser.minimise(&drawn);
        let (tried, events) = (minimiser.tried, minimiser.events);
        crate::log(&format!("{context}: {tried} runs, {events} events, {} faults", plan.faults()));
        let broken = runner.run(&plan, EVENTS_MAX).violations;
        let still = broken.iter().any(|(at, _)| *at == failing.requirement);
        assert!(still, "{context}: the simpler run breaks nothing");
        assert!(
            tried <= MINIMISER_BUDGET.0 && events <= MINIMISER_BUDGET.1,
            "{context}: {tried} runs, {events}"
        );
    }
}

#[test]
fn failing_runs_are_minimised_within_budget() {
    for_each_timed_protocol(minimises_cheaply);
}

#[test]
fn declared_violations_are_found_by_sweeps() {
    for_each_timed_protocol(breaks_outside);
}

/// Simulates a protocol for many seeds with the determinism check, and returns whether each of its
/// rules fired.
fn rule_coverage(descriptor: &ProtocolDescriptor) -> Vec<(&'static str, bool)> {
    let claims = &descriptor.claims;
    let mut fired = 0;
    let mut seen = BTreeSet::new();
    for claim in claims {
        for group in groups_within(claim) {
            let conditions = weakest_model(claim, group);
            if !seen.insert(format!("{group:?}{conditions:?}")) {
                continue;
            }
            let Ok(instance) = instance(descriptor, group, conditions, &[], &[]) else { continue };
            // With too many traitors, a log gathers thousands of blocks that never become final.
            // Hashing all of them after each step takes minutes.
            let grows = claim.faults == Faults::Byzantine
                && claim.requirement == "log-agreement"
                && !(descriptor.bound.admits)(group);
            let result = sweep(&instance, 60, EVENT_BUDGET / 4, !grows);
            assert_eq!(result.determinism_error, None, "{} {group:?}", descriptor.name);
            fired |= result.stats.cited;
        }
    }
    let alternatives = descriptor
        .parameters
        .iter()
        .flat_map(|parameter| parameter.values[1..].iter().map(|value| (parameter.key, *value)));
    for setting in alternatives.chain([("each", "4")]) {
        fired |= rules_fired_with(descriptor, claims, &[setting]);
    }
    // Rules about unknown members fire only if some processes start as non-members.
    fired |= rules_fired_with(descriptor, claims, &[("members", "3"), ("change", "drawn")]);
    let rules = &descriptor.rules;
    // A rule whose mutant violates a requirement in the museum must have fired there.
    let mutants = violating_mutants(descriptor.name);
    let shown = descriptor.mutant_variants.iter().filter(|piece| mutants.contains(&piece.id));
    let broken = shown.flat_map(|piece| &piece.breaks);
    let places = broken.filter_map(|id| rules.iter().position(|rule| rule.id == *id));
    fired |= places.fold(0, |all, at| all | 1 << at);
    assert!(rules.len() <= 64, "{} has more rules than a margin holds", descriptor.name);
    let all = u64::MAX >> (64 - rules.len().max(1));
    // Rare rules need more runs, under the claim that allows the most faults.
    let most = claims.iter().filter(|claim| claim.is_promise());
    let most = most.max_by_key(|claim| (claim.restarts, claim.links, claim.timing));
    let group = most.and_then(|claim| groups_within(claim).into_iter().find(|group| group.n == 3));
    if let (Some(claim), Some(group)) = (most.filter(|_| fired != all), group) {
        let instance = instance(descriptor, group, weakest_model(claim, group), &[], &[]);
        let result = instance.map(|instance| sweep(&instance, 30_000, 20 * EVENT_BUDGET, false));
        fired |= result.map_or(0, |result| result.stats.cited);
    }
    rules.iter().enumerate().map(|(at, rule)| (rule.text, fired >> at & 1 == 1)).collect()
}

/// Returns the bit mask of the protocol rules that fire in simulations with these parameter
/// settings, or 0 if the protocol rejects them.
fn rules_fired_with(
    descriptor: &ProtocolDescriptor,
    claims: &[Claim],
    settings: &[(&str, &str)],
) -> u64 {
    let settings: Vec<(String, String)> =
        settings.iter().map(|(key, value)| (key.to_string(), value.to_string())).collect();
    let mut fired = 0;
    let mut seen = BTreeSet::new();
    for claim in claims {
        for group in groups_within(claim) {
            let conditions = weakest_model(claim, group);
            // The same group and model would repeat the same runs.
            if !seen.insert(format!("{group:?}{conditions:?}")) {
                continue;
            }
            let instance = instance(descriptor, group, conditions, &settings, &[]);
            fired |= instance
                .map_or(0, |instance| sweep(&instance, 40, EVENT_BUDGET / 4, false).stats.cited);
        }
    }
    fired
}

/// Tests that simulated runs are deterministic, that recovery from disk is faithful, and that every
/// protocol rule fires. A rule of a shared component counts as covered if it fires in any protocol
/// that contains it.
#[test]
fn runs_are_deterministic_recovery_is_faithful_and_every_rule_fires() {
    let mut fired: BTreeMap<&str, bool> = BTreeMap::new();
    for descriptor in descriptors().iter().filter(|descriptor| !descriptor.in_rounds) {
        for (rule, did) in rule_coverage(descriptor) {
            *fired.entry(rule).or_default() |= did;
        }
    }
    let silent: Vec<&&str> = fired.iter().filter(|(_, did)| !**did).map(|(rule, _)| rule).collect();
    assert!(silent.is_empty(), "rules that never fired: {silent:#?}");
}

fn survives_crashes(descriptor: &ProtocolDescriptor) {
    let claims = &descriptor.claims;
    let safe: Vec<&Claim> = claims
        .iter()
        .filter(|claim| claim.is_promise() && claim.faults >= Faults::Crash)
        .filter(|claim| (claim.within.admits)(Group { n: 3, f: 1 }))
        .collect();
    let group = Group { n: 3, f: 1 };
    let (mut runs, mut cuts) = (0u32, 0u32);
    for claim in safe {
        let mut conditions = weakest_model(claim, group);
        conditions.faults = Faults::Crash;
        let Ok(instance) =
            instance(descriptor, group, conditions, &claim.settings(), &[claim.requirement])
        else {
            continue;
        };
        let runner = runner(&instance).expect("it is of the catalogue");
        let fault_free = instance.fault_free_plan(&all_or_one(descriptor, group, false));
        for at in step_times(&instance, &fault_free) {
            for crash in crashes(group, at) {
                let mut plan = fault_free.clone();
                plan.fault_events = crash;
                plan.sort();
                plan.gst = plan.last_fault_end();
                plan.end_time += plan.gst;
                if !claim.restarts && plan.fault_events.len() > 1 {
                    continue;
                }
                let simulated = runner.run(&plan, EVENTS_MAX);
                let (name, what) = (descriptor.name, claim.requirement);
                assert!(simulated.violations.is_empty(), "{name} {what}: {:?}", plan.fault_events);
                runs += 1;
                cuts += simulated.outcome.crashes;
            }
        }
    }
    crate::log(&format!("{}: {runs} runs with a crash in a step, {cuts} crashes", descriptor.name));
}

/// Returns the times at which the steps of a fault-free run occur.
fn step_times(
    instance: &ProtocolTestInstance,
    fault_free: &quorate_simulator::RunPlan,
) -> Vec<u64> {
    let half = Setup::DELAY_TICKS / 2;
    let done = instance.run(fault_free, EVENTS_MAX).outcome.done_at.unwrap_or(0);
    let latest = done.min(30 * half) / half + 1;
    (0..=latest).map(|step| step * half).collect()
}

/// Returns the fault schedules in which a process crashes within its step at `at`, having stored
/// none, one or all of its records and reached any subset of the others, with and without a
/// restart.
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
                let within = Some(MidStepCrash { steps_before: 0, stored, reached });
                let crash = (at, FaultEvent::Crash { process, within, lost_records: 0 });
                let back = (at + 3 * Setup::DELAY_TICKS, FaultEvent::Restart { process });
                all.push(vec![crash.clone()]);
                all.push(vec![crash, back]);
            }
        }
    }
    all
}

#[test]
fn claims_survive_a_crash_within_any_step() {
    for_each_timed_protocol(survives_crashes);
}

/// Returns the ids of a protocol's mutants (deliberately broken variants) that violate a
/// requirement, according to the recorded results in `museum.toml`.
fn violating_mutants(protocol: &str) -> Vec<String> {
    let text = include_str!("../../../../quorate/src/explain/museum.toml");
    let museum: toml::Table = text.parse().expect("it is TOML");
    let all = museum["experiments"].as_array().into_iter().flatten();
    let own = all.filter(|one| one["question"]["protocol"].as_str() == Some(protocol));
    let lists = own.filter_map(|one| one.get("violates")?.as_table()).flat_map(toml::Table::values);
    let names = lists.filter_map(toml::Value::as_array).flatten().filter_map(toml::Value::as_str);
    names.map(String::from).collect()
}
