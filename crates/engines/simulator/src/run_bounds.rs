//! Applies the bounds of a model-checking search to a random run, which ends before it exceeds one.

use crate::run_outcome::RunOutcome;

/// Upper bounds on the timeouts, faults and rounds of a simulated run. `None` means unbounded.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct RunBounds {
    /// The maximum number of timers that may fire at non-Byzantine processes in a run; `None` for
    /// no bound.
    pub timeouts: Option<u32>,
    /// The maximum number of crashes in a run.
    pub crashes: u32,
    /// The maximum number of restarts in a run.
    pub restarts: u32,
    /// The maximum number of processes that crash and never restart. It is enforced only by
    /// allowing at most `faulty + restarts` crashes.
    pub faulty: u32,
    /// The maximum number of messages from Byzantine processes that non-Byzantine ones receive in a
    /// run; `None` for no bound.
    pub lies: Option<u32>,
    /// The highest protocol round that a process may enter; `None` for no bound.
    pub round: Option<u32>,
    /// The maximum number of messages that a run may lose, whatever the cause; `None` for no bound.
    pub losses: Option<u64>,
    /// Whether messages may be duplicated.
    pub duplicates: bool,
}

/// The timeouts, Byzantine messages, highest round and duplication of a run so far, to compare with
/// its bounds.
#[derive(Clone, Copy, Default, Debug)]
pub(crate) struct BoundedEventCounts {
    pub(crate) timeouts: u32,
    pub(crate) lies: u32,
    pub(crate) round: u32,
    pub(crate) duplicates: bool,
}

impl RunBounds {
    /// Returns true if a run has had more timeouts, Byzantine messages, rounds, losses, duplicates,
    /// crashes or restarts than these bounds allow.
    pub(crate) fn are_exceeded(&self, used: BoundedEventCounts, outcome: &RunOutcome) -> bool {
        let RunOutcome { crashes, restarts, lost, .. } = *outcome;
        let over = |count: u32, most: Option<u32>| most.is_some_and(|most| count > most);
        over(used.timeouts, self.timeouts)
            || over(used.lies, self.lies)
            || over(used.round, self.round)
            || self.losses.is_some_and(|most| lost > most)
            || used.duplicates && !self.duplicates
            || crashes > self.crashes.min(self.faulty + self.restarts)
            || restarts > self.restarts
    }
}
