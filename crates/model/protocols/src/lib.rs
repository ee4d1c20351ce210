//! The protocols, one file each, grouped by the problem that they solve, and the catalogue.
//!
//! A file reads like the page of its paper: problem, source, resilience, what differs and why;
//! then state, messages, and the rules in the paper's order, cited as they fire.
#![no_std]

extern crate alloc;

mod ballot;
mod card;
mod catalogue;
mod chance;
pub mod commitment;
pub mod consensus;
pub mod detector;
pub mod generals;
pub mod log;
pub mod multicast;
mod part;
mod pieces;
mod promises;
pub mod reductions;
mod tally;
pub mod theorems;
mod tree;
pub mod two_armies;
pub mod vector;
pub mod views;

pub use ballot::Ballot;
pub use card::{Card, Clause};
pub use catalogue::{Catalogued, Configure, Each, Visitor, cards, each, visit};
pub use part::Staged;
pub use pieces::Piece;
pub use promises::{Terms, is_kept, is_promised, promised};
