//! Minimises counterexamples and validates them against the fault model.

use quorate_kernel::Process;
use quorate_simulator::{CounterexampleMinimiser, RunPlan};
use quorate_trace::validator::{CounterexampleKind, validate};

use super::NetworkRunner;
use quorate_cli::command_error::CommandError;

/// The event budget of one attempt to minimise a failing run: a second or two. It is counted in
/// events so that the result does not depend on the machine's speed.
const MINIMISE_EVENTS: u64 = 2_000_000;

impl NetworkRunner<'_> {
    /// Replays the run that `plan` describes, and checks that it is valid in the fault model and
    /// violates `requirement`.
    ///
    /// Validation is skipped for a run that is too long to record, and for one with scripted
    /// faults, which may lie outside the model.
    pub(crate) fn validate(
        &self,
        plan: &RunPlan,
        requirement: usize,
        ending: CounterexampleKind,
    ) -> Result<(), String> {
        let mut recorded = self.recorded(plan);
        let name = self.requirements[requirement].name;
        if !recorded.checked.violates(requirement) {
            return Err(format!(
                "a run that was found does not violate {name} when it is replayed"
            ));
        }
        let scripted = &self.timed.scripted;
        let is_scripted =
            !scripted.fault_events.is_empty() || !scripted.message_outcomes.is_empty();
        let Some(events) = recorded.events.take().filter(|_| !is_scripted) else { return Ok(()) };
        validate(&self.trace(plan, &recorded, events, ""), ending)
            .map_err(|why| format!("a run that violates {name} is outside the model ({why})"))
    }

    /// Minimises the plan (inputs and fault schedule) of a random run that violates `requirement`.
    /// Returns the smaller plan and the number of runs tried.
    ///
    /// Validating every candidate takes several times as long, so that is done only if minimising
    /// without validation gives a run outside the model.
    pub(crate) fn minimised(&self, sampled: &RunPlan, requirement: usize) -> (RunPlan, u64) {
        let runner = self.protocol.runner();
        let which = (requirement, self.requirements[requirement].class);
        let keeps_order = |plan: &RunPlan| {
            !self.experiment.is_user_defined || has_request_prefixes(plan, sampled)
        };
        let is_valid =
            |plan: &RunPlan| keeps_order(plan) && self.validate_sampled(plan, requirement).is_ok();
        let mut tried = 0;
        for admits in [&keeps_order as &dyn Fn(&RunPlan) -> bool, &is_valid] {
            let mut minimiser =
                CounterexampleMinimiser::new(&*runner, which, MINIMISE_EVENTS).within(admits);
            let plan = minimiser.minimise(sampled);
            tried += minimiser.tried;
            if is_valid(&plan) {
                return (plan, tried);
            }
        }
        (sampled.clone(), tried)
    }

    /// Checks that a violating run found by the simulator is allowed by the fault model and still
    /// violates `requirement` when replayed.
    fn validate_sampled(&self, plan: &RunPlan, requirement: usize) -> Result<(), String> {
        let is_liveness = self.requirements[requirement].class.is_liveness();
        let ending = if is_liveness {
            CounterexampleKind::Fair(plan.cycle_start.unwrap_or(plan.gst))
        } else {
            CounterexampleKind::Prefix
        };
        self.validate(plan, requirement, ending)
    }

    /// Returns an internal error if a run found by the simulator is invalid. `line` is the command
    /// that reproduces it.
    pub(crate) fn verify_sampled(
        &self,
        plan: &RunPlan,
        requirement: usize,
        line: &str,
    ) -> Result<(), CommandError> {
        self.validate_sampled(plan, requirement)
            .map_err(|why| CommandError::disagreement(why, line))
    }
}

/// Returns true if each process's requests in `plan` are a prefix of its requests in `whole`.
fn has_request_prefixes(plan: &RunPlan, whole: &RunPlan) -> bool {
    let of = |plan: &RunPlan, who: Process| -> Vec<u32> {
        plan.requests.iter().filter(|one| one.process == who).map(|one| one.number).collect()
    };
    plan.requests.iter().all(|one| of(whole, one.process).starts_with(&of(plan, one.process)))
}
