//! The ballot in which a run begins.

use core::fmt::{self, Debug};

use quorate_kernel::engine::epoch_of;
use quorate_kernel::{Ballot, Epoch, FirstBallot, Process};

/// The source of the term or the ballot of a [first leader](super::VotingHandlers::first_storage).
/// It gives only one of the two, because a proof does not tell them apart.
pub struct First(Source);

enum Source {
    Run(FirstBallot, Process),
    Proof(Ballot),
}

/// The text must not tell a handler whether it runs in a proof.
impl Debug for First {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.debug_struct("First").finish_non_exhaustive()
    }
}

impl First {
    pub(super) fn in_run(first: FirstBallot, leader: Process) -> Self {
        Self(Source::Run(first, leader))
    }

    pub(super) fn in_proof(ballot: Ballot) -> Self {
        Self(Source::Proof(ballot))
    }

    /// Returns the first epoch.
    pub fn epoch(self) -> Epoch {
        match self.0 {
            Source::Run(first, _) => first.epoch(),
            Source::Proof(ballot) => epoch_of(ballot),
        }
    }

    /// Returns the first ballot of the leader.
    pub fn ballot(self) -> Ballot {
        match self.0 {
            Source::Run(first, leader) => first.of(leader),
            Source::Proof(ballot) => ballot,
        }
    }
}
