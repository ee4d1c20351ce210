//! The inputs and outputs of the linearizability search: specifications with integer states,
//! intervals and outcomes.

use crate::limits::StopReason;

/// The sequential specification of an object, as the search uses it. Operations are indices, and
/// states are integers that the implementation assigns.
pub trait SequentialSpecification {
    /// Returns the state of the object before any operation.
    fn initial_state(&self) -> u32;

    /// Appends to `next` every state that `operation`, with its recorded result, can lead to from
    /// `state`: none if it is illegal there, several if the object is non-deterministic.
    fn step(&mut self, state: u32, operation: u32, next: &mut Vec<u32>);

    /// Returns whether `operation` never changes the state.
    fn is_read_only(&self, operation: u32) -> bool;

    /// Returns whether `operation` is legal in every state and always leads to the same state, like
    /// a write.
    fn overwrites(&self, operation: u32) -> bool {
        let _ = operation;
        false
    }

    /// Returns whether `operation` is legal in every state, like a write or an append.
    fn is_always_legal(&self, operation: u32) -> bool {
        self.overwrites(operation)
    }

    /// Returns whether two completed operations are known to be legal in the same states, with the
    /// same effect. Of two such operations, the search takes the one that completes earlier first.
    fn are_interchangeable(&self, one: u32, other: u32) -> bool {
        one == other
    }

    /// Returns the equivalence class of an indeterminate operation. Operations in one class have
    /// the same effect in every state.
    fn class(&self, operation: u32) -> u64;

    /// Returns the event index of the last completion that can depend on the indeterminate
    /// `operation`, or 0 if none can.
    fn matters_until(&self, operation: u32) -> u32;

    /// Returns the memory that the specification's states use, in bytes, which counts against the
    /// search's limit.
    fn bytes(&self) -> usize {
        0
    }

    /// Formats the object state with this number for the report of a violation.
    fn format_state(&self, state: u32) -> String {
        state.to_string()
    }
}

/// A state that no read in the history matches, so that it must be overwritten first. The search
/// tries it last.
pub(crate) const UNOBSERVED_STATE: u32 = u32::MAX - 1;

/// The text of [`UNOBSERVED_STATE`], whose value is not known.
pub(crate) const UNOBSERVED_TEXT: &str = "a value that is never read";

/// The real-time interval of an operation, from its invocation to its completion.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct RealTimeInterval {
    /// The index of the operation's invocation among the history's events. No two events share an
    /// index.
    pub invoked: u32,
    /// The event index of the completion, or `None` if the operation is indeterminate.
    pub returned: Option<u32>,
}

/// The outcome of a search for a linearization.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum LinearizationOutcome {
    /// The operations are linearizable in this order.
    Linearizable(Vec<u32>),
    /// No linearization exists.
    NotLinearizable(LinearizationFailurePoint),
    /// The search for a linearization reached a time, memory or work limit.
    Stopped(StopReason),
}

/// The earliest completion at which a prefix of the history ceases to be linearizable.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct LinearizationFailurePoint {
    /// The event index of the first completion that no linearization can explain.
    pub position: u32,
    /// Up to [`LinearizationFailurePoint::STATES_MAX`] states that the object could be in at the
    /// completion.
    pub states: Vec<u32>,
}

impl LinearizationFailurePoint {
    /// The maximum number of possible object states that are recorded where linearization fails.
    pub const STATES_MAX: usize = 8;

    pub(crate) fn record(&mut self, position: u32, state: u32) {
        if position > self.position {
            self.position = position;
            self.states.clear();
        }
        if position == self.position
            && self.states.len() < Self::STATES_MAX
            && !self.states.contains(&state)
        {
            self.states.push(state);
        }
    }
}
