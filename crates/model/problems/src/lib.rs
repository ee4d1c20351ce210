//! Specifications of agreement problems: consensus, Byzantine generals, multicast, replicated logs
//! and others.
//!
//! Each requirement is stated once, as a monitor over the externally visible behaviour of a run:
//! inputs, outputs and failures. It serves every protocol for the problem and every engine. Where
//! the literature uses one term for different properties, each has its own name here.
//!
//! ```
//! use quorate_kernel::Problem;
//! use quorate_problems::Consensus;
//!
//! assert!(Consensus::requirements().iter().any(|one| one.name == "agreement"));
//! ```
#![no_std]

extern crate alloc;

mod atomic_commitment;
mod byzantine_generals;
mod consensus;
mod consensus_by_votes;
mod coordinated_attack;
mod failure_detection;
mod interactive_consistency;
mod lattice;
mod leader_election;
mod linearizability;
mod multicast;
mod one_shot_problems;
mod replicated_log;
pub mod theorems;
mod unspecified;

pub use atomic_commitment::{AtomicCommitment, CommitmentObservations};
pub use byzantine_generals::Generals;
pub use consensus::{Consensus, ConsensusProblem};
pub use consensus_by_votes::{ConsensusByVotes, VoteObservations, VoteOrDecision};
pub use coordinated_attack::CoordinatedAttack;
pub use failure_detection::{DetectorHistory, DetectorOutput, DowntimeInterval, FailureDetection};
pub use interactive_consistency::InteractiveConsistency;
pub use lattice::{LatticeAgreement, LatticeObservations};
pub use leader_election::{CurrentLeaders, LeaderElection};
pub use linearizability::{Linearizable, Linearizations, OperationEvent, Sequential};
pub use multicast::{Delivery, Multicast, MulticastEvent, MulticastHistories};
pub use one_shot_problems::OneShotObservations;
pub use replicated_log::{
    ChangeId, ChangeRefusal, EntrySummaries, EntrySummary, LogObservations, LogOutput, LogPosition,
    LogRequest, Membership, MembershipChange, Payload, ReplicatedLog, ReportedTerm, TargetRole,
};
pub use unspecified::Unspecified;
