//! Checks whether the log of a real system is a run of Raft.
//!
//! A [`Checker`] looks at each event once and keeps only what the rules need: for each node its
//! state and the terms of its log, for each term the votes, the leader and what was stored. There
//! is no search, and memory does not grow with the log.
//!
//! Facts that a log does not show are unknown, and break no rule. A log may begin in the middle,
//! end early, or lack a node.

mod checker;
mod event;
mod known;
mod names;
mod read;
mod rules;
mod violation;

pub use checker::{Checker, Summary};
pub use event::{Body, Event, Line, Message, Node, Nodes, Role, State, What};
pub use names::{MOST_NODES, Names};
pub use read::lines::{Bad, Lines};
pub use read::{Outcome, Source, judge};
pub use violation::{Rule, Violation, describe, said};
