//! Protocols that only count messages, and the threshold automata that are read off them.
//!
//! A handler of such a protocol sees n, f and its votes as a [`Count`]. The engines run it with
//! integers. [`Extract`] runs the same code with symbols, once for each outcome of its comparisons,
//! and returns an [`Automaton`](automaton::Automaton) that describes it for every n and f.
//!
//! | the handlers implement | the protocol is | model |
//! | - | - | - |
//! | [`ThresholdRounds`] | [`Synchronous<T>`] | synchronous rounds, perhaps with kings |
//! | also [`AsynchronousRounds`] | [`Asynchronous<T>`] | rounds that wait for n - f messages |
//! | [`ThresholdHandlers`] and [`OneShotHandlers`] | [`OneShot<T>`] | events, with one leader |
//!
//! The automaton is exact because a handler cannot turn a count into an integer, keep one in its
//! state, or learn the name of a process (decision 0048).
//!
//! A protocol with ballots has no finite automaton. It can still be proved for every n and f if it
//! is written with [`voting`].
#![no_std]

extern crate alloc;

mod asynchronous;
pub mod automaton;
mod config;
mod count;
mod events;
mod extraction;
mod formula;
mod one_shot;
mod rounds;
mod scope;
mod synchronous;
mod tally;
pub mod theorem;
pub mod voting;

pub use asynchronous::{Asynchronous, NextRound, RoundMessage, label_in_round};
pub use config::Config;
pub use count::Count;
pub use events::{Effect, EventContext, Instance, ThresholdHandlers};
pub use extraction::quorums::{QuorumSize, ThresholdFact, quorum_automaton, quorum_size};
pub use extraction::{Extract, Extraction, SymbolicCode, events::event_automaton};
pub use formula::Threshold;
pub use one_shot::{OneShot, OneShotHandlers, Timeout};
/// A formula is evaluated for a group.
pub use quorate_kernel::Group;
pub use rounds::{AsynchronousRounds, RoundView, ThresholdRounds};
pub use scope::Scope;
pub use synchronous::Synchronous;
pub use tally::Tally;
