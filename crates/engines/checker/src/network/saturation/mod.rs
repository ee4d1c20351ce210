//! The saturated search, for monotone requirements on a network (decision 0055).
//!
//! A message that was sent can be delivered any number of times, or never. A state has the set of
//! sent messages and of facts, the faults that are left, and a *set* of local states for each
//! process. There are five rules:
//!
//! 1. A step is silent if it adds nothing and is not counted. Each set is closed under such steps.
//! 2. A move is all steps from a set that add the same at the same cost.
//! 3. A free move that loses no local state is made at once.
//! 4. A move is dropped if another, perhaps with a second after it, does as much for no more.
//! 5. A state is dropped if another contains it.
//!
//! A step reads only its own process's state and the sent messages, and more of those disable
//! nothing. So a state simulates every state that it contains, and only such states are dropped.

mod antichain;
mod bounded;
mod closure;
mod counterexample;
mod items;
pub(crate) mod layers;
mod limits;
mod local_graph;
mod local_steps;
mod moves;

use quorate_kernel::any::AnyProtocol;
use quorate_kernel::monotone::Witnesses;

use self::bounded::BoundedSearch;
use self::limits::{Cost, Work};
use self::local_graph::LocalGraph;
use super::global_state_encoding::members;
use super::model::step::PathFromInitialState;
use super::protocol::ProtocolInterner;
use super::protocol::final_report::complete_findings;
use super::question::findings::{SaturationStats, SearchFindings};
use super::question::scope::NetworkQuestion;
use crate::{SearchProgress, StopReason};

type Interner<'q> = ProtocolInterner<'q, AnyProtocol>;
type Result<T> = std::result::Result<T, StopReason>;

/// The largest group in which a monitor is asked about every set of crashed processes.
const CRASHED_GROUP_MAX: u16 = 12;

/// Searches for violations of the monotone requirements. Crashes must be steps in the scope.
pub(crate) fn saturate(
    question: &NetworkQuestion<'_, AnyProtocol>,
    progress: &SearchProgress,
) -> SearchFindings {
    let (served, panics) = (served(question), question.implicit_requirements());
    let mut search =
        BoundedSearch::new(LocalGraph::new(question, served, Work::new(question, progress)));
    let (mut open, mut paths) = (served, Vec::new());
    let proved = match search.start().and_then(|()| search.next_violation(open)) {
        // The violation may be due to widening. A real one probably needs no other messages.
        Ok(Some((state, violated))) if question.scope.is_widened => {
            (search, open) = (search.within(state), open & !violated);
            let first = search.start().and_then(|()| search.next_violation(served));
            first
                .and_then(|first| collect(&mut search, first, &mut served.clone(), &mut paths))
                .map(|_| 0)
        }
        first => first.and_then(|first| collect(&mut search, first, &mut open, &mut paths)),
    };
    let mut found = SearchFindings {
        stopped: proved.err(),
        explored: search.search.explored,
        ..SearchFindings::default()
    };
    let (exceeded, mut graph) = (search.search.closures.exceeded, search.search.closures.graph);
    (found.cut_off.timers, found.cut_off.rounds) =
        (exceeded.contains(Cost::TIMEOUT), graph.exceeds_rounds);
    // The monitors that were not run might panic too.
    let unseen =
        if served.count_ones() as usize == question.requirements.len() { 0 } else { panics };
    found.saturation = Some(SaturationStats {
        holding: proved.unwrap_or(0) & !unseen,
        alarms: served & !open,
        limits_retries: exceeded.contains(Cost::RETRY),

        trusts_declaration: members(served).any(|at| !question.requirements[at].is_standard()),
        work: graph.work.done,
    });
    found.fired_rules = graph.cover();
    let checked = graph.checked_histories();
    paths.sort_by_key(|(requirement, ..)| *requirement);
    complete_findings(&mut graph.interner, &mut found, paths, &checked);
    found.liveness_requirements &= !served;
    // Lies about later rounds are not even listed.
    found.cut_off.rounds |= found.has_lies
        && question.scope.rounds.is_some()
        && graph.interner.infos.iter().any(|info| info.round > 0);
    found
}

/// Adds a path for this violation and for the next ones, and takes their requirements from `open`.
/// Returns the requirements that hold.
fn collect(
    search: &mut BoundedSearch<'_>,
    mut next: Option<(u32, u64)>,
    open: &mut u64,
    paths: &mut Vec<(usize, bool, PathFromInitialState)>,
) -> Result<u64> {
    let panics = search.graph().interner.question.implicit_requirements();
    while let Some((state, violated)) = next {
        *open &= !violated;
        let (root, steps) = search.steps_to(state)?;
        for requirement in members(violated) {
            let path = counterexample::shortened(search.graph(), &root, &steps, requirement)?;
            paths.extend(path.map(|path| (requirement, false, path)));
        }
        // No monitor sees beyond a panic.
        if *open == panics || violated & panics != 0 {
            return Ok(0);
        }
        search.graph().work.end_soon();
        next = search.next_violation(*open)?;
    }
    Ok(*open)
}

/// Returns the requirements that are monotone in this question: bit k stands for requirement k.
fn served(question: &NetworkQuestion<'_, AnyProtocol>) -> u64 {
    let NetworkQuestion { scope, group, requirements, .. } = question;
    let mut queues = question.initial_configs.iter().flat_map(|config| &config.requests);
    let shifts_inputs =
        scope.restarts.min(scope.crashes) > 0 && queues.any(|(_, all)| all.len() > 1);
    let is_served = |witnesses: Witnesses| match witnesses {
        Witnesses::OneWithCountedInputs if shifts_inputs => false,
        _ => !witnesses.has_inputs() || scope.crashes == 0 || group.n <= CRASHED_GROUP_MAX,
    };
    let served = (0..).zip(requirements).filter(|(_, required)| {
        required.declaration().is_some_and(|declared| is_served(declared.witnesses))
    });
    served.map(|(at, _)| 1 << at).sum()
}
