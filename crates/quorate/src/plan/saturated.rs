//! A series of saturated searches of one protocol, each as coarse as the earlier ones allow.

use quorate_checker::network::Durations;

use super::breadth_first::scaled;
use super::scheduler::Scheduler;
use crate::engine::{Engine, Saturation};
use crate::error::Result;
use crate::evidence::{Abstraction, Evidence, SaturationResult};
use crate::experiment::Experiment;
use crate::note::Note;
use crate::work::Work;

/// The highest number to which a bound is raised.
pub(super) const COUNT_MAX: u8 = 16;

/// Remembers the abstraction to which the earlier searches were refined.
#[derive(Clone, Copy)]
pub(super) struct Saturator(Abstraction);

impl Saturator {
    pub(super) fn new(experiment: &Experiment) -> Self {
        // A protocol that survives restarts has stored most of what binds it.
        let is_widened = experiment.descriptor.restarts;
        Self(Abstraction { is_widened, durations: Durations::Ignored })
    }

    /// Makes a search that the verdict can do without, and leaves its evidence to the caller.
    pub(super) fn attempt(
        &mut self,
        scheduler: &mut Scheduler,
        purpose: &'static str,
        (experiment, retries): (&Experiment, Option<u8>),
        work: Work,
    ) -> Result<Evidence> {
        let engine =
            Engine::Saturate(Saturation { retries, abstraction: self.0, is_optional: true });
        let evidence = scheduler.attempt(purpose, experiment, engine, Some(work))?;
        self.0 = evidence.saturation.map_or(self.0, |result| result.abstraction);
        Ok(evidence)
    }
}

/// Decides the monotone requirements within the bounds of an experiment. Returns true if that has
/// failed only for lack of work.
///
/// With any restarts, the retries of requests are then raised as far as a little more work allows.
pub(super) fn search(
    scheduler: &mut Scheduler,
    experiment: &Experiment,
    work: Option<Work>,
) -> Result<bool> {
    let Saturator(abstraction) = Saturator::new(experiment);
    let engine = Engine::Saturate(Saturation { retries: Some(0), abstraction, is_optional: false });
    let mut evidence = scheduler.attempt("proof", experiment, engine, work)?;
    let (Some(first), spent) = (evidence.saturation, evidence.work) else { return Ok(false) };
    let is_endless = first.is_endless && experiment.question.bounds.has_any();
    evidence.notes.extend(is_endless.then_some(Note::EndlessClosure));
    scheduler.accept(evidence);
    // Where a request can be stored only once, any number of retries costs little.
    let more_retries = [
        (None, spent.times(2) + Work::seconds(0.25)),
        (Some(1), scaled(experiment, Work::seconds(3.0))),
        (Some(COUNT_MAX), Work::seconds(0.05)),
    ];
    let (mut saturator, mut best) = (Saturator(first.abstraction), first);
    for (retries, work) in more_retries {
        if best.holding == 0 || !best.limits_retries || !scheduler.ledger.is_clean() {
            break;
        }
        let next = saturator.attempt(scheduler, "more retries", (experiment, retries), work)?;
        let is_better = |result: &SaturationResult| result.holding != 0 || result.has_alarm;
        if let Some(result) = next.saturation.filter(is_better) {
            scheduler.replace_saturated(next);
            best = result;
        }
    }
    Ok(first.needs_more_work)
}
