//! The state after a round, as places in a table that is held against every execution.

use std::collections::HashMap;

use crate::certificate::{Question, Table};

/// The state after a round.
#[derive(Clone, PartialEq, Eq, Hash)]
pub(super) struct State {
    /// For each process that goes on, what it has seen, as a place in the table.
    pub(super) seen: Vec<Option<i32>>,
    /// True if each process is faulty.
    pub(super) faulty: Vec<bool>,
    /// The number of messages that were lost; where it does not matter how many, whether any was.
    pub(super) lost: u16,
    /// The value that all proposed, if it is the only one that may be decided.
    pub(super) said: Option<u8>,
    /// The decision of each process, as far as it still matters.
    pub(super) decided: Vec<Option<u8>>,
}

/// The place of each view of a round.
pub(super) type Places<'t> = HashMap<&'t [i32], i32>;

/// A question and the table that answers it.
pub(super) struct Told<'t> {
    pub(super) question: &'t Question,
    pub(super) table: &'t Table,
    /// By round, from the first.
    pub(super) places: &'t [Places<'t>],
}
