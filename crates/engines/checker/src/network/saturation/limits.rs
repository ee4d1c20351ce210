//! The bounds on the faults of a run, and on the work of a search.

use std::ops::BitOr;
use std::time::Instant;

use quorate_kernel::any::AnyProtocol;

use super::Result;
use crate::network::question::scope::{ANY, NetworkQuestion, SearchScope};
use crate::{SearchProgress, StopReason};

/// A set of the kinds of event that a run has only so many of.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Debug)]
pub(super) struct Cost(u8);

impl Cost {
    pub(super) const FREE: Self = Self(0);
    pub(super) const TIMEOUT: Self = Self(1);
    /// A crash, with the restart that follows it.
    pub(super) const RESTART: Self = Self(2);
    pub(super) const LIE: Self = Self(4);
    /// A request that is made again, although a part of it was stored before a crash.
    pub(super) const RETRY: Self = Self(8);

    pub(super) fn contains(self, other: Self) -> bool {
        other.without(self) == Self::FREE
    }

    pub(super) fn without(self, other: Self) -> Self {
        Self(self.0 & !other.0)
    }
}

impl BitOr for Cost {
    type Output = Self;

    fn bitor(self, other: Self) -> Self {
        Self(self.0 | other.0)
    }
}

/// How many events of each kind of [`Cost`] are left. `u16::MAX` stands for any number.
#[derive(Clone, Copy)]
pub(super) struct Budget([u16; 4]);

impl Budget {
    pub(super) fn of(scope: &SearchScope) -> Self {
        let restarts = Some(scope.restarts.min(scope.crashes)).filter(|it| *it != ANY);
        // A bound on restarts is one on retries.
        let retries = restarts.is_none().then_some(scope.retries).flatten();
        let all = [
            scope.timeouts_max.map(u16::from),
            restarts.map(u16::from),
            scope.lies,
            retries.map(u16::from),
        ];
        Self(all.map(|max| max.unwrap_or(u16::MAX)))
    }

    fn kinds(self, has: impl Fn(u16) -> bool) -> Cost {
        Cost((0..4).map(|at| u8::from(has(self.0[at])) << at).sum())
    }

    pub(super) fn affordable(self) -> Cost {
        self.kinds(|left| left > 0)
    }

    pub(super) fn unbounded(self) -> Cost {
        self.kinds(|left| left == u16::MAX)
    }

    pub(super) fn pay(self, cost: Cost) -> Self {
        Self(std::array::from_fn(|at| self.0[at] - u16::from(cost.0 >> at & 1)))
    }

    pub(super) fn contains(self, other: Self) -> bool {
        (0..4).all(|at| self.0[at] >= other.0[at])
    }
}

/// Counts work, so that a search stops at the same point on any machine. The unit is the time to
/// follow one known local step.
#[derive(Clone)]
pub(super) struct Work<'q> {
    pub(super) done: u64,
    pub(super) max: u64,
    next_poll: u64,
    deadline: Option<Instant>,
    pub(super) progress: &'q SearchProgress,
}

impl<'q> Work<'q> {
    /// The work of running a handler or a monitor.
    pub(super) const CALL: u64 = 200;
    /// The work of building a state or a closure, and of looking it up.
    pub(super) const STATE: u64 = 30;
    const POLL_INTERVAL: u64 = 10_000;
    /// The least work for the other requirements after a violation.
    const AFTER_VIOLATION: u64 = 10_000_000;

    pub(super) fn new(
        question: &NetworkQuestion<'_, AnyProtocol>,
        progress: &'q SearchProgress,
    ) -> Self {
        let (max, deadline) =
            (question.budget.steps_max.unwrap_or(u64::MAX), question.budget.deadline);
        Self { done: 0, max, next_poll: 0, deadline, progress }
    }

    /// Fails if the search must stop.
    #[inline]
    pub(super) fn spend(&mut self, amount: u64) -> Result<()> {
        self.done += amount;
        if self.done < self.next_poll {
            return Ok(());
        }
        self.next_poll = self.done + Self::POLL_INTERVAL;
        self.poll().and(if self.done > self.max { Err(StopReason::Time) } else { Ok(()) })
    }

    /// Fails if time or memory is spent, or the user has interrupted.
    pub(super) fn poll(&self) -> Result<()> {
        self.progress.stop_reason(self.deadline).map_or(Ok(()), Err)
    }

    /// Leaves a quarter of the work so far.
    pub(super) fn end_soon(&mut self) {
        self.max = self.max.min(self.done + Self::AFTER_VIOLATION.max(self.done / 4));
    }
}
