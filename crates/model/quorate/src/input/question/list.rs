//! Values that have commas on the command line, and are lists in a scenario file.

use serde::{Deserialize, Serialize};

/// Names or numbers: `0,1,1` on the command line, `[0, 1, 1]` in a scenario file.
#[derive(Clone, PartialEq, Eq, Debug, Default, Deserialize, Serialize)]
#[serde(from = "Vec<Word>")]
pub struct List(pub Vec<String>);

impl From<&str> for List {
    fn from(text: &str) -> Self {
        text.split(',').map(str::trim).collect()
    }
}

impl<T: ToString, const N: usize> From<[T; N]> for List {
    fn from(all: [T; N]) -> Self {
        all.into_iter().collect()
    }
}

impl<T: ToString> FromIterator<T> for List {
    fn from_iter<I: IntoIterator<Item = T>>(all: I) -> Self {
        Self(all.into_iter().map(|one| one.to_string()).collect())
    }
}

#[doc(hidden)]
impl From<Vec<Word>> for List {
    fn from(all: Vec<Word>) -> Self {
        Self(all.into_iter().map(Word::text).collect())
    }
}

/// A word or a number in a scenario file: both are read as text.
#[derive(Deserialize)]
#[serde(untagged, expecting = "a word in quotes or a number is needed here")]
pub(super) enum Word {
    Number(i64),
    Text(String),
}

impl Word {
    pub(super) fn text(self) -> String {
        match self {
            Self::Number(number) => number.to_string(),
            Self::Text(text) => text,
        }
    }
}

/// The values that can be proposed.
#[derive(Clone, PartialEq, Eq, Debug, Deserialize, Serialize)]
#[serde(untagged, expecting = "a number of values or a list of their names is needed here")]
pub enum Values {
    /// So many, from 2 to 1,000. Their names are 0, 1, ...
    Count(i64),
    /// Their names.
    Names(Vec<String>),
}

impl From<&str> for Values {
    fn from(text: &str) -> Self {
        text.trim().parse().map_or_else(|_| Self::Names(List::from(text).0), Self::Count)
    }
}
