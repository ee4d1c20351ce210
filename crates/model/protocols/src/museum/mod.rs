//! The museum: what can be wrong with each protocol on purpose, and where that shows.
//!
//! A `Piece` is a flaw: one that the protocol lists beside its rules, or a rule left out. An
//! [`Exhibit`] is where a piece is shown: a [`Room`], which is a question that a command can ask,
//! and what comes of it there. Without the flaw, the same question finds nothing: the suite shows
//! both, for every exhibit.

mod commitment;
mod composed;
mod consensus;
mod exhibit;
mod layered;
mod log;
mod multi_paxos;
mod multicast;
mod raft_core;
mod replication;
mod rounds;
mod views;

pub use exhibit::{Exhibit, Figure, Hall, Happening, Room, Shows, Way};

/// The halls, one for each protocol.
const HALLS: &[&[Hall]] = &[
    rounds::HALLS,
    composed::HALLS,
    consensus::HALLS,
    views::HALLS,
    multi_paxos::HALLS,
    log::HALLS,
    raft_core::HALLS,
    replication::HALLS,
    multicast::HALLS,
    commitment::HALLS,
    layered::HALLS,
];

/// The hall of a protocol; an empty one if it has none.
pub fn hall(name: &str) -> Hall {
    let none = Hall { protocol: "", rooms: &[], exhibits: &[] };
    HALLS.iter().copied().flatten().find(|hall| hall.protocol == name).copied().unwrap_or(none)
}

/// The questions that show the pieces of a protocol.
pub fn exhibits(name: &str) -> &'static [Exhibit] {
    hall(name).exhibits
}
