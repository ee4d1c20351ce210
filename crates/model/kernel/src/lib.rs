//! What a protocol is.
//!
//! A protocol is written once, against the traits of this crate, as a pure state machine. The
//! synchronous engine, the exhaustive search, the simulator and the runtime
//! all execute that same code.
//!
//! - [`Rounds`] is the synchronous model in the textbook's form: send, receive, decide.
//! - [`Protocol`] is the general form: inputs, messages, timers, and records that survive a crash.
//! - [`Lockstep`] makes any `Rounds` a `Protocol`.
//! - [`Coded`] is data as bytes, for a wire and a disk.
//! - [`Problem`] is what is to be solved: the types at its border and the requirements there.
//! - [`Description`] is what is said of a protocol: its name, its model and its promises.
//! - [`Data`](macro@Data) derives the rest: [`Bits`] says which bits can flip, and [`Renamed`]
//!   where processes and values are named.
//!
//! This crate knows no clock, socket, thread, file or operating system.
#![no_std]

extern crate alloc;
// The derive names the traits by this path.
extern crate self as quorate_kernel;

pub mod any;
mod bits;
mod coded;
mod data;
mod description;
pub mod engine;
mod flaws;
mod lockstep;
mod model;
mod notary;
mod part;
mod problem;
mod protocol;
mod renamed;
mod rounds;
mod rules;
mod setup;
mod signed;
mod traitor;
mod tuples;
mod words;

pub use bits::{Bits, Fields};
pub use coded::{Coded, Decoder, Garbled, Reader, Writer};
pub use data::{
    Data, Domain, Group, Process, ProcessSet, Round, Value, marked, moment, named, timed,
};
pub use description::{Bound, Claim, Cost, Description, Request, Search, Tail, Weaker};
pub use flaws::{Flaw, Mutant};
pub use lockstep::{InRound, Lockstep, LockstepConfig};
pub use model::{Faults, Links, Timing};
pub use notary::Notary;
pub use part::Part;
pub use problem::{Breach, Class, End, Judge, Ledger, Problem, Requirement, Seen};
pub use protocol::{
    Context, Effects, InputOf, LedgerOf, OWN_MESSAGES_MAX, Oracle, OutputOf, Protocol, RecordOf,
    Released, Stable, Stored, TimerAsk, Turncoat,
};
pub use renamed::{Renamed, Renaming};
pub use rounds::{Gathered, Inbox, Liar, Message, Outgoing, RoundInput, RoundOutput, Rounds, View};
pub use rules::{Cite, Margin, Note, Rule};
pub use setup::{Parameter, Setup};
pub use signed::{Pen, Signed};
pub use traitor::Vocabulary;
pub use words::{plain, worded};
