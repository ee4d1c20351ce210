//! Entry points for simulating one run, and the `SimulationRunner` trait.

use std::collections::BTreeMap;
use std::time::Instant;

use crate::semantics::{outputs_to_try, tested_requirements};
use quorate_kernel::{Protocol, Requirement, Violation};

use crate::byzantine_messages::AvailableLies;
use crate::plan::link_model::MessageOutcome;
use crate::plan::{MessageId, RunPlan};
use crate::run_outcome::{RunOutcome, SimulatedRun, VacuitySamples};
use crate::run_setup::RunSetup;
use crate::simulation::{EVENTS_MAX, Simulation};
use crate::trace_recorder::TraceRecorder;

/// The maximum number of events simulated to find out which requirements hold only vacuously in a
/// run.
const VACUITY_EVENTS_MAX: u64 = 100_000;

/// The number of events after which [`SimulationRunner::run_to_violation`] first looks for the
/// violation.
const FIRST_EVENTS: u64 = 1 << 14;

/// Simulates one run, recording a trace if a recorder is given.
pub fn run<P: Protocol>(
    setup: RunSetup<'_, P>,
    plan: &RunPlan,
    recorder: Option<TraceRecorder>,
) -> SimulatedRun<P> {
    let mut simulation = Simulation::new(setup, plan, recorder, false);
    simulation.run();
    simulation.into_result()
}

/// Simulates one run and hashes every step and state into a fingerprint, for checking that the run
/// is deterministic.
pub fn fingerprinted<P: Protocol>(setup: RunSetup<'_, P>, plan: &RunPlan) -> SimulatedRun<P> {
    let mut simulation = Simulation::new(setup, plan, None, true);
    simulation.run();
    simulation.into_result()
}

/// Simulates one run and returns the fate of every message: its delay, or that it was duplicated,
/// lost or omitted.
pub fn message_outcomes<P: Protocol>(
    setup: RunSetup<'_, P>,
    plan: &RunPlan,
) -> BTreeMap<MessageId, MessageOutcome> {
    let mut simulation = Simulation::new(setup, plan, None, false);
    simulation.fast_path = false;
    simulation.message_outcomes = Some(BTreeMap::new());
    simulation.run();
    simulation.message_outcomes.unwrap_or_default()
}

/// Simulates one run and returns the lies that could replace message `id`; `None` if that message
/// is never sent or its sender cannot lie.
pub fn available_lies<P: Protocol>(
    setup: RunSetup<'_, P>,
    plan: &RunPlan,
    id: MessageId,
) -> Option<AvailableLies<P::Message>> {
    let mut simulation = Simulation::new(setup, plan, None, false);
    simulation.available_lies = Some((id, None));
    simulation.run();
    simulation.available_lies.and_then(|(_, available_lies)| available_lies)
}

/// Simulates one run and returns the requirements in the bit set `candidates` that are not vacuous
/// in it: one more output, or an earlier end, would have violated them.
pub(crate) fn tested_in<P: Protocol>(
    setup: RunSetup<'_, P>,
    plan: &RunPlan,
    requirements: &[Requirement<P::Problem>],
    candidates: u64,
) -> u64 {
    let setup = RunSetup { events_max: VACUITY_EVENTS_MAX, ..setup };
    let mut simulation = Simulation::new(setup, plan, None, false);
    simulation.vacuity_samples = Some(VacuitySamples::default());
    simulation.run();
    let samples = simulation.vacuity_samples.take().unwrap_or_default();
    let end = simulation.outcome.end.clone();
    let names = (simulation.setup.group, P::domain(simulation.setup.config));
    let outputs = outputs_to_try(samples.outputs.into_iter(), names);
    let last = std::iter::once(&simulation.observations);
    let mut found = 0;
    for observations in last.chain(samples.observations.iter().rev()) {
        found |=
            tested_requirements(requirements, candidates & !found, (observations, &end), &outputs);
        if simulation.setup.until.is_some_and(|until| Instant::now() >= until) {
            break;
        }
    }
    found
}

/// The outcome of a simulated run, with the requirements that it violated.
#[derive(Clone, Debug)]
pub struct CheckedRun {
    /// The summary of the run: how it ended, and its counts of messages, events and faults.
    pub outcome: RunOutcome,
    /// The requirements that the run violated, each as its index and the violation, sorted by
    /// index.
    pub violations: Vec<(usize, Violation)>,
    /// For a run truncated before liveness was due, the requirements that would be violated if
    /// nothing more happened. They are inconclusive.
    pub undecided: Vec<(usize, Violation)>,
}

impl CheckedRun {
    /// Returns true if the run violates the requirement with this index.
    pub fn violates(&self, requirement: usize) -> bool {
        self.violations.iter().any(|(index, _)| *index == requirement)
    }
}

/// Simulates runs of one configured protocol and checks their requirements. It is the type-erased
/// interface that seed sweeps and the counterexample minimiser use.
pub trait SimulationRunner: Sync {
    /// Returns the description of the random run for `seed`: its inputs, requests, faults and link
    /// delays.
    fn plan(&self, seed: u64) -> RunPlan;

    /// Simulates and checks a run of at most `events_max` events. A truncated run is checked as a
    /// prefix.
    fn run(&self, plan: &RunPlan, events_max: u64) -> CheckedRun;

    /// Simulates a run and checks its requirements, truncating it after `events_max` events or at
    /// the wall-clock time `until`.
    fn run_until(&self, plan: &RunPlan, events_max: u64, until: Option<Instant>) -> CheckedRun {
        let _ = until;
        self.run(plan, events_max)
    }

    /// Simulates a run with growing event limits, stopping soon after the given requirement is
    /// violated.
    ///
    /// A run that never ends can violate safety in its first steps and then continue for millions.
    fn run_to_violation(&self, plan: &RunPlan, requirement: usize) -> CheckedRun {
        let mut events_max = FIRST_EVENTS;
        loop {
            let checked = self.run(plan, events_max);
            if checked.violates(requirement)
                || !checked.outcome.truncated
                || events_max == EVENTS_MAX
            {
                return checked;
            }
            events_max = EVENTS_MAX.min(8 * events_max);
        }
    }

    /// Simulates a run, checks its requirements, and hashes all its steps into a fingerprint for
    /// the determinism check.
    fn fingerprinted(&self, plan: &RunPlan) -> CheckedRun;

    /// Simulates a run and returns the requirements in the bit set `candidates` that it exercises.
    /// The others hold only vacuously in it, unless the time `until` has ended the test.
    fn tested(&self, plan: &RunPlan, candidates: u64, until: Option<Instant>) -> u64;

    /// Simulates a run and returns the fate of every message: its delay, or that it was duplicated,
    /// lost or omitted.
    fn message_outcomes(&self, plan: &RunPlan) -> BTreeMap<MessageId, MessageOutcome>;

    /// Simulates a run twice and checks that the fingerprints match.
    ///
    /// # Errors
    /// If they differ, so that the protocol depends on something outside the plan, or if replaying
    /// a disk gave a different state from the one that the process had.
    fn check_determinism(&self, plan: &RunPlan) -> Result<CheckedRun, String> {
        let (first, second) = (self.fingerprinted(plan), self.fingerprinted(plan));
        if first.outcome.digest != second.outcome.digest {
            return Err(format!("two runs of seed {} differ", plan.seed));
        }
        if first.outcome.disk_replay_differs {
            return Err(format!("in the run of seed {} a disk gave back another state", plan.seed));
        }
        Ok(first)
    }
}
