//! Permutations of process ids and values, shifts of round numbers, and renumberings of ballots.

use alloc::boxed::Box;
use alloc::collections::{BTreeMap, BTreeSet, VecDeque};
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::cell::{Cell, RefCell};
use core::convert::Infallible;
use core::marker::PhantomData;

use crate::opaque::Opaque;
use crate::{Ballot, Epoch, Instant, Process, ProcessSet, Round, Value};

/// A permutation of process ids and of values, a shift of round numbers, or a renumbering of
/// ballots.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Renaming {
    processes: Vec<Process>,
    values: Vec<Value>,
    rounds: RoundMapping,
}

/// How a `Renaming`, the transformation that symmetry reduction applies to a state, treats round
/// numbers.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
enum RoundMapping {
    #[default]
    Unchanged,
    /// Subtracts this amount from every round; a negative amount raises them. Round 0 is unchanged,
    /// and no other round falls below 1.
    Lowered(i64),
    /// Leaves round numbers unchanged, and records in the cell the lowest non-zero one that the
    /// renaming is applied to.
    FindLowest(Cell<u32>),
    /// Gives new keys to the ballots and epochs that have these keys, which are sorted.
    Renumbered(Vec<(u64, u64)>),
    /// Leaves ballots and epochs unchanged, and collects their keys.
    FindBallots(RefCell<Vec<u64>>),
    /// Collects the numbers of calls, each with its caller, and replaces each by its index.
    IndexCalls(RefCell<Vec<(Process, u64)>>),
    /// Collects the variable and the ticks of each symbolic instant, and replaces each occurrence
    /// by a variable of its own. The number is that of the variables before the first.
    IndexInstants(u16, RefCell<Vec<(u16, i64)>>),
    /// Changes nothing, and notes whether the data has an `Arc`.
    FindSharing(Cell<bool>),
}

impl Renaming {
    pub(crate) fn of(processes: Vec<Process>, values: Vec<Value>) -> Self {
        Self { processes, values, rounds: RoundMapping::Unchanged }
    }

    pub(crate) fn lowered(by: i64) -> Self {
        Self { rounds: RoundMapping::Lowered(by), ..Self::default() }
    }

    pub(crate) fn lowest(mut visit: impl FnMut(&Self)) -> Option<u32> {
        let by = Self { rounds: RoundMapping::FindLowest(Cell::new(u32::MAX)), ..Self::default() };
        visit(&by);
        match by.rounds {
            RoundMapping::FindLowest(lowest) => {
                Some(lowest.get()).filter(|lowest| *lowest < u32::MAX)
            }
            _ => None,
        }
    }

    pub(crate) fn renumbering(mut keys: Vec<(u64, u64)>) -> Self {
        keys.sort_unstable();
        Self { rounds: RoundMapping::Renumbered(keys), ..Self::default() }
    }

    pub(crate) fn ballots(visit: impl FnOnce(&Self)) -> Vec<u64> {
        let by = Self { rounds: RoundMapping::FindBallots(RefCell::default()), ..Self::default() };
        visit(&by);
        let RoundMapping::FindBallots(keys) = by.rounds else { return Vec::new() };
        let mut keys = keys.into_inner();
        keys.sort_unstable();
        keys.dedup();
        keys
    }

    pub(crate) fn finds_sharing(visit: impl FnOnce(&Self)) -> bool {
        let by = Self { rounds: RoundMapping::FindSharing(Cell::new(false)), ..Self::default() };
        visit(&by);
        by.rounds == RoundMapping::FindSharing(Cell::new(true))
    }

    fn note_sharing(&self) {
        if let RoundMapping::FindSharing(is_found) = &self.rounds {
            is_found.set(true);
        }
    }

    pub(crate) fn index_calls(visit: impl FnOnce(&Self)) -> Vec<(Process, u64)> {
        let by = Self { rounds: RoundMapping::IndexCalls(RefCell::default()), ..Self::default() };
        visit(&by);
        let RoundMapping::IndexCalls(calls) = by.rounds else { return Vec::new() };
        calls.into_inner()
    }

    pub(crate) fn index_instants(skipped: u16, visit: impl FnOnce(&Self)) -> Vec<(u16, i64)> {
        let rounds = RoundMapping::IndexInstants(skipped, RefCell::default());
        let by = Self { rounds, ..Self::default() };
        visit(&by);
        let RoundMapping::IndexInstants(_, instants) = by.rounds else { return Vec::new() };
        instants.into_inner()
    }

    /// Returns true if this renaming looks at instants, and at nothing else.
    #[doc(hidden)]
    pub fn is_of_instants(&self) -> bool {
        matches!(self.rounds, RoundMapping::IndexInstants(..))
    }

    pub(crate) fn instant(&self, instant: Instant) -> Instant {
        let RoundMapping::IndexInstants(skipped, found) = &self.rounds else { return instant };
        if instant.variable == 0 {
            return instant;
        }

        // The variables ascend in the order of the visit, so a sorted set keeps its order.
        let mut found = found.borrow_mut();
        found.push((instant.variable, instant.ticks));
        let count = u16::try_from(found.len()).unwrap_or(u16::MAX);
        Instant { variable: skipped.saturating_add(count), ticks: 0 }
    }

    /// Returns true if this renaming looks at the numbers of calls, and at nothing else.
    #[doc(hidden)]
    pub fn is_of_calls(&self) -> bool {
        matches!(self.rounds, RoundMapping::IndexCalls(_))
    }

    /// Returns the number that this renaming gives to a call, which its `caller` has numbered.
    #[doc(hidden)]
    pub fn call_number(&self, caller: Process, number: u64) -> u64 {
        let RoundMapping::IndexCalls(calls) = &self.rounds else { return number };
        let mut calls = calls.borrow_mut();
        if let Some(index) = calls.iter().position(|known| *known == (caller, number)) {
            return index as u64;
        }
        calls.push((caller, number));
        calls.len() as u64 - 1
    }

    /// Returns true if this renaming looks at ballots and epochs, and at nothing else.
    pub fn is_of_ballots(&self) -> bool {
        matches!(self.rounds, RoundMapping::Renumbered(_) | RoundMapping::FindBallots(_))
    }

    pub(crate) fn ballot(&self, ballot: Ballot) -> Ballot {
        match &self.rounds {
            RoundMapping::Renumbered(keys) => keys
                .binary_search_by_key(&ballot.key(), |(old, _)| *old)
                .map_or(ballot, |at| Ballot::from_key(keys[at].1)),
            RoundMapping::FindBallots(keys) if ballot.key() != 0 => {
                keys.borrow_mut().push(ballot.key());
                ballot
            }
            _ => ballot,
        }
    }

    /// Returns the number to which this renaming maps the [`Epoch`] with a number. It is for the
    /// outputs in which a protocol reports its epochs to the monitors.
    pub fn epoch(&self, number: u32) -> u32 {
        self.ballot(Epoch::new(number).into()).round()
    }

    /// Returns the number to which this renaming shifts a round, ballot or phase number. Round 0 is
    /// unchanged, and no other round falls below 1.
    pub fn round(&self, round: u32) -> u32 {
        match &self.rounds {
            RoundMapping::Lowered(by) if round > 0 => {
                u32::try_from(i64::from(round) - by).unwrap_or(0).max(1)
            }
            RoundMapping::FindLowest(lowest) if round > 0 => {
                lowest.set(lowest.get().min(round));
                round
            }
            _ => round,
        }
    }

    /// Returns the id to which this permutation maps process `p`. Processes outside the permutation
    /// map to themselves.
    pub fn process(&self, p: Process) -> Process {
        self.processes.get(p.index()).copied().unwrap_or(p)
    }

    /// Returns the value to which this permutation maps a proposal value. Values outside the
    /// permutation map to themselves.
    pub fn value(&self, value: Value) -> Value {
        self.values.get(usize::from(value.0)).copied().unwrap_or(value)
    }

    /// Permutes a list that is indexed by process, and renames each entry. Does nothing if the
    /// permutation would move an entry beyond the end of the list.
    pub fn by_process<T: Renamed>(&self, list: &mut Vec<T>) {
        let position = |at: usize| self.process(Process(at as u16)).index();
        if (0..list.len()).any(|at| position(at) >= list.len()) {
            return;
        }
        let mut moved: Vec<Option<T>> = list.iter().map(|_| None).collect();
        for (at, mut item) in core::mem::take(list).into_iter().enumerate() {
            item.rename(self);
            moved[position(at)] = Some(item);
        }
        list.extend(moved.into_iter().flatten());
    }
}

/// Data whose process ids, values and round numbers can be renamed.
///
/// Engines use it for symmetry reduction and to find states that recur with higher rounds. It
/// places no obligation on a protocol: if data is left unchanged, as by default, or only partly
/// renamed, the engine detects that the protocol is not symmetric in those names.
pub trait Renamed {
    /// Applies the renaming to every process id, value and round in `self`.
    fn rename(&mut self, by: &Renaming) {
        let _ = by;
    }
}

impl Renamed for Process {
    fn rename(&mut self, by: &Renaming) {
        *self = by.process(*self);
    }
}

impl Renamed for Value {
    fn rename(&mut self, by: &Renaming) {
        *self = by.value(*self);
    }
}

impl Renamed for ProcessSet {
    fn rename(&mut self, by: &Renaming) {
        *self = self.iter().map(|p| by.process(p)).collect();
    }
}

macro_rules! nameless {
    ($($plain:ty)*) => { $( impl Renamed for $plain {} )* };
}

nameless!(() bool char u8 u16 u32 u64 usize i8 i16 i32 i64 isize String Infallible);

impl<T> Renamed for PhantomData<T> {}

/// A ballot renames its own number.
impl<T> Renamed for Opaque<T> {}

impl Renamed for Ballot {
    fn rename(&mut self, by: &Renaming) {
        self.round.0.rename(by);
        self.proposer.rename(by);
        *self = by.ballot(*self);
    }
}

impl Renamed for Instant {
    fn rename(&mut self, by: &Renaming) {
        *self = by.instant(*self);
    }
}

impl Renamed for Epoch {
    fn rename(&mut self, by: &Renaming) {
        *self = Self::new(by.epoch(by.round(self.number())));
    }
}

impl Renamed for Round {
    fn rename(&mut self, by: &Renaming) {
        self.0 = by.round(self.0);
    }
}

impl<T: Renamed> Renamed for Option<T> {
    fn rename(&mut self, by: &Renaming) {
        if let Some(inner) = self {
            inner.rename(by);
        }
    }
}

impl<T: Renamed> Renamed for Vec<T> {
    fn rename(&mut self, by: &Renaming) {
        self.iter_mut().for_each(|part| part.rename(by));
    }
}

impl<T: Renamed> Renamed for VecDeque<T> {
    fn rename(&mut self, by: &Renaming) {
        self.iter_mut().for_each(|part| part.rename(by));
    }
}

impl<T: Renamed, const N: usize> Renamed for [T; N] {
    fn rename(&mut self, by: &Renaming) {
        self.iter_mut().for_each(|part| part.rename(by));
    }
}

impl<T: Renamed> Renamed for Box<T> {
    fn rename(&mut self, by: &Renaming) {
        self.as_mut().rename(by);
    }
}

impl<T: Renamed + Clone> Renamed for Arc<[T]> {
    fn rename(&mut self, by: &Renaming) {
        by.note_sharing();
        let mut parts: Vec<T> = self.to_vec();
        parts.rename(by);
        *self = parts.into();
    }
}

impl<T: Renamed + Clone> Renamed for Arc<T> {
    fn rename(&mut self, by: &Renaming) {
        by.note_sharing();
        Arc::make_mut(self).rename(by);
    }
}

impl<T: Renamed + Ord> Renamed for BTreeSet<T> {
    fn rename(&mut self, by: &Renaming) {
        let mut members: Vec<T> = core::mem::take(self).into_iter().collect();
        members.rename(by);
        self.extend(members);
    }
}

impl<K: Renamed + Ord, T: Renamed> Renamed for BTreeMap<K, T> {
    fn rename(&mut self, by: &Renaming) {
        let mut entries: Vec<(K, T)> = core::mem::take(self).into_iter().collect();
        entries.rename(by);
        self.extend(entries);
    }
}
