//! What becomes of data if processes and values exchange their names.

use alloc::boxed::Box;
use alloc::collections::{BTreeMap, BTreeSet, VecDeque};
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::cell::Cell;
use core::convert::Infallible;
use core::marker::PhantomData;

use crate::{Process, ProcessSet, Round, Value};

/// A permutation of processes, and one of values; or other numbers for rounds.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Renaming {
    processes: Vec<Process>,
    values: Vec<Value>,
    rounds: Rounds,
}

/// What becomes of rounds.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
enum Rounds {
    #[default]
    Kept,
    /// Each is so much lower, or higher if negative. Round 0, before the first, stays.
    Lowered(i64),
    /// They are looked at: the lowest so far.
    Seen(Cell<u32>),
}

impl Renaming {
    pub(crate) fn of(processes: Vec<Process>, values: Vec<Value>) -> Self {
        Self { processes, values, rounds: Rounds::Kept }
    }

    pub(crate) fn lowered(by: i64) -> Self {
        Self { rounds: Rounds::Lowered(by), ..Self::default() }
    }

    pub(crate) fn lowest(mut look: impl FnMut(&Self)) -> Option<u32> {
        let by = Self { rounds: Rounds::Seen(Cell::new(u32::MAX)), ..Self::default() };
        look(&by);
        match by.rounds {
            Rounds::Seen(lowest) => Some(lowest.get()).filter(|lowest| *lowest < u32::MAX),
            _ => None,
        }
    }

    /// The new number of a round, ballot or phase.
    pub fn round(&self, round: u32) -> u32 {
        match &self.rounds {
            Rounds::Lowered(by) if round > 0 => {
                u32::try_from(i64::from(round) - by).unwrap_or(0).max(1)
            }
            Rounds::Seen(lowest) if round > 0 => {
                lowest.set(lowest.get().min(round));
                round
            }
            _ => round,
        }
    }

    /// The new name of a process; whatever is not in the permutation keeps its own.
    pub fn process(&self, p: Process) -> Process {
        self.processes.get(p.index()).copied().unwrap_or(p)
    }

    /// The new name of a value.
    pub fn value(&self, value: Value) -> Value {
        self.values.get(usize::from(value.0)).copied().unwrap_or(value)
    }

    /// Renames a list that has one entry for each process, by its place.
    pub fn by_process<T: Renamed>(&self, list: &mut Vec<T>) {
        let place = |at: usize| self.process(Process(at as u16)).index();
        if (0..list.len()).any(|at| place(at) >= list.len()) {
            return;
        }
        let mut moved: Vec<Option<T>> = list.iter().map(|_| None).collect();
        for (at, mut thing) in core::mem::take(list).into_iter().enumerate() {
            thing.rename(self);
            moved[place(at)] = Some(thing);
        }
        list.extend(moved.into_iter().flatten());
    }
}

/// Data in which processes and values can exchange their names.
///
/// An engine uses it to find runs that are the same but for names, and states that come back with
/// higher rounds. It asks nothing of a protocol:
/// data that is left as it is, as by default, or renamed in part, makes the engine see that the
/// protocol treats those names apart.
pub trait Renamed {
    /// Puts the new names in place of the old.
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
        let mut parts: Vec<T> = self.to_vec();
        parts.rename(by);
        *self = parts.into();
    }
}

impl<T: Renamed + Clone> Renamed for Arc<T> {
    fn rename(&mut self, by: &Renaming) {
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
