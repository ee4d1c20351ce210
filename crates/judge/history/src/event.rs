//! Invocation and completion events as parsed from a file, before the type of the object is known.

use std::borrow::Cow;
use std::fmt::{self, Display};

use crate::abbreviate::abbreviate;
use crate::limits::StopReason;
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

impl EventType {
    /// Returns the word for it in a history.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        ["invoke", "ok", "fail", "info"][self as usize]
    }

    pub(crate) fn named(word: &Value) -> Option<Self> {
        [Self::Invoke, Self::Ok, Self::Fail, Self::Info]
            .into_iter()
            .find(|it| word.as_name() == Some(it.as_str()))
    }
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
    /// The name of the operation, without a colon: `read`.
    pub name: OperationName,
    /// The key that the operation accesses, if the format has a separate field for it.
    pub key: Option<Value>,
    /// The argument of an invocation, or the result of a completion.
    pub value: Value,
    /// The 1-based line number of the event in the input.
    pub line: u32,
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

impl HistoryError {
    /// Creates an error. A message that quotes a long value is cut.
    pub(crate) fn new(line: u32, message: impl AsRef<str>) -> Self {
        Self { line, column: None, message: abbreviate(message.as_ref(), 300).into() }
    }
}

/// Why a history was not read.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ReadError {
    /// It is no history.
    Invalid(HistoryError),
    /// It needs more memory or time than it may have. [`Limits::reached`](crate::Limits::reached)
    /// tells if it is time.
    TooLarge,
}

impl From<StopReason> for ReadError {
    fn from(_: StopReason) -> Self {
        Self::TooLarge
    }
}

impl From<HistoryError> for ReadError {
    fn from(error: HistoryError) -> Self {
        Self::Invalid(error)
    }
}
