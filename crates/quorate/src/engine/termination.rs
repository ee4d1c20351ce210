//! Proves that consensus terminates, for any number of ballots (decision 0078).
//!
//! The theorem has a condition. The network *settles*, and then each process that has not decided
//! gets a *turn*, in which only its timers fire, and only when no message is in flight.
//!
//! Terms:
//!
//! - *Evidence* is the result of one job of an engine, with a *finding* for each requirement that
//!   it speaks of. Only the *judge* draws a verdict from it.
//! - An *obstacle* is a reason why there is neither a proof nor a real run.

use std::time::Instant;

use quorate_checker::network::{
    Counterexample, Termination, TerminationOptions, prove_termination,
};
use quorate_kernel::{Faults, Problem, Timing};
use quorate_problems::Consensus;
use quorate_simulator::RunPlan;
use quorate_trace::validator::{CounterexampleKind, validate};

use crate::ballot_refusals::describe_termination_obstacle;
use crate::engine::NetworkRunner;
use crate::engine::search_options::Search;
use crate::error::Result;
use crate::evidence::Evidence;
use crate::note::Note;
use crate::progress::searching;
use crate::work::Work;

/// The name of the requirement that every correct process decides.
pub(crate) const TERMINATION: &str = "termination";

/// The largest group. Each set of processes that may stay up is searched by itself.
const PROCESSES_MAX: u16 = 7;

impl NetworkRunner<'_> {
    /// Returns what keeps termination from being proved in this scope, as a clause.
    pub(crate) fn termination_obstacle(&self) -> Option<&'static str> {
        let model = &self.network.model;
        if self.experiment.descriptor.problem != Consensus::NAME {
            Some("it covers only consensus on one value")
        } else if let Some(obstacle) = self.obstacle_of_model() {
            Some(obstacle)
        } else if !matches!(model.faults, Faults::None | Faults::Crash) || !self.can_saturate() {
            Some("it covers only crashes, restarts, and links that lose or duplicate")
        } else if !model.roles.others().is_empty() {
            Some("it does not cover roles")
        } else if self.experiment.everyone().n > PROCESSES_MAX {
            Some("it does not cover more than 7 processes")
        } else {
            None
        }
    }

    /// Tries the proof with at most so much work. Unless that gives a proof or a run, the evidence
    /// has only a note.
    pub(super) fn prove_termination(&self, work: Option<Work>) -> Result<Evidence> {
        let experiment = self.experiment;
        let started = Instant::now();
        let options = self.ballot_options(work)?;
        let requirement = self.required.iter().position(|required| required.name == TERMINATION);
        let termination_options = TerminationOptions {
            requirement: requirement.expect("the plan asks only if termination is required"),
            has_gst: experiment.timing() == Timing::Partial,
            seed: experiment.seed(),
        };

        let mut result = searching(experiment, |progress| {
            prove_termination(&self.instance.as_dyn(), &options, termination_options, progress)
        });
        let found = &mut result.findings;
        let work = Work(found.saturation.map_or(0, |stats| stats.work));
        let mut runs = found.counterexamples.iter().zip(&result.plans);
        let is_violated = runs.any(|(run, plan)| self.is_run_of_model(run, plan));

        let ballots = experiment.descriptor.ballots;
        let note = match found.ballots.as_ref().and_then(|found| found.termination.as_ref()) {
            _ if is_violated => None,
            Some(&Termination::Proved { ballots_max }) => {
                Some(Note::Turns { ballots, ballots_max })
            }
            unproved => {
                let why = match unproved {
                    Some(Termination::Refused(obstacle)) => {
                        describe_termination_obstacle(&experiment.names, obstacle)
                    }
                    _ => "it needs more work (raise it with --budget)".into(),
                };
                let note = Note::NoProofOfRequirement { ballots, name: TERMINATION, why };
                return Ok(Evidence { work, ..Evidence::of_note(experiment, note) });
            }
        };

        let mut evidence =
            self.evidence_of_search(Search::OPTIONAL, true, &options, result, started)?;
        evidence.notes.extend(note);
        Ok(Evidence { work, ..evidence })
    }

    /// Returns true if the simulator confirms a run, and the question allows it. The checker has
    /// ignored the durations of timers, and any bounds of the question.
    fn is_run_of_model(&self, counterexample: &Counterexample, plan: &RunPlan) -> bool {
        let run = self.record(plan);
        let since = if counterexample.complete { None } else { plan.cycle_start };
        let ending = CounterexampleKind::Fair(since.unwrap_or(u64::MAX));
        run.violates(TERMINATION)
            && self.experiment.scope.departures(&run.facts(ending)).is_empty()
            && run.trace.is_some_and(|trace| validate(&trace, ending).is_ok())
    }
}
