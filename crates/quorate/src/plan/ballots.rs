//! The strategy that proves the monotone requirements for any number of ballots (decision 0064).
//!
//! What stays bounded is the number of clients and the length of logs. Both begin small, and are
//! raised while the work is likely to last.

use super::bounds::with_proposers;
use super::scheduler::Scheduler;
use crate::ballot_certificate;
use crate::engine::{Engine, NetworkRunner};
use crate::error::Result;
use crate::evidence::Evidence;
use crate::experiment::Experiment;
use crate::judge::exceeded_bound;
use crate::note::Note;
use crate::question::{Bounds, Max};
use crate::work::Work;

/// The work of all searches together, if the question leaves the rounds open.
const USUAL_WORK: Work = Work::seconds(4.0);
/// The same if it asks for any number of rounds.
const ASKED_WORK: Work = Work::seconds(20.0);
/// A search with more inputs is tried only if so many times the work of the last one is left.
const LEAST_GROWTH: u64 = 4;
/// The same for a protocol with a log, whose entries tell the inputs apart.
const LEAST_GROWTH_OF_LOGS: u64 = 8;

/// The searches from small to large: how many processes get an input, and the most entries in a
/// log. `None` stands for all vectors of inputs.
const SIZES: [(Option<u16>, u16); 6] =
    [(Some(1), 1), (Some(2), 1), (Some(2), 2), (None, 2), (None, 3), (None, 4)];

/// Tries the proof, if the runs so far have asked for a ballot. If the question asks for any number
/// of rounds, a note says why there is none.
pub(super) fn prove(scheduler: &mut Scheduler, asked: &Experiment) -> Result<()> {
    let mut covered = scheduler.ledger.evidence.iter().filter_map(|one| one.covered.as_ref());
    let has_ballots = covered.any(|covered| covered.has_new_ballot());
    let obstacle = NetworkRunner::new(asked)?.ballot_obstacle().or((!has_ballots).then_some(
        "no handler asks for a ballot. A proof needs the opaque types Ballot or Epoch in place of \
         numbers",
    ));
    let obstacle = match obstacle {
        None => search(scheduler, asked)?,
        obstacle => obstacle,
    };
    if asked.question.has_any_rounds() && scheduler.ledger.is_clean() {
        let note = obstacle.map(|why| Note::NoBallotProof(asked.descriptor.ballots, why.into()));
        let written = ballot_certificate::write(asked, &scheduler.ledger.evidence)?;
        let notes = note.into_iter().chain(written).collect();
        scheduler.accept(Evidence { notes, ..Evidence::new(asked) });
    }
    Ok(())
}

/// Searches while the work lasts. Returns a clause if it has not even lasted for one search.
fn search(scheduler: &mut Scheduler, asked: &Experiment) -> Result<Option<&'static str>> {
    let is_asked = asked.question.has_any_rounds();
    let mut left = match asked.question.budget.budget {
        Some(time) => Work::seconds(time.as_secs_f64() * if is_asked { 0.7 } else { 0.3 }),
        None if is_asked => ASKED_WORK,
        None => USUAL_WORK,
    };
    let (mut last, mut has_log) = (None::<(Experiment, Work)>, true);
    for experiment in experiments(asked)? {
        if let Some((previous, work)) = &last {
            // A bound that the question gives must be reached, whatever it takes.
            let given = asked.question.bounds.max_entries;
            let is_needed = given > previous.question.bounds.max_entries && has_log;
            let growth = if has_log { LEAST_GROWTH_OF_LOGS } else { LEAST_GROWTH };
            if !has_log && previous.inputs == experiment.inputs {
                continue;
            } else if left < work.times(growth) && !is_needed {
                break;
            }
        }
        let purpose = if last.is_none() { "proof" } else { "wider proof" };
        let mut evidence = scheduler.attempt(purpose, &experiment, Engine::Ballots, Some(left))?;
        // The search covers any number of timeouts and restarts, whatever the question allows.
        if evidence.counterexamples().any(|(_, run)| exceeded_bound(asked, run).is_some()) {
            let why = "it has met a violation beyond the given bounds. Leave those out".into();
            let notes = vec![Note::NoBallotProof(asked.descriptor.ballots, why)];
            evidence = Evidence { notes, ..Evidence::new(asked) };
        }
        let Some(found) = evidence.search_findings() else {
            let is_out_of_work =
                last.is_none() && evidence.notes.is_empty() && evidence.stopped.is_none();
            for note in &mut evidence.notes {
                let Note::NoBallotProof(_, why) = note else { continue };
                if !is_asked {
                    *why = "ask with --rounds any to see what is in the way".into();
                }
                if last.is_some() {
                    *note = Note::NoWiderProof(std::mem::take(why));
                }
            }
            scheduler.accept(evidence);
            return Ok(is_out_of_work.then_some("it needs more work (raise it with --budget)"));
        };
        (left, has_log) = (left.without(evidence.work), found.cut_off.entries);
        last = Some((experiment, evidence.work));
        scheduler.replace_saturated(evidence);
        if !scheduler.ledger.is_clean() {
            break;
        }
    }
    Ok(None)
}

/// Returns the different experiments of the [`SIZES`] that the question allows.
fn experiments(asked: &Experiment) -> Result<Vec<Experiment>> {
    let (runner, given) = (NetworkRunner::new(asked)?, &asked.question.bounds);
    let mut question = asked.question.clone().rounds(Max::Any);
    if asked.question.has_any_rounds() && question.subject.require.is_empty() {
        question.subject.require = runner.monotone().into_iter().map(String::from).collect();
    }
    // The proof forgets what happened in a ballot at its end, so it cannot count votes. Their
    // outputs would also tie a proposer to the acceptor beside it, which the proof must keep apart.
    if runner.required.iter().any(|required| asked.is_auxiliary(required.name)) {
        let provable = runner.monotone().into_iter().filter(|name| !asked.is_auxiliary(name));
        question.subject.require = provable.map(String::from).collect();
    }
    let restarts = asked.model().is_some_and(|model| model.restarts).then_some(Max::Any);
    question.bounds = Bounds {
        max_timeouts: given.max_timeouts.or(Some(Max::Any)),
        max_crashes: given.max_crashes.or(restarts),
        max_restarts: given.max_restarts.or(restarts),
        ..given.clone()
    };
    for (key, value) in asked.descriptor.ballot_settings {
        question.subject.set.entry((*key).into()).or_insert((*value).into());
    }
    let mut all = Vec::<Experiment>::new();
    // With one proposal, all that decide once agree anyway.
    for (proposers, usual) in SIZES.into_iter().skip(runner.decides_once().into()) {
        let mut sized = with_proposers(asked, question.clone(), proposers)?;
        let entries =
            given.max_entries.map_or(usual, |most| if usual == 1 { most.min(1) } else { most });
        sized.bounds.max_entries = Some(entries);
        if all.iter().all(|known| known.question != sized) {
            all.push(asked.with(sized)?);
            all.last_mut().into_iter().for_each(|new| new.unclaimed = asked.unclaimed);
        }
    }
    Ok(all)
}
