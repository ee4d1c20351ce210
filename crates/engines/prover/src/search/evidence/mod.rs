//! Extracts the evidence that agreement is impossible or solvable: indistinguishability chains of
//! executions, and decision tables.

pub(crate) mod chain;
pub(crate) mod extract_decision_table;
mod reconstruct_execution;
