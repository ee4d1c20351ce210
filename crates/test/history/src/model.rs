//! Models: objects as they behave when their operations come one after the other.

use std::fmt::Debug;
use std::hash::Hash;

use crate::history::Operation;
use crate::value::Value;

/// The sequential specification of an object (Herlihy and Wing, TOPLAS 1990, section 2.2).
///
/// ```
/// use quorate_history::{Limits, Model, Operation, Value, Verdict, judge_by, recording};
///
/// /// An account that is never overdrawn.
/// struct Account;
///
/// impl Model for Account {
///     type State = i64;
///
///     fn start(&self) -> i64 {
///         0
///     }
///
///     fn apply(&self, balance: &i64, operation: &Operation) -> Option<i64> {
///         let amount = operation.call.input.as_int().unwrap_or(0);
///         match &*operation.call.name {
///             "deposit" => Some(balance + amount),
///             "withdraw" => (amount <= *balance).then(|| balance - amount),
///             _ => operation.gave(&Value::Int(*balance)).then_some(*balance),
///         }
///     }
/// }
///
/// let text = "0 :invoke :deposit 5\n0 :ok :deposit 5\n1 :invoke :withdraw 7\n1 :ok :withdraw 7\n";
/// let judgement = judge_by(&Account, recording(text, None)?, Limits::NONE)?;
/// assert!(matches!(judgement.verdict, Verdict::Violated(_)));
/// # Ok::<(), quorate_history::BadHistory>(())
/// ```
pub trait Model {
    /// A state of the object. Its `Debug` text is shown to people.
    type State: Clone + Eq + Hash + Debug;

    /// The first state.
    fn start(&self) -> Self::State;

    /// The state after an operation, if the object can give its answer here. An operation without
    /// an answer has no output, and is asked about as well.
    fn apply(&self, state: &Self::State, operation: &Operation) -> Option<Self::State>;

    /// True if an operation changes nothing in any state. Such operations are not tried in every
    /// order.
    fn reads(&self, operation: &Operation) -> bool {
        let _ = operation;
        false
    }

    /// False if the answer of `to` cannot depend on whether `open` took effect, whatever else
    /// happened. It makes judging faster where many operations have no answer.
    fn matters(&self, open: &Operation, to: &Operation) -> bool {
        let _ = (open, to);
        true
    }

    /// True if it makes a difference which process an operation belongs to.
    fn tells_processes_apart(&self) -> bool {
        true
    }

    /// The bytes that a state holds, for the limit on memory.
    fn bytes(&self, state: &Self::State) -> usize {
        size_of_val(state)
    }

    /// A state, for people.
    fn show(&self, state: &Self::State) -> String {
        format!("{state:?}")
    }
}

impl<M: Model> Model for &M {
    type State = M::State;

    fn start(&self) -> M::State {
        (**self).start()
    }

    fn apply(&self, state: &M::State, operation: &Operation) -> Option<M::State> {
        (**self).apply(state, operation)
    }

    fn reads(&self, operation: &Operation) -> bool {
        (**self).reads(operation)
    }

    fn matters(&self, open: &Operation, to: &Operation) -> bool {
        (**self).matters(open, to)
    }

    fn tells_processes_apart(&self) -> bool {
        (**self).tells_processes_apart()
    }

    fn bytes(&self, state: &M::State) -> usize {
        (**self).bytes(state)
    }

    fn show(&self, state: &M::State) -> String {
        (**self).show(state)
    }
}

impl Operation {
    /// True if this answer was given, or none is known.
    #[must_use]
    pub fn gave(&self, answer: &Value) -> bool {
        self.call.output.as_ref().is_none_or(|output| output == answer)
    }
}
