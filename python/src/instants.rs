//! Readings of a clock in Python, and the comparisons of them that only a search can answer.
//!
//! A cached result must depend on nothing but its call, so Python never asks an engine itself. Code
//! that needs a reading or a comparison which its call does not have is *suspended*: it ends with
//! that request as its last draw. It is then called again with the result. So it never runs on a
//! guessed time, which could contradict an earlier answer. `_api/instants.py` is the other side.

use quorate::kernel::{ClockReading, Instant, engine};

use crate::statics::leak;

/// The method of a draw that reads the clock is this, followed by the name of the source file.
const NOW: &str = "now ";

/// The method of a draw that compares two instants.
const BEFORE: &str = "before";

/// The question whether one variable is before another plus some ticks. It has the two variables
/// in 16 bits each, and the ticks in two's complement.
pub(crate) type Comparison = (u64, u64);

/// A comparison, and whether it holds.
pub(crate) type Answer = (Comparison, bool);

/// Returns the comparison that a draw asks for, if it is one.
pub(crate) fn comparison_of((method, variables, ticks): &(String, u64, u64)) -> Option<Comparison> {
    (method == BEFORE).then_some((*variables, *ticks))
}

/// Asks the running search.
pub(crate) fn answer(comparison @ (variables, ticks): Comparison) -> Answer {
    let first = engine::instant((variables >> 16) as u16, 0);
    (comparison, first < engine::instant(variables as u16, ticks.cast_signed()))
}

/// Returns true for the method of a draw at which a handler is suspended until it has the result.
pub(crate) fn suspends(method: &str) -> bool {
    method == BEFORE || method.starts_with(NOW)
}

/// Returns the place at which a draw reads the clock, if it does. Its operand is the line, above
/// two bits that say whether an output has been made, and whether a message has been sent.
pub(crate) fn reading_of(method: &str, operand: u64) -> Option<ClockReading> {
    let file = leak(method.strip_prefix(NOW)?);
    Some(ClockReading {
        file,
        line: (operand >> 2) as u32,
        is_after_send: operand & 1 != 0,
        is_after_output: operand & 2 != 0,
    })
}

/// Returns a new reading as the result of a draw: its variable above a 1, or its ticks above a 0.
pub(crate) fn result_of(reading: Instant) -> u64 {
    match engine::instant_parts(reading) {
        (0, ticks) => (ticks << 1).cast_unsigned(),
        (variable, _) => u64::from(variable) << 1 | 1,
    }
}
