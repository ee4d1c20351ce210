//! Counterexamples that the validator has held against the fault model.

use quorate_kernel::Process;
use quorate_simulator::{Minimiser, Plan};
use quorate_validator::{Ending, validate};

use super::NetworkRunner;
use quorate_cli::failure::Failure;

/// The number of events that all runs have that make a failing run simpler: a second or two. What
/// is shown must not depend on how fast the machine is.
const MINIMISE_EVENTS: u64 = 2_000_000;

impl NetworkRunner<'_> {
    /// Makes the run of a plan again, and checks that it is valid and violates a requirement.
    ///
    /// A run that is too long to record is only made again. So is one with faults that the user has
    /// scripted, which need not be in the model.
    pub(crate) fn validate(
        &self,
        plan: &Plan,
        requirement: usize,
        ending: Ending,
    ) -> Result<(), String> {
        let mut recorded = self.recorded(plan);
        let name = self.demands[requirement].name;
        if !recorded.judged.violates(requirement) {
            return Err(format!(
                "a run that was found does not violate {name} when it is replayed"
            ));
        }
        let said = &self.timed.said;
        let is_scripted = !said.fault_events.is_empty() || !said.fates.is_empty();
        let Some(events) = recorded.events.take().filter(|_| !is_scripted) else { return Ok(()) };
        validate(&self.trace(plan, &recorded, events, ""), ending)
            .map_err(|why| format!("a run that violates {name} is outside the model ({why})"))
    }

    /// The simplest run found that violates a requirement as a random run does, and the number of
    /// runs that were made for it.
    ///
    /// To validate every candidate would take several times as long. That is done only if the
    /// result without it is outside the model.
    pub(crate) fn minimised(&self, drawn: &Plan, requirement: usize) -> (Plan, u64) {
        let runner = self.place.runner();
        let which = (requirement, self.demands[requirement].class);
        let keeps_order = |plan: &Plan| !self.experiment.is_own || has_prefixes(plan, drawn);
        let is_valid =
            |plan: &Plan| keeps_order(plan) && self.validate_drawn(plan, requirement).is_ok();
        let mut tried = 0;
        for admits in [&keeps_order as &dyn Fn(&Plan) -> bool, &is_valid] {
            let mut minimiser = Minimiser::new(&*runner, which, MINIMISE_EVENTS).within(admits);
            let plan = minimiser.minimise(drawn);
            tried += minimiser.tried;
            if is_valid(&plan) {
                return (plan, tried);
            }
        }
        (drawn.clone(), tried)
    }

    /// Validates a run of the simulator.
    fn validate_drawn(&self, plan: &Plan, requirement: usize) -> Result<(), String> {
        let is_liveness = self.demands[requirement].class.is_liveness();
        let ending = if is_liveness { Ending::Fair(plan.calm_from) } else { Ending::Prefix };
        self.validate(plan, requirement, ending)
    }

    /// Refuses to show a run of the simulator that is not valid. `line` asks the question again.
    pub(crate) fn verify_drawn(
        &self,
        plan: &Plan,
        requirement: usize,
        line: &str,
    ) -> Result<(), Failure> {
        self.validate_drawn(plan, requirement).map_err(|why| Failure::disagreement(why, line))
    }
}

/// True if each process gets a prefix of the requests that it gets in another plan.
fn has_prefixes(plan: &Plan, whole: &Plan) -> bool {
    let of = |plan: &Plan, who: Process| -> Vec<u32> {
        plan.requests.iter().filter(|one| one.process == who).map(|one| one.number).collect()
    };
    plan.requests.iter().all(|one| of(whole, one.process).starts_with(&of(plan, one.process)))
}
