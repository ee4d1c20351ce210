//! The problem statements.
//!
//! A requirement is stated once, as a judge over what an observer at the border saw: inputs,
//! outputs, and who failed. It serves every protocol of the problem and every engine. Where the
//! literature means different things by one word, each meaning is here under a name of its own.
#![no_std]

extern crate alloc;

mod atomic_commitment;
mod consensus;
mod coordinated_attack;
mod detector;
mod election;
mod generals;
mod lattice;
mod multicast;
mod one_shot;
mod replicated_log;
mod unspecified;
mod vector;

pub use atomic_commitment::{AtomicCommitment, CommitmentLedger};
pub use consensus::Consensus;
pub use coordinated_attack::CoordinatedAttack;
pub use detector::{FailureDetection, Opinion, Opinions, Outage};
pub use election::{Followed, LeaderElection};
pub use generals::Generals;
pub use lattice::{LatticeAgreement, Sets};
pub use multicast::{Delivery, Event, Histories, Multicast};
pub use one_shot::OneShot;
pub use replicated_log::{
    Aim, Applied, Asker, Call, Change, Line, Lines, LogLedger, LogPosition, Membership, Payload,
    Refusal, ReplicatedLog,
};
pub use unspecified::Unspecified;
pub use vector::InteractiveConsistency;
