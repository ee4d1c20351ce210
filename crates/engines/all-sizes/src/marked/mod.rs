//! Proves protocols with ballots for all sizes, by classes and marked quorums (decision 0079).
//!
//! 1. `lists.rs` runs the handlers of one anonymous process on the classes of `classes.rs`, and
//!    turns them into finitely many rules. No later step runs a handler.
//! 2. `safety.rs` marks the quorums that one step needs, `open_world.rs` finds what their members
//!    must do, and `worlds.rs` all that marked and unmarked processes can then do. With
//!    a log, `log_safety.rs` takes the place of the first.
//! 3. `termination.rs` shows that a leader comes to a ballot above all others, and `calm_ballot.rs`
//!    that this ballot decides.
//!
//! [`verify`] checks a certificate by running the handlers again, with code of its own.

mod alarm;
mod arithmetic;
mod calm_ballot;
pub mod certificate;
mod chains;
mod classes;
mod division;
mod duties;
mod effort;
mod executions;
mod handlers;
mod lists;
mod log_alarms;
mod log_classes;
mod log_questions;
mod log_safety;
mod merging;
mod open_world;
mod prover;
mod rules;
mod safety;
mod termination;
mod verify;
mod words;
mod worlds;

use quorate_threshold::voting::machine::Few;

pub use self::prover::{Obstacle, Proof, Prover, is_covered};
pub use self::verify::{verify, verify_until};
