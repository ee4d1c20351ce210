//! Model-checks the message-passing protocols in small groups: claims hold, reductions preserve
//! verdicts, and counterexamples replay in the simulator.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use quorate_conformance::{
    ProtocolTestInstance, SearchBounds, instance, model_check, search_inputs, weakest_model,
};
use quorate_kernel::{Faults, Group};
use quorate_protocols::ProtocolDescriptor;
use quorate_simulator::semantics::SystemModel;
use quorate_simulator::{EVENTS_MAX, SimulationRunner};

use crate::simulation::{declared_violations, for_each_timed_protocol};

/// The search bounds. The long test tier gets more memory and so explores more states.
static BOUNDS: LazyLock<SearchBounds> = LazyLock::new(|| SearchBounds {
    reduce_order: true,
    symmetry: true,
    rounds: Some(2),
    timers: 1,
    copies: 0,
    memory_bytes: if std::env::var_os("QUORATE_LONG").is_some() { 16 << 20 } else { 4 << 20 },
});

/// Groups the requirements that a protocol claims for given n and f by the weakest system model in
/// which they must hold.
fn claims_by_model(
    descriptor: &ProtocolDescriptor,
    group: Group,
) -> Vec<(SystemModel, Vec<&'static str>)> {
    let mut all: Vec<(SystemModel, Vec<&'static str>)> = Vec::new();
    for claim in descriptor.claims.iter().filter(|claim| (claim.within.admits)(group)) {
        let conditions = weakest_model(claim, group);
        match all.iter_mut().find(|(known, _)| *known == conditions) {
            Some((_, names)) => names.push(claim.requirement),
            None => all.push((conditions, vec![claim.requirement])),
        }
    }
    all
}

/// The outcome of a model-checking search.
struct SearchOutcome {
    /// The requirements found to be violated.
    violated: BTreeSet<&'static str>,
    /// Whether the search explored all states within its bounds.
    finished: bool,
    /// Whether the search finished and, in addition, no run was cut off by a bound and no infinite
    /// run was left unchecked.
    exhaustive: bool,
}

/// Model-checks an instance and replays every counterexample in the simulator.
fn check_and_replay(
    instance: &ProtocolTestInstance,
    bounds: SearchBounds,
    context: &str,
) -> Option<SearchOutcome> {
    let result = model_check(instance, search_inputs(instance), bounds)?;
    let mut violated = BTreeSet::new();
    for (found, plan) in result.findings.counterexamples.iter().zip(&result.plans) {
        let name = instance.requirements[found.requirement].name;
        let replayed = instance.run(plan, EVENTS_MAX);
        let again = replayed.violations.iter().any(|(at, _)| *at == found.requirement);
        assert!(again, "{context}: the simulator does not break {name} in {:#?}", found.run);
        violated.insert(name);
    }
    let findings = &result.findings;
    let share = if findings.stopped.is_none() { "all" } else { "the first" };
    let states = findings.explored.states;
    crate::log(&format!("{context}: {share} {states} states, broken: {violated:?}"));
    let finished = findings.stopped.is_none();
    let exhaustive = finished && !findings.cut_off.any() && !findings.unchecked_cycles;
    Some(SearchOutcome { violated, finished, exhaustive })
}

/// Returns the protocol configured for each weakest system model in which it claims a guarantee at
/// the given n and f, with a label for test messages.
fn claimed_instances(
    descriptor: &ProtocolDescriptor,
    group: Group,
) -> Vec<(ProtocolTestInstance, String)> {
    let made = claims_by_model(descriptor, group).into_iter().filter_map(|(conditions, names)| {
        let (timing, links) = (conditions.timing.name(), conditions.links.name());
        let context =
            format!("{} {group:?} {timing} {links} {}", descriptor.name, conditions.name());
        Some((instance(descriptor, group, conditions, &[], &names).ok()?, context))
    });
    made.collect()
}

fn holds_inside(descriptor: &ProtocolDescriptor) {
    for (n, f) in [(2, 0), (2, 1), (3, 1), (4, 1)] {
        for (instance, context) in claimed_instances(descriptor, Group { n, f }) {
            let violated =
                check_and_replay(&instance, *BOUNDS, &context).map(|outcome| outcome.violated);
            assert!(violated.is_none_or(|violated| violated.is_empty()), "{context} breaks");
        }
    }
}

#[test]
fn claims_hold_in_every_run_of_small_groups() {
    for_each_timed_protocol(holds_inside);
}

fn is_never_proved(descriptor: &ProtocolDescriptor) {
    for (instance, context) in declared_violations(descriptor) {
        let outcome = check_and_replay(&instance, *BOUNDS, &context);
        let found =
            outcome.is_none_or(|outcome| !outcome.violated.is_empty() || !outcome.exhaustive);
        assert!(found, "{context} should break, and is proved");
    }
}

#[test]
fn declared_violations_are_never_proved_absent() {
    for_each_timed_protocol(is_never_proved);
}

fn is_the_same_reduced(descriptor: &ProtocolDescriptor) {
    let (mut compared, mut all) = (0, declared_violations(descriptor));
    all.extend(claimed_instances(descriptor, Group { n: 2, f: 0 }));
    all.extend(claimed_instances(descriptor, Group { n: 2, f: 1 }));
    all.extend(claimed_instances(descriptor, Group { n: 3, f: 1 }));
    for (instance, context) in all {
        let both = SearchBounds { memory_bytes: BOUNDS.memory_bytes / 2, ..*BOUNDS };
        let postponed = SearchBounds { symmetry: false, ..both };
        let orbits = SearchBounds { reduce_order: false, ..both };
        let plain = SearchBounds { symmetry: false, ..orbits };
        let Some(plain) = check_and_replay(&instance, plain, &context) else { continue };
        for (bounds, which) in [(both, "both"), (postponed, "put off"), (orbits, "orbits")] {
            // A search that stopped early may have missed what the other found.
            let reduced = check_and_replay(&instance, bounds, &format!("{context}, {which}"));
            if let Some(reduced) = reduced.filter(|reduced| reduced.finished && plain.finished) {
                assert_eq!(reduced.violated, plain.violated, "{context}, {which}");
                assert_eq!(reduced.exhaustive, plain.exhaustive, "{context}, {which}");
                compared += 1;
            }
        }
    }
    crate::log(&format!("{}: {compared} verdicts with and without reduction", descriptor.name));
}

#[test]
fn no_reduction_changes_a_verdict() {
    for_each_timed_protocol(is_the_same_reduced);
}

fn twins_find_no_extra_violation(descriptor: &ProtocolDescriptor) {
    let lie = |(instance, _): &(ProtocolTestInstance, String)| {
        instance.plan_generator.model.faults == Faults::Byzantine
    };
    let small = SearchBounds { memory_bytes: BOUNDS.memory_bytes / 4, ..*BOUNDS };
    let bounds = SearchBounds { copies: 2, ..small };
    for (instance, context) in
        claimed_instances(descriptor, Group { n: 4, f: 1 }).into_iter().filter(lie)
    {
        let twins = check_and_replay(&instance, bounds, &format!("{context}, twins"));
        assert!(
            twins.is_none_or(|outcome| outcome.violated.is_empty()),
            "{context} breaks by twins"
        );
    }
    for (instance, context) in declared_violations(descriptor).into_iter().filter(lie) {
        let twins = check_and_replay(&instance, bounds, &format!("{context}, twins"));
        // A search of the lie space that stopped early may have missed what the twins found.
        let lies = check_and_replay(&instance, small, &context).filter(|lies| lies.finished);
        if let (Some(twins), Some(lies)) = (twins, lies) {
            let more: Vec<_> = twins.violated.difference(&lies.violated).collect();
            assert!(more.is_empty(), "{context}: twins break {more:?}, and no words do");
        }
    }
}

/// Running two honest copies (twins) is a special case of arbitrary Byzantine behaviour.
#[test]
fn lie_space_finds_every_violation_that_twins_find() {
    for_each_timed_protocol(twins_find_no_extra_violation);
}
