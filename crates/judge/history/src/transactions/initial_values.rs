//! Infers the initial values of registers if the user has not specified them.

use rustc_hash::FxHashMap;

use super::table::NIL;
use super::{InternedMicroOp, NONE, TransactionOutcome, Transactions};
use crate::object_type::InitialValue;

impl Transactions {
    /// Returns the interned initial value of each register. An unknown one is the first value read
    /// that no transaction writes, or else, as a guess, one that is read before its write was
    /// invoked.
    pub(crate) fn initial(&self, initial: &InitialValue) -> Vec<u32> {
        match initial.known() {
            Some(value) => vec![self.number_of(value).unwrap_or(NONE); self.keys.len()],
            None => {
                let both = self.first_unwritten(false).into_iter().zip(self.first_unwritten(true));
                both.map(|(certain, guess)| if certain == NONE { guess } else { certain }).collect()
            }
        }
    }

    /// Returns, for each register, the first value read that no transaction writes, or [`NONE`].
    /// With `earlier_only`, only the writes of earlier transactions that did not abort count.
    pub(super) fn first_unwritten(&self, earlier_only: bool) -> Vec<u32> {
        let mut all = vec![NONE; self.keys.len()];
        let mut written = if earlier_only { FxHashMap::default() } else { self.first_writes() };
        for at in self.indices().filter(|_| !self.has_lists()) {
            for access in self.accesses_of(at) {
                match *access {
                    InternedMicroOp::Read { key, value }
                        if all[key as usize] == NONE && !written.contains_key(&(key, value)) =>
                    {
                        all[key as usize] = value;
                    }
                    InternedMicroOp::Write { key, value }
                        if self.outcome(at) != TransactionOutcome::Aborted =>
                    {
                        written.insert((key, value), at);
                    }
                    _ => {}
                }
            }
        }
        all
    }

    /// Returns the first value that was read from a register before any write of it was invoked.
    pub(crate) fn first_read_before_write(&self) -> Option<u32> {
        let written = self.first_writes();
        self.indices().find_map(|at| {
            let returned = self.records[at as usize].returned;
            self.accesses_of(at).iter().find_map(|access| {
                let InternedMicroOp::Read { key, value } = *access else { return None };
                let is_early = written.get(&(key, value)).is_none_or(|write| *write > returned);
                (is_early && value != NIL).then_some(value)
            })
        })
    }

    /// Returns, for each key and value, the event index of the first invocation that writes it.
    fn first_writes(&self) -> FxHashMap<(u32, u32), u32> {
        let mut first = FxHashMap::default();
        for at in self.indices() {
            for access in self.accesses_of(at) {
                if let InternedMicroOp::Write { key, value } = *access {
                    first.entry((key, value)).or_insert(self.records[at as usize].invoked);
                }
            }
        }
        first
    }
}
