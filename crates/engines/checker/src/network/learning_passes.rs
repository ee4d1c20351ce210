//! Repeats a search with persistent sets until it learns nothing new about the links.

use std::sync::Arc;

use quorate_kernel::Links;
use quorate_kernel::any::AnyProtocol;

use super::breadth_first_search::search;
use super::liveness::infinite_runs::check_liveness;
use super::model::learned_links::LearnedLinks;
use super::model::reductions::Reductions;
use super::protocol::ProtocolInterner;
use super::protocol::logged_interner::LoggedInterner;
use super::question::findings::SearchFindings;
use super::question::scope::{Durations, NetworkQuestion, PersistentSets, SearchScope};
use crate::inputs_and_results::SearchProgress;

/// The most passes, and the most states that they expand together.
const PASSES_MAX: usize = 40;
const STATES_MAX: u64 = 5_000_000;

type Question<'q> = NetworkQuestion<'q, AnyProtocol>;

/// Returns true if no clock runs, and nothing fails before the end of a run. Only messages then
/// relate two processes.
fn is_applicable(question: &Question<'_>) -> bool {
    let scope = &question.scope;
    let mut configs = question.initial_configs.iter();
    scope.persistent_sets != PersistentSets::Off
        && scope.reduce_order
        && (scope.crashes == 0 || Reductions::of(question).postpones_crashes)
        && (scope.flips, scope.twin_copies, scope.losses) == (0, 0, None)
        && scope.links != Links::Lossy
        && scope.durations != Durations::Exact
        && !(scope.has_gst || scope.selective_receive || scope.timers_await_delivery)
        && configs.all(|config| config.traitors.is_empty() && config.crash_stop.is_empty())
}

/// Searches with persistent sets. Returns `None` if the model has none, or they gain too little.
///
/// Their runs have steps that a violation does not need. So `shorten` gets the findings before the
/// infinite runs are searched, and returns true if it has replaced them by finished ones.
pub(super) fn search_with_persistent_sets(
    question: &Question<'_>,
    progress: &SearchProgress,
    shorten: impl FnOnce(&mut SearchFindings) -> bool,
) -> Option<SearchFindings> {
    if !is_applicable(question) {
        return None;
    }
    // One process may run ahead of all others for ever, while a short run violates something.
    let n = question.slot_count();
    let depth_max = Some(200 + 2 * (n * n) as u32);
    let scope = SearchScope { symmetry: false, depth_max, ..question.scope.clone() };
    let reduced = question.with(scope, question.budget);

    let (mut found, tables) = last_pass(&reduced, progress)?;
    if !shorten(&mut found) {
        check_liveness(tables.interner, &tables.initial_states, &mut found, progress);
    }
    Some(found)
}

/// Returns true if some step of a pass could be interrupted by a crash that cannot be postponed.
/// Whether such a step commutes with the others has not been tested.
fn has_crash_within_step(interner: &ProtocolInterner<'_, AnyProtocol>) -> bool {
    let reductions = Reductions::of(interner.question);
    let mut steps = interner.table.effects.iter();
    reductions.postpones_crashes && steps.any(|step| reductions.sees_partial_step(&step.details))
}

/// Returns the first pass whose steps are all described by the tables that it has used, or one that
/// was stopped after a violation.
fn last_pass<'q>(
    question: &'q Question<'q>,
    progress: &SearchProgress,
) -> Option<(SearchFindings, LoggedInterner<'q, AnyProtocol>)> {
    let mut tables = LoggedInterner::new(ProtocolInterner::new(question), false);
    tables.interner.deadline = question.budget.deadline;
    let states_max = question.budget.steps_max.unwrap_or(STATES_MAX).min(STATES_MAX);
    let mut links = Arc::new(LearnedLinks::empty(question.slot_count(), states_max));
    tables.begin().then_some(())?;
    for _ in 0..PASSES_MAX {
        tables.interner.learned_links = Some(Arc::clone(&links));
        let found;
        (found, tables) = search(question, tables, 1, progress, (None, None));
        tables.interner.learned_links = None;
        if tables.interner.needs_restart() || links.gain.is_futile() {
            return None;
        }
        if has_crash_within_step(&tables.interner) {
            return None;
        }
        let is_stopped = found.stopped.is_some();
        // A pass that its tests have stopped is repeated without them.
        if is_stopped && !links.gain.has_costly_tests() {
            return (!found.counterexamples.is_empty()).then_some((found, tables));
        }
        let learned = tables.interner.learn_links(&links, &tables.initial_states);
        if !is_stopped && links.cover(&learned) {
            let is_wanted = question.scope.persistent_sets == PersistentSets::Only;
            return (is_wanted || !links.gain.is_small()).then_some((found, tables));
        }
        links = Arc::new(learned);
    }
    None
}
