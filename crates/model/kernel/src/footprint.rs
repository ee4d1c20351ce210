//! What a step tells a proof for any number of ballots: which variables it has touched, and what
//! it has done with ballots (decisions 0064 and 0077).

use crate::{Fields, Process};

/// A variable of a process: a field in Rust, or an attribute in Python. A set of variables is a
/// `u64`, in which bit k stands for variable k.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Variable {
    /// Its name in the code.
    pub name: &'static str,
    /// Whether it is part of the stable storage.
    pub is_durable: bool,
    /// Whether it is a *table*: a map or a set whose steps report each key that they use. An
    /// *entry* of a table belongs to the largest ballot in its key.
    pub is_table: bool,
    /// Whether a boot reports that it has read the variable. In Rust it cannot, and any other step
    /// reports all variables of the protocol that has handled it.
    pub is_traced: bool,
}

/// What a step has done that matters to a proof for any number of ballots.
#[derive(Clone, Copy, Default, PartialEq, Eq, Hash, Debug)]
pub struct Footprint {
    /// The variables that the step has read.
    pub reads: u64,
    /// The variables that the step may have changed.
    pub writes: u64,
    /// The timers that have fired in the step, or that it has set or cancelled. The engine gives a
    /// bit to each timer.
    pub timers: u64,
    /// What the step has done with the entries of tables.
    pub entries: EntryUse,
    /// The number of new ballots that the step has asked for.
    pub new_ballots: u8,
    /// Whether it has asked for a ballot above one that is older than the current ballot.
    pub is_above_older: bool,
    /// The process to which the current ballot must belong for this step to happen. For an epoch,
    /// that is the leader which it has if p0 leads epoch 1.
    pub owner: Option<Process>,
    /// Whether it has printed or encoded a ballot, or has made one from a number.
    pub uses_numbers: bool,
}

impl Footprint {
    /// The number of variables that a protocol can have. The engines use the other bits.
    pub const VARIABLES: u32 = 62;
    /// The variable that stands for the inputs of a process.
    pub const INPUTS: u64 = 1 << 62;
    /// The variable that stands for its outputs.
    pub const OUTPUTS: u64 = 1 << 63;

    /// Returns the footprint of a step that does what `self` does, and then what `later` does.
    #[must_use]
    pub fn union(self, later: Self) -> Self {
        Self {
            reads: self.reads | later.reads,
            writes: self.writes | later.writes,
            timers: self.timers | later.timers,
            entries: self.entries.union(later.entries),
            new_ballots: self.new_ballots.max(later.new_ballots),
            is_above_older: self.is_above_older || later.is_above_older,
            owner: self.owner.or(later.owner),
            uses_numbers: self.uses_numbers || later.uses_numbers,
        }
    }

    /// Returns true if the step has done more with ballots than to copy and compare them. What it
    /// does in a proof may then differ from what it does in a run, so the proof has to judge it
    /// even if it seems to have no effect.
    pub fn needs_judging(self) -> bool {
        self.new_ballots > 0 || self.uses_numbers
    }
}

/// What a step has done with [tables](Variable::is_table). A ballot is given by its
/// [key](crate::engine::ballot_key), and 0 stands for none.
#[derive(Clone, Copy, Default, PartialEq, Eq, Hash, Debug)]
pub struct EntryUse {
    /// The ballot of the first entry that the step has read, or has found to be missing.
    pub first_read: u64,
    /// The ballot of the first entry that it has read or written.
    pub first_touched: u64,
    /// Whether it has also touched an entry of another ballot than that.
    pub has_several_ballots: bool,
    /// Whether it has got hold of a whole table, so that it may have read every entry.
    pub reads_whole_table: bool,
    /// The tables that it has emptied or replaced, as a set of variables.
    pub replaced: u64,
}

impl EntryUse {
    /// Returns the use of a step that reads or writes one entry of the ballot with this key.
    pub fn of_entry(key: u64, is_read: bool) -> Self {
        Self { first_read: if is_read { key } else { 0 }, first_touched: key, ..Self::default() }
    }

    /// Returns the use of a step that does what `self` does, and then what `later` does.
    #[must_use]
    pub fn union(self, later: Self) -> Self {
        let first_of = |first: u64, second: u64| if first != 0 { first } else { second };
        let have_different_ballots = self.first_touched != 0
            && later.first_touched != 0
            && self.first_touched != later.first_touched;

        Self {
            first_read: first_of(self.first_read, later.first_read),
            first_touched: first_of(self.first_touched, later.first_touched),
            has_several_ballots: self.has_several_ballots
                || later.has_several_ballots
                || have_different_ballots,
            reads_whole_table: self.reads_whole_table || later.reads_whole_table,
            replaced: self.replaced | later.replaced,
        }
    }
}

/// Returns the indices of the fields in which two values differ, as bits.
pub(crate) fn changed_fields<T: Fields + Clone + Eq>(before: &T, after: &T) -> u64 {
    let mut changed = 0;
    if before == after {
        return changed;
    }

    for index in 0..T::field_names().len() {
        let mut with_one_change = before.clone();
        with_one_change.swap_field(&mut after.clone(), index);
        if with_one_change != *before {
            changed |= 1 << index;
        }
    }
    changed
}
