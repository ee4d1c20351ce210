//! Failure detection and leader election by timeouts.

pub mod bully;
pub mod heartbeat;
