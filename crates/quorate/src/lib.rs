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
//! This crate knows no protocol. [`check`], [`run()`] and [`sweep`] look one up in a
//! [`Catalogue`] by its name, and the crate `quorate-built-in` has the catalogue with Paxos, Raft
//! and the others. The crate `quorate-commands` gives your protocols the commands of `quorate`.
//!
//! [`ask()`] runs the jobs that a question needs, and compares what they find with what was asked.
//! The verdict lists them in [`jobs`](verdict::Report::jobs), and [`set_progress_handler`] gives
//! the verdict so far while they run.
//!
//! An [`Adapter`] asks the same questions about somebody's library, as it is published.
//!
//! # Features
//!
//! - `all-sizes`: proofs for every n and f, of a protocol [with an
//!   automaton](Subject::with_automaton).
//! - `hosts`: a search can be shared among machines.

mod adapter;
pub mod all_sizes;
mod ask;
mod assumed;
pub mod ballot_certificate;
mod ballot_file;
mod ballot_refusals;
#[cfg(feature = "hosts")]
mod distributed_search;
mod engine;
mod error;
mod evidence;
pub mod experiment;
mod judge;
mod keyword;
mod note;
mod phrase;
mod plan;
mod progress;
pub mod question;
mod run;
mod scope;
pub mod script;
mod statistics;
mod status;
mod stored;
mod subject;
mod task;
mod text;
pub mod verdict;
mod work;

/// The parts of the engines that Quorate's own programs need. This module is no part of the
/// interface, and may change in any release.
#[doc(hidden)]
pub mod internal {
    pub use quorate_catalogue::{Databases, OwnBounds, WordLookup, WordMeaning};
    pub use quorate_checker::network::ROUND_BEYOND_BOUNDS;

    pub use crate::ask::{
        ask_unwatched, judge_observed, overrun_error, replay_within, script_of, watched,
    };
    pub use crate::engine::{NetworkRunner, RoundsRunner, erase_inputs};
    pub use crate::experiment::{CALLS_FAIL, NEVER, REPEAT_REQUESTS};
    pub use crate::question::resources::Resources;
    pub use crate::stored::Format;
    pub use quorate_simulator::watchdog::Resource;
}

/// The types, traits and macros needed to write and check a protocol of your own.
pub mod prelude {
    pub use quorate_derive::DataInQuorate as Data;
    pub use quorate_kernel::any::{Envelope, State};
    pub use quorate_kernel::{
        Action, Assumption, Ballot, Bound, ByzantineContext, ByzantineView, Clocks, Composition,
        Context, Cost, DefaultSearch, Description, Domain, Epoch, Faults, Group, Inbox, Inputs,
        Instant, Lemma, LieSpace, Links, Message, Monitor, Notation, Observation, Observations,
        Outgoing, Parameter, Part, Problem, Process, ProcessSet, ProofBounds, Protocol, Request,
        Requirement, RequirementClass, Role, Round, Rounds, RunEnd, Setup, Stable, Stored, Term,
        TimeBound, Timing, Value, View, Violation, mutants, rules,
    };
    pub use quorate_problems::{
        AtomicCommitment, Consensus, CoordinatedAttack, Generals, InteractiveConsistency,
        Linearizable, Multicast, OperationEvent, ReplicatedLog, Sequential, Unspecified,
    };

    pub use quorate_threshold::automaton::{Recipients, Schedule};
    pub use quorate_threshold::voting::{
        NoVoters, Voting, VotingContext, VotingHandlers, VotingPart,
    };
    pub use quorate_threshold::{
        Asynchronous, AsynchronousRounds, Count, EventContext, OneShot, OneShotHandlers, RoundView,
        Scope, Synchronous, Threshold, ThresholdHandlers, ThresholdRounds,
    };

    pub use crate::question::Max;
    pub use crate::{Outcome, Question, Script, Verdict, protocol, rounds};
}

pub use adapter::Adapter;
pub use ask::{ask, check, replay, run, sweep};
pub use error::{Error, Result};
pub use evidence::Stop;
pub use experiment::Experiment;
pub use judge::Verdict;
pub use progress::{Progress, ProgressHandler, set_progress_handler};
pub use question::{Method, Question};
pub use quorate_catalogue::{Catalogue, CatalogueEntry, CodePoint, capabilities};
pub use quorate_kernel as kernel;
pub use quorate_node as node;
pub use quorate_problems as problems;
pub use quorate_simulator::catch_panics::{Exception, contain};
pub use quorate_threshold as threshold;
pub use quorate_trace as trace;
pub use quorate_trace::Outcome;
pub use run::{Fault, ProcessSummary, Run, Witness};
pub use script::Script;
pub use stored::Saved;
pub use subject::{Subject, protocol, protocol_as, rounds, rounds_as};
pub use task::Task;
pub use text::{Part, Text};
