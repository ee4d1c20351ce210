//! The registry of type-erased protocols, and the glue that runs them on the engines.
//!
//! Each engine is compiled once, for [`AnyProtocol`](quorate_kernel::any::AnyProtocol). A
//! protocol's declarations other than its handlers are reached through [`ConfiguredProtocol`], and
//! a [`CatalogueEntry`] holds its descriptor and the few functions that know its types. Only the
//! simulator is also compiled for the concrete types of some protocols, since storing their
//! messages inline is cheaper than boxing them.
//!
//! ```
//! let paxos = quorate_catalogue::Catalogue::known().find("paxos").expect("it is built in");
//! assert!(paxos.invariants.is_empty());
//! ```

pub mod capabilities;
mod configured_protocol;
mod proposal_workload;
mod registry;
mod rounds;
mod timed_rounds;
mod validation;

pub use capabilities::Capabilities;
pub use configured_protocol::ConfiguredProtocol;
pub use proposal_workload::{ProposalSource, ProposalWorkload, requests};
pub use registry::{Catalogue, CatalogueEntry, CodePoint, ConfigureFn, ProtocolFactories, entry};
pub use rounds::{ConfiguredRounds, run, search};
