//! Protocols for multicast: reliable, uniform, ordered.

pub(crate) mod common;
mod instances;

pub mod b_multicast;
pub mod bracha;
pub mod causal;
pub mod fifo;
pub mod isis;
pub mod reliable;
pub mod sequencer;
pub mod uniform;

pub use common::{Config, EagerRelay, MulticastId, MulticastMessage};
pub use instances::{InstanceMessage, InstancesConfig, MulticastHandlers, PerMulticast};
