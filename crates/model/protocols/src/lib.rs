//! The agreement protocols, grouped by the problem that they solve, and the catalogue that lists
//! them.
//!
//! Each protocol is a deterministic state machine without I/O, which the simulator, the model
//! checker and a real node can all run. Its module follows the paper: problem, source, resilience
//! and deviations from the source; then state, messages and rules. A handler cites each rule that
//! it applies, so that traces refer to the paper.
//!
//! ```
//! let catalogue = quorate_protocols::descriptors();
//! let paxos = catalogue.iter().find(|protocol| protocol.name == "paxos").unwrap();
//! assert!(!paxos.signed);
//! ```
#![no_std]

extern crate alloc;

mod catalogue;
pub mod commitment;
mod composition;
pub mod consensus;
pub mod detector;
mod eig_tree;
pub mod generals;
pub mod log;
pub mod multicast;
mod mutants;
mod quorum;
pub mod reductions;
mod sketches;
mod symbolic;
mod tail_probability;
mod tally;
pub mod two_armies;
pub mod vector;
pub mod views;

pub use catalogue::{ConfigureFn, ProtocolMapper, descriptors, map_protocols};
pub use composition::TwoStageMessage;
pub use sketches::correctness_sketch;
pub use symbolic::{anonymous_code, symbolic_code};
