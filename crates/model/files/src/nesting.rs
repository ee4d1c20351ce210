//! Parses TOML that a stranger may have written.

use std::ops::Range;

use serde::de::DeserializeOwned;
use toml::de::{DeTable, DeValue, Deserializer};

/// The most tables and arrays within each other. The crate `toml` has the same limit.
const NESTING_MAX: usize = 80;

/// Why a text is not the TOML that was expected.
#[derive(Clone, Debug)]
pub struct TomlError {
    /// What is wrong. It may repeat a key or a value, however long.
    pub message: String,
    /// The bytes of the text at which it is wrong, if that is known.
    pub span: Option<Range<usize>>,
}

/// Parses TOML, however deeply it is nested.
///
/// # Errors
/// If the text is no TOML, has more than 80 levels, or does not describe a `T`.
pub fn parse_toml<T: DeserializeOwned>(text: &str) -> Result<T, TomlError> {
    let too_deep = |span| TomlError {
        message: format!("it is nested too deeply: the limit is {NESTING_MAX} levels"),
        span,
    };
    let failed = |error: toml::de::Error| {
        // The crate has no type for this error, and does not name its limit.
        if error.message().contains("recursion") {
            return too_deep(error.span());
        }
        TomlError { message: error.message().into(), span: error.span() }
    };

    // The parser limits braces and the dots of a key, but not both together. Their product would
    // overflow the stack of the deserialiser.
    let table = DeTable::parse(text).map_err(failed)?;
    if table.get_ref().values().any(|value| is_deeper_than(NESTING_MAX, value.get_ref())) {
        return Err(too_deep(None));
    }
    T::deserialize(Deserializer::from(table)).map_err(failed)
}

/// Returns true if a value has more than `levels` tables and arrays within each other.
fn is_deeper_than(levels: usize, value: &DeValue<'_>) -> bool {
    let parts: Vec<_> = match value {
        DeValue::Table(table) => table.values().collect(),
        DeValue::Array(array) => array.iter().collect(),
        _ => return false,
    };
    levels == 0 || parts.iter().any(|part| is_deeper_than(levels - 1, part.get_ref()))
}
