//! Name an agreement protocol and what may fail, and see it hold or break.
//!
//! This is the program `quorate` as a library. It takes protocols of your own beside those of the
//! catalogue, with every command, picture and report:
//!
//! ```no_run
//! # use quorate::protocols::consensus::paxos::Paxos as Mine;
//! fn main() -> std::process::ExitCode {
//!     quorate::Program::new().protocol::<Mine>().run()
//! }
//! ```
//!
//! And it answers without a terminal:
//!
//! ```
//! # use quorate::protocols::two_armies::two_generals::TwoGenerals as Mine;
//! let answer = quorate::protocol::<Mine>().ask("check -n 2 -f 0 --links lossy");
//! assert!(answer.is_violated(), "{answer}");
//! ```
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

/// All that a protocol of your own needs.
pub mod prelude {
    pub use quorate_kernel::{
        Breach, Class, Context, Deceit, Domain, End, Faults, Group, Inbox, Ledger, Liar, Links,
        Message, Mutant, Outgoing, Problem, Process, ProcessSet, Protocol, Renamed, Requirement,
        Rounds, Rule, Stable, Timing, Traitor, Value, View, Vocabulary, inspect, mutants, rules,
    };
    pub use quorate_problems::{
        AtomicCommitment, Consensus, CoordinatedAttack, Generals, InteractiveConsistency,
        Multicast, ReplicatedLog,
    };
    pub use quorate_protocols::{
        Bound, Catalogued, Claim, Cost, Hosted, Listed, Parameter, Request, Search, Setup,
    };

    pub use crate::{Answer, Program, protocol, rounds};
}

pub use program::Program;
pub use quorate_catalogue::{Catalogue, Entry};
pub use quorate_kernel as kernel;
pub use quorate_problems as problems;
pub use quorate_protocols as protocols;
pub use quorate_trace as trace;
pub use subject::{Answer, Subject, check, protocol, rounds};
