//! Protocols with ballots whose handlers are *anonymous*: they see no name of a process, and
//! neither n nor f. Such a protocol can be proved for all sizes and all ballots (decision 0079).
//!
//! Implement [`VotingHandlers`] for a state `H`, and [`Voting<H>`] is the protocol. Its handlers
//! reply and broadcast, and count senders in [`Voters`]. A process may be a
//! [`Composition`](quorate_kernel::Composition) of several of those, such as a proposer and an
//! acceptor: see [`VotingPart`].

mod context;
pub mod machine;
mod patterns;
mod protocol;
mod recorder;
mod roles;

pub use self::context::{Voters, VotingContext, VotingHandlers};
pub use self::protocol::{NoVoters, Voting, VotingConfig, VotingPart};
pub use self::roles::{Anonymous, AnonymousCode, Catch};
