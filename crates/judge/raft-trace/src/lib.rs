//! Trace validation for Raft: checks that the event log of a real implementation obeys the rules of
//! the protocol (Ongaro and Ousterhout 2014).
//!
//! A [`Checker`] reads each event once and keeps only what the rules need: each node's state and
//! the terms of its entries, and each term's votes, leader and acknowledgements. It does no search,
//! and its memory does not grow with the trace.
//!
//! Facts that a trace does not show are unknown, and violate no rule. A trace may start in the
//! middle of a run, end early, or omit a node.
//!
//! ```
//! use quorate_raft_trace::{Checker, TraceFile, TraceVerdict, check_traces};
//!
//! let trace = r#"{"node":"a","event":"start","term":0,"role":"follower","log":0,"commit":0}"#;
//! let file = TraceFile::new(trace.as_bytes(), 0)?;
//! let verdict = check_traces(&mut Checker::default(), &mut [file])?;
//! assert!(matches!(verdict, TraceVerdict::Conforms(_)));
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

mod checker;
mod event;
mod knowledge;
mod node_names;
mod read;
mod rules;
mod violation;

pub use checker::{Checker, TraceSummary};
pub use event::{
    Message, MessageBody, NodeBitSet, NodeId, RaftEvent, RaftEventKind, RaftState, Role,
    TraceLocation,
};
pub use node_names::{NODES_MAX, NodeNames};
pub use read::lines::{TraceLineParser, TraceReadError};
pub use read::{TraceFile, TraceVerdict, check_traces};
pub use violation::{RaftRule, Violation, describe, describe_message};
