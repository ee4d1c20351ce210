//! List values: comma-separated on the command line, arrays in a scenario file.

use serde::{Deserialize, Serialize};

/// A list of names or numbers: `0,1,1` on the command line, `[0, 1, 1]` in a scenario file.
#[derive(Clone, PartialEq, Eq, Debug, Default, Deserialize, Serialize)]
#[serde(from = "Vec<NumberOrText>")]
pub struct CommaSeparatedList(pub Vec<String>);

impl From<&str> for CommaSeparatedList {
    fn from(text: &str) -> Self {
        text.split(',').map(str::trim).collect()
    }
}

impl<T: ToString, const N: usize> From<[T; N]> for CommaSeparatedList {
    fn from(all: [T; N]) -> Self {
        all.into_iter().collect()
    }
}

impl<T: ToString> FromIterator<T> for CommaSeparatedList {
    fn from_iter<I: IntoIterator<Item = T>>(all: I) -> Self {
        Self(all.into_iter().map(|one| one.to_string()).collect())
    }
}

#[doc(hidden)]
impl From<Vec<NumberOrText>> for CommaSeparatedList {
    fn from(all: Vec<NumberOrText>) -> Self {
        Self(all.into_iter().map(NumberOrText::text).collect())
    }
}

/// A string or an integer in a scenario file. Both are converted to a string.
#[derive(Deserialize)]
#[serde(untagged, expecting = "a quoted string or a number is needed here")]
pub(super) enum NumberOrText {
    Number(i64),
    Text(String),
}

impl NumberOrText {
    pub(super) fn text(self) -> String {
        match self {
            Self::Number(number) => number.to_string(),
            Self::Text(text) => text,
        }
    }
}

/// The domain of values that processes can propose, given by size or by names.
#[derive(Clone, PartialEq, Eq, Debug, Deserialize, Serialize)]
#[serde(untagged, expecting = "a number of values or a list of their names is needed here")]
pub enum ValueDomainSpec {
    /// The number of values that processes can propose, from 2 to 1,000. They have the protocol's
    /// default names, usually 0, 1, ...
    Count(i64),
    /// The names of the values that processes can propose.
    Names(Vec<String>),
}

impl From<&str> for ValueDomainSpec {
    fn from(text: &str) -> Self {
        text.trim()
            .parse()
            .map_or_else(|_| Self::Names(CommaSeparatedList::from(text).0), Self::Count)
    }
}
