//! Gives times to the steps of a path of the zone graph, by solving its difference constraints.

use crate::network::model::zone::{Bound, Dbm};
use crate::network::question::run::STEP_TICKS;

/// The time between two simultaneous steps, which puts them in order.
const TIE_TICKS: u64 = 4;

/// The constraints on the times of a run. Steps count from 1, and the boots are step 0.
#[derive(Default)]
pub(super) struct StepTimes {
    /// Each says that the time of one step minus that of another is at most so many ticks.
    required: Vec<(usize, usize, i64)>,
    /// The same before GST, where they are kept if that is possible.
    wished: Vec<(usize, usize, i64)>,
    /// The step from which the network is timely.
    pub(super) gst: Option<usize>,
}

impl StepTimes {
    /// Notes that what began in step `since` lasts until step `now`, and at most `ticks`.
    pub(super) fn lasts(&mut self, since: usize, now: usize, ticks: i64) {
        self.required.extend(self.gst.map(|gst| (now, since.max(gst), ticks)));
    }

    /// Notes that a message that was sent in step `since` arrives in step `now`, after at least
    /// `ticks`.
    pub(super) fn arrives(&mut self, since: usize, now: usize, ticks: i64) {
        self.required.push((since, now, -ticks));
    }

    /// Notes that a timer of `ticks` that was set in step `since` fires in step `now`.
    pub(super) fn fires(&mut self, since: usize, now: usize, ticks: i64) {
        let is_timely = self.gst.is_some_and(|gst| gst <= since);
        let list = if is_timely { &mut self.required } else { &mut self.wished };
        list.extend([(since, now, -ticks), (now, since, ticks)]);
    }

    /// Returns the time of each step: the earliest, and a millisecond apart where they can be. The
    /// simulator checks the result.
    pub(super) fn solve(&self, steps: usize) -> Vec<u64> {
        let apart = |ticks: u64| (0..steps).map(move |at| (at, at + 1, -(ticks as i64)));
        let given = apart(0).chain(self.required.iter().chain(&self.wished).copied());
        let mut dbm = Dbm::free(steps + 1);
        for (i, j, max) in
            given.chain([TIE_TICKS, STEP_TICKS / 10, STEP_TICKS].into_iter().flat_map(apart))
        {
            dbm.constrain(i, j, Bound::at_most(max));
        }
        let mut time = 0;
        Vec::from_iter((1..=steps).map(|at| {
            time = dbm.bound(0, at).ticks().unsigned_abs().max(time + TIE_TICKS);
            time
        }))
    }
}
