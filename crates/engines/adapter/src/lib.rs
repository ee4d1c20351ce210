//! Runs somebody's library on the engines, through an adapter that speaks the line protocol of
//! `docs/reference/line-protocol.md` (decision 0057).
//!
//! A local state is a number. A table knows one history that leads to it, and asks the adapter
//! once for each pair of a state and an event. Histories with the same `state` share a number. That
//! is right only if `state` omits nothing, so the table is audited.

mod audit;
mod connection;
mod coverage;
mod facts;
mod holds;
mod lines;
mod members;
mod protocol;
mod session;
mod table;
mod text;
mod time;
mod transcript;
mod view;

pub use connection::Source;
pub use coverage::Coverage;
pub use facts::{Facts, Judged};
pub use holds::Tenure;
pub use protocol::{Config, Member};
pub use session::Session;
pub use table::Naming;
pub use time::Durations;
pub use transcript::Exchange;
