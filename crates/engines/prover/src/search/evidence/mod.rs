//! Extracts the evidence that agreement is impossible or solvable: indistinguishability chains of
//! executions, sets of simplices, and decision tables.

pub(crate) mod chain;
pub(crate) mod extract_decision_table;
mod reconstruct_execution;
pub(crate) mod set_agreement;
pub(crate) mod sperner_parity;
