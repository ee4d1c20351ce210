//! The strategy that proves the monotone requirements where a question gives no bounds. It begins
//! with small bounds, and raises them one at a time while its work lasts: iterative deepening.

use std::collections::VecDeque;

use quorate_kernel::any::is_no_panic;
use quorate_kernel::{Faults, ProofBounds};

use super::bounds::{with_one_parameter_changed, within};
use super::saturated::{COUNT_MAX, Saturator};
use super::scheduler::Scheduler;
use crate::coverage::Covered;
use crate::engine::NetworkRunner;
use crate::error::Result;
use crate::evidence::{Evidence, SaturationResult};
use crate::experiment::Experiment;
use crate::judge::are_proved;
use crate::note::Note;
use crate::question::Question;
use crate::work::Work;

/// The work of all searches together, without a budget.
const USUAL_WORK: Work = Work::seconds(4.0);
/// The work that no raise may use. Most raises fail, so it is kept for the first proof alone.
const RESERVE: Work = Work::seconds(1.5);
/// A raised bound is tried only if so many times the work of the last proof is left.
const LEAST_GROWTH: u64 = 2;
/// The work that an attempt counts for at least.
const LEAST_WORK: Work = Work::seconds(0.005);
/// The work of a search that only looks for errors.
const SIDE_WORK: Work = Work::seconds(0.4);
/// The work of a search that only tells whether a raise lets idle code run.
const PROBE_WORK: Work = Work::seconds(0.08);

/// Raises one bound of a proof, or returns `None` if that bound has ended no run.
type Raise = fn(ProofBounds, &SaturationResult) -> Option<ProofBounds>;

/// The ways to raise a bound, the largest steps first. They take turns, each until it has failed
/// once.
const RAISES: [Raise; 11] = [
    |old, _| Some(ProofBounds { restarts: None, ..old }),
    |old, _| Some(ProofBounds { lies: None, ..old }),
    |old, _| Some(ProofBounds { any_traitor: true, ..old }),
    |old, found| found.limits_retries.then_some(ProofBounds { retries: None, ..old }),
    |old, _| Some(ProofBounds { proposers: None, ..old }),
    |old, found| found.cut_off.timers.then_some(ProofBounds { timeouts: None, ..old }),
    |old, found| {
        let timeouts = Some(one_more(old.timeouts?)?);
        found.cut_off.timers.then_some(ProofBounds { timeouts, ..old })
    },
    |old, found| {
        let rounds = one_more(old.rounds.try_into().ok()?)?.into();
        found.cut_off.rounds.then_some(ProofBounds { rounds, ..old })
    },
    |old, found| {
        let retries = Some(one_more(old.retries?)?);
        found.limits_retries.then_some(ProofBounds { retries, ..old })
    },
    |old, _| Some(ProofBounds { restarts: Some(one_more(old.restarts?)?), ..old }),
    |old, _| Some(ProofBounds { proposers: Some(old.proposers?.checked_add(1)?), ..old }),
];

/// Bounds for errors that need more leaders, or more restarts, than a proof may reach.
const OTHER_BOUNDS: [ProofBounds; 2] = [
    ProofBounds { rounds: 3, timeouts: Some(2), ..ProofBounds::RECOVERING },
    ProofBounds { restarts: Some(2), proposers: Some(1), ..ProofBounds::USUAL },
];

fn one_more(count: u8) -> Option<u8> {
    (count < COUNT_MAX).then(|| count + 1)
}

/// The largest bounds within which some requirements are proved.
#[derive(Clone)]
struct Proof {
    bounds: ProofBounds,
    result: SaturationResult,
    /// The requirements that hold and were tested: bit k stands for requirement k.
    proved: u64,
    covered: Covered,
}

impl Proof {
    /// Returns true if the runs of some evidence have exercised what those of the proof have not.
    fn is_exceeded_by(&self, other: &Evidence) -> bool {
        other.covered.as_ref().is_some_and(|covered| covered.exceeds(&self.covered))
    }
}

/// The searches of one question, from the first proof on.
pub(super) struct Deepening<'d> {
    asked: &'d Experiment,
    saturator: Saturator,
    work_left: Work,
    best: Option<Proof>,
}

/// Proves the monotone requirements within small bounds. If that succeeds, the result can widen
/// them.
pub(super) fn prove<'d>(
    scheduler: &mut Scheduler,
    asked: &'d Experiment,
) -> Result<Option<Deepening<'d>>> {
    let runner = NetworkRunner::new(asked)?;
    let mut wanted = runner.monotone();
    // The proof for all ballots leaves out the requirements on votes. Unless they are named, they
    // are not worth a second, bounded proof: the verdict says that they were only tested.
    let has_ballot_proof =
        scheduler.ledger.evidence.iter().any(|evidence| evidence.ballots().is_some());
    if has_ballot_proof && asked.question.subject.require.is_empty() {
        wanted.retain(|name| !asked.is_auxiliary(name));
    }
    if are_proved(asked, &scheduler.ledger.evidence, &wanted) {
        return Ok(None);
    }
    let budget = asked.question.budget.budget.map(|time| time.as_secs_f64().min(1e6));
    let work_left =
        budget.map_or(USUAL_WORK, |budget| Work::seconds((0.4 * budget).min(1.0 + 0.3 * budget)));
    let mut deepening =
        Deepening { asked, saturator: Saturator::new(asked), work_left, best: None };
    // With one proposal, all that decide once agree anyway.
    let fewest_proposers = if runner.decides_once() { 2 } else { 1 };
    let own = asked.descriptor.proof;
    let smaller = Vec::from_iter((fewest_proposers..=2).rev().map(|count| ProofBounds {
        proposers: Some(count),
        settings: own.settings,
        ..ProofBounds::USUAL
    }));
    match own == ProofBounds::USUAL {
        true => deepening.undeclared_proof(scheduler, &smaller)?,
        false => deepening.declared_proof(scheduler, &smaller)?,
    }
    Ok(deepening.best.is_some().then_some(deepening))
}

impl Deepening<'_> {
    /// Looks for errors within other bounds, and then raises those of the proof.
    pub(super) fn widen(mut self, scheduler: &mut Scheduler) -> Result<()> {
        self.look_for_errors(scheduler)?;
        let wider = self.exercise_idle_code(scheduler)?;
        self.raise(scheduler)?;
        let is_wanted = |wider: &Evidence| {
            scheduler.ledger.is_clean()
                && self.best.as_ref().is_some_and(|best| best.is_exceeded_by(wider))
        };
        if let Some(wider) = wider.filter(is_wanted) {
            let notes = vec![Note::IdleCode(Box::new(wider.experiment.explicit()))];
            scheduler.accept(Evidence { notes, ..Evidence::new(self.asked) });
        }
        Ok(())
    }

    fn may_go_on(&self, scheduler: &Scheduler) -> bool {
        scheduler.ledger.is_clean() && !self.asked.is_time_up()
    }

    /// Returns true if the best search so far has tested some requirement.
    fn has_proof(&self) -> bool {
        self.best.as_ref().is_some_and(|best| best.proved != 0)
    }

    /// Tries the bounds that the protocol declares, and then smaller ones. Those bounds are known
    /// to fit in its usual group, so they get most of the work.
    fn declared_proof(&mut self, scheduler: &mut Scheduler, smaller: &[ProofBounds]) -> Result<()> {
        let own = self.asked.descriptor.proof;
        for bounds in [&own].into_iter().chain(smaller.iter().filter(|bounds| **bounds != own)) {
            let work = self.work_left.without(self.work_left.divided_by(8));
            self.attempt(scheduler, "proof", *bounds, work)?;
            if self.has_proof() || !self.may_go_on(scheduler) {
                break;
            }
        }
        Ok(())
    }

    /// Tries smaller bounds before the usual ones, for which nobody knows whether they fit. So a
    /// protocol that is too large for those still gets a proof, and gets it early.
    fn undeclared_proof(
        &mut self,
        scheduler: &mut Scheduler,
        smaller: &[ProofBounds],
    ) -> Result<()> {
        let (all, usual) = (self.work_left, self.question(ProofBounds::USUAL));
        if self.question(smaller[0]) != usual {
            self.attempt(scheduler, "proof", smaller[0], all.divided_by(2))?;
        }
        // The usual bounds need more work than the smaller ones, so they cannot fit if those do
        // not.
        if self.work_left > all.divided_by(2) && self.may_go_on(scheduler) {
            self.work_left = all;
            self.attempt(scheduler, "proof", ProofBounds::USUAL, all.divided_by(2))?;
        }
        for bounds in &smaller[1..] {
            if !self.has_proof() && self.may_go_on(scheduler) {
                self.attempt(scheduler, "proof", *bounds, self.work_left.divided_by(2))?;
            }
        }
        Ok(())
    }

    /// Returns the question within some bounds, unless the protocol refuses it.
    fn question(&self, bounds: ProofBounds) -> Option<Question> {
        within(self.asked, bounds).map(|experiment| experiment.question)
    }

    /// Makes brief searches that only look for errors: within other bounds, and with one parameter
    /// changed. They get half of the work that is left.
    fn look_for_errors(&mut self, scheduler: &mut Scheduler) -> Result<()> {
        let asked = self.asked;
        let each = SIDE_WORK.max(self.work_left.divided_by(16));
        // The closures of processes that tally lies leave a brief search no depth.
        let count = self.work_left.divided_by(2).count_of(each) as usize;
        let count = if asked.faults == Faults::Byzantine { 0 } else { count };
        let others = OTHER_BOUNDS.into_iter().filter_map(|bounds| within(asked, bounds));
        for other in others.chain(with_one_parameter_changed(asked)).take(count) {
            if !self.may_go_on(scheduler) || NetworkRunner::new(&other).is_err() {
                continue;
            }
            let mut saturator = self.saturator;
            let evidence = saturator.attempt(scheduler, "other bounds", (&other, Some(0)), each)?;
            self.work_left = self.work_left.without(evidence.work.max(LEAST_WORK));
            if evidence.counterexamples().any(|(required, _)| required.promised) {
                self.accept_violation(scheduler, evidence);
            }
        }
        Ok(())
    }

    /// Returns the bounds of a proof after a raise, if they allow more runs.
    fn raised(&self, proof: &Proof, raise: Raise) -> Option<ProofBounds> {
        raise(proof.bounds, &proof.result).filter(|raised| {
            self.question(*raised).is_some_and(|next| {
                Some(next) != self.question(proof.bounds) || raised.retries != proof.bounds.retries
            })
        })
    }

    /// If other runs have exercised something that the proof has not, finds the smallest raise with
    /// which a brief search does too, and tries it first. Returns that search if its bounds are too
    /// large for a proof.
    fn exercise_idle_code(&mut self, scheduler: &mut Scheduler) -> Result<Option<Evidence>> {
        let mut raises = RAISES.into_iter().rev();
        while let (Some(raise), Some(proof)) = (raises.next(), self.best.clone()) {
            let is_idle = scheduler.ledger.evidence.iter().any(|one| proof.is_exceeded_by(one));
            if !is_idle || self.work_left <= PROBE_WORK || !self.may_go_on(scheduler) {
                break;
            }
            let Some(raised) = self.raised(&proof, raise) else { continue };
            let probe = self.search(scheduler, "idle code", raised, PROBE_WORK)?;
            let Some(probe) = probe.filter(|one| proof.is_exceeded_by(one) || one.is_violated())
            else {
                continue;
            };
            let left = self.work_left.without(RESERVE);
            let is_proved = if probe.findings.is_empty() {
                left > proof.result.work.times(LEAST_GROWTH)
                    && self.attempt(scheduler, "wider proof", raised, left)?
            } else {
                self.accept(scheduler, raised, probe.clone())
            };
            if !is_proved {
                return Ok(Some(probe));
            }
            raises = RAISES.into_iter().rev();
        }
        Ok(None)
    }

    /// Raises the bounds of a proof while that is likely to succeed with the work that is left.
    fn raise(&mut self, scheduler: &mut Scheduler) -> Result<()> {
        // A raise that changes nothing now is idle until another one has succeeded.
        let (mut raises, mut idle) = (VecDeque::from(RAISES), Vec::new());
        while let (Some(raise), Some(proof)) = (raises.pop_front(), self.best.clone()) {
            let (left, last) = (self.work_left.without(RESERVE), proof.result.work);
            if left <= last.times(LEAST_GROWTH) || !self.may_go_on(scheduler) {
                break;
            }
            let Some(raised) = self.raised(&proof, raise) else {
                idle.push(raise);
                continue;
            };
            let work = left.divided_by(3).max(last.times(4)).min(left);
            if self.attempt(scheduler, "wider proof", raised, work)? {
                raises.extend(idle.drain(..).chain([raise]));
            }
        }
        Ok(())
    }

    /// Searches within some bounds, and returns true if that gives a new best proof.
    fn attempt(
        &mut self,
        scheduler: &mut Scheduler,
        purpose: &'static str,
        bounds: ProofBounds,
        work: Work,
    ) -> Result<bool> {
        let evidence = self.search(scheduler, purpose, bounds, work)?;
        Ok(evidence.is_some_and(|evidence| self.accept(scheduler, bounds, evidence)))
    }

    /// Searches within some bounds, unless the protocol refuses them.
    fn search(
        &mut self,
        scheduler: &mut Scheduler,
        purpose: &'static str,
        bounds: ProofBounds,
        work: Work,
    ) -> Result<Option<Evidence>> {
        let is_valid = |experiment: &Experiment| NetworkRunner::new(experiment).is_ok();
        let Some(experiment) = within(self.asked, bounds).filter(is_valid) else { return Ok(None) };
        let mut evidence =
            self.saturator.attempt(scheduler, purpose, (&experiment, bounds.retries), work)?;
        // The note `RoundsUnreached` is meant for a bound that the user has given in vain.
        evidence.notes.retain(|note| !matches!(note, Note::RoundsUnreached));
        self.work_left = self.work_left.without(evidence.work.max(LEAST_WORK));
        Ok(Some(evidence))
    }

    /// Puts a search in the place of the best proof, if it proves no less or has a violation.
    /// Returns true for a proof. One that has tested nothing is kept only to be raised.
    fn accept(&mut self, scheduler: &mut Scheduler, bounds: ProofBounds, found: Evidence) -> bool {
        let Some(result) = found.saturation else { return false };
        if found.is_violated() {
            self.accept_violation(scheduler, found);
            return false;
        }
        let named = NetworkRunner::new(&found.experiment)
            .map_or(0, |runner| runner.mask(|required| !is_no_panic(required.name)));
        let proved = result.holding & result.tested & named;
        let proves_less = self.best.as_ref().is_some_and(|best| best.proved & !proved != 0);
        if result.holding & named == 0 || proves_less {
            return false;
        }
        let covered = found.covered.clone().unwrap_or_default();
        self.best = Some(Proof { bounds, result, proved, covered });
        if proved != 0 {
            scheduler.replace_saturated(found);
        }
        true
    }

    /// Accepts a violation, with a note if it has other parameters than were asked for.
    fn accept_violation(&mut self, scheduler: &mut Scheduler, mut evidence: Evidence) {
        let mut question = self.asked.question.bare();
        question.subject.set.clone_from(&evidence.experiment.question.subject.set);
        let is_varied = question.subject.set != self.asked.question.subject.set;
        evidence.notes.extend(is_varied.then(|| Note::Variation(Box::new(question))));
        scheduler.replace_saturated(evidence);
    }
}
