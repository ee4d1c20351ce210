//! The registry of type-erased protocols, and the glue that runs them on the engines.
//!
//! Each engine is compiled once, for [`AnyProtocol`](quorate_kernel::any::AnyProtocol). A
//! protocol's declarations other than its handlers are reached through [`ConfiguredProtocol`], and
//! a [`CatalogueEntry`] holds its descriptor and the few functions that know its types. Only the
//! simulator is also compiled for the concrete types of some protocols, since storing their
//! messages inline is cheaper than boxing them.
//!
//! This crate knows no protocol. Quorate's own are in the crate `quorate-built-in`.
//!
//! ```
//! assert!(quorate_catalogue::Catalogue::default().find("paxos").is_none());
//! ```

pub mod capabilities;
mod configured_protocol;
pub mod coverage;
mod proposal_workload;
mod registry;
mod rounds;
mod timed_rounds;
mod validation;

pub use capabilities::Capabilities;
pub use configured_protocol::ConfiguredProtocol;
pub use proposal_workload::{ProposalSource, ProposalWorkload, requests};
pub use registry::{
    Catalogue, CatalogueEntry, CodePoint, ConfigureFn, Databases, OwnBounds, ProtocolFactories,
    RunnerFactory, WordLookup, WordMeaning,
};
pub use rounds::{ConfiguredRounds, run};
