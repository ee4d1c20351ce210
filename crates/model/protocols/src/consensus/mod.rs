//! Consensus protocols: every process proposes a value, and all decide the same one.

pub mod ben_or;
pub mod ben_or_byzantine;
pub mod chandra_toueg;
pub mod dpaxos;
pub mod early_stopping;
pub mod eig;
pub mod flood_set;
pub mod lattice;
pub mod min_flood;
pub mod mmr;
pub mod paxos;
pub mod phase_king;
pub mod phase_king_3f;
pub mod ripple;
pub mod turpin_coan;
pub mod wait_for_all;
pub mod wait_for_all_asynchronous;

pub use early_stopping::early_deciding;
