//! Entry points of the network checker for a statically typed protocol. They erase its types, so
//! that the search engine is compiled only once.

use quorate_kernel::any::{AnyConfig, AnyData, AnyProtocol};
use quorate_kernel::{InputOf, Protocol, Requirement};

use super::breadth_first_search::checkpoint::{Checkpoint, CheckpointFile, read_checkpoint};
use super::breadth_first_search::search;
use super::learning_passes::search_with_persistent_sets;
use super::liveness::infinite_runs::check_liveness;
use super::model::reductions::Reductions;
use super::protocol::ProtocolInterner;
use super::protocol::logged_interner::LoggedInterner;
use super::question::findings::SearchFindings;
use super::question::scope::{InitialConfig, NetworkQuestion, PersistentSets, SearchScope};
use super::question::symmetry;
use crate::inputs_and_results::{SearchBudget, SearchProgress, StopReason};
use crate::network::model::search_cluster::DistributedSearchEndpoint;
use crate::network::model::transition_system::TransitionSystem;

/// The work of the search for a shorter counterexample, times the square of the number of
/// processes. Both the size of a state and the number of its successors grow with that number.
const SHORTEST_WORK: u64 = 10_000_000;
/// The work, in states, by which the test of one orbit may overrun a deadline: about four seconds.
const ORBIT_WORK_MAX: u64 = 2_000_000;

/// Model-checks a message-passing protocol by searching every state within the given bounds, on
/// `threads` threads.
pub fn explore<P: Protocol>(
    question: &NetworkQuestion<'_, P>,
    threads: usize,
    progress: &SearchProgress,
) -> SearchFindings {
    explore_with_checkpoint(question, threads, progress, None, None)
}

/// Searches every state within the bounds, breadth first, on `threads` threads. Resumes from
/// `checkpoint` if given, and writes to `checkpoint_file` if interrupted.
///
/// On one thread, a resumed search finds exactly the same runs as an uninterrupted one. On several
/// threads, the counts and verdicts are the same.
pub fn explore_with_checkpoint<P: Protocol>(
    question: &NetworkQuestion<'_, P>,
    threads: usize,
    progress: &SearchProgress,
    checkpoint_file: Option<&CheckpointFile>,
    checkpoint: Option<Checkpoint>,
) -> SearchFindings {
    with_erased_types(question, |question| {
        search_breadth_first(question, (None, threads), progress, checkpoint_file, checkpoint)
    })
}

/// Runs [`explore_with_checkpoint`] as one host of a distributed state-space search. All hosts must
/// get the same `question`, and all return the same findings. Each host also writes its own
/// checkpoint periodically.
pub fn explore_distributed<P: Protocol>(
    question: &NetworkQuestion<'_, P>,
    (hosts, threads): (&DistributedSearchEndpoint, usize),
    progress: &SearchProgress,
    checkpoint_file: Option<&CheckpointFile>,
    checkpoint: Option<Checkpoint>,
) -> SearchFindings {
    with_erased_types(question, |question| {
        search_breadth_first(
            question,
            (Some(hosts), threads),
            progress,
            checkpoint_file,
            checkpoint,
        )
    })
}

/// Calls `run` with a copy of the model-checking problem in which the protocol's types are erased.
fn with_erased_types<P: Protocol, T>(
    question: &NetworkQuestion<'_, P>,
    run: impl FnOnce(&NetworkQuestion<'_, AnyProtocol>) -> T,
) -> T {
    let config = AnyConfig::of::<P>(question.config.clone());
    let begin = |initial_config: &InitialConfig<InputOf<P>>| InitialConfig {
        traitors: initial_config.traitors.clone(),
        crash_stop: initial_config.crash_stop.clone(),
        origin: initial_config.origin,
        requests: initial_config
            .requests
            .iter()
            .map(|(first, all)| {
                let erased =
                    all.iter().map(|(number, input)| (*number, AnyData::new(input.clone())));
                (*first, erased.collect())
            })
            .collect(),
    };
    run(&NetworkQuestion {
        group: question.group,
        config: &config,
        scope: question.scope.clone(),
        initial_configs: question.initial_configs.iter().map(begin).collect(),
        requirements: question.requirements.iter().cloned().map(Requirement::of).collect(),
        budget: question.budget,
        wide_fingerprints: question.wide_fingerprints,
    })
}

/// Runs the breadth-first search, and then searches for fair cycles. See
/// [`explore_with_checkpoint`](super::explore_with_checkpoint).
pub(crate) fn search_breadth_first(
    question: &NetworkQuestion<'_, AnyProtocol>,
    (hosts, threads): (Option<&DistributedSearchEndpoint>, usize),
    progress: &SearchProgress,
    checkpoint_file: Option<&CheckpointFile>,
    checkpoint: Option<Checkpoint>,
) -> SearchFindings {
    // The tables of the reductions below can be neither saved nor shared.
    if hosts.is_some() || checkpoint_file.is_some() || checkpoint.is_some() {
        let shared = (checkpoint_file, checkpoint);
        return search_all_processes(question, (hosts, threads), progress, shared, |_| false);
    }

    let scope = SearchScope { may_lengthen_runs: true, ..question.scope.clone() };
    let reduced = question.with(scope, question.budget);
    let reductions = Reductions::of(&reduced);
    let shorten = |found: &mut SearchFindings| find_shortest(question, found, threads, progress);

    // For callers, persistent sets leave out about as much as prompt replies do. They need several
    // passes and rule out symmetry, so they are left to groups that are too large for that.
    let is_sparse = question.scope.persistent_sets == PersistentSets::Only;
    let may_be_symmetric = question.slot_count() <= usize::from(symmetry::PROCESSES_MAX);
    if (is_sparse || !(reductions.has_prompt_callers && may_be_symmetric))
        && let Some(found) = search_with_persistent_sets(&reduced, progress, shorten)
    {
        return found;
    }
    if is_sparse {
        let stopped = progress.stop_reason(None).or(Some(StopReason::Time));
        return SearchFindings { stopped, ..SearchFindings::default() };
    }

    let shorten = |found: &mut SearchFindings| reductions.are_used() && shorten(found);
    search_all_processes(&reduced, (None, threads), progress, (None, None), shorten)
}

/// Gives the search that keeps the shortest runs some work to shorten the counterexamples that
/// another has `found`. Returns true if it has finished, and its findings have replaced those.
fn find_shortest(
    question: &NetworkQuestion<'_, AnyProtocol>,
    found: &mut SearchFindings,
    threads: usize,
    progress: &SearchProgress,
) -> bool {
    if found.counterexamples.is_empty() {
        return false;
    }

    let n = question.slot_count() as u64;
    let most = question.budget.steps_max.unwrap_or(u64::MAX);
    let steps_max = most.min(SHORTEST_WORK / (n * n));
    let budget = SearchBudget { steps_max: Some(steps_max), ..question.budget };
    let usual = question.with(question.scope.clone(), budget);
    let mut shortest =
        search_all_processes(&usual, (None, threads), progress, (None, None), |_| false);

    if shortest.stopped.is_none() {
        shortest.other_search_work = found.explored.states + found.further_work;
        *found = shortest;
        return true;
    }

    found.other_search_work = steps_max;
    for long in &mut found.counterexamples {
        let mut shorter = shortest.counterexamples.iter_mut();
        match shorter.find(|short| short.requirement == long.requirement) {
            Some(short) => std::mem::swap(long, short),
            None => found.maybe_not_shortest |= 1 << long.requirement,
        }
    }
    false
}

/// Searches without persistent sets, and begins again if another reduction proves unsound.
/// `shorten` is as in [`search_with_persistent_sets`].
fn search_all_processes(
    question: &NetworkQuestion<'_, AnyProtocol>,
    (hosts, threads): (Option<&DistributedSearchEndpoint>, usize),
    progress: &SearchProgress,
    (checkpoint_file, mut checkpoint): (Option<&CheckpointFile>, Option<Checkpoint>),
    shorten: impl FnOnce(&mut SearchFindings) -> bool,
) -> SearchFindings {
    let mut tables =
        LoggedInterner::new(ProtocolInterner::new(question), checkpoint_file.is_some());
    tables.hosts = hosts;
    if hosts.is_none() && checkpoint_file.is_none() && checkpoint.is_none() {
        let SearchBudget { deadline, steps_max, .. } = question.budget;
        tables.interner.deadline = deadline;

        // The test of an orbit cannot stop half way, and so needs a limit of its own.
        tables.interner.orbit_work_max = steps_max.or(deadline.map(|_| ORBIT_WORK_MAX));
    }
    match resume(&mut tables, &mut checkpoint) {
        None => {
            return SearchFindings {
                stopped: Some(StopReason::HostLost),
                ..SearchFindings::default()
            };
        }
        Some(false) => {
            return SearchFindings { checkpoint_rejected: true, ..SearchFindings::default() };
        }
        Some(true) => {}
    }
    loop {
        if checkpoint.is_none() && !tables.begin() {
            continue;
        }
        let roots = tables.initial_states.clone();
        let (mut found, returned) =
            search(question, tables, threads, progress, (checkpoint_file, checkpoint.take()));
        tables = returned;
        if found.stopped == Some(StopReason::HostLost) || !tables.interner.needs_restart() {
            if !shorten(&mut found) {
                check_liveness(tables.interner, &roots, &mut found, progress);
            }
            return found;
        }
    }
}

/// Restores the interner from a checkpoint, if there is one. Returns false if the checkpoint does
/// not match this program or the other hosts' checkpoints, and `None` if a host is lost.
fn resume(
    tables: &mut LoggedInterner<'_, AnyProtocol>,
    checkpoint: &mut Option<Checkpoint>,
) -> Option<bool> {
    let generation = |checkpoint: &Option<Checkpoint>| {
        checkpoint.as_ref().map_or(0, |one| one.generation).to_be_bytes()
    };
    let latest = tables.all_gather(generation(checkpoint).into())?.into_iter().max()?;
    if latest != generation(checkpoint) {
        // This host exited after writing its part of the latest checkpoint but before renaming it.
        *checkpoint = checkpoint.take().and_then(|Checkpoint { source, .. }| {
            let next = read_checkpoint(&source.pending()).ok()?;
            std::fs::rename(source.pending().path, source.path).ok().map(|()| next)
        });
    }
    let hosts = tables.hosts.take();
    let is_compatible = latest == generation(checkpoint)
        && checkpoint.as_ref().is_none_or(|checkpoint| {
            tables.replay(&checkpoint.call_log) && tables.has_all_ids(checkpoint)
        });
    tables.hosts = hosts;
    Some(
        tables
            .all_gather(vec![is_compatible.into()])?
            .iter()
            .all(|is_compatible| is_compatible == &[1]),
    )
}
