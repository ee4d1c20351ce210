//! Keeps the limits within one event, whose values can take sixteen times the memory of its text.

use super::syntax_error::SyntaxError;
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

    /// Counts one more value. Fails if a limit is reached.
    pub(super) fn add(&mut self) -> Result<(), SyntaxError> {
        self.values += 1;
        match self.limits.reached_at(self.values) {
            Some(_) => {
                Err(SyntaxError { is_stopped: true, ..SyntaxError::new(0, "it is too large") })
            }
            None => Ok(()),
        }
    }
}
