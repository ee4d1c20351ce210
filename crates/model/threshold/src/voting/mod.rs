//! Protocols with ballots whose handlers are *anonymous*: they see no name of a process, and
//! neither n nor f. Such a protocol can be proved for all sizes and all ballots (decision 0079).
//!
//! Implement [`VotingHandlers`] for a state `H`, and [`Voting<H>`] is the protocol. Its handlers
//! reply and broadcast, and count senders in [`Voters`]. A process may be a
//! [`Composition`](quorate_kernel::Composition) of several of those, such as a proposer and an
//! acceptor: see [`VotingPart`].
//!
//! The handlers of a replicated log keep a [`Log`] in their stable storage. They have a [`Name`]
//! for a process, an [`Index`] for a position, and the other forms of [`Opaque`].

mod commands;
mod context;
mod dialogue;
mod first_leader;
mod log;
mod log_context;
pub mod machine;
mod names;
mod opaque;
mod patterns;
mod problem;
mod protocol;
mod recorder;
mod roles;
mod step;
mod symbols;

pub use self::commands::{Command, Commands, Outbox, Submission};
pub use self::context::{Voters, VotingContext, VotingHandlers};
pub use self::log::{
    Edit, Entries, Entry, Index, Log, Payload, ShownFlag, ShownTerm, Slice, WithLog,
};
pub use self::names::{Indices, Name, Votes};
pub use self::opaque::Opaque;
pub use self::problem::VotingProblem;
pub use self::protocol::{NoVoters, Voting, VotingConfig, VotingPart};
pub use self::roles::{Anonymous, AnonymousCode, Catch};
