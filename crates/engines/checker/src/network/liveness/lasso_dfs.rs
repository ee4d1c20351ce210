//! A heuristic depth-first search for an infinite run without outputs. It schedules the
//! longest-pending event first and avoids states in which an output is enabled, so the cycles that
//! it finds tend to be fair.

use super::fair_cycles::{FairCycleFinder, Lasso};
use super::round_normalisation::RoundNormaliser;
use super::state_graph::StateGraph;
use crate::network::graph_search_limits::GraphSearchLimits;
use crate::network::model::step::{Step, StepKind};
use crate::network::model::transition::InitialState;
use crate::network::question::fairness::Fairness;
use crate::network::successors::SuccessorGenerator;

/// A state on the depth-first search stack.
struct DfsFrame {
    at: u32,
    /// The pending events, oldest first.
    queue: Vec<u32>,
    /// The unexplored steps and their target states; the last is tried next.
    unexplored: Vec<(Step, u32)>,
}

/// The number of states expanded between two checks of the time, memory and cancellation limits.
const POLL_INTERVAL: u64 = 256;

/// Searches depth first for fair lassos that violate a requirement in `wanted`, and returns them
/// with the explored part of the graph. Returns `None` if a handler behaves differently when all
/// round numbers are shifted.
pub(crate) fn find_lassos_depth_first(
    expander: &mut SuccessorGenerator<'_>,
    normaliser: &mut RoundNormaliser,
    roots: &[InitialState],
    (wanted, fairness): (u64, Fairness),
    (limits, states_max): (&GraphSearchLimits<'_>, usize),
) -> Option<(StateGraph, Vec<(usize, Lasso)>)> {
    let mut graph = StateGraph::with_roots(expander, roots, Some(normaliser));
    let mut on_stack = vec![false; graph.len()];
    let (mut back_edges, mut next_check) = (0u64, 1);
    let (mut expanded, mut stack) = (0u64, Vec::new());
    for root in 0..graph.roots {
        stack.push(expand_frame(&mut graph, expander, normaliser, root, Vec::new(), limits)?);
        while let Some(top) = stack.last_mut() {
            on_stack.resize(graph.len(), false);
            on_stack[top.at as usize] = true;
            let Some((step, to)) = top.unexplored.pop() else {
                on_stack[top.at as usize] = false;
                stack.pop();
                continue;
            };
            if on_stack[to as usize] {
                back_edges += 1;
                if back_edges == next_check {
                    next_check *= 2;
                    let found =
                        FairCycleFinder::new(&graph, expander, fairness).find(wanted, limits).0;
                    if !found.is_empty() {
                        return Some((graph, found));
                    }
                }
                continue;
            }
            // A state that was already expanded yielded no lasso.
            if !graph.targets(to).is_empty() {
                continue;
            }
            let mut queue = top.queue.clone();
            queue.retain(|event| *event != step.event);
            expanded += 1;
            let late = (expanded % POLL_INTERVAL == 0 || limits.is_work_spent())
                && limits.stop_reason(graph.bytes() + expander.bytes()).is_some();
            if late || graph.len() > states_max {
                return Some((graph, Vec::new()));
            }
            let next = expand_frame(&mut graph, expander, normaliser, to, queue, limits)?;
            // In a fair run, an enabled output eventually occurs unless it is disabled, so skip
            // such states.
            let ends = |(step, after): &(Step, u32)| produces_output(&graph, *step, (to, *after));
            if !next.unexplored.iter().any(ends) {
                stack.push(next);
            }
        }
    }
    let found = FairCycleFinder::new(&graph, expander, fairness).find(wanted, limits).0;
    Some((graph, found))
}

/// Returns true if a step other than a client request changes the run's recorded inputs and
/// outputs.
fn produces_output(graph: &StateGraph, step: Step, (from, to): (u32, u32)) -> bool {
    step.kind != StepKind::Request
        && graph.state(from).observations() != graph.state(to).observations()
}

fn expand_frame(
    graph: &mut StateGraph,
    expander: &mut SuccessorGenerator<'_>,
    normaliser: &mut RoundNormaliser,
    at: u32,
    mut queue: Vec<u32>,
    limits: &GraphSearchLimits<'_>,
) -> Option<DfsFrame> {
    let steps = graph.expand_state(expander, Some(normaliser), at, limits)?;
    let mut new: Vec<u32> = steps.iter().map(|step| step.event).collect();
    new.retain(|event| !queue.contains(event));
    new.sort_unstable();
    new.dedup();
    queue.retain(|event| steps.iter().any(|step| step.event == *event));
    queue.extend(new);
    let targets = graph.targets(at).iter().copied();
    let mut unexplored: Vec<(Step, u32)> = steps.into_iter().zip(targets).collect();
    let age = |step: &Step| queue.iter().position(|event| *event == step.event);
    unexplored.sort_by_key(|(step, _)| std::cmp::Reverse(age(step)));
    Some(DfsFrame { at, queue, unexplored })
}
