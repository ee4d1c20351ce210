//! All transactions of a history in flat arrays, with numbers for keys and values.
//!
//! The reads of a list are mostly prefixes of each other, so their elements are stored once. A
//! transaction then takes some 70 bytes, however long the lists are that it reads.

use std::ops::Range;
use std::sync::Arc;

use rustc_hash::{FxHashMap, FxHashSet};

use super::{Outcome, Step, Transaction};
use crate::event::BadHistory;
use crate::value::Value;

/// No transaction, process, place or value.
pub(crate) const NONE: u32 = u32::MAX;

/// The number of nil. An integer from 0 up to it is its own number.
pub(super) const NIL: u32 = 1 << 31;

/// Interned values.
#[derive(Clone, Debug, Default)]
struct Values {
    all: Vec<Value>,
    numbers: FxHashMap<Value, u32>,
}

impl Values {
    #[inline]
    fn find(&self, value: &Value) -> Option<u32> {
        match value {
            Value::Int(small) if (0..i64::from(NIL)).contains(small) => Some(*small as u32),
            Value::Nil => Some(NIL),
            _ => self.numbers.get(value).copied(),
        }
    }

    #[inline]
    fn intern(&mut self, value: &Value) -> u32 {
        self.find(value).unwrap_or_else(|| {
            self.all.push(value.clone());
            self.numbers.insert(value.clone(), NIL + self.all.len() as u32);
            NIL + self.all.len() as u32
        })
    }

    fn get(&self, number: u32) -> Value {
        match number.checked_sub(NIL) {
            None => Value::Int(number.into()),
            Some(0) => Value::Nil,
            Some(at) => self.all[at as usize - 1].clone(),
        }
    }
}

/// A step of a transaction, in numbers.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Access {
    /// A write of a register, or an append to a list.
    Write { key: u32, value: u32 },
    /// A read of a register by a committed transaction.
    Read { key: u32, value: u32 },
    /// A read of a list by a committed transaction. It gave the first elements of a branch.
    List { key: u32, branch: u32, len: u32 },
    /// A read whose result is not known.
    Unknown { key: u32 },
}

impl Access {
    pub(crate) fn key(self) -> u32 {
        let (Self::Write { key, .. }
        | Self::Read { key, .. }
        | Self::List { key, .. }
        | Self::Unknown { key }) = self;
        key
    }

    pub(crate) fn is_write(self) -> bool {
        matches!(self, Self::Write { .. })
    }
}

/// A transaction without its steps. The fields are those of [`Transaction`], or [`NONE`].
#[derive(Clone, Debug)]
pub(crate) struct Record {
    pub(crate) process: u32,
    pub(crate) invoked: u32,
    pub(crate) returned: u32,
    pub(crate) line: u32,
    pub(crate) outcome: Outcome,
    pub(crate) steps: Range<u32>,
}

/// The transactions of a history, in the order of their invocations.
#[derive(Clone, Debug, Default)]
pub struct Transactions {
    pub(crate) records: Vec<Record>,
    pub(crate) accesses: Vec<Access>,
    /// The lists that were read, without those that are a prefix of an earlier or the next one.
    pub(crate) branches: Vec<Vec<u32>>,
    /// The value that each key is.
    pub(crate) keys: Vec<u32>,
    values: Arc<Values>,
    has_lists: bool,
}

impl Transactions {
    /// Stores transactions. `has_lists` says that keys hold lists even if nothing is appended.
    ///
    /// # Errors
    ///
    /// If lists and registers are mixed, or if a committed transaction has no answer.
    pub fn new(all: &[Transaction], has_lists: bool) -> Result<Self, BadHistory> {
        let mut builder = Builder::default();
        for one in all {
            if one.outcome == Outcome::Committed && one.returned.is_none() {
                let what = "the transaction took effect, and has no answer".into();
                return Err(BadHistory { line: one.line, column: None, what });
            }
            builder.begin(&one.process, one.outcome, (one.invoked, one.returned), one.line);
            for step in &one.steps {
                match step {
                    Step::Read { key, value } => builder.read(key, value.as_ref()),
                    Step::Write { key, value } => builder.write(key, value, false),
                    Step::Append { key, value } => builder.write(key, value, true),
                }
            }
        }
        builder.finish(has_lists)
    }

    /// The number of transactions, failed ones included.
    #[must_use]
    pub fn len(&self) -> usize {
        self.records.len()
    }

    /// True if there is none.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.records.is_empty()
    }

    /// True if keys hold lists, and false if they hold registers.
    #[must_use]
    pub fn has_lists(&self) -> bool {
        self.has_lists
    }

    /// The number of transactions with an outcome.
    #[must_use]
    pub fn count(&self, outcome: Outcome) -> usize {
        self.records.iter().filter(|one| one.outcome == outcome).count()
    }

    /// True if a value other than a small integer or nil occurs in them.
    #[must_use]
    pub fn has_value(&self, value: &Value) -> bool {
        self.values.numbers.contains_key(value)
    }

    /// The number of processes.
    #[must_use]
    pub fn processes(&self) -> usize {
        self.records.iter().map(|one| one.process).collect::<FxHashSet<u32>>().len()
    }

    /// The numbers of the steps of the transaction at a place below [`Transactions::len`].
    #[must_use]
    pub fn steps(&self, at: u32) -> Range<usize> {
        let steps = &self.records[at as usize].steps;
        steps.start as usize..steps.end as usize
    }

    /// The place among all events, and the line, of the invocation of a transaction.
    #[must_use]
    pub fn invocation(&self, at: u32) -> (u32, u32) {
        (self.records[at as usize].invoked, self.records[at as usize].line)
    }

    /// The transaction at a place below [`Transactions::len`].
    #[must_use]
    pub fn get(&self, at: u32) -> Transaction {
        let step = |access: &Access| {
            let key = self.key(access.key());
            match *access {
                Access::Write { value, .. } if self.has_lists => {
                    Step::Append { key, value: self.value(value) }
                }
                Access::Write { value, .. } => Step::Write { key, value: self.value(value) },
                Access::Read { value, .. } => Step::Read { key, value: Some(self.value(value)) },
                Access::List { .. } => {
                    let elements = self.found(access).iter().map(|one| self.value(*one));
                    Step::Read { key, value: Some(Value::List(elements.collect())) }
                }
                Access::Unknown { .. } => Step::Read { key, value: None },
            }
        };
        let Record { process, invoked, returned, line, outcome, .. } = self.records[at as usize];
        Transaction {
            process: if process == NONE { Value::Nil } else { self.value(process) },
            steps: self.accesses_of(at).iter().map(step).collect(),
            invoked,
            returned: (returned != NONE).then_some(returned),
            outcome,
            line,
        }
    }

    pub(crate) fn places(&self) -> Range<u32> {
        0..self.records.len() as u32
    }

    pub(crate) fn accesses_of(&self, at: u32) -> &[Access] {
        &self.accesses[self.steps(at)]
    }

    pub(crate) fn outcome(&self, at: u32) -> Outcome {
        self.records[at as usize].outcome
    }

    pub(crate) fn is_committed(&self, at: u32) -> bool {
        self.outcome(at) == Outcome::Committed
    }

    /// What a read found: the elements of a list, or the value of a register. Empty for others.
    pub(crate) fn found<'a>(&'a self, access: &'a Access) -> &'a [u32] {
        match access {
            Access::List { len: 0, .. } | Access::Write { .. } | Access::Unknown { .. } => &[],
            Access::List { branch, len, .. } => &self.branches[*branch as usize][..*len as usize],
            Access::Read { value, .. } => std::slice::from_ref(value),
        }
    }

    pub(crate) fn key(&self, key: u32) -> Value {
        self.value(self.keys[key as usize])
    }

    pub(crate) fn value(&self, value: u32) -> Value {
        self.values.get(value)
    }

    pub(super) fn number_of(&self, value: &Value) -> Option<u32> {
        self.values.find(value)
    }

    /// The bytes that it holds, about.
    pub(crate) fn bytes(&self) -> usize {
        // An element of a list is stored about once, and is the value of a write.
        self.records.len() * size_of::<Record>()
            + self.accesses.len() * (size_of::<Access>() + 4)
            + self.keys.len() * 64
            + self.values.all.len() * 160
    }

    /// True if a committed transaction has read a value, and true if one has a read without any.
    pub(crate) fn answered_reads(&self) -> (bool, bool) {
        let committed = || self.places().filter(|at| self.is_committed(*at));
        let any = |is: fn(&Access) -> bool| committed().flat_map(|at| self.accesses_of(at)).any(is);
        let has_value = any(|one| matches!(one, Access::Read { .. } | Access::List { .. }));
        (has_value, any(|one| matches!(one, Access::Unknown { .. })))
    }

    /// The history of some transactions alone. `kept` must be sorted.
    ///
    /// What the others write is struck from lists, and a read of a register that may have seen one
    /// of them is forgotten. So if the whole history keeps a level, the result does too.
    pub(crate) fn restricted(&self, kept: &[u32]) -> Self {
        const INSIDE: u8 = 1;
        const OUTSIDE: u8 = 2;
        let mut writers: FxHashMap<(u32, u32), u8> = FxHashMap::default();
        let mut is_read = vec![false; self.keys.len()];
        for access in kept.iter().flat_map(|at| self.accesses_of(*at)) {
            is_read[access.key() as usize] = true;
            writers.extend(self.found(access).iter().map(|value| ((access.key(), *value), 0)));
        }
        let mut inside = kept.iter().peekable();
        for at in self.places() {
            let side = if inside.next_if_eq(&&at).is_some() { INSIDE } else { OUTSIDE };
            for access in self.accesses_of(at) {
                if let Access::Write { key, value } = *access
                    && is_read[key as usize]
                    && let Some(sides) = writers.get_mut(&(key, value))
                {
                    *sides |= side;
                }
            }
        }
        let mut builder = Builder::default();
        for at in kept {
            builder.open(self.records[*at as usize].clone());
            for access in self.accesses_of(*at) {
                let key = builder.key(self.keys[access.key() as usize]);
                let sides = |value: &u32| writers[&(access.key(), *value)];
                let is_unclear = |value: &u32| sides(value) == INSIDE | OUTSIDE;
                let found = self.found(access);
                let access = match *access {
                    Access::Write { value, .. } => Access::Write { key, value },
                    Access::Read { value, .. } if sides(&value) & OUTSIDE == 0 => {
                        Access::Read { key, value }
                    }
                    Access::List { .. } if !found.iter().any(is_unclear) => {
                        builder.elements.clear();
                        builder.elements.extend(found.iter().filter(|one| sides(one) != OUTSIDE));
                        builder.list(key)
                    }
                    _ => Access::Unknown { key },
                };
                builder.push(access);
            }
        }
        Self { values: Arc::clone(&self.values), has_lists: self.has_lists, ..builder.table }
    }
}

/// Stores transactions one by one, in any order.
#[derive(Default)]
pub(crate) struct Builder {
    table: Transactions,
    values: Values,
    /// The number of each key, by its value.
    numbers: FxHashMap<u32, u32>,
    /// For each key, the branch of its latest read.
    branches: Vec<u32>,
    /// The list that is being read.
    elements: Vec<u32>,
    /// The first lines with a write of a register and with an append.
    lines: [Option<u32>; 2],
}

impl Builder {
    /// Begins a transaction. Its steps follow.
    pub(crate) fn begin(
        &mut self,
        process: &Value,
        outcome: Outcome,
        (invoked, returned): (u32, Option<u32>),
        line: u32,
    ) {
        let process = if *process == Value::Nil { NONE } else { self.values.intern(process) };
        let returned = returned.filter(|_| outcome == Outcome::Committed).unwrap_or(NONE);
        self.open(Record { process, invoked, returned, line, outcome, steps: 0..0 });
    }

    fn open(&mut self, record: Record) {
        let start = self.table.accesses.len() as u32;
        self.table.records.push(Record { steps: start..start, ..record });
    }

    fn record(&mut self) -> &mut Record {
        self.table.records.last_mut().expect("a transaction has begun")
    }

    fn push(&mut self, access: Access) {
        self.table.accesses.push(access);
        self.record().steps.end += 1;
    }

    fn key(&mut self, value: u32) -> u32 {
        *self.numbers.entry(value).or_insert_with(|| {
            self.table.keys.push(value);
            self.branches.push(NONE);
            self.table.keys.len() as u32 - 1
        })
    }

    pub(crate) fn write(&mut self, key: &Value, value: &Value, appends: bool) {
        let (key, value) = (self.values.intern(key), self.values.intern(value));
        let (key, line) = (self.key(key), self.record().line);
        self.lines[usize::from(appends)].get_or_insert(line);
        self.push(Access::Write { key, value });
    }

    pub(crate) fn read(&mut self, key: &Value, value: Option<&Value>) {
        let key = self.values.intern(key);
        let key = self.key(key);
        let access = match value.filter(|_| self.record().outcome == Outcome::Committed) {
            None => Access::Unknown { key },
            Some(Value::List(elements)) => {
                self.elements.clear();
                self.elements.extend(elements.iter().map(|one| self.values.intern(one)));
                self.list(key)
            }
            Some(value) => Access::Read { key, value: self.values.intern(value) },
        };
        self.push(access);
    }

    /// Stores `elements` as a read of a key.
    fn list(&mut self, key: u32) -> Access {
        let (branches, latest) = (&mut self.table.branches, &mut self.branches[key as usize]);
        let known = branches.get_mut(*latest as usize);
        match known.filter(|known| known.iter().zip(&self.elements).all(|(old, new)| old == new)) {
            Some(known) => known.extend(self.elements.iter().skip(known.len())),
            None => {
                *latest = branches.len() as u32;
                branches.push(self.elements.clone());
            }
        }
        Access::List { key, branch: *latest, len: self.elements.len() as u32 }
    }

    /// The bytes that it holds, about.
    pub(crate) fn bytes(&self) -> usize {
        self.table.bytes() + self.values.all.len() * 160
    }

    /// Decides whether keys hold lists or registers, and gives all reads that form.
    pub(crate) fn finish(mut self, has_lists: bool) -> Result<Transactions, BadHistory> {
        let table = &mut self.table;
        table.records.sort_by_key(|one| one.invoked);
        let finds_nothing = |access: &Access| table.found(access).iter().all(|one| *one == NIL);
        table.has_lists = match self.lines {
            [Some(one), Some(other)] => {
                let what = format!(
                    "a history of transactions either appends to lists or writes registers, and \
                     this one does both: the other is in line {}",
                    one.min(other)
                );
                return Err(BadHistory { line: one.max(other), column: None, what });
            }
            [None, None] => {
                has_lists || !table.branches.is_empty() && table.accesses.iter().all(finds_nothing)
            }
            [_, appends] => appends.is_some(),
        };
        for at in table.places() {
            for step in table.steps(at) {
                table.accesses[step] = match (table.accesses[step], table.has_lists) {
                    (Access::Read { key, value: NIL }, true) => {
                        Access::List { key, branch: NONE, len: 0 }
                    }
                    (Access::Read { key, value }, true) => {
                        let [key, value] =
                            [table.keys[key as usize], value].map(|one| self.values.get(one));
                        let what =
                            format!("lists are appended to, and the read of {key} gave {value}");
                        let line = table.records[at as usize].line;
                        return Err(BadHistory { line, column: None, what });
                    }
                    (list @ Access::List { key, .. }, false) => {
                        let elements = table.found(&list).iter().map(|one| self.values.get(*one));
                        let value = Value::List(elements.collect());
                        Access::Read { key, value: self.values.intern(&value) }
                    }
                    (access, _) => access,
                };
            }
        }
        Ok(Transactions { values: Arc::new(self.values), ..self.table })
    }
}
