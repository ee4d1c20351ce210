//! Invocation and completion events as parsed from a file, before the type of the object is known.

use std::borrow::Cow;
use std::fmt::{self, Display};

use crate::value::Value;

/// The type of a history event, as in Jepsen: an invocation or one of three kinds of completion.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum EventType {
    /// The invocation of an operation.
    Invoke,
    /// A successful completion: the operation took effect.
    Ok,
    /// A failed completion: the operation certainly did not take effect.
    Fail,
    /// An indeterminate completion: the operation may take effect at any later time, or never.
    Info,
}

/// The name of an operation, such as `read`. Common names are static strings and need no
/// allocation.
pub type OperationName = Cow<'static, str>;

/// Converts `text` to an operation name, without allocating if it is a common one.
pub(crate) fn intern_name(text: &str) -> OperationName {
    macro_rules! usual {
        ($($word:literal)*) => {
            match text {
                $($word => Cow::Borrowed($word),)*
                _ => Cow::Owned(text.into()),
            }
        };
    }
    usual!("invoke" "ok" "fail" "info" "read" "write" "cas" "get" "put" "append" "txn" "r" "w"
        "acquire" "release" "add" "enqueue" "dequeue" "push" "pop" "remove" "increment" "delete")
}

/// The invocation or completion of an operation. The order of events defines real-time precedence.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct HistoryEvent {
    /// The client process that the event belongs to. If it is nil, each completion must directly
    /// follow its invocation.
    pub process: Value,
    /// Whether the event is an invocation or an `ok`, `fail` or `info` completion.
    pub kind: EventType,
    /// The name of the operation, without a colon: `read`. Transactions may have none.
    pub name: Option<OperationName>,
    /// The key that the operation accesses, if the format has a separate field for it.
    pub key: Option<Value>,
    /// The argument of an invocation, or the result of a completion.
    pub value: Value,
    /// The error recorded with a failed or indeterminate completion.
    pub error: Option<Value>,
    /// The 1-based line number of the event in the input.
    pub line: u32,
}

/// The events parsed from one or more history files, not yet paired into operations.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct ParsedEvents {
    /// The client events, in real-time order.
    pub events: Vec<HistoryEvent>,
    /// The number of events that are not about clients, such as those of Jepsen's nemesis.
    pub non_client_events: u32,
    /// Warnings from the parser, such as ignored lines, one sentence each.
    pub notes: Vec<String>,
    /// The first line at which an ellipsis between two events marks omitted lines.
    pub first_gap: Option<u32>,
    /// Whether the input has sessions but no times, so that the order of events across processes is
    /// arbitrary.
    pub is_untimed: bool,
    /// The events in an order that preserves every session order, if [`ParsedEvents::events`] does
    /// not. That happens if several processes each complete an operation and invoke the next at the
    /// same timestamp. Consistency models that ignore real time use this order.
    pub session_order: Option<Vec<HistoryEvent>>,
}

impl ParsedEvents {
    /// Replaces numeric operation codes with names: code `i` becomes `names[i]`.
    pub fn name_operations(&mut self, names: &[String]) {
        for name in self.events.iter_mut().filter_map(|event| event.name.as_mut()) {
            if let Some(given) = name.parse::<usize>().ok().and_then(|number| names.get(number)) {
                *name = intern_name(given);
            }
        }
    }
}

/// An error in the input that prevents it from being read as a history, with its position.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct HistoryError {
    /// The 1-based number of the input line at which the history cannot be read.
    pub line: u32,
    /// The 1-based column of the error in its input line, in characters, if known.
    pub column: Option<u32>,
    /// A description of what is wrong with the history input and how to fix it, without a final
    /// full stop.
    pub message: String,
}

impl Display for HistoryError {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.column {
            Some(column) => write!(out, "{}:{column}: {}", self.line, self.message),
            None => write!(out, "{}: {}", self.line, self.message),
        }
    }
}

impl std::error::Error for HistoryError {}
