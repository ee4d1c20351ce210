//! Model-checks a message-passing protocol within bounds.

use quorate_checker::network::{
    NetworkSearchOptions, NetworkSearchResult, SearchScope, all_inputs, search_instance,
};
use quorate_checker::{SearchBudget, SearchProgress};
use quorate_kernel::any::AnyProtocol;
use quorate_kernel::{Faults, Process, Protocol, Timing, Value};

use crate::simulation::ProtocolTestInstance;

/// The bounds and reductions of a model-checking search.
#[derive(Clone, Copy, Debug)]
pub struct SearchBounds {
    /// Whether to postpone deliveries until they have an effect (a partial-order reduction).
    pub reduce_order: bool,
    /// Whether to merge states that differ only by a permutation of processes or values.
    pub symmetry: bool,
    /// The last round that a process may enter.
    pub rounds: Option<u32>,
    /// The maximum number of timeouts in a run.
    pub timers: u8,
    /// The number of honest copies (twins) that make up a Byzantine process, or 0 if it instead
    /// sends any of the Byzantine messages that the protocol declares.
    pub copies: u8,
    /// The memory limit of the search, in bytes.
    pub memory_bytes: u64,
}

/// Model-checks a configured protocol under its system model, with the requests of time 0 delivered
/// first. Returns `None` for synchronous timing and omission faults, which the search does not
/// model. Late requests are covered by random simulation and the differential tests.
pub fn model_check(
    instance: &ProtocolTestInstance,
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
    scope.duplicates &= !instance.workload.descriptor.counts_losses;
    scope.reduce_order = bounds.reduce_order;
    scope.symmetry = bounds.symmetry;
    scope.rounds = bounds.rounds;
    scope.timeouts_max = Some(bounds.timers);
    scope.twin_copies = bounds.copies;
    let watching = instance.workload.descriptor.watches_crashes;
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
pub fn search_inputs(instance: &ProtocolTestInstance) -> Vec<Vec<Option<Value>>> {
    let known = AnyProtocol::requirements(&instance.config);
    let (first, last) = (Process(0), Process(instance.group.n - 1));
    if instance.workload.descriptor.one_input {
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
