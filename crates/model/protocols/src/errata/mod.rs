//! The errata: errors in agreement protocols that were published, as data.
//!
//! An [`Erratum`] has one or more [`Case`]s. A case is a question that breaks the protocol as it
//! was published and finds nothing in the repaired one. Most published forms are mutants of a
//! protocol of the catalogue, and the museum has their questions; a case only names the mutant.
//!
//! Each family of protocols has a file with its entries.

mod case;
mod multicast;
mod paxos;
mod quorums;
mod raft;
mod replication;
mod rounds;

pub use case::{Case, Form, Question, Runs};

/// An error in a published protocol.
#[derive(Clone, Copy, Debug)]
pub struct Erratum {
    /// The word for the command line.
    pub name: &'static str,
    /// The protocol, for people.
    pub title: &'static str,
    /// The year of the publication.
    pub year: u16,
    /// The rules as they were published: those that matter here.
    pub published: &'static str,
    /// The mistake in them, and what it leads to.
    pub flaw: &'static str,
    /// The rule that repairs it.
    pub repair: &'static str,
    /// Who found it, when, and how.
    pub found: &'static str,
    /// What is uncertain, and how the run differs from that of the source; empty if nothing is to
    /// be said.
    pub note: &'static str,
    /// Publications, with the section or the issue.
    pub sources: &'static [&'static str],
    /// The questions that show it; the first is shown if none is chosen.
    pub cases: &'static [Case],
}

/// The entries by family.
const FAMILIES: &[&[Erratum]] = &[
    raft::ERRATA,
    replication::ERRATA,
    rounds::ERRATA,
    paxos::ERRATA,
    quorums::ERRATA,
    multicast::ERRATA,
];

/// All entries, by family.
pub fn errata() -> impl Iterator<Item = &'static Erratum> + Clone {
    FAMILIES.iter().copied().flatten()
}
