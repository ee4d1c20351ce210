//! Simulates every message-passing protocol to test its cost formula, its claims inside and outside
//! their bounds, crashes within steps, and recovery from disk.

use std::collections::BTreeSet;

use quorate_kernel::{Claim, Faults, Group, ProcessSet, ProtocolDescriptor, Setup, Value};
use quorate_protocols::descriptors;
use quorate_seeds::{seed, size};
use quorate_simulator::semantics::{FaultEvent, MidStepCrash};
use quorate_simulator::{CounterexampleMinimiser, EVENTS_MAX};

use crate::network_fixture::{
    Fixture, groups_within, instance, model_beyond, runner, sweep, weakest_model,
};
use crate::{idle_rules, settings};

/// The maximum number of simulated runs per claimed guarantee and (n, f) within its resilience
/// bound. The next constant is the maximum outside that bound.
const RUNS_INSIDE_BOUND: u64 = 200;
const RUNS_OUTSIDE_BOUND: u64 = 100_000;
/// The approximate total number of simulated events allowed for testing one claimed guarantee at
/// one (n, f).
const EVENT_BUDGET: u64 = 100_000;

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

pub(crate) fn a_run_without_failures_costs_what_the_formula_says(descriptor: &ProtocolDescriptor) {
    let mut wrong = Vec::new();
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
            let outcome = runner(&instance).run(&plan, EVENTS_MAX).outcome;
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
        }
    }
    assert!(wrong.is_empty(), "{}: messages and delays are {wrong:#?}", descriptor.name);
}

pub(crate) fn claims_hold_in_their_weakest_model(descriptor: &ProtocolDescriptor) {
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
            let result = sweep(
                &instance,
                seed(1)..seed(1 + RUNS_INSIDE_BOUND),
                size(5_000, EVENT_BUDGET),
                false,
            );
            let context = format!("{} {group:?} {}", descriptor.name, claim.requirement);
            assert_eq!(result.failure, None, "{context}");
            runs += result.stats.runs;
        }
    }
    assert!(runs > 0, "{} promises nothing", descriptor.name);
}

/// Returns a configured protocol, with a label, for every group size or weakened assumption under
/// which the catalogue declares that a requirement is violated.
pub(crate) fn declared_violations(descriptor: &ProtocolDescriptor) -> Vec<(Fixture, String)> {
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

/// The maximum numbers of runs and of events that minimising one failure may take.
const MINIMISER_BUDGET: (u64, u64) = (200, 1_000_000);

pub(crate) fn declared_violations_are_found_and_minimised(descriptor: &ProtocolDescriptor) {
    for (instance, context) in declared_violations(descriptor) {
        let failing = sweep(&instance, 1..1 + RUNS_OUTSIDE_BOUND, u64::MAX, false).failure;
        let failing = failing.unwrap_or_else(|| panic!("{context} does not break"));
        let class = instance.requirements[failing.requirement].class;
        let runner = runner(&instance);
        let mut minimiser =
            CounterexampleMinimiser::new(&*runner, (failing.requirement, class), u64::MAX);
        let drawn = runner.plan(failing.seed);
        let plan = minimiser.minimise(&drawn);
        let (tried, events) = (minimiser.tried, minimiser.events);
        let broken = runner.run(&plan, EVENTS_MAX).violations;
        let still = broken.iter().any(|(at, _)| *at == failing.requirement);
        assert!(still, "{context}: the simpler run breaks nothing");
        assert!(
            tried <= MINIMISER_BUDGET.0 && events <= MINIMISER_BUDGET.1,
            "{context}: {tried} runs, {events}"
        );
    }
}

/// Returns the protocol in each distinct group and model of its claims that accepts `settings`.
fn instances(descriptor: &ProtocolDescriptor, settings: &[(String, String)]) -> Vec<Fixture> {
    let mut seen = BTreeSet::new();
    let mut all = Vec::new();
    for claim in &descriptor.claims {
        for group in groups_within(claim) {
            let model = weakest_model(claim, group);
            if seen.insert(format!("{group:?}{model:?}")) {
                all.extend(instance(descriptor, group, model, settings, &[]));
            }
        }
    }
    all
}

pub(crate) fn runs_are_deterministic_and_recovery_is_faithful(descriptor: &ProtocolDescriptor) {
    for instance in instances(descriptor, &[]) {
        // With too many traitors, a log gathers thousands of blocks that never become final.
        // Hashing all of them after each step takes minutes.
        let grows = instance.plan_generator.model.faults == Faults::Byzantine
            && descriptor.claims.iter().any(|claim| claim.requirement == "log-agreement")
            && !(descriptor.bound.admits)(instance.group);
        if !grows {
            let result = sweep(&instance, seed(1)..seed(61), size(2_000, EVENT_BUDGET / 4), true);
            assert_eq!(result.determinism_error, None, "{:?}", instance.group);
        }
    }
}

/// Removes from `idle` the rules that fire in runs of this protocol, and stops if none is left.
fn remove_fired(descriptor: &ProtocolDescriptor, idle: &mut Vec<&str>) {
    let is_done = |idle: &[&str]| descriptor.rules.iter().all(|rule| !idle.contains(&rule.text));
    let pair = |key: &str, value: &str| (key.to_string(), value.to_string());
    // Rules about unknown members fire only if some processes start as non-members.
    let more = [vec![pair("each", "4")], vec![pair("members", "3"), pair("change", "drawn")]];
    let all =
        settings(descriptor).into_iter().chain(more).flat_map(|it| instances(descriptor, &it));
    // Rare rules need more runs.
    let three = instances(descriptor, &[]).into_iter().filter(|it| it.group.n == 3);
    let brief = all.map(|instance| (instance, EVENT_BUDGET / 4));
    for (instance, events) in brief.chain(three.map(|instance| (instance, 20 * EVENT_BUDGET))) {
        if is_done(idle) {
            return;
        }
        let left = idle_rules(descriptor, sweep(&instance, 1..30_001, events, false).stats.cited);
        idle.retain(|rule| left.contains(rule) || is_done(&[rule]));
    }
}

/// A rule that protocols share is tested with the first of them, and may fire in any of them.
pub(crate) fn every_rule_fires(descriptor: &ProtocolDescriptor) {
    assert!(descriptor.rules.len() <= 64, "the fired rules are a set of 64 bits");
    let all = Vec::from_iter(descriptors().into_iter().filter(|it| !it.in_rounds));
    let (before, rest) =
        all.split_at(all.iter().position(|it| it.name == descriptor.name).unwrap());
    // A rule whose mutant violates a requirement in the museum must have fired there.
    let mutants = violating_mutants(descriptor.name);
    let mut descriptor_with_omissions = descriptor.clone();
    descriptor_with_omissions.add_omissions();
    let shown = descriptor_with_omissions
        .mutant_variants
        .iter()
        .filter(|mutant| mutants.contains(&mutant.id));
    let shown = Vec::from_iter(shown.flat_map(|mutant| &mutant.breaks));
    let rules = descriptor.rules.iter().filter(|rule| !shown.contains(&&rule.id));
    let mut idle = Vec::from_iter(rules.map(|rule| rule.text));
    idle.retain(|text| before.iter().flat_map(|it| &it.rules).all(|rule| rule.text != *text));
    rest.iter().for_each(|other| remove_fired(other, &mut idle));
    assert_eq!(idle, [""; 0], "these rules never fired");
}

/// With bounded delays, timers give a protocol in rounds all that it claims.
pub(crate) fn rounds_in_lockstep_keep_their_claims(descriptor: &ProtocolDescriptor) {
    for claim in descriptor.claims.iter().filter(|claim| claim.is_promise()) {
        let Some(group) = groups_within(claim).pop() else { continue };
        let claim = &Claim { faults: claim.faults.min(Faults::Crash), ..*claim };
        let (model, names) = (weakest_model(claim, group), [claim.requirement]);
        let instance = instance(descriptor, group, model, &claim.settings(), &names).unwrap();
        let swept = sweep(&instance, seed(1)..seed(size(11, 1_001)), u64::MAX, false);
        assert_eq!(swept.failure, None, "{names:?}");
    }
}

pub(crate) fn claims_survive_a_crash_within_any_step(descriptor: &ProtocolDescriptor) {
    let claims = &descriptor.claims;
    let safe: Vec<&Claim> = claims
        .iter()
        .filter(|claim| claim.is_promise() && claim.faults >= Faults::Crash)
        .filter(|claim| (claim.within.admits)(Group { n: 3, f: 1 }))
        .collect();
    let group = Group { n: 3, f: 1 };
    // Claims with the same model and settings share their runs.
    let key = |claim: &Claim| (weakest_model(claim, group), claim.settings());
    for alike in safe.chunk_by(|one, other| key(one) == key(other)) {
        let (claim, names) = (alike[0], Vec::from_iter(alike.iter().map(|it| it.requirement)));
        let mut conditions = weakest_model(claim, group);
        conditions.faults = Faults::Crash;
        let Ok(instance) = instance(descriptor, group, conditions, &claim.settings(), &names)
        else {
            continue;
        };
        let runner = runner(&instance);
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
                assert_eq!(simulated.violations, [], "{names:?}: {:?}", plan.fault_events);
            }
        }
    }
}

/// Returns the times at which the steps of a fault-free run occur.
fn step_times(instance: &Fixture, fault_free: &quorate_simulator::RunPlan) -> Vec<u64> {
    let half = Setup::DELAY_TICKS / 2;
    let done = runner(instance).run(fault_free, EVENTS_MAX).outcome.done_at.unwrap_or(0);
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

/// Returns the ids of a protocol's mutants (deliberately broken variants) that violate a
/// requirement, according to the recorded results in `museum.toml`.
fn violating_mutants(protocol: &str) -> Vec<String> {
    let text = include_str!("../../../../front/course/src/explain/museum.toml");
    let museum: toml::Table = text.parse().expect("it is TOML");
    let all = museum["experiments"].as_array().into_iter().flatten();
    let own = all.filter(|one| one["question"]["protocol"].as_str() == Some(protocol));
    let lists = own.filter_map(|one| one.get("violates")?.as_table()).flat_map(toml::Table::values);
    let names = lists.filter_map(toml::Value::as_array).flatten().filter_map(toml::Value::as_str);
    names.map(String::from).collect()
}
