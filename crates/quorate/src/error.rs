//! The errors that keep a question from getting a verdict.

use std::fmt::Display;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// The result type of the library's functions.
pub type Result<T, E = Error> = std::result::Result<T, E>;

/// The end of the error of work that has outlasted its budget.
pub(crate) const TIME_IS_UP: &str = "the time was up (raise it with `budget`)";

/// The reason why a question gets no verdict. Its text says what to do.
///
/// The text names the [keys](crate::question::KEYS) of a question in backticks, as in
/// `` `max-crashes` `` or `` `faults = crash` ``. Each key is a field of the question.
#[derive(Clone, Debug, thiserror::Error)]
pub enum Error {
    /// The question names something unknown, or contradicts itself.
    #[error("{text}")]
    Question {
        /// The key that is at fault, if it is a single one.
        key: Option<&'static str>,
        /// What is wrong, and what would be right.
        text: String,
    },
    /// A file cannot be read.
    #[error("{} cannot be read: {source}", path.display())]
    Read {
        /// The path of the file that cannot be read.
        path: PathBuf,
        /// The error of the operating system.
        source: Arc<io::Error>,
    },
    /// A file cannot be written.
    #[error("{} cannot be written: {source}", path.display())]
    Write {
        /// The path of the file that cannot be written.
        path: PathBuf,
        /// The error of the operating system.
        source: Arc<io::Error>,
    },
    /// A scenario has an invalid question.
    #[error("{place}: {source}")]
    Scenario {
        /// The name of the scenario, with the line and the column of the key if they are known.
        place: String,
        /// What is wrong with the question.
        source: Box<Self>,
    },
    /// A file is damaged, or does not fit the question.
    #[error("{0}")]
    File(String),
    /// The adapter of a library has failed, or contradicts itself.
    #[error("the adapter {0}")]
    Adapter(String),
    /// The time ran out before there was any evidence, as it does if a handler never returns.
    #[error("{0}")]
    Unfinished(String),
    /// Two engines disagree, or Quorate has another bug. A nondeterministic handler causes this
    /// too.
    #[error(
        "Quorate has a defect, and gives no verdict: {0}. Please report this, with your question. \
         If the protocol is yours, check first: handlers must be deterministic, and `Eq` and \
         `Hash` must cover all that a handler reads."
    )]
    Defect(String),
}

impl Error {
    /// Returns a function that makes the error of a file that cannot be read.
    pub fn reading(path: impl AsRef<Path>) -> impl Fn(io::Error) -> Self {
        move |source| Self::Read { path: path.as_ref().into(), source: Arc::new(source) }
    }

    /// Returns a function that makes the error of a file that cannot be written.
    pub fn writing(path: impl AsRef<Path>) -> impl Fn(io::Error) -> Self {
        move |source| Self::Write { path: path.as_ref().into(), source: Arc::new(source) }
    }

    /// Creates the error of an invalid question.
    pub fn question(text: impl Display) -> Self {
        Self::Question { key: None, text: text.to_string() }
    }

    /// Creates the error of an invalid value of `key`.
    pub fn key(key: &'static str, text: impl Display) -> Self {
        Self::Question { key: Some(key), text: text.to_string() }
    }
}

/// Returns [`Error::Question`] from the calling function. A key may precede the format string.
macro_rules! refuse {
    ($key:expr => $($text:tt)+) => { return Err($crate::Error::key($key, format!($($text)+))) };
    ($($text:tt)+) => { return Err($crate::Error::question(format!($($text)+))) };
}
pub(crate) use refuse;
