//! Liveness checking: fair-cycle detection, and construction of bivalent runs.

pub(crate) mod bivalence;
mod fair_cycles;
pub(crate) mod infinite_runs;
mod lasso_dfs;
mod round_normalisation;
pub(crate) mod scc;
mod state_graph;
