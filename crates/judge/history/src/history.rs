//! Histories: operations with their processes, arguments, results and real-time intervals.

use std::borrow::Cow;
use std::fmt::{self, Display};
use std::mem::discriminant;

use rustc_hash::{FxHashMap, FxHashSet};

use crate::abbreviate::format_value;
use crate::event::{EventType, HistoryError, HistoryEvent};
use crate::object_type::ObjectType;
use crate::parse::{has_no_argument, is_plain_write};
use crate::search::RealTimeInterval;
use crate::transactions::{has_steps, steps_in};
use crate::value::Value;
use crate::workloads::is_kafka;

/// The operation name of a compare-and-set that returned false because it did not find the expected
/// value.
pub const REFUSED_CAS: &str = "refused-cas";

/// The name, argument and result of an operation.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct OperationCall {
    /// The name of the operation: `read`.
    pub name: Cow<'static, str>,
    /// The argument with which the operation was invoked; nil if it has none.
    pub input: Value,
    /// The result that the operation returned, or `None` if it is unknown.
    pub output: Option<Value>,
}

impl OperationCall {
    /// Creates a call with an argument and an unknown result.
    #[must_use]
    pub fn new(name: impl Into<Cow<'static, str>>, input: Value) -> Self {
        Self { name: name.into(), input, output: None }
    }

    /// Creates a read that returned `value`, or whose result is unknown if it is `None`.
    #[must_use]
    pub fn read(value: Option<Value>) -> Self {
        Self { output: value, ..Self::new("read", Value::Nil) }
    }

    /// Creates a write of `value`.
    #[must_use]
    pub fn write(value: Value) -> Self {
        Self::new("write", value)
    }

    /// Creates a successful compare-and-set from `old` to `new`.
    #[must_use]
    pub fn cas(old: Value, new: Value) -> Self {
        Self::new("cas", Value::List(vec![old, new]))
    }

    /// Creates an append of `value` to a string or a list.
    #[must_use]
    pub fn append(value: Value) -> Self {
        Self::new("append", value)
    }

    /// Returns the expected and the new value, if the call is a compare-and-set.
    #[must_use]
    pub fn cas_operands(&self) -> Option<(&Value, &Value)> {
        match (&*self.name, &self.input) {
            ("cas", Value::List(two)) if two.len() == 2 => Some((&two[0], &two[1])),
            _ => None,
        }
    }

    /// Returns the value that a write or a compare-and-set stores.
    #[must_use]
    pub fn written(&self) -> Option<&Value> {
        match &*self.name {
            "write" => Some(&self.input),
            _ => self.cas_operands().map(|(_, new)| new),
        }
    }

    /// Returns whether the call is a read.
    #[must_use]
    pub fn is_read(&self) -> bool {
        self.name == "read"
    }
}

impl Display for OperationCall {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let (REFUSED_CAS, Some([old, new])) = (&*self.name, self.input.as_list()) {
            return write!(out, "cas {old} to {new} = false");
        }
        out.write_str(&self.name)?;
        if let Some((old, new)) = self.cas_operands() {
            return write!(out, " {old} to {new}");
        }
        match (&self.input, self.output.as_ref().filter(|output| **output != Value::Nil)) {
            (Value::Nil, None) if self.is_read() && self.output.is_some() => out.write_str(" nil"),
            (Value::Nil, None) => Ok(()),
            (input, None) => write!(out, " {input}"),
            // The result of an invocation with a nil or list argument fills that argument in, so
            // only the result is shown.
            (Value::Nil | Value::List(_), Some(output)) => write!(out, " {output}"),
            (input, Some(output)) if input == output => write!(out, " {input}"),
            (input, Some(output)) => write!(out, " {input} = {output}"),
        }
    }
}

/// An operation of a history: an invocation and its completion, if there is one.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Operation {
    /// The client process that invoked the operation.
    pub process: Value,
    /// The key that the operation accesses, if the object has several.
    pub key: Option<Value>,
    /// The name, argument and result of the operation.
    pub call: OperationCall,
    /// The index of the invocation among the events of the history.
    pub invoked: u32,
    /// The index of the completion event. `None` marks an indeterminate operation, which may take
    /// effect at any time after its invocation, or never.
    pub returned: Option<u32>,
    /// The 1-based number of the input line that records the operation's invocation.
    pub line: u32,
}

impl Operation {
    /// Returns whether the input named a process. An operation without one gets a synthetic
    /// process, named `?` and a number.
    pub(crate) fn has_process(&self) -> bool {
        !matches!(&self.process, Value::Symbol(word) if word.starts_with('?'))
    }

    /// Returns the operation's real-time interval, from its invocation to its completion.
    pub(crate) fn interval(&self) -> RealTimeInterval {
        RealTimeInterval { invoked: self.invoked, returned: self.returned }
    }
}

/// A history of one concurrent object, with its operations in invocation order.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct History {
    /// The type of the object, which selects its sequential specification.
    pub object: ObjectType,
    /// The operations that took effect, or may have.
    pub operations: Vec<Operation>,
    /// The operations that certainly did not take effect.
    pub failed: Vec<Operation>,
}

impl History {
    pub(crate) const EMPTY: Self =
        Self { object: ObjectType::Register, operations: Vec::new(), failed: Vec::new() };

    /// Returns all operations, with those that failed last.
    pub(crate) fn all(&self) -> impl Iterator<Item = &Operation> + Clone {
        self.operations.iter().chain(&self.failed)
    }

    /// Gives each event the position that `positions` has at its present one.
    pub(crate) fn reorder(&mut self, positions: &[u32]) {
        for all in [&mut self.operations, &mut self.failed] {
            for one in all.iter_mut() {
                one.invoked = positions[one.invoked as usize];
                one.returned = one.returned.map(|event| positions[event as usize]);
            }
            all.sort_by_key(|one| one.invoked);
        }
    }

    pub(crate) fn push(&mut self, operation: Operation, has_failed: bool) {
        if has_failed { &mut self.failed } else { &mut self.operations }.push(operation);
    }
}

/// Pairs each completion with the pending invocation of its process.
#[derive(Default)]
pub(crate) struct Pairing {
    pending: FxHashMap<Value, Operation>,
    /// The processes that had an `info`. Jepsen may log that twice.
    crashed: FxHashSet<Value>,
    events: u32,
    /// Whether a completion has named a key that its invocation lacks.
    has_late_keys: bool,
    /// The first line of an operation that has no key, and may have taken effect.
    first_without_key: Option<u32>,
    /// Whether an `info` had results, which nothing relies on.
    pub(crate) has_partial_results: bool,
}

impl Pairing {
    /// Takes the next event. If that ends an operation, returns it and whether it has failed.
    pub(crate) fn add(
        &mut self,
        event: HistoryEvent,
    ) -> Result<Option<(Operation, bool)>, HistoryError> {
        let HistoryEvent { process, kind, name, key, value, line } = event;
        let (position, refuse) =
            (self.events, |message: String| Err(HistoryError::new(line, message)));
        self.events += 1;
        let mut one = match (self.pending.remove(&process), kind) {
            (None, EventType::Invoke) => {
                let own = if process == Value::Nil {
                    Value::Symbol(format!("?{}", position / 2))
                } else {
                    process.clone()
                };
                let call = OperationCall::new(name, value);
                self.pending.insert(
                    process,
                    Operation { process: own, key, call, invoked: position, returned: None, line },
                );
                return Ok(None);
            }
            (None, EventType::Info) if self.crashed.contains(&process) => return Ok(None),
            (None, _) => {
                return refuse(format!("process {process} has a completion but no invocation"));
            }
            (Some(_), EventType::Invoke) if process == Value::Nil => {
                return refuse(
                    "operations overlap, so each event needs a field process: add it, \
                    or name yours with --map NAME=process"
                        .into(),
                );
            }
            (Some(Operation { line, .. }), EventType::Invoke) => {
                return refuse(format!(
                    "process {process} invokes an operation while that of line {line} is pending; \
                        if its outcome is unknown, write an info event and continue as a new \
                            process"
                ));
            }
            (Some(one), _) => one,
        };
        self.take_key(&mut one, key.as_ref(), kind);
        if name.trim_start_matches("final-") != one.call.name.trim_start_matches("final-")
            || key.is_some() && key != one.key
        {
            let key = key.map(|key| format!(" on key {key}")).unwrap_or_default();
            return refuse(format!(
                "process {process} completes {name}{key}, but invoked {} in line {}",
                one.call, one.line
            ));
        } else if name.starts_with("final-") {
            one.call.name = name;
        }
        match kind {
            EventType::Ok => (one.returned, one.call.output) = (Some(position), Some(value)),
            EventType::Info => {
                if value != Value::Nil && value != one.call.input {
                    if has_other_argument(&one, &value) {
                        return refuse(format!(
                            "this has {}, but line {} has {}: an invocation must list all that \
                            the operation may do",
                            format_value(&value),
                            one.line,
                            format_value(&one.call.input)
                        ));
                    }
                    self.has_partial_results = true;
                }
                self.crashed.insert(process);
            }
            _ => {}
        }
        Ok(Some((one, kind == EventType::Fail)))
    }

    /// Gives an operation the key of its completion, if its invocation has none.
    fn take_key(&mut self, one: &mut Operation, key: Option<&Value>, kind: EventType) {
        if one.key.is_none() && key.is_some() {
            (one.key, self.has_late_keys) = (key.cloned(), true);
        } else if one.key.is_none() && kind != EventType::Fail {
            self.first_without_key.get_or_insert(one.line);
        }
    }

    /// Adds the operations that never ended, and puts all in the order of their invocations.
    pub(crate) fn finish(self, history: &mut History) -> Result<(), HistoryError> {
        let open = self.pending.values().filter(|one| one.key.is_none()).map(|one| one.line);
        if let Some(line) = open.chain(self.first_without_key).min().filter(|_| self.has_late_keys)
        {
            let message = "unlike others, this operation has no key: add it to each invocation";
            return Err(HistoryError::new(line, message));
        }
        history.operations.extend(self.pending.into_values());
        history.operations.sort_by_cached_key(|one| one.invoked);
        history.failed.sort_by_cached_key(|one| one.invoked);
        Ok(())
    }
}

/// Returns true if the value of an `info`, which differs from the argument of its invocation, is
/// not just a part of the result.
fn has_other_argument(one: &Operation, reported: &Value) -> bool {
    let OperationCall { name, input, .. } = &one.call;
    if has_steps(input) || is_kafka(one) || has_steps(reported) && !has_no_argument(name) {
        let Some((key, steps)) = steps_in(reported) else { return false };
        let (invoked_key, invoked) = steps_in(input).unwrap_or_default();
        let mut invoked = invoked.iter();
        return key != invoked_key
            || !steps.iter().all(|step| invoked.any(|asked| is_same_step(asked, step)));
    }
    is_plain_write(name)
        || matches!(&**name, "cas" | "add" | "remove")
            && discriminant(input) == discriminant(reported)
}

/// Returns true if a reported step is the invoked one, perhaps with its result.
fn is_same_step(invoked: &Value, reported: &Value) -> bool {
    let (Some([name, asked @ ..]), Some([same, told @ ..])) =
        (invoked.as_list(), reported.as_list())
    else {
        return false;
    };
    name == same
        && match (name.as_name(), asked, told) {
            _ if asked == told => true,
            (Some("poll"), ..) => true,
            (Some("r" | "read"), ..) => asked.first() == told.first(),
            (Some("send"), [key, message], [same_key, Value::List(with_offset)]) => {
                key == same_key && with_offset.last() == Some(message)
            }
            _ => false,
        }
}

/// Returns the operations of events, with their names and values as they were written.
pub(crate) fn pair_events(events: Vec<HistoryEvent>) -> Result<History, HistoryError> {
    let (mut pairing, mut history) = (Pairing::default(), History::EMPTY);
    for event in events {
        if let Some((operation, has_failed)) = pairing.add(event)? {
            history.push(operation, has_failed);
        }
    }
    pairing.finish(&mut history)?;
    Ok(history)
}
