//! The times of a state, as two difference bound matrices.
//!
//! The first matrix bounds the differences of *true times*. A constraint on clocks enters it
//! widened by the drift and the skew, so it forgets that a process has only one clock. The second
//! bounds the differences of the *values of clocks*, and is kept only if the first has not
//! sufficed. Each matrix alone contains every real run, and each operation here keeps that true.
//!
//! Both matrices hold ages, so the entry (i, j) bounds by how much j is later than i.

use std::cell::{Cell, RefCell};

use indexmap::IndexSet;
use quorate_checker::network::{Bound, Dbm};
use quorate_kernel::{ClockModel, Process, TimeBound};
use rustc_hash::FxHashMap;

use crate::state::{NOW, Place, Refusal, Site, Stamp, Variable};

const MILLION: i128 = 1_000_000;

/// The most units in a tick. With a finer drift, bounds are rounded outwards, which is sound.
const UNITS_MAX: i128 = 1 << 20;

/// The largest constant, in units. Sums of some bounds still fit into 64 bits.
const CONSTANT_MAX: i128 = 1 << 57;

/// The largest ages with which the variables of a site have been compared, in units.
#[derive(Clone, Copy, PartialEq, Eq)]
struct Constants {
    /// The largest age that such a variable must have reached for some step, or -1.
    lower: i64,
    /// The largest age that it must not have passed, or -1.
    upper: i64,
    /// Whether it has been compared with another stored variable, and not with the present.
    is_diagonal: bool,
}

const UNCOMPARED: Constants = Constants { lower: -1, upper: -1, is_diagonal: false };

/// The model of time, and what a search has learned about the constants of its protocol.
pub(crate) struct Time {
    pub(crate) model: ClockModel,
    process_count: usize,
    /// The units of the first matrix in a tick. Dividing by either extreme rate gives whole units.
    units: i128,
    /// Whether the second matrix is kept, and the first is extrapolated less.
    pub(crate) is_precise: Cell<bool>,
    constants: RefCell<FxHashMap<Site, Constants>>,
    /// The largest constant of any comparison, in units.
    largest: Cell<i64>,
    /// Whether something has been learned since this was reset. Earlier zones are then too coarse.
    pub(crate) has_learned: Cell<bool>,
    /// The file and the line of each [`Site::Reading`].
    pub(crate) lines: RefCell<IndexSet<(&'static str, u32)>>,
    pub(crate) refusal: Cell<Option<Refusal>>,
    /// A place where a step reads the clock after a message or an output. The runs that pause
    /// between the two are missing, so there is no proof, but a counterexample is still one.
    pub(crate) reading_after_effect: Cell<Option<Place>>,
}

#[derive(Clone)]
pub(crate) struct Zone {
    times: Dbm,
    /// Its first variables are the present values of the clocks, and the others follow.
    clocks: Option<Dbm>,
}

/// A zone during a step, in which variables are added and constrained.
#[derive(Clone)]
pub(crate) struct OpenZone {
    zone: Zone,
    /// The site of each variable but [`NOW`].
    pub(crate) sites: Vec<Site>,
    /// The number of variables before this step, with [`NOW`].
    stored: usize,
}

fn greatest_divisor(a: i128, b: i128) -> i128 {
    if b == 0 { a } else { greatest_divisor(b, a % b) }
}

fn bound(units: i64, is_strict: bool) -> Bound {
    if is_strict { Bound::below(units) } else { Bound::at_most(units) }
}

impl Time {
    pub(crate) fn new(model: ClockModel, process_count: usize) -> Self {
        let drift = i128::from(model.drift_ppm);
        let numerator = |rate: i128| rate / greatest_divisor(rate, MILLION);
        Self {
            model,
            process_count,
            units: (numerator(MILLION - drift) * numerator(MILLION + drift)).min(UNITS_MAX),
            is_precise: Cell::new(false),
            constants: RefCell::default(),
            largest: Cell::new(0),
            has_learned: Cell::new(false),
            lines: RefCell::default(),
            refusal: Cell::new(None),
            reading_after_effect: Cell::new(None),
        }
    }

    pub(crate) fn refuse(&self, refusal: Refusal) {
        self.refusal.set(self.refusal.get().or(Some(refusal)));
    }

    /// Returns where the variables of a site are read, for a site that has a clock.
    pub(crate) fn place(&self, site: Site) -> Place {
        let line = match site {
            Site::Reading(_, index) | Site::FormerReading(_, index) => {
                Some(self.lines.borrow()[index as usize])
            }
            _ => None,
        };
        Place { process: site.clock().expect("only readings have a place"), line }
    }

    /// Converts a true time to units.
    pub(crate) fn units(&self, ticks: u64) -> i64 {
        (i128::from(ticks) * self.units).min(CONSTANT_MAX) as i64
    }

    /// Returns the most true time from a reading at the site `from` to one at `to` that is at most
    /// `ticks` greater, in units. Returns `None` if there is no bound.
    pub(crate) fn longest(&self, from: Site, to: Site, ticks: i64) -> Option<i64> {
        let mut ticks = i128::from(ticks);
        if from.clock() != to.clock() {
            let Some(skew) = self.model.skew else {
                self.refuse(Refusal::TwoClocks(self.place(from), self.place(to)));
                return None;
            };
            ticks += i128::from(skew.ticks()?);
        }

        // A clock that has been set back may show a small value at any later time.
        if matches!(from, Site::FormerReading(..)) {
            return None;
        }

        // Forwards the slowest clock takes longest. Backwards the fastest goes back least far.
        let drift = i128::from(self.model.drift_ppm);
        let rate = if ticks > 0 { MILLION - drift } else { MILLION + drift };
        let units = -(-ticks * self.units * MILLION).div_euclid(rate);
        (units < CONSTANT_MAX).then(|| units.max(-CONSTANT_MAX) as i64)
    }

    fn learn_constant(&self, units: i64) {
        if units > self.largest.get() {
            self.largest.set(units);
            self.has_learned.set(true);
        }
    }

    fn learn(&self, site: Site, needed: Constants) {
        let mut all = self.constants.borrow_mut();
        let known = all.entry(site).or_insert(UNCOMPARED);
        let joined = Constants {
            lower: known.lower.max(needed.lower),
            upper: known.upper.max(needed.upper),
            is_diagonal: known.is_diagonal || needed.is_diagonal,
        };
        if joined != *known {
            *known = joined;
            self.has_learned.set(true);
        }
    }

    fn constants_of(&self, site: Site) -> Constants {
        let known = self.constants.borrow().get(&site).copied().unwrap_or(UNCOMPARED);
        if !self.is_precise.get() {
            return known;
        }
        let limit = known.lower.max(known.upper).max(2 * self.largest.get());
        Constants { lower: limit, upper: limit, is_diagonal: true }
    }

    /// Returns the zone at time 0, which has no variable but the present.
    pub(crate) fn first_zone(&self) -> Zone {
        let ClockModel { drift_ppm, skew, jump, .. } = self.model;
        let differ = drift_ppm > 0 || skew > Some(TimeBound::ZERO) || jump > TimeBound::ZERO;
        let mut clocks = (self.is_precise.get() && differ).then(|| Dbm::free(self.process_count));
        clocks.iter_mut().for_each(|clocks| self.keep_to_skew(clocks));
        Zone { times: Dbm::free(1), clocks }
    }

    fn keep_to_skew(&self, clocks: &mut Dbm) {
        let Some(TimeBound::Ticks(skew)) = self.model.skew else { return };
        for i in 0..self.process_count {
            for j in (0..self.process_count).filter(|j| *j != i) {
                clocks.constrain(i, j, Bound::at_most(skew as i64));
            }
        }
    }

    /// Returns the index of a variable in the second matrix.
    fn clock_index(&self, variable: Variable) -> usize {
        self.process_count + variable - 1
    }
}

impl Zone {
    /// Returns true if it has all times of another zone of the same state.
    pub(crate) fn includes(&self, other: &Self) -> bool {
        let clocks = self.clocks.as_ref().zip(other.clocks.as_ref());
        self.times.includes(&other.times) && clocks.is_none_or(|(own, other)| own.includes(other))
    }

    pub(crate) fn bytes(&self) -> usize {
        let entries = |matrix: &Dbm| matrix.size().pow(2);
        size_of::<Bound>() * (entries(&self.times) + self.clocks.as_ref().map_or(0, entries))
    }

    pub(crate) fn open(&self, sites: &[Site]) -> OpenZone {
        OpenZone { zone: self.clone(), sites: sites.to_vec(), stored: sites.len() + 1 }
    }
}

impl OpenZone {
    pub(crate) fn site(&self, variable: Variable) -> Site {
        self.sites[variable - 1]
    }

    pub(crate) fn has_clock_values(&self) -> bool {
        self.zone.clocks.is_some()
    }

    /// Requires that a message has taken at least so many ticks by a reading of its receiver, and
    /// more than no time. Returns false if no time is left.
    pub(crate) fn arrives_by(
        &mut self,
        time: &Time,
        sent: Variable,
        reading: Variable,
        ticks: u64,
    ) -> bool {
        let indices = (time.clock_index(reading), time.clock_index(sent));
        self.within(time, (reading, sent), -time.units(ticks), ticks == 0)
            && self
                .zone
                .clocks
                .as_mut()
                .is_none_or(|clocks| clocks.constrain(indices.0, indices.1, Bound::below(0)))
    }

    /// Adds a variable for the present.
    pub(crate) fn add(&mut self, site: Site) -> Variable {
        self.zone.times = self.zone.times.with_copy_of(NOW);
        if let Some(clocks) = &mut self.zone.clocks {
            let clock = if let Site::Sent(receiver) = site { receiver } else { site.clock() };
            *clocks = clocks.with_copy_of(clock.map_or(0, Process::index));
            if clock.is_none() {
                clocks.forget(clocks.size() - 1);
            }
        }
        self.sites.push(site);
        self.sites.len()
    }

    /// Adds a variable for any time.
    pub(crate) fn add_unknown(&mut self, time: &Time, site: Site) -> Variable {
        let variable = self.add(site);
        self.zone.times.forget(variable);
        if let Some(clocks) = &mut self.zone.clocks {
            clocks.forget(time.clock_index(variable));
        }
        variable
    }

    /// Adds a variable for any time up to the present. It is a value of the clock of a process, and
    /// so is not below those of its earlier steps, unless the clock has been set back.
    pub(crate) fn add_past(&mut self, time: &Time, site: Site) -> Variable {
        let variable = self.add_unknown(time, site);
        self.zone.times.constrain(NOW, variable, Bound::at_most(0));

        if let (Some(clocks), Some(owner)) = (&mut self.zone.clocks, site.clock()) {
            let index = time.clock_index(variable);
            clocks.constrain(owner.index(), index, Bound::at_most(0));
            for (earlier, other) in (1..self.stored).zip(&self.sites) {
                if other.clock() == Some(owner) && !matches!(other, Site::FormerReading(..)) {
                    clocks.constrain(index, time.clock_index(earlier), Bound::at_most(0));
                }
            }
        }
        variable
    }

    /// Lets a restart set the clock of a process back.
    pub(crate) fn set_back(&mut self, time: &Time, who: Process) {
        for (variable, site) in (1..).zip(&mut self.sites) {
            match (*site, &mut self.zone.clocks) {
                (Site::Reading(reader, line), _) if reader == who => {
                    *site = Site::FormerReading(who, line);
                }
                // The clock may now show less than it did when the message was sent.
                (Site::Sent(Some(receiver)), Some(clocks)) if receiver == who => {
                    clocks.forget(time.clock_index(variable));
                }
                _ => {}
            }
        }

        let Some(clocks) = &mut self.zone.clocks else { return };
        let jump = time.model.jump.ticks().filter(|ticks| i128::from(*ticks) < CONSTANT_MAX);
        let jump = jump.map_or(Bound::NONE, |ticks| Bound::at_most(ticks as i64));
        for other in (0..clocks.size()).filter(|other| *other != who.index()) {
            clocks.set(who.index(), other, clocks.bound(who.index(), other).plus(jump));
        }
        time.keep_to_skew(clocks);
    }

    /// Requires that at most so many units of true time pass `from` one variable `to` another, or
    /// fewer if `is_strict`. Returns false if no time is left.
    pub(crate) fn within(
        &mut self,
        time: &Time,
        (from, to): (Variable, Variable),
        units: i64,
        is_strict: bool,
    ) -> bool {
        self.learn(time, from, to, units);
        self.zone.times.constrain(from, to, bound(units, is_strict))
    }

    /// Requires that one value of a clock is at most another, or below it if `is_strict`. Returns
    /// false if no time is left.
    pub(crate) fn precedes(&mut self, time: &Time, a: Stamp, b: Stamp, is_strict: bool) -> bool {
        let ticks = b.ticks.saturating_sub(a.ticks);
        if a.variable == b.variable {
            return ticks > 0 || ticks == 0 && !is_strict;
        }

        let longest = time.longest(self.site(b.variable), self.site(a.variable), ticks);
        if let Some(units) = longest
            && !self.within(time, (b.variable, a.variable), units, is_strict)
        {
            return false;
        }

        let Some(clocks) = &mut self.zone.clocks else { return true };
        let (from, to) = (time.clock_index(b.variable), time.clock_index(a.variable));
        let is_huge = i128::from(ticks).abs() >= CONSTANT_MAX;
        time.learn_constant(time.units(ticks.unsigned_abs()));
        is_huge || clocks.constrain(from, to, bound(ticks, is_strict))
    }

    /// Notes which ages matter to a constraint, so that extrapolation keeps them.
    fn learn(&self, time: &Time, from: Variable, to: Variable, units: i64) {
        time.learn_constant(units.abs());

        let is_stored = |variable: Variable| variable != NOW && variable < self.stored;
        let is_past = |variable: Variable| {
            let is_new = variable >= self.stored;
            is_new && matches!(self.site(variable), Site::Reading(..) | Site::Timer(..))
        };
        for (variable, other) in [(from, to), (to, from)] {
            if !is_stored(variable) {
                continue;
            }

            // A reading of this step is up to a pause and a resolution old, and a stored one may
            // have any age.
            let lag = time.model.resolution_ticks;
            let slack = match time.model.pause {
                _ if is_stored(other) => None,
                pause if is_past(other) => pause.ticks().map(|pause| time.units(pause + lag)),
                _ => Some(0),
            };
            let needed = match slack {
                Some(slack) if variable == from => Constants { upper: units + slack, ..UNCOMPARED },
                Some(slack) => Constants { lower: slack - units, ..UNCOMPARED },
                None => {
                    let limit = if is_stored(other) { units.abs() } else { time.largest.get() };
                    Constants { lower: limit, upper: limit, is_diagonal: true }
                }
            };
            time.learn(self.site(variable), needed);
        }
    }

    /// Keeps only these variables, in this order. The first is [`NOW`].
    pub(crate) fn keep(self, time: &Time, kept: &[Variable]) -> Self {
        let clocks = self.zone.clocks.as_ref().map(|clocks| {
            let variables = kept[1..].iter().map(|variable| time.clock_index(*variable));
            clocks.select(&Vec::from_iter((0..time.process_count).chain(variables)))
        });
        let sites = kept[1..].iter().map(|variable| self.site(*variable)).collect();
        Self {
            zone: Zone { times: self.zone.times.select(kept), clocks },
            sites,
            stored: kept.len(),
        }
    }

    /// Lets any time pass.
    pub(crate) fn delay(&mut self, time: &Time) {
        for variable in 1..self.stored {
            self.zone.times.set(variable, NOW, Bound::NONE);
        }

        let Some(clocks) = &mut self.zone.clocks else { return };
        for clock in 0..time.process_count {
            // Without drift all clocks advance by the same amount, and so keep their differences.
            let first = if time.model.drift_ppm == 0 { time.process_count } else { 0 };
            for other in (first..clocks.size()).filter(|other| *other != clock) {
                clocks.set(other, clock, Bound::NONE);
            }
        }
        clocks.close();
        time.keep_to_skew(clocks);
    }

    /// Requires that a timer of a process is not overdue by more than `pause` ticks at a variable,
    /// which is the present or has the clock of that process.
    pub(crate) fn keep_deadline(
        &mut self,
        time: &Time,
        (who, until): (Process, Variable),
        due: Stamp,
        pause: u64,
    ) -> bool {
        let longest = time.longest(self.site(due.variable), Site::End(who), due.ticks);
        if let Some(units) = longest
            && !self.within(time, (due.variable, until), units + time.units(pause), false)
        {
            return false;
        }

        self.keep_clock_within(time, (who, until), due, pause)
    }

    /// Requires that a variable with the clock of a process is at most so many ticks old at
    /// another, which is the present or has that clock too.
    pub(crate) fn keep_age(
        &mut self,
        time: &Time,
        (who, until): (Process, Variable),
        since: Variable,
        ticks: u64,
    ) -> bool {
        self.within(time, (since, until), time.units(ticks), false)
            && self.keep_clock_within(time, (who, until), Stamp::at(since), ticks)
    }

    /// Requires that the clock of a process is, at a variable, at most a true time beyond a value.
    fn keep_clock_within(
        &mut self,
        time: &Time,
        (who, until): (Process, Variable),
        value: Stamp,
        ticks: u64,
    ) -> bool {
        let Some(clocks) = &mut self.zone.clocks else { return true };
        let fastest = MILLION + i128::from(time.model.drift_ppm);
        let most = i128::from(value.ticks) + (i128::from(ticks) * fastest + MILLION - 1) / MILLION;
        let shown = if until == NOW { who.index() } else { time.clock_index(until) };
        most.abs() >= CONSTANT_MAX
            || clocks.constrain(
                time.clock_index(value.variable),
                shown,
                Bound::at_most(most as i64),
            )
    }

    /// Adds the times that no comparison can tell from those of the zone, so that there are only
    /// finitely many zones. Adding times loses no run, whatever the constants are.
    ///
    /// This is Extra+ LU (Behrmann, Bouyer, Larsen, Pelánek 2006), except that two variables which
    /// are compared with stored ones keep their difference, however old they are.
    pub(crate) fn extrapolate(&mut self, time: &Time) {
        let present = Constants { lower: 0, upper: 0, is_diagonal: false };
        let sites = self.sites.iter().map(|site| time.constants_of(*site));
        let constants = Vec::from_iter(std::iter::once(present).chain(sites));
        let times = &mut self.zone.times;
        let least_ages =
            Vec::from_iter((0..self.stored).map(|variable| times.bound(NOW, variable)));
        let pause = time.model.pause.ticks().map_or(0, |pause| time.units(pause));
        let is_older = |variable: Variable, age: i64| least_ages[variable] < Bound::at_most(-age);

        for (i, row) in constants.iter().enumerate() {
            for (j, column) in constants.iter().enumerate().filter(|(j, _)| *j != i) {
                // The rules of the paper take ages to be positive, and a timer may start a pause
                // from now.
                let lead = if least_ages[j] > Bound::at_most(0) { pause } else { 0 };
                let known = times.bound(i, j);
                let widened = if row.is_diagonal && column.is_diagonal {
                    clamped(known, row.lower.max(row.upper).max(column.lower).max(column.upper))
                } else if i == NOW {
                    known.max(Bound::below(-column.upper).min(Bound::at_most(0)))
                } else if known > Bound::at_most(row.lower + lead)
                    || is_older(i, row.lower)
                    || is_older(j, column.upper)
                {
                    Bound::NONE
                } else {
                    known
                };
                times.set(i, j, widened);
            }
        }
        times.close();

        let Some(clocks) = &mut self.zone.clocks else { return };
        let skew = time.model.skew.and_then(TimeBound::ticks).unwrap_or(0);
        let jump = time.model.jump.ticks().unwrap_or(0);
        let limit = 3 * (time.largest.get() / time.units(1)) + (skew + jump) as i64;
        for i in 0..clocks.size() {
            for j in 0..clocks.size() {
                clocks.set(i, j, clamped(clocks.bound(i, j), limit));
            }
        }
        clocks.close();
    }

    pub(crate) fn close(self) -> Zone {
        self.zone
    }
}

/// Returns a bound without what it says of differences beyond `limit`.
fn clamped(bound: Bound, limit: i64) -> Bound {
    if bound > Bound::at_most(limit) { Bound::NONE } else { bound.max(Bound::below(-limit)) }
}
