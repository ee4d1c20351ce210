//! A protocol on a network, with all its runs within bounds.

use quorate_checker::network::{Orders, Scope, Told, all_inputs, ask};
use quorate_checker::{Budget, Progress};
use quorate_kernel::any::AnyProtocol;
use quorate_kernel::{Faults, Process, Protocol, Timing, Value};

use crate::hosted::Instance;

/// What is asked of a search, beside the protocol and its conditions.
#[derive(Clone, Copy, Debug)]
pub struct Depth {
    /// True if deliveries are put off until they matter.
    pub collapse: bool,
    /// True if states that are the same but for names count as one.
    pub symmetry: bool,
    /// The last round that a process may enter.
    pub rounds: Option<u32>,
    /// How often timers go off.
    pub timers: u8,
    /// In how many copies traitors follow the protocol; 0 if they say words.
    pub copies: u8,
    /// The number of bytes at which a search gives up.
    pub memory_bytes: u64,
}

/// Searches every run of an instance under its conditions, with the requests of time 0 first.
/// `None` if the search cannot model them. Sweeps and the differential tests have late requests.
pub fn explored(
    instance: &Instance,
    inputs: Vec<Vec<Option<Value>>>,
    depth: Depth,
) -> Option<Told> {
    let conditions = &instance.swarm.conditions;
    let omits = matches!(conditions.faults, Faults::Omission | Faults::GeneralOmission);
    if conditions.timing == Timing::Synchronous || omits {
        return None;
    }
    let owed = instance.requirements.iter().any(|one| one.class.is_liveness());
    let mut scope = Scope::under(conditions, owed);
    scope.any_number &= !instance.workload.card.counts_losses;
    scope.collapse = depth.collapse;
    scope.symmetry = depth.symmetry;
    scope.rounds = depth.rounds;
    scope.timers = Some(depth.timers);
    scope.copies = depth.copies;
    let watching = instance.workload.card.watches_crashes;
    let faulty = scope.failing(instance.group, conditions, watching);
    let budget = Budget { memory_bytes: depth.memory_bytes, ..Budget::default() };
    let (wide, threads) = (false, 2);
    let values = AnyProtocol::domain(&instance.config).values().collect();
    let orders =
        Orders { scope, inputs, values, faulty, budget, wide, threads, keep: None, hosts: None };
    let mut instance = instance.cast();
    instance.swarm.late_requests = false;
    Some(ask(&instance, &orders, None, &Progress::default()))
}

/// The inputs of a search of a protocol: every vector of two values where each process is to hand
/// out one decision; else one thing asked of the first, one asked of the last, and one of both.
pub fn inputs(instance: &Instance) -> Vec<Vec<Option<Value>>> {
    let known = AnyProtocol::requirements(&instance.config);
    let (first, last) = (Process(0), Process(instance.group.n - 1));
    if instance.workload.card.one_input {
        return all_inputs(instance.group, &[Value(1)], &|p| p == first);
    }
    if known.iter().any(|one| one.name == "irrevocability") {
        return all_inputs(instance.group, &[Value(0), Value(1)], &|_| true);
    }
    let askers: [&dyn Fn(Process) -> bool; 3] =
        [&|p| p == first, &|p| p == last, &|p| p == first || p == last];
    askers.iter().flat_map(|asked| all_inputs(instance.group, &[Value(1)], asked)).collect()
}
