//! Draws lengths of time that fit the timers and holds which a library has shown.

use std::collections::BTreeMap;

use quorate_fuzzer::Random;

use super::runs::Runs;

/// The longest span, in ticks. It is an hour.
const SPAN_MAX: u64 = 3_600_000_000;

/// The typical durations of a library so far, in ticks and in ascending order.
#[derive(Default)]
pub(super) struct Scales {
    timers: Vec<u64>,
    holds: Vec<u64>,
    /// How often dice were made from them.
    uses: u64,
}

impl Scales {
    /// Returns the dice for the next few runs.
    pub(super) fn dice<'d>(&mut self, runs: &Runs<'_>, random: &'d mut Random) -> Dice<'d> {
        // Reading the durations takes as long as there are steps, and new ones become rare.
        self.uses += 1;
        if self.uses.is_power_of_two() {
            let durations = runs.session().durations();
            self.timers = typical(durations.timers.into_iter());
            self.holds = typical(durations.holds.into_iter());
        }

        let span = self.span(random, runs.model().delay_ticks).clamp(1, SPAN_MAX);
        let longest = self.timers.last().max(self.holds.last()).copied().unwrap_or(0);
        Dice { random, timers: self.timers.clone(), span, patience: runs.patience(longest) }
    }

    /// Draws a span. A library may count several timeouts or ticks for one lease, and one that has
    /// shown no duration yet may have any.
    fn span(&self, random: &mut Random, delay_ticks: u64) -> u64 {
        let Self { timers, holds, .. } = self;
        if let Some(longest) = holds.last()
            && random.chance(7)
        {
            // A hold is shorter than its lease if the grant was late, so the longer ones are
            // better.
            return random.pick(holds).max(longest / random.pick(&[1, 1, 1, 100]));
        }
        let (Some(shortest), Some(longest)) = (timers.first(), timers.last()) else {
            return delay_ticks * random.pick(&[10, 100, 1_000, 10_000]);
        };

        // If there are long timers beside short ones, a lease is not much longer than those.
        let most = (20 * shortest).max(2 * longest);
        let mut spans = Vec::new();
        for timer in timers {
            spans.extend([1, 3, 10, 10, 20].map(|factor| factor * timer));
        }
        spans.retain(|span| *span <= most);
        random.pick(&spans)
    }
}

/// Draws the lengths of time of one run and its faults. All are in ticks.
pub(super) struct Dice<'d> {
    pub(super) random: &'d mut Random,
    /// The typical durations of timers, in ascending order.
    pub(super) timers: Vec<u64>,
    /// A guess at the length of a lease.
    pub(super) span: u64,
    /// How long it is worth waiting for the library.
    pub(super) patience: u64,
}

impl Dice<'_> {
    pub(super) fn below(&mut self, bound: u64) -> u64 {
        self.random.bits() % bound.max(1)
    }

    /// Returns a time that is between half and twice a span, or somewhat longer than a timer.
    pub(super) fn lateness(&mut self) -> u64 {
        let ticks = if !self.timers.is_empty() && self.random.chance(3) {
            let timer = self.random.pick(&self.timers).min(SPAN_MAX);
            timer + self.below(timer)
        } else {
            self.span / 2 + self.below(self.span * 3 / 2)
        };
        // Whole milliseconds are easier to read.
        ticks.next_multiple_of(1_000).max(1_000)
    }

    /// Doubles the span any number of times, up to half of the patience. A library may count a
    /// lease in so many ticks that no timer hints at its length.
    pub(super) fn stretch(&mut self) {
        let most = (self.patience / 2 / self.span).max(1).ilog2();
        self.span <<= self.below(u64::from(most) + 1);
    }
}

/// Returns the longest of some sorted durations for each power of two, so that a timer with jitter
/// does not crowd out the others.
fn typical(sorted: impl Iterator<Item = u64>) -> Vec<u64> {
    BTreeMap::from_iter(sorted.map(|ticks| (ticks.ilog2(), ticks))).into_values().collect()
}
