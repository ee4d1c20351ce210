//! Histories: operations with their processes, arguments, results and real-time intervals.

use std::borrow::Cow;
use std::collections::HashMap;
use std::fmt::{self, Display};

use rustc_hash::FxBuildHasher;

use crate::event::{EventType, HistoryError, HistoryEvent};
use crate::object_type::ObjectType;
use crate::search::RealTimeInterval;
use crate::value::Value;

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

/// Operations formed from paired events, before their values are normalised.
pub(crate) struct PairedOperations {
    pub(crate) operations: Vec<Operation>,
    pub(crate) failed: Vec<Operation>,
}

/// An invocation that awaits its completion: its index in the list of operations, and its line.
struct PendingInvocation {
    at: usize,
    line: u32,
}

/// Pairs each completion with the pending invocation of its process.
pub(crate) fn pair_events(events: Vec<HistoryEvent>) -> Result<PairedOperations, HistoryError> {
    let mut pending: HashMap<Value, PendingInvocation, FxBuildHasher> = HashMap::default();
    let mut all: Vec<Operation> = Vec::with_capacity(events.len() / 2);
    let mut did_fail: Vec<bool> = Vec::with_capacity(events.len() / 2);
    for (position, event) in (0_u32..).zip(events) {
        if event.kind == EventType::Invoke {
            let invocation = PendingInvocation { at: all.len(), line: event.line };
            if let Some(before) = pending.insert(event.process.clone(), invocation) {
                if event.process == Value::Nil {
                    let message = format!(
                        "the event has no process, and the invocation in line {} is still pending: \
                         give each event a process field",
                        before.line
                    );
                    return Err(HistoryError { line: event.line, column: None, message });
                }
                let message = format!(
                    "process {} invokes an operation while that of line {} is pending; if its \
                     outcome is unknown, write an info event and continue as a new process",
                    event.process, before.line
                );
                return Err(HistoryError { line: event.line, column: None, message });
            }
            all.push(new_operation(event, position));
            did_fail.push(false);
            continue;
        }
        let Some(invocation) = pending.remove(&event.process) else {
            // Jepsen clients may log a second `info` event for the same operation.
            if event.kind == EventType::Info {
                continue;
            }
            let message = format!("process {} has a completion but no invocation", event.process);
            return Err(HistoryError { line: event.line, column: None, message });
        };
        did_fail[invocation.at] = event.kind == EventType::Fail;
        complete_operation(&mut all[invocation.at], event, position)?;
    }
    let mut did_fail = did_fail.into_iter();
    let failed = all.extract_if(.., |_| did_fail.next() == Some(true)).collect();
    Ok(PairedOperations { operations: all, failed })
}

fn new_operation(event: HistoryEvent, position: u32) -> Operation {
    let name = event.name.unwrap_or(Cow::Borrowed("txn"));
    Operation {
        process: match event.process {
            Value::Nil => Value::Symbol(format!("?{}", position / 2)),
            process => process,
        },
        key: event.key,
        call: OperationCall::new(name, event.value),
        invoked: position,
        returned: None,
        line: event.line,
    }
}

fn complete_operation(
    operation: &mut Operation,
    event: HistoryEvent,
    position: u32,
) -> Result<(), HistoryError> {
    let invoked_name = operation.call.name.trim_start_matches("final-");
    let names_match =
        event.name.as_ref().is_none_or(|name| name.trim_start_matches("final-") == invoked_name);
    let keys_match = event.key.is_none() || operation.key.is_none() || event.key == operation.key;
    if !names_match || !keys_match {
        let name = event.name.as_deref().unwrap_or_default();
        let key = event.key.as_ref().map(|key| format!(" on key {key}")).unwrap_or_default();
        let message = format!(
            "process {} completes {name}{key}, but invoked {} in line {}",
            event.process, operation.call, operation.line
        );
        return Err(HistoryError { line: event.line, column: None, message });
    }
    if operation.key.is_none() {
        operation.key = event.key;
    }
    if event.kind == EventType::Ok {
        operation.returned = Some(position);
        operation.call.output = Some(event.value);
    }
    Ok(())
}
