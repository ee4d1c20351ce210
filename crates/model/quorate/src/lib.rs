//! Name an agreement protocol and what may fail, and see it hold or break.
//!
//! A protocol is one trait, [`Protocol`](kernel::Protocol), and one derive,
//! [`Data`](kernel::Data). A [`Question`] says what may fail, and a [`Verdict`] is the answer:
//!
//! ```
//! use quorate::prelude::*;
//!
//! /// Whoever is asked first claims to lead, and tells the others.
//! #[derive(Clone, Default, Data)]
//! struct Claim { leads: bool, follows: bool }
//!
//! impl Protocol for Claim {
//!     type Problem = Unspecified;
//!     type Message = ();
//!     type Config = Setup;
//!     type Timer = ();
//!     type Stable = ();
//!
//!     fn start(_: &mut Context<'_, Self>) -> Self { Self::default() }
//!
//!     fn on_input(&mut self, _: Value, cx: &mut Context<'_, Self>) {
//!         self.leads = !self.follows;
//!         cx.broadcast(());
//!     }
//!
//!     fn on_message(&mut self, _: Process, (): (), _: &mut Context<'_, Self>) {
//!         self.follows = !self.leads;
//!     }
//! }
//!
//! protocol::<Claim>()
//!     .invariant("one-leader", |state| state.processes().filter(|p| p.leads).count() <= 1)
//!     .check(&Question::new(2, 0))?
//!     .assert_violated("one-leader");
//! # Ok::<(), quorate::Error>(())
//! ```
//!
//! [`check`], [`run`] and [`sweep`] ask about the protocols of the catalogue. [`Program`] is the
//! whole program `quorate`, with protocols of your own beside those.
//!
//! # Features
//!
//! - `lab` (default): the command `lab`, with its page.
//! - `sockets`: `up` runs any protocol, also your own, as real processes. Unix only.
//! - `hosts`: `check --hosts` shares a search among machines.

// Parts of the engines are there for the commands of these features alone.
#![cfg_attr(not(all(feature = "lab", feature = "sockets")), allow(dead_code))]

mod ask;
mod check;
mod command_line;
mod engine;
mod errata;
mod exercise;
mod explain;
mod harden;
mod help;
mod input;
mod judge;
#[cfg(feature = "lab")]
mod lab;
mod panics;
mod program;
mod prove;
mod report;
mod run;
mod siblings;
mod sockets;
mod subject;
mod sweep;
mod tour;
mod trial;
mod verdict;

/// All that a protocol of your own needs.
pub mod prelude {
    pub use quorate_derive::DataInQuorate as Data;
    pub use quorate_kernel::any::{Envelope, State};
    pub use quorate_kernel::{
        Bound, Breach, Class, Context, Cost, Description, Domain, End, Faults, Group, Inbox, Judge,
        Ledger, Liar, Links, Message, Outgoing, Parameter, Problem, Process, ProcessSet, Protocol,
        Request, Requirement, Round, Rounds, Search, Seen, Setup, Stable, Stored, Timing, Turncoat,
        Value, View, Vocabulary, mutants, rules,
    };
    pub use quorate_problems::{
        AtomicCommitment, Consensus, CoordinatedAttack, Generals, InteractiveConsistency,
        Multicast, ReplicatedLog, Unspecified,
    };

    pub use crate::{Outcome, Program, Question, Verdict, protocol, rounds};
}

pub use input::question::{Bounds, Expect, Fairness, List, Lying, Question, Values};
pub use program::Program;
pub use quorate_catalogue::{Catalogue, Entry};
pub use quorate_kernel as kernel;
pub use quorate_problems as problems;
pub use quorate_protocols as protocols;
pub use quorate_trace as trace;
pub use subject::{Subject, check, protocol, protocol_as, rounds, rounds_as, run, sweep};
pub use verdict::{Error, Outcome, Result, Verdict};
