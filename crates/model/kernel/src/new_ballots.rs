//! How a handler gets a new ballot, in a run and in a proof for any number of ballots.

use crate::{Ballot, Context, Epoch, Footprint, Process, Protocol};

impl<P: Protocol> Context<'_, P> {
    /// Returns a ballot of this process that is larger than `above`. No other process can get it.
    ///
    /// A run takes the next round. A proof for any number of ballots covers every larger one.
    pub fn ballot_above(&mut self, above: Ballot) -> Ballot {
        let next = || Ballot { round: above.round + 1, proposer: self.me };
        self.new_ballot(above, Some(self.me)).unwrap_or_else(next)
    }

    /// Returns an epoch that is larger than `above`. Other processes can get it too.
    ///
    /// A run takes the next epoch. A proof for any number of ballots covers every larger one.
    pub fn epoch_above(&mut self, above: Epoch) -> Epoch {
        Epoch(self.new_ballot(above.into(), None).map_or(above.0.saturating_add(1), Ballot::round))
    }

    /// Returns the process that leads an epoch, if the processes take turns and `first` leads
    /// epoch 1. A proof for any number of ballots covers every other order of the leaders too.
    pub fn leader_of(&mut self, epoch: Epoch, first: Process) -> Process {
        let (n, annotations) = (u32::from(self.group.n), self.annotations);
        let Some(current) = annotations.current_ballot() else {
            return Process(((u32::from(first.0) + epoch.0.saturating_sub(1) % n) % n) as u16);
        };
        let is_current = Ballot::from(epoch) == current;
        let known = annotations.footprint().owner.filter(|_| is_current);
        let leader = known.unwrap_or_else(|| Process(self.any_of(n) as u16));
        annotations
            .extend(Footprint { owner: is_current.then_some(leader), ..Footprint::default() });
        leader
    }

    /// Notes that the step reads and writes these variables: see [`Footprint`].
    #[doc(hidden)]
    #[inline]
    pub fn touch(&self, reads: u64, writes: u64) {
        self.annotations.extend(Footprint { reads, writes, ..Footprint::default() });
    }

    /// Returns the ballot that a proof gives to a handler, or `None` in any other run. It is the
    /// current ballot if that is large enough, and otherwise a later one.
    fn new_ballot(&self, above: Ballot, owner: Option<Process>) -> Option<Ballot> {
        self.coverage.inspect(|coverage| coverage.record(crate::CoveragePoint::NewBallot));
        let current = self.annotations.current_ballot()?;
        let is_above_older = above < current;
        self.annotations.extend(Footprint {
            new_ballots: self.annotations.footprint().new_ballots.saturating_add(1),
            is_above_older,
            owner: owner.filter(|_| is_above_older),
            ..Footprint::default()
        });
        Some(if is_above_older { current } else { Ballot { round: above.round + 1, ..current } })
    }
}
