//! Zones: convex sets of values of clocks (Dill 1989; Bengtsson, Yi 2004).

use std::sync::Arc;

use indexmap::IndexSet;
use rustc_hash::FxBuildHasher;

/// An upper bound on a difference of times: twice its ticks, plus 1 unless it is strict.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Bound(i64);

impl Bound {
    /// No bound.
    pub const NONE: Self = Self(i64::MAX);
    const NEGATIVE: Self = Self(0);
    const ZERO: Self = Self::at_most(0);

    /// Returns the bound that is not strict.
    #[inline]
    pub const fn at_most(ticks: i64) -> Self {
        Self(2 * ticks + 1)
    }

    /// Returns the strict bound.
    #[inline]
    pub const fn below(ticks: i64) -> Self {
        Self(2 * ticks)
    }

    pub(crate) fn ticks(self) -> i64 {
        self.0 >> 1
    }

    /// Returns the bound on the sum of two differences.
    #[inline]
    #[must_use]
    pub fn plus(self, other: Self) -> Self {
        let (Self(a), Self(b)) = (self, other);
        if a == i64::MAX || b == i64::MAX { Self::NONE } else { Self(a + b - ((a | b) & 1)) }
    }
}

/// A difference bound matrix in canonical form. Variable 0 is the origin.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Dbm {
    size: usize,
    /// The least upper bound of variable i minus variable j, at `i * size + j`.
    bounds: Vec<Bound>,
}

impl Dbm {
    /// Creates `size` variables that can have any value.
    pub fn free(size: usize) -> Self {
        let bounds =
            (0..size * size).map(|at| if at % (size + 1) == 0 { Bound::ZERO } else { Bound::NONE });
        Self { size, bounds: bounds.collect() }
    }

    /// Returns the bound on variable `i` minus variable `j`.
    #[inline]
    pub fn bound(&self, i: usize, j: usize) -> Bound {
        self.bounds[i * self.size + j]
    }

    /// Requires that variable `i` minus variable `j` is at most `max`. If no value would be left,
    /// it changes nothing and returns false.
    #[inline]
    pub fn constrain(&mut self, i: usize, j: usize, max: Bound) -> bool {
        let is_possible = self.bound(j, i).plus(max) >= Bound::ZERO;
        if is_possible && max < self.bound(i, j) {
            self.relax(i, j, max);
        }
        is_possible
    }

    /// Returns the number of variables.
    #[inline]
    pub fn size(&self) -> usize {
        self.size
    }

    /// Replaces a bound. The matrix may then need [`Dbm::close`].
    #[inline]
    pub fn set(&mut self, i: usize, j: usize, max: Bound) {
        self.bounds[i * self.size + j] = max;
    }

    /// Brings the matrix into canonical form.
    #[inline]
    pub fn close(&mut self) {
        (0..self.size).for_each(|via| self.relax(via, via, Bound::ZERO));
    }

    /// Lets a variable have any value.
    #[inline]
    pub fn forget(&mut self, variable: usize) {
        for other in (0..self.size).filter(|other| *other != variable) {
            self.set(variable, other, Bound::NONE);
            self.set(other, variable, Bound::NONE);
        }
    }

    /// Returns the matrix whose k-th variable is `sources[k]`.
    #[inline]
    #[must_use]
    pub fn select(&self, sources: &[usize]) -> Self {
        let mut bounds = Vec::with_capacity(sources.len().pow(2));
        for i in sources {
            bounds.extend(sources.iter().map(|j| self.bound(*i, *j)));
        }
        Self { size: sources.len(), bounds }
    }

    /// Returns the matrix with one more variable, which equals `source`.
    #[inline]
    #[must_use]
    pub fn with_copy_of(&self, source: usize) -> Self {
        let mut bounds = Vec::with_capacity((self.size + 1).pow(2));
        for i in (0..self.size).chain([source]) {
            bounds.extend_from_slice(&self.bounds[i * self.size..][..self.size]);
            bounds.push(self.bound(i, source));
        }
        Self { size: self.size + 1, bounds }
    }

    /// Returns true if it has all the values of another matrix of the same variables.
    #[inline]
    pub fn includes(&self, other: &Self) -> bool {
        self.bounds.iter().zip(&other.bounds).all(|(own, other)| own >= other)
    }

    /// Tightens each bound by the path that goes from `i` to `j` with this length.
    #[inline]
    fn relax(&mut self, i: usize, j: usize, length: Bound) {
        for from in 0..self.size {
            let to_j = self.bound(from, i).plus(length);
            for to in 0..if to_j == Bound::NONE { 0 } else { self.size } {
                let through = to_j.plus(self.bound(j, to));
                let bound = &mut self.bounds[from * self.size + to];
                bound.0 = bound.0.min(through.0);
            }
        }
    }
}

/// The age of a running timer, or of one copy of a message in flight.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(crate) struct Clock {
    pub(crate) event: u32,
    /// The age at which a timer fires, and by which a message has arrived, in ticks.
    pub(crate) limit: i64,
    /// The age before which the event cannot happen. With 0, a message takes more than no time.
    pub(crate) least: i64,
    pub(crate) is_timer: bool,
}

/// The values that the clocks of a state can have.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Zone {
    /// They are sorted, with the oldest copy of a message first. Clock k is variable k + 1.
    clocks: Vec<Clock>,
    dbm: Dbm,
}

impl Zone {
    /// Returns the first zone of a timely network. At GST a timer can have any age.
    pub(crate) fn first(clocks: Vec<Clock>, is_at_gst: bool) -> Self {
        let mut dbm = Dbm::free(clocks.len() + 1);
        for (at, clock) in (1..).zip(&clocks) {
            dbm.constrain(0, at, Bound::ZERO);
            dbm.constrain(
                at,
                0,
                Bound::at_most(if is_at_gst && clock.is_timer { clock.limit } else { 0 }),
            );
        }
        Self { clocks, dbm }
    }

    /// Lets any time pass in which no clock exceeds its limit.
    ///
    /// Beyond 0, a greater age of a message without a least delay allows no further runs. Adding
    /// such ages merges zones (the LU extrapolation of Behrmann et al. 2006).
    #[must_use]
    pub(crate) fn delayed(mut self) -> Self {
        let size = self.dbm.size;
        for (at, clock) in (1..).zip(&self.clocks) {
            let may_be_new = self.dbm.bound(0, at) == Bound::ZERO;
            let row = &mut self.dbm.bounds[at * size..][..size];
            for bound in &mut row[1..] {
                if !(clock.is_timer || clock.least > 0 || may_be_new && *bound <= Bound::ZERO) {
                    *bound = Bound::NONE;
                }
            }
            (row[0], row[at]) = (Bound::at_most(clock.limit), Bound::ZERO);
        }
        self.dbm.close();
        self
    }

    /// Returns the timers and messages that cannot have reached their least age.
    pub(crate) fn early_events(&self) -> impl Iterator<Item = u32> {
        let is_oldest =
            |at: usize| at == 1 || self.clocks[at - 2].event != self.clocks[at - 1].event;
        let is_early = move |(at, clock): &(usize, &Clock)| {
            is_oldest(*at)
                && self.dbm.bound(*at, 0).plus(Bound::at_most(-clock.least)) < Bound::ZERO
        };
        (1..).zip(&self.clocks).filter(is_early).map(|(_, clock)| clock.event)
    }

    /// Returns the zone after a step that handles `event`, unless it is too early for that.
    /// `started` counts the clocks of an event that the step starts. Of the copies of a message,
    /// the youngest remain.
    pub(crate) fn after(
        &self,
        event: Option<u32>,
        clocks: Vec<Clock>,
        started: impl Fn(u32) -> usize,
    ) -> Option<Self> {
        let mut before = self.dbm.clone();
        if let Some((at, clock)) = (1..).zip(&self.clocks).find(|(_, it)| Some(it.event) == event) {
            let age = if clock.is_timer || clock.least > 0 {
                Bound::at_most(-clock.least)
            } else {
                Bound::NEGATIVE
            };
            before.constrain(0, at, age).then_some(())?;
        }
        let mut sources = vec![0];
        for copies in clocks.chunk_by(|a, b| a.event == b.event) {
            let end = 1 + self.clocks.partition_point(|it| it.event <= copies[0].event);
            let new = started(copies[0].event).min(copies.len());
            sources.extend((end + new - copies.len()..end).chain(std::iter::repeat_n(0, new)));
        }
        Some(Self { clocks, dbm: before.select(&sources) })
    }

    pub(crate) fn events(&self) -> impl Iterator<Item = u32> {
        self.clocks.iter().map(|clock| clock.event)
    }

    /// Returns true if it has all the values of another zone of the same clocks.
    pub(crate) fn includes(&self, other: &Self) -> bool {
        self.dbm.includes(&other.dbm)
    }
}

/// The zones of a search. Their ids count from 1.
#[derive(Default)]
pub(crate) struct Zones {
    all: IndexSet<Arc<Zone>, FxBuildHasher>,
    pub(crate) bytes: u64,
}

impl Zones {
    pub(crate) fn get(&self, id: u32) -> Option<Arc<Zone>> {
        self.all.get_index(id.checked_sub(1)? as usize).cloned()
    }

    pub(crate) fn intern(&mut self, zone: Zone) -> u32 {
        let bytes = 128 + size_of_val(&zone.dbm.bounds[..]) + size_of_val(&zone.clocks[..]);
        let (index, is_new) = self.all.insert_full(Arc::new(zone));
        self.bytes += if is_new { bytes as u64 } else { 0 };
        index as u32 + 1
    }
}
