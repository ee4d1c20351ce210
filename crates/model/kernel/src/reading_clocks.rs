//! The methods by which a handler reads its clock, and waits for an instant.

use core::panic::Location;

use crate::{ClockReading, Context, Instant, Protocol};

impl<P: Protocol> Context<'_, P> {
    /// Reads the clock of this process. It goes on through a crash, and runs backwards only if a
    /// restart [sets it back](crate::Clocks::jump).
    ///
    /// # Panics
    /// If the protocol's [description](crate::Description::clocks) does not say that it has clocks.
    #[track_caller]
    pub fn now(&mut self) -> Instant {
        let caller = Location::caller();
        let is_after_send = self.effects.sends.iter().any(|(to, _)| *to != self.me);
        let is_after_output = !self.effects.outputs.is_empty();
        self.read_clock(ClockReading {
            file: caller.file(),
            line: caller.line(),
            is_after_send,
            is_after_output,
        })
    }

    /// Does what [`Context::now`] does, for an interpreter, which knows the place itself.
    #[doc(hidden)]
    pub fn read_clock(&mut self, reading: ClockReading) -> Instant {
        self.randomness.read_clock(reading).expect(UNDECLARED)
    }

    /// Sets `timer` to fire when the clock of this process shows `deadline`, or at once if it has
    /// passed that. A running timer with this id is restarted.
    ///
    /// # Panics
    /// As [`Context::now`] does.
    pub fn set_timer_at(&mut self, timer: P::Timer, deadline: Instant) {
        let ticks = self.ticks_until(deadline);
        self.set_timer(timer, ticks);
    }

    /// Returns the duration for [`Context::set_timer_at`].
    #[doc(hidden)]
    pub fn ticks_until(&mut self, deadline: Instant) -> u64 {
        self.randomness.ticks_until(deadline).expect(UNDECLARED)
    }
}

const UNDECLARED: &str =
    "this protocol uses its clock, so its Description must have `clocks: Some(Clocks::default())`";
