//! The stage that proves the monotone requirements for any number of ballots (decision 0064).
//!
//! What stays bounded is the number of clients and the length of logs. Both begin small, and are
//! raised while the work is likely to last. Each proof replaces the one before it, which it covers.
//!
//! Terms:
//!
//! - The *saturated* search decides only the *monotone* requirements, which stay violated once they
//!   are. It keeps every sent message deliverable for ever, so it has the runs of links that lose,
//!   duplicate and reorder.
//! - A *ballot* is a numbered attempt to lead, such as a term of Raft. The *search by ballots* is a
//!   saturated search that proves safety for any number of them. `Task::AllBallots` asks for that
//!   proof.
//! - An *obstacle* is a reason why the search by ballots gives neither a proof nor a real run, such
//!   as a handler that does more with ballots than copy and compare them.
//! - *Auxiliary* outputs only tell the requirements of a step inside the protocol, such as a vote.
//!   `is_auxiliary` is true for a requirement that reads them.
//! - A protocol *decides once* if each process outputs a single decision, and no log.
//! - The *ledger* holds the evidence (the results) of a question's jobs so far. It is *clean* if
//!   nothing is violated and the user has not interrupted.
//! - The scheduler's `run` does a job and gives its evidence to the ledger. `attempt` leaves the
//!   evidence to the caller, and it counts only after `accept`.
//! - `replace_saturated` accepts evidence in place of the latest saturated search of its kind (by
//!   ballots, or not).
//! - *Work* is computation that is counted and not timed, so a job ends at the same point on any
//!   machine. The *budget* is the user's limit on real time.

use quorate_catalogue::coverage::Covered;
use quorate_kernel::Problem as _;
use quorate_kernel::any::is_no_panic;
use quorate_problems::Consensus;

use super::bounds::inputs_of_proposers;
use super::guided::PROBE;
use super::scheduler::Scheduler;
use super::stalls;
use crate::ballot_refusals::ADVICE_ON_OUTPUTS;
use crate::engine::{Engine, NetworkRunner, TERMINATION};
use crate::error::Result;
use crate::evidence::{Evidence, Finding};
use crate::experiment::Experiment;
use crate::judge::{exceeds_limits, is_settled};
use crate::note::Note;
use crate::question::{Max, Question};
use crate::scope::{Limit, Limits};
use crate::task::Task;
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

/// Why there is no proof, as clauses.
const HAS_NO_BALLOTS: &str = "no handler asks for a ballot. A proof needs the opaque types \
    Ballot or Epoch in place of numbers";
const BEYOND_BOUNDS: &str = "it has met a violation beyond the given bounds. Leave those out";

/// How the series of searches has ended.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Ending {
    /// The method does not apply, or the first search was too large. The clause says which.
    NoSearch(&'static str),
    /// A search has given a proof, and a larger one has met an obstacle.
    ObstacleBeyondProof,
    /// The evidence says all that there is to say.
    Done,
}

/// The last search that has given a proof.
struct Proved {
    experiment: Experiment,
    work: Work,
    /// Whether its bound on the entries of a log has cut off a run.
    limits_entries: bool,
}

/// Returns true if some run of a job has asked for a ballot.
pub(super) fn has_new_ballot(evidence: &Evidence) -> bool {
    evidence.covered.as_ref().is_some_and(Covered::has_new_ballot)
}

/// Tries the proof for a question with bounds, whose own search has run out of work. Without it,
/// such a question would get a weaker answer than the same one without bounds.
pub(super) fn prove_beyond_bounds(scheduler: &mut Scheduler, asked: &Experiment) -> Result<()> {
    let is_tried = scheduler.ledger.asked.task == Task::AllBallots;
    if is_tried || asked.question.search.no_theorem || !scheduler.ledger.is_unproved() {
        return Ok(());
    }

    let ledger = scheduler.ask("proof", asked, |scheduler, asked| {
        // Random runs keep to no bounds, so they only tell whether there are ballots.
        let unlimited = asked.with_limits(&Limits::default())?;
        let probe = scheduler.attempt("probe", &unlimited, Engine::Probe, Some(PROBE))?;
        scheduler.accept(Evidence { findings: Vec::new(), ..probe });
        prove(scheduler, asked).map(drop)
    })?;

    // A proof for some of the inputs is no answer here.
    let is_decisive = |evidence: &Evidence| {
        let alone = std::slice::from_ref(evidence);
        let mut names = evidence.findings.iter().map(|(required, _)| required.name);
        evidence.is_violated()
            || names.any(|name| !is_no_panic(name) && is_settled(asked, alone, name))
    };
    scheduler.adopt(ledger.evidence.into_iter().filter(is_decisive));
    Ok(())
}

/// Tries the proof, if the runs so far have asked for a ballot. If the question asks for any number
/// of rounds, a note says why there is none.
pub(super) fn prove(scheduler: &mut Scheduler, asked: &Experiment) -> Result<Ending> {
    if names_open_termination(scheduler, asked)? {
        prove_with_termination(scheduler, asked)
    } else {
        prove_safety(scheduler, asked)
    }
}

/// Tries the proof for a question that names only liveness. Termination is all that it can cover.
pub(super) fn prove_termination(scheduler: &mut Scheduler, asked: &Experiment) -> Result<()> {
    if names_open_termination(scheduler, asked)? {
        prove_with_termination(scheduler, asked)?;
    }
    Ok(())
}

fn names_open_termination(scheduler: &Scheduler, asked: &Experiment) -> Result<bool> {
    let required = asked.requirements()?.required;
    Ok(!asked.question.subject.require.is_empty()
        && required.iter().any(|required| required.name == TERMINATION)
        && !is_settled(asked, &scheduler.ledger.evidence, TERMINATION))
}

/// Does the work of [`prove`] if the question names termination.
fn prove_with_termination(scheduler: &mut Scheduler, asked: &Experiment) -> Result<Ending> {
    let required = asked.requirements()?.required;
    let mut termination = attempt_termination(scheduler, asked)?;
    if termination.finding(TERMINATION).is_some_and(Finding::holds)
        && let Some(refutation) = stalls::refute(scheduler, asked)?
    {
        termination = refutation;
    }

    let holds = |name| termination.finding(name).is_some_and(Finding::holds);
    let mut others = Vec::from_iter(required.iter().map(|required| required.name));
    others.retain(|name| *name != TERMINATION);

    // The proof of termination says nothing of the runs with a panic. If it has met one, then the
    // proof of safety must show that no run has it.
    let no_panic = others.iter().copied().find(|name| is_no_panic(name));
    let needs_no_panic = holds(TERMINATION) && no_panic.is_some_and(|name| !holds(name));
    let has_safety = others.iter().any(|name| !is_no_panic(name));

    let mut ending = Ending::Done;
    if !termination.is_violated() && (has_safety || needs_no_panic) {
        let mut question = asked.question.clone();
        question.subject.require = others.iter().map(|name| (*name).into()).collect();
        ending = prove_safety(scheduler, &asked.with(question)?)?;
    }
    if asked.question.files.certificate.is_some() {
        scheduler.accept(Evidence::of_note(asked, Note::NoCertificateOfTermination));
    }

    let has_no_panic =
        no_panic.is_some_and(|name| is_settled(asked, &scheduler.ledger.evidence, name));

    // The proof for a rotating leader has shown by itself that none of its runs has a panic.
    let rotates = termination.notes.iter().any(|note| matches!(note, Note::Rotation { .. }));
    let mut evidence = termination;
    if needs_no_panic && !has_no_panic && !rotates {
        let why = "a handler may fail, and nothing is known of the runs after that";
        evidence = no_proof_of_termination(asked, why);
    }

    // An obstacle takes many lines, which only those want who have asked for this proof.
    if asked.task != Task::AllBallots {
        evidence.notes.retain(|note| !matches!(note, Note::NoProofOfRequirement { .. }));
    }
    scheduler.accept(evidence);
    Ok(ending)
}

fn no_proof_of_termination(asked: &Experiment, why: &str) -> Evidence {
    let ballots = asked.descriptor.ballots;
    Evidence::of_note(
        asked,
        Note::NoProofOfRequirement { ballots, name: TERMINATION, why: why.into() },
    )
}

/// Returns the evidence of the proof of termination, for the caller to accept.
fn attempt_termination(scheduler: &mut Scheduler, asked: &Experiment) -> Result<Evidence> {
    if let Some(obstacle) = NetworkRunner::new(asked)?.termination_obstacle() {
        return Ok(no_proof_of_termination(asked, obstacle));
    }
    if !scheduler.ledger.evidence.iter().any(has_new_ballot) {
        return Ok(no_proof_of_termination(asked, HAS_NO_BALLOTS));
    }

    let mut question = asked.question.clone();
    question.subject.require = vec![TERMINATION.into()];

    // The theorems have conditions, which the protocol's real timers may never meet.
    let unlimited = asked.restricted(question.clone(), &Limits::default())?;
    let calm =
        scheduler.attempt("termination", &unlimited, Engine::Calm, Some(stalls::CALM_WORK))?;
    if calm.is_violated() {
        let is_beyond = calm.counterexamples().any(|(_, found)| exceeds_limits(asked, found));
        return Ok(if is_beyond { no_proof_of_termination(asked, BEYOND_BOUNDS) } else { calm });
    }

    let experiment = asked.restricted(question.clone(), &without_bounds(asked))?;
    let work = Some(work_of_proof(asked));
    let evidence = scheduler.attempt("termination", &experiment, Engine::Termination, work)?;
    if evidence.counterexamples().any(|(_, found)| exceeds_limits(asked, found)) {
        return Ok(no_proof_of_termination(asked, BEYOND_BOUNDS));
    }
    if evidence.finding(TERMINATION).is_some() || asked.has_restarts() {
        return Ok(evidence);
    }

    // The turn of one process is not enough if all must go through every round.
    set_for_ballots(asked, &mut question);
    let experiment = asked.restricted(question, &without_bounds(asked))?;
    let rotation = scheduler.attempt("termination", &experiment, Engine::Rotation, work)?;
    Ok(if rotation.notes.is_empty() { evidence } else { rotation })
}

/// Adds the settings that the protocol declares for a proof, unless the question has its own.
pub(super) fn set_for_ballots(asked: &Experiment, question: &mut Question) {
    for (key, value) in asked.descriptor.ballot_settings {
        question.subject.set.entry((*key).into()).or_insert((*value).into());
    }
}

/// Does the work of [`prove`] for all requirements but termination.
fn prove_safety(scheduler: &mut Scheduler, asked: &Experiment) -> Result<Ending> {
    // A theorem with the declared settings does not settle the question, but neither could this.
    let has_theorem = |name: &&str| {
        let mut theorems =
            scheduler.ledger.evidence.iter().filter(|found| found.theorem().is_some());
        theorems.any(|theorem| theorem.finding(name).is_some_and(Finding::holds))
    };
    let mut provable = NetworkRunner::new(asked)?.provable_by_ballots();
    provable.retain(|name| !is_no_panic(name));
    let has_settings = !asked.descriptor.ballot_settings.is_empty();
    if has_settings && !provable.is_empty() && provable.iter().all(has_theorem) {
        return Ok(Ending::Done);
    }

    let has_ballots = scheduler.ledger.evidence.iter().any(has_new_ballot);
    let ending = if let Some(obstacle) = NetworkRunner::new(asked)?.ballot_obstacle() {
        Ending::NoSearch(obstacle)
    } else if !has_ballots {
        Ending::NoSearch(HAS_NO_BALLOTS)
    } else {
        search(scheduler, asked)?
    };

    if asked.task == Task::AllBallots && scheduler.ledger.is_clean() {
        let mut notes = Vec::new();
        if let Ending::NoSearch(why) = ending {
            notes.push(Note::NoBallotProof(asked.descriptor.ballots, why.into()));
        }
        for (name, why_not) in NetworkRunner::new(asked)?.invariants() {
            if let Some(why_not) = why_not {
                let why = format!("{why_not}. {ADVICE_ON_OUTPUTS}");
                notes.push(Note::NoProofOfRequirement {
                    ballots: asked.descriptor.ballots,
                    name,
                    why,
                });
            }
        }
        scheduler.accept(Evidence { notes, ..Evidence::new(asked) });
    }
    Ok(ending)
}

/// Returns the work of a proof, with all its sizes.
fn work_of_proof(asked: &Experiment) -> Work {
    let is_asked = asked.task == Task::AllBallots;
    match asked.resources.time {
        // A short budget must not narrow the proof silently. So it plans as much work as usual, and
        // if the time runs out, the verdict says so.
        Some(time) if is_asked => ASKED_WORK.max(Work::seconds(0.7 * time.as_secs_f64())),
        Some(time) => Work::of_proofs_within(time),
        None if is_asked => ASKED_WORK,
        // The alternative is a search without a limit. But the proof for a log bounds its length,
        // and so seldom answers such a question.
        None if asked.is_bounded() && asked.descriptor.problem == Consensus::NAME => ASKED_WORK,
        None => USUAL_WORK,
    }
}

/// Returns the limits of a proof, which needs no bound on rounds, timeouts or restarts.
fn without_bounds(asked: &Experiment) -> Limits {
    let mut limits = asked.scope.limits.clone();
    limits.set(Limit::Rounds, Max::Any);
    limits.set_default(Limit::Timeouts, Max::Any);
    if asked.has_restarts() {
        limits.set_default(Limit::Crashes, Max::Any);
        limits.set_default(Limit::Restarts, Max::Any);
    }
    limits
}

/// Searches the sizes in turn while the work lasts.
fn search(scheduler: &mut Scheduler, asked: &Experiment) -> Result<Ending> {
    let is_asked = asked.task == Task::AllBallots;
    let mut work_left = work_of_proof(asked);

    let mut proved: Option<Proved> = None;
    for experiment in experiments(asked)? {
        if let Some(last) = &proved {
            // If no run has reached the bound on entries, a higher one gives the same search.
            if !last.limits_entries && last.experiment.inputs == experiment.inputs {
                continue;
            }
            if !is_worth_trying(asked, last, work_left) {
                break;
            }
        }

        let purpose = if proved.is_none() { "proof" } else { "wider proof" };
        let mut evidence =
            scheduler.attempt(purpose, &experiment, Engine::Ballots, Some(work_left))?;
        // The search covers any number of timeouts and restarts, whatever the question allows.
        if evidence.counterexamples().any(|(_, found)| exceeds_limits(asked, found)) {
            let why = BEYOND_BOUNDS.into();
            evidence = Evidence { ballot_obstacle: Some(why), ..Evidence::new(asked) };
        }

        // A verdict has the notes of only one search, and these are needed whichever that is.
        let is_reason = |note: &mut Note| matches!(note, Note::NoProofOfRequirement { .. });
        let notes = Vec::from_iter(evidence.notes.extract_if(.., is_reason));
        if is_asked && proved.is_none() && !notes.is_empty() {
            scheduler.accept(Evidence { notes, ..Evidence::new(asked) });
        }

        // A search that has met an obstacle, or is unfinished, has no findings.
        let Some(found) = evidence.search_findings() else {
            return Ok(end_without_result(scheduler, asked, evidence, proved.is_some()));
        };
        work_left = work_left.without(evidence.work);
        proved =
            Some(Proved { experiment, work: evidence.work, limits_entries: found.cut_off.entries });
        scheduler.replace_saturated(evidence);
        if !scheduler.ledger.is_clean() {
            break;
        }
    }
    Ok(Ending::Done)
}

/// Returns true if the search after the `last` one is likely to fit into the work that is left.
fn is_worth_trying(asked: &Experiment, last: &Proved, work_left: Work) -> bool {
    if !last.limits_entries {
        return work_left >= last.work.times(LEAST_GROWTH);
    }

    // A bound that the question gives must be reached, whatever it takes.
    let entries = |experiment: &Experiment| experiment.scope.limits.count(Limit::Entries);
    entries(asked) > entries(&last.experiment) || work_left >= last.work.times(LEAST_GROWTH_OF_LOGS)
}

/// Accepts the evidence of a search that has met an obstacle or was not finished, with a note on
/// it.
fn end_without_result(
    scheduler: &mut Scheduler,
    asked: &Experiment,
    mut evidence: Evidence,
    has_proof: bool,
) -> Ending {
    // A search that runs out of work may name what it was trying to get round. A smaller search has
    // got round that, if there is a proof.
    if evidence.ballot_obstacle.is_some() && evidence.stopped.take().is_some() && has_proof {
        evidence.ballot_obstacle = None;
    }

    let mut ending = Ending::Done;
    if let Some(mut why) = evidence.ballot_obstacle.take() {
        // An obstacle takes many lines, which only those want who have asked for this proof.
        if asked.task != Task::AllBallots {
            why = "ask with --rounds any to see what is in the way".into();
        }
        if has_proof {
            evidence.notes.push(Note::NoWiderProof(why));
            ending = Ending::ObstacleBeyondProof;
        } else {
            evidence.notes.push(Note::NoBallotProof(asked.descriptor.ballots, why));
        }
    } else if !has_proof && evidence.stopped.is_none() {
        ending = Ending::NoSearch("it needs more work (raise it with --budget)");
    }

    scheduler.accept(evidence);
    ending
}

/// Returns the different experiments of the [`SIZES`] that the question allows.
fn experiments(asked: &Experiment) -> Result<Vec<Experiment>> {
    let runner = NetworkRunner::new(asked)?;
    let mut question = asked.question.clone();
    set_for_ballots(asked, &mut question);

    // The proof forgets what happened in a ballot at its end, so it cannot count votes. Their
    // outputs would also tie a proposer to the acceptor beside it, which the proof must keep apart.
    // A certificate names its requirements, so a question for one does too.
    let judges_votes = runner.required.iter().any(|required| asked.is_auxiliary(required.name));
    if judges_votes || asked.task == Task::AllBallots && question.subject.require.is_empty() {
        let provable =
            runner.provable_by_ballots().into_iter().filter(|name| !asked.is_auxiliary(name));
        question.subject.require = provable.map(String::from).collect();
    }

    // The requirements that are left out above get no finding from these searches, so the judge
    // does not take them as proved.
    let mut limits = without_bounds(asked);

    // With one proposal, all processes that decide once agree anyway.
    let sizes = if runner.decides_once() { &SIZES[1..] } else { &SIZES[..] };
    let mut experiments = Vec::<Experiment>::new();
    for &(proposers, usual_entries) in sizes {
        question.subject.inputs = inputs_of_proposers(asked, proposers)?;
        // Even if the question gives the entries, the smallest searches come first.
        let entries = match asked.scope.limits.count(Limit::Entries) {
            Some(given) if usual_entries > 1 => given,
            _ => usual_entries,
        };
        limits.set(Limit::Entries, entries);

        let experiment = asked.restricted(question.clone(), &limits)?;
        if experiments.iter().all(|known| known.scope != experiment.scope) {
            experiments.push(experiment);
        }
    }
    Ok(experiments)
}
