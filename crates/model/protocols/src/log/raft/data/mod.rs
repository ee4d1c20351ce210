//! Raft's data types: configuration, messages, log entries and persistent state.

pub(crate) mod config;
pub(crate) mod members;
pub(crate) mod scripted_changes;

pub(crate) mod ids;
pub(crate) mod message;
pub(crate) mod pending;
pub(crate) mod persistent;
