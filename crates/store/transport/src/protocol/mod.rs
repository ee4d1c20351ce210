//! The messages between two processes, as bytes.

pub(crate) mod error;
pub mod frame;
pub mod hello;
pub mod message;
pub(crate) mod stream;
