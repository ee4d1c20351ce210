//! Why a question gets no verdict.

use std::fmt::Display;

/// The result type of the library's functions.
pub type Result<T, E = Error> = std::result::Result<T, E>;

/// The reason why a question gets no verdict. Its text says what to do.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum Error {
    /// The question names something unknown, or contradicts itself.
    #[error("{text}")]
    Question {
        /// The key that is at fault, if it is a single one.
        key: Option<&'static str>,
        /// What is wrong, and what would be right.
        text: String,
    },
    /// A scenario or another file cannot be read or written, or is damaged.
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
