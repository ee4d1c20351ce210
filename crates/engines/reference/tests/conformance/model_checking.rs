//! Model-checks the message-passing protocols in small groups: claims hold, reductions preserve
//! verdicts, and counterexamples replay in the simulator.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use quorate_checker::network::{
    NetworkSearchOptions, NetworkSearchResult, SearchScope, all_inputs, search_instance,
};
use quorate_checker::{SearchBudget, SearchProgress};
use quorate_kernel::any::AnyProtocol;
use quorate_kernel::{Faults, Group, Process, Protocol, ProtocolDescriptor, Timing, Value};
use quorate_seeds::{size, soak_seed};
use quorate_simulator::EVENTS_MAX;
use quorate_simulator::semantics::SystemModel;

use crate::network_fixture::{Fixture, instance, runner, weakest_model};
use crate::simulation::declared_violations;

/// The bounds and reductions of a model-checking search.
#[derive(Clone, Copy, Debug)]
struct SearchBounds {
    /// Whether to postpone deliveries until they have an effect (a partial-order reduction).
    reduce_order: bool,
    /// Whether to merge states that differ only by a permutation of processes or values.
    symmetry: bool,
    /// The last round that a process may enter.
    rounds: Option<u32>,
    /// The maximum number of timeouts in a run.
    timers: u8,
    /// The number of honest copies (twins) that make up a Byzantine process, or 0 if it instead
    /// sends any of the Byzantine messages that the protocol declares.
    copies: u8,
    /// The memory limit of the search, in bytes.
    memory_bytes: u64,
}

/// Model-checks a configured protocol under its system model, with the requests of time 0 delivered
/// first. Returns `None` for synchronous timing and omission faults, which the search does not
/// model. Late requests are covered by random simulation and the differential tests.
fn model_check(
    instance: &Fixture,
    inputs: Vec<Vec<Option<Value>>>,
    bounds: SearchBounds,
) -> Option<NetworkSearchResult> {
    let conditions = &instance.plan_generator.model;
    let omits = matches!(conditions.faults, Faults::Omission | Faults::GeneralOmission);
    if conditions.timing == Timing::Synchronous || omits {
        return None;
    }
    let has_liveness = instance.requirements.iter().any(|one| one.class.is_liveness());
    let mut scope = SearchScope::for_model(conditions, has_liveness);
    scope.duplicates &= !instance.entry.descriptor.counts_losses;
    scope.reduce_order = bounds.reduce_order;
    scope.symmetry = bounds.symmetry;
    scope.rounds = bounds.rounds;
    scope.timeouts_max = Some(bounds.timers);
    scope.twin_copies = bounds.copies;
    let watching = instance.entry.descriptor.watches_crashes;
    let faulty = scope.faulty_sets(instance.group, conditions, watching);
    let budget = SearchBudget { memory_bytes: bounds.memory_bytes, ..SearchBudget::default() };
    let (wide, threads) = (false, 2);
    let values = AnyProtocol::domain(&instance.config).values().collect();
    let options = NetworkSearchOptions {
        scope,
        inputs,
        values,
        faulty,
        budget,
        wide_fingerprints: wide,
        threads,
        checkpoint_file: None,
        hosts: None,
    };
    let mut instance = instance.as_dyn();
    instance.plan_generator.late_requests = false;
    Some(search_instance(&instance, &options, None, &SearchProgress::default()))
}

/// Returns the input vectors to search. A protocol with a single input gets it at the first
/// process. Otherwise a decision problem gets all binary vectors, and other problems get a request
/// at the first process, at the last, and at both.
fn search_inputs(instance: &Fixture) -> Vec<Vec<Option<Value>>> {
    let known = AnyProtocol::requirements(&instance.config);
    let (first, last) = (Process(0), Process(instance.group.n - 1));
    if instance.entry.descriptor.one_input {
        return all_inputs(instance.group, &[Value(1)], &|p| p == first);
    }
    if known.iter().any(|one| one.name == "irrevocability") {
        return all_inputs(instance.group, &[Value(0), Value(1)], &|_| true);
    }
    let requesters: [&dyn Fn(Process) -> bool; 3] =
        [&|p| p == first, &|p| p == last, &|p| p == first || p == last];
    requesters
        .iter()
        .flat_map(|is_requester| all_inputs(instance.group, &[Value(1)], is_requester))
        .collect()
}

/// The search bounds. The long test tier gets more memory and so explores more states.
static BOUNDS: LazyLock<SearchBounds> = LazyLock::new(|| SearchBounds {
    reduce_order: true,
    symmetry: true,
    rounds: Some(2),
    timers: 1,
    copies: 0,
    memory_bytes: size(1 << 20, 16 << 20),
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
    instance: &Fixture,
    bounds: SearchBounds,
    context: &str,
) -> Option<SearchOutcome> {
    let result = model_check(instance, search_inputs(instance), bounds)?;
    let mut violated = BTreeSet::new();
    for (found, plan) in result.findings.counterexamples.iter().zip(&result.plans) {
        let name = instance.requirements[found.requirement].name;
        let replayed = runner(instance).run(plan, EVENTS_MAX);
        let again = replayed.violations.iter().any(|(at, _)| *at == found.requirement);
        assert!(again, "{context}: the simulator does not break {name} in {:#?}", found.run);
        violated.insert(name);
    }
    let findings = &result.findings;
    let finished = findings.stopped.is_none();
    let exhaustive = finished && !findings.cut_off.any() && !findings.unchecked_cycles;
    Some(SearchOutcome { violated, finished, exhaustive })
}

/// Returns the protocol configured for each weakest system model in which it claims a guarantee at
/// the given n and f, with a label for test messages.
fn claimed_instances(descriptor: &ProtocolDescriptor, group: Group) -> Vec<(Fixture, String)> {
    let made = claims_by_model(descriptor, group).into_iter().filter_map(|(conditions, names)| {
        let (timing, links) = (conditions.timing.name(), conditions.links.name());
        let context =
            format!("{} {group:?} {timing} {links} {}", descriptor.name, conditions.fault_kinds());
        Some((instance(descriptor, group, conditions, &[], &names).ok()?, context))
    });
    made.collect()
}

pub(crate) fn claims_hold_in_every_run_of_small_groups(descriptor: &ProtocolDescriptor) {
    for (n, f) in [(2, 0), (2, 1), (3, 1), (4, 1)] {
        for (instance, context) in claimed_instances(descriptor, Group { n, f }) {
            let violated =
                check_and_replay(&instance, *BOUNDS, &context).map(|outcome| outcome.violated);
            assert!(violated.is_none_or(|violated| violated.is_empty()), "{context} breaks");
        }
    }
}

pub(crate) fn declared_violations_are_never_proved_absent(descriptor: &ProtocolDescriptor) {
    for (instance, context) in declared_violations(descriptor) {
        let outcome = check_and_replay(&instance, *BOUNDS, &context);
        let found =
            outcome.is_none_or(|outcome| !outcome.violated.is_empty() || !outcome.exhaustive);
        assert!(found, "{context} should break, and is proved");
    }
}

pub(crate) fn no_reduction_changes_a_verdict(descriptor: &ProtocolDescriptor) {
    let mut all = declared_violations(descriptor);
    all.extend(claimed_instances(descriptor, Group { n: 2, f: 0 }));
    all.extend(claimed_instances(descriptor, Group { n: 2, f: 1 }));
    all.extend(claimed_instances(descriptor, Group { n: 3, f: 1 }));
    for (instance, context) in all {
        let both = SearchBounds { memory_bytes: size(1 << 20, 8 << 20), ..*BOUNDS };
        let postponed = SearchBounds { symmetry: false, ..both };
        let orbits = SearchBounds { reduce_order: false, ..both };
        let plain = SearchBounds { symmetry: false, ..orbits };
        let Some(plain) = check_and_replay(&instance, plain, &context) else { continue };
        if !plain.finished && soak_seed().is_none() {
            continue;
        }
        for (bounds, which) in [(both, "both"), (postponed, "put off"), (orbits, "orbits")] {
            // A search that stopped early may have missed what the other found.
            let reduced = check_and_replay(&instance, bounds, &format!("{context}, {which}"));
            if let Some(reduced) = reduced.filter(|reduced| reduced.finished && plain.finished) {
                assert_eq!(reduced.violated, plain.violated, "{context}, {which}");
                assert_eq!(reduced.exhaustive, plain.exhaustive, "{context}, {which}");
            }
        }
    }
}

/// Running two honest copies (twins) is a special case of arbitrary Byzantine behaviour.
pub(crate) fn lie_space_finds_every_violation_that_twins_find(descriptor: &ProtocolDescriptor) {
    let lie = |(instance, _): &(Fixture, String)| {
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
