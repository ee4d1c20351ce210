//! Demonstrates the FLP argument: finds a bivalent initial configuration and a schedule that stays
//! bivalent for a given number of steps, preferring the longest-pending event at each step.
//!
//! A state is *bivalent* if two different decisions can be the first after it (Fischer, Lynch,
//! Paterson 1985). The two witness runs are sought among a few simple schedules: at most one
//! process is silent, one chosen timer fires first, and all other events occur oldest first. The
//! test is therefore sound but incomplete.

use std::sync::{Mutex, PoisonError};
use std::time::Instant;

use quorate_kernel::{Links, Protocol, marked_text};

use super::state_graph::SuccessorList;
use crate::network::global_state_encoding::EncodedGlobalState;
use crate::network::model::step::{Step, StepKind};
use crate::network::model::transition::InitialState;
use crate::network::model::worker_tables::WorkerTransitionCache;
use crate::network::protocol::run_reconstruction::reconstruct_run;
use crate::network::protocol::{ObservableEvent, ProtocolInterner};
use crate::network::question::run::MessagePassingRun;
use crate::network::question::scope::{NetworkQuestion, SearchScope};
use crate::network::successors::SuccessorGenerator;

/// The maximum number of steps in a continuation that shows a decision to be reachable from a
/// state.
const WITNESS_MAX: usize = 500;
/// The maximum number of steps that the search tries for each step of the requested bivalent run.
const TRIES_PER_STEP: usize = 64;

/// A run all of whose states are bivalent.
#[derive(Clone, Debug)]
pub struct BivalentRun {
    /// The steps of the bivalent run.
    pub run: MessagePassingRun,
    /// The largest number of steps for which an executed event had been pending.
    pub longest_wait: usize,
    /// For the first and the last state of the run: two different reachable decisions, each with a
    /// run that leads to it.
    pub witnesses: [Vec<(String, MessagePassingRun)>; 2],
}

/// A continuation of a run that shows a decision to be reachable: the interned id of its first
/// outputs, and the steps that lead to them.
type DecisionWitness = (u32, Vec<Step>);

/// A state on the search stack, with its pending events (oldest first) and the step at which each
/// became pending.
struct BivalenceSearchFrame {
    words: Vec<u32>,
    queue: Vec<(u32, usize)>,
    /// The untried steps from this state, each with its encoded successor state. The
    /// longest-pending step is last.
    unexplored: Vec<(Step, Vec<u32>)>,
}

/// Finds a run that stays bivalent for `steps` steps. Returns `None` if no initial configuration is
/// shown bivalent, the run cannot be extended, or time runs out.
pub(crate) fn find_bivalent_run<P: Protocol>(
    question: &NetworkQuestion<'_, P>,
    steps: usize,
) -> Option<BivalentRun> {
    let scope = SearchScope {
        timeouts_max: None,
        reduce_order: false,
        has_gst: false,
        duplicates: false,
        links: match question.scope.links {
            Links::Lossy => Links::Reliable,
            links => links,
        },
        crashes: 0,
        flips: 0,
        ..question.scope.clone()
    };
    let mut interner = ProtocolInterner::new(question);
    let mut roots =
        crate::network::model::transition_system::TransitionSystem::roots(&mut interner);
    roots.retain(|root| interner.is_fault_free(root));
    let shared = Mutex::new(interner);
    let n = question.slot_count();
    let mut scheduler = BivalenceScheduler {
        expander: SuccessorGenerator::new(WorkerTransitionCache::new(&shared), &scope, n),
        n,
        may_silence: question.group.f > 0,
        deadline: question.budget.deadline,
    };
    let found = roots.iter().find_map(|root| {
        let first = scheduler.witnesses(&root.words);
        (first.len() > 1).then_some(())?;
        let (path, longest_wait, last) = scheduler.extend_bivalent(root, steps)?;
        let after = scheduler.witnesses(&last);
        (after.len() > 1).then_some(())?;
        Some((root, first, path, longest_wait, after))
    });
    drop(scheduler);
    let mut interner = shared.into_inner().unwrap_or_else(PoisonError::into_inner);
    let (root, first, path, longest_wait, after) = found?;
    let mut describe = |before: &[Step], witnesses: Vec<DecisionWitness>| {
        let one = |(entry, steps): DecisionWitness| {
            let run = reconstruct_run(&mut interner, root, &[before, &steps].concat(), &[]);
            (format_outputs(&interner, entry), run)
        };
        witnesses.into_iter().map(one).collect::<Vec<_>>()
    };
    let witnesses = [describe(&[], first), describe(&path, after)];
    Some(BivalentRun {
        run: reconstruct_run(&mut interner, root, &path, &[]),
        longest_wait,
        witnesses,
    })
}

/// Formats for display the outputs in the interned list of a step's observable events with id
/// `entry`.
fn format_outputs<P: Protocol>(interner: &ProtocolInterner<'_, P>, entry: u32) -> String {
    let outputs = interner.entries_of(entry).iter().filter_map(|entry| match entry {
        ObservableEvent::Output(output) => Some(marked_text(output)),
        _ => None,
    });
    outputs.collect::<Vec<_>>().join(", ")
}

struct BivalenceScheduler<'s> {
    expander: SuccessorGenerator<'s>,
    n: usize,
    /// True if one process may fall silent, that is, if f > 0.
    may_silence: bool,
    deadline: Option<Instant>,
}

impl BivalenceScheduler<'_> {
    fn is_late(&self) -> bool {
        self.deadline.is_some_and(|deadline| Instant::now() >= deadline)
    }

    fn successors(&mut self, words: &[u32]) -> Vec<(Step, Vec<u32>)> {
        let fifo = self.expander.scope.fifo;
        let fingerprint =
            EncodedGlobalState { words, n: self.n }.fingerprint(fifo, &mut self.expander.tables);
        let mut next = SuccessorList::of(words);
        self.expander.expand(words, fingerprint, &mut next);
        next.all.retain(|(step, _)| {
            matches!(step.kind, StepKind::Deliver | StepKind::Timer | StepKind::Request)
        });
        next.all
    }

    /// Returns the interned id of the list of observable events, such as outputs, that a step
    /// produces; 0 if there are none or the step handles a client request.
    fn entry(&mut self, words: &[u32], step: Step) -> u32 {
        let local_state = words[usize::from(step.process)];
        let (from, _) = self.expander.tables.transition_range(local_state, step.event);
        let transition = self.expander.tables.effects((from + step.branch) as usize);
        if step.kind == StepKind::Request { 0 } else { transition.entry }
    }

    /// Returns up to two continuations of a state that lead to different first outputs. Two prove
    /// that the state is bivalent.
    fn witnesses(&mut self, words: &[u32]) -> Vec<DecisionWitness> {
        let mut found: Vec<DecisionWitness> = Vec::new();
        let silent: Vec<Option<u16>> = match self.may_silence {
            true => std::iter::once(None).chain((0..self.n as u16).map(Some)).collect(),
            false => vec![None],
        };
        for silent in silent {
            for first in 0..self.n as u16 {
                if found.len() > 1 {
                    return found;
                }
                if let Some(path) = self.find_witness(words, silent, first)
                    && found.iter().all(|(entry, _)| *entry != path.0)
                {
                    found.push(path);
                }
            }
        }
        found
    }

    /// Runs to the first output, with process `silent` ignored. If any timer has to fire, that of
    /// process `first` is preferred as the first.
    fn find_witness(
        &mut self,
        words: &[u32],
        silent: Option<u16>,
        first: u16,
    ) -> Option<DecisionWitness> {
        let mut words = words.to_vec();
        let mut queue = Vec::new();
        let mut steps: Vec<Step> = Vec::new();
        while steps.len() < WITNESS_MAX {
            if self.is_late() {
                return None;
            }
            let mut next = self.successors(&words);
            next.retain(|(step, _)| {
                let from = self.expander.tables.event(step.event).from;
                let heard = silent != Some(step.process) && silent != Some(from);
                heard || step.kind == StepKind::Request
            });
            refresh_queue(&mut queue, &next, steps.len());
            let timed = steps.iter().any(|step| step.kind == StepKind::Timer);
            let rank = |step: &Step| match step.kind {
                StepKind::Request => 0,
                StepKind::Deliver => 1,
                _ if step.process == first && !timed => 2,
                _ => 3,
            };
            let (step, after) = next
                .into_iter()
                .min_by_key(|(step, _)| (rank(step), age(&queue, step), step.branch))?;
            queue.retain(|(event, _)| *event != step.event);
            let entry = self.entry(&words, step);
            steps.push(step);
            if entry != 0 {
                return Some((entry, steps));
            }
            words = after;
        }
        None
    }

    /// Extends a run from `root` by `length` steps through bivalent states. Returns the steps, the
    /// longest wait of any event, and the last state.
    fn extend_bivalent(
        &mut self,
        root: &InitialState,
        length: usize,
    ) -> Option<(Vec<Step>, usize, Vec<u32>)> {
        let mut stack = vec![self.frame(root.words.clone(), Vec::new(), 0)];
        let mut path: Vec<(Step, usize)> = Vec::new();
        let mut tries = 0;
        while path.len() < length {
            tries += 1;
            let depth = path.len();
            let top = stack.last_mut()?;
            let Some((step, after)) =
                top.unexplored.pop().filter(|_| tries < TRIES_PER_STEP * length)
            else {
                stack.pop();
                path.pop();
                continue;
            };
            let since = top.queue.iter().find(|(event, _)| *event == step.event);
            let longest_wait = since.map_or(0, |(_, since)| depth - since);
            let mut queue = top.queue.clone();
            queue.retain(|(event, _)| *event != step.event);
            let here = top.words.clone();
            if self.entry(&here, step) != 0 || self.witnesses(&after).len() < 2 {
                continue;
            }
            path.push((step, longest_wait));
            let frame = self.frame(after, queue, depth + 1);
            stack.push(frame);
        }
        let longest_wait = path.iter().map(|(_, longest_wait)| *longest_wait).max().unwrap_or(0);
        let last = stack.pop()?.words;
        Some((path.into_iter().map(|(step, _)| step).collect(), longest_wait, last))
    }

    fn frame(
        &mut self,
        words: Vec<u32>,
        mut queue: Vec<(u32, usize)>,
        depth: usize,
    ) -> BivalenceSearchFrame {
        let mut unexplored = self.successors(&words);
        refresh_queue(&mut queue, &unexplored, depth);
        unexplored.sort_by_key(|(step, _)| std::cmp::Reverse((age(&queue, step), step.branch)));
        BivalenceSearchFrame { words, queue, unexplored }
    }
}

/// Removes disabled events from the queue and appends newly enabled ones.
fn refresh_queue(queue: &mut Vec<(u32, usize)>, next: &[(Step, Vec<u32>)], now: usize) {
    queue.retain(|(event, _)| next.iter().any(|(step, _)| step.event == *event));
    for (step, _) in next {
        if queue.iter().all(|(event, _)| *event != step.event) {
            queue.push((step.event, now));
        }
    }
}

fn age(queue: &[(u32, usize)], step: &Step) -> Option<usize> {
    queue.iter().position(|(event, _)| *event == step.event)
}
