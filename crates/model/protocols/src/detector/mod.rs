//! Failure detectors.

pub mod bully;
pub mod heartbeat;
