//! The strategies that follow up on a verdict. Each asks a further question about the same
//! protocol, and keeps what the answer means for the first question.

use quorate_kernel::any::NO_DEADLOCK;
use quorate_kernel::{Assumption, Faults, Group, Links};
use quorate_simulator::semantics::SystemModel;

use super::bounds::{valid, with_one_parameter_changed};
use super::breadth_first::{BRIEF, briefly, scaled, with_work};
use super::ledger::{Ledger, first_violation};
use super::scheduler::Scheduler;
use crate::engine::NetworkRunner;
use crate::error::Result;
use crate::evidence::{Doubt, Evidence, Finding};
use crate::experiment::{ALL_SERVED, Experiment};
use crate::judge::violations;
use crate::note::Note;
use crate::question::Question;
use crate::work::Work;

/// The most combinations of parameters that are searched. The others get random runs.
const SETTINGS_MAX: usize = 16;
/// The most variations that are searched for the safety that is not monotone.
const UNSATURATED_MAX: usize = 4;
/// The work after which no further variation is searched.
const VARIATIONS_WORK: Work = Work::seconds(2.0);
/// The work of the first search of one variation.
const VARIATION_WORK: Work = Work::STATE.times(50_000);

/// Returns true if the question asks for what the protocol claims, and for nothing else.
fn is_plain(asked: &Experiment) -> bool {
    let Question { subject, search, files, .. } = &asked.question;
    subject.require.is_empty()
        && search.undecided.or(search.probabilities).is_none()
        && !files.is_shared()
}

/// Returns the model of a plain question without worse faults than crashes, while it is clean.
fn benign_model<'e>(ledger: &Ledger, asked: &'e Experiment) -> Option<&'e SystemModel> {
    asked
        .model()
        .filter(|model| model.faults <= Faults::Crash && is_plain(asked) && ledger.is_clean())
}

/// Returns a rule of the model without which a proof of the ledger has a counterexample.
fn needed_rule(ledger: &Ledger) -> Option<Assumption> {
    ledger.evidence.iter().find_map(|evidence| match &evidence.doubt {
        Some(Doubt::Needed(condition)) => Some(condition.assumption),
        _ => None,
    })
}

fn add_note(scheduler: &mut Scheduler, experiment: &Experiment, note: Note) {
    scheduler.accept(Evidence { notes: vec![note], ..Evidence::new(experiment) });
}

/// Looks for a deadlock in a protocol that has no final states. If all processes wait, that is a
/// deadlock. If only some do, they may have lost an election, which is worth only a note.
pub(super) fn deadlock(scheduler: &mut Scheduler, asked: &Experiment) -> Result<()> {
    let applies = asked.descriptor.has_own_problem
        && !asked.has_requirement(NO_DEADLOCK)
        && benign_model(&scheduler.ledger, asked).is_some_and(|model| model.links != Links::Lossy);
    let Some(asked) =
        &applies.then(|| valid(asked, asked.question.clone().max_crashes(0))).flatten()
    else {
        return Ok(());
    };
    let [Ok(some), Ok(all)] =
        [ALL_SERVED, NO_DEADLOCK].map(|name| asked.with(asked.question.clone().require(name)))
    else {
        add_note(scheduler, asked, Note::NoFinalStates(false));
        return Ok(());
    };
    let Some((_, unserved)) = first_violation(&scheduler.ask("deadlock", &some, briefly)?) else {
        add_note(scheduler, asked, Note::NoFinalStates(!scheduler.ledger.is_interrupted()));
        return Ok(());
    };
    if let Some((required, found)) = first_violation(&scheduler.ask("deadlock", &all, briefly)?) {
        let findings = vec![(required, Finding::Violated(found))];
        scheduler.accept(Evidence { findings, ..Evidence::new(asked) });
    } else if let Some(witness) = unserved.run.witness(ALL_SERVED) {
        let mut question = unserved.run.experiment.explicit();
        question.model.timing = asked.question.model.timing;
        add_note(scheduler, asked, Note::Unserved(witness.because.clone(), Box::new(question)));
    }
    Ok(())
}

/// Searches the variations in which the protocol claims to be right too: those with other
/// parameters, and that with one more process.
pub(super) fn variations(scheduler: &mut Scheduler, asked: &Experiment) -> Result<()> {
    if !asked.is_open() || !scheduler.ledger.is_clean() || asked.question.files.is_shared() {
        return Ok(());
    }
    let (own, larger) = (&asked.descriptor, Group { n: asked.group.n + 1, ..asked.group });
    let is_any_size = asked.network.is_some() && own.has_own_problem && own.size.is_none();
    let may_grow = is_any_size && (own.bound.admits)(larger);
    let larger = may_grow.then(|| asked.question.clone().group(larger));
    // Where the question itself is too large to prove, the guided searches vary it to more effect.
    let settings = if scheduler.ledger.is_proved() { other_settings(asked) } else { Vec::new() };
    let others = settings.into_iter().chain(larger).filter_map(|other| valid(asked, other));
    let (mut work_left, mut is_too_large) = (scaled(asked, VARIATIONS_WORK), false);
    for other in unsaturated_safety(asked).take(UNSATURATED_MAX).chain(others) {
        let is_setting = other.group == asked.group && other.question.subject.require.is_empty();
        // Once a setting has too many states, the later ones are left to the guided searches.
        if is_setting && is_too_large {
            continue;
        }
        let work = if other.group == asked.group { VARIATION_WORK } else { BRIEF };
        let ledger = scheduler.ask("variation", &other, |scheduler, other| {
            with_work(scheduler, other, work)?;
            // Another setting runs other code, which may rely on other rules of the model.
            if is_setting && other.network.is_some() {
                super::doubts::doubt(scheduler, other)?;
            }
            Ok(())
        })?;
        let (question, mut evidence) = (Box::new(other.question.bare()), Evidence::new(&other));
        if let Some((required, found)) = first_violation(&ledger) {
            evidence.findings.push((required, Finding::Violated(found)));
            evidence.notes.push(Note::Variation(question));
        } else if ledger.is_proved() {
            evidence.notes.push(match needed_rule(&ledger) {
                Some(rule) => Note::VariationProvedOnlyIf(rule, question),
                None => Note::VariationProved(question),
            });
        }
        scheduler.accept(evidence);
        is_too_large |= is_setting && ledger.last_search().is_none() && asked.network.is_some();
        work_left = work_left.without(ledger.records.iter().map(|record| record.work).sum());
        if work_left == Work::ZERO || !scheduler.ledger.is_clean() {
            break;
        }
    }
    Ok(())
}

/// Returns the question with the other values that the protocol declares for its parameters.
fn other_settings(asked: &Experiment) -> Vec<Question> {
    let (given, mut all) = (&asked.question.subject.set, vec![asked.question.clone()]);
    for (key, values) in asked.descriptor.ranges.iter().filter(|(key, _)| !given.contains_key(*key))
    {
        let more =
            all.iter().flat_map(|old| values.iter().map(|value| old.clone().set(key, value)));
        all.extend(Vec::from_iter(more.take(SETTINGS_MAX)));
    }
    // The questions that change the fewest parameters come first.
    all.sort_by_key(|question| question.subject.set.len());
    let is_claimed = |question: &Question| {
        let settings = Vec::from_iter(question.subject.set.clone());
        let mut claims = asked.descriptor.claims.iter();
        claims.all(|claim| claim.applies_with(&settings) || !claim.applies_with(&[]))
    };
    all.into_iter().skip(1).filter(is_claimed).take(SETTINGS_MAX).collect()
}

/// Returns variations without crashes, for the promised safety that is not monotone. The saturated
/// searches of a protocol that restarts have the same variations for the rest of its safety.
fn unsaturated_safety(asked: &Experiment) -> impl Iterator<Item = Experiment> {
    let applies = asked.descriptor.restarts && asked.faults == Faults::Crash;
    with_one_parameter_changed(asked).take_while(move |_| applies).filter_map(|other| {
        let runner = NetworkRunner::new(&other).ok()?;
        let (mut question, monotone) =
            (other.question.clone().max_crashes(0).max_restarts(0), runner.monotone());
        let safety = runner.required.iter().filter(|own| own.promised && !own.class.is_progress());
        let names = safety.map(|required| required.name).filter(|name| !monotone.contains(name));
        question.subject.require = names.map(String::from).collect();
        let is_wanted = !(question.subject.require.is_empty() || monotone.is_empty());
        other.with(question).ok().filter(|_| is_wanted)
    })
}

/// Looks for a run of each thing that the protocol says can happen, by the strategy `answer`. A
/// proof may be empty if there is none.
pub(super) fn reachability(
    scheduler: &mut Scheduler,
    asked: &Experiment,
    answer: fn(&mut Scheduler, &Experiment) -> Result<()>,
) -> Result<()> {
    if !is_plain(asked) || scheduler.ledger.violation().is_some() {
        return Ok(());
    }
    for name in asked.reachability() {
        let question = asked.question.clone().group(asked.group).require(name);
        let Some(other) = valid(asked, question) else { continue };
        let ledger = scheduler.ask("reachability", &other, answer)?;
        let found = violations(&other, &ledger.evidence);
        let note = match found.into_iter().find(|(_, required, _)| required.name == name) {
            Some((.., found)) => {
                let trace = found.run.trace.clone().map(Box::new);
                Note::Reached { name, how: found.source.to_string(), trace }
            }
            None => Note::Unreached { name, is_proved: ledger.is_proved() },
        };
        add_note(scheduler, &other, note);
    }
    Ok(())
}
