//! The trait for user-defined models: sequential specifications of objects.

use std::fmt::Debug;
use std::hash::Hash;

use crate::history::Operation;
use crate::value::Value;

/// The sequential specification of an object (Herlihy and Wing, TOPLAS 1990, section 2.2).
///
/// ```
/// use quorate_history::{Limits, Model, Operation, Value, Verdict};
/// use quorate_history::{check_with_model, parse_events};
///
/// /// An account that is never overdrawn.
/// struct Account;
///
/// impl Model for Account {
///     type State = i64;
///
///     fn initial_state(&self) -> i64 {
///         0
///     }
///
///     fn apply(&self, balance: &i64, operation: &Operation) -> Option<i64> {
///         let amount = operation.call.input.as_int().unwrap_or(0);
///         match &*operation.call.name {
///             "deposit" => Some(balance + amount),
///             "withdraw" => (amount <= *balance).then(|| balance - amount),
///             _ => operation.may_have_returned(&Value::Int(*balance)).then_some(*balance),
///         }
///     }
/// }
///
/// let text = "0 :invoke :deposit 5\n0 :ok :deposit 5\n1 :invoke :withdraw 7\n1 :ok :withdraw 7\n";
/// let result = check_with_model(&Account, parse_events(text, None)?, Limits::NONE)?;
/// assert!(matches!(result.verdict, Verdict::Violated(_)));
/// # Ok::<(), quorate_history::HistoryError>(())
/// ```
pub trait Model {
    /// A state of the object. Its `Debug` text appears in reports by default.
    type State: Clone + Eq + Hash + Debug;

    /// Returns the state of the object before any operation.
    fn initial_state(&self) -> Self::State;

    /// Returns the state after `operation`, or `None` if its recorded result is illegal in `state`.
    /// Also called for indeterminate operations, which have no output.
    fn apply(&self, state: &Self::State, operation: &Operation) -> Option<Self::State>;

    /// Returns whether `operation` leaves every state unchanged. The search does not try such
    /// operations in every order.
    fn is_read_only(&self, operation: &Operation) -> bool {
        let _ = operation;
        false
    }

    /// Returns false if the result of `other` can never depend on whether `indeterminate` took
    /// effect. This speeds up histories with many indeterminate operations.
    fn may_affect(&self, indeterminate: &Operation, other: &Operation) -> bool {
        let _ = (indeterminate, other);
        true
    }

    /// Returns whether the effect of an operation can depend on the process that invoked it, as for
    /// a lock with an owner.
    fn depends_on_process(&self) -> bool {
        true
    }

    /// Returns the size of a state in bytes, which counts against the memory limit.
    fn bytes(&self, state: &Self::State) -> usize {
        size_of_val(state)
    }

    /// Formats a state of the object for the report of a violation.
    fn format_state(&self, state: &Self::State) -> String {
        format!("{state:?}")
    }
}

impl<M: Model> Model for &M {
    type State = M::State;

    fn initial_state(&self) -> M::State {
        (**self).initial_state()
    }

    fn apply(&self, state: &M::State, operation: &Operation) -> Option<M::State> {
        (**self).apply(state, operation)
    }

    fn is_read_only(&self, operation: &Operation) -> bool {
        (**self).is_read_only(operation)
    }

    fn may_affect(&self, indeterminate: &Operation, other: &Operation) -> bool {
        (**self).may_affect(indeterminate, other)
    }

    fn depends_on_process(&self) -> bool {
        (**self).depends_on_process()
    }

    fn bytes(&self, state: &M::State) -> usize {
        (**self).bytes(state)
    }

    fn format_state(&self, state: &M::State) -> String {
        (**self).format_state(state)
    }
}

impl Operation {
    /// Returns whether the operation returned `result`, or its result is unknown.
    #[must_use]
    pub fn may_have_returned(&self, result: &Value) -> bool {
        self.call.output.as_ref().is_none_or(|output| output == result)
    }
}
