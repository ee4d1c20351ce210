//! The initial values of registers, where the user has not given them.

use rustc_hash::FxHashMap;

use super::table::NIL;
use super::{Access, NONE, Outcome, Transactions};
use crate::object::Initial;
use crate::value::Value;

impl Transactions {
    /// The value of each register at first. An unknown one is the first that is read and that no
    /// transaction writes. Failing that, it is guessed: one that is read before its write began.
    pub(crate) fn initial(&self, initial: &Initial) -> Vec<u32> {
        match initial.known() {
            Some(value) => vec![self.number_of(value).unwrap_or(NONE); self.keys.len()],
            None => {
                let both = self.first_unwritten(false).into_iter().zip(self.first_unwritten(true));
                both.map(|(certain, guess)| if certain == NONE { guess } else { certain }).collect()
            }
        }
    }

    /// For each register, the first value that is read and that nobody writes, or [`NONE`]. With
    /// `so_far`, only the writes of earlier transactions that have not failed count.
    pub(crate) fn first_unwritten(&self, so_far: bool) -> Vec<u32> {
        let mut all = vec![NONE; self.keys.len()];
        let mut written = if so_far { FxHashMap::default() } else { self.first_writes() };
        for at in self.places().filter(|_| !self.has_lists()) {
            for access in self.accesses_of(at) {
                match *access {
                    Access::Read { key, value }
                        if all[key as usize] == NONE && !written.contains_key(&(key, value)) =>
                    {
                        all[key as usize] = value;
                    }
                    Access::Write { key, value } if self.outcome(at) != Outcome::Aborted => {
                        written.insert((key, value), at);
                    }
                    _ => {}
                }
            }
        }
        all
    }

    /// For each key and value, the place among all events at which somebody first asked to write
    /// it.
    fn first_writes(&self) -> FxHashMap<(u32, u32), u32> {
        let mut first = FxHashMap::default();
        for at in self.places() {
            for access in self.accesses_of(at) {
                if let Access::Write { key, value } = *access {
                    first.entry((key, value)).or_insert(self.records[at as usize].invoked);
                }
            }
        }
        first
    }

    /// For each register, a value other than nil that was read before anybody had asked to write
    /// it, with the line. Empty if a register has two: they cannot both have been there at first.
    pub(crate) fn early_values(&self) -> Vec<(Value, u32)> {
        let written = if self.has_lists() { FxHashMap::default() } else { self.first_writes() };
        let (mut by_key, mut early) = (FxHashMap::default(), Vec::new());
        for (at, one) in self.places().zip(&self.records) {
            for access in self.accesses_of(at) {
                let Access::Read { key, value } = *access else { continue };
                if value == NIL || written.get(&(key, value)).is_some_and(|at| *at < one.returned) {
                    continue;
                }
                match by_key.insert(key, value) {
                    None => early.push((self.value(value), one.line)),
                    Some(other) if other != value => return Vec::new(),
                    Some(_) => {}
                }
            }
        }
        early
    }
}
