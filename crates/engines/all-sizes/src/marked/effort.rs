//! Why a proof ends without a result, and the count of its work.

use std::cell::Cell;

/// Why a step of the proof has no result.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum Interruption {
    /// The work or the time is used up.
    Budget,
    /// The method does not apply to the handlers. The text says why, and what to write instead.
    Refused(String),
    /// The division into parts has changed, so the lists must begin again.
    NewParts,
    /// The message of a step has got its first home, where the step must be run instead.
    NewHome,
}

pub(super) type Result<T> = std::result::Result<T, Interruption>;

/// Counts work, in units of about a microsecond.
pub(super) struct Effort<'a> {
    pub(super) done: Cell<u64>,
    /// The work after which the current attempt is given up, although the proof may go on.
    pub(super) limit: Cell<u64>,
    must_stop: &'a dyn Fn(u64) -> bool,
}

impl<'a> Effort<'a> {
    /// The work between two calls of `must_stop`, which may read a clock.
    const INTERVAL: u64 = 1 << 12;

    pub(super) fn new(must_stop: &'a dyn Fn(u64) -> bool) -> Self {
        Self { done: Cell::new(0), limit: Cell::new(u64::MAX), must_stop }
    }

    /// Counts some work, and fails if that was too much.
    pub(super) fn spend(&self, work: u64) -> Result<()> {
        let before = self.done.get();
        let done = before + work;
        self.done.set(done);

        let is_due = before / Self::INTERVAL != done / Self::INTERVAL;
        if is_due && (done > self.limit.get() || (self.must_stop)(done)) {
            return Err(Interruption::Budget);
        }
        Ok(())
    }
}
