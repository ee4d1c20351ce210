//! The strategy that doubts the model. After a proof it repeats the same search briefly without
//! each rule that the proof may depend on, and that nobody has asked for (decision 0063).

use quorate_kernel::{Assumption, Links, Timing};
use quorate_trace::{EventKind, Outcome};

use super::bounds::valid;
use super::ledger::{Ledger, first_violation};
use super::scheduler::Scheduler;
use crate::engine::{Engine, NetworkRunner, Search};
use crate::error::{Error, Result};
use crate::evidence::{Condition, Doubt, Evidence, Scope, Stop};
use crate::experiment::{Experiment, REPEAT_REQUESTS, Required};
use crate::judge::{judge, proofs};
use crate::progress::{Progress, report};
use crate::question::{Max, Model, Question};
use crate::run::Run;
use crate::script::Event;
use crate::work::Work;

/// The least work of one doubt.
const LEAST_WORK: Work = Work::STATE.times(50_000);

/// One doubt gets this fraction of the work that the question has had so far.
const SHARE: u64 = 25;

/// Tries the proofs without each rule of the model that neither the protocol nor the question
/// names.
pub(super) fn doubt(scheduler: &mut Scheduler, asked: &Experiment) -> Result<()> {
    let is_open =
        |rule: &Assumption| !asked.descriptor.assumes.contains(rule) && !is_given(asked, *rule);
    let Question { search, files, .. } = &asked.question;
    let is_special = search.undecided.or(search.probabilities).is_some() || files.is_shared();
    if is_special || !scheduler.ledger.is_clean() || !Assumption::ALL.iter().any(is_open) {
        return Ok(());
    }
    let evidence = scheduler.ledger.evidence.clone();
    let verdict = judge(asked, &evidence)?;
    if verdict.leading_outcome() != Outcome::Proved {
        return Ok(());
    }
    let so_far: Work = scheduler.ledger.records.iter().map(|record| record.work).sum();
    let (proofs, work) = (proofs(&verdict, &evidence), so_far.divided_by(SHARE).max(LEAST_WORK));
    for rule in verdict.extent.rules.iter().copied().filter(is_open) {
        if report(Progress::Doubt(rule)) {
            scheduler.stop(Stop::HALT);
        }
        let doubt = without(scheduler, rule, &proofs, work)?;
        scheduler.accept(Evidence { doubt, ..Evidence::new(asked) });
    }
    Ok(())
}

/// Returns true if the question itself chooses a rule, or the protocol does by what it declares.
fn is_given(asked: &Experiment, rule: Assumption) -> bool {
    let (Question { subject, model, bounds, .. }, own) = (&asked.question, &asked.descriptor);
    match rule {
        Assumption::ImmediateSelfMessages | Assumption::RandomChoices => false,
        // The problems of the catalogue say that every process proposes.
        Assumption::AllRequests => !own.has_own_problem,
        Assumption::NoDuplicates => {
            asked.given_links().is_some() || model.no_duplicates || own.links != Links::Reliable
        }
        // TCP keeps the order within one connection. An old one may deliver after a new one.
        Assumption::Fifo => model.fifo || own.links != Links::Lossy || own.duplicates,
        Assumption::NoRestarts => {
            model.crash_stop
                || bounds.max_restarts.is_some()
                || bounds.max_crashes == Some(Max::Count(0))
        }
        // Who asks for synchrony thinks of the network, and seldom of a garbage collector.
        Assumption::NoPauses => asked.timing() != Timing::Synchronous,
        Assumption::NoRepeatedRequests => {
            subject.set.contains_key(REPEAT_REQUESTS) || bounds.max_restarts == Some(Max::Count(0))
        }
    }
}

/// Returns a question without a rule of its model.
fn relaxed(mut question: Question, rule: Assumption) -> Question {
    match rule {
        Assumption::ImmediateSelfMessages => question.model.queue_self_messages = true,
        Assumption::AllRequests => question.model.optional_requests = true,
        Assumption::RandomChoices => question.search.adversarial_coins = true,
        Assumption::NoDuplicates => question.model.links = Some(Links::Lossy),
        Assumption::Fifo => question.model.reorder = true,
        Assumption::NoRestarts => question = question.max_restarts(1),
        // A pause makes the messages and the timers of its process late by any time. If every
        // process may pause, no bound on time is left.
        Assumption::NoPauses => {
            question.model.timing = Some(Timing::Asynchronous);
            question.script.events.retain(|event| !matches!(event, Event::Delay { .. }));
        }
        Assumption::NoRepeatedRequests => question = question.set(REPEAT_REQUESTS, "1"),
    }
    question
}

/// Returns true if a requirement is tried without a rule.
fn is_affected(rule: Assumption, required: &Required) -> bool {
    match rule {
        Assumption::AllRequests => required.class.is_progress(),
        Assumption::RandomChoices => required.class.is_liveness(),
        // Links that repeat also lose, and pauses can make every attempt time out. Nearly no
        // liveness survives either.
        Assumption::NoDuplicates | Assumption::NoPauses => !required.class.is_progress(),
        Assumption::ImmediateSelfMessages
        | Assumption::Fifo
        | Assumption::NoRestarts
        | Assumption::NoRepeatedRequests => true,
    }
}

/// Repeats the searches of the `proofs` without a rule. Returns `None` if they settle nothing.
fn without(
    scheduler: &mut Scheduler,
    rule: Assumption,
    proofs: &[(Required, &Evidence)],
    work: Work,
) -> Result<Option<Doubt>> {
    let mut affected =
        Vec::from_iter(proofs.iter().filter(|(required, _)| is_affected(rule, required)));
    let mut is_needless = match rule {
        Assumption::NoDuplicates | Assumption::NoPauses => affected.len() == proofs.len(),
        // One restart is tried, which says nothing of more.
        Assumption::NoRestarts => false,
        _ => true,
    };
    while let Some(&&(_, proof)) = affected.first() {
        let together = affected.extract_if(.., |(_, other)| std::ptr::eq(*other, proof));
        let names = Vec::from_iter(together.map(|(required, _)| required.name));
        let Some(ledger) = search(scheduler, rule, (proof, &names), work)? else { return Ok(None) };
        if let Some((required, found)) = first_violation(&ledger) {
            let mut events = found.run.trace.iter().flat_map(|trace| &trace.events);
            // Under synchrony, or for a predicate on messages, such links differ in more than
            // repeats.
            let is_cause = rule != Assumption::NoDuplicates
                || events.any(|event| matches!(event.kind, EventKind::Duplicate { .. }));
            let question = showing(&ledger.asked, &required, &found.run);
            let condition = Condition { assumption: rule, requirement: required.name, question };
            return Ok(is_cause.then_some(Doubt::Needed(Box::new(condition))));
        }
        is_needless &= names.iter().all(|name| ledger.has_bounded_proof(name));
    }
    Ok(is_needless.then_some(Doubt::Needless(rule)))
}

/// Searches for some requirements within the bounds of their proof, but without a rule. So a
/// violation is due to that rule. Returns `None` if the protocol cannot be searched without it.
fn search(
    scheduler: &mut Scheduler,
    rule: Assumption,
    (proof, names): (&Evidence, &[&str]),
    work: Work,
) -> Result<Option<Ledger>> {
    let asked = scheduler.ledger.asked.clone();
    let require = Vec::from_iter(names.iter().map(|name| (*name).to_owned()));
    let (mut whole, mut narrow) = (asked.question.clone(), proof.experiment.question.clone());
    // The proof may have had weaker links than were asked for.
    let Model { timing, requests_first, .. } = narrow.model;
    narrow.model = Model { timing, requests_first, ..whole.model.clone() };
    (whole.subject.require, narrow.subject.require) = (require.clone(), require);
    if rule == Assumption::NoRestarts {
        narrow = narrow.max_crashes(1);
    }
    // A process that counts repeated messages has endless silent steps, which the reduction would
    // list before it counts a single state.
    narrow.search.no_reduction |= rule == Assumption::NoDuplicates;
    let [Some(whole), Some(narrow)] = [whole, narrow].map(|one| valid(&asked, relaxed(one, rule)))
    else {
        return Ok(None);
    };
    if NetworkRunner::new(&narrow).and_then(|runner| runner.check_searchable()).is_err() {
        return Ok(None);
    }
    // A synchronous search does not count timeouts, so its bound on them says nothing.
    let any_timeouts = rule == Assumption::NoPauses
        || matches!(&proof.scope, Scope::Network(scope, _) if scope.timeouts_max.is_none());
    let engine = Engine::Search(Search { liveness: Some(work), any_timeouts, ..Search::OPTIONAL });
    match scheduler.ask("doubt", &whole, |own, _| own.run("search", &narrow, engine, Some(work))) {
        Err(Error::Question { .. }) => Ok(None),
        ledger => ledger.map(Some),
    }
}

/// Returns the question whose verdict shows the run that a doubt has found.
fn showing(doubted: &Experiment, required: &Required, run: &Run) -> Question {
    let (mut question, searched) = (doubted.explicit(), &run.experiment);
    question.subject.set.clone_from(&searched.question.subject.set);
    question.subject.require = vec![required.name.into()];
    // A question with bounds gets few timeouts, unless it names them.
    let events = run.trace.iter().flat_map(|trace| &trace.events);
    let fired =
        events.filter(|event| matches!(event.kind, EventKind::Timer { spontaneous: false, .. }));
    let fired = u8::try_from(fired.count()).ok().filter(|_| !required.class.is_progress());
    let bound = searched.question.bounds.max_timeouts;
    let timeouts = bound.max(fired.map(Max::Count)).filter(|_| doubted.is_bounded());
    let usual = question.bounds.max_timeouts.unwrap_or(Max::Count(2));
    question.bounds.max_timeouts =
        timeouts.filter(|most| *most > usual).or(question.bounds.max_timeouts);
    question
}
