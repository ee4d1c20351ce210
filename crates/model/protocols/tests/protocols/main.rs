//! Tests the protocols against their declared properties: costs, correctness claims on both sides
//! of each resilience bound, and the examples that the literature works out by hand.
#![allow(missing_docs)]

mod claims;
mod lockstep_engine;
mod monitor_outputs;
mod textbook_examples;
