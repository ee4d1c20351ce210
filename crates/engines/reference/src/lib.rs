//! Differential testing of the model checker and the simulator against a naive reference checker,
//! on randomly generated protocols (`docs/explanation/verification.md`).
//!
//! - [`model`] is the reference checker, a direct transcription of `docs/reference/fault-model.md`.
//!   It uses none of the engines under test.
//! - [`generator`] derives a small random protocol, with a system model and bounds, from a seed.
//! - [`differential`] gives the reference and the engines the same question, and compares their
//!   verdicts.
//!
//! ```
//! let totals = quorate_reference::differential::compare(0..5, 1);
//! assert!(totals.disagreements.is_empty());
//! ```

pub mod differential;
pub mod generator;
pub mod model;
