//! Runs without end: fair cycles, and runs that stay undecided.

mod chase;
mod components;
pub(crate) mod endless;
mod fair;
mod graph;
mod rounds;
pub(crate) mod valence;
