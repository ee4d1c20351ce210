//! The wire protocol between two processes.

pub(crate) mod error;
pub mod fragmentation;
pub mod frame;
pub(crate) mod frame_io;
pub mod handshake;
