//! Independent verifiers for verdicts on transactions. They share only the transaction table with
//! the checker.

mod commit_order;
mod cycle;
mod exhaustive;

pub(super) use commit_order::verify_certificate;
pub(super) use cycle::verify_anomaly;
pub(super) use exhaustive::{CommitOrderSearchOutcome, try_every_order};
