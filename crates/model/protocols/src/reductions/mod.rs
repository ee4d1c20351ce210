//! Protocols that solve one problem with a protocol for another.

pub mod consensus_from_order;
pub mod consensus_from_vector;
pub mod generals_from_consensus;
pub mod generals_from_vector;
pub mod order_from_consensus;
pub mod vector_from_consensus;

pub use order_from_consensus::description::ConsensusForTotalOrder;
