//! Normalises the various ways in which test harnesses record the same operations.

use std::collections::{BTreeMap, BTreeSet};

use crate::history::{History, Operation, OperationCall};
use crate::object_type::ObjectType;
use crate::value::Value;
use crate::value_shapes::{step, steps};

/// The results that denote an empty container, unless they also occur as elements.
const EMPTY_MARKERS: [&str; 3] = ["empty", "exhausted", "none"];

fn is_read(call: &OperationCall) -> bool {
    ObjectType::Register.canonical_name(&call.name) == Some("read")
}

/// Flattens a transaction under a `jepsen.independent` key, as in `[5 [[:w x 1]]]`, into steps
/// whose keys are pairs such as `[5 x]`.
fn independent_steps(value: &Value) -> Option<Value> {
    let [outer, inner] = value.as_list()? else { return None };
    let qualify = |step: &Value| {
        let mut parts = step.as_list().unwrap_or_default().to_vec();
        parts[1] = Value::List(vec![outer.clone(), parts[1].clone()]);
        Value::List(parts)
    };
    Some(Value::List(steps(inner)?.iter().map(qualify).collect()))
}

/// Converts a map from keys to values into a list of read or write steps.
fn map_steps(value: &Value, is_read: bool) -> Option<Value> {
    let Value::Map(pairs) = value else { return None };
    let name = Value::Keyword(if is_read { "r" } else { "w" }.into());
    let step =
        |(key, value): &(Value, Value)| Value::List(vec![name.clone(), key.clone(), value.clone()]);
    Some(Value::List(pairs.iter().map(step).collect()))
}

/// Reconstructs the invocation of a transaction from its result, with nil as the value of each
/// read.
fn invocation_of(result: Option<&Value>) -> Value {
    let blank_read = |one: &Value| match (step(one), one.as_list()) {
        (Some((false, ..)), Some(parts)) => Value::List([&parts[..2], &[Value::Nil]].concat()),
        _ => one.clone(),
    };
    Value::List(result.and_then(steps).unwrap_or_default().iter().map(blank_read).collect())
}

impl History {
    fn calls(&self) -> impl Iterator<Item = &OperationCall> {
        self.operations.iter().chain(&self.failed).map(|one| &one.call)
    }

    /// Converts multi-register operations to lists of steps. They may be recorded under an
    /// independent key, as maps, or as reads whose invocations do not list their keys.
    pub(crate) fn normalise_steps(&mut self) {
        let names_keys = |call: &OperationCall| {
            let is_open = |pairs: &[(Value, Value)]| pairs.iter().all(|one| one.1 == Value::Nil);
            matches!(&call.input, Value::Map(all) if !all.is_empty() && is_open(all))
                && is_read(call)
        };
        let has_maps = self.calls().any(names_keys);
        let normalised = |call: &OperationCall, value: &Value| {
            let of_map = has_maps.then(|| map_steps(value, is_read(call))).flatten();
            of_map.or_else(|| independent_steps(value))
        };
        let has_steps = |call: &OperationCall, value: &Value| {
            steps(value).is_some() || normalised(call, value).is_some()
        };
        let is_blank = |value: &Value| match value.as_list() {
            Some([_, second]) => *second == Value::Nil,
            list => list.map_or(*value == Value::Nil, <[Value]>::is_empty),
        };
        let is_open = |call: &OperationCall| {
            let fits = |result| has_steps(call, result) || is_blank(result);
            is_blank(&call.input) && call.output.as_ref().is_none_or(fits)
        };
        let invokes_steps = |call: &OperationCall| has_steps(call, &call.input);
        if !self.calls().all(|call| invokes_steps(call) || is_open(call))
            || !self.calls().any(invokes_steps)
        {
            return;
        }
        for Operation { call, .. } in self.operations.iter_mut().chain(&mut self.failed) {
            let output = call.output.as_ref().and_then(|output| normalised(call, output));
            call.output = output.or(call.output.take());
            if let Some(input) = normalised(call, &call.input) {
                call.input = input;
            } else if steps(&call.input).is_none() {
                call.input = invocation_of(call.output.as_ref());
                call.output = call.output.take().map(|all| match steps(&all) {
                    Some(_) => all,
                    None => Value::Nil,
                });
            }
        }
    }

    /// Treats the arguments of lock operations as the names of separate locks if they cannot be
    /// client names or tokens: one client uses two of them, and two clients use one.
    pub(crate) fn normalise_lock_names(&mut self) {
        let is_named = |one: &Operation| one.key.is_none() && one.call.input.as_name().is_some();
        if !self.operations.iter().chain(&self.failed).all(is_named) {
            return;
        }
        let acquires = self.operations.iter().filter(|one| one.call.name == "acquire");
        let pairs: BTreeSet<_> = acquires.map(|one| (&one.process, &one.call.input)).collect();
        let by_client: BTreeMap<_, _> = pairs.iter().copied().collect();
        let by_name: BTreeMap<_, _> = pairs.iter().map(|(client, name)| (name, client)).collect();
        if by_client.len().max(by_name.len()) < pairs.len() {
            for one in self.operations.iter_mut().chain(&mut self.failed) {
                one.key = Some(std::mem::replace(&mut one.call.input, Value::Nil));
            }
        }
    }

    /// Marks as failed each compare-and-set, lock operation, enqueue or push that returned false,
    /// since it may be refused for reasons outside the model.
    /// [`unchecked_aspects`](crate::vacuity_and_coverage::unchecked_aspects) reports them.
    pub(crate) fn normalise_refusals(&mut self) {
        let refused = |Operation { call, .. }: &mut Operation| {
            matches!(&*call.name, "cas" | "acquire" | "release" | "enqueue" | "push")
                && call.output == Some(Value::Bool(false))
                && call.input != Value::Bool(false)
        };
        self.failed.extend(self.operations.extract_if(.., refused));
    }

    /// Drops the results of additions to a counter if all merely echo their arguments, as in
    /// Jepsen. Otherwise the results are values of the counter.
    pub(crate) fn normalise_sums(&mut self) {
        let returns_integer =
            |call: &OperationCall| !is_read(call) && matches!(call.output, Some(Value::Int(_)));
        if self
            .calls()
            .filter(|call| returns_integer(call))
            .all(|call| call.output.as_ref() == Some(&call.input))
        {
            let additions = self.operations.iter_mut().filter(|one| returns_integer(&one.call));
            additions.for_each(|one| one.call.output = Some(Value::Nil));
        }
    }

    /// Replaces results such as `:empty` from a container with nil.
    pub(crate) fn normalise_empty_results(&mut self) {
        let is_marker =
            |value: &Value| value.as_name().is_some_and(|word| EMPTY_MARKERS.contains(&word));
        if !self.calls().any(|call| is_marker(&call.input)) {
            let results = self.operations.iter_mut().filter_map(|one| one.call.output.as_mut());
            results.filter(|result| is_marker(result)).for_each(|result| *result = Value::Nil);
        }
    }

    /// Expands each drain into dequeues, the last of which finds the queue empty. They are ordered
    /// if no other event occurs during the drain; otherwise they are concurrent.
    pub(crate) fn expand_drains(&mut self, initial_count: usize) {
        let is_drain = |one: &Operation| one.call.name == "drain";
        let in_order = |one: &Operation| match &one.call.output {
            Some(Value::List(parts)) if is_drain(one) && one.returned == Some(one.invoked + 1) => {
                Some(parts.len() as u32)
            }
            _ => None,
        };
        // For each ordered drain: the index of its completion, and the cumulative number of event
        // indices inserted.
        let mut added = vec![(0, 0)];
        for one in &self.operations {
            let before = added[added.len() - 1].1;
            added.extend(in_order(one).map(|count| (one.invoked + 1, before + 2 * count)));
        }
        if !self.operations.iter().any(is_drain) {
            return;
        }
        let moved =
            |position: u32| position + added[added.partition_point(|at| at.0 <= position) - 1].1;
        let renumbered = |one: Operation| Operation {
            invoked: moved(one.invoked),
            returned: one.returned.map(moved),
            ..one
        };
        let puts = self.operations.iter().filter(|one| one.call.name == "enqueue").count();
        let expand = |mut one: Operation| {
            let is_ordered = in_order(&one).is_some();
            one = renumbered(one);
            if !is_drain(&one) {
                return vec![one];
            }
            let results = match one.call.output.take() {
                Some(Value::List(all) | Value::Set(all)) => {
                    all.into_iter().chain([Value::Nil]).map(Some).collect()
                }
                // The drain's result is unknown, so it may have removed any number of elements.
                _ => vec![None; initial_count + puts],
            };
            let take = |(at, output): (u32, Option<Value>)| {
                let invoked = if is_ordered { one.invoked + 2 * at } else { one.invoked };
                let returned = if is_ordered { Some(invoked + 1) } else { one.returned };
                let returned = returned.filter(|_| output.is_some());
                let call = OperationCall { output, ..OperationCall::new("dequeue", Value::Nil) };
                Operation { call, invoked, returned, ..one.clone() }
            };
            (0..).zip(results).map(take).collect()
        };
        self.failed = std::mem::take(&mut self.failed).into_iter().map(renumbered).collect();
        self.operations =
            std::mem::take(&mut self.operations).into_iter().flat_map(expand).collect();
    }
}
