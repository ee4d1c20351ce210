//! The state of the Raft nodes, terms and logs, as reconstructed from the trace so far.

pub(crate) mod durability_evidence;
pub(crate) mod entry_terms;
pub(crate) mod reconstructed_state;
pub(crate) mod terms;
