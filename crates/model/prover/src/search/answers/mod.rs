//! The proofs of an answer: chains of executions, simplices and decision tables.

pub(crate) mod chain;
pub(crate) mod parity;
mod paths;
pub(crate) mod table;
pub(crate) mod values;
