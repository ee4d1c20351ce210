//! The one unit in which all engines count their work (decision 0062).
//!
//! A *job* is one search or one batch of runs. The *saturated* search treats every message that was
//! ever sent as deliverable for ever. A step is *known* if its result is remembered, so that no
//! handler runs. A *guided* search steers random runs by coverage.

use std::time::Duration;

use derive_more::{Add, AddAssign, Sum};

/// An amount of work. The unit is the time that the saturated search takes to follow one known
/// local step, which is about 17 ns.
///
/// Work is counted and not timed. So a job ends at the same point on any machine.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default, Add, AddAssign, Sum)]
pub struct Work(pub(crate) u64);

impl Work {
    pub(crate) const ZERO: Self = Self(0);
    /// The work that one core of a usual machine does in about a second.
    pub(crate) const SECOND: Self = Self(60_000_000);
    /// The work of a breadth-first search for one new state on a network.
    pub(crate) const STATE: Self = Self(120);
    /// The work of one event in the simulator.
    pub(crate) const EVENT: Self = Self(40);
    /// The work of one transition in the search for fair cycles.
    pub(crate) const TRANSITION: Self = Self(20);
    /// The work of one known step in a guided search, or of one step in synchronous rounds.
    pub(crate) const STEP: Self = Self(10);

    /// Returns the work that a usual machine does in this many seconds.
    pub(crate) const fn seconds(seconds: f64) -> Self {
        Self((seconds * Self::SECOND.0 as f64) as u64)
    }

    /// Returns the work that a plain check gives to one kind of proof within a budget: about a
    /// third of it, and for ten seconds as much as without a budget.
    pub(crate) fn of_proofs_within(budget: Duration) -> Self {
        let seconds = budget.as_secs_f64().min(1e6);
        Self::seconds((0.4 * seconds).min(1.0 + 0.3 * seconds))
    }

    /// Returns the number of seconds that one core of a usual machine takes for this work.
    pub fn as_seconds(self) -> f64 {
        self.0 as f64 / Self::SECOND.0 as f64
    }

    pub(crate) const fn times(self, count: u64) -> Self {
        Self(self.0.saturating_mul(count))
    }

    pub(crate) const fn divided_by(self, parts: u64) -> Self {
        Self(self.0 / parts)
    }

    /// Returns what is left of this work after `spent`, which may be nothing.
    pub(crate) const fn without(self, spent: Self) -> Self {
        Self(self.0.saturating_sub(spent.0))
    }

    /// Returns how many times the work `each` fits into this one.
    pub(crate) const fn count_of(self, each: Self) -> u64 {
        self.0 / each.0
    }
}
