//! Which runs a theorem for all sizes reaches.
//!
//! The provers see the handlers and the kind of faults, and let any message arrive and any timer
//! fire at any time. So their theorems cover every limit, every timing and every order of messages.
//! This file lists what they do not cover. It reads the resolved scope and not the options, so the
//! way of asking cannot matter. Each structure is matched without `..`, so a new field does not
//! compile until it is considered here.

use std::sync::Arc;

use quorate_all_sizes::{FaultKind, Sizes};
use quorate_kernel::{Faults, Inputs, Process};
use quorate_simulator::semantics::{FaultModel, SystemModel};

use crate::error::{Result, refuse};
use crate::experiment::Experiment;
use crate::question::Adversary;
use crate::scope::{InfiniteRuns, Limit, Limits, Model, Scope, Start};
use crate::script::Event;

/// Returns the faults of a theorem that covers the runs of an experiment.
///
/// # Errors
/// If those runs have something that no prover knows.
pub(super) fn faults(experiment: &Experiment) -> Result<FaultKind> {
    let Scope { start, model, adversary, clocks: _, infinite_runs: _, limits: _, incomplete: _ } =
        &experiment.scope;
    let unknown = unknown_start(start).or_else(|| unknown_model(experiment, model));
    let unknown = unknown.or((*adversary == Adversary::Twins).then_some("twins"));
    if let Some(what) = unknown {
        refuse!("a proof for all sizes does not cover {what}: check one size with `n` and `f`");
    }

    match experiment.faults {
        Faults::None => Ok(FaultKind::None),
        Faults::Crash => Ok(FaultKind::Crash),
        Faults::Byzantine => Ok(FaultKind::Byzantine),
        _ => refuse!("faults" => "a proof for all sizes supports crashes and Byzantine faults, \
            but not omissions: check one size with `n` and `f`"),
    }
}

fn unknown_start(start: &Start) -> Option<&'static str> {
    let Start {
        group: _,
        sizes: _,
        domain: _,
        settings: _,
        commander,
        rounds,
        events,
        // These only leave out runs. Each prover says itself whether an input may be missing.
        inputs: _,
        traitors: _,
        has_optional_requests: _,
        has_requests_first: _,
    } = start;

    if *commander != Process::default() {
        Some("another commander than the first process")
    } else if rounds.is_some() {
        Some("another number of rounds")
    } else if events.iter().any(|event| !matches!(event, Event::Delay { .. })) {
        Some("single events or requests")
    } else {
        None
    }
}

fn unknown_model(experiment: &Experiment, model: &Model) -> Option<&'static str> {
    let system = match model {
        Model::Network { system, lossy_covers_all_links: _ } => system,
        Model::Rounds(FaultModel {
            faults: _,
            faulty_max: _,
            flips_max,
            losses_max,
            protection,
        }) => {
            if *losses_max > 0 {
                return Some("synchronous rounds with losses");
            }
            return (*flips_max > 0 || !protection.is_none()).then_some("flipped bits");
        }
    };

    let SystemModel {
        timing: _,
        links: _,
        fifo: _,
        duplicates: _,
        queues_self_messages: _,
        delay_ticks: _,
        faults: _,
        faulty_max: _,
        restarts: _,
        clocks,
        roles,
        lossy_disks,
        flips_max,
        protection,
    } = system;

    if experiment.descriptor.in_rounds {
        Some("synchronous rounds that timers simulate on a network")
    } else if clocks.is_some() {
        Some("clocks")
    } else if !roles.others().is_empty() && experiment.code.anonymous.is_none() {
        Some("roles, such as separate proposers and acceptors")
    } else if *lossy_disks {
        Some("disks that lose records")
    } else if *flips_max > 0 || !protection.is_none() {
        Some("flipped bits")
    } else {
        None
    }
}

/// Returns true if a theorem must cover restarts. Its [`covered_scope`] keeps a bound that rules
/// them out.
pub(super) fn has_restarts(experiment: &Experiment) -> bool {
    let is_ruled_out = |limit| experiment.scope.limits.count(limit) == Some(0);
    experiment.has_restarts() && !is_ruled_out(Limit::Crashes) && !is_ruled_out(Limit::Restarts)
}

/// Returns true if the question lets a process go without the input that the protocol expects.
pub(super) fn may_lack_input(experiment: &Experiment) -> bool {
    let kinds = experiment.input_kinds().into_iter();
    let mut given = experiment.inputs.iter().flatten().zip(kinds);
    let is_missing = given.any(|(input, kind)| input.is_none() && kind != Inputs::None);
    let is_optional = experiment.scope.start.has_optional_requests;
    is_missing || is_optional && !experiment.descriptor.optional_requests
}

/// Returns true if the infinite runs are those of the protocol's own model, for which the provers
/// state liveness.
pub(super) fn covers_liveness(experiment: &Experiment) -> bool {
    experiment.timing() <= experiment.descriptor.timing
        && experiment.scope.infinite_runs == InfiniteRuns::USUAL
}

/// Returns the scope that a theorem for these `sizes` has covered.
pub(super) fn covered_scope(experiment: &Experiment, sizes: Sizes) -> Arc<Scope> {
    let mut covered = Scope { limits: Limits::default(), ..experiment.scope.clone() };

    // A question that rules out a kind of fault is about a milder model, which its verdict names.
    for limit in [Limit::Crashes, Limit::Restarts, Limit::Lies] {
        if experiment.scope.limits.count(limit) == Some(0) {
            covered.limits.set(limit, 0);
        }
    }

    // A vector of inputs and the name of a traitor make sense in only one group.
    let is_of_one_group = covered.start.inputs.is_some() || !covered.start.traitors.is_empty();
    if !is_of_one_group {
        covered.start.sizes = Some(sizes);
    }
    Arc::new(covered)
}
