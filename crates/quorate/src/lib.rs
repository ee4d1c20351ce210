//! Model checking and deterministic simulation of agreement protocols under a chosen fault model.
//!
//! A protocol implements one trait, [`Protocol`](kernel::Protocol), and derives
//! [`Data`](kernel::Data). A [`Question`] specifies the group and the fault model, and a
//! [`Verdict`] is the result:
//!
//! ```
//! use quorate::prelude::*;
//!
//! /// A process that gets its input before any message claims leadership and broadcasts that.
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
//! [`check`], [`run`] and [`sweep`] examine the protocols of the catalogue. [`Program`] is the
//! whole `quorate` program, to which you can add protocols of your own.
//!
//! # Features
//!
//! - `lab` (default): the command `lab`, with its page.
//! - `sockets`: `up` runs any protocol, also your own, as real processes. Unix only.
//! - `hosts`: `check --hosts` shares a search among machines.

// Some engine code is used only by the commands behind these features.
#![cfg_attr(not(all(feature = "lab", feature = "sockets")), allow(dead_code))]

mod all_sizes;
mod catch_panics;
mod check;
mod command_line;
mod commands;
mod course;
#[cfg(feature = "hosts")]
mod distributed_search;
mod engine;
mod errata;
mod exercise;
mod explain;
mod harden;
mod help;
mod input;
mod introductory_tour;
#[cfg(feature = "lab")]
mod lab;
mod program;
mod prove;
mod report;
mod run;
mod sockets;
mod stored_command;
mod subcommand_dispatch;
mod subject;
mod sweep;
mod verdict;
mod vocabulary;

/// The types, traits and macros needed to write and check a protocol of your own.
pub mod prelude {
    pub use quorate_derive::DataInQuorate as Data;
    pub use quorate_kernel::any::{Envelope, State};
    pub use quorate_kernel::{
        Bound, ByzantineContext, ByzantineView, Context, Cost, DefaultSearch, Description, Domain,
        Faults, Group, Inbox, LieSpace, Links, Message, Monitor, Observation, Observations,
        Outgoing, Parameter, Problem, Process, ProcessSet, Protocol, Request, Requirement,
        RequirementClass, Round, Rounds, RunEnd, Setup, Stable, Stored, Timing, Value, View,
        Violation, mutants, rules,
    };
    pub use quorate_problems::{
        AtomicCommitment, Consensus, CoordinatedAttack, Generals, InteractiveConsistency,
        Multicast, ReplicatedLog, Unspecified,
    };

    pub use quorate_threshold::automaton::{Recipients, Schedule};
    pub use quorate_threshold::{
        Asynchronous, AsynchronousRounds, Count, EventContext, OneShot, OneShotHandlers, RoundView,
        Scope, Synchronous, ThresholdHandlers, ThresholdRounds,
    };

    pub use crate::{Outcome, Program, Question, Verdict, protocol, rounds};
}

pub use catch_panics::Exception;
pub use engine::progress_display::{ProgressHandler, set_progress_handler};
pub use input::question::{
    ByzantineAdversary, CommaSeparatedList, ExpectedVerdict, Fairness, Question, SearchBounds,
    ValueDomainSpec,
};
pub use program::{PendingOutput, Program};
pub use quorate_catalogue::{Catalogue, CatalogueEntry};
pub use quorate_kernel as kernel;
pub use quorate_problems as problems;
pub use quorate_protocols as protocols;
pub use quorate_threshold as threshold;
pub use quorate_trace as trace;
pub use subject::{Subject, check, protocol, protocol_as, rounds, rounds_as, run, sweep};
pub use verdict::{Error, Outcome, Result, Verdict};
