//! The stages of a check in a model with clocks (decision 0081).
//!
//! The search with zones decides safety. It begins with few faults, because each kind multiplies
//! the states, and most bugs of a lease need none. Liveness is left to random runs.

use super::guided;
use super::scheduler::Scheduler;
use crate::engine::Engine;
use crate::error::Result;
use crate::evidence::{Evidence, Finding, OpenReason, Stop};
use crate::experiment::{Experiment, RAISED_MAX};
use crate::scope::Limit;
use crate::work::Work;

/// The work of a search that the verdict may rest on, unless the question has a budget.
const USUAL: Work = Work::seconds(20.0);

/// The searches that only try to lift or to raise a bound get this fraction of that work.
const SHARE: u64 = 8;

pub(super) fn check(scheduler: &mut Scheduler, asked: &Experiment) -> Result<()> {
    let work = asked.resources.time.map_or(USUAL, Work::of_proofs_within);
    let brief = work.divided_by(SHARE);
    let is_open = |limit| asked.scope.limits.named(limit).is_none();

    // A process that makes calls counts its boots, so any number of restarts is tried last.
    let counts_restarts =
        asked.has_restarts() && is_open(Limit::Restarts) && is_open(Limit::Crashes);
    let bounded =
        if counts_restarts { asked.with_limit(Limit::Restarts, 1)? } else { asked.clone() };

    let may_crash = asked.scope.lasting_crashes() > 0 || asked.has_restarts();
    if may_crash && is_open(Limit::Crashes) && is_open(Limit::Restarts) {
        let faultless = asked.with_limit(Limit::Crashes, 0)?;
        let evidence =
            scheduler.attempt("first search", &faultless, Engine::Clocks, Some(brief))?;
        if evidence.is_violated() {
            scheduler.accept(evidence);
            return Ok(());
        }
    }

    // Whoever gives a bound asks for the whole search within it.
    let limit = (!asked.is_bounded()).then_some(work);
    let mut evidence = scheduler.attempt("proof", &bounded, Engine::Clocks, limit)?;
    if counts_restarts && is_proof(&evidence) {
        let wider = scheduler.attempt("wider proof", asked, Engine::Clocks, Some(brief))?;
        if wider.is_violated() || is_proof(&wider) {
            evidence = wider;
        }
    } else if evidence.stopped == Some(Stop::States) && is_open(Limit::Timeouts) {
        evidence = raise_timeouts(scheduler, &bounded, brief)?.unwrap_or(evidence);
    }

    // Random runs would seldom hit a violation without slack, so their silence must not hide one
    // that lacks only its times. And they keep to no bounds.
    let mut findings = evidence.findings.iter().map(|(_, finding)| finding);
    let is_suspect =
        findings.any(|finding| matches!(finding, Finding::Open(OpenReason::NoRealTimes)));
    scheduler.accept(evidence);
    if !is_suspect && !asked.is_bounded() && scheduler.ledger.is_unproved() {
        guided::sample(scheduler, asked)?;
    }
    Ok(())
}

fn is_proof(evidence: &Evidence) -> bool {
    evidence.findings.iter().map(|(_, finding)| finding).any(Finding::holds)
}

/// Searches with more and more timeouts while the work lasts. Returns a counterexample, or else the
/// proof with the most timeouts.
fn raise_timeouts(
    scheduler: &mut Scheduler,
    experiment: &Experiment,
    mut work: Work,
) -> Result<Option<Evidence>> {
    let mut proof = None;
    for timeouts in 1..=RAISED_MAX {
        let bounded = experiment.with_limit(Limit::Timeouts, timeouts)?;
        let evidence = scheduler.attempt("bounded proof", &bounded, Engine::Clocks, Some(work))?;
        if evidence.is_violated() {
            return Ok(Some(evidence));
        }
        if !is_proof(&evidence) {
            break;
        }
        work = work.without(evidence.work);
        proof = Some(evidence);
    }
    Ok(proof)
}
