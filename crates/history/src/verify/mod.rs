//! The verifiers: no verdict is given before one of them has checked it.
//!
//! A checker searches, and a verifier only replays what it has found against the definitions of
//! docs/histories.md (McConnell, Mehlhorn, Näher and Schweitzer, "Certifying algorithms", 2011).
//! They share the history as it was read, and no logic.

mod commits;
mod cycle;
mod exhaustive;
mod objects;
mod orders;

pub(crate) use commits::certificate;
pub(crate) use cycle::anomaly;
pub(crate) use exhaustive::{Exhausted, every_order};
pub(crate) use orders::{causal_view, is_refuted, linearization, sequence, times};
