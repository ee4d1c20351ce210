//! A put that expects a version and is answered with an error, as in the labs of MIT's 6.5840.
//!
//! The error is a result, which tells something about the version of the key, and can be wrong.

use crate::value::Value;

/// The name of the operation. Its argument is `[version value]`, and its result is the error.
pub(crate) const CONDITIONAL_PUT: &str = "conditional-put";

/// The argument and the result of a conditional put.
pub(crate) struct ConditionalPut<'h> {
    /// The version that the put expects.
    pub(crate) version: i64,
    pub(crate) value: &'h Value,
    pub(crate) error: PutError,
}

/// What the error of a put says.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum PutError {
    /// The key had another version.
    Version,
    /// The key did not exist, and the put expected a version above 0.
    NoKey,
    /// The put was tried before it returned, and took effect if the key had the expected version.
    Maybe,
}

impl PutError {
    pub(crate) fn as_str(self) -> &'static str {
        ["ErrVersion", "ErrNoKey", "ErrMaybe"][self as usize]
    }

    pub(crate) fn named(word: &Value) -> Option<Self> {
        let all = [Self::Version, Self::NoKey, Self::Maybe];
        all.into_iter().find(|error| word.as_name() == Some(error.as_str()))
    }
}
