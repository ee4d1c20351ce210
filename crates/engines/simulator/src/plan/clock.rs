//! The clock of one process, and the steps of a run whose times a search has chosen.

use quorate_kernel::Process;

use crate::plan::MessageId;
use crate::semantics::MidStepCrash;

/// The true time until which a last rate is kept, in ticks. No run is that long.
const HORIZON: u64 = 1 << 40;

/// What the clock of a process shows, as a function of true time. Both are in ticks.
///
/// It is given by some points, between which it is linear. Before the first point and after the
/// last, it has the rate of true time. Without any point, it shows true time.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Clock {
    /// True times and readings. The times never decrease. A reading decreases only where the clock
    /// is set back, which takes no time.
    points: Vec<(u64, i64)>,
}

impl Clock {
    /// Creates the clock through these points, or returns `None` if it would run backwards.
    pub fn through(points: Vec<(u64, i64)>) -> Option<Self> {
        let is_monotone = points.is_sorted_by(|a, b| a.0 == b.0 || a.0 < b.0 && a.1 <= b.1);
        is_monotone.then_some(Self { points })
    }

    /// Creates a clock that shows `offset` at time 0. Each change has a time, and the parts per
    /// million by which the clock is fast from then on. The changes are sorted by time.
    pub fn with_rates(offset: i64, changes: &[(u64, i32)]) -> Self {
        let mut points = vec![(0, offset)];
        let mut ppm = 0;
        for &(at, next_ppm) in changes.iter().chain(&[(HORIZON, 0)]) {
            let (since, shown) = points[points.len() - 1];
            let passed = i128::from(at.saturating_sub(since));
            let advance = passed * (1_000_000 + i128::from(ppm)).max(1) / 1_000_000;
            points.push((at.max(since), shown.saturating_add(advance as i64)));
            ppm = next_ppm;
        }
        Self { points }
    }

    /// Returns the points that determine the clock.
    pub fn points(&self) -> &[(u64, i64)] {
        &self.points
    }

    /// Returns what the clock shows at a true time, rounded down.
    pub fn reading(&self, at: u64) -> i64 {
        let next = self.points.partition_point(|(time, _)| *time <= at);
        let previous = self.points.get(next.saturating_sub(1)).copied().unwrap_or_default();
        let passed = i128::from(at) - i128::from(previous.0);

        let advance = match self.points.get(next).filter(|_| next > 0) {
            Some((time, shown)) => {
                let rise = i128::from(*shown) - i128::from(previous.1);
                passed.saturating_mul(rise) / i128::from(time - previous.0)
            }
            None => passed,
        };
        (i128::from(previous.1) + advance).clamp(i64::MIN.into(), i64::MAX.into()) as i64
    }

    /// Returns by how many ticks the clock is set back at a true time.
    pub fn set_back_at(&self, at: u64) -> u64 {
        let pairs = self.points.windows(2).filter(|pair| pair[1].0 == at && pair[1].1 < pair[0].1);
        pairs.map(|pair| pair[0].1.abs_diff(pair[1].1)).sum()
    }

    /// Returns the first true time at which the clock shows at least `reading`. A clock that is set
    /// back shows some readings twice, so only the stretch between the jumps around `now` counts.
    pub fn time_of(&self, now: u64, reading: i64) -> u64 {
        let mut stretches = self.points.chunk_by(|a, b| a.1 <= b.1);
        let first = stretches.next().unwrap_or_default();
        let points = stretches.rfind(|stretch| stretch[0].0 <= now).unwrap_or(first);

        let next = points.partition_point(|(_, shown)| *shown < reading);
        let previous = points.get(next.saturating_sub(1)).copied().unwrap_or_default();
        let advance = i128::from(reading) - i128::from(previous.1);

        let passed = match points.get(next).filter(|_| next > 0) {
            Some((time, shown)) => {
                let rise = i128::from(*shown) - i128::from(previous.1);
                advance.saturating_mul((time - previous.0).into()).saturating_add(rise - 1) / rise
            }
            None => advance,
        };
        (i128::from(previous.0) + passed).clamp(0, u64::MAX.into()) as u64
    }
}

/// One entry of a schedule. A schedule gives the order even of simultaneous events, because the
/// shortest counterexample to a lease often has no slack.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ScheduledStep {
    /// The true time, in ticks.
    pub at: u64,
    /// The process at which it happens.
    pub process: Process,
    /// What happens.
    pub kind: StepKind,
}

/// What a [`ScheduledStep`] does. A step of a process has two entries, since it may pause between
/// them: one that begins it, and [`StepKind::End`].
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum StepKind {
    /// The process boots, for the first time or after a crash.
    Boot,
    /// The process takes this message, or a further copy of it.
    Receive(MessageId),
    /// The timer fires that the process has set as its k-th, counted from 0.
    Timer(u32),
    /// The request with this number arrives.
    Request(u32),
    /// The handler of the step that has begun runs, and its effects take place.
    End {
        /// What the clock is at whenever the handler reads it, in order.
        readings: Vec<i64>,
        /// The crash that cuts the step short, if there is one.
        crash: Option<MidStepCrash>,
        /// The timers that the step has set before or after a pause, each with the true time at
        /// which it is due.
        moved_timers: Vec<(u32, u64)>,
    },
    /// The process stands still for so many ticks.
    Pause(u64),
    /// The link loses this message.
    Lose(MessageId),
    /// The process crashes between two steps.
    Crash,
}

#[cfg(test)]
mod tests {
    use super::Clock;

    #[test]
    fn a_clock_is_first_fast_and_then_slow() {
        let clock = Clock::with_rates(7, &[(0, 100_000), (1_000, -100_000)]);

        assert_eq!([0, 1_000, 2_000].map(|at| clock.reading(at)), [7, 1_107, 2_006]);
        for reading in 8..3_000 {
            let at = clock.time_of(0, reading);
            assert!(clock.reading(at - 1) < reading && reading <= clock.reading(at), "{reading}");
        }
    }

    #[test]
    fn a_clock_that_is_set_back_shows_a_reading_once_before_that_and_once_after() {
        let clock = Clock::through(vec![(0, 0), (100, 100), (100, 30), (200, 130)]).unwrap();

        assert_eq!([99, 100].map(|at| clock.reading(at)), [99, 30]);
        assert_eq!([99, 100].map(|at| clock.set_back_at(at)), [0, 70]);
        assert_eq!([0, 100].map(|now| clock.time_of(now, 50)), [50, 120]);
        assert_eq!(Clock::through(vec![(0, 10), (1, 9)]), None);
    }
}
