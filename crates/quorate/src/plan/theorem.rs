//! The stage that tries a theorem for all sizes (decision 0091).
//!
//! Such a theorem is the cheapest proof there is for any but the smallest groups, so it comes first
//! whenever its scope covers the question. The later stages search only for what it leaves open.
//!
//! The prover sees an abstraction of the handlers, and makes no run. So the theorem enters the
//! ledger together with *real runs* of one group. They try to contradict it, show that it is not
//! vacuous, and give the coverage.

use quorate_catalogue::coverage::Covered;
use quorate_kernel::any::is_no_panic;
use quorate_kernel::{Faults, Group, Inputs, Problem as _, Timing};
use quorate_problems::ReplicatedLog;

use super::ballots::set_for_ballots;
use super::bounds::{EACH, for_random_runs, narrowed};
use super::breadth_first::briefly;
use super::guided::PROBE;
use super::scheduler::Scheduler;
use super::unbounded::find_shallow_bugs;
use super::{guided, rounds, stalls};
use crate::engine::{
    Engine, NetworkRunner, RoundsRunner, Search, TERMINATION, check_no_events,
    claims_in_other_models,
};
use crate::error::{Error, Result};
use crate::evidence::{Evidence, Finding, OpenReason, Source, Stop};
use crate::experiment::{Experiment, Required};
use crate::judge::{is_in_scope, is_settled};
use crate::note::Note;
use crate::question::SEARCHED_MAX;
use crate::scope::Limit;
use crate::script::Event;
use crate::task::Task;
use crate::work::Work;

/// The work of a theorem that is asked for, without a budget.
const ASKED_WORK: Work = Work::seconds(60.0);
/// The work of a theorem that nobody has asked for, unless there is a larger budget.
const USUAL_WORK: Work = Work::seconds(4.0);
/// The same for a mutant of consensus. A harmless one is proved as soon as the protocol itself.
const MUTANT_WORK: Work = Work::seconds(1.5);
/// The same if a search has answered the question already.
const FURTHER_WORK: Work = Work::seconds(0.3);
/// The work of the search that takes the place of random runs in synchronous rounds.
const ROUNDS_WORK: Work = Work::seconds(0.2);
/// The work of a run without faults that judges only safety, and so need not come to an end.
const SAFE_RUN_WORK: Work = Work::seconds(0.02);
/// The work of the search in which one process tries alone.
const LONE_WORK: Work = Work::seconds(0.3);
/// The work of the random runs.
const SAMPLE_WORK: Work = Work::seconds(0.1);

/// The largest group whose bounded search comes before a theorem about logs.
const SMALL_GROUP_MAX: u16 = 3;

/// Tries a theorem that covers a question about one group. If there is none, the ledger stays as it
/// is.
pub(super) fn prove(scheduler: &mut Scheduler, asked: &Experiment) -> Result<()> {
    if !may_have_theorem(asked)? {
        return Ok(());
    }

    let asked = &with_settings_of_proof(asked)?;

    // What a search would refuse is refused here too, so that the engine does not decide that.
    if asked.network.is_some() {
        check_no_events(asked)?;
        NetworkRunner::new(asked)?.check_no_crash_beside_traitors()?;
    }

    // Most protocols that are checked have a bug, and a few runs show it sooner than a proof fails.
    // The later stages find it again, with a shorter run. But random runs keep to no bounds.
    let first = first_runs(scheduler, asked)?;
    let is_answered = first.statistics.search.is_some();
    if first.is_violated() && (is_answered || !asked.is_bounded()) {
        reserve(scheduler, asked, first);
        return Ok(());
    }

    // A mutant is made to have a bug, and a proof about ballots takes a second to fail.
    let is_mutant = is_plain_mutant_with_ballots(asked);
    if is_mutant {
        let ledger = scheduler.ask("first search", asked, find_shallow_bugs)?;
        if ledger.violation().is_some() {
            scheduler.adopt(ledger.evidence);
            return Ok(());
        }
    }

    let least = if is_mutant && !has_log(asked) { MUTANT_WORK } else { USUAL_WORK };
    let usual = asked.resources.time.map_or(least, Work::of_proofs_within).max(least);
    let work = if is_answered { FURTHER_WORK } else { usual };
    let mut theorem = match scheduler.attempt("theorem", asked, Engine::Theorem, Some(work)) {
        Ok(theorem) => theorem,
        // The user has not asked for this proof, so its refusal is no error of theirs.
        Err(Error::Question { .. }) => Evidence::new(asked),
        Err(error) => return Err(error),
    };

    // Safety without a proof is likely to be violated, and the long tests of a theorem of
    // termination must not come before the search for that run.
    let is_suspect = |(required, finding): &(Required, Finding)| {
        !required.class.is_progress() && is_unproved(finding)
    };
    if theorem.is_of_all_ballots() && theorem.findings.iter().any(is_suspect) {
        theorem.findings.retain(|(required, _)| required.name != TERMINATION);
    }

    // The later stages take over what is not proved, so the prover's reasons are of no interest.
    // But what is suspect stays open until some run has exercised it.
    theorem.findings.retain(|found @ (required, finding)| {
        let is_on_quorums = Required::is_on_quorums(required.name) && !required.is_own;
        (finding.holds() || is_suspect(found)) && !is_on_quorums
    });
    theorem.stopped = theorem.stopped.filter(|stop| *stop != Stop::States);
    if theorem.findings.iter().any(|(required, found)| found.holds() && !is_no_panic(required.name))
    {
        theorem.notes.retain(|note| !matches!(note, Note::NoProofOfSizes { .. }));
        return accept_with_runs(scheduler, asked, theorem, first);
    }

    if is_answered {
        scheduler.accept(first);
    }
    theorem.notes.retain(|note| matches!(note, Note::OtherSizeMayBreak(..)));
    let Evidence { notes, stopped, .. } = theorem;
    scheduler.accept(Evidence { notes, stopped, ..Evidence::new(asked) });
    Ok(())
}

/// Returns the question with the settings that the protocol declares for a proof of its safety. The
/// verdict names those, as it does all that a proof leaves out.
pub(super) fn with_settings_of_proof(asked: &Experiment) -> Result<Experiment> {
    let mut question = asked.question.clone();
    set_for_ballots(asked, &mut question);
    if asked.code.anonymous.is_none() || question == asked.question {
        return Ok(asked.clone());
    }

    let named = &mut question.subject.require;
    if !named.is_empty() {
        named.retain(|name| name != TERMINATION && !asked.is_on_quorums(name));
        if named.is_empty() {
            return Ok(asked.clone());
        }
    }
    asked.with(question)
}

/// Returns true if the searches are cheaper than the theorem. One about logs takes seconds, in
/// which compiled code is searched within small bounds, or shows the bug of a mutant.
pub(super) fn comes_last(asked: &Experiment) -> bool {
    let is_small = asked.mutant.is_some() || asked.is_bounded() && asked.group.n <= SMALL_GROUP_MAX;
    has_log(asked) && asked.capabilities.handler_cost == 1 && is_small
}

/// Tries a theorem about logs, unless the searches have answered all that it could.
pub(super) fn prove_if_open(scheduler: &mut Scheduler, asked: &Experiment) -> Result<()> {
    let ledger = &scheduler.ledger;
    let is_open = |required: &Required| {
        is_about_logs(asked, required) && !is_settled(asked, &ledger.evidence, required.name)
    };
    if ledger.is_clean() && asked.requirements()?.required.iter().any(is_open) {
        prove(scheduler, asked)?;
    }
    Ok(())
}

fn has_log(asked: &Experiment) -> bool {
    asked.code.anonymous.is_some() && asked.descriptor.problem == <ReplicatedLog>::NAME
}

/// Returns true if a theorem about logs may have a requirement.
fn is_about_logs(asked: &Experiment, required: &Required) -> bool {
    let mut own = asked.code.anonymous.iter().flat_map(|code| &code.own_requirements);
    required.name == "log-agreement" || own.any(|name| name == required.name)
}

/// A theorem that answers the question leaves no search to make. But if it has failed for another
/// size, or for a setting that the user has listed, a counterexample is likely there. Nor does it
/// cover what the protocol claims for other models.
pub(super) fn search_uncovered_variations(
    scheduler: &mut Scheduler,
    asked: &Experiment,
) -> Result<()> {
    let ledger = &scheduler.ledger;
    let is_plain = asked.task == Task::Check && asked.has_variations && asked.network.is_some();
    if !is_plain || !ledger.has_theorem() || !ledger.is_clean() || !ledger.is_proved() {
        return Ok(());
    }

    let is_gap = |note: &Note| match note {
        Note::OtherSizeMayBreak(..) => true,
        Note::SettingUnproved(_) => asked.capabilities.lists_settings_to_check,
        _ => false,
    };
    let has_gap = ledger.evidence.iter().flat_map(|evidence| &evidence.notes).any(is_gap);
    if has_gap || asked.is_untried() && !claims_in_other_models(asked).is_empty() {
        guided::search(scheduler, asked)?;
    }
    Ok(())
}

fn is_plain_mutant_with_ballots(asked: &Experiment) -> bool {
    let is_plain = asked.task == Task::Check
        && asked.question.subject.require.is_empty()
        && asked.clocks().is_none()
        && !asked.is_bounded();
    is_plain && asked.mutant.is_some() && asked.code.anonymous.is_some()
}

/// Returns the work of a theorem that is asked for. A budget replaces the limit.
pub(super) fn work_of_prover(asked: &Experiment) -> Option<Work> {
    asked.deadline().is_none().then_some(ASKED_WORK)
}

/// Returns false if no prover could say anything about a question, or it asks for a search.
fn may_have_theorem(asked: &Experiment) -> Result<bool> {
    let has_prover = cfg!(feature = "all-sizes")
        && (asked.code.symbolic.is_some() || asked.code.anonymous.is_some());
    let is_wanted =
        matches!(asked.task, Task::Check | Task::AllBallots) && !asked.question.search.no_theorem;
    if !has_prover || !is_wanted {
        return Ok(false);
    }

    // The provers know the requirements of the standard problems, and a few forms of invariant.
    let mut own = asked.code.anonymous.iter().flat_map(|code| &code.own_requirements);
    let required = asked.requirements()?.required;
    if has_log(asked) {
        return Ok(required.iter().any(|required| is_about_logs(asked, required)));
    }
    let has_standard =
        required.iter().any(|required| !required.is_own && !is_no_panic(required.name));
    Ok(has_standard || own.any(|name| required.iter().any(|required| required.name == name)))
}

/// Returns the evidence of the cheapest real runs: a probe on a network, and in rounds a search if
/// the group is small enough.
pub(super) fn first_runs(scheduler: &mut Scheduler, asked: &Experiment) -> Result<Evidence> {
    if asked.group.n > SEARCHED_MAX {
        return Ok(Evidence::new(asked));
    }
    if asked.network.is_none() {
        RoundsRunner::new(asked)?.check_searchable()?;
        // No counterexample is lost, since the later stages take all that no theorem proves.
        if work_of_first_round(asked) > ROUNDS_WORK {
            return Ok(Evidence::new(asked));
        }
        let work = rounds::limited(asked, ROUNDS_WORK);
        return scheduler.attempt("search", asked, Engine::Rounds, Some(work));
    }
    let probe = scheduler.attempt("probe", &for_random_runs(asked)?, Engine::Probe, Some(PROBE))?;
    Ok(without_slow_runs(asked, probe))
}

/// Returns the least work of listing the inputs, and what the traitors can say in one round: one of
/// two values, or nothing. A search does both before it first looks at its limit.
fn work_of_first_round(asked: &Experiment) -> Work {
    let Group { n, f } = asked.group;
    let traitors = if asked.faults == Faults::Byzantine { f.min(20) } else { 0 };
    let inboxes = 3u64.pow(traitors.into()) * u64::from(n);
    let vectors = if asked.inputs.is_none() { 1 << n.min(32) } else { 1 };
    Work::STEP.times(inboxes.max(vectors) * u64::from(n)).times(asked.capabilities.handler_cost)
}

/// Drops a random run of a large group that was given up. The protocol declares its time for
/// recovery for the usual group, so such a run says nothing against a theorem.
fn without_slow_runs(asked: &Experiment, mut runs: Evidence) -> Evidence {
    if asked.is_larger_than_usual() {
        runs.findings.retain(|(required, finding)| {
            let is_slow = matches!(finding, Finding::Violated(found) if found.run.is_given_up);
            !(is_slow && required.class.is_liveness())
        });
    }
    runs
}

/// Gives a theorem to the ledger, as far as real runs leave it standing. `asked` is a question
/// about one group that it covers, and `first` has the [`first_runs`] of that group.
pub(super) fn accept_with_runs(
    scheduler: &mut Scheduler,
    asked: &Experiment,
    mut theorem: Evidence,
    first: Evidence,
) -> Result<()> {
    theorem.experiment = asked.clone();
    let mut runs = vec![first];
    if !runs[0].is_violated() && runs[0].findings.is_empty() {
        runs.extend(further_runs(scheduler, asked)?);
    }

    let is_violated = runs.iter().any(Evidence::is_violated);
    let mut stand_ins = Vec::new();
    if !is_violated && !exercise(&runs, &theorem) {
        match exercising_runs(scheduler, &theorem)? {
            Some(found) => stand_ins = found,
            None => withdraw(&mut theorem, |_| true),
        }
        runs.extend(stand_ins.extract_if(.., |found| violates_in_finite_run(found)));

        // A bug that the usual group shows at once is worth a long run of a larger one.
        let is_of_other = |found: &Evidence| found.experiment.group != asked.group;
        if asked.network.is_some() && runs.iter().any(is_of_other) {
            let (unlimited, work) = (for_random_runs(asked)?, Some(stalls::CALM_WORK));
            let long = scheduler.attempt("real runs", &unlimited, Engine::Calm, work)?;
            reserve(scheduler, asked, long);
        }
    }
    let is_violated = runs.iter().any(Evidence::is_violated);

    // An invariant counts as exercised in any run, so only the coverage shows that nobody has led.
    let is_invariant = |(required, finding): &(Required, Finding)| {
        required.is_own && !is_no_panic(required.name) && !is_unproved(finding)
    };
    if !is_violated
        && theorem.findings.iter().any(is_invariant)
        && let Some(found) = lone_attempt(scheduler, asked)?
    {
        if found.is_violated() { runs.push(found) } else { stand_ins.push(found) }
    }

    // The theorem covers every vector of inputs, but the verdict is only about a given one. In
    // rounds a search says what those inputs leave unexercised, so the theorem must say the same.
    if asked.inputs.is_some() && asked.network.is_none() {
        let is_vacuous = |name: &str| {
            runs.iter().any(|found| matches!(found.finding(name), Some(Finding::Vacuous)))
        };
        withdraw(&mut theorem, is_vacuous);
    }

    let is_conditional = theorem.is_of_all_ballots();
    if is_conditional && !is_violated && theorem.finding(TERMINATION).is_some_and(Finding::holds) {
        test_termination(scheduler, asked, &mut theorem)?;
    }

    // An unproved requirement that these runs have exercised is tested, and no longer open.
    theorem.findings.retain(|(required, finding)| {
        let mut of_runs = runs.iter().filter_map(|found| found.finding(required.name));
        !is_unproved(finding) || !of_runs.any(Finding::is_exercised)
    });

    let all_runs = || runs.iter().chain(&stand_ins);
    theorem.covered = Some(Covered::from_iter(all_runs().filter_map(|run| run.covered.as_ref())));
    theorem.statistics.fired_rules =
        all_runs().fold(0, |rules, run| rules | run.statistics.fired_rules);
    for run in runs {
        accept_runs(scheduler, asked, &mut theorem, run);
    }
    scheduler.accept(theorem);
    Ok(())
}

/// Makes random runs, and on a network the run without faults.
fn further_runs(scheduler: &mut Scheduler, asked: &Experiment) -> Result<Vec<Evidence>> {
    // The usual group stands in for a large one, but cannot take its inputs.
    if asked.group.n > SEARCHED_MAX && asked.inputs.is_none() {
        return Ok(Vec::new());
    }
    if asked.network.is_none() {
        return Ok(vec![scheduler.attempt(
            "real runs",
            asked,
            Engine::Sample,
            Some(SAMPLE_WORK),
        )?]);
    }

    let unlimited = for_random_runs(asked)?;
    let has_liveness = NetworkRunner::new(&unlimited)?.judges_liveness();
    let work = if has_liveness { stalls::CALM_WORK } else { SAFE_RUN_WORK };

    // A bound on losses is also a model of links, to which a run without faults keeps.
    let calm = match asked.scope.limits.named(Limit::Losses) {
        Some(losses) => unlimited.with_limit(Limit::Losses, losses)?,
        None => unlimited.clone(),
    };
    let mut runs = vec![scheduler.attempt("real runs", &calm, Engine::Calm, Some(work))?];
    if !runs[0].is_violated() {
        let sample =
            scheduler.attempt("real runs", &unlimited, Engine::Sample, Some(SAMPLE_WORK))?;
        runs.push(without_slow_runs(asked, sample));
    }
    Ok(runs)
}

fn is_unproved(finding: &Finding) -> bool {
    matches!(finding, Finding::Open(OpenReason::Unproved))
}

/// Returns true for a violation of safety, or a deadlock.
fn violates_in_finite_run(runs: &Evidence) -> bool {
    runs.counterexamples().any(|(required, _)| !required.class.is_liveness())
}

/// Gives real runs to the ledger. If one violates a requirement, the theorem leaves that unproved.
fn accept_runs(
    scheduler: &mut Scheduler,
    asked: &Experiment,
    theorem: &mut Evidence,
    mut runs: Evidence,
) {
    let Some((required, found)) = runs.counterexamples().next() else {
        // The run without faults has no statistics, and is too little to call anything tested.
        let has_result = runs.statistics.runs > 0 || runs.statistics.search.is_some();
        if has_result || runs.stopped.is_some() {
            // What these few runs have left unjudged, the theorem or a later stage judges.
            runs.notes.retain(|note| !matches!(note, Note::Unsettled(_) | Note::DecidedByRound(_)));
            scheduler.accept(runs);
        }
        return;
    };

    for (required, _) in runs.counterexamples() {
        theorem.findings.retain(|(other, _)| other.name != required.name);
        if !required.class.is_liveness() {
            theorem.findings.push((*required, Finding::Open(OpenReason::Unproved)));
        }
    }

    // The later stages make the other runs again, and shorten them. A bound on timeouts is for the
    // time before the network settles, so it does not rule out a stall after that.
    let is_answer = (!asked.is_bounded() || required.class.is_liveness()) && refute(&runs, asked);
    if matches!(found.source, Source::Calm) && is_answer {
        scheduler.accept(runs);
    } else {
        reserve(scheduler, asked, runs);
    }
}

/// Returns true if the counterexamples of some real runs are those of the question.
fn refute(runs: &Evidence, asked: &Experiment) -> bool {
    runs.experiment.group == asked.group
        && runs.experiment.question.subject.set == asked.question.subject.set
        && runs.counterexamples().all(|(_, found)| is_in_scope(asked, found))
}

/// Keeps real runs with a finite counterexample, which the later stages may not find again.
fn reserve(scheduler: &mut Scheduler, asked: &Experiment, runs: Evidence) {
    if !asked.is_bounded() && violates_in_finite_run(&runs) && refute(&runs, asked) {
        scheduler.keep_in_reserve(runs);
    }
}

/// Replaces the proofs of some requirements by the finding that they are vacuous.
fn withdraw(theorem: &mut Evidence, is_vacuous: impl Fn(&str) -> bool) {
    for (required, finding) in &mut theorem.findings {
        if finding.holds() && is_vacuous(required.name) && !is_no_panic(required.name) {
            *finding = Finding::Vacuous;
        }
    }
}

/// Returns true if some real run could have violated what a theorem proves. A protocol in which
/// nobody ever decides has every safety requirement of consensus.
fn exercise(runs: &[Evidence], theorem: &Evidence) -> bool {
    runs.iter().flat_map(|runs| &runs.findings).any(|(required, finding)| {
        let is_proved = theorem.finding(required.name).is_some_and(Finding::holds);
        is_proved && !is_no_panic(required.name) && finding.is_exercised()
    })
}

/// Returns other runs that a theorem covers and that exercise it, if the first ones have not. Runs
/// with a counterexample end the attempts too.
fn exercising_runs(scheduler: &mut Scheduler, theorem: &Evidence) -> Result<Option<Vec<Evidence>>> {
    let asked = &theorem.experiment;
    let are_enough =
        |runs: &[Evidence]| exercise(runs, theorem) || runs.iter().any(violates_in_finite_run);

    // The runs of a large group are cut off before they exercise anything. A theorem for one large
    // group covers no other, and has no better witness either.
    let is_covered = |usual: &Experiment| {
        let Group { n, f } = usual.group;
        theorem.theorem().is_some_and(|summary| summary.sizes.contains(n, f))
            || asked.group.n > SEARCHED_MAX
    };

    // The usual group cannot take the inputs of another. Any proposal among those is as good.
    let has_proposal = asked.inputs.iter().flatten().any(Option::is_some);
    let mut question = asked.question.clone();
    if has_proposal && asked.network.is_some() {
        question.subject.inputs.clear();
    }
    let usual = asked.try_with(question).and_then(|general| general.with_usual_group());
    let usual = usual.filter(|usual| usual.group != asked.group);
    let usual = usual.filter(is_covered);
    if let Some(usual) = &usual {
        let runs = further_runs(scheduler, usual)?;
        if are_enough(&runs) {
            return Ok(Some(runs));
        }
    }
    let witness = usual.as_ref().unwrap_or(asked);
    if witness.network.is_none() || witness.group.n > SEARCHED_MAX {
        return Ok(None);
    }

    // If the timeouts are too short, only a rare run decides anything, in which the messages outrun
    // every timer. A run that decides counts for all requirements, as it does without `require`.
    let mut question = for_random_runs(witness)?.question;
    if question.script.events.is_empty() {
        question.script.push(Event::Delay { min: 1, max: 10 });
    }
    let Some(fast) = witness.try_with(question) else { return Ok(None) };
    let runs = vec![scheduler.attempt("real runs", &fast, Engine::Calm, Some(SAMPLE_WORK))?];
    if are_enough(&runs) {
        return Ok(Some(runs));
    }

    for has_head_start in [false, true] {
        let runs = Vec::from_iter(late_requests(scheduler, witness, theorem, has_head_start)?);
        if are_enough(&runs) {
            return Ok(Some(runs));
        }
    }

    let runs = Vec::from_iter(lone_attempt(scheduler, witness)?);
    Ok(are_enough(&runs).then_some(runs))
}

/// Makes a run in which the requests keep coming. A process that does not lead may drop its
/// request, and at first nobody leads. The prover for ballots covers any number of requests.
///
/// If all processes have equal timeouts, each votes for itself for ever. With a head start, the
/// first timer of one process fires at once.
fn late_requests(
    scheduler: &mut Scheduler,
    asked: &Experiment,
    theorem: &Evidence,
    has_head_start: bool,
) -> Result<Option<Evidence>> {
    if asked.code.anonymous.is_none() || asked.question.subject.set.contains_key(EACH) {
        return Ok(None);
    }

    let proved = theorem.findings.iter().filter(|(_, finding)| finding.holds());
    let mut question = for_random_runs(asked)?.question.set(EACH, "100");
    question.subject.require = proved.map(|(required, _)| required.name.into()).collect();
    question.subject.require.retain(|name| !is_no_panic(name));
    if has_head_start {
        question.script.push(Event::Timeout { process: 0, number: 0, ticks: 1 });
    }

    let Some(busy) = asked.try_with(question) else { return Ok(None) };
    scheduler.attempt("real runs", &busy, Engine::Calm, Some(LONE_WORK)).map(Some)
}

/// Searches the runs with one input and one timeout. If all processes draw the same epochs at the
/// same times, no random run has a winner.
fn lone_attempt(scheduler: &mut Scheduler, asked: &Experiment) -> Result<Option<Evidence>> {
    let group = asked.with_usual_group().filter(|_| asked.is_larger_than_usual());
    let asked = group.as_ref().unwrap_or(asked);
    if asked.code.anonymous.is_none() || asked.group.n > SEARCHED_MAX {
        return Ok(None);
    }

    let mut question = asked.question.clone();
    let kinds = asked.input_kinds();
    let first = kinds.iter().position(|kind| *kind != Inputs::None);
    if let (None, Some(first)) = (&asked.inputs, first) {
        let input = |index| if index == first { asked.names.values[0].as_str() } else { "-" };
        question = question.inputs((0..kinds.len()).map(input));
    }
    question.subject.require.retain(|name| name != TERMINATION);

    let narrow =
        asked.try_with(question).and_then(|lone| narrowed(&lone, Timing::Asynchronous, 1).ok());
    let Some(narrow) = narrow else { return Ok(None) };
    let search = Engine::Search(Search::FINITE);
    scheduler.attempt("real runs", &narrow, search, Some(LONE_WORK)).map(Some)
}

/// Takes termination out of a theorem if a run stalls, or a search proves it without a condition.
fn test_termination(
    scheduler: &mut Scheduler,
    asked: &Experiment,
    theorem: &mut Evidence,
) -> Result<()> {
    let mut better = Vec::from_iter(stalls::refute(scheduler, asked)?);

    let required = asked.requirements()?.required;
    let is_required = required.iter().any(|required| required.name == TERMINATION);
    if better.is_empty() && is_required && asked.is_bounded() && asked.task != Task::AllBallots {
        let mut question = asked.question.clone();
        question.subject.require = vec![TERMINATION.into()];
        let ledger = scheduler.ask("termination", &asked.with(question)?, briefly)?;
        if ledger.violation().is_some() || ledger.is_proved() {
            better = ledger.evidence;
        }
    }

    if !better.is_empty() || asked.is_time_up() || scheduler.ledger.is_stopped() {
        theorem.findings.retain(|(required, _)| required.name != TERMINATION);
    }
    scheduler.adopt(better);
    Ok(())
}
