//! Finds real times that satisfy the constraints of a path, by a linear program.

use quorate_kernel::{ClockModel, TimeBound};

use crate::constraints::{Constraints, Difference, Point, PointDue, clock, time};
use crate::simplex::{Inequality, Program};

/// The parts of a tick in the linear program. A strict inequality needs a margin of one part.
const PARTS: i128 = 1 << 22;

const MILLION: i128 = 1_000_000;

/// The margins that make a run easier to read, in ticks, from the most wanted on.
const MARGINS: [i64; 2] = [1_000, 100];

/// The most processes for which a constantly fast clock is tried in every combination.
const FAST_CLOCKS_MAX: usize = 4;

/// How often the readings are raised to the next multiple of the resolution before giving up.
const ROUNDINGS_MAX: usize = 64;

impl Difference {
    /// Returns the inequality that keeps a margin of so many parts.
    fn with_margin(self, parts: i128) -> Inequality {
        let at_most = i128::from(self.ticks) * PARTS - parts;
        Inequality { terms: vec![(self.plus, 1), (self.minus, -1)], at_most }
    }
}

/// Returns the value of each unknown in ticks, or `None` if no real times are found.
pub(crate) fn real_times(model: ClockModel, constraints: &Constraints) -> Option<Vec<i64>> {
    // A run with less drift is a run too. Most need none, and the factors of a round drift stay
    // small, where those of one such as 123 ppm can overflow.
    let most = model.drift_ppm;
    let mut drifts = vec![0];
    for step in [1, 10, 50, 1_000] {
        if !drifts.contains(&(most - most % step)) {
            drifts.push(most - most % step);
        }
    }
    drifts.into_iter().find_map(|ppm| solve(model, constraints, ppm.into()))
}

/// Returns the unknowns of a solution in which no clock drifts by more than `drift` ppm.
fn solve(model: ClockModel, constraints: &Constraints, drift: i128) -> Option<Vec<i64>> {
    // Two bounds are not linear, and each is replaced by some that are linear and imply it. All
    // clocks stay in one band, which has a constant rate. And a late timer is late by a time on its
    // clock, which is taken to be slow unless it is fast all the time.
    let has_skew = model.skew.and_then(TimeBound::ticks).is_some();
    let band_rates = if has_skew && drift > 0 { vec![0, drift, -drift] } else { vec![0] };
    let has_late_timers = drift > 0 && model.pause.ticks().is_some_and(|pause| pause > 0);
    let varied = if has_late_timers { constraints.clocks.len().min(FAST_CLOCKS_MAX) } else { 0 };

    for fast in 0..1_u64 << varied {
        for band_rate in &band_rates {
            let mut program = Program::new(2 * constraints.point_count);
            if program.add(&constraints.inequalities(model, drift, *band_rate, fast)) {
                let program = constraints.readable_solution(model, program, drift)?;
                // If all clocks show true time, rounding should not part them from it.
                let is_true_time =
                    drift == 0 && model.skew.is_none() && constraints.jumps.is_empty();
                let tied =
                    is_true_time.then(|| constraints.rounded(model, &program, true)).flatten();
                return tied.or_else(|| constraints.rounded(model, &program, false));
            }
        }
    }
    None
}

impl Constraints {
    /// Returns the inequalities that imply the model of time. Clocks stay in a band whose rate is
    /// fast by `band_ppm`. The processes with a bit in `fast` have a constantly fast clock.
    fn inequalities(
        &self,
        model: ClockModel,
        drift: i128,
        band_ppm: i128,
        fast: u64,
    ) -> Vec<Inequality> {
        let least_ppm =
            |who: usize| if who < FAST_CLOCKS_MAX && fast >> who & 1 == 1 { drift } else { -drift };

        let differences = self.differences.iter();
        let mut all = Vec::from_iter(
            differences.map(|difference| difference.with_margin(difference.is_strict.into())),
        );
        all.push(Inequality { terms: vec![(time(0), 1)], at_most: 0 });
        for (who, points) in self.clocks.iter().enumerate() {
            all.extend(self.rates(points, least_ppm(who), drift));
            match model.skew {
                // Nobody compares the clocks, so each begins as early as it can.
                None | Some(TimeBound::Any) => {}
                Some(_) if self.clocks.len() == 1 => {}
                Some(TimeBound::Ticks(skew)) => {
                    for point in points {
                        all.push(rate_bound(None, *point, band_ppm, 1, skew.into()));
                        all.push(rate_bound(None, *point, band_ppm, -1, 0));
                    }
                }
            }
        }

        let Some(pause) = model.pause.ticks().map(i128::from) else { return all };
        for wait in &self.waits {
            let on_clock = pause * PARTS * (MILLION + least_ppm(wait.process.index())) / MILLION;
            for (due, last) in &wait.dues {
                let late =
                    if matches!(due, PointDue::After(..)) { pause * PARTS } else { on_clock };
                all.push(wait.in_time(*due, *last).with_margin(-late));
            }
        }
        all
    }

    /// Narrows a program to a run that is easy to read, and whose readings have the resolution of
    /// the model. Returns `None` if it finds no such readings.
    fn readable_solution(
        &self,
        model: ClockModel,
        mut program: Program,
        drift: i128,
    ) -> Option<Program> {
        let mut readable = program.clone();
        self.beautify(&mut readable, drift);
        if self.fix_readings(model, &mut readable) {
            return Some(readable);
        }

        // What makes a run easier to read may leave no room for its readings.
        let strict = self.differences.iter().filter(|difference| difference.is_strict);
        program.add(&Vec::from_iter(strict.map(|difference| difference.with_margin(PARTS))));
        self.fix_readings(model, &mut program).then_some(())?;
        self.beautify(&mut program, drift);
        Some(program)
    }

    /// Fixes each rounded reading at a multiple of the resolution. Returns false if that fails.
    ///
    /// The solver keeps each unknown as small as it can, so raising a reading to the next multiple
    /// loses no solution while there is no drift.
    fn fix_readings(&self, model: ClockModel, program: &mut Program) -> bool {
        let resolution = i128::from(model.resolution_ticks) * PARTS;
        for _ in 0..ROUNDINGS_MAX {
            let (mut at_least, mut at_most) = (Vec::new(), Vec::new());
            let mut are_multiples = true;
            for unknown in self.rounded_readings.iter().copied().map(clock) {
                let value = program.value(unknown);
                let multiple = value + (-value).rem_euclid(resolution);
                are_multiples &= multiple == value;
                at_least.push(Inequality { terms: vec![(unknown, -1)], at_most: -multiple });
                at_most.push(Inequality { terms: vec![(unknown, 1)], at_most: multiple });
            }

            if !program.add(&at_least) {
                return false;
            }
            if are_multiples {
                return program.add(&at_most);
            }
        }
        false
    }

    /// Adds the constraints that make a run easier to read, as far as it still has a solution.
    fn beautify(&self, program: &mut Program, drift: i128) {
        let strict =
            Vec::from_iter(self.differences.iter().filter(|difference| difference.is_strict));
        program.add(&Vec::from_iter(strict.iter().map(|difference| difference.with_margin(PARTS))));

        // Only the jumps, the pauses and the drift that the violation needs are left.
        for pair in self.clocks.iter().flat_map(|points| points.windows(2)) {
            if self.jumps.contains(&pair[1]) {
                program
                    .add(&[Difference::at_most(clock(pair[0]), clock(pair[1]), 0).with_margin(0)]);
            }
        }

        // A pause within a step explains most, and a late message least, so the late messages are
        // removed first.
        let rank = |due: &PointDue| match due {
            PointDue::After(_, 1..) => 0,
            PointDue::OnClock(..) => 1,
            PointDue::After(..) => 2,
        };
        for wanted in 0..3 {
            for wait in &self.waits {
                let dues = wait.dues.iter().filter(|(due, _)| rank(due) == wanted);
                let in_time = dues.map(|(due, last)| wait.in_time(*due, *last).with_margin(0));
                program.add(&Vec::from_iter(in_time));
            }
        }
        for points in self.clocks.iter().filter(|_| drift > 0) {
            [0, drift, -drift].into_iter().any(|ppm| program.add(&self.rates(points, ppm, ppm)));
        }

        for margin in MARGINS.map(|ticks| i128::from(ticks) * PARTS) {
            if program.add(&Vec::from_iter(
                strict.iter().map(|difference| difference.with_margin(margin)),
            )) {
                break;
            }
        }

        // Steps get distinct times where they can, because a monitor may read their order off
        // those.
        for pair in self.steps[self.clocks.len() - 1..].windows(2) {
            let order = Difference::at_most(time(pair[0].end), time(pair[1].end), 0);
            let mut margins = MARGINS.into_iter().chain([1]);
            margins.any(|ticks| program.add(&[order.with_margin(i128::from(ticks) * PARTS)]));
        }
    }

    /// Returns the unknowns in whole ticks. Rounding down keeps each difference that has a margin
    /// of a tick or needs none. For the others, values are raised, which bends a rate by a few
    /// ticks.
    fn rounded(&self, model: ClockModel, program: &Program, ties_clocks: bool) -> Option<Vec<i64>> {
        let value = |unknown| i64::try_from(program.value(unknown) / PARTS).ok();
        let mut values = (0..2 * self.point_count).map(value).collect::<Option<Vec<_>>>()?;

        let mut differences = self.differences.clone();
        for point in self.clocks.iter().flatten().filter(|_| ties_clocks) {
            differences.push(Difference::at_most(clock(*point), time(*point), 0));
            differences.push(Difference::at_most(time(*point), clock(*point), 0));
        }

        for _ in 0..=values.len() {
            let mut is_stable = true;
            for difference in &differences {
                let most = difference.ticks.saturating_sub(difference.is_strict.into());
                let least = values[difference.plus].saturating_sub(most);
                if values[difference.minus] < least {
                    values[difference.minus] = least;
                    is_stable = false;
                }
            }
            if is_stable {
                // Raising may have moved the start of the run, or a reading off its tick.
                let mut readings = self.rounded_readings.iter().map(|point| values[clock(*point)]);
                let are_on_ticks = readings.all(|ticks| model.reading_at(ticks) == ticks);
                return (values[time(0)] == 0 && are_on_ticks).then_some(values);
            }
        }
        None
    }

    /// Returns the inequalities that keep the rate of a clock between two drifts.
    fn rates(&self, points: &[Point], least_ppm: i128, most_ppm: i128) -> Vec<Inequality> {
        let mut all = Vec::new();
        for pair in points.windows(2).filter(|pair| !self.jumps.contains(&pair[1])) {
            all.push(rate_bound(Some(pair[0]), pair[1], most_ppm, 1, 0));
            all.push(rate_bound(Some(pair[0]), pair[1], least_ppm, -1, 0));
        }
        all
    }
}

/// Says by how many ticks at most a clock gains, from one point to another, on one that is fast by
/// `ppm`. With the `sign` -1, it is what the clock loses. `None` is the time 0 and the reading 0.
fn rate_bound(from: Option<Point>, to: Point, ppm: i128, sign: i128, ticks: i128) -> Inequality {
    // Small factors keep the numbers of the solver small.
    let (mut unit, mut rate) = (MILLION, MILLION + ppm);
    for prime in [2, 5] {
        while unit % prime == 0 && rate % prime == 0 {
            (unit, rate) = (unit / prime, rate / prime);
        }
    }

    let mut terms = vec![(clock(to), sign * unit), (time(to), -sign * rate)];
    if let Some(from) = from {
        terms.extend([(clock(from), -sign * unit), (time(from), sign * rate)]);
    }
    Inequality { terms, at_most: ticks * PARTS * unit }
}
