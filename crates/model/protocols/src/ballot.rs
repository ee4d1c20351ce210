//! Ballot numbers and majority quorums, shared by the protocols of the Paxos family.

use core::fmt;

use quorate_kernel::{Data, Group, Notation, Process, Round, Term};
use quorate_threshold::{QuorumSize, quorum_size};

/// A Paxos ballot number: a round paired with its proposer, so that no two proposers use the same
/// ballot. The default is smaller than every ballot in use.
#[derive(Clone, Copy, Default, Data)]
#[data(notation)]
pub struct Ballot {
    /// The ballot's round number, from 1, which is compared before the proposer's id.
    pub round: Round,
    /// The proposer that owns the ballot.
    pub proposer: Process,
}

impl Notation for Ballot {
    fn notation(&self) -> Term {
        match self.round.0 {
            0 => Term::words("none"),
            round => Term::phrase("{}.{}", &[&round, &self.proposer.0]),
        }
    }

    fn read(text: &str) -> Option<Self> {
        if text == "none" {
            return Some(Self::default());
        }
        let (round, proposer) = text.split_once('.')?;
        Some(Self { round: Round(round.parse().ok()?), proposer: Process(proposer.parse().ok()?) })
    }
}

impl fmt::Display for Ballot {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(self, out)
    }
}

/// The size of a majority quorum.
pub(crate) const MAJORITY: QuorumSize = |n, _| n / 2 + 1;

/// Returns the size of a majority quorum in one group.
#[inline]
pub(crate) fn majority(group: Group) -> usize {
    quorum_size(MAJORITY, group)
}
