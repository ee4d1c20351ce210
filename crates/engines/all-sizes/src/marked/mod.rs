//! Proves consensus for all sizes and all ballots, by marking the first quorum (decision 0079).

pub mod certificate;
mod verify;

pub use verify::verify;
