//! Witnesses: the operations that show a violation.

use crate::value::Value;

/// Operations that show why no order explains a history.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Witness {
    /// The key that they are about.
    pub key: Option<Value>,
    /// Their places in the history, in the order of their invocations.
    pub operations: Vec<usize>,
    /// How much they show.
    pub shows: Shows,
    /// The operation whose answer was the first that no order explains.
    pub broke: Option<usize>,
    /// States that the object can have had when that answer came, for people.
    pub states: Vec<String>,
    /// True if the verifier has tried every order of them, and none explains their answers.
    pub is_verified: bool,
}

/// How much the operations of a witness show.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Shows {
    /// No order explains them, whatever the others did: even if each of those took effect at any
    /// time, or never. Without any one of them that is not so.
    Least,
    /// The same, and one may do without some of them.
    Enough,
    /// No order explains them, whatever was there when the operation at this place of the history
    /// was asked for, and whatever the others did from then on.
    Since(usize),
    /// They are only the latest before the answer that no order explains.
    Latest,
}
