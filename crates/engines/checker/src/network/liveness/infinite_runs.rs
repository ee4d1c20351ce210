//! Checks liveness properties on fair infinite runs, after the reachability search.

use std::sync::{Mutex, PoisonError};

use quorate_kernel::{Links, Protocol};

use super::fair_cycles::{FairCycleFinder, Lasso};
use super::lasso_dfs::find_lassos_depth_first;
use super::round_normalisation::RoundNormaliser;
use super::state_graph::StateGraph;
use crate::inputs_and_results::{SearchProgress, StopReason};
use crate::network::global_state_encoding::members;
use crate::network::graph_search_limits::GraphSearchLimits;
use crate::network::model::step::Step;
use crate::network::model::transition::InitialState;
use crate::network::model::worker_tables::WorkerTransitionCache;
use crate::network::protocol::ProtocolInterner;
use crate::network::protocol::run_reconstruction::reconstruct_run;
use crate::network::protocol::symmetry_tables::SymmetryTables;
use crate::network::question::fairness::Fairness;
use crate::network::question::findings::{Counterexample, LivenessStats, SearchFindings};
use crate::network::question::scope::SearchScope;
use crate::network::successors::SuccessorGenerator;

/// The default bounds on round numbers in liveness checking, as multiples of the number of
/// processes: for the full state graph, and for the depth-first search.
const DEFAULT_ROUND_FACTORS: (u32, u32) = (2, 6);

/// The maximum number of states in the depth-first search for lassos.
const DFS_STATES_MAX: usize = 200_000;

/// The transitions of each search of the first and of the second brief attempt.
const BRIEF_TRANSITIONS: [u64; 2] = [20_000, 100_000];

/// Searches for fair infinite runs that violate a liveness property for which no counterexample is
/// known yet.
///
/// Under partial synchrony it searches after GST. Otherwise timeouts are unbounded, and it first
/// searches the smaller model without failures or message loss, whose infinite runs are also runs
/// of the full model.
pub(crate) fn check_liveness<P: Protocol>(
    mut interner: ProtocolInterner<'_, P>,
    roots: &[InitialState],
    found: &mut SearchFindings,
    progress: &SearchProgress,
) {
    // This search has limits of its own, and would not report a truncated step.
    interner.deadline = None;

    let wanted = found.open_liveness();
    // The search for fair cycles keeps the processes that wait in 64 bits.
    if interner.question.scope.fairness.is_none() || interner.question.slot_count() > 64 {
        return;
    }
    let (scope, budget) = (&interner.question.scope, &interner.question.budget);
    let cut = found.cut_off.any() && !scope.has_gst;
    // Obligations may be absent so far only because a timer is blocked after GST.
    let may_block = scope.has_gst && found.counterexamples.is_empty();
    if !(found.unchecked_cycles || cut) || found.stopped.is_some() || wanted == 0 && !may_block {
        return;
    }
    let limits = GraphSearchLimits::new(budget, budget.liveness_transitions, progress);
    let unreduced = SearchScope { reduce_order: false, ..scope.clone() };
    let any_timeouts = SearchScope {
        timeouts_max: None,
        rounds: scope
            .rounds
            .or(Some(DEFAULT_ROUND_FACTORS.0 * u32::from(interner.question.group.n))),
        ..unreduced.clone()
    };
    let fault_free = SearchScope {
        links: if any_timeouts.links == Links::Lossy {
            Links::Reliable
        } else {
            any_timeouts.links
        },
        duplicates: false,
        losses: None,
        crashes: 0,
        flips: 0,
        timers_await_delivery: true,
        ..any_timeouts.clone()
    };
    let fault_free_roots: Vec<InitialState> =
        roots.iter().filter(|root| interner.is_fault_free(root)).cloned().collect();
    let is_fault_free = fault_free == any_timeouts && fault_free_roots.len() == roots.len();
    interner.symmetry_tables = SymmetryTables::default();
    if unreduced.has_gst {
        search_scope(interner, (&unreduced, roots, true), (found, roots), &limits);
        return;
    }
    // Retransmissions pile up on reliable links, but form a set on links that repeat. So there the
    // full model may be small although the one without faults is infinite.
    // And in a problem of one's own, the retries that pile up often have a short cycle among them.
    // The last attempt may never get to the full model, so with both reasons it gets two chances.
    let has_own_problem = !any_timeouts.observes_inputs_and_outputs;
    let sizes = match (any_timeouts.duplicates, has_own_problem) {
        (true, true) => &BRIEF_TRANSITIONS[..],
        (true, false) | (false, true) => &BRIEF_TRANSITIONS[..1],
        (false, false) => &[],
    };
    let brief = Vec::from_iter(sizes.iter().map(|size| [(); 2].map(|()| limits.brief(*size))));
    let attempts = brief.iter().map(<[_; 2]>::each_ref).chain([[&limits; 2]]);
    for [first, second] in attempts {
        let without_faults = (&fault_free, &fault_free_roots[..], is_fault_free);
        interner = search_scope(interner, without_faults, (found, roots), first);
        if is_fault_free || found.open_liveness() == 0 {
            return;
        }
        interner = search_scope(interner, (&any_timeouts, roots, true), (found, roots), second);
        if found.open_liveness() == 0
            || found.liveness.is_some_and(|search| search.stopped.is_none())
        {
            return;
        }
    }
}

/// Searches for fair lassos within `scope`, from the initial states `from`, and adds them to the
/// findings.
fn search_scope<'q, P: Protocol>(
    interner: ProtocolInterner<'q, P>,
    (scope, from, covers_model): (&SearchScope, &[InitialState], bool),
    (found, roots): (&mut SearchFindings, &[InitialState]),
    limits: &GraphSearchLimits<'_>,
) -> ProtocolInterner<'q, P> {
    let (group, slots) = (interner.question.group, interner.question.slot_count());
    let round_bound = interner.question.scope.rounds;
    let shared = Mutex::new(interner);
    let wanted = found.open_liveness();
    let dfs_scope = SearchScope {
        rounds: round_bound.or(Some(DEFAULT_ROUND_FACTORS.1 * u32::from(group.n))),
        ..scope.clone()
    };
    let mut expander =
        SuccessorGenerator::new(WorkerTransitionCache::new(&shared), &dfs_scope, slots);
    expander.watch = Some((limits.progress, limits.deadline));
    let mut normaliser = RoundNormaliser::new(group.size(), scope, &expander.tables);
    let goal = (wanted, scope.fairness.unwrap_or_default());
    let dfs_result = match scope.has_gst {
        true => None,
        false => find_lassos_depth_first(
            &mut expander,
            &mut normaliser,
            from,
            goal,
            (limits, DFS_STATES_MAX),
        ),
    };
    // A lasso is replayed with its actual round numbers, however high they get.
    let unbounded = SearchScope { rounds: None, ..scope.clone() };
    let mut witnesses: Vec<LivenessCounterexample> = Vec::new();
    let mut dfs_graph = None;
    if let Some((graph, lassos)) = dfs_result {
        expander.scope = &unbounded;
        let real = |one| replay_lasso(&graph, &mut expander, &mut normaliser, one);
        witnesses.extend(lassos.iter().filter_map(real));
        dfs_graph = Some(graph).filter(|_| !witnesses.is_empty());
    }
    let (graph, all, stopped) = match dfs_graph {
        Some(graph) => (graph, false, None),
        None => {
            expander.scope = scope;
            let (graph, lassos, stopped) =
                search_full_graph(&mut expander, &mut normaliser, from, goal, (limits, found));
            expander.scope = &unbounded;
            let real = |one| replay_lasso(&graph, &mut expander, &mut normaliser, one);
            witnesses.extend(lassos.iter().filter_map(real));
            expander.scope = scope;
            // A lasso that cannot be replayed is not reported, but the search then does not count
            // as exhaustive.
            let all = witnesses.len() == lassos.len();
            (graph, all, stopped)
        }
    };
    let left = witnesses.iter().fold(wanted, |left, one| left & !(1 << one.requirement));
    expander.scope = &unbounded;
    let ends = complete_runs(&graph, &mut expander, &mut normaliser, left);
    let is_complete = covers_model && all && ends.iter().all(Option::is_some);
    witnesses.extend(ends.into_iter().flatten());
    let (states, transitions) = (graph.len() as u64, graph.transitions());
    drop(expander);
    let mut interner = shared.into_inner().unwrap_or_else(PoisonError::into_inner);
    // The first random choice may come only beyond the bound on timeouts.
    found.is_randomised |= interner.is_randomised;
    // A panic beyond the bound on timeouts hides the rest of its run.
    let covers_model = is_complete && !interner.has_panicked();
    found.liveness =
        Some(LivenessStats { stopped, cut_off: graph.cut_off, covers_model, states, transitions });
    found.unchecked_cycles = found.liveness.is_none_or(|forever| !forever.is_complete());
    for LivenessCounterexample { requirement, root, steps, stem, round_shift } in witnesses {
        let Some(root) = roots.iter().find(|one| one.words == graph.words(root)) else { continue };
        let mut run = reconstruct_run(&mut interner, root, &steps, &[]);
        (run.cycle_start, run.round_shift) = (stem, round_shift as u32);
        found.counterexamples.push(Counterexample { requirement, complete: stem.is_none(), run });
    }
    found.counterexamples.sort_by_key(|violated| violated.requirement);
    interner
}

/// A lasso or complete finite run that violates a requirement, with actual (not normalised) round
/// numbers.
struct LivenessCounterexample {
    requirement: usize,
    root: u32,
    steps: Vec<Step>,
    /// The number of steps before the cycle; `None` for a finite run.
    stem: Option<usize>,
    /// The increase of all round numbers in each iteration of the cycle.
    round_shift: i64,
}

/// Replays two iterations of a lasso's cycle with actual round numbers. Returns `None` if the cycle
/// does not repeat.
fn replay_lasso(
    graph: &StateGraph,
    expander: &mut SuccessorGenerator<'_>,
    normaliser: &mut RoundNormaliser,
    (requirement, lasso): &(usize, Lasso),
) -> Option<LivenessCounterexample> {
    let path = [&lasso.stem[..], &lasso.cycle, &lasso.cycle].concat();
    let (mut steps, round_shift) = graph.concretise(expander, normaliser, lasso.root, &path)?;
    let (stem, cycle) = (lasso.stem.len(), lasso.cycle.len());
    let after = |len: usize| if len == 0 { 0 } else { round_shift[len - 1] };
    let once = after(stem + cycle) - after(stem);
    steps.truncate(stem + cycle);
    let (requirement, root) = (*requirement, lasso.root);
    let again = after(stem + 2 * cycle) - after(stem + cycle) == once;
    again.then_some(LivenessCounterexample {
        requirement,
        root,
        steps,
        stem: Some(stem),
        round_shift: once,
    })
}

/// Builds the full state graph and returns it with its fair violating lassos, and the reason why
/// the search stopped early, if it did.
fn search_full_graph(
    expander: &mut SuccessorGenerator<'_>,
    normaliser: &mut RoundNormaliser,
    from: &[InitialState],
    (wanted, fairness): (u64, Fairness),
    (limits, found): (&GraphSearchLimits<'_>, &mut SearchFindings),
) -> (StateGraph, Vec<(usize, Lasso)>, Option<StopReason>) {
    let lowered = StateGraph::build(expander, from, Some(normaliser), limits);
    let (graph, stopped) =
        lowered.or_else(|| StateGraph::build(expander, from, None, limits)).unwrap_or_default();
    if stopped.is_some() {
        return (graph, Vec::new(), stopped);
    }
    let mut cycles = FairCycleFinder::new(&graph, expander, fairness);
    let (lassos, stopped) = cycles.find(wanted, limits);
    found.inconclusive |= cycles.inconclusive;
    found.blocks_timers |= cycles.blocks_timers;
    (graph, lassos, stopped)
}

/// Returns one complete finite run for each requirement in `wanted` that such a run violates, or
/// `None` where replay fails. These runs have more timeouts than the reachability search allowed.
fn complete_runs(
    graph: &StateGraph,
    expander: &mut SuccessorGenerator<'_>,
    normaliser: &mut RoundNormaliser,
    mut wanted: u64,
) -> Vec<Option<LivenessCounterexample>> {
    let mut all = Vec::new();
    for (end, observations, status) in &graph.terminal {
        let violated = expander.tables.violations(*observations, *status) & wanted;
        wanted &= !violated;
        for requirement in members(violated) {
            let (root, path) = graph.steps_to(expander, *end);
            let steps = graph.concretise(expander, normaliser, root, &path).map(|(steps, _)| steps);
            all.push(steps.map(|steps| LivenessCounterexample {
                requirement,
                root,
                steps,
                stem: None,
                round_shift: 0,
            }));
        }
    }
    all
}
