//! Sequential specifications of queues, bags, stacks and sets.

use std::collections::HashMap;

use rustc_hash::FxBuildHasher;

use crate::history::Operation;
use crate::limits::Limits;
use crate::model::Model;
use crate::models::ModelSubhistory;
use crate::models::stack_lifetimes::{self, FastPathVerdict, StackAction};
use crate::search::{LinearizationOutcome, RealTimeInterval, search};
use crate::subhistory::{
    FastLinearizabilityResult, KeySubhistory, LinearizationProblem, merge_linearizations,
};
use crate::value::Value;

/// The rule that selects which element a container removes next.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum RemovalOrder {
    /// The oldest element is removed first, as in a queue.
    Fifo,
    /// The newest element is removed first, as in a stack.
    Lifo,
    /// Any element may be removed, as in a bag.
    Any,
    /// A removal names its element, and elements are distinct, as in a set.
    ByValue,
}

/// The model of a queue, stack, bag or set. A state is a list of interned values, sorted for bags
/// and sets.
pub(crate) struct ContainerModel {
    order: RemovalOrder,
    values: Vec<Value>,
    numbers: HashMap<Value, u32, FxBuildHasher>,
    start: Vec<u32>,
}

/// The effect of an operation on a container.
enum ContainerAction<'o> {
    Put(&'o Value),
    Take(Option<&'o Value>),
    Remove(&'o Value),
    Contains(&'o Value),
    Read,
}

fn action_of(operation: &Operation) -> ContainerAction<'_> {
    let call = &operation.call;
    match &*call.name {
        "enqueue" | "push" | "add" => ContainerAction::Put(&call.input),
        "dequeue" | "pop" => ContainerAction::Take(call.output.as_ref()),
        "remove" => ContainerAction::Remove(&call.input),
        "contains" => ContainerAction::Contains(&call.input),
        _ => ContainerAction::Read,
    }
}

impl ContainerModel {
    /// Creates a model that interns the values in `operations` and initially contains `start`.
    pub(crate) fn new(order: RemovalOrder, operations: &[&Operation], start: &[Value]) -> Self {
        let (values, numbers) = (Vec::new(), HashMap::default());
        let mut container = Self { order, values, numbers, start: Vec::new() };
        for value in start {
            container.intern(value);
            container.start = container.put(&container.start, value).unwrap_or_default();
        }
        for operation in operations {
            container.intern(&operation.call.input);
            match &operation.call.output {
                Some(Value::List(parts) | Value::Set(parts)) if order == RemovalOrder::ByValue => {
                    parts.iter().for_each(|value| container.intern(value));
                }
                Some(output) => container.intern(output),
                None => {}
            }
        }
        container
    }

    fn intern(&mut self, value: &Value) {
        let fresh = self.values.len() as u32;
        if !self.numbers.contains_key(value) {
            self.numbers.insert(value.clone(), fresh);
            self.values.push(value.clone());
        }
    }

    fn put(&self, contents: &[u32], value: &Value) -> Option<Vec<u32>> {
        let number = *self.numbers.get(value)?;
        let mut contents = contents.to_vec();
        match self.order {
            RemovalOrder::Fifo | RemovalOrder::Lifo => contents.push(number),
            RemovalOrder::Any => {
                contents.insert(contents.partition_point(|one| *one <= number), number)
            }
            RemovalOrder::ByValue => {
                if let Err(at) = contents.binary_search(&number) {
                    contents.insert(at, number);
                }
            }
        }
        Some(contents)
    }

    fn take(&self, contents: &[u32], value: Option<&Value>) -> Option<Vec<u32>> {
        let wanted = match value {
            Some(Value::Nil) => return contents.is_empty().then(Vec::new),
            Some(value) => Some(*self.numbers.get(value)?),
            None => None,
        };
        let at = match self.order {
            RemovalOrder::Fifo => (!contents.is_empty()).then_some(0),
            RemovalOrder::Lifo => contents.len().checked_sub(1),
            RemovalOrder::Any | RemovalOrder::ByValue => {
                contents.iter().position(|one| wanted.is_none_or(|wanted| wanted == *one))
            }
        };
        let Some(at) = at else { return wanted.is_none().then(Vec::new) };
        if wanted.is_some_and(|wanted| wanted != contents[at]) {
            return None;
        }
        let mut contents = contents.to_vec();
        contents.remove(at);
        Some(contents)
    }

    fn equals_contents(&self, contents: &[u32], result: &Value) -> bool {
        let parts = match result {
            Value::List(parts) | Value::Set(parts) => parts,
            Value::Nil => return contents.is_empty(),
            _ => return false,
        };
        let numbers = parts.iter().map(|value| self.numbers.get(value).copied());
        let Some(mut numbers) = numbers.collect::<Option<Vec<u32>>>() else { return false };
        numbers.sort_unstable();
        numbers == contents
    }
}

impl Model for ContainerModel {
    type State = Vec<u32>;

    fn initial_state(&self) -> Vec<u32> {
        self.start.clone()
    }

    fn apply(&self, contents: &Vec<u32>, operation: &Operation) -> Option<Vec<u32>> {
        let is_in = |value| {
            let number = self.numbers.get(value);
            number.is_some_and(|number| contents.contains(number))
        };
        match action_of(operation) {
            ContainerAction::Put(value)
                if self.order == RemovalOrder::ByValue
                    && operation.call.output == Some(Value::Bool(is_in(value))) =>
            {
                None
            }
            ContainerAction::Put(value) => self.put(contents, value),
            ContainerAction::Take(value) => self.take(contents, value),
            ContainerAction::Remove(value) => {
                let was_in = is_in(value);
                let output = operation.call.output.as_ref();
                if output.is_some_and(|output| *output == Value::Bool(!was_in)) {
                    return None;
                }
                if was_in { self.take(contents, Some(value)) } else { Some(contents.clone()) }
            }
            ContainerAction::Contains(value) => {
                operation.may_have_returned(&Value::Bool(is_in(value))).then(|| contents.clone())
            }
            ContainerAction::Read => {
                let result = operation.call.output.as_ref();
                result
                    .is_none_or(|result| self.equals_contents(contents, result))
                    .then(|| contents.clone())
            }
        }
    }

    fn is_read_only(&self, operation: &Operation) -> bool {
        matches!(action_of(operation), ContainerAction::Contains(_) | ContainerAction::Read)
    }

    fn may_affect(&self, open: &Operation, to: &Operation) -> bool {
        match (action_of(open), action_of(to)) {
            // An indeterminate insertion can only help a removal that returned its value.
            (ContainerAction::Put(value), ContainerAction::Take(found)) => found == Some(value),
            (
                ContainerAction::Put(value),
                ContainerAction::Remove(other) | ContainerAction::Contains(other),
            ) => value == other,
            (ContainerAction::Put(value), ContainerAction::Put(other)) => {
                self.order == RemovalOrder::ByValue && value == other
            }
            (ContainerAction::Contains(_) | ContainerAction::Read, _) => false,
            _ => true,
        }
    }

    fn depends_on_process(&self) -> bool {
        false
    }

    fn bytes(&self, contents: &Vec<u32>) -> usize {
        size_of::<Vec<u32>>() + 4 * contents.len()
    }

    fn format_state(&self, contents: &Vec<u32>) -> String {
        let values: Vec<Value> = contents
            .iter()
            .filter_map(|number| self.values.get(*number as usize).cloned())
            .collect();
        if values.is_empty() { "nothing".into() } else { Value::List(values).to_string() }
    }
}

/// The operations on one container, with fast paths that avoid a search.
pub(crate) struct ContainerSubhistory<'m> {
    all: Vec<(usize, &'m Operation)>,
    part: ModelSubhistory<'m, ContainerModel>,
    starts_empty: bool,
}

/// The number of operations above which a violation found by a fast path is not shrunk, because a
/// search would hold too many states.
const MAX_SEARCH_OPERATIONS: usize = 1000;
/// The number of operations on a set above which a violation found by a fast path is not shrunk. It
/// is low because any combination of additions can be omitted.
const MAX_SET_SEARCH_OPERATIONS: usize = 24;

/// The maximum number of search configurations explored when linearizing the operations on one
/// element of a set.
const MAX_CONFIGURATIONS_PER_ELEMENT: u64 = 100_000;

impl<'m> ContainerSubhistory<'m> {
    /// Wraps the operations on a container. The fast paths apply only if it starts empty.
    pub(crate) fn new(
        model: ContainerModel,
        all: &[(usize, &'m Operation)],
        starts_empty: bool,
        limits: Limits,
    ) -> Self {
        Self { all: all.to_vec(), part: ModelSubhistory::new(model, all, limits), starts_empty }
    }

    fn number(&self, value: &Value) -> Option<u32> {
        self.part.model.numbers.get(value).copied()
    }

    /// Checks a stack for linearizability without a search, by comparing the
    /// intervals during which its values are present.
    fn check_lifetimes(&self) -> FastPathVerdict {
        let act = |(_, one): &(usize, &Operation)| {
            let act = match action_of(one) {
                ContainerAction::Put(value) => StackAction::Put(self.number(value)?),
                ContainerAction::Take(None) => StackAction::IndeterminateTake,
                ContainerAction::Take(Some(Value::Nil)) => StackAction::Empty,
                ContainerAction::Take(Some(value)) => StackAction::Take(self.number(value)?),
                _ => return None,
            };
            Some((act, one.interval()))
        };
        stack_lifetimes::check(&self.all.iter().map(act).collect::<Option<Vec<_>>>()?)
    }

    /// Checks each element of a set separately. They are independent if the set is never read as a
    /// whole.
    fn check_per_element(&self, limits: Limits) -> FastPathVerdict {
        let mut by_value: HashMap<&Value, Vec<u32>, FxBuildHasher> = HashMap::default();
        for (at, (_, one)) in (0..).zip(&self.all) {
            match action_of(one) {
                ContainerAction::Read if one.returned.is_none() => {}
                ContainerAction::Read => return None,
                _ => by_value.entry(&one.call.input).or_default().push(at),
            }
        }
        let limits = Limits { configurations: MAX_CONFIGURATIONS_PER_ELEMENT, ..limits };
        let mut orders = Vec::new();
        for indices in by_value.into_values() {
            let own: Vec<(usize, &Operation)> =
                indices.iter().map(|at| self.all[*at as usize]).collect();
            let part = ModelSubhistory::new(&self.part.model, &own, limits);
            let LinearizationProblem { mut object, intervals: spans } = part.full_problem();
            match search(&mut *object, &spans, limits, &mut 0) {
                LinearizationOutcome::Linearizable(order) => {
                    orders.push(order.iter().map(|at| indices[*at as usize]).collect())
                }
                LinearizationOutcome::NotLinearizable(_) => return Some(Err(indices)),
                LinearizationOutcome::Stopped(_) => return None,
            }
        }
        Some(Ok(merge_linearizations(&orders, |at| self.interval(at).invoked)))
    }
}

impl KeySubhistory for ContainerSubhistory<'_> {
    fn count(&self) -> u32 {
        self.part.count()
    }

    fn history_index(&self, operation: u32) -> usize {
        self.part.history_index(operation)
    }

    fn interval(&self, operation: u32) -> RealTimeInterval {
        self.part.interval(operation)
    }

    fn fast_path(&self, limits: Limits) -> FastLinearizabilityResult {
        let found = match self.part.model.order {
            _ if !self.starts_empty => None,
            RemovalOrder::Fifo | RemovalOrder::Any => None,
            RemovalOrder::Lifo => self.check_lifetimes(),
            RemovalOrder::ByValue => self.check_per_element(limits),
        };
        let many = if self.part.model.order == RemovalOrder::ByValue {
            MAX_SET_SEARCH_OPERATIONS
        } else {
            MAX_SEARCH_OPERATIONS
        };
        match found {
            None => FastLinearizabilityResult::NotApplicable,
            Some(Ok(order)) => FastLinearizabilityResult::Holds(order),
            Some(Err(culprits)) if self.all.len() > many => {
                FastLinearizabilityResult::ViolatedUnshrinkable(culprits)
            }
            Some(Err(culprits)) => FastLinearizabilityResult::Violated(culprits),
        }
    }

    fn search_problem(&self, kept: &[u32]) -> LinearizationProblem<'_> {
        self.part.search_problem(kept)
    }

    fn share_value(&self, one: u32, other: u32) -> bool {
        self.part.share_value(one, other)
    }
}
