//! Events: what a file says of clients, before anybody knows what object they used.

use std::borrow::Cow;
use std::fmt::{self, Display};

use crate::value::Value;

/// The type of an event.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Kind {
    /// A client asked for it.
    Invoke,
    /// It was answered.
    Ok,
    /// It was refused, and certainly did not take effect.
    Fail,
    /// Nobody knows whether it took effect, or ever will.
    Info,
}

/// The name of an operation. Those of the known objects take no memory of their own.
pub type Name = Cow<'static, str>;

/// Gives a name that is a part of a text. Those that most histories have are not copied.
pub(crate) fn named(text: &str) -> Name {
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

/// An invocation or an answer. The order in which events are given is the time that counts.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Event {
    /// The client. Nil if none is named: then each answer follows its request.
    pub process: Value,
    /// Whether it is an invocation or an answer, and which.
    pub kind: Kind,
    /// The name of the operation, without a colon: `read`. Transactions may have none.
    pub name: Option<Name>,
    /// The part of the state that it is about, if the file has a field of its own for it.
    pub key: Option<Value>,
    /// What was asked for, or what was answered.
    pub value: Value,
    /// The reason that stands beside a failure or an unknown outcome.
    pub error: Option<Value>,
    /// The line, from 1.
    pub line: u32,
}

/// Everything that one or several files say.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Recording {
    /// The events of clients, in order.
    pub events: Vec<Event>,
    /// The number of events that are not about clients, such as those of Jepsen's nemesis.
    pub others: u32,
    /// What a reader should know of the text that is not plain from the events, a sentence each.
    pub notes: Vec<String>,
    /// The first line between two events at which somebody has left lines out.
    pub gap: Option<u32>,
    /// True if the text has only sessions. The order of events of two processes is then made up.
    pub is_untimed: bool,
    /// The events in an order that keeps all sessions, if [`Recording::events`] does not. That is
    /// so if several processes get an answer and ask again at one and the same time. This order is
    /// for levels that ignore real time.
    pub in_sessions: Option<Vec<Event>>,
}

impl Recording {
    /// Gives names to operations that the text has as numbers: the first name to 0, and so on.
    pub fn name_operations(&mut self, names: &[String]) {
        for name in self.events.iter_mut().filter_map(|event| event.name.as_mut()) {
            if let Some(given) = name.parse::<usize>().ok().and_then(|number| names.get(number)) {
                *name = named(given);
            }
        }
    }
}

/// The reason why a text is not a history.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct BadHistory {
    /// The line, from 1.
    pub line: u32,
    /// The column in characters, from 1, where it is known.
    pub column: Option<u32>,
    /// What is wrong there, and what would be right: a sentence without its full stop.
    pub what: String,
}

impl Display for BadHistory {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.column {
            Some(column) => write!(out, "{}:{column}: {}", self.line, self.what),
            None => write!(out, "{}: {}", self.line, self.what),
        }
    }
}

impl std::error::Error for BadHistory {}
