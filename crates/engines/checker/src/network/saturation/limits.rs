//! The bounds on the faults of a run, and on the work of a search.
//!
//! Four kinds of event can be bounded: timeouts, restarts, lies and retries. The [`Cost`] of a step
//! says which of them it uses, and the [`Budget`] of a state says how many of each are left.
//! [`Work`] is unrelated to both: it limits how long a search goes on, and selects no runs.

use std::ops::{BitOr, BitOrAssign};
use std::time::Instant;

use super::{Question, Result};
use crate::network::question::scope::{ANY, SearchScope};
use crate::{SearchProgress, StopReason};

/// The number of the kinds of bounded event.
const KINDS: usize = 4;

/// A set of kinds of bounded event. Bit k stands for the kind that entry k of a [`Budget`] counts.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Debug)]
pub(super) struct Cost(u8);

impl Cost {
    pub(super) const FREE: Self = Self(0);
    pub(super) const TIMEOUT: Self = Self(1);
    /// A crash, with the restart that follows it.
    pub(super) const RESTART: Self = Self(2);
    /// A message that a traitor makes up.
    pub(super) const LIE: Self = Self(4);
    /// A request that is made again, although a part of it was stored before a crash.
    pub(super) const RETRY: Self = Self(8);

    /// Returns true if this set has every kind of `subset`.
    pub(super) fn contains(self, subset: Self) -> bool {
        subset.without(self) == Self::FREE
    }

    pub(super) fn without(self, removed: Self) -> Self {
        Self(self.0 & !removed.0)
    }
}

impl BitOr for Cost {
    type Output = Self;

    fn bitor(self, added: Self) -> Self {
        Self(self.0 | added.0)
    }
}

impl BitOrAssign for Cost {
    fn bitor_assign(&mut self, added: Self) {
        self.0 |= added.0;
    }
}

/// How many events of each kind of [`Cost`] are left.
#[derive(Clone, Copy)]
pub(super) struct Budget([u16; KINDS]);

impl Budget {
    /// The entry for a kind of which a run may have any number. No edge costs such a kind, so this
    /// entry is never counted down.
    const UNBOUNDED: u16 = u16::MAX;

    /// Returns the budget with which each run of a scope begins.
    pub(super) fn of(scope: &SearchScope) -> Self {
        let timeouts = scope.timeouts_max.map_or(Self::UNBOUNDED, u16::from);
        let lies = scope.lies.unwrap_or(Self::UNBOUNDED);

        // A crash and its restart are one step, so the smaller of the two bounds counts.
        match scope.restarts.min(scope.crashes) {
            ANY => {
                let retries = scope.retries.map_or(Self::UNBOUNDED, u16::from);
                Self([timeouts, Self::UNBOUNDED, lies, retries])
            }
            // Each retry needs a restart, so a bound on restarts is also one on retries.
            restarts => Self([timeouts, restarts.into(), lies, Self::UNBOUNDED]),
        }
    }

    /// Returns the kinds of which at least one event is left.
    pub(super) fn affordable(self) -> Cost {
        self.kinds_where(|left| left > 0)
    }

    /// Returns the kinds of which a run may have any number.
    pub(super) fn unbounded(self) -> Cost {
        self.kinds_where(|left| left == Self::UNBOUNDED)
    }

    fn kinds_where(self, is_selected: impl Fn(u16) -> bool) -> Cost {
        let mut kinds = Cost::FREE;
        for (kind, left) in self.0.into_iter().enumerate() {
            if is_selected(left) {
                kinds |= Cost(1 << kind);
            }
        }
        kinds
    }

    /// Returns what is left after one event of each kind in `cost`, which must be affordable.
    pub(super) fn pay(mut self, cost: Cost) -> Self {
        for (kind, left) in self.0.iter_mut().enumerate() {
            if cost.contains(Cost(1 << kind)) {
                debug_assert!(*left > 0, "only an affordable step is taken");
                *left -= 1;
            }
        }
        self
    }

    /// Returns true if this budget has at least as much of every kind as `smaller`.
    pub(super) fn contains(self, smaller: Self) -> bool {
        (0..KINDS).all(|kind| self.0[kind] >= smaller.0[kind])
    }
}

/// Counts work, so that a search stops at the same point on any machine. The unit is the time to
/// follow one known local step.
#[derive(Clone)]
pub(super) struct Work<'q> {
    /// The work so far. Code that cannot stop adds to it directly, and the next call of
    /// [`Work::check`] takes that into account.
    pub(super) done: u64,
    /// The search stops soon after `done` has exceeded this.
    pub(super) max: u64,
    /// The value of `done` at which the limits are looked at next.
    next_poll: u64,
    deadline: Option<Instant>,
    pub(super) progress: &'q SearchProgress,
}

impl<'q> Work<'q> {
    /// The work of running a handler or a monitor.
    pub(super) const CALL: u64 = 200;
    /// The work of building a state or a closure, and of looking it up.
    pub(super) const STATE: u64 = 30;
    /// The work between two looks at the limits. Reading the clock at every step would be slow.
    const POLL_INTERVAL: u64 = 10_000;
    /// The least work for the other requirements after a violation.
    const AFTER_VIOLATION: u64 = 10_000_000;

    pub(super) fn new(question: &Question<'_>, progress: &'q SearchProgress) -> Self {
        Self {
            done: 0,
            max: question.budget.steps_max.unwrap_or(u64::MAX),
            next_poll: 0,
            deadline: question.budget.deadline,
            progress,
        }
    }

    /// Counts some work. Fails if the search must stop, in which case it proves nothing.
    #[inline]
    pub(super) fn spend(&mut self, amount: u64) -> Result<()> {
        self.done += amount;
        self.check()
    }

    /// Fails if the search must stop, in view of the work that has been counted.
    #[inline]
    pub(super) fn check(&mut self) -> Result<()> {
        if self.done < self.next_poll {
            return Ok(());
        }

        self.next_poll = self.done + Self::POLL_INTERVAL;
        self.poll()?;
        if self.done > self.max {
            return Err(StopReason::Time);
        }
        Ok(())
    }

    /// Fails if time or memory is spent, or the user has interrupted. The limit on work is ignored.
    pub(super) fn poll(&self) -> Result<()> {
        match self.progress.stop_reason(self.deadline) {
            Some(reason) => Err(reason),
            None => Ok(()),
        }
    }

    /// Lowers the limit, so that a known violation is reported soon. What is left is a quarter of
    /// the work so far, or [`Work::AFTER_VIOLATION`] if that is more.
    pub(super) fn end_soon(&mut self) {
        let further_work = Self::AFTER_VIOLATION.max(self.done / 4);
        self.max = self.max.min(self.done + further_work);
    }
}
