//! Queues, bags, stacks and sets.

use std::collections::HashMap;

use rustc_hash::FxBuildHasher;

use crate::brief::listed;
use crate::history::Operation;
use crate::model::Model;
use crate::models::{Modelled, grown, lives};
use crate::part::{Fast, Machine, Part, merged};
use crate::search::{Limits, Outcome, Span, search};
use crate::value::Value;

/// The element that is taken out next.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Order {
    /// The oldest: a queue.
    First,
    /// The newest: a stack.
    Last,
    /// Any: a bag.
    Any,
    /// The one that is named, and each is in it once: a set.
    Named,
}

/// A container. Its state is a list of numbers of values; where order tells nothing, sorted.
pub(crate) struct Container {
    order: Order,
    values: Vec<Value>,
    numbers: HashMap<Value, u32, FxBuildHasher>,
    start: Vec<u32>,
}

/// The operation that puts a value in, takes one out, or only looks.
enum Does<'o> {
    Put(&'o Value),
    Take(Option<&'o Value>),
    Remove(&'o Value),
    Contains(&'o Value),
    Read,
}

fn does(operation: &Operation) -> Does<'_> {
    let call = &operation.call;
    match &*call.name {
        "enqueue" | "push" | "add" => Does::Put(&call.input),
        "dequeue" | "pop" => Does::Take(call.output.as_ref()),
        "remove" => Does::Remove(&call.input),
        "contains" => Does::Contains(&call.input),
        _ => Does::Read,
    }
}

impl Container {
    /// A container for the values of some operations; with these in it at first.
    pub(crate) fn new(order: Order, operations: &[&Operation], start: &[Value]) -> Self {
        let (values, numbers) = (Vec::new(), HashMap::default());
        let mut container = Self { order, values, numbers, start: Vec::new() };
        for value in start {
            container.number(value);
            container.start = container.put(&container.start, value).unwrap_or_default();
        }
        for operation in operations {
            container.number(&operation.call.input);
            match &operation.call.output {
                Some(Value::List(parts) | Value::Set(parts)) if order == Order::Named => {
                    parts.iter().for_each(|value| container.number(value));
                }
                Some(output) => container.number(output),
                None => {}
            }
        }
        container
    }

    fn number(&mut self, value: &Value) {
        let fresh = self.values.len() as u32;
        if !self.numbers.contains_key(value) {
            self.numbers.insert(value.clone(), fresh);
            self.values.push(value.clone());
        }
    }

    fn put(&self, held: &[u32], value: &Value) -> Option<Vec<u32>> {
        let number = *self.numbers.get(value)?;
        let mut held = held.to_vec();
        match self.order {
            Order::First | Order::Last => held.push(number),
            Order::Any => held.insert(held.partition_point(|one| *one <= number), number),
            Order::Named => {
                if let Err(at) = held.binary_search(&number) {
                    held.insert(at, number);
                }
            }
        }
        Some(held)
    }

    fn take(&self, held: &[u32], value: Option<&Value>) -> Option<Vec<u32>> {
        let wanted = match value {
            Some(Value::Nil) => return held.is_empty().then(Vec::new),
            Some(value) => Some(*self.numbers.get(value)?),
            None => None,
        };
        let at = match self.order {
            Order::First => (!held.is_empty()).then_some(0),
            Order::Last => held.len().checked_sub(1),
            Order::Any | Order::Named => {
                held.iter().position(|one| wanted.is_none_or(|wanted| wanted == *one))
            }
        };
        let Some(at) = at else { return wanted.is_none().then(Vec::new) };
        if wanted.is_some_and(|wanted| wanted != held[at]) {
            return None;
        }
        let mut held = held.to_vec();
        held.remove(at);
        Some(held)
    }

    fn is_whole(&self, held: &[u32], answer: &Value) -> bool {
        let parts = match answer {
            Value::List(parts) | Value::Set(parts) => parts,
            Value::Nil => return held.is_empty(),
            _ => return false,
        };
        let numbers = parts.iter().map(|value| self.numbers.get(value).copied());
        let Some(mut numbers) = numbers.collect::<Option<Vec<u32>>>() else { return false };
        numbers.sort_unstable();
        numbers == held
    }
}

impl Model for Container {
    type State = Vec<u32>;

    fn start(&self) -> Vec<u32> {
        self.start.clone()
    }

    fn apply(&self, held: &Vec<u32>, operation: &Operation) -> Option<Vec<u32>> {
        let is_in = |value| {
            let number = self.numbers.get(value);
            number.is_some_and(|number| held.contains(number))
        };
        match does(operation) {
            Does::Put(value)
                if self.order == Order::Named
                    && operation.call.output == Some(Value::Bool(is_in(value))) =>
            {
                None
            }
            Does::Put(value) => self.put(held, value),
            Does::Take(value) => self.take(held, value),
            Does::Remove(value) => {
                let was_in = is_in(value);
                let said = operation.call.output.as_ref();
                if said.is_some_and(|said| *said == Value::Bool(!was_in)) {
                    return None;
                }
                if was_in { self.take(held, Some(value)) } else { Some(held.clone()) }
            }
            Does::Contains(value) => {
                operation.gave(&Value::Bool(is_in(value))).then(|| held.clone())
            }
            Does::Read => {
                let answer = operation.call.output.as_ref();
                answer.is_none_or(|answer| self.is_whole(held, answer)).then(|| held.clone())
            }
        }
    }

    fn reads(&self, operation: &Operation) -> bool {
        matches!(does(operation), Does::Contains(_) | Does::Read)
    }

    fn matters(&self, open: &Operation, to: &Operation) -> bool {
        match (does(open), does(to)) {
            // Whoever does not find this value is better off without it.
            (Does::Put(value), Does::Take(found)) => found == Some(value),
            (Does::Put(value), Does::Remove(other) | Does::Contains(other)) => value == other,
            (Does::Put(value), Does::Put(other)) => self.order == Order::Named && value == other,
            (Does::Contains(_) | Does::Read, _) => false,
            _ => true,
        }
    }

    fn tells_processes_apart(&self) -> bool {
        false
    }

    fn bytes(&self, held: &Vec<u32>) -> usize {
        size_of::<Vec<u32>>() + 4 * held.len()
    }

    fn show(&self, held: &Vec<u32>) -> String {
        let values: Vec<Value> =
            held.iter().filter_map(|number| self.values.get(*number as usize).cloned()).collect();
        listed(&values)
    }
}

/// The operations on a container.
pub(crate) struct Contents<'m> {
    all: Vec<(usize, &'m Operation)>,
    part: Modelled<'m, Container>,
    is_empty: bool,
}

/// The number of operations from which on a search would hold too many states.
const MANY: usize = 1000;
/// The same for a set, whose additions can be left out in any combination.
const MANY_OF_SET: usize = 24;

/// The most configurations that are looked at for one element of a set.
const LOOKED_MAX: u64 = 100_000;

impl<'m> Contents<'m> {
    /// The operations on a container that is empty at first, or not.
    pub(crate) fn new(model: Container, all: &[(usize, &'m Operation)], is_empty: bool) -> Self {
        Self { all: all.to_vec(), part: Modelled::new(model, all), is_empty }
    }

    fn number(&self, value: &Value) -> Option<u32> {
        self.part.model.numbers.get(value).copied()
    }

    /// Judges queues, bags and stacks by the life of each value.
    fn lives(&self, next: lives::Next) -> lives::Told {
        let act = |(_, one): &(usize, &Operation)| {
            let act = match does(one) {
                Does::Put(value) => lives::Act::Put(self.number(value)?),
                Does::Take(None) => lives::Act::Guess,
                Does::Take(Some(Value::Nil)) => lives::Act::Empty,
                Does::Take(Some(value)) => lives::Act::Take(self.number(value)?),
                _ => return None,
            };
            Some((act, one.span()))
        };
        lives::judge(next, &self.all.iter().map(act).collect::<Option<Vec<_>>>()?)
    }

    /// Judges a set that only grows.
    fn grown(&self) -> lives::Told {
        let (mut places, mut acts) = (Vec::new(), Vec::new());
        // For each element: true if an addition has said that it was new.
        let mut added: HashMap<&Value, bool, FxBuildHasher> = HashMap::default();
        for (at, (_, one)) in (0..).zip(&self.all) {
            let act = match does(one) {
                Does::Put(_) if one.call.output == Some(Value::Bool(false)) => return None,
                Does::Put(value) => {
                    let is_new = one.call.output == Some(Value::Bool(true));
                    if added.insert(value, is_new).is_some_and(|was_new| was_new || is_new) {
                        return None;
                    }
                    grown::Act::Add(self.number(value)?)
                }
                Does::Read if one.returned.is_none() => continue,
                Does::Read => {
                    let values = match one.call.output.as_ref()? {
                        Value::List(values) | Value::Set(values) => &values[..],
                        Value::Nil => &[],
                        _ => return Some(Err(vec![at])),
                    };
                    let numbers = values.iter().map(|value| self.number(value));
                    let mut numbers = numbers.collect::<Option<Vec<u32>>>()?;
                    numbers.sort_unstable();
                    if numbers.windows(2).any(|two| two[0] == two[1]) {
                        return Some(Err(vec![at]));
                    }
                    grown::Act::Read(numbers)
                }
                _ => return None,
            };
            places.push(at);
            acts.push((act, one.span()));
        }
        let placed = |some: Vec<u32>| some.into_iter().map(|at| places[at as usize]).collect();
        Some(grown::judge(&acts).map(placed).map_err(placed))
    }

    /// Judges each element of a set that is never read as a whole: none depends on another.
    fn each(&self) -> lives::Told {
        let mut by_value: HashMap<&Value, Vec<u32>, FxBuildHasher> = HashMap::default();
        for (at, (_, one)) in (0..).zip(&self.all) {
            match does(one) {
                Does::Read if one.returned.is_none() => {}
                Does::Read => return None,
                _ => by_value.entry(&one.call.input).or_default().push(at),
            }
        }
        let limits = Limits { configurations: LOOKED_MAX, ..Limits::NONE };
        let mut orders = Vec::new();
        for places in by_value.into_values() {
            let own: Vec<(usize, &Operation)> =
                places.iter().map(|at| self.all[*at as usize]).collect();
            let part = Modelled::new(&self.part.model, &own);
            let Machine { mut object, spans } = part.whole();
            match search(&mut *object, &spans, limits, &mut 0) {
                Outcome::Linearizable(order) => {
                    orders.push(order.iter().map(|at| places[*at as usize]).collect())
                }
                Outcome::Not(_) => return Some(Err(places)),
                Outcome::Stopped(_) => return None,
            }
        }
        Some(Ok(merged(&orders, |at| self.span(at).invoked)))
    }
}

impl Part for Contents<'_> {
    fn count(&self) -> u32 {
        self.part.count()
    }

    fn origin(&self, operation: u32) -> usize {
        self.part.origin(operation)
    }

    fn span(&self, operation: u32) -> Span {
        self.part.span(operation)
    }

    fn fast(&self) -> Fast {
        let found = match self.part.model.order {
            _ if !self.is_empty => None,
            Order::First => self.lives(lives::Next::Oldest),
            Order::Last => self.lives(lives::Next::Newest),
            Order::Any => self.lives(lives::Next::Any),
            Order::Named => self.grown().or_else(|| self.each()),
        };
        let many = if self.part.model.order == Order::Named { MANY_OF_SET } else { MANY };
        match found {
            None => Fast::Unfit,
            Some(Ok(order)) => Fast::Holds(order),
            Some(Err(pins)) if self.all.len() > many => Fast::Shown(pins),
            Some(Err(pins)) => Fast::Violated(pins),
        }
    }

    fn machine(&self, kept: &[u32]) -> Machine<'_> {
        self.part.machine(kept)
    }

    fn related(&self, one: u32, other: u32) -> bool {
        self.part.related(one, other)
    }
}
