//! Spellings: the ways in which testers write the same operations, made into one.

use std::collections::{BTreeMap, BTreeSet};

use crate::history::{Call, History, Operation};
use crate::keys::{step, steps};
use crate::object::Object;
use crate::value::Value;

/// The answers that stand for an empty container, unless somebody put them in.
const EMPTY: [&str; 3] = ["empty", "exhausted", "none"];

fn is_read(call: &Call) -> bool {
    Object::Register.canonical(&call.name) == Some("read")
}

/// The steps that a value stands for, if it has them after a key of its own, as in
/// `[5 [[:w x 1]]]`. The key of each step is then `[5 x]`.
fn independent_steps(value: &Value) -> Option<Value> {
    let [outer, inner] = value.as_list()? else { return None };
    let qualify = |step: &Value| {
        let mut parts = step.as_list().unwrap_or_default().to_vec();
        parts[1] = Value::List(vec![outer.clone(), parts[1].clone()]);
        Value::List(parts)
    };
    Some(Value::List(steps(inner)?.iter().map(qualify).collect()))
}

/// The steps that a map from keys to values stands for.
fn map_steps(value: &Value, is_read: bool) -> Option<Value> {
    let Value::Map(pairs) = value else { return None };
    let name = Value::Keyword(if is_read { "r" } else { "w" }.into());
    let step =
        |(key, value): &(Value, Value)| Value::List(vec![name.clone(), key.clone(), value.clone()]);
    Some(Value::List(pairs.iter().map(step).collect()))
}

/// The request that an answer with steps belongs to: its reads have no values yet.
fn request_of(answer: Option<&Value>) -> Value {
    let asked = |one: &Value| match (step(one), one.as_list()) {
        (Some((false, ..)), Some(parts)) => Value::List([&parts[..2], &[Value::Nil]].concat()),
        _ => one.clone(),
    };
    Value::List(answer.and_then(steps).unwrap_or_default().iter().map(asked).collect())
}

impl History {
    fn calls(&self) -> impl Iterator<Item = &Call> {
        self.operations.iter().chain(&self.failed).map(|one| &one.call)
    }

    /// Writes operations on several registers as lists of steps. They may also come after a key,
    /// as maps, or as reads that do not say beforehand which keys they read.
    pub(crate) fn spell_steps(&mut self) {
        let names_keys = |call: &Call| {
            let is_open = |pairs: &[(Value, Value)]| pairs.iter().all(|one| one.1 == Value::Nil);
            matches!(&call.input, Value::Map(all) if !all.is_empty() && is_open(all))
                && is_read(call)
        };
        let has_maps = self.calls().any(names_keys);
        let spelled = |call: &Call, value: &Value| {
            let of_map = has_maps.then(|| map_steps(value, is_read(call))).flatten();
            of_map.or_else(|| independent_steps(value))
        };
        let has_steps =
            |call: &Call, value: &Value| steps(value).is_some() || spelled(call, value).is_some();
        let is_blank = |value: &Value| match value.as_list() {
            Some([_, second]) => *second == Value::Nil,
            list => list.map_or(*value == Value::Nil, <[Value]>::is_empty),
        };
        let is_open = |call: &Call| {
            let fits = |answer| has_steps(call, answer) || is_blank(answer);
            is_blank(&call.input) && call.output.as_ref().is_none_or(fits)
        };
        let asks = |call: &Call| has_steps(call, &call.input);
        if !self.calls().all(|call| asks(call) || is_open(call)) || !self.calls().any(asks) {
            return;
        }
        for Operation { call, .. } in self.operations.iter_mut().chain(&mut self.failed) {
            let output = call.output.as_ref().and_then(|output| spelled(call, output));
            call.output = output.or(call.output.take());
            if let Some(input) = spelled(call, &call.input) {
                call.input = input;
            } else if steps(&call.input).is_none() {
                call.input = request_of(call.output.as_ref());
                call.output = call.output.take().map(|all| match steps(&all) {
                    Some(_) => all,
                    None => Value::Nil,
                });
            }
        }
    }

    /// Takes the values of a lock's operations for the names of several locks, if they cannot be
    /// names of clients or tokens: a client asks for two of them, and two clients for one.
    pub(crate) fn spell_lock_names(&mut self) {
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

    /// Counts an operation as failed if it was answered with false, and may be refused for reasons
    /// that no model knows. [`unchecked`](crate::evidence::unchecked) names them.
    pub(crate) fn spell_refusals(&mut self) {
        let refused = |Operation { call, .. }: &mut Operation| {
            matches!(&*call.name, "cas" | "acquire" | "release" | "enqueue" | "push")
                && call.output == Some(Value::Bool(false))
                && call.input != Value::Bool(false)
        };
        self.failed.extend(self.operations.extract_if(.., refused));
    }

    /// Drops the answers to additions if all repeat their requests, as Jepsen's do. Otherwise they
    /// are values of the counter.
    pub(crate) fn spell_sums(&mut self) {
        let tells = |call: &Call| !is_read(call) && matches!(call.output, Some(Value::Int(_)));
        if self
            .calls()
            .filter(|call| tells(call))
            .all(|call| call.output.as_ref() == Some(&call.input))
        {
            let additions = self.operations.iter_mut().filter(|one| tells(&one.call));
            additions.for_each(|one| one.call.output = Some(Value::Nil));
        }
    }

    /// Writes nil where a container has answered that it is empty.
    pub(crate) fn spell_empty(&mut self) {
        let is_word = |value: &Value| value.as_name().is_some_and(|word| EMPTY.contains(&word));
        if !self.calls().any(|call| is_word(&call.input)) {
            let answers = self.operations.iter_mut().filter_map(|one| one.call.output.as_mut());
            answers.filter(|answer| is_word(answer)).for_each(|answer| *answer = Value::Nil);
        }
    }

    /// Writes a drain as what it does: it takes out one element after the other, until there is
    /// none. Their order counts if nothing else happens meanwhile. Otherwise nobody knows when each
    /// was taken.
    pub(crate) fn spell_drains(&mut self) {
        let is_drain = |one: &Operation| one.call.name == "drain";
        let in_order = |one: &Operation| match &one.call.output {
            Some(Value::List(parts)) if is_drain(one) && one.returned == Some(one.invoked + 1) => {
                Some(parts.len() as u32)
            }
            _ => None,
        };
        // For each such drain, its last place and the number of places that were added up to it.
        let mut added = vec![(0, 0)];
        for one in &self.operations {
            let before = added[added.len() - 1].1;
            added.extend(in_order(one).map(|count| (one.invoked + 1, before + 2 * count)));
        }
        if !self.operations.iter().any(is_drain) {
            return;
        }
        let moved = |place: u32| place + added[added.partition_point(|at| at.0 <= place) - 1].1;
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
            let answers = match one.call.output.take() {
                Some(Value::List(all) | Value::Set(all)) => {
                    all.into_iter().chain([Value::Nil]).map(Some).collect()
                }
                // It does not say what it took out, and that may be anything.
                _ => vec![None; puts],
            };
            let take = |(at, output): (u32, Option<Value>)| {
                let invoked = if is_ordered { one.invoked + 2 * at } else { one.invoked };
                let returned = if is_ordered { Some(invoked + 1) } else { one.returned };
                let returned = returned.filter(|_| output.is_some());
                let call = Call { output, ..Call::new("dequeue", Value::Nil) };
                Operation { call, invoked, returned, ..one.clone() }
            };
            (0..).zip(answers).map(take).collect()
        };
        self.failed = std::mem::take(&mut self.failed).into_iter().map(renumbered).collect();
        self.operations =
            std::mem::take(&mut self.operations).into_iter().flat_map(expand).collect();
    }
}
