//! A history: which client asked for what, when, and what it was answered.

use std::borrow::Cow;
use std::collections::HashMap;
use std::fmt::{self, Display};

use rustc_hash::FxBuildHasher;

use crate::event::{BadHistory, Event, Kind};
use crate::object::Object;
use crate::search::Span;
use crate::value::Value;

/// The name of a compare-and-set that has answered false: it found another value than the first.
pub const REFUSED_CAS: &str = "refused-cas";

/// The request of an operation and its answer.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Call {
    /// The name of the operation: `read`.
    pub name: Cow<'static, str>,
    /// The argument, or nil.
    pub input: Value,
    /// The answer; none if it is not known.
    pub output: Option<Value>,
}

impl Call {
    /// A call with an argument and no answer yet.
    #[must_use]
    pub fn new(name: impl Into<Cow<'static, str>>, input: Value) -> Self {
        Self { name: name.into(), input, output: None }
    }

    /// A read that gave a value; none if its answer is not known.
    #[must_use]
    pub fn read(value: Option<Value>) -> Self {
        Self { output: value, ..Self::new("read", Value::Nil) }
    }

    /// A write.
    #[must_use]
    pub fn write(value: Value) -> Self {
        Self::new("write", value)
    }

    /// A compare-and-set that found the first value and put the second in its place.
    #[must_use]
    pub fn cas(old: Value, new: Value) -> Self {
        Self::new("cas", Value::List(vec![old, new]))
    }

    /// An append to a string or a list.
    #[must_use]
    pub fn append(value: Value) -> Self {
        Self::new("append", value)
    }

    /// The values that a compare-and-set expects and writes.
    #[must_use]
    pub fn swapped(&self) -> Option<(&Value, &Value)> {
        match (&*self.name, &self.input) {
            ("cas", Value::List(two)) if two.len() == 2 => Some((&two[0], &two[1])),
            _ => None,
        }
    }

    /// The value that a write or a compare-and-set leaves.
    #[must_use]
    pub fn written(&self) -> Option<&Value> {
        match &*self.name {
            "write" => Some(&self.input),
            _ => self.swapped().map(|(_, new)| new),
        }
    }

    /// True if it is a read.
    #[must_use]
    pub fn is_read(&self) -> bool {
        self.name == "read"
    }
}

impl Display for Call {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let (REFUSED_CAS, Some([old, new])) = (&*self.name, self.input.as_list()) {
            return write!(out, "cas {old} to {new} = false");
        }
        out.write_str(&self.name)?;
        if let Some((old, new)) = self.swapped() {
            return write!(out, " {old} to {new}");
        }
        match (&self.input, self.output.as_ref().filter(|output| **output != Value::Nil)) {
            (Value::Nil, None) if self.is_read() && self.output.is_some() => out.write_str(" nil"),
            (Value::Nil, None) => Ok(()),
            (input, None) => write!(out, " {input}"),
            // An answer with the form of its request completes it.
            (Value::Nil | Value::List(_), Some(output)) => write!(out, " {output}"),
            (input, Some(output)) if input == output => write!(out, " {input}"),
            (input, Some(output)) => write!(out, " {input} = {output}"),
        }
    }
}

/// An operation of a client.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Operation {
    /// The client.
    pub process: Value,
    /// The part of the state that it is about, where there are several.
    pub key: Option<Value>,
    /// The request and the answer.
    pub call: Call,
    /// The place of its invocation among the events of the history.
    pub invoked: u32,
    /// The place of its answer. Without one, it may have taken effect at any time after its
    /// invocation, or never.
    pub returned: Option<u32>,
    /// The line of its invocation, from 1.
    pub line: u32,
}

impl Operation {
    /// False if its events name no process. It then has one of its own, called `?` and a number.
    pub(crate) fn has_process(&self) -> bool {
        !matches!(&self.process, Value::Word(word) if word.starts_with('?'))
    }

    /// The interval in which it was under way.
    pub(crate) fn span(&self) -> Span {
        Span { invoked: self.invoked, returned: self.returned }
    }
}

/// Operations in the order of their invocations, and the object that they use.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct History {
    /// The object.
    pub object: Object,
    /// The operations that took effect, or may have.
    pub operations: Vec<Operation>,
    /// Those that certainly did not.
    pub failed: Vec<Operation>,
}

/// Operations with the values that the file gives them.
pub(crate) struct Paired {
    pub(crate) operations: Vec<Operation>,
    pub(crate) failed: Vec<Operation>,
}

/// An operation that is not answered yet, by its place in the list.
struct Asked {
    at: usize,
    line: u32,
}

/// Puts every answer to its invocation.
pub(crate) fn pair(events: Vec<Event>) -> Result<Paired, BadHistory> {
    let mut open: HashMap<Value, Asked, FxBuildHasher> = HashMap::default();
    let mut all: Vec<Operation> = Vec::with_capacity(events.len() / 2);
    let mut did_fail: Vec<bool> = Vec::with_capacity(events.len() / 2);
    for (place, event) in (0_u32..).zip(events) {
        if event.kind == Kind::Invoke {
            let asked = Asked { at: all.len(), line: event.line };
            if let Some(before) = open.insert(event.process.clone(), asked) {
                if event.process == Value::Nil {
                    let what = format!(
                        "the event has no process, and the request of line {} is not answered yet: \
                         give each event a field process",
                        before.line
                    );
                    return Err(BadHistory { line: event.line, column: None, what });
                }
                let what = format!(
                    "process {} asks again before its request of line {} is answered; if the \
                     outcome of that is not known, write an event of type info, and go on as a \
                     new process",
                    event.process, before.line
                );
                return Err(BadHistory { line: event.line, column: None, what });
            }
            all.push(invoked(event, place));
            did_fail.push(false);
            continue;
        }
        let Some(asked) = open.remove(&event.process) else {
            // Jepsen's clients may say once more that an outcome is unknown.
            if event.kind == Kind::Info {
                continue;
            }
            let what = format!("process {} is answered, but asked for nothing", event.process);
            return Err(BadHistory { line: event.line, column: None, what });
        };
        did_fail[asked.at] = event.kind == Kind::Fail;
        answer(&mut all[asked.at], event, place)?;
    }
    let mut did_fail = did_fail.into_iter();
    let failed = all.extract_if(.., |_| did_fail.next() == Some(true)).collect();
    Ok(Paired { operations: all, failed })
}

fn invoked(event: Event, place: u32) -> Operation {
    let name = event.name.unwrap_or(Cow::Borrowed("txn"));
    Operation {
        process: match event.process {
            Value::Nil => Value::Word(format!("?{}", place / 2)),
            process => process,
        },
        key: event.key,
        call: Call::new(name, event.value),
        invoked: place,
        returned: None,
        line: event.line,
    }
}

fn answer(operation: &mut Operation, event: Event, place: u32) -> Result<(), BadHistory> {
    let asked = operation.call.name.trim_start_matches("final-");
    let names = event.name.as_ref().is_none_or(|name| name.trim_start_matches("final-") == asked);
    let keys = event.key.is_none() || operation.key.is_none() || event.key == operation.key;
    if !names || !keys {
        let name = event.name.as_deref().unwrap_or_default();
        let key = event.key.as_ref().map(|key| format!(" on key {key}")).unwrap_or_default();
        let what = format!(
            "process {} is answered {name}{key}, but asked for {} in line {}",
            event.process, operation.call, operation.line
        );
        return Err(BadHistory { line: event.line, column: None, what });
    }
    if operation.key.is_none() {
        operation.key = event.key;
    }
    if event.kind == Kind::Ok {
        operation.returned = Some(place);
        operation.call.output = Some(event.value);
    }
    Ok(())
}
