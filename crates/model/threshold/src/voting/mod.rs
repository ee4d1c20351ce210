//! Protocols with ballots whose handlers are *anonymous*: they see no name of a process, and
//! neither n nor f. Such a protocol can be proved for all sizes and all ballots (decision 0079).
//!
//! Implement [`VotingHandlers`] for a state `H`, and [`Voting<H>`] is the protocol. Its handlers
//! reply and broadcast, and count senders in [`Voters`]. A process may be a
//! [`Composition`](quorate_kernel::Composition) of several of those, such as a proposer and an
//! acceptor: see [`VotingPart`].
//!
//! A handler has a [`Name`] for a process, an [`Index`] for a position, and the other forms of
//! [`Opaque`]. Those of a replicated log keep one of three things in their stable storage: a
//! [`Log`] as in Raft, a [`History`] as in Zab, or [`SlotVotes`] as in Multi-Paxos.

mod commands;
mod context;
mod dialogue;
mod first_ballot;
mod first_leader;
mod history;
mod index;
mod log;
mod log_context;
pub mod machine;
mod marked_slot;
mod name_context;
mod names;
mod opaque;
mod patterns;
mod problem;
mod protocol;
mod recorder;
mod replica;
mod reports;
mod roles;
mod slot_context;
mod slot_questions;
#[cfg(test)]
mod slot_tests;
mod slots;
mod step;
mod submission;
mod symbols;
mod timers;

pub use self::commands::{Command, Commands, Outbox};
pub use self::context::{Voters, Voting, VotingContext, VotingHandlers};
pub use self::first_ballot::First;
pub use self::history::{Change, History, Transaction, TransactionData};
pub use self::index::Index;
pub use self::log::{Edit, Entries, Entry, Log, Payload, Slice};
pub use self::names::{Answers, Indices, Name, Votes};
pub use self::opaque::{Opaque, Shown, ShownFlag, ShownTerm};
pub use self::problem::VotingProblem;
pub use self::protocol::{NoVoters, VotingConfig, VotingPart};
pub use self::replica::WithLog;
pub use self::reports::Reports;
pub use self::roles::{Anonymous, AnonymousCode, Catch};
pub use self::slots::{
    Acceptors, Chosen, Proposal, Proposals, ProposalsData, ProposedCommand, ReportedVotes,
    SlotVotes,
};
pub use self::submission::Submission;
