//! Builds a sequentially consistent order for arbitrary objects, one object per key.
//!
//! An indeterminate operation takes effect, if at all, immediately before an operation observes it:
//! the next operation on its key must not overwrite it. No other operation is tried between the
//! two.

use std::cmp::Reverse;
use std::collections::HashMap;

use rustc_hash::FxBuildHasher;

use crate::consistency::forced_order::ForcedPartialOrder;
use crate::consistency::sequential_search::TotalOrderBuilder;
use crate::history::Operation;
use crate::search::{
    IndeterminateOperationClass, RealTimeInterval, SequentialSpecification, UNOBSERVED_STATE,
    indeterminate_classes,
};
use crate::subhistory::{KeySubhistory, LinearizationProblem};
use crate::value::Value;

/// A completed operation: its key, its index within that key, and the event index of its
/// completion.
#[derive(Clone, Copy, Default)]
struct CompletedOperation {
    key: u32,
    operation: u32,
    returned: u32,
    history_index: u32,
}

/// A position in program order: a process, and the number of its completed operations before that
/// point.
type ProgramOrderPosition = (u32, u32);

/// A group of indeterminate operations on one key that have the same effect.
struct EquivalentIndeterminateOps {
    key: u32,
    /// For each indeterminate operation of the group, the point in program order that its process
    /// must reach before it can take effect.
    prerequisites: Vec<ProgramOrderPosition>,
    /// The history index of each indeterminate operation of the group, taken out once it is
    /// assigned to the complete order.
    history_indices: Vec<Option<usize>>,
}

/// The choice of the next operation in the order.
#[derive(Clone, Copy)]
enum NextOperationChoice {
    /// The search orders the next completed operation of this process.
    OfProcess(u32),
    /// The search orders an indeterminate operation from the equivalence class with this index.
    Indeterminate(u32),
}

/// One step of the search: the chosen operation and the state of its key before and after it.
#[derive(Clone, Copy)]
pub(crate) struct ObjectOrderStep {
    choice: NextOperationChoice,
    key: u32,
    before: u32,
    after: u32,
    unobserved_key: Option<u32>,
}

/// A partially built total order of operations on arbitrary objects.
pub(crate) struct ObjectOrderBuilder<'p> {
    objects: Vec<Box<dyn SequentialSpecification + 'p>>,
    states: Vec<u32>,
    processes: Vec<Vec<CompletedOperation>>,
    positions: Vec<u32>,
    remaining: usize,
    groups: Vec<EquivalentIndeterminateOps>,
    classes: Vec<IndeterminateOperationClass>,
    /// For each operation, by history index, the operations that must follow it. The next field
    /// counts its predecessors that are not yet ordered.
    successors: Vec<Vec<u32>>,
    unmet_predecessors: Vec<u32>,
    /// The key on which an indeterminate operation has taken effect without being observed yet.
    unobserved_key: Option<u32>,
    /// A reusable buffer for successor states.
    scratch: Vec<u32>,
}

impl<'p> ObjectOrderBuilder<'p> {
    /// Starts an empty order of the operations marked in `is_kept`. The others may take effect at
    /// any time.
    pub(crate) fn new(
        parts: &'p [Box<dyn KeySubhistory + 'p>],
        operations: &[Operation],
        is_kept: &[bool],
    ) -> Self {
        let (position_of, processes) = process_positions(parts, operations, is_kept);
        let mut objects = Self {
            objects: Vec::new(),
            states: Vec::new(),
            positions: vec![0; processes.len()],
            remaining: processes.iter().map(Vec::len).sum(),
            processes,
            groups: Vec::new(),
            classes: Vec::new(),
            successors: vec![Vec::new(); operations.len()],
            unmet_predecessors: vec![0; operations.len()],
            unobserved_key: None,
            scratch: Vec::new(),
        };
        for part in parts {
            let all = 0..part.count();
            let kept: Vec<u32> = all.filter(|at| is_kept[part.history_index(*at)]).collect();
            if kept.iter().any(|at| part.interval(*at).returned.is_some()) {
                let positions: Vec<ProgramOrderPosition> =
                    kept.iter().map(|at| position_of[part.history_index(*at)]).collect();
                let history_indices: Vec<usize> =
                    kept.iter().map(|at| part.history_index(*at)).collect();
                objects.add_key(part.search_problem(&kept), &positions, &history_indices);
                for at in kept.iter().filter(|at| part.interval(**at).returned.is_some()) {
                    let history_index = part.history_index(*at);
                    let (process, before) = position_of[history_index];
                    objects.processes[process as usize][before as usize].history_index =
                        history_index as u32;
                }
            }
        }
        objects
    }

    /// Restricts the search to orders that extend the partial order `forced`.
    pub(crate) fn constrain(&mut self, forced: &ForcedPartialOrder<'_>) {
        // Constraints on indeterminate operations are ignored.
        let completed = |at: &u32| {
            let one = &forced.all[*at as usize];
            one.returned.is_some().then_some(one.history_index)
        };
        for (at, after) in (0..).zip(&forced.successors) {
            let Some(history_index) = completed(&at) else { continue };
            for later in after.iter().filter_map(completed) {
                self.successors[history_index as usize].push(later);
                self.unmet_predecessors[later as usize] += 1;
            }
        }
    }

    /// Adds the operations on one key to the search for a sequentially consistent order. Those
    /// without an entry in `positions` may take effect at any time.
    fn add_key(
        &mut self,
        LinearizationProblem { object, intervals: spans }: LinearizationProblem<'p>,
        positions: &[ProgramOrderPosition],
        history_indices: &[usize],
    ) {
        let key = self.objects.len() as u32;
        for (operation, (span, (process, before))) in (0..).zip(spans.iter().zip(positions)) {
            if let Some(returned) = span.returned {
                let position = &mut self.processes[*process as usize][*before as usize];
                *position = CompletedOperation { key, operation, returned, history_index: 0 };
            }
        }
        // Real time is irrelevant here, so all operations count as invoked at the start.
        let spans: Vec<RealTimeInterval> =
            spans.iter().map(|span| RealTimeInterval { invoked: 1, ..*span }).collect();
        for class in indeterminate_classes(&*object, &spans) {
            let need = |at: &u32| positions.get(*at as usize).copied().unwrap_or_default();
            let history_indices = class
                .operations
                .iter()
                .map(|at| history_indices.get(*at as usize).copied())
                .collect();
            self.groups.push(EquivalentIndeterminateOps {
                key,
                prerequisites: class.operations.iter().map(need).collect(),
                history_indices,
            });
            self.classes.push(class);
        }
        self.states.push(object.initial_state());
        self.objects.push(object);
    }

    /// Appends the search steps by which an operation can be ordered next. Returns true if it is a
    /// read that is legal in the current state.
    fn try_operation(
        &mut self,
        choice: NextOperationChoice,
        key: u32,
        operation: u32,
        steps: &mut Vec<ObjectOrderStep>,
    ) -> bool {
        let object = &mut self.objects[key as usize];
        let before = self.states[key as usize];
        self.scratch.clear();
        object.step(before, operation, &mut self.scratch);
        let unobserved_key = self.unobserved_key;
        let step = |after: u32| ObjectOrderStep { choice, key, before, after, unobserved_key };
        let is_indeterminate = matches!(choice, NextOperationChoice::Indeterminate(_));
        if !is_indeterminate && self.scratch == [before] && object.is_read_only(operation) {
            steps.push(step(before));
            return true;
        }
        let is_overtaken = match unobserved_key {
            Some(unobserved_key) => unobserved_key != key || object.overwrites(operation),
            None => false,
        };
        if !is_overtaken {
            let changes =
                self.scratch.iter().filter(|after| !is_indeterminate || **after != before);
            steps.extend(changes.map(|after| step(*after)));
        }
        false
    }

    /// Returns the history index of the next completed operation of `process` that is not yet
    /// ordered.
    fn history_index(&self, process: u32) -> usize {
        let position = self.positions[process as usize];
        self.processes[process as usize][position as usize].history_index as usize
    }

    fn returned(&self, choice: NextOperationChoice) -> u32 {
        match choice {
            NextOperationChoice::OfProcess(process) => {
                let position = self.positions[process as usize];
                self.processes[process as usize][position as usize].returned
            }
            NextOperationChoice::Indeterminate(_) => u32::MAX,
        }
    }
}

/// Returns the program-order position of each operation, and placeholders for the completed
/// operations of each process.
fn process_positions(
    parts: &[Box<dyn KeySubhistory + '_>],
    operations: &[Operation],
    is_kept: &[bool],
) -> (Vec<ProgramOrderPosition>, Vec<Vec<CompletedOperation>>) {
    let mut is_in = vec![false; operations.len()];
    for part in parts {
        (0..part.count())
            .for_each(|at| is_in[part.history_index(at)] = is_kept[part.history_index(at)]);
    }
    let mut numbers: HashMap<&Value, usize, FxBuildHasher> = HashMap::default();
    let mut processes: Vec<Vec<CompletedOperation>> = Vec::new();
    let mut positions = vec![(0, 0); operations.len()];
    for (at, one) in operations.iter().enumerate().filter(|(at, _)| is_in[*at]) {
        let process = *numbers.entry(&one.process).or_insert(processes.len());
        if process == processes.len() {
            processes.push(Vec::new());
        }
        positions[at] = (process as u32, processes[process].len() as u32);
        if one.returned.is_some() {
            processes[process].push(CompletedOperation::default());
        }
    }
    (positions, processes)
}

impl TotalOrderBuilder for ObjectOrderBuilder<'_> {
    type Step = ObjectOrderStep;

    fn is_done(&self) -> bool {
        self.remaining == 0
    }

    fn candidate_steps(&mut self, steps: &mut Vec<ObjectOrderStep>) -> bool {
        let base = steps.len();
        for process in 0..self.processes.len() {
            let position = self.positions[process] as usize;
            let Some(&CompletedOperation { key, operation, history_index, .. }) =
                self.processes[process].get(position)
            else {
                continue;
            };
            if self.unmet_predecessors[history_index as usize] > 0 {
                continue;
            }
            if self.try_operation(
                NextOperationChoice::OfProcess(process as u32),
                key,
                operation,
                steps,
            ) {
                steps.drain(base..steps.len() - 1);
                return true;
            }
        }
        for number in 0..self.groups.len() {
            let (EquivalentIndeterminateOps { key, prerequisites, .. }, class) =
                (&self.groups[number], &self.classes[number]);
            let is_ready = |need: &&ProgramOrderPosition| self.positions[need.0 as usize] >= need.1;
            let ready = prerequisites.iter().filter(is_ready).count();
            if ready > class.used as usize {
                let operation = class.operations[0];
                self.try_operation(
                    NextOperationChoice::Indeterminate(number as u32),
                    *key,
                    operation,
                    steps,
                );
            }
        }
        steps[base..].sort_by_key(|step| {
            (step.after != UNOBSERVED_STATE, Reverse(self.returned(step.choice)))
        });
        false
    }

    fn apply(&mut self, step: ObjectOrderStep) {
        match step.choice {
            NextOperationChoice::OfProcess(process) => {
                let history_index = self.history_index(process);
                for at in &self.successors[history_index] {
                    self.unmet_predecessors[*at as usize] -= 1;
                }
                self.positions[process as usize] += 1;
                self.remaining -= 1;
                self.unobserved_key = step.unobserved_key.filter(|key| *key != step.key);
            }
            NextOperationChoice::Indeterminate(class) => {
                self.classes[class as usize].used += 1;
                self.unobserved_key = Some(step.key);
            }
        }
        self.states[step.key as usize] = step.after;
    }

    fn operation(&mut self, step: ObjectOrderStep) -> usize {
        match step.choice {
            NextOperationChoice::OfProcess(process) => self.history_index(process),
            NextOperationChoice::Indeterminate(class) => {
                let EquivalentIndeterminateOps { prerequisites, history_indices, .. } =
                    &mut self.groups[class as usize];
                let ready = prerequisites
                    .iter()
                    .zip(history_indices)
                    .filter(|(need, _)| self.positions[need.0 as usize] >= need.1);
                // No index is left only when a subset of the history is checked, and then the order
                // is not used.
                ready
                    .filter_map(|(_, history_index)| history_index.take())
                    .next()
                    .unwrap_or_default()
            }
        }
    }

    fn undo(&mut self, step: ObjectOrderStep) {
        match step.choice {
            NextOperationChoice::OfProcess(process) => {
                self.positions[process as usize] -= 1;
                self.remaining += 1;
                let history_index = self.history_index(process);
                for at in &self.successors[history_index] {
                    self.unmet_predecessors[*at as usize] += 1;
                }
            }
            NextOperationChoice::Indeterminate(class) => self.classes[class as usize].used -= 1,
        }
        self.states[step.key as usize] = step.before;
        self.unobserved_key = step.unobserved_key;
    }

    fn write_cache_key(&self, key: &mut Vec<u32>) {
        key.extend(&self.positions);
        key.extend(&self.states);
        key.push(self.unobserved_key.map_or(0, |key| key + 1));
    }

    fn classes(&self) -> &[IndeterminateOperationClass] {
        &self.classes
    }

    fn bytes(&self) -> usize {
        let objects: usize = self.objects.iter().map(|object| object.bytes()).sum();
        objects + 16 * (self.remaining + self.positions.len())
    }
}
