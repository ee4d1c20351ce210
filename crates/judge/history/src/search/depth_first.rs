//! Depth-first search for a linearization: Wing and Gong ("Testing and verifying concurrent
//! objects", JPDC 1993, section 3) with Lowe's memoisation ("Testing for linearizability", CCPE
//! 2017, section 3), which explores each pair of a state and a set of linearized operations once.
//!
//! The linearized set is stored as its complement among the operations invoked before the earliest
//! completion not yet linearized. A cache entry therefore grows with the concurrency, not with the
//! length of the history.
//!
//! The search does not guess which writes were overwritten unseen. A write is pending until it is
//! observed or due, and may then be hidden just before a write that was linearized in the meantime.

use super::indeterminate_classes::{
    IndeterminateOperationClass, LiveClasses, indeterminate_classes,
};
use super::specification::{
    LinearizationFailurePoint, LinearizationOutcome, RealTimeInterval, SequentialSpecification,
    UNOBSERVED_STATE,
};
use super::visited_configurations::VisitedConfigurations;
use crate::limits::{Limits, StopReason};

/// The number of search configurations explored between two checks of the time and memory limits.
const LIMIT_CHECK_INTERVAL: u64 = 64;
/// The number of concurrent operations above which the search checks its time and memory limits at
/// every step.
const HIGH_CONCURRENCY: usize = 1000;
/// The number of more urgent operations among which an interchangeable one is looked for.
const MAX_TWINS: usize = 64;

/// Searches depth-first for a linearization, and adds the number of configurations explored to
/// `configurations`.
pub(crate) fn search_depth_first(
    object: &mut dyn SequentialSpecification,
    intervals: &[RealTimeInterval],
    limits: Limits,
    configurations: &mut u64,
) -> LinearizationOutcome {
    let mut search = DepthFirstSearch::new(object, intervals);
    let outcome = search.run(limits);
    *configurations += search.explored;
    outcome
}

#[derive(Clone, Copy, PartialEq)]
enum Choice {
    Completed(u32),
    Indeterminate(u32),
    /// The write took effect just before the latest completed write that was linearized.
    Hidden(u32),
}

struct Frame {
    choice: Choice,
    state: u32,
    base: usize,
    /// Whether the choice is a write that was not yet due.
    is_early_write: bool,
    /// After the choice, the writes that were invoked before this event can be hidden.
    hides_until: u32,
    /// The earliest completion that was pending before the choice: its operation and its event.
    due: (u32, u32),
}

struct DepthFirstSearch<'s> {
    object: &'s mut dyn SequentialSpecification,
    pending: UnlinearizedEventList,
    classes: Vec<IndeterminateOperationClass>,
    live: LiveClasses,
    visited: VisitedConfigurations,
    /// The untried choices of the operation to linearize next, each with its resulting state, for
    /// all configurations on the search stack. Those of the current one start at `base`.
    choices: Vec<(Choice, u32)>,
    frames: Vec<Frame>,
    base: usize,
    explored: u64,
    failure: LinearizationFailurePoint,
    /// A reusable buffer for the operations that can be linearized next.
    candidates: Vec<u32>,
    next: Vec<u32>,
    key: Vec<u32>,
}

impl<'s> DepthFirstSearch<'s> {
    fn new(object: &'s mut dyn SequentialSpecification, intervals: &[RealTimeInterval]) -> Self {
        let classes = indeterminate_classes(object, intervals);
        Self {
            object,
            pending: UnlinearizedEventList::new(intervals),
            classes,
            live: LiveClasses::default(),
            visited: VisitedConfigurations::with_capacity(intervals.len().min(1024)),
            choices: Vec::new(),
            frames: Vec::with_capacity(intervals.len()),
            base: 0,
            explored: 0,
            failure: LinearizationFailurePoint::default(),
            candidates: Vec::new(),
            next: Vec::new(),
            key: Vec::new(),
        }
    }

    fn run(&mut self, limits: Limits) -> LinearizationOutcome {
        let mut state = self.object.initial_state();
        loop {
            if self.pending.is_done() {
                return LinearizationOutcome::Linearizable(self.order());
            }
            self.explored += 1;
            if (self.explored % LIMIT_CHECK_INTERVAL == 1
                || self.candidates.len() + self.live.numbers.len() > HIGH_CONCURRENCY)
                && let Some(limit_reached) = self.limit_reached(limits)
            {
                return LinearizationOutcome::Stopped(limit_reached);
            }
            let mut due = self.pending.candidates(&mut self.candidates);
            self.expand(state, due);
            loop {
                if self.choices.len() > self.base
                    && let Some((choice, next)) = self.choices.pop()
                {
                    self.linearize(choice, state, due);
                    state = next;
                    break;
                }
                let Some(frame) = self.frames.pop() else {
                    return LinearizationOutcome::NotLinearizable(std::mem::take(
                        &mut self.failure,
                    ));
                };
                self.undo(frame.choice);
                (state, self.base, due) = (frame.state, frame.base, frame.due);
            }
        }
    }

    fn limit_reached(&self, limits: Limits) -> Option<StopReason> {
        let stack = self.choices.capacity() * size_of::<(Choice, u32)>()
            + self.frames.capacity() * size_of::<Frame>();
        let held = stack + self.visited.bytes() + self.pending.bytes() + self.object.bytes();
        limits.exceeded(self.explored, held)
    }

    /// Pushes each operation that can be linearized next from `state` as a choice, unless this
    /// search configuration has been visited before.
    fn expand(&mut self, state: u32, (first, limit): (u32, u32)) {
        // An indeterminate operation takes effect only just before it is observed, so the next
        // operation must not overwrite it.
        let must_observe =
            matches!(self.frames.last(), Some(Frame { choice: Choice::Indeterminate(_), .. }));
        let (is_early_write, hides_until) =
            self.frames.last().map_or((false, 0), |last| (last.is_early_write, last.hides_until));
        let can_hide =
            |at: &&u32| self.pending.invoked(**at) < hides_until && self.object.overwrites(**at);
        let hidden = self.candidates.iter().filter(can_hide).count() as u32;
        let may_overwrite = !must_observe && !is_early_write;
        let hides_first = may_overwrite && can_hide(&&first);
        self.key.clear();
        self.key.extend([
            state,
            hidden << 2 | u32::from(is_early_write) << 1 | u32::from(must_observe),
        ]);
        self.key.extend(&self.candidates);
        self.live.move_to(limit, &self.classes);
        if !self.visited.insert(&self.key, &self.classes, &self.live.numbers) {
            return;
        }
        self.failure.record(limit, state);
        for &number in &self.live.numbers {
            let Some(operation) = self.classes[number as usize].next(limit) else { continue };
            if must_observe && self.object.overwrites(operation) {
                continue;
            }
            self.next.clear();
            self.object.step(state, operation, &mut self.next);
            let fresh = self.next.iter().filter(|next| **next != state);
            self.choices.extend(fresh.map(|next| (Choice::Indeterminate(number), *next)));
        }
        // The most urgent operation goes first, which keeps the others for when they are needed.
        self.candidates.sort_unstable_by_key(|at| self.pending.event_nodes[*at as usize].1);
        for (rank, operation) in self.candidates.iter().enumerate().rev() {
            if !may_overwrite && self.object.overwrites(*operation) {
                continue;
            }
            self.next.clear();
            self.object.step(state, *operation, &mut self.next);
            if self.next == [state] && self.object.is_read_only(*operation) {
                // A legal read-only operation can be linearized at once without losing solutions.
                self.choices.truncate(self.base);
                self.choices.push((Choice::Completed(*operation), state));
                return;
            }
            let is_twin = |other: &u32| self.object.are_interchangeable(*other, *operation);
            if self.next.is_empty() || self.candidates[..rank].iter().take(MAX_TWINS).any(is_twin) {
                continue;
            }
            self.choices
                .extend(self.next.iter().map(|next| (Choice::Completed(*operation), *next)));
        }
        self.choices.extend(hides_first.then_some((Choice::Hidden(first), state)));
        // Choices are popped from the end, so those that lead to an unobservable state are tried
        // last.
        self.choices[self.base..].sort_by_key(|(_, next)| *next != UNOBSERVED_STATE);
    }

    fn is_completed_write(&self, choice: Choice) -> bool {
        matches!(choice, Choice::Completed(at) if self.object.overwrites(at))
    }

    fn linearize(&mut self, choice: Choice, state: u32, due: (u32, u32)) {
        let is_write = self.is_completed_write(choice);
        let is_early_write = is_write && choice != Choice::Completed(due.0);
        let hides_until =
            if is_write { due.1 } else { self.frames.last().map_or(0, |last| last.hides_until) };
        let base = std::mem::replace(&mut self.base, self.choices.len());
        self.frames.push(Frame { choice, state, base, is_early_write, hides_until, due });
        match choice {
            Choice::Completed(operation) | Choice::Hidden(operation) => {
                self.pending.linearize(operation)
            }
            Choice::Indeterminate(class) => self.classes[class as usize].used += 1,
        }
    }

    fn undo(&mut self, choice: Choice) {
        match choice {
            Choice::Completed(operation) | Choice::Hidden(operation) => {
                self.pending.undo(operation)
            }
            Choice::Indeterminate(class) => self.classes[class as usize].used -= 1,
        }
    }

    fn order(&self) -> Vec<u32> {
        let mut used = vec![0; self.classes.len()];
        let (mut order, mut latest_write) = (Vec::new(), 0);
        for Frame { choice, .. } in &self.frames {
            if self.is_completed_write(*choice) {
                latest_write = order.len();
            }
            match *choice {
                Choice::Completed(operation) => order.push(operation),
                Choice::Hidden(operation) => order.insert(latest_write, operation),
                Choice::Indeterminate(class) => {
                    let class = class as usize;
                    order.push(self.classes[class].operations[used[class]]);
                    used[class] += 1;
                }
            }
        }
        order
    }
}

/// The invocations and completions of the operations not yet linearized, as a doubly linked list.
/// Removals are undone in constant time, in reverse order.
struct UnlinearizedEventList {
    /// For each event: its operation, its event index, and whether it is a completion. Entry 0 is
    /// the sentinel.
    events: Vec<(u32, u32, bool)>,
    after: Vec<u32>,
    before: Vec<u32>,
    /// For each operation, the list nodes of its invocation and its completion.
    event_nodes: Vec<(u32, u32)>,
}

impl UnlinearizedEventList {
    fn new(intervals: &[RealTimeInterval]) -> Self {
        let mut events = Vec::with_capacity(2 * intervals.len() + 1);
        events.push((0, 0, false));
        for (operation, span) in intervals.iter().enumerate() {
            if let Some(returned) = span.returned {
                events.push((operation as u32, span.invoked, false));
                events.push((operation as u32, returned, true));
            }
        }
        events[1..].sort_unstable_by_key(|(_, position, _)| *position);
        let count = events.len() as u32;
        let mut of = vec![(0, 0); intervals.len()];
        for (at, (operation, _, is_completion)) in events.iter().enumerate().skip(1) {
            let of = &mut of[*operation as usize];
            *(if *is_completion { &mut of.1 } else { &mut of.0 }) = at as u32;
        }
        let after = (0..count).map(|at| (at + 1) % count).collect();
        let before = (0..count).map(|at| (at + count - 1) % count).collect();
        Self { events, after, before, event_nodes: of }
    }

    fn invoked(&self, operation: u32) -> u32 {
        self.events[self.event_nodes[operation as usize].0 as usize].1
    }

    fn is_done(&self) -> bool {
        self.after[0] == 0
    }

    /// Collects the operations that can be linearized next: those invoked before the earliest
    /// remaining completion. Returns the operation and the event index of that completion.
    fn candidates(&self, candidates: &mut Vec<u32>) -> (u32, u32) {
        candidates.clear();
        let mut at = self.after[0];
        loop {
            let (operation, position, is_completion) = self.events[at as usize];
            if is_completion {
                return (operation, position);
            }
            candidates.push(operation);
            at = self.after[at as usize];
        }
    }

    fn linearize(&mut self, operation: u32) {
        let (invocation, completion) = self.event_nodes[operation as usize];
        for at in [invocation, completion] {
            let (before, after) = (self.before[at as usize], self.after[at as usize]);
            self.after[before as usize] = after;
            self.before[after as usize] = before;
        }
    }

    fn undo(&mut self, operation: u32) {
        let (invocation, completion) = self.event_nodes[operation as usize];
        for at in [completion, invocation] {
            let (before, after) = (self.before[at as usize], self.after[at as usize]);
            self.after[before as usize] = at;
            self.before[after as usize] = at;
        }
    }

    fn bytes(&self) -> usize {
        self.events.len() * (size_of::<(u32, u32, bool)>() + 16)
    }
}
