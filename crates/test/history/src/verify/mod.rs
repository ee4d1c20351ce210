//! The verifiers: no verdict is given before one of them has checked it.
//!
//! A checker searches, and a verifier only replays what it has found against the definitions of
//! docs/histories.md (McConnell, Mehlhorn, Näher and Schweitzer, "Certifying algorithms", 2011).
//! They share the history as it was read, and no logic. The verifiers of transactions are in
//! `transactions/verify`.

mod objects;
mod orders;

pub(crate) use orders::{causal_view, is_refuted, linearization, sequence, times};
