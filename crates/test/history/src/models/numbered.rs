//! Models as a search sees them: states and steps by number.

use std::collections::HashMap;
use std::hash::Hash;

use rustc_hash::FxBuildHasher;

use crate::history::{Call, Operation};
use crate::model::Model;
use crate::part::{Machine, Part, with_others};
use crate::search::{Span, Specification};
use crate::value::Value;

/// No state: the operation cannot have given its answer there.
const REFUSED: u32 = u32::MAX;

/// States by number, and the steps between them. Each step is made once.
pub(crate) struct States<S> {
    all: Vec<S>,
    numbers: HashMap<S, u32, FxBuildHasher>,
    steps: HashMap<(u32, u32), u32, FxBuildHasher>,
    /// The bytes of all states.
    held: usize,
}

impl<S: Clone + Eq + Hash> States<S> {
    /// The first state, which has the number 0 and takes these bytes.
    pub(crate) fn new(start: S, bytes: usize) -> Self {
        let (all, numbers, steps) = (Vec::new(), HashMap::default(), HashMap::default());
        let mut states = Self { all, numbers, steps, held: 0 };
        states.number(start, bytes);
        states
    }

    fn number(&mut self, state: S, bytes: usize) -> u32 {
        if let Some(number) = self.numbers.get(&state) {
            return *number;
        }
        let number = self.all.len() as u32;
        self.held += 2 * bytes + 8;
        self.all.push(state.clone());
        self.numbers.insert(state, number);
        number
    }

    /// The state behind an operation of some kind, which `make` gives with its bytes.
    pub(crate) fn step(
        &mut self,
        from: u32,
        kind: u32,
        make: impl FnOnce(&S) -> Option<(S, usize)>,
    ) -> Option<u32> {
        let known = self.steps.get(&(from, kind)).copied();
        let to = known.unwrap_or_else(|| {
            let to = make(&self.all[from as usize]);
            let to = to.map_or(REFUSED, |(to, bytes)| self.number(to, bytes));
            self.steps.insert((from, kind), to);
            to
        });
        (to != REFUSED).then_some(to)
    }

    pub(crate) fn get(&self, state: u32) -> Option<&S> {
        self.all.get(state as usize)
    }

    pub(crate) fn bytes(&self) -> usize {
        self.held + self.steps.capacity() * 16
    }
}

/// The object of a search whose states are those of a model, by number.
pub(crate) struct Numbered<'m, M: Model> {
    model: &'m M,
    operations: Vec<&'m Operation>,
    /// For each operation, the number of all that do the same.
    kinds: Vec<u32>,
    matters_until: Vec<u32>,
    states: States<M::State>,
}

impl<'m, M: Model> Numbered<'m, M> {
    /// An object with some operations.
    pub(crate) fn new(model: &'m M, operations: Vec<&'m Operation>, spans: &[Span]) -> Self {
        let mut kinds: HashMap<(Option<&Value>, &Call), u32, FxBuildHasher> = HashMap::default();
        let apart = model.tells_processes_apart();
        let kind = |one: &&'m Operation| {
            let fresh = kinds.len() as u32;
            *kinds.entry((apart.then_some(&one.process), &one.call)).or_insert(fresh)
        };
        let kinds = operations.iter().map(kind).collect();
        let matters_until = matters_until(model, &operations, spans);
        let start = model.start();
        let bytes = model.bytes(&start);
        Self { model, operations, kinds, matters_until, states: States::new(start, bytes) }
    }
}

impl<M: Model> Specification for Numbered<'_, M> {
    fn start(&self) -> u32 {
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

    fn observes(&self, operation: u32) -> bool {
        self.model.reads(self.operations[operation as usize])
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

    fn show(&self, state: u32) -> String {
        self.states.get(state).map(|state| self.model.show(state)).unwrap_or_default()
    }
}

/// For each operation without an answer, the last answer that can depend on it.
fn matters_until<M: Model>(model: &M, operations: &[&Operation], spans: &[Span]) -> Vec<u32> {
    let both = || operations.iter().zip(spans);
    let mut answered: Vec<(&Operation, u32)> =
        both().filter_map(|(one, span)| Some((*one, span.returned?))).collect();
    answered.sort_unstable_by_key(|(_, place)| std::cmp::Reverse(*place));
    let until = |(operation, span): (&&Operation, &Span)| {
        if span.returned.is_some() {
            return 0;
        }
        let depends = |(to, _): &&(&Operation, u32)| model.matters(operation, to);
        answered.iter().find(depends).map_or(0, |(_, place)| *place)
    };
    both().map(until).collect()
}

/// The operations on one key of an object with a model.
pub(crate) struct Modelled<'m, M: Model> {
    pub(super) model: M,
    operations: Vec<&'m Operation>,
    spans: Vec<Span>,
    origin: Vec<usize>,
}

impl<'m, M: Model> Modelled<'m, M> {
    pub(crate) fn new(model: M, all: &[(usize, &'m Operation)]) -> Self {
        Self {
            model,
            operations: all.iter().map(|(_, one)| *one).collect(),
            spans: all.iter().map(|(_, one)| one.span()).collect(),
            origin: all.iter().map(|(place, _)| *place).collect(),
        }
    }
}

impl<M: Model> Part for Modelled<'_, M> {
    fn count(&self) -> u32 {
        self.operations.len() as u32
    }

    fn origin(&self, operation: u32) -> usize {
        self.origin[operation as usize]
    }

    fn span(&self, operation: u32) -> Span {
        self.spans[operation as usize]
    }

    fn machine(&self, kept: &[u32]) -> Machine<'_> {
        let all = with_others(&self.spans, kept);
        let operations = all.iter().map(|(at, _)| self.operations[*at as usize]).collect();
        let spans: Vec<Span> = all.iter().map(|(_, span)| *span).collect();
        let object = Numbered::new(&self.model, operations, &spans);
        Machine { object: Box::new(object), spans }
    }

    fn related(&self, one: u32, other: u32) -> bool {
        let values = |at: u32| {
            let call = &self.operations[at as usize].call;
            let all = call.output.iter().chain([&call.input]);
            all.filter(|value| !matches!(value, Value::Nil | Value::Bool(_)))
        };
        values(one).any(|value| values(other).any(|other| value == other))
    }
}
