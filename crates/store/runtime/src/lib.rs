//! Runs any protocol, unchanged from its model-checked form, on threads, sockets and disks.
//!
//! A [`Node`] is one process: the protocol's volatile and stable state, its timers, and an
//! [`Application`] that supplies inputs and consumes outputs. A node is passive: events go in, and
//! their effects are held back until [`Node::commit`] has made the records durable. [`run`] is the
//! single-threaded event loop. It uses group commit: many steps, one fsync, and only then their
//! messages and replies.

mod application;
mod event_loop;
mod node;
mod peer_log_handshake;
mod peer_log_registry;
mod randomness;
mod storage;
mod trace_recording;

pub use application::{
    Application, BacklogStatus, PassThroughApplication, Recovery, SnapshotStream,
};
pub use event_loop::{MessageSink, NodeEvent, StopReason, TickClock, run};
pub use node::{Envelope, MessageHeader, Node, ProcessSetup};
pub use peer_log_handshake::handshake_hooks;
pub use peer_log_registry::{LogIdAndLength, LogOwner, PeerLogMismatch, PeerLogRegistry};
pub use randomness::RuntimeRandomness;
pub use storage::{RecoveredStorage, RecoveryError, ScannedStorage, Storage};
pub use trace_recording::TraceRecording;
