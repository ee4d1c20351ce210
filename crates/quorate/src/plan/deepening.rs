//! The stages that prove the monotone requirements where a question gives no bounds. They begin
//! with small bounds, and widen the scope step by step while the work lasts: iterative deepening.
//!
//! The ledger keeps only the widest proof. A search that runs out of work says nothing, so a failed
//! step costs work and never a proof.
//!
//! Terms:
//!
//! - The *saturated* search decides only the *monotone* requirements, which stay violated once they
//!   are. It keeps every sent message deliverable for ever, so it has the runs of links that lose,
//!   duplicate and reorder.
//! - An *alarm* is a violation among the abstract states of a saturated search, which no real run
//!   may have. A *widened* search forgets volatile state, and so has fewer states and more alarms.
//! - A *ballot* is a numbered attempt to lead, such as a term of Raft. The *search by ballots* is a
//!   saturated search that proves safety for any number of them. `Task::AllBallots` asks for that
//!   proof.
//! - *Auxiliary* outputs only tell the requirements of a step inside the protocol, such as a vote.
//!   `is_auxiliary` is true for a requirement that reads them.
//! - The *ledger* holds the evidence (the results) of a question's jobs so far. It is *clean* if
//!   nothing is violated and the user has not interrupted.
//! - The scheduler's `run` does a job and gives its evidence to the ledger. `attempt` leaves the
//!   evidence to the caller, and it counts only after `accept`.
//! - `replace_saturated` accepts evidence in place of the latest saturated search of its kind (by
//!   ballots, or not).
//! - *Work* is computation that is counted and not timed, so a job ends at the same point on any
//!   machine. The *budget* is the user's limit on real time.
//! - A *variation* is the question with another group, model or parameter for which the protocol
//!   also claims to be correct. Its counterexample counts, and its proof does not. `has_variations`
//!   is true for a check that names no particular system, and so tries them.
//! - A requirement is *claimed* if the protocol says that it holds in some model, and *promised* if
//!   it says so for the model of the question.
//! - A requirement is *vacuous*, or not *tested*, if no run had anything that could have violated
//!   it.
//! - *Coverage* records which code and which events the runs have exercised.
//! - A search *settles* a requirement if it proves it for all that the question asks. A proof
//!   *within bounds* has bounds that the plan has chosen.
//! - A protocol *decides once* if each process outputs a single decision, and no log.
//! - A *traitor* is a Byzantine process, and a *lie* is a message that it sends in place of the
//!   honest one.
//! - A *proposer* is a process that gets an input.

use std::collections::VecDeque;

use quorate_catalogue::coverage::Covered;
use quorate_kernel::any::is_no_panic;
use quorate_kernel::{Faults, ProofBounds};

use super::bounds::{inputs_of_proposers, with_one_parameter_changed, within};
use super::saturated::Saturator;
use super::scheduler::Scheduler;
use crate::engine::NetworkRunner;
use crate::error::Result;
use crate::evidence::{Evidence, Finding, SaturationResult};
use crate::experiment::{Experiment, Widening};
use crate::judge::is_settled;
use crate::note::Note;
use crate::scope::Limit;
use crate::work::Work;

/// The work of all searches together, without a budget.
const USUAL_WORK: Work = Work::seconds(4.0);
/// The work that no wider search may use. Most of them fail, so it is kept for the first proof.
const RESERVE: Work = Work::seconds(1.5);
/// A wider search is tried only if so many times the work of the last proof is left.
const LEAST_GROWTH: u64 = 2;
/// The work that an attempt counts for at least.
const LEAST_WORK: Work = Work::seconds(0.005);
/// The work of a search that only looks for bugs.
const SIDE_WORK: Work = Work::seconds(0.4);
/// The work of a search that only tells whether a step exercises more code.
const PROBE_WORK: Work = Work::seconds(0.08);

/// A way to widen a proof.
#[derive(Clone, Copy)]
enum Step {
    /// Allows any number of something.
    Lift(Limit),
    /// Allows one more.
    Raise(Limit),
    AnyTraitor,
    AnyInputs,
    OneMoreProposer,
}

/// The steps, the largest first. They take turns, each until it has failed once.
const STEPS: [Step; 11] = [
    Step::Lift(Limit::Restarts),
    Step::Lift(Limit::Lies),
    Step::AnyTraitor,
    Step::Lift(Limit::Retries),
    Step::AnyInputs,
    Step::Lift(Limit::Timeouts),
    Step::Raise(Limit::Timeouts),
    Step::Raise(Limit::Rounds),
    Step::Raise(Limit::Retries),
    Step::Raise(Limit::Restarts),
    Step::OneMoreProposer,
];

/// Bounds for bugs that need more leaders, or more restarts, than a proof may reach.
const OTHER_BOUNDS: [ProofBounds; 2] = [
    ProofBounds { rounds: 3, timeouts: Some(2), ..ProofBounds::RECOVERING },
    ProofBounds { restarts: Some(2), proposers: Some(1), ..ProofBounds::USUAL },
];

/// An experiment that a proof is tried for.
#[derive(Clone)]
struct Candidate {
    experiment: Experiment,
    /// How many processes were given an input, or `None` for every vector of inputs.
    proposers: Option<u16>,
}

/// The widest scope in which some requirements are proved.
#[derive(Clone)]
struct Proof {
    candidate: Candidate,
    result: SaturationResult,
    /// The requirements that hold and were tested: bit k stands for requirement k.
    proved: u64,
    coverage: Covered,
}

impl Proof {
    /// Returns true if the runs of some evidence have exercised code that those of the proof have
    /// not.
    fn is_exceeded_by(&self, evidence: &Evidence) -> bool {
        evidence.covered.as_ref().is_some_and(|coverage| coverage.exceeds(&self.coverage))
    }

    /// Returns false if a limit has ended no run of the proof, so that a higher one changes
    /// nothing.
    fn is_limited_by(&self, limit: Limit) -> bool {
        match limit {
            Limit::Timeouts => self.result.cut_off.timers,
            Limit::Rounds => self.result.cut_off.rounds,
            Limit::Retries => self.result.limits_retries,
            _ => true,
        }
    }
}

/// The searches of one question, from the first proof on.
pub(super) struct Deepening<'d> {
    asked: &'d Experiment,
    /// The requirements for whose sake the searches are made.
    wanted: Vec<&'static str>,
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
    let evidence = &scheduler.ledger.evidence;
    let mut wanted = runner.monotone();
    // The proof for all ballots leaves out the requirements on votes. Unless they are named, they
    // are not worth a second, bounded proof: the verdict says that they were only tested.
    let has_ballot_proof = evidence.iter().any(|found| found.ballots().is_some());
    if has_ballot_proof && asked.question.subject.require.is_empty() {
        wanted.retain(|name| !asked.is_auxiliary(name));
    }
    if wanted.iter().all(|name| is_settled(asked, evidence, name)) {
        return Ok(None);
    }

    let work_left = asked.resources.time.map_or(USUAL_WORK, Work::of_proofs_within);
    let saturator = Saturator::new(asked);
    let mut deepening = Deepening { asked, wanted, saturator, work_left, best: None };

    // With one proposal, all processes that decide once agree anyway.
    let declared = asked.descriptor.proof;
    let proposer_counts: &[u16] = if runner.decides_once() { &[2] } else { &[2, 1] };
    let smaller = Vec::from_iter(proposer_counts.iter().map(|count| ProofBounds {
        proposers: Some(*count),
        settings: declared.settings,
        ..ProofBounds::USUAL
    }));
    if declared == ProofBounds::USUAL {
        deepening.undeclared_proof(scheduler, &smaller)?;
    } else {
        deepening.declared_proof(scheduler, &smaller)?;
    }
    Ok((deepening.best.is_some() || has_ballot_proof).then_some(deepening))
}

impl Deepening<'_> {
    /// Looks for bugs within other bounds, and then widens the scope of the proof.
    pub(super) fn widen(mut self, scheduler: &mut Scheduler) -> Result<()> {
        self.look_for_bugs(scheduler)?;
        // A step that exercises more code is worth more than one that only adds states.
        let too_large = self.exercise_idle_code(scheduler)?;
        self.take_steps(scheduler)?;

        // If the proof still misses that code, tell the user which longer check would cover it.
        if let Some(wider) = too_large
            && scheduler.ledger.is_clean()
            && self.best.as_ref().is_some_and(|best| best.is_exceeded_by(&wider))
        {
            let note = Note::IdleCode(Box::new(wider.experiment.explicit()));
            scheduler.accept(Evidence::of_note(self.asked, note));
        }
        Ok(())
    }

    /// Returns true if nothing is violated or interrupted, and the budget is not spent.
    fn may_go_on(&self, scheduler: &Scheduler) -> bool {
        scheduler.ledger.is_clean() && !self.asked.is_time_up()
    }

    /// Returns true if the proof for all ballots has every run of an experiment, so that searching
    /// it could find nothing new.
    fn is_covered(&self, scheduler: &Scheduler, experiment: &Experiment) -> bool {
        let mut proofs = scheduler.ledger.evidence.iter().filter(|found| found.ballots().is_some());
        proofs.any(|proof| {
            self.wanted.iter().all(|name| {
                let covered = proof.finding(name).and_then(Finding::covered_scope);
                covered.is_some_and(|covered| covered.covers(&experiment.scope))
            })
        })
    }

    /// Returns true if the best search so far has tested some requirement.
    fn has_proof(&self) -> bool {
        self.best.as_ref().is_some_and(|best| best.proved != 0)
    }

    /// Tries the bounds that the protocol declares, and then smaller ones. Those bounds are known
    /// to fit in its usual group, so they get most of the work.
    fn declared_proof(&mut self, scheduler: &mut Scheduler, smaller: &[ProofBounds]) -> Result<()> {
        let declared = self.asked.descriptor.proof;
        let fallbacks = smaller.iter().copied().filter(|bounds| *bounds != declared);

        for bounds in [declared].into_iter().chain(fallbacks) {
            let work = self.work_left.without(self.work_left.divided_by(8));
            self.first_attempt(scheduler, bounds, work)?;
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
        let total = self.work_left;
        let half = total.divided_by(2);
        let scope = |bounds| within(self.asked, bounds).map(|experiment| experiment.scope);
        if scope(smaller[0]) != scope(ProofBounds::USUAL) {
            self.first_attempt(scheduler, smaller[0], half)?;
        }

        // The usual bounds need more work than the smaller ones, so they cannot fit if those have
        // used up their half.
        if self.work_left > half && self.may_go_on(scheduler) {
            self.work_left = total;
            self.first_attempt(scheduler, ProofBounds::USUAL, half)?;
        }

        for bounds in &smaller[1..] {
            if !self.has_proof() && self.may_go_on(scheduler) {
                self.first_attempt(scheduler, *bounds, self.work_left.divided_by(2))?;
            }
        }
        Ok(())
    }

    /// Tries a proof within some bounds, unless the protocol refuses them or they are covered.
    fn first_attempt(
        &mut self,
        scheduler: &mut Scheduler,
        bounds: ProofBounds,
        work: Work,
    ) -> Result<()> {
        if let Some(experiment) = within(self.asked, bounds)
            && !self.is_covered(scheduler, &experiment)
        {
            let candidate = Candidate { experiment, proposers: bounds.proposers };
            self.attempt(scheduler, "proof", &candidate, work)?;
        }
        Ok(())
    }

    /// Makes brief searches that only look for bugs: within other bounds, and with one parameter
    /// changed. They get half of the work that is left.
    fn look_for_bugs(&mut self, scheduler: &mut Scheduler) -> Result<()> {
        // A process that tallies lies has so many local states that a brief search gets no depth.
        let asked = self.asked;
        if asked.faults == Faults::Byzantine {
            return Ok(());
        }

        let work = SIDE_WORK.max(self.work_left.divided_by(16));
        let count = self.work_left.divided_by(2).count_of(work) as usize;
        let other_bounds = OTHER_BOUNDS.into_iter().filter_map(|bounds| within(asked, bounds));
        for experiment in other_bounds.chain(with_one_parameter_changed(asked)).take(count) {
            if !self.may_go_on(scheduler)
                || self.is_covered(scheduler, &experiment)
                || NetworkRunner::new(&experiment).is_err()
            {
                continue;
            }

            // What another setting needs of the abstraction says nothing about the proof.
            let mut saturator = self.saturator;
            let evidence = saturator.attempt(scheduler, "other bounds", &experiment, work)?;
            self.work_left = self.work_left.without(evidence.work.max(LEAST_WORK));
            // In another setting, the protocol may not claim every requirement.
            if evidence.counterexamples().any(|(required, _)| required.promised) {
                self.accept_violation(scheduler, evidence);
            }
        }
        Ok(())
    }

    /// Returns what a proof becomes by one step, if that adds runs. `Experiment::widen` returns
    /// `None` if the step is impossible, or if the old scope covers the new one.
    fn widened(&self, proof: &Proof, step: Step) -> Option<Candidate> {
        let asked = self.asked;
        let mut proposers = proof.candidate.proposers;
        let widening = match step {
            Step::Lift(limit) | Step::Raise(limit) if !proof.is_limited_by(limit) => return None,
            Step::Lift(limit) => Widening::Lift(limit),
            Step::Raise(limit) => Widening::Raise(limit),
            // The question or the protocol may have chosen the traitor.
            Step::AnyTraitor
                if !asked.traitors.is_empty() || asked.descriptor.search.only_last_is_byzantine =>
            {
                return None;
            }
            Step::AnyTraitor => Widening::AnyTraitor,
            Step::AnyInputs => {
                proposers = None;
                Widening::Inputs(inputs_of_proposers(asked, proposers).ok()?)
            }
            Step::OneMoreProposer => {
                proposers = Some(proposers?.checked_add(1)?);
                Widening::Inputs(inputs_of_proposers(asked, proposers).ok()?)
            }
        };
        Some(Candidate { experiment: proof.candidate.experiment.widen(&widening)?, proposers })
    }

    /// If other runs have exercised code that the proof has not, finds the smallest step after
    /// which a brief search does too, and takes that step first. Returns that brief search if the
    /// step gave no proof, because it found a violation or its scope is too large. The evidence of
    /// every search is in the ledger in any case, so no violation is lost.
    fn exercise_idle_code(&mut self, scheduler: &mut Scheduler) -> Result<Option<Evidence>> {
        let mut steps = STEPS.into_iter().rev();
        while let Some(step) = steps.next()
            && let Some(proof) = self.best.clone()
        {
            let misses_code =
                scheduler.ledger.evidence.iter().any(|evidence| proof.is_exceeded_by(evidence));
            if !misses_code || self.work_left <= PROBE_WORK || !self.may_go_on(scheduler) {
                break;
            }

            let Some(wider) = self.widened(&proof, step) else { continue };
            let Some(probe) = self.search(scheduler, "idle code", &wider, PROBE_WORK)? else {
                continue;
            };
            if !proof.is_exceeded_by(&probe) && !probe.is_violated() {
                continue;
            }

            // A finished probe states a result for each requirement, its findings. It then is the
            // proof itself. An unfinished one must be repeated with more work.
            let work = self.work_left.without(RESERVE);
            let is_proved = if !probe.findings.is_empty() {
                self.accept(scheduler, &wider, probe.clone())
            } else if work > proof.result.work.times(LEAST_GROWTH) {
                self.attempt(scheduler, "wider proof", &wider, work)?
            } else {
                false
            };
            if !is_proved {
                return Ok(Some(probe));
            }
            steps = STEPS.into_iter().rev();
        }
        Ok(None)
    }

    /// Widens the proof while that is likely to succeed with the work that is left.
    fn take_steps(&mut self, scheduler: &mut Scheduler) -> Result<()> {
        let mut queue = VecDeque::from(STEPS);
        // A step that adds no run now may do so after another step has succeeded.
        let mut postponed = Vec::new();

        while let Some(step) = queue.pop_front()
            && let Some(proof) = self.best.clone()
        {
            let available = self.work_left.without(RESERVE);
            let last_work = proof.result.work;
            if available <= last_work.times(LEAST_GROWTH) || !self.may_go_on(scheduler) {
                break;
            }
            let Some(wider) = self.widened(&proof, step) else {
                postponed.push(step);
                continue;
            };

            // One failure may not use up the work of the smaller steps that follow.
            let work = available.divided_by(3).max(last_work.times(4)).min(available);
            if self.attempt(scheduler, "wider proof", &wider, work)? {
                queue.extend(postponed.drain(..));
                queue.push_back(step);
            }
        }
        Ok(())
    }

    /// Searches a candidate, and returns true if that gives a new best proof.
    fn attempt(
        &mut self,
        scheduler: &mut Scheduler,
        purpose: &'static str,
        candidate: &Candidate,
        work: Work,
    ) -> Result<bool> {
        match self.search(scheduler, purpose, candidate, work)? {
            Some(evidence) => Ok(self.accept(scheduler, candidate, evidence)),
            None => Ok(false),
        }
    }

    /// Searches a candidate, unless the protocol refuses it.
    fn search(
        &mut self,
        scheduler: &mut Scheduler,
        purpose: &'static str,
        candidate: &Candidate,
        work: Work,
    ) -> Result<Option<Evidence>> {
        if NetworkRunner::new(&candidate.experiment).is_err() {
            return Ok(None);
        }

        let mut evidence =
            self.saturator.attempt(scheduler, purpose, &candidate.experiment, work)?;
        // This note is meant for a bound that the user has given in vain.
        evidence.notes.retain(|note| !matches!(note, Note::RoundsUnreached));
        self.work_left = self.work_left.without(evidence.work.max(LEAST_WORK));
        Ok(Some(evidence))
    }

    /// Puts a search in the place of the best proof, if it proves no less or has a violation.
    /// Returns true if it is the new best proof.
    fn accept(
        &mut self,
        scheduler: &mut Scheduler,
        candidate: &Candidate,
        found: Evidence,
    ) -> bool {
        let Some(result) = found.saturation else { return false };
        if found.is_violated() {
            self.accept_violation(scheduler, found);
            return false;
        }

        // A wider search may have a false alarm, and must not replace the proof of that
        // requirement.
        let judged = NetworkRunner::new(&found.experiment)
            .map_or(0, |runner| runner.mask(|required| !is_no_panic(required.name)));
        let proved = result.holding & result.tested & judged;
        let proves_less = self.best.as_ref().is_some_and(|best| best.proved & !proved != 0);
        if result.holding & judged == 0 || proves_less {
            return false;
        }

        let coverage = found.covered.clone().unwrap_or_default();
        self.best = Some(Proof { candidate: candidate.clone(), result, proved, coverage });
        // A search that has tested nothing is no proof, but a wider one may be.
        if proved != 0 {
            scheduler.replace_saturated(found);
        }
        true
    }

    /// Accepts a violation. If it has other parameters than were asked for, it is of a variation.
    fn accept_violation(&mut self, scheduler: &mut Scheduler, mut evidence: Evidence) {
        let settings = &evidence.experiment.question.subject.set;
        if *settings != self.asked.question.subject.set {
            let mut variation = self.asked.question.bare();
            variation.subject.set.clone_from(settings);
            evidence.is_variation = true;
            evidence.notes.push(Note::Variation(Box::new(variation)));
        }
        scheduler.replace_saturated(evidence);
    }
}
