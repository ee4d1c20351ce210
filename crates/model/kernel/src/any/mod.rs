//! A protocol without its type: one type that stands for any, so that an engine is compiled once.
//!
//! Every value is behind a pointer, and compares, hashes and shows itself as the value does. Only
//! [`AnyConfig`] knows which protocol it is of: what an engine needs before there is a value, it
//! asks the functions of [`Protocol`](crate::Protocol) that take a configuration.

mod config;
mod data;
mod guard;
mod no_panic;
mod problem;
mod property;
mod protocol;
mod rounds;
mod state;
mod synchronous;
mod values;

pub use config::{AnyConfig, ConfigRole};
pub use data::{AnyDatum, Datum, Erased, Named};
pub use guard::{Additions, Catch, NO_PANIC, NO_SUCH_PROCESS, Property};
pub use problem::{AnyLedger, AnyOutput, AnyProblem, LedgerRole, OutputRole};
pub use property::{Envelope, State};
pub use rounds::{AnyRounds, AnyRoundsConfig, RoundsConfigRole, RoundsRole};
pub use state::{AnyProtocol, StateRole};
pub use values::{AnyMessage, AnyRecord, AnyStable, MessageRole, RecordRole, StableRole};
