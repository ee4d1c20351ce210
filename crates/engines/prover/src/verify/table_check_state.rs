//! The global state and the context used to check a decision table against every execution.

use std::collections::HashMap;

use crate::certificate::{DecisionMap, Question};

/// The global state of an execution after a round: each process's view and fault status.
#[derive(Clone, PartialEq, Eq, Hash)]
pub(super) struct GlobalState {
    /// The index of each process's view in the decision table. `None` for a crashed or Byzantine
    /// process.
    pub(super) views: Vec<Option<i32>>,
    /// For each process, whether it is Byzantine. Crashes are recorded only in `views`.
    pub(super) faulty: Vec<bool>,
    /// The number of messages that two generals have lost so far, capped at 1 unless the model
    /// bounds the number of losses. It is 0 in the other models.
    pub(super) lost: u16,
    /// The input that validity makes the only allowed decision, if any: the common input or, in
    /// `LateOrder`, that of p0. Two generals need not decide 1 after a loss.
    pub(super) unanimous_input: Option<u8>,
}

/// A map from the views of one round to their indices in the decision table.
pub(super) type ViewIndex<'t> = HashMap<&'t [i32], i32>;

/// A solvability question, the decision table that answers it, and an index of the table's views.
pub(super) struct DecisionTableContext<'t> {
    pub(super) question: &'t Question,
    pub(super) table: &'t DecisionMap,
    /// For each round from round 1, a map from a view to its index in the decision table.
    pub(super) view_index: &'t [ViewIndex<'t>],
}
