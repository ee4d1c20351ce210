//! Tests the engines on protocols that nobody wrote by hand (`docs/verification.md`).
//!
//! - [`model`] is a reference checker, straight from `docs/model.md`. It uses no engine.
//! - [`generator`] makes a small random protocol and a question from a seed.
//! - [`differential`] asks the reference and the engines the same question, and compares.

pub mod differential;
pub mod generator;
pub mod model;
