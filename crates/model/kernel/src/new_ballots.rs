//! How a handler gets a new ballot, in a run and in a proof for any number of ballots.

use crate::{Ballot, Context, EntryUse, Epoch, Footprint, Process, Protocol};

impl<P: Protocol> Context<'_, P> {
    /// Returns a ballot of this process that is larger than `above`. No other process can get it.
    ///
    /// A run takes the next round. A proof for any number of ballots covers every larger one.
    pub fn ballot_above(&mut self, above: Ballot) -> Ballot {
        self.new_ballot(above, Some(self.me)).unwrap_or_else(|| above.next(self.me))
    }

    /// Returns an epoch that is larger than `above`. Other processes can get it too.
    ///
    /// A run takes the next epoch. A proof for any number of ballots covers every larger one.
    pub fn epoch_above(&mut self, above: Epoch) -> Epoch {
        let next = above.number().saturating_add(1);
        Epoch::new(self.new_ballot(above.into(), None).map_or(next, Ballot::round))
    }

    /// Returns the process that leads an epoch, if the processes take turns and `first` leads
    /// epoch 1. A proof for any number of ballots covers every other order of the leaders too.
    pub fn leader_of(&mut self, epoch: Epoch, first: Process) -> Process {
        let n = u32::from(self.group.n);
        let turn = match self.annotations.current_ballot() {
            None => epoch.number().saturating_sub(1) % n,
            Some(current) if Ballot::from(epoch) == current => self.turn_of_current_epoch(),
            Some(_) => self.any_of(n),
        };
        Process(((u32::from(first.0) + turn) % n) as u16)
    }

    /// Returns how many places the leader of a proof's current epoch is behind that of epoch 1.
    ///
    /// All steps of the epoch must agree on that distance. They need not agree on the leader,
    /// because two calls may name different leaders of epoch 1.
    fn turn_of_current_epoch(&mut self) -> u32 {
        if let Some(owner) = self.annotations.footprint().owner {
            return owner.0.into();
        }
        let turn = self.any_of(self.group.n.into());
        let owner = Some(Process(turn as u16));
        self.annotations.extend(Footprint { owner, ..Footprint::default() });
        turn
    }

    /// Notes that the step reads and writes these variables: see [`Footprint`].
    #[doc(hidden)]
    #[inline]
    pub fn touch(&self, reads: u64, writes: u64) {
        self.annotations.extend(Footprint { reads, writes, ..Footprint::default() });
    }

    /// Notes what the step has done with the entries of tables.
    #[doc(hidden)]
    #[inline]
    pub fn touch_entries(&self, entries: EntryUse) {
        self.annotations.extend(Footprint { entries, ..Footprint::default() });
    }

    /// Returns true if the engine reads the [`Footprint`] of this step.
    #[doc(hidden)]
    #[inline]
    pub fn needs_footprint(&self) -> bool {
        self.annotations.needs_footprints()
    }

    /// Returns the ballot that a proof gives to a handler, or `None` in any other run. It is the
    /// current ballot if that is large enough, and otherwise a later one.
    fn new_ballot(&self, above: Ballot, owner: Option<Process>) -> Option<Ballot> {
        self.coverage.inspect(|coverage| coverage.record(crate::CoveragePoint::NewBallot));
        self.annotations.count_drawn_ballot();
        if !self.needs_footprint() {
            return None;
        }

        // The runs with real ballots that guide a proof also tell it which steps draw one.
        let new_ballots = self.annotations.footprint().new_ballots.saturating_add(1);
        let draw = Footprint { new_ballots, ..Footprint::default() };
        self.annotations.extend(draw);

        let current = self.annotations.current_ballot()?;
        let is_above_older = above < current;
        let owner = owner.filter(|_| is_above_older);
        self.annotations.extend(Footprint { is_above_older, owner, ..draw });
        Some(if is_above_older { current } else { above.next(current.proposer) })
    }
}
