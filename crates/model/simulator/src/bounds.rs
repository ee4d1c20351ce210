//! The bounds of a search, applied to a random run: the run ends before it exceeds one.

use crate::outcome::Outcome;

/// The most that may happen in a run. `None` is no bound.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Bounds {
    /// The number of timers that fire.
    pub timeouts: Option<u32>,
    /// The number of crashes.
    pub crashes: u32,
    /// The number of restarts.
    pub restarts: u32,
    /// The number of processes that stay down for good.
    pub faulty: u32,
    /// The number of messages from traitors that others receive.
    pub lies: Option<u32>,
    /// The last round that a process may enter.
    pub round: Option<u32>,
    /// The number of messages that are lost, whatever the cause.
    pub losses: Option<u64>,
    /// True if a message may arrive more than once.
    pub repeats: bool,
}

/// What a run has used so far of each bound.
#[derive(Clone, Copy, Default, Debug)]
pub(crate) struct Used {
    pub(crate) timeouts: u32,
    pub(crate) lies: u32,
    pub(crate) round: u32,
    pub(crate) repeats: bool,
}

impl Bounds {
    /// True if a run has exceeded a bound.
    pub(crate) fn are_exceeded(&self, used: Used, outcome: &Outcome) -> bool {
        let Outcome { crashes, restarts, lost, .. } = *outcome;
        let over = |count: u32, most: Option<u32>| most.is_some_and(|most| count > most);
        over(used.timeouts, self.timeouts)
            || over(used.lies, self.lies)
            || over(used.round, self.round)
            || self.losses.is_some_and(|most| lost > most)
            || used.repeats && !self.repeats
            || crashes > self.crashes.min(self.faulty + self.restarts)
            || restarts > self.restarts
    }
}
