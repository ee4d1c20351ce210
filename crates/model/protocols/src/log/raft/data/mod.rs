//! The types of messages, records and states, without the rules.

pub(crate) mod config;
pub(crate) mod members;
pub(crate) mod script;

pub(crate) mod ids;
pub(crate) mod message;
pub(crate) mod pending;
pub(crate) mod persistent;
pub(crate) mod session;
