//! The errors that keep a question from getting a verdict.
//!
//! A *key* is the name of an option of a question. A *scenario* is a question that is saved as a
//! TOML file. An *adapter* is the program that runs a third-party library for Quorate.

use std::fmt::Display;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use quorate_files::ReadError;

use crate::text::Text;

/// The result type of the library's functions.
pub type Result<T, E = Error> = std::result::Result<T, E>;

/// The end of the error of work that has outlasted its budget.
pub(crate) const TIME_IS_UP: &str = "the time was up (raise it with --budget)";

/// The reason why a question gets no verdict. Its text says what to do.
///
/// It displays the [keys](crate::question::KEYS) of a question in backticks, as in
/// `` `max-crashes` `` or `` `faults = crash` ``. [`Error::text`] has them as data.
#[derive(Clone, Debug, thiserror::Error)]
pub enum Error {
    /// The question names something unknown, or contradicts itself.
    #[error("{text}")]
    Question {
        /// The key that is at fault, if it is a single one.
        key: Option<&'static str>,
        /// What is wrong, and what would be right.
        text: Text,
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
        "Quorate has a defect, and gives no verdict: {0}. Please report this, with your command. \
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

    /// Returns the message in parts, so that a front end can spell the keys that it names.
    pub fn text(&self) -> Text {
        match self {
            Self::Question { text, .. } => text.clone(),
            Self::Scenario { place, source } => {
                Text::from(format!("{place}: ")).append(source.text())
            }
            _ => self.to_string().into(),
        }
    }

    /// Creates the error of an invalid question, whose text names no key.
    pub fn question(text: impl Display) -> Self {
        Self::Question { key: None, text: text.to_string().into() }
    }

    /// Creates the error of an invalid value of `key`.
    pub fn key(key: &'static str, text: impl Display) -> Self {
        Self::Question { key: Some(key), text: text.to_string().into() }
    }
}

impl From<ReadError> for Error {
    fn from(error: ReadError) -> Self {
        match error {
            ReadError::Io(path, source) => Self::reading(path)(source),
            _ => Self::File(error.to_string()),
        }
    }
}

/// Returns [`Error::Question`] from the calling function.
///
/// The arguments are those of `text!`, so keys in backticks become data. Before them, `KEY =>` may
/// name the key that is at fault, by which the error of a scenario finds its line.
macro_rules! refuse {
    ($key:expr => $($text:tt)+) => {
        return Err($crate::Error::Question {
            key: Some($key),
            text: $crate::text::text!($($text)+),
        })
    };
    ($($text:tt)+) => {
        return Err($crate::Error::Question { key: None, text: $crate::text::text!($($text)+) })
    };
}
pub(crate) use refuse;
