//! Keeps the limits within one event, whose values can take sixteen times the memory of its text.

use crate::limits::Limits;

/// Counts the values that a parser builds, and looks at the limits now and then.
pub(super) struct ValueCounter {
    values: usize,
    limits: Limits,
}

impl ValueCounter {
    pub(super) fn new(limits: Limits) -> Self {
        Self { values: 0, limits }
    }

    /// Counts one more value. Fails if a limit is reached. Whoever gets a syntax error therefore
    /// looks at the limits before reporting it.
    pub(super) fn add(&mut self) -> Result<(), &'static str> {
        self.values += 1;
        match self.limits.reached_at(self.values) {
            Some(_) => Err("a limit of time or memory is reached"),
            None => Ok(()),
        }
    }
}
