//! The stage that tests the assumptions of a proof (decision 0063).
//!
//! A model has rules that its user may not know of, for example that a message to oneself arrives
//! at once. For each rule that a proof may depend on, and that nobody has asked for, this stage
//! widens the scope of the proof by dropping the rule, and searches it briefly. A counterexample
//! makes the verdict "proved only if". If the search is too large, the rule stays an assumption.
//!
//! Terms:
//!
//! - The *ledger* holds the evidence (the results) of a question's jobs so far. It is *clean* if
//!   nothing is violated and the user has not interrupted.
//! - The scheduler's `ask` answers a *follow-up* question with a ledger of its own, whose findings
//!   count for the first question only if the caller copies them.
//! - *Work* is computation that is counted and not timed, so a job ends at the same point on any
//!   machine. The *budget* is the user's limit on real time.
//! - An *optional* search is one that the verdict can do without: if it is unfinished and has no
//!   counterexample, it has no findings. `Search::FINITE` is optional and skips the infinite runs,
//!   and `Search::WHOLE` is not optional.
//! - A question is *bounded* (`is_bounded`) if it gives a bound, or asks for something that only a
//!   search within bounds can do. Otherwise it is about every run.
//! - A protocol has *custom* requirements (`has_own_problem`) if it solves none of the catalogue's
//!   *standard* problems, such as consensus.
//! - *Progress* is liveness or the absence of deadlock. Any other requirement is *safety*, which a
//!   finite prefix of a run can violate.
//! - A task *needs the state graph* if its answer is read off all states, as bivalence and
//!   probabilities are.
//! - A *proof* here is a requirement together with the evidence of the search that has proved it.

use quorate_kernel::Assumption;
use quorate_trace::{EventKind, Outcome};

use super::ledger::Ledger;
use super::scheduler::Scheduler;
use crate::engine::{Engine, NetworkRunner, Search};
use crate::error::{Error, Result};
use crate::evidence::{AssumptionTest, Condition, Evidence, Finding, Stop};
use crate::experiment::{Experiment, Required, Widening};
use crate::judge::{judge, proofs};
use crate::progress::{Progress, report};
use crate::question::{Max, Model, Question};
use crate::run::Run;
use crate::scope::Limit;
use crate::verdict::Proof;
use crate::work::Work;

/// The least work of one test.
const LEAST_WORK: Work = Work::STATE.times(50_000);

/// The least number of new local steps that one test can pay for, however slow they are.
const LEAST_STEPS: u64 = 2_500;

/// The bound on timeouts of a bounded check that does not name one.
const USUAL_TIMEOUTS: Max<u8> = Max::Count(2);

/// Tries the proofs without each rule of the model that neither the protocol nor the question
/// names.
pub(super) fn test(scheduler: &mut Scheduler, asked: &Experiment) -> Result<()> {
    // Synchronous rounds have none of these rules.
    if asked.network.is_none() || asked.task.needs_state_graph() || !scheduler.ledger.is_clean() {
        return Ok(());
    }
    let mut undeclared = Assumption::ALL.to_vec();
    undeclared.retain(|rule| asked.is_undeclared(*rule));
    if undeclared.is_empty() {
        return Ok(());
    }

    let evidence = scheduler.ledger.evidence.clone();
    let verdict = judge(asked, &evidence)?;
    if verdict.leading_outcome() != Outcome::Proved {
        return Ok(());
    }
    let proofs = proofs(&verdict, &evidence);
    let least = LEAST_WORK.max(Work::STATE.times(LEAST_STEPS * asked.capabilities.handler_cost));
    let done = scheduler.ledger.work();
    let work_for = |rule| done.divided_by(share(asked, rule)).max(least);

    let mut needless = Vec::new();
    for &rule in verdict.extent.rules.iter().filter(|rule| undeclared.contains(rule)) {
        if report(&Progress::Doubt(rule)) {
            scheduler.stop(Stop::HALT);
        }
        match test_rules(scheduler, &[rule], &proofs, work_for(rule))? {
            Some(AssumptionTest::Needless(_)) => needless.push(rule),
            assumption_test => {
                scheduler.accept(Evidence { assumption_test, ..Evidence::new(asked) });
            }
        }
    }

    // A proof may survive the loss of each of two rules, and still need one of them. So several
    // rules leave the verdict only if the proof holds without all of them at once.
    let are_needless_together = needless.len() <= 1
        || matches!(
            test_rules(scheduler, &needless, &proofs, work_for(needless[0]))?,
            Some(AssumptionTest::Needless(_))
        );
    if are_needless_together {
        let assumption_test = Some(AssumptionTest::Needless(needless));
        scheduler.accept(Evidence { assumption_test, ..Evidence::new(asked) });
    }
    Ok(())
}

/// The test of a rule gets this fraction of the work that the question has had so far.
fn share(asked: &Experiment, rule: Assumption) -> u64 {
    match rule {
        _ if asked.clocks().is_none() => 25,
        // Each of these matters from the first readings, restart or boots on, so the search meets
        // its counterexample early.
        Assumption::DistinctReadings | Assumption::NoClockJumps | Assumption::BootTogether => 5,
        // A lease that a pause or drift breaks is the very bug that a check with clocks is about.
        _ => 2,
    }
}

/// Returns true if a requirement is tried without a rule.
fn is_tested(asked: &Experiment, rule: Assumption, required: &Required) -> bool {
    match rule {
        // The rule says that every process that can make a request does. A run without some request
        // is the prefix of a run in which that request is late, so safety is proved for it already.
        Assumption::AllRequests => required.class.is_progress(),
        // The rule says that a coin does not fall the same way for ever. Only liveness looks at
        // infinite runs, and every other requirement is proved for each result of each toss.
        Assumption::RandomChoices => required.class.is_liveness(),
        // Links that duplicate also lose, and pauses can make every attempt time out. Nearly no
        // liveness survives either, so a counterexample would tell the user nothing.
        Assumption::NoDuplicates | Assumption::NoPauses => !required.class.is_progress(),
        // The search with clocks proves nothing else.
        Assumption::NoDrift
        | Assumption::DistinctReadings
        | Assumption::NoClockJumps
        | Assumption::BootTogether => !required.class.is_progress(),
        Assumption::NoFailedCalls if asked.capabilities.gives_up_after_failed_calls => {
            !required.class.is_progress()
        }
        Assumption::ImmediateSelfMessages
        | Assumption::Fifo
        | Assumption::NoRestarts
        | Assumption::NoRepeatedRequests
        | Assumption::NoFailedCalls => true,
    }
}

/// Repeats the searches of the `proofs` without some `rules`. Returns `None` if they settle
/// nothing. A counterexample is blamed on the first rule, which is of use only if there is no
/// other.
fn test_rules(
    scheduler: &mut Scheduler,
    rules: &[Assumption],
    proofs: &[Proof<'_>],
    work: Work,
) -> Result<Option<AssumptionTest>> {
    let asked = &scheduler.ledger.asked;
    let is_affected =
        |proof: &&Proof<'_>| rules.iter().any(|rule| is_tested(asked, *rule, &proof.required));
    let mut untried = Vec::from_iter(proofs.iter().filter(is_affected));

    // A rule is needless only if every proof that may rely on it has been repeated without it.
    let mut are_needless = rules.iter().all(|rule| match rule {
        Assumption::NoDuplicates | Assumption::NoPauses | Assumption::NoFailedCalls => {
            proofs.iter().all(|proof| is_tested(asked, *rule, &proof.required))
        }
        // One restart is tried, which says nothing of more.
        Assumption::NoRestarts => false,
        _ => true,
    });

    // The requirements that one search has proved are tested by one search too.
    while let Some(search) = untried.first().map(|proof| proof.evidence) {
        let together =
            Vec::from_iter(untried.extract_if(.., |proof| std::ptr::eq(proof.evidence, search)));
        let names = Vec::from_iter(together.iter().map(|proof| proof.required.name));
        let Some(ledger) = search_without(scheduler, rules, search, &names, work)? else {
            return Ok(None);
        };

        if let Some((required, found)) = ledger.first_violation() {
            // Lossy links differ in more than duplicates, so a run without one blames another rule.
            let assumption = rules[0];
            if assumption == Assumption::NoDuplicates && !has_duplicate(&found.run) {
                return Ok(None);
            }
            let question = question_that_shows(&ledger.asked, &required, &found.run);
            let condition = Condition { assumption, requirement: required.name, question };
            return Ok(Some(AssumptionTest::Needed(Box::new(condition))));
        }
        are_needless &= together.iter().all(|proof| is_repeated(proof, &ledger));
    }
    Ok(are_needless.then(|| AssumptionTest::Needless(rules.to_vec())))
}

/// Returns true if the `ledger` of a test has the same proof without the rule.
///
/// A bound that has ended no run of the proof is no part of its verdict. Without the rule, that
/// bound may end runs, and may hide a counterexample. So the test may have no tighter limit.
fn is_repeated(proof: &Proof<'_>, ledger: &Ledger) -> bool {
    let findings = ledger.evidence.iter().filter_map(|found| found.finding(proof.required.name));
    findings.filter_map(Finding::covered_scope).any(|tested| {
        let is_as_wide = |limit: Limit| tested.limit(limit) >= proof.covered.limit(limit);
        // The bounds of the code have no number, so nothing says that they have cut the same runs.
        let is_cut_by_code = tested.limits.named(Limit::Code).is_some();
        !is_cut_by_code && tested.incomplete.is_empty() && Limit::ALL.into_iter().all(is_as_wide)
    })
}

fn has_duplicate(run: &Run) -> bool {
    let mut events = run.trace.iter().flat_map(|trace| &trace.events);
    events.any(|event| matches!(event.kind, EventKind::Duplicate { .. }))
}

/// Searches for the requirements with these `names` within the bounds of their `proof`, but without
/// a rule. So a violation is due to that rule. Returns `None` if that search is not possible.
fn search_without(
    scheduler: &mut Scheduler,
    rules: &[Assumption],
    proof: &Evidence,
    names: &[&str],
    work: Work,
) -> Result<Option<Ledger>> {
    let asked = &scheduler.ledger.asked;
    let mut whole = asked.question.clone();
    whole.subject.require = names.iter().map(|name| (*name).to_owned()).collect();

    let mut narrow = proof.experiment.question.clone();
    narrow.subject.require.clone_from(&whole.subject.require);
    // The proof may have had weaker links than were asked for, which must not take the blame.
    let Model { timing, requests_first, .. } = narrow.model;
    narrow.model = Model { timing, requests_first, ..whole.model.clone() };
    if rules.contains(&Assumption::NoRestarts) {
        narrow = narrow.max_crashes(1);
    }
    // A process that counts duplicates has endless silent steps, which the reduction would list
    // before it counts a single state.
    narrow.search.no_reduction |= rules.contains(&Assumption::NoDuplicates);

    // The narrow experiment is searched, and the judge checks its runs against the whole one.
    let without_rules = |question| {
        let mut experiment = asked.with(question).ok()?;
        for rule in rules {
            experiment = experiment.widen(&Widening::Drop(*rule))?;
        }
        Some(experiment)
    };
    let (Some(whole), Some(narrow)) = (without_rules(whole), without_rules(narrow)) else {
        return Ok(None);
    };
    let is_searchable = NetworkRunner::new(&narrow).and_then(|runner| runner.check_searchable());
    if narrow.clocks().is_none() && is_searchable.is_err() {
        return Ok(None);
    }

    // The test has as many timeouts as the proof. With more, it could blame a rule for a bug that
    // only lies beyond the bound. If that bound has ended no run, the proof is about any number.
    let has_gst = proof.network_search().is_some_and(|search| search.has_gst);
    let has_idle_bound =
        !has_gst && proof.search_findings().is_some_and(|found| !found.cut_off.timers);
    // A synchronous search without zones has all its timeouts after GST, where none is counted.
    let are_uncounted = has_gst && rules.contains(&Assumption::NoPauses);
    let any_timeouts = has_idle_bound
        || are_uncounted
        || proof.network_search().is_some_and(|search| search.timeouts_max.is_none());
    let engine = match narrow.clocks() {
        Some(_) => Engine::Clocks,
        None => Engine::Search(Search { liveness: Some(work), any_timeouts, ..Search::OPTIONAL }),
    };
    let result = scheduler
        .ask("doubt", &whole, |scheduler, _| scheduler.run("search", &narrow, engine, Some(work)));
    match result {
        Ok(ledger) => Ok(Some(ledger)),
        // The user has not asked this question, so its refusal is no error of theirs.
        Err(Error::Question { .. }) => Ok(None),
        Err(error) => Err(error),
    }
}

/// Returns the question whose verdict shows the counterexample `run`, which a search without a rule
/// has found. `relaxed` is the user's question without that rule.
fn question_that_shows(relaxed: &Experiment, required: &Required, run: &Run) -> Question {
    let searched = &run.experiment.question;
    let mut question = relaxed.explicit();
    question.subject.set.clone_from(&searched.subject.set);
    question.subject.require = vec![required.name.into()];
    if !relaxed.is_bounded() {
        return question;
    }

    // A question with bounds gets few timeouts unless it names them, and the run may need more.
    // The timeouts of a fair run are not counted.
    let mut needed = searched.bounds.max_timeouts;
    if !required.class.is_progress() {
        needed = needed.max(u8::try_from(run.timeouts()).ok().map(Max::Count));
    }
    if needed > Some(question.bounds.max_timeouts.unwrap_or(USUAL_TIMEOUTS)) {
        question.bounds.max_timeouts = needed;
    }
    question
}
