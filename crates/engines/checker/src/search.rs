//! The parallel driver of the synchronous model checker, with iterative deepening on the number of
//! faults.

use std::collections::BTreeMap;
use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};

use quorate_kernel::any::AnyRounds;
use quorate_kernel::{Faults, Rounds};
use quorate_simulator::run_in_parallel;

use crate::initial_case_search::{
    CaseSearchResult, CheapestViolation, InitialCaseSearcher, is_slower,
};
use crate::initial_cases::{InitialCase, InitialCaseEnumerator};
use crate::inputs_and_results::{
    FaultCost, LatestDecidingRun, LimitChecker, RoundsCounterexample, RoundsQuestion,
    RoundsSearchResult, RoundsSearchStats, ScriptedRun, SearchBudget, SearchProgress, StopReason,
};

/// The maximum numbers of faults per run in the early search passes, which find small
/// counterexamples quickly.
const INITIAL_FAULT_LIMITS: [u32; 2] = [1, 2];

/// Does what [`search`] does, for a protocol whose types are erased.
///
/// Call this function and not the generic one, because the search is then compiled only here, and
/// with optimisation.
pub fn search_erased(
    question: &RoundsQuestion<'_, AnyRounds>,
    threads: usize,
    progress: &SearchProgress,
) -> RoundsSearchResult<AnyRounds> {
    search(question, threads, progress)
}

/// Model checks a synchronous protocol on `threads` threads. The result does not depend on the
/// thread count.
///
/// Runs with few faults are searched first. After a violation, the search continues for
/// [`SearchBudget::after_violation`] to check the other requirements.
pub fn search<R: Rounds>(
    question: &RoundsQuestion<'_, R>,
    threads: usize,
    progress: &SearchProgress,
) -> RoundsSearchResult<R> {
    let mut budget = question.budget;
    let mut first: Option<RoundsSearchResult<R>> = None;
    if worth_deepening(question) {
        for limit in INITIAL_FAULT_LIMITS {
            let answer = search_pass(question, limit, threads, progress, &budget);
            if answer.stopped.is_some_and(|stop| stop == StopReason::Time) {
                return answer;
            }
            if !answer.findings.is_empty() {
                budget.steps_max = budget.steps_max.into_iter().chain(budget.after_violation).min();
                first = Some(answer);
                break;
            }
        }
    }
    let mut answer = search_pass(question, u32::MAX, threads, progress, &budget);
    // An interrupted pass may have missed violations that an earlier, complete pass found.
    for finding in first.map(|answer| answer.findings).unwrap_or_default() {
        let known = answer.findings.iter_mut().find(|f| f.requirement == finding.requirement);
        match known {
            Some(known) if (known.faults, known.lost) <= (finding.faults, finding.lost) => {}
            Some(known) => *known = finding,
            None => answer.findings.push(finding),
        }
    }
    answer.findings.sort_unstable_by_key(|finding| finding.requirement);
    answer
}

fn worth_deepening<R: Rounds>(question: &RoundsQuestion<'_, R>) -> bool {
    let model = &question.model;
    model.flips_max > 0 || (model.faulty_max > 0 && model.faults >= Faults::Omission)
}

type IndexedCaseResult<R> = (usize, InitialCase<R>, CaseSearchResult);

/// Searches all faulty sets and input vectors once, with at most `limit` faults per run.
fn search_pass<R: Rounds>(
    question: &RoundsQuestion<'_, R>,
    limit: u32,
    threads: usize,
    progress: &SearchProgress,
    budget: &SearchBudget,
) -> RoundsSearchResult<R> {
    let limits = LimitChecker::new(progress, budget);
    let source = Mutex::new(InitialCaseEnumerator::new(question).enumerate());
    let done: Mutex<Vec<IndexedCaseResult<R>>> = Mutex::new(Vec::new());
    let stopped: Mutex<Option<StopReason>> = Mutex::new(None);
    let (fired_rules, tested) = (AtomicU64::new(0), AtomicU64::new(0));
    run_in_parallel(0..threads.max(1), |_| {
        let mut worker = InitialCaseSearcher::new(question, limit, progress, limits.clone());
        let mut mine: Vec<IndexedCaseResult<R>> = Vec::new();
        while stopped.lock().is_ok_and(|stop| stop.is_none()) {
            let next = source.lock().ok().and_then(|mut cases| cases.next());
            let Some((at, case)) = next else { break };
            match search_case(&mut worker, &case) {
                Ok(outcome) => mine.push((at, case, outcome)),
                Err(stop) => {
                    if let Ok(mut slot) = stopped.lock() {
                        slot.get_or_insert(stop);
                    }
                }
            }
            progress.add(&progress.cases_done, 1);
        }
        fired_rules.fetch_or(worker.tables.fired_rules, Ordering::Relaxed);
        tested.fetch_or(worker.tested, Ordering::Relaxed);
        if let Ok(mut all) = done.lock() {
            all.append(&mut mine);
        }
    });
    let mut entries = done.into_inner().unwrap_or_default();
    entries.sort_unstable_by_key(|(at, _, _)| *at);
    let mut stopped = stopped.into_inner().unwrap_or_default();
    let results = findings(question, limit, progress, &entries).and_then(|findings| {
        // A pass with a fault limit looks only for violations, not for the slowest runs.
        let all = limit == u32::MAX && stopped.is_none();
        let slowest = if all { slowest(question, limit, progress, &entries)? } else { Vec::new() };
        Ok((findings, slowest))
    });
    let (findings, slowest) = results.unwrap_or_else(|stop| {
        stopped = stopped.or(Some(stop));
        (Vec::new(), Vec::new())
    });
    let work = total_stats(question, &entries);
    RoundsSearchResult {
        stopped,
        work,
        findings,
        slowest,
        fired_rules: fired_rules.into_inner(),
        tested: tested.into_inner(),
    }
}

fn search_case<R: Rounds>(
    worker: &mut InitialCaseSearcher<'_, '_, R>,
    case: &InitialCase<R>,
) -> Result<CaseSearchResult, StopReason> {
    let mut outcome = CaseSearchResult::default();
    let layers = worker.search_layers(case, &mut outcome)?;
    if let Some(last) = layers.last() {
        worker.check_final_states(case, last, &mut outcome);
    }
    Ok(outcome)
}

fn total_stats<R: Rounds>(
    question: &RoundsQuestion<'_, R>,
    entries: &[IndexedCaseResult<R>],
) -> RoundsSearchStats {
    let mut work = RoundsSearchStats::default();
    for (_, case, outcome) in entries {
        work.add(&RoundsSearchStats {
            runs: outcome.runs.saturating_mul(case.orbit_size),
            cases: 1,
            cases_covered: case.orbit_size,
            states: outcome.states,
            transitions: outcome.transitions,
            depth: question.arena.last,
        });
    }
    work
}

/// Returns the counterexample with the fewest faults for each violated requirement.
fn findings<R: Rounds>(
    question: &RoundsQuestion<'_, R>,
    limit: u32,
    progress: &SearchProgress,
    entries: &[IndexedCaseResult<R>],
) -> Result<Vec<RoundsCounterexample<R>>, StopReason> {
    let mut findings = Vec::new();
    for requirement in 0..question.requirements.len() {
        let mut runs = 0u128;
        let mut best: Option<(&InitialCase<R>, CheapestViolation)> = None;
        for (_, case, outcome) in entries {
            let Some(violated) = outcome.violated[requirement] else { continue };
            runs = runs.saturating_add(violated.runs.saturating_mul(case.orbit_size));
            // Among runs of equal cost, prefer the one with the smaller faulty set.
            let order = |case: &InitialCase<R>, violated: &CheapestViolation| {
                (violated.cost, case.faulty.len())
            };
            if best.is_none_or(|(known, b)| order(case, &violated) < order(known, &b)) {
                best = Some((case, violated));
            }
        }
        let Some((case, violated)) = best else { continue };
        findings.push(RoundsCounterexample {
            requirement,
            faults: violated.cost.faults,
            lost: violated.cost.lost,
            runs,
            run: reconstruct_run(question, limit, progress, case, violated.index)?,
        });
    }
    Ok(findings)
}

/// Reconstructs the run from one faulty set and input vector that ends in the state at `index` of
/// the last BFS layer.
fn reconstruct_run<R: Rounds>(
    question: &RoundsQuestion<'_, R>,
    limit: u32,
    progress: &SearchProgress,
    case: &InitialCase<R>,
    index: usize,
) -> Result<ScriptedRun<R>, StopReason> {
    let unlimited = SearchBudget { deadline: None, steps_max: None, ..question.budget };
    let limits = LimitChecker::new(progress, &unlimited);
    let mut worker = InitialCaseSearcher::new(question, limit, progress, limits);
    let layers = worker.search_layers(case, &mut CaseSearchResult::default())?;
    let script = worker.fault_script(&layers, index)?;
    Ok(ScriptedRun { inputs: case.inputs.clone(), faulty: case.faulty.clone(), script })
}

/// An initial case (faulty set and input vector) with its latest decision round, the fault cost of
/// that run, and the index of its final state in the last BFS layer.
type CaseLatestDecision<'c, R> = (&'c InitialCase<R>, (u16, FaultCost, usize));

/// Returns the latest-deciding run for each number of failures.
fn slowest<R: Rounds>(
    question: &RoundsQuestion<'_, R>,
    limit: u32,
    progress: &SearchProgress,
    entries: &[IndexedCaseResult<R>],
) -> Result<Vec<LatestDecidingRun<R>>, StopReason> {
    let mut latest: BTreeMap<u16, CaseLatestDecision<'_, R>> = BTreeMap::new();
    for (_, case, outcome) in entries {
        for (failures, here) in &outcome.slowest {
            let known = latest.entry(*failures).or_insert((case, *here));
            if is_slower((here.0, here.1), (known.1.0, known.1.1)) {
                *known = (case, *here);
            }
        }
    }
    let all = latest.into_iter().map(|(failures, (case, (round, _, index)))| {
        let run = reconstruct_run(question, limit, progress, case, index)?;
        Ok(LatestDecidingRun { failures, round, run })
    });
    all.collect()
}
