//! The stages that follow up on a clean result. Each asks a further question about the same
//! protocol, with its own ledger, and keeps only what the answer means for the first question.
//!
//! Terms:
//!
//! - The *ledger* holds the evidence (the results) of a question's jobs so far. It is *clean* if
//!   nothing is violated and the user has not interrupted.
//! - A ledger is *proved* if searches have covered every run of the question, without bounds of the
//!   plan's choice, and *unproved* if it is clean and not proved.
//! - The scheduler's `ask` answers a *follow-up* question with a ledger of its own, whose findings
//!   count for the first question only if the caller copies them.
//! - A *variation* is the question with another group, model or parameter for which the protocol
//!   also claims to be correct. Its counterexample counts, and its proof does not. `has_variations`
//!   is true for a check that names no particular system, and so tries them.
//! - A protocol has *custom* requirements (`has_own_problem`) if it solves none of the catalogue's
//!   *standard* problems, such as consensus.
//! - A requirement is *claimed* if the protocol says that it holds in some model, and *promised* if
//!   it says so for the model of the question.
//! - The *saturated* search decides only the *monotone* requirements, which stay violated once they
//!   are. It keeps every sent message deliverable for ever, so it has the runs of links that lose,
//!   duplicate and reorder.
//! - *Progress* is liveness or the absence of deadlock. Any other requirement is *safety*, which a
//!   finite prefix of a run can violate.
//! - A *guided* search makes runs that the fuzzer steers. It can find a counterexample, and proves
//!   nothing.
//! - *Work* is computation that is counted and not timed, so a job ends at the same point on any
//!   machine. The *budget* is the user's limit on real time.
//! - A task *needs the state graph* if its answer is read off all states, as bivalence and
//!   probabilities are.
//! - The protocol's `ranges` list the values to try for each parameter. A *setting* gives some
//!   parameters such values.

use quorate_kernel::any::NO_DEADLOCK;
use quorate_kernel::{Faults, Group, Links};
use quorate_trace::Outcome;

use super::bounds::{
    EACH, first_timing, for_random_runs, inputs_of_proposers, narrowed, with_one_parameter_changed,
};
use super::breadth_first::{BRIEF, briefly, may_deepen, scaled, with_work};
use super::ledger::Ledger;
use super::scheduler::Scheduler;
use super::{Stages, assumptions, finite, stalls};
use crate::engine::{Engine, NetworkRunner};
use crate::error::{Error, Result};
use crate::evidence::{AssumptionTest, Evidence, Finding};
use crate::experiment::{ALL_SERVED, Experiment, Required};
use crate::judge::{Verdict, is_in_scope, judge, violations};
use crate::note::Note;
use crate::question::{Files, Question, SEARCHED_MAX};
use crate::scope::{Gap, Limits};
use crate::task::Task;
use crate::verdict::Bound;
use crate::work::Work;

/// The most combinations of parameters that are searched. The others get random runs.
const SETTINGS_MAX: usize = 16;
/// The most combinations that get random runs beside a proof, and the work of those runs.
const SAMPLED_SETTINGS_MAX: usize = 1_000;
const SAMPLED_SETTINGS_WORK: Work = Work::seconds(5.0);
/// The most variations that are searched for the safety that is not monotone.
const UNSATURATED_MAX: usize = 4;
/// The work after which no further variation is searched.
const VARIATIONS_WORK: Work = Work::seconds(2.0);
/// The work of the first search of one variation.
const VARIATION_WORK: Work = Work::STATE.times(50_000);

/// The most work of a theorem and its real runs that is repeated for other settings unasked.
const CHEAP_THEOREM_WORK: Work = Work::seconds(0.3);
/// The work of the random runs of a setting that is not searched.
const FEW_RUNS_WORK: Work = Work::seconds(0.03);

/// Returns true if the question asks for what the protocol claims, and for nothing else.
fn is_plain(asked: &Experiment) -> bool {
    asked.question.subject.require.is_empty() && !asked.task.needs_state_graph()
}

/// Looks for a deadlock in a protocol that declares no final states. If all processes wait, that is
/// a deadlock. If only some do, they may have lost an election, which is worth only a note.
pub(super) fn deadlock(scheduler: &mut Scheduler, asked: &Experiment) -> Result<()> {
    // A process that waits for a lost message or for a faulty process is in no deadlock, so the
    // search has neither.
    let is_benign = asked
        .model()
        .is_some_and(|model| model.faults <= Faults::Crash && model.links != Links::Lossy);
    let lacks_final_states =
        asked.descriptor.has_own_problem && !asked.has_requirement(NO_DEADLOCK);
    if !(is_benign && lacks_final_states && is_plain(asked) && scheduler.ledger.is_clean()) {
        return Ok(());
    }
    let Some(faultless) = asked.try_with(asked.question.clone().max_crashes(0)) else {
        return Ok(());
    };

    // These requirements exist only if the protocol's fields show that a request is waiting.
    let requiring = |name| faultless.with(faultless.question.clone().require(name));
    let (Ok(nobody_waits), Ok(not_all_wait)) = (requiring(ALL_SERVED), requiring(NO_DEADLOCK))
    else {
        scheduler.accept(Evidence::of_note(&faultless, Note::NoFinalStates(false)));
        return Ok(());
    };

    // The first question is whether any process waits for ever. Only then can all of them, which is
    // the second. A search that finds nothing leaves only a note, and proves nothing.
    let first = scheduler.ask("deadlock", &nobody_waits, briefly)?;
    let Some((_, unserved)) = first.first_violation() else {
        let note = Note::NoFinalStates(!scheduler.ledger.is_interrupted());
        scheduler.accept(Evidence::of_note(&faultless, note));
        return Ok(());
    };

    let second = scheduler.ask("deadlock", &not_all_wait, briefly)?;
    if let Some((required, found)) = second.first_violation() {
        let findings = vec![(required, Finding::Violated(found))];
        scheduler.accept(Evidence { findings, ..Evidence::new(&faultless) });
    } else if let Some(witness) = unserved.run.witness(ALL_SERVED) {
        let mut question = unserved.run.experiment.explicit();
        question.model.timing = asked.question.model.timing;
        let note = Note::Unserved(witness.because.clone(), Box::new(question));
        scheduler.accept(Evidence::of_note(&faultless, note));
    }
    Ok(())
}

/// Searches the variations in which the protocol claims to be correct too: those with other
/// parameters, and that with one more process.
pub(super) fn variations(scheduler: &mut Scheduler, asked: &Experiment) -> Result<()> {
    if !asked.has_variations || !scheduler.ledger.is_clean() {
        return Ok(());
    }

    // Where the question itself is too large to prove, the guided searches vary it to more effect.
    let is_proved_by_search = scheduler.ledger.is_proved() && !scheduler.ledger.has_theorem();
    let mut questions = if is_proved_by_search { other_settings(asked) } else { Vec::new() };
    questions.extend(with_one_more_process(asked));
    let others = questions.into_iter().filter_map(|question| asked.try_with(question));

    let mut work_left = scaled(asked, VARIATIONS_WORK);
    let mut are_settings_too_large = false;
    for variation in unsaturated_safety(asked).into_iter().chain(others) {
        // Once a setting has too many states, the later ones are left to the guided searches.
        let is_setting =
            variation.group == asked.group && variation.question.subject.require.is_empty();
        if is_setting && are_settings_too_large {
            continue;
        }

        let work = if variation.group == asked.group { VARIATION_WORK } else { BRIEF };
        let ledger = scheduler.ask("variation", &variation, |scheduler, variation| {
            with_work(scheduler, variation, work)?;
            // Another setting runs other code, which may rely on other rules of the model.
            if is_setting {
                assumptions::test(scheduler, variation)?;
            }
            Ok(())
        })?;

        // A setting that is proved less than the question is left to the stage `settings`.
        if !is_setting || ledger.violation().is_some() {
            scheduler.accept(evidence_of_variation(&variation, &ledger));
        } else if ledger.is_proved() {
            let first = judge(asked, &scheduler.ledger.evidence)?;
            if is_as_proved(&judge(&variation, &ledger.evidence)?, &first) {
                scheduler.accept(evidence_of_setting(&variation, &ledger)?);
            }
        }

        if is_setting && asked.network.is_some() && ledger.last_search().is_none() {
            are_settings_too_large = true;
        }
        work_left = work_left.without(ledger.work());
        if work_left == Work::ZERO || !scheduler.ledger.is_clean() {
            break;
        }
    }
    Ok(())
}

/// Checks the other values that the protocol lists for its parameters, by the plan `answer`, as far
/// as the searches have not varied them.
pub(super) fn settings(
    scheduler: &mut Scheduler,
    asked: &Experiment,
    answer: Stages,
) -> Result<()> {
    let ledger = &scheduler.ledger;
    if !asked.has_open_settings || !ledger.is_clean() {
        return Ok(());
    }

    let are_varied = asked.has_variations
        && matches!(asked.task, Task::Check | Task::Guided(_))
        && (asked.network.is_none() || !asked.is_bounded())
        && !ledger.has_theorem();
    let are_asked = asked.capabilities.lists_settings_to_check || asked.task == Task::AllSizes;
    if are_varied && !are_asked {
        return Ok(());
    }

    let mut searched = other_settings(asked);
    let mut sampled = combinations(asked, SAMPLED_SETTINGS_MAX);
    sampled.retain(|other| searched.iter().all(|known| known.subject.set != other.subject.set));

    // The prover for ballots gives a process any number of inputs, so more of them would bring
    // neither another theorem nor a missing one.
    let has_no_proof = asked.task == Task::AllSizes && !ledger.has_theorem();
    if asked.code.anonymous.is_some() && (has_no_proof || is_all_by_theorem(asked, ledger)) {
        let given = &asked.question.subject.set;
        let is_new = |setting: &Question| setting.subject.set.get(EACH) == given.get(EACH);
        searched.retain(is_new);
        sampled.retain(is_new);
    }

    let mut unproved = None;
    if are_varied {
        // The searches of the variations were brief, and have not asked what is reachable. What the
        // user has listed deserves more.
        let may_be_vacuous = ledger.may_be_vacuous();
        let is_left = |setting: &Question| {
            !setting.subject.set.contains_key(EACH)
                && (may_be_vacuous || !is_setting_proved(ledger, setting))
        };
        searched.retain(is_left);
        sampled.retain(is_left);
        if ledger.is_proved() {
            unproved = prove_settings(scheduler, asked, searched, are_asked, search_setting)?;
        } else {
            sampled.splice(0..0, searched);
        }
    } else if are_asked || ledger.has_theorem() {
        // A whole plan may end with a search of a minute, which is too much for each setting.
        let is_searched = asked.task == Task::Check
            && asked.network.is_some()
            && asked.clocks().is_none()
            && !ledger.has_theorem();
        let stages = if is_searched { search_setting } else { answer };
        unproved = prove_settings(scheduler, asked, searched, are_asked, stages)?;
    } else {
        unproved = searched.first().cloned();
        sampled.clear();
    }
    if scheduler.ledger.violation().is_some() {
        return Ok(());
    }

    if let Some(question) = unproved.as_ref().or(sampled.first()) {
        let note = Note::SettingUnproved(Box::new(question.bare()));
        scheduler.accept(Evidence::of_note(asked, note));
    }
    sample_settings(scheduler, asked, sampled)
}

fn is_all_by_theorem(asked: &Experiment, ledger: &Ledger) -> bool {
    let theorems = ledger.evidence.iter().filter(|evidence| evidence.theorem().is_some());
    let has_proof = |required: &Required| {
        theorems.clone().any(|theorem| theorem.finding(required.name).is_some_and(Finding::holds))
    };
    asked.requirements().is_ok_and(|all| all.required.iter().all(has_proof))
}

fn is_setting_proved(ledger: &Ledger, setting: &Question) -> bool {
    ledger.evidence.iter().any(|evidence| {
        let is_proved = evidence.notes.iter().any(|note| matches!(note, Note::VariationProved(_)));
        let is_conditional = matches!(evidence.assumption_test, Some(AssumptionTest::Needed(_)));
        let Question { subject, .. } = &evidence.experiment.question;
        (is_proved || is_conditional) && *subject == setting.subject
    })
}

fn search_setting(scheduler: &mut Scheduler, setting: &Experiment) -> Result<()> {
    let search: Stages = |scheduler, setting| with_work(scheduler, setting, VARIATIONS_WORK);
    search(scheduler, setting)?;

    // The proof of the question may have had any number of timeouts and restarts.
    if !setting.is_bounded() && setting.network.is_some() && may_deepen(setting) {
        let narrow = narrowed(setting, first_timing(setting), 0)?;
        if scheduler.ledger.is_unproved() {
            finite::any_timeouts(scheduler, setting, &narrow)?;
            finite::any_restarts(scheduler, &narrow)?;
        }
    }
    if !setting.is_bounded() && scheduler.ledger.is_unproved() {
        a_few_runs(scheduler, setting)?;
    }

    reachability(scheduler, setting, search)?;
    assumptions::test(scheduler, setting)
}

/// Tries for each of the `settings` what has been shown for the question, until one has a
/// counterexample. Returns the first for which less is shown.
fn prove_settings(
    scheduler: &mut Scheduler,
    asked: &Experiment,
    settings: Vec<Question>,
    are_asked: bool,
    answer: Stages,
) -> Result<Option<Question>> {
    // Unless the user has asked for them, other settings must not multiply the time of a check.
    let ledger = &scheduler.ledger;
    let mut work_left = if are_asked {
        scaled(asked, VARIATIONS_WORK).max(ledger.work()).times(2)
    } else if ledger.work() <= CHEAP_THEOREM_WORK {
        VARIATIONS_WORK
    } else {
        Work::ZERO
    };

    let first = judge(asked, &ledger.evidence)?;
    let mut unproved = None;
    for mut question in settings {
        question.files = Files::default();
        if scheduler.ledger.is_stopped() {
            return Ok(unproved.or(Some(question)));
        }
        let Some(setting) = asked.try_with(question.clone()) else { continue };

        // A prover may refuse another setting, which is no error in the user's question.
        let whole = (work_left > Work::ZERO).then(|| scheduler.ask("setting", &setting, answer));
        let (ledger, is_whole) = match whole {
            None | Some(Err(Error::Question { .. })) => {
                (scheduler.ask("setting", &setting, a_few_runs)?, false)
            }
            Some(ledger) => (ledger?, true),
        };
        work_left = work_left.without(ledger.work());

        if ledger.violation().is_some() {
            scheduler.accept(evidence_of_variation(&setting, &ledger));
            return Ok(None);
        }
        let is_vacuous = ledger.evidence.iter().any(|found| found.misses_reachable_state);
        if is_whole && !is_vacuous && is_as_proved(&judge(&setting, &ledger.evidence)?, &first) {
            scheduler.accept(evidence_of_setting(&setting, &ledger)?);
        } else {
            // The brief search of a variation may have called it proved.
            for evidence in &mut scheduler.ledger.evidence {
                if evidence.experiment.question.subject == question.subject {
                    evidence.notes.retain(|note| !matches!(note, Note::VariationProved(_)));
                }
            }
            unproved.get_or_insert(question);
        }
    }
    Ok(unproved)
}

/// Makes a few random runs of each of the `settings`, or of as many as the work allows.
fn sample_settings(
    scheduler: &mut Scheduler,
    asked: &Experiment,
    settings: Vec<Question>,
) -> Result<()> {
    let mut work_left = scaled(asked, SAMPLED_SETTINGS_WORK);
    for mut question in settings {
        if work_left == Work::ZERO || scheduler.ledger.is_stopped() {
            break;
        }

        question.files = Files::default();
        let Some(setting) = asked.try_with(question) else { continue };
        let ledger = scheduler.ask("setting", &setting, a_few_runs)?;
        if ledger.violation().is_some() {
            scheduler.accept(evidence_of_variation(&setting, &ledger));
            break;
        }
        work_left = work_left.without(ledger.work());
    }
    Ok(())
}

/// Makes a few random runs. Those would not keep to bounds, so a question with bounds gets a small
/// search.
fn a_few_runs(scheduler: &mut Scheduler, asked: &Experiment) -> Result<()> {
    if asked.open_threshold().is_some() {
        return Ok(());
    }
    // No run judges the size of quorums.
    if asked.question.subject.require.iter().any(|name| asked.is_on_quorums(name)) {
        return Ok(());
    }

    if asked.network.is_some() && asked.is_bounded() {
        return match asked.clocks() {
            Some(_) => scheduler.run("search", asked, Engine::Clocks, Some(FEW_RUNS_WORK)),
            None => with_work(scheduler, asked, FEW_RUNS_WORK),
        };
    }

    let unlimited = asked.with_limits(&Limits::default())?;
    scheduler.run("sample", &unlimited, Engine::Sample, Some(FEW_RUNS_WORK))
}

/// Returns true if all that the `first` verdict says is proved is also true of another setting.
fn is_as_proved(verdict: &Verdict, first: &Verdict) -> bool {
    let proved = verdict.names(Outcome::Proved);
    let has_no_further_condition = verdict.extent.condition_of_termination().is_none()
        || verdict.extent.condition_of_termination() == first.extent.condition_of_termination();

    has_no_further_condition
        && first.names(Outcome::Proved).iter().all(|name| {
            let sizes = |verdict: &Verdict| {
                let mut judgments = verdict.requirements.iter();
                judgments.find(|judgment| judgment.required.name == *name)?.sizes
            };
            let is_stated = |gap| chosen_gaps(first, name).any(|stated| leaves_out(stated, gap));
            proved.contains(name)
                && (sizes(first).is_none() || sizes(verdict) == sizes(first))
                && chosen_gaps(verdict, name).all(is_stated)
        })
}

/// Returns the bounds that the plan has chosen for the proof of a requirement.
fn chosen_gaps<'v>(verdict: &'v Verdict, name: &'static str) -> impl Iterator<Item = &'v Gap> {
    let bounds = verdict.extent.bounds.iter().chain(&verdict.extent.restrictions);
    let is_chosen = move |bound: &&Bound| bound.is_chosen && bound.requirements.contains(&name);
    bounds.filter(is_chosen).map(|bound| &bound.gap)
}

/// Returns true if the `wider` gap leaves out every run that the other one does.
fn leaves_out(wider: &Gap, other: &Gap) -> bool {
    match (wider, other) {
        (Gap::Limit(limit, most), Gap::Limit(other_limit, other_most)) => {
            limit == other_limit && most <= other_most
        }
        _ => wider == other,
    }
}

/// Returns the evidence of a setting that the verdict covers. What its proof assumes or needs, the
/// protocol does.
fn evidence_of_setting(setting: &Experiment, ledger: &Ledger) -> Result<Evidence> {
    let mut evidence = evidence_of_variation(setting, ledger);
    evidence.assumption_test = needed_assumption(ledger);
    if setting.capabilities.lists_settings_to_check {
        evidence.assumed_in_setting.clone_from(&judge(setting, &ledger.evidence)?.extent.assumes);
    }
    Ok(evidence)
}

/// Returns the test of an assumption without which the proof in a ledger fails.
fn needed_assumption(ledger: &Ledger) -> Option<AssumptionTest> {
    let mut tests = ledger.evidence.iter().filter_map(|found| found.assumption_test.as_ref());
    tests.find(|test| matches!(test, AssumptionTest::Needed(_))).cloned()
}

/// Returns what the ledger of a variation means for the first question: its counterexample counts,
/// and its proof is only worth a note.
fn evidence_of_variation(variation: &Experiment, ledger: &Ledger) -> Evidence {
    let question = Box::new(variation.question.bare());
    let mut evidence = Evidence::new(variation);

    if let Some((required, found)) = ledger.first_violation() {
        evidence.findings.push((required, Finding::Violated(found)));
        evidence.is_variation = true;
        evidence.notes.push(Note::Variation(ledger.violated_question()));
    } else if ledger.is_proved() && !ledger.is_vacuous() {
        evidence.assumption_test = needed_assumption(ledger);
        if evidence.assumption_test.is_none() {
            evidence.notes.push(Note::VariationProved(question));
        }
    }
    evidence
}

/// Returns the question for one more process, if the protocol has custom requirements and is
/// written for any n. The standard problems get their larger groups from the guided searches.
fn with_one_more_process(asked: &Experiment) -> Option<Question> {
    let descriptor = &asked.descriptor;
    let larger = Group { n: asked.group.n + 1, ..asked.group };
    let is_for_any_n =
        asked.network.is_some() && descriptor.has_own_problem && descriptor.size.is_none();
    if !is_for_any_n || !(descriptor.bound.admits)(larger) {
        return None;
    }
    Some(asked.question.clone().group(larger))
}

/// Returns the [`combinations`] that are searched.
fn other_settings(asked: &Experiment) -> Vec<Question> {
    combinations(asked, SETTINGS_MAX)
}

/// Returns the question with at most so many combinations of the values that the protocol declares
/// for its parameters. Those that change the fewest parameters come first.
fn combinations(asked: &Experiment, count_max: usize) -> Vec<Question> {
    let mut questions = vec![asked.question.clone()];
    for (key, values) in asked.descriptor.ranges {
        // The number of inputs is part of the size, so a question that gives a size has fixed it.
        let is_of_size = *key == EACH && !asked.has_variations;
        if asked.question.subject.set.contains_key(*key) || is_of_size {
            continue;
        }
        let combinations = questions
            .iter()
            .flat_map(|question| values.iter().map(|value| question.clone().set(key, value)));
        let combinations = Vec::from_iter(combinations.take(count_max));
        questions.extend(combinations);
    }

    // The first is the question itself.
    questions.remove(0);
    questions.sort_by_key(|question| question.subject.set.len());

    // A setting that gives up one of the usual claims is expected to break it.
    questions.retain(|question| {
        let settings = Vec::from_iter(question.subject.set.clone());
        let mut claims = asked.descriptor.claims.iter();
        claims.all(|claim| claim.applies_with(&settings) || !claim.applies_with(&[]))
    });
    questions.truncate(count_max);
    questions
}

/// Returns variations without crashes, for the promised safety that is not monotone. The saturated
/// searches of a protocol that restarts have the same variations for the rest of its safety.
fn unsaturated_safety(asked: &Experiment) -> Vec<Experiment> {
    if !asked.descriptor.restarts || asked.faults != Faults::Crash {
        return Vec::new();
    }
    let variations =
        with_one_parameter_changed(asked).filter_map(|varied| only_unsaturated(&varied));
    variations.take(UNSATURATED_MAX).collect()
}

/// Returns a variation without crashes that judges only the promised safety which the saturated
/// search cannot decide. Returns `None` if there is no such safety, or if nothing is monotone,
/// because the breadth-first search is then the main one anyway.
fn only_unsaturated(variation: &Experiment) -> Option<Experiment> {
    let runner = NetworkRunner::new(variation).ok()?;
    let monotone = runner.monotone();

    let mut question = variation.question.clone().max_crashes(0).max_restarts(0);
    question.subject.require.clear();
    for required in &runner.required {
        if required.promised && !required.class.is_progress() && !monotone.contains(&required.name)
        {
            question.subject.require.push(required.name.into());
        }
    }

    if question.subject.require.is_empty() || monotone.is_empty() {
        return None;
    }
    variation.with(question).ok()
}

/// Looks for a run of each thing that the protocol says can happen, by the plan `answer`. That is a
/// counterexample to the requirement that it never happens. Without one, a proof may be vacuous.
pub(super) fn reachability(
    scheduler: &mut Scheduler,
    asked: &Experiment,
    answer: Stages,
) -> Result<()> {
    if !is_plain(asked) || scheduler.ledger.violation().is_some() {
        return Ok(());
    }

    for name in asked.reachability() {
        // The run must exist in the group that was asked, and not only in a variation.
        let question = asked.question.clone().group(asked.group).require(name);
        let Some(never) = asked.try_with(question) else { continue };
        let is_too_large = never.group.n > SEARCHED_MAX && scheduler.ledger.has_theorem();
        let stages = if is_too_large { runs_of_large_group } else { answer };
        let ledger = scheduler.ask("reachability", &never, stages)?;

        let mut evidence = Evidence::new(&never);
        let found = violations(&never, &ledger.evidence);
        if let Some(violation) = found.iter().find(|violation| violation.required.name == name) {
            let trace = violation.counterexample.run.trace.clone().map(Box::new);
            let how = violation.counterexample.source.to_string();
            evidence.notes.push(Note::Reached { name, how, trace });
        } else {
            evidence.misses_reachable_state = true;
            evidence.notes.push(Note::Unreached { name, is_proved: ledger.is_proved() });
        }
        scheduler.accept(evidence);
    }
    Ok(())
}

/// Makes runs without faults, and random runs, of a group that only a theorem can take.
fn runs_of_large_group(scheduler: &mut Scheduler, asked: &Experiment) -> Result<()> {
    // After each of n boots, a predicate is evaluated for n processes, and may read n states.
    let work_of_boots = Work::STEP.times(u64::from(asked.group.n).pow(3));
    if work_of_boots > stalls::CALM_WORK {
        return Ok(());
    }

    // If all propose, they may interrupt each other for more events than a run can have.
    let unlimited = for_random_runs(asked)?;
    let mut jobs = Vec::new();
    if asked.network.is_some() {
        let mut question = unlimited.question.clone();
        question.subject.inputs = inputs_of_proposers(&unlimited, Some(1))?;
        jobs.push((unlimited.with(question)?, Engine::Calm));
    }
    jobs.push((unlimited, Engine::Sample));

    for (experiment, engine) in jobs {
        let runs = scheduler.attempt("real runs", &experiment, engine, Some(stalls::CALM_WORK))?;

        // These runs keep to no bounds, so one counts only if it happens to stay within them.
        let is_reached = runs.counterexamples().any(|(_, found)| is_in_scope(asked, found));
        if is_reached || runs.stopped.is_some() && !runs.is_violated() {
            scheduler.accept(runs);
            break;
        }
    }
    Ok(())
}
