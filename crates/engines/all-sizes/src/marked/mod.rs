//! Proves consensus for all sizes and all ballots, by marking the first quorum (decision 0079).
//!
//! 1. `lists.rs` runs the handlers of one anonymous process, and turns them into finitely many
//!    rules. No later step runs a handler.
//! 2. `agreement.rs` marks the members of the first quorum, and `worlds.rs` finds all that marked
//!    and unmarked processes can then do.
//! 3. `termination.rs` shows that a leader comes to a ballot above all others, and `calm_ballot.rs`
//!    that this ballot decides.
//!
//! [`verify`] checks a certificate by running the handlers again, with code of its own.

mod agreement;
mod alarm;
mod arithmetic;
mod calm_ballot;
pub mod certificate;
mod division;
mod effort;
mod executions;
mod handlers;
mod lists;
mod prover;
mod rules;
mod termination;
mod verify;
mod words;
mod worlds;

pub use self::prover::{Obstacle, Proof, Prover, is_covered};
pub use self::verify::verify;
