//! The verifiers of verdicts on transactions. They share the table with the checker, and no logic.

mod commits;
mod cycle;
mod exhaustive;

pub(super) use commits::certificate;
pub(super) use cycle::anomaly;
pub(super) use exhaustive::{Exhausted, every_order};
