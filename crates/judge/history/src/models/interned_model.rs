//! Adapts a `Model` to the search by interning its states and caching its transitions.

use std::collections::HashMap;
use std::hash::Hash;

use rustc_hash::FxBuildHasher;

use crate::history::{Operation, OperationCall};
use crate::limits::Limits;
use crate::model::Model;
use crate::search::{RealTimeInterval, SequentialSpecification};
use crate::subhistory::{KeySubhistory, LinearizationProblem, with_omitted};
use crate::value::Value;

/// The sentinel that the transition cache stores in place of a next state if an operation's
/// recorded result is illegal in the source state.
const ILLEGAL: u32 = u32::MAX;

/// Interned states, with a cache so that each transition is computed only once.
struct InternedStateTable<S> {
    all: Vec<S>,
    numbers: HashMap<S, u32, FxBuildHasher>,
    transitions: HashMap<(u32, u32), u32, FxBuildHasher>,
    /// The estimated memory used by all interned model states, in bytes.
    state_bytes: usize,
}

impl<S: Clone + Eq + Hash> InternedStateTable<S> {
    /// Creates a table in which `start`, of size `bytes`, is state 0.
    pub(crate) fn new(start: S, bytes: usize) -> Self {
        let (all, numbers, steps) = (Vec::new(), HashMap::default(), HashMap::default());
        let mut states = Self { all, numbers, transitions: steps, state_bytes: 0 };
        states.intern(start, bytes);
        states
    }

    fn intern(&mut self, state: S, bytes: usize) -> u32 {
        if let Some(number) = self.numbers.get(&state) {
            return *number;
        }
        let number = self.all.len() as u32;
        self.state_bytes += 2 * bytes + 8;
        self.all.push(state.clone());
        self.numbers.insert(state, number);
        number
    }

    /// Returns the successor of `from` under an operation of class `kind`, or `None` if the
    /// operation is illegal there. On a cache miss, `make` computes the state and its size in
    /// bytes.
    pub(crate) fn step(
        &mut self,
        from: u32,
        kind: u32,
        make: impl FnOnce(&S) -> Option<(S, usize)>,
    ) -> Option<u32> {
        let known = self.transitions.get(&(from, kind)).copied();
        let to = known.unwrap_or_else(|| {
            let to = make(&self.all[from as usize]);
            let to = to.map_or(ILLEGAL, |(to, bytes)| self.intern(to, bytes));
            self.transitions.insert((from, kind), to);
            to
        });
        (to != ILLEGAL).then_some(to)
    }

    pub(crate) fn get(&self, state: u32) -> Option<&S> {
        self.all.get(state as usize)
    }

    pub(crate) fn bytes(&self) -> usize {
        self.state_bytes + self.transitions.capacity() * 16
    }
}

/// A `SequentialSpecification` backed by a `Model` whose states are interned.
pub(crate) struct InternedModel<'m, M: Model> {
    model: &'m M,
    operations: Vec<&'m Operation>,
    /// The equivalence class of each operation. Operations in one class have the same effect.
    kinds: Vec<u32>,
    matters_until: Vec<u32>,
    states: InternedStateTable<M::State>,
}

impl<'m, M: Model> InternedModel<'m, M> {
    pub(crate) fn new(
        model: &'m M,
        operations: Vec<&'m Operation>,
        spans: &[RealTimeInterval],
        limits: Limits,
    ) -> Self {
        let mut kinds: HashMap<(Option<&Value>, &OperationCall), u32, FxBuildHasher> =
            HashMap::default();
        let by_process = model.depends_on_process();
        let kind = |one: &&'m Operation| {
            let fresh = kinds.len() as u32;
            *kinds.entry((by_process.then_some(&one.process), &one.call)).or_insert(fresh)
        };
        let kinds = operations.iter().map(kind).collect();
        let matters_until = matters_until(model, &operations, spans, limits);
        let start = model.initial_state();
        let bytes = model.bytes(&start);
        Self {
            model,
            operations,
            kinds,
            matters_until,
            states: InternedStateTable::new(start, bytes),
        }
    }
}

impl<M: Model> SequentialSpecification for InternedModel<'_, M> {
    fn initial_state(&self) -> u32 {
        0
    }

    fn step(&mut self, state: u32, operation: u32, next: &mut Vec<u32>) {
        let Self { model, operations, kinds, states, .. } = self;
        let (at, kind) = (operation as usize, kinds[operation as usize]);
        next.extend(states.step(state, kind, |from| {
            let to = model.apply(from, operations[at])?;
            let bytes = model.bytes(&to);
            Some((to, bytes))
        }));
    }

    fn is_read_only(&self, operation: u32) -> bool {
        self.model.is_read_only(self.operations[operation as usize])
    }

    fn class(&self, operation: u32) -> u64 {
        self.kinds[operation as usize].into()
    }

    fn matters_until(&self, operation: u32) -> u32 {
        self.matters_until[operation as usize]
    }

    fn bytes(&self) -> usize {
        self.states.bytes()
    }

    fn format_state(&self, state: u32) -> String {
        self.states.get(state).map(|state| self.model.format_state(state)).unwrap_or_default()
    }
}

/// Returns, for each indeterminate operation, the event index of the last completion that can
/// depend on it. The entry is 0 if there is none, and for a completed operation.
fn matters_until<M: Model>(
    model: &M,
    operations: &[&Operation],
    spans: &[RealTimeInterval],
    limits: Limits,
) -> Vec<u32> {
    let both = || operations.iter().zip(spans);
    let mut completed: Vec<(&Operation, u32)> =
        both().filter_map(|(one, span)| Some((*one, span.returned?))).collect();
    completed.sort_unstable_by_key(|(_, position)| std::cmp::Reverse(*position));
    let until = |(operation, span): (&&Operation, &RealTimeInterval)| {
        if span.returned.is_some() {
            return 0;
        }
        // To say that it always matters loses no order, and the search will stop at once anyway.
        if limits.reached().is_some() {
            return u32::MAX;
        }
        let depends = |(to, _): &&(&Operation, u32)| model.may_affect(operation, to);
        let mut later = completed.iter().take_while(|(_, position)| *position >= span.invoked);
        later.find(depends).map_or(0, |(_, position)| *position)
    };
    both().map(until).collect()
}

/// The operations on one key, together with the `Model` to check them against.
pub(crate) struct ModelSubhistory<'m, M: Model> {
    pub(super) model: M,
    operations: Vec<&'m Operation>,
    spans: Vec<RealTimeInterval>,
    history_indices: Vec<usize>,
    limits: Limits,
}

impl<'m, M: Model> ModelSubhistory<'m, M> {
    pub(crate) fn new(model: M, all: &[(usize, &'m Operation)], limits: Limits) -> Self {
        Self {
            limits,
            model,
            operations: all.iter().map(|(_, one)| *one).collect(),
            spans: all.iter().map(|(_, one)| one.interval()).collect(),
            history_indices: all.iter().map(|(position, _)| *position).collect(),
        }
    }
}

impl<M: Model> KeySubhistory for ModelSubhistory<'_, M> {
    fn count(&self) -> u32 {
        self.operations.len() as u32
    }

    fn history_index(&self, operation: u32) -> usize {
        self.history_indices[operation as usize]
    }

    fn interval(&self, operation: u32) -> RealTimeInterval {
        self.spans[operation as usize]
    }

    fn search_problem(&self, kept: &[u32]) -> LinearizationProblem<'_> {
        let all = with_omitted(&self.spans, kept);
        let operations = all.iter().map(|(at, _)| self.operations[*at as usize]).collect();
        let spans: Vec<RealTimeInterval> = all.iter().map(|(_, span)| *span).collect();
        let object = InternedModel::new(&self.model, operations, &spans, self.limits);
        LinearizationProblem { object: Box::new(object), intervals: spans }
    }

    fn share_value(&self, one: u32, other: u32) -> bool {
        let values = |at: u32| {
            let call = &self.operations[at as usize].call;
            let all = call.output.iter().chain([&call.input]);
            all.filter(|value| !matches!(value, Value::Nil | Value::Bool(_)))
        };
        values(one).any(|value| values(other).any(|other| value == other))
    }
}
