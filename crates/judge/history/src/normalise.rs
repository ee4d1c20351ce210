//! Checks that operations fit their object, and gives them the form that its model takes.

use std::collections::BTreeMap;

use crate::conditional_put::{CONDITIONAL_PUT, PutError};
use crate::event::HistoryError;
use crate::history::{History, Operation, OperationCall, REFUSED_CAS};
use crate::object_type::ObjectType;
use crate::pairing::pair_events;
use crate::parse::{ParsedEvents, ReadOptions, Source, has_no_argument};
use crate::value::Value;
use crate::value_shapes::is_acknowledgement;
use crate::{infer_object, workloads};

impl History {
    /// Builds a history by pairing each completion with its invocation. If `object` is `None`, the
    /// operations tell it.
    ///
    /// # Errors
    ///
    /// Fails if the events cannot be paired, or if an operation does not fit the object.
    pub fn new(mut log: ParsedEvents, object: Option<ObjectType>) -> Result<Self, HistoryError> {
        pair_events(log.events)?.normalised(object, &mut log.source, &ReadOptions::default())
    }

    pub(crate) fn normalised(
        mut self,
        given: Option<ObjectType>,
        source: &mut Source,
        ReadOptions { map, initial, .. }: &ReadOptions,
    ) -> Result<Self, HistoryError> {
        let given = match given {
            None | Some(ObjectType::Kv | ObjectType::Versioned) if source.has_versions => {
                Some(ObjectType::Versioned)
            }
            Some(_) if source.has_versions => {
                return Err(HistoryError::new(
                    1,
                    "these operations have versions: leave out --model",
                ));
            }
            _ => given.or_else(|| infer_object::without_keys(&self)),
        };
        if let Some(object) = given.filter(|it| it.has_transactions()) {
            return Ok(Self { object, ..self });
        } else if given.is_none_or(workloads::has_keys) && self.has_keys_in_values() {
            let is_set = self.all().any(|one| one.call.name == "add");
            self.each(|one| {
                split_key(one, is_set).map(|()| map.replace_parts(one, source.has_results))
            })?;
        }
        let object = given.map_or_else(|| infer_object::with_keys(&self), Ok)?;
        self.object = object;
        self.each(|one| rename(object, &mut one.call))?;
        let start = initial.known().and_then(Value::as_int).unwrap_or(0);
        self.operations
            .iter_mut()
            .for_each(|one| interpret_missing_result(object, start, one, source));
        if object.invariant().is_some() {
            self.each(|one| {
                as_addition(&mut one.call)?;
                workloads::validate_operation(object, one).map_or(Ok(()), Err)
            })?;
            return Ok(self);
        }
        if matches!(object, ObjectType::Counter | ObjectType::FetchAndAdd) && !source.has_results {
            self.drop_echoes();
        }
        let has_texts = object == ObjectType::Kv && self.all().any(|one| one.call.name == "append");
        self.each(|one| {
            check_argument(object, &one.call)?;
            check_result(object, &one.call)?;
            let version = one.call.output.as_ref().and_then(|it| it.as_list()?.first());
            if object == ObjectType::Versioned
                && source.has_results
                && !one.call.is_read()
                && version == Some(&Value::Nil)
            {
                return Err("this write has no result with its version".into());
            }
            simplify(object, &mut one.call);
            if has_texts { check_texts(&one.call) } else { Ok(()) }
        })?;
        let sizes = self.all().filter_map(|one| one.call.input.as_int()).map(i64::saturating_abs);
        let total = sizes.fold(start.saturating_abs(), i64::saturating_add);
        match object {
            ObjectType::Counter | ObjectType::FetchAndAdd | ObjectType::Semaphore
                if total == i64::MAX =>
            {
                return Err(HistoryError::new(1, "these sums may not fit into 64 bits: add less"));
            }
            ObjectType::OwnedLock | ObjectType::ReentrantLock if source.lacks_sessions => {
                return Err(HistoryError::new(1, "a lock with an owner needs the field process"));
            }
            _ => {}
        }
        self.expand_drains(
            initial.known().and_then(Value::as_list).map_or(0, <[Value]>::len),
            source,
        );
        Ok(self)
    }

    fn each(
        &mut self,
        change: impl Fn(&mut Operation) -> Result<(), String>,
    ) -> Result<(), HistoryError> {
        let mut all = self.operations.iter_mut().chain(&mut self.failed);
        all.try_for_each(|one| change(one).map_err(|message| HistoryError::new(one.line, message)))
    }

    /// Returns true if values are pairs `[key value]`, as `jepsen.independent` writes them. An
    /// operation without an argument shows that, since it is then invoked with `[key nil]`.
    fn has_keys_in_values(&self) -> bool {
        let lacks_argument =
            |one: &&Operation| has_no_argument(&one.call.name) || one.call.name == "acquire";
        let has_such = self.all().any(|one| lacks_argument(&one));
        self.all().filter(|one| !has_such || lacks_argument(one)).any(|one| {
            match one.call.input.as_list().filter(|_| one.key.is_none()) {
                Some([Value::Nil | Value::List(_), ..]) => false,
                Some([_, Value::Nil]) => has_such,
                Some([_, Value::List(_)] | [_, _, _]) if one.call.name == "cas" => true,
                Some([_, Value::List(version)]) => matches!(version[..], [Value::Nil, _]),
                _ => false,
            }
        })
    }

    /// Drops the results of additions if all repeat their arguments, as Jepsen's do.
    fn drop_echoes(&mut self) {
        let has_sum =
            |call: &OperationCall| !call.is_read() && matches!(call.output, Some(Value::Int(_)));
        if self.all().all(|Operation { call, .. }| {
            !has_sum(call) || call.output.as_ref() == Some(&call.input)
        }) {
            let additions = self.operations.iter_mut().filter(|one| has_sum(&one.call));
            additions.for_each(|one| one.call.output = Some(Value::Nil));
        }
    }

    /// Expands each drain into dequeues, the last of which finds the queue empty. They are ordered
    /// if no other event occurs during the drain; otherwise they are concurrent.
    fn expand_drains(&mut self, initial_count: usize, source: &mut Source) {
        let is_drain = |one: &Operation| one.call.name == "drain";
        if !self.operations.iter().any(is_drain) {
            return;
        }
        let tied = source.shared_ties(&self.operations);
        let is_alone = |one: &Operation| {
            one.returned == Some(one.invoked + 1)
                && tied.range(one.invoked..one.invoked + 2).count() == 0
        };
        let has_elements = |one: &Operation| {
            matches!(&one.call.output,
            Some(Value::List(all) | Value::Set(all)) if !all.is_empty())
        };
        source.has_concurrent_drain =
            self.operations.iter().any(|one| is_drain(one) && has_elements(one) && !is_alone(one));
        let in_order = |one: &Operation| match &one.call.output {
            Some(Value::List(parts)) if is_drain(one) && is_alone(one) => Some(parts.len() as u32),
            _ => None,
        };
        // For each ordered drain: the index of its completion, and the cumulative number of event
        // indices inserted.
        let mut added = vec![(0, 0)];
        for one in &self.operations {
            let before = added[added.len() - 1].1;
            added.extend(in_order(one).map(|count| (one.invoked + 1, before + 2 * count)));
        }
        let moved =
            |position: u32| position + added[added.partition_point(|at| at.0 <= position) - 1].1;
        source.ties = source.ties.iter().map(|(at, time)| (moved(*at), *time)).collect();
        let renumbered = |one: Operation| Operation {
            invoked: moved(one.invoked),
            returned: one.returned.map(moved),
            ..one
        };
        // The first drain of a key that never returns can do all that later ones can.
        let mut puts = BTreeMap::new();
        for one in &self.operations {
            *puts.entry(one.key.clone()).or_insert(initial_count) +=
                usize::from(one.call.name == "enqueue");
        }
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
                _ => vec![None; puts.remove(&one.key).unwrap_or(0)],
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

/// Gives a meaning to an `ok` that has no result. A counter begins with `start`.
fn interpret_missing_result(
    object: ObjectType,
    start: i64,
    one: &mut Operation,
    source: &mut Source,
) {
    use ObjectType::{Counter, FetchAndAdd, Kafka, PnCounter};
    let OperationCall { name, input, output } = &mut one.call;
    let is_bare = |step: &Value| matches!(step.as_list(), Some([_]));
    match (object, &*output) {
        // A store has no value for a counter that nobody has written.
        (Counter | FetchAndAdd | PnCounter, Some(Value::Nil)) if name.ends_with("read") => {
            *output = Some(Value::Int(start))
        }
        // Maelstrom's history.edn lacks the messages of the last polls, so they count as `info`.
        (Kafka, Some(steps))
            if name.ends_with("poll")
                && steps == input
                && steps.as_list().is_some_and(|steps| steps.iter().all(is_bare)) =>
        {
            (*output, one.returned, source.lacks_polls) = (None, None, true)
        }
        _ => {}
    }
}

/// Moves the key out of the argument and the result. A read of a set may return its elements
/// without the key, if their number shows that they are no pair.
fn split_key(Operation { key, call, .. }: &mut Operation, is_set: bool) -> Result<(), String> {
    let take = |whole: &mut Value| {
        let (key, value) = match whole.as_list() {
            Some([key, value]) => (key.clone(), value.clone()),
            Some([key, two @ ..]) if call.name == "cas" => (key.clone(), Value::List(two.into())),
            _ => {
                return Err(format!("the other values are pairs [key value], and this is {whole}"));
            }
        };
        *whole = value;
        Ok(key)
    };
    let invoked = take(&mut call.input)?;
    let output = call.output.as_mut().filter(|output| match output {
        Value::List(all) if is_set && call.name.ends_with("read") => all.len() == 2,
        _ => !matches!(output, Value::Nil | Value::Bool(_)),
    });
    if let Some(other) = output.map(take).transpose()?.filter(|it| *it != invoked) {
        return Err(format!("key {invoked} is invoked, but key {other} completes"));
    }
    *key = Some(invoked);
    Ok(())
}

fn rename(object: ObjectType, call: &mut OperationCall) -> Result<(), String> {
    let name = match &*call.name {
        "get" => "read",
        "put" => "write",
        "incr" => "increment",
        "decr" => "decrement",
        "final-read" if object.invariant().is_none() => "read",
        name => name,
    };
    let all = object.operations();
    let known = all.iter().find(|it| **it == name).ok_or_else(|| {
        format!(
            "the model {} has no operation {1}, only {2}: say which it is, as in --map \
            f:{1}={3}, or take another --model",
            object.name(),
            call.name,
            all.join(", "),
            all[0]
        )
    })?;
    call.name = (*known).into();
    Ok(())
}

fn check_argument(
    object: ObjectType,
    OperationCall { name, input, output }: &OperationCall,
) -> Result<(), String> {
    let is_pair = |value: &Value| matches!(value.as_list(), Some([_, _]));
    let is_nil = *input == Value::Nil;
    let (fits, wanted) = match (object, &**name) {
        (ObjectType::Versioned, "read") => (is_nil || is_pair(input), "nil"),
        (_, CONDITIONAL_PUT) => (
            versioned(input).is_some() && !matches!(input.as_list(), Some([Value::Nil, _])),
            "[version value]",
        ),
        (ObjectType::Versioned, _) => {
            (versioned(input).is_some_and(|it| name != "cas" || is_pair(it)), "[version value]")
        }
        (_, "cas") => (is_pair(input), "two values, the expected one and the new one, as in [1 2]"),
        (ObjectType::Set, "add" | "remove") => {
            (!matches!(input, Value::Nil | Value::Bool(_)), "an element")
        }
        (_, "enqueue" | "push") => (!is_nil, "a value"),
        (ObjectType::Counter | ObjectType::FetchAndAdd, "add" | "increment" | "decrement") => {
            (input.as_int() > Some(i64::MIN) || is_nil && name != "add", "an integer")
        }
        (ObjectType::Semaphore, _) => (
            is_nil || input.field("permits").unwrap_or(input).as_int() >= Some(0),
            "a number of permits",
        ),
        (_, "acquire" | "release") => (
            is_nil || input.field("client").is_some(),
            "no value (for the name of a lock, add --map value=key)",
        ),
        _ if has_no_argument(name) || name == "delete" => (
            is_nil
                || input.as_name() == Some("")
                || name == "read" && output.as_ref() == Some(input),
            "no value (a key has the field key)",
        ),
        _ => return Ok(()),
    };
    if fits { Ok(()) } else { Err(format!("{name} takes {wanted}, and not {input}")) }
}

/// Returns the value of a pair `[version value]`.
fn versioned(pair: &Value) -> Option<&Value> {
    let [Value::Nil | Value::Int(0..0x4000_0000_0000_0000), value] = pair.as_list()? else {
        return None;
    };
    Some(value)
}

/// Refuses a result of the wrong shape. It might say that the operation has failed.
fn check_result(
    object: ObjectType,
    OperationCall { name, input, output }: &OperationCall,
) -> Result<(), String> {
    let Some(output) = output else { return Ok(()) };
    let (is_done, is_bool) =
        (is_acknowledgement(output) || output == input, matches!(output, Value::Bool(_)));
    let fits = match (object, &**name) {
        (ObjectType::Versioned, "read") => *output == Value::Nil || versioned(output).is_some(),
        (_, CONDITIONAL_PUT) => PutError::named(output).is_some(),
        (ObjectType::Versioned, _) => versioned(output) == versioned(input),
        (ObjectType::Log, "read") => matches!(output, Value::Nil | Value::List(_)),
        (ObjectType::Set, "read") => matches!(output, Value::Nil | Value::List(_) | Value::Set(_)),
        (ObjectType::Counter | ObjectType::FetchAndAdd, _) => {
            output.as_int().is_some() || is_done && name != "read"
        }
        (_, "drain") => {
            matches!(output, Value::List(all) | Value::Set(all) if !all.contains(&Value::Nil))
        }
        (_, "read" | "dequeue" | "pop") => true,
        (_, "contains") => is_bool,
        (_, "cas" | "add" | "remove") => is_done || is_bool,
        (_, "write") | (ObjectType::Semaphore, _) => is_done,
        // The verdict says so if the model does not check these.
        (_, "delete") => is_done || is_bool || output.as_int().is_some(),
        _ => is_done || matches!(output, Value::Int(1..) | Value::Map(_)),
    };
    fits.then_some(()).ok_or_else(|| {
        format!(
            "{name} {input} cannot return {output}: only the type or the status says that it \
            has failed, and a rule such as --map result:0=false or result:0=null replaces a result"
        )
    })
}

/// Writes an increment or a decrement of an eventually consistent counter as an addition.
fn as_addition(call: &mut OperationCall) -> Result<(), String> {
    if matches!(&*call.name, "increment" | "decrement") {
        check_argument(ObjectType::Counter, call)?;
        if call.output.as_ref() == Some(&call.input) {
            call.output = Some(Value::Nil);
        }
        simplify(ObjectType::Counter, call);
    }
    Ok(())
}

fn check_texts(call: &OperationCall) -> Result<(), String> {
    let operands = call.input.as_list().filter(|_| call.name.ends_with("cas"));
    let all = operands.unwrap_or(std::slice::from_ref(&call.input)).iter();
    let other = all
        .chain(call.output.iter().filter(|_| call.is_read()))
        .find(|it| !matches!(it, Value::Text(_) | Value::Nil));
    other.map_or(Ok(()), |it| {
        Err(format!("with appends, values must be strings, but {it} is not: a list is --model log"))
    })
}

/// Writes an operation in terms of the fewer ones that the models have.
fn simplify(object: ObjectType, call: &mut OperationCall) {
    let by = call.input.as_int().unwrap_or(1);
    match &*call.name {
        _ if object == ObjectType::Versioned => {}
        "read" | "dequeue" | "pop" => call.input = Value::Nil,
        "delete" => (call.name, call.input) = ("write".into(), Value::Nil),
        "cas" if call.output == Some(Value::Bool(false)) => call.name = REFUSED_CAS.into(),
        "write" | "cas" => call.output = call.output.as_ref().map(|_| Value::Nil),
        "increment" => (call.name, call.input) = ("add".into(), Value::Int(by)),
        "decrement" => (call.name, call.input) = ("add".into(), Value::Int(-by)),
        _ => {}
    }
}
