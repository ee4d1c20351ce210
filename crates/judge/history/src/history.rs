//! Histories: operations with their processes, arguments, results and real-time intervals.

use std::borrow::Cow;
use std::fmt::{self, Display};

use crate::conditional_put::{CONDITIONAL_PUT, ConditionalPut, PutError};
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

    /// Returns the parts of a conditional put. One without a result may have taken effect.
    pub(crate) fn conditional_put(&self) -> Option<ConditionalPut<'_>> {
        let (CONDITIONAL_PUT, Some([Value::Int(version), value])) =
            (&*self.name, self.input.as_list())
        else {
            return None;
        };
        let error = self.output.as_ref().map_or(Some(PutError::Maybe), PutError::named)?;
        Some(ConditionalPut { version: *version, value, error })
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
        if let Some(ConditionalPut { version, value, error }) = self.conditional_put() {
            return write!(out, "put {value} at version {version} = {}", error.as_str());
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

    /// Returns about how many bytes a copy of it takes.
    pub(crate) fn bytes(&self) -> usize {
        let values = |call: &OperationCall| {
            call.input.bytes() + call.output.as_ref().map_or(0, Value::bytes)
        };
        self.all().map(|operation| size_of::<Operation>() + values(&operation.call)).sum()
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
