//! Witnesses of violations: small sets of operations that have no legal order.

use crate::value::Value;

/// A set of operations that demonstrates a consistency violation.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ViolationWitness {
    /// The key that all operations of the violation access; `None` if they span several keys or the
    /// object has none.
    pub key: Option<Value>,
    /// The history indices of the operations that demonstrate the violation, in invocation order.
    pub operations: Vec<usize>,
    /// Whether the operations alone prove the violation, and whether the set is minimal.
    pub minimality: WitnessMinimality,
    /// The history index of the operation whose completion first makes the history inconsistent;
    /// `None` if it is unknown. If a fast path has found the violation and no search has located
    /// it, this is the last of `operations` to complete.
    pub first_failure: Option<usize>,
    /// The states that the object could be in when `first_failure` completed, formatted for
    /// display. Empty unless a search for a linearization found them.
    pub states: Vec<String>,
    /// Whether the verifier has tried every order and found none legal, either of these operations
    /// or of all on their key.
    pub is_verified: bool,
}

/// Whether the operations of a witness suffice to prove the violation, and whether they are
/// minimal.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum WitnessMinimality {
    /// The operations have no legal order, even if every other operation may take effect at any
    /// time or never. Removing any one of them removes the violation.
    Minimal,
    /// The operations suffice to prove the violation, but a subset might as well.
    Sufficient,
    /// The operations have no legal order, whatever the state was when the operation with this
    /// history index was invoked, and whatever the other operations did afterwards.
    SufficientSince(usize),
    /// The operations are merely the most recent ones before the first failing completion, and need
    /// not prove the violation.
    RecentOnly,
}
