//! Proves that a threshold automaton meets its requirements for every n and f (decision 0048).
//!
//! - [`Prover`] turns a [`Theorem`] into formulas of linear integer arithmetic, and refutes them.
//! - [`verify`] builds the formulas anew and checks the refutations. It shares only the types of
//!   [`certificate`] with the prover, which calls it on every proof.
//! - [`find_run`] searches one size for a violation, counting processes instead of naming them.
//! - [`Proof::lemmas`] states a proof in sentences.
//! - [`marked`] proves a protocol with ballots, which has no such automaton (decision 0079).
//!
//! A proof that fails is no violation: the method is sound, but not complete.

mod analysis;
pub mod certificate;
mod explain;
pub mod marked;
mod search;
mod verify;
mod witness;

pub use quorate_threshold::theorem::{FaultKind, Lemma, Resilience, Sizes, Theorem};
pub use search::{Proof, Prover, Stopped, is_covered};
pub use verify::verify;
pub use witness::{Witness, WitnessRound, WitnessSearch, find_run};
