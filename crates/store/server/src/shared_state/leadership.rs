//! Logs and counts the changes of term and leader that a member observes.

use quorate_kernel::Process;

/// Counts of the elections that a member has observed in this incarnation.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct LeadershipCounts {
    /// The number of new terms observed, including those whose election failed.
    pub terms: u64,
    /// The number of times that a leader became known.
    pub leaders: u64,
    /// The number of times that the known leader was lost, which may mean that there was no quorum.
    pub lost: u64,
}

/// The last observed term and leader, with counts of their changes.
#[derive(Debug)]
pub(crate) struct LeadershipTracker {
    me: Process,
    pub(crate) term: u64,
    pub(crate) leader: Option<Process>,
    counts: LeadershipCounts,
}

impl LeadershipTracker {
    pub(crate) fn new(me: Process) -> Self {
        Self { me, term: 0, leader: None, counts: LeadershipCounts::default() }
    }

    pub(crate) fn counts(&self) -> LeadershipCounts {
        self.counts
    }

    /// Records whether a quorum is up, for a protocol without a lasting leader.
    pub(crate) fn observe_quorum(&mut self, is_up: bool) {
        match (std::mem::replace(&mut self.leader, is_up.then_some(self.me)), is_up) {
            (None, true) => {
                self.counts.leaders += 1;
                tracing::info!("ready: a quorum of the members is up");
            }
            (Some(_), false) => {
                self.counts.lost += 1;
                tracing::warn!("{} hears from no quorum of the members", self.me);
            }
            _ => {}
        }
    }

    /// Records the term and leader after a commit, and logs any change.
    pub(crate) fn observe(&mut self, term: u64, leader: Option<Process>) {
        if (term, leader) == (self.term, self.leader) {
            return;
        }
        let (me, before) = (self.me, self.leader);
        if term != self.term {
            self.counts.terms += 1;
        }
        match leader {
            Some(leader) if self.counts.leaders == 0 => {
                tracing::info!("ready: {leader} leads in term {term}, and a quorum follows it");
            }
            Some(leader) if before.is_none() => {
                tracing::info!("there is a quorum again: {leader} leads in term {term}");
            }
            Some(leader) => tracing::info!("{leader} leads in term {term}"),
            None if before.is_some() => {
                self.counts.lost += 1;
                tracing::warn!("{me} knows of no leader in term {term}: there may be no quorum");
            }
            None => tracing::info!("an election: {me} is in term {term}, and nobody leads yet"),
        }
        self.counts.leaders += u64::from(leader.is_some());
        (self.term, self.leader) = (term, leader);
    }
}

#[cfg(test)]
mod tests {
    use crate::shared_state::leadership::*;

    #[test]
    fn terms_leaders_and_lost_quorums_are_counted() {
        let mut tracker = LeadershipTracker::new(Process(0));
        let leader = |number| Some(Process(number));
        for (term, leads) in [
            (0, None),
            (1, None),
            (1, leader(1)),
            (1, leader(1)),
            (1, None),
            (2, None),
            (3, leader(0)),
        ] {
            tracker.observe(term, leads);
        }
        assert_eq!(tracker.counts(), LeadershipCounts { terms: 3, leaders: 2, lost: 1 });
    }
}
