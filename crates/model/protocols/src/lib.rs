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
pub mod errata;
pub mod generals;
mod listing;
pub mod log;
pub mod multicast;
pub mod museum;
mod part;
mod pieces;
mod promises;
pub mod reductions;
mod setup;
mod tally;
pub mod theorems;
mod tree;
pub mod two_armies;
pub mod vector;
pub mod views;

pub use ballot::Ballot;
pub use card::{Card, Clause};
pub use catalogue::{HostedVisitor, Visitor, cards, visit, visit_hosted};
pub use listing::{
    Bound, Catalogued, Claim, Cost, Example, Formed, Hosted, Listed, Request, Search, Tail, Weaker,
};
pub use part::Staged;
pub use pieces::{Piece, pieces};
pub use promises::{Terms, is_kept, is_promised, promised};
pub use setup::{Parameter, Setup};
