//! The leaders that a process sees: told in its log, and counted.

use quorate_kernel::Process;

/// Counts of elections in this life of a process, as far as it knows.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct LeadershipCounts {
    /// Terms that began: each election has one, and one that nobody wins has one too.
    pub terms: u64,
    /// Leaders of whom it heard, each in its term.
    pub leaders: u64,
    /// Times that no leader was known any more: none that a quorum follows.
    pub lost: u64,
}

/// The leader that is known, and its term.
#[derive(Debug)]
pub(crate) struct Leadership {
    me: Process,
    term: u64,
    leader: Option<Process>,
    counts: LeadershipCounts,
}

impl Leadership {
    pub(crate) fn new(me: Process) -> Self {
        Self { me, term: 0, leader: None, counts: LeadershipCounts::default() }
    }

    pub(crate) fn counts(&self) -> LeadershipCounts {
        self.counts
    }

    /// After a commit it is so; whatever is new is told.
    pub(crate) fn sees(&mut self, term: u64, leader: Option<Process>) {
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
    use crate::shared::leadership::*;

    #[test]
    fn terms_leaders_and_lost_quorums_are_counted() {
        let mut seen = Leadership::new(Process(0));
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
            seen.sees(term, leads);
        }
        assert_eq!(seen.counts(), LeadershipCounts { terms: 3, leaders: 2, lost: 1 });
    }
}
