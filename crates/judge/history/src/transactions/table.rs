//! Stores the transactions of a history in flat arrays, with interned keys and values.
//!
//! The reads of a list are mostly prefixes of one another, so their elements are stored only once.
//! A transaction then takes about 70 bytes, however long the lists that it reads.

use std::ops::Range;
use std::sync::Arc;

use rustc_hash::{FxHashMap, FxHashSet};

use super::{Transaction, TransactionOutcome, TransactionStep};
use crate::event::HistoryError;
use crate::value::Value;

/// The sentinel for an absent transaction, process, index or value.
pub(crate) const NONE: u32 = u32::MAX;

/// The id that represents the value nil in the value interner. A non-negative integer below this id
/// is used as its own id.
pub(super) const NIL: u32 = 1 << 31;

/// A two-way map between values and integer ids.
#[derive(Clone, Debug, Default)]
struct ValueInterner {
    all: Vec<Value>,
    numbers: FxHashMap<Value, u32>,
}

impl ValueInterner {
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

/// A read, write or append of a transaction, with its key and value interned.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum InternedMicroOp {
    /// A transaction step that writes a register or appends to a list.
    Write { key: u32, value: u32 },
    /// A read of a register by a committed transaction.
    Read { key: u32, value: u32 },
    /// A read of a list by a committed transaction. It returned the first `len` elements of
    /// `Transactions::branches[branch]`.
    ListRead { key: u32, branch: u32, len: u32 },
    /// A transaction step that reads a key with an unknown result, for example because the
    /// transaction is not known to have committed.
    UnknownRead { key: u32 },
}

impl InternedMicroOp {
    pub(crate) fn key(self) -> u32 {
        let (Self::Write { key, .. }
        | Self::Read { key, .. }
        | Self::ListRead { key, .. }
        | Self::UnknownRead { key }) = self;
        key
    }

    pub(crate) fn is_write(self) -> bool {
        matches!(self, Self::Write { .. })
    }
}

/// The metadata of a stored transaction. The fields match those of [`Transaction`], with [`NONE`]
/// for an absent value.
#[derive(Clone, Debug)]
pub(crate) struct TransactionRecord {
    pub(crate) process: u32,
    pub(crate) invoked: u32,
    pub(crate) returned: u32,
    pub(crate) line: u32,
    pub(crate) outcome: TransactionOutcome,
    pub(crate) steps: Range<u32>,
}

/// The transactions of a history in compact form, in invocation order.
#[derive(Clone, Debug, Default)]
pub struct Transactions {
    pub(crate) records: Vec<TransactionRecord>,
    pub(crate) accesses: Vec<InternedMicroOp>,
    /// The lists that reads returned, as interned elements. Successive reads of a key share one
    /// entry as long as one list is a prefix of the other.
    pub(crate) branches: Vec<Vec<u32>>,
    /// For each key index, the interned id of the key itself.
    pub(crate) keys: Vec<u32>,
    values: Arc<ValueInterner>,
    has_lists: bool,
}

impl Transactions {
    /// Stores transactions in compact form. `has_lists` declares that keys hold lists even if
    /// nothing is appended.
    ///
    /// # Errors
    ///
    /// Fails if lists and registers are mixed, or if a committed transaction has no completion.
    pub fn new(all: &[Transaction], has_lists: bool) -> Result<Self, HistoryError> {
        let mut builder = TransactionsBuilder::default();
        for one in all {
            if one.outcome == TransactionOutcome::Committed && one.returned.is_none() {
                let message = "the transaction is committed but has no completion".into();
                return Err(HistoryError { line: one.line, column: None, message });
            }
            builder.begin(&one.process, one.outcome, (one.invoked, one.returned), one.line);
            for step in &one.steps {
                match step {
                    TransactionStep::Read { key, value } => builder.read(key, value.as_ref()),
                    TransactionStep::Write { key, value } => builder.write(key, value, false),
                    TransactionStep::Append { key, value } => builder.write(key, value, true),
                }
            }
        }
        builder.finish(has_lists)
    }

    /// Returns the number of transactions, including aborted ones.
    #[must_use]
    pub fn len(&self) -> usize {
        self.records.len()
    }

    /// Returns whether there are no transactions.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.records.is_empty()
    }

    /// Returns true if the keys of the transaction history hold lists, and false if they hold
    /// registers.
    #[must_use]
    pub fn has_lists(&self) -> bool {
        self.has_lists
    }

    /// Returns the number of transactions with the given outcome.
    #[must_use]
    pub fn count(&self, outcome: TransactionOutcome) -> usize {
        self.records.iter().filter(|one| one.outcome == outcome).count()
    }

    /// Returns whether `value` occurs in the transactions. Always false for nil and small
    /// non-negative integers, which are not interned.
    #[must_use]
    pub fn has_value(&self, value: &Value) -> bool {
        self.values.numbers.contains_key(value)
    }

    /// Returns the number of distinct client processes that issued the transactions. All
    /// transactions without a process count as one.
    #[must_use]
    pub fn processes(&self) -> usize {
        self.records.iter().map(|one| one.process).collect::<FxHashSet<u32>>().len()
    }

    /// Returns the range of indices, in the flat array of all reads and writes, that belong to
    /// transaction `at`, which must be below [`Transactions::len`].
    #[must_use]
    pub fn steps(&self, at: u32) -> Range<usize> {
        let steps = &self.records[at as usize].steps;
        steps.start as usize..steps.end as usize
    }

    /// Returns the event index and the line number of the invocation of transaction `at`.
    #[must_use]
    pub fn invocation(&self, at: u32) -> (u32, u32) {
        (self.records[at as usize].invoked, self.records[at as usize].line)
    }

    /// Returns the transaction with index `at`, which must be below [`Transactions::len`], with its
    /// interned keys and values converted back to plain values.
    #[must_use]
    pub fn get(&self, at: u32) -> Transaction {
        let step = |access: &InternedMicroOp| {
            let key = self.key(access.key());
            match *access {
                InternedMicroOp::Write { value, .. } if self.has_lists => {
                    TransactionStep::Append { key, value: self.value(value) }
                }
                InternedMicroOp::Write { value, .. } => {
                    TransactionStep::Write { key, value: self.value(value) }
                }
                InternedMicroOp::Read { value, .. } => {
                    TransactionStep::Read { key, value: Some(self.value(value)) }
                }
                InternedMicroOp::ListRead { .. } => {
                    let elements = self.read_result(access).iter().map(|one| self.value(*one));
                    TransactionStep::Read { key, value: Some(Value::List(elements.collect())) }
                }
                InternedMicroOp::UnknownRead { .. } => TransactionStep::Read { key, value: None },
            }
        };
        let TransactionRecord { process, invoked, returned, line, outcome, .. } =
            self.records[at as usize];
        Transaction {
            process: if process == NONE { Value::Nil } else { self.value(process) },
            steps: self.accesses_of(at).iter().map(step).collect(),
            invoked,
            returned: (returned != NONE).then_some(returned),
            outcome,
            line,
        }
    }

    pub(crate) fn indices(&self) -> Range<u32> {
        0..self.records.len() as u32
    }

    pub(crate) fn accesses_of(&self, at: u32) -> &[InternedMicroOp] {
        &self.accesses[self.steps(at)]
    }

    pub(crate) fn outcome(&self, at: u32) -> TransactionOutcome {
        self.records[at as usize].outcome
    }

    pub(crate) fn is_committed(&self, at: u32) -> bool {
        self.outcome(at) == TransactionOutcome::Committed
    }

    /// Returns the result of a read: the elements of a list, or the value of a register. It is
    /// empty for other steps.
    pub(crate) fn read_result<'a>(&'a self, access: &'a InternedMicroOp) -> &'a [u32] {
        match access {
            InternedMicroOp::ListRead { len: 0, .. }
            | InternedMicroOp::Write { .. }
            | InternedMicroOp::UnknownRead { .. } => &[],
            InternedMicroOp::ListRead { branch, len, .. } => {
                &self.branches[*branch as usize][..*len as usize]
            }
            InternedMicroOp::Read { value, .. } => std::slice::from_ref(value),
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

    /// Returns the approximate memory that the transaction table uses, in bytes.
    pub(crate) fn bytes(&self) -> usize {
        // A list element is stored about once, so count 4 bytes for the step that appended it.
        self.records.len() * size_of::<TransactionRecord>()
            + self.accesses.len() * (size_of::<InternedMicroOp>() + 4)
            + self.keys.len() * 64
            + self.values.all.len() * 160
    }

    /// Returns whether a committed transaction has a read with a known result, and whether one has
    /// a read with an unknown result.
    pub(crate) fn committed_read_kinds(&self) -> (bool, bool) {
        let committed = || self.indices().filter(|at| self.is_committed(*at));
        let any = |is: fn(&InternedMicroOp) -> bool| {
            committed().flat_map(|at| self.accesses_of(at)).any(is)
        };
        let has_value = any(|one| {
            matches!(one, InternedMicroOp::Read { .. } | InternedMicroOp::ListRead { .. })
        });
        (has_value, any(|one| matches!(one, InternedMicroOp::UnknownRead { .. })))
    }

    /// Returns the subhistory of the transactions `kept`, which must be sorted, with the steps that
    /// `keeps_step` accepts.
    ///
    /// Elements whose append is left out are removed from lists, and a register read that may have
    /// observed a write that is left out goes too. The subhistory therefore satisfies every level
    /// that the whole history does.
    pub(crate) fn restricted(&self, kept: &[u32], keeps_step: impl Fn(usize) -> bool) -> Self {
        const INSIDE: u8 = 1;
        const OUTSIDE: u8 = 2;
        let mut writers: FxHashMap<(u32, u32), u8> = FxHashMap::default();
        let mut is_read = vec![false; self.keys.len()];
        for access in kept.iter().flat_map(|at| self.accesses_of(*at)) {
            is_read[access.key() as usize] = true;
            writers
                .extend(self.read_result(access).iter().map(|value| ((access.key(), *value), 0)));
        }
        let mut inside = kept.iter().peekable();
        for at in self.indices() {
            let is_kept = inside.next_if_eq(&&at).is_some();
            for step in self.steps(at) {
                if let InternedMicroOp::Write { key, value } = self.accesses[step]
                    && is_read[key as usize]
                    && let Some(sides) = writers.get_mut(&(key, value))
                {
                    *sides |= if is_kept && keeps_step(step) { INSIDE } else { OUTSIDE };
                }
            }
        }
        let mut builder = TransactionsBuilder::default();
        for at in kept {
            builder.open(self.records[*at as usize].clone());
            for step in self.steps(*at).filter(|step| keeps_step(*step)) {
                let access = &self.accesses[step];
                let key = builder.key(self.keys[access.key() as usize]);
                let sides = |value: &u32| writers[&(access.key(), *value)];
                let is_unclear = |value: &u32| sides(value) == INSIDE | OUTSIDE;
                let result = self.read_result(access);
                let access = match *access {
                    InternedMicroOp::Write { value, .. } => InternedMicroOp::Write { key, value },
                    InternedMicroOp::Read { value, .. } if sides(&value) & OUTSIDE == 0 => {
                        InternedMicroOp::Read { key, value }
                    }
                    InternedMicroOp::ListRead { .. } if !result.iter().any(is_unclear) => {
                        builder.elements.clear();
                        // One element that nobody appended shows as much as many.
                        let garbage = result.iter().find(|one| sides(one) == 0);
                        let stays = |one: &&u32| sides(one) == INSIDE || Some(*one) == garbage;
                        builder.elements.extend(result.iter().filter(stays));
                        builder.list(key)
                    }
                    _ => continue,
                };
                builder.push(access);
            }
        }
        Self { values: Arc::clone(&self.values), has_lists: self.has_lists, ..builder.table }
    }
}

/// Builds `Transactions` from transactions that are added one at a time, in any order.
#[derive(Clone, Default)]
pub(crate) struct TransactionsBuilder {
    table: Transactions,
    values: ValueInterner,
    /// Maps the interned id of each key to its dense key index.
    numbers: FxHashMap<u32, u32>,
    /// For each key, the index in `Transactions::branches` of its latest list read.
    branches: Vec<u32>,
    /// A buffer for the elements of the list read being added.
    elements: Vec<u32>,
    /// The lines of the first register write and of the first append, to detect histories that mix
    /// them.
    lines: [Option<u32>; 2],
}

impl TransactionsBuilder {
    /// Returns a builder whose keys are registers, even if they are only read as empty lists.
    pub(crate) fn of_registers() -> Self {
        Self { lines: [Some(1), None], ..Self::default() }
    }

    /// Starts a transaction. Subsequent reads and writes are added to it.
    pub(crate) fn begin(
        &mut self,
        process: &Value,
        outcome: TransactionOutcome,
        (invoked, returned): (u32, Option<u32>),
        line: u32,
    ) {
        let process = if *process == Value::Nil { NONE } else { self.values.intern(process) };
        let returned =
            returned.filter(|_| outcome == TransactionOutcome::Committed).unwrap_or(NONE);
        self.open(TransactionRecord { process, invoked, returned, line, outcome, steps: 0..0 });
    }

    fn open(&mut self, record: TransactionRecord) {
        let start = self.table.accesses.len() as u32;
        self.table.records.push(TransactionRecord { steps: start..start, ..record });
    }

    fn record(&mut self) -> &mut TransactionRecord {
        self.table.records.last_mut().expect("a transaction has begun")
    }

    fn push(&mut self, access: InternedMicroOp) {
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
        self.push(InternedMicroOp::Write { key, value });
    }

    pub(crate) fn read(&mut self, key: &Value, value: Option<&Value>) {
        let key = self.values.intern(key);
        let key = self.key(key);
        let access = match value.filter(|_| self.record().outcome == TransactionOutcome::Committed)
        {
            None => InternedMicroOp::UnknownRead { key },
            Some(Value::List(elements)) => {
                self.elements.clear();
                self.elements.extend(elements.iter().map(|one| self.values.intern(one)));
                self.list(key)
            }
            Some(value) => InternedMicroOp::Read { key, value: self.values.intern(value) },
        };
        self.push(access);
    }

    /// Stores the buffered `elements` as the result of a list read of `key`, sharing storage with
    /// the previous read if one list is a prefix of the other.
    fn list(&mut self, key: u32) -> InternedMicroOp {
        let (branches, latest) = (&mut self.table.branches, &mut self.branches[key as usize]);
        let known = branches.get_mut(*latest as usize);
        match known.filter(|known| known.iter().zip(&self.elements).all(|(old, new)| old == new)) {
            Some(known) => known.extend(self.elements.iter().skip(known.len())),
            None => {
                *latest = branches.len() as u32;
                branches.push(self.elements.clone());
            }
        }
        InternedMicroOp::ListRead { key, branch: *latest, len: self.elements.len() as u32 }
    }

    /// Gives each event the position that `positions` has at its present one.
    pub(crate) fn reorder(&mut self, positions: &[u32]) {
        for one in &mut self.table.records {
            one.invoked = positions[one.invoked as usize];
            one.returned = positions.get(one.returned as usize).copied().unwrap_or(NONE);
        }
    }

    /// Returns the approximate memory that the transactions added so far use, in bytes.
    pub(crate) fn bytes(&self) -> usize {
        self.table.bytes() + self.values.all.len() * 160
    }

    /// Determines whether the keys hold lists or registers, converts all reads accordingly, and
    /// returns the transactions.
    pub(crate) fn finish(mut self, has_lists: bool) -> Result<Transactions, HistoryError> {
        let table = &mut self.table;
        table.records.sort_by_key(|one| one.invoked);
        let finds_nothing =
            |access: &InternedMicroOp| table.read_result(access).iter().all(|one| *one == NIL);
        table.has_lists = match self.lines {
            [Some(one), Some(other)] => {
                let message = format!(
                    "a history of transactions either appends to lists or writes registers, and \
                     this one does both: the other is in line {}",
                    one.min(other)
                );
                return Err(HistoryError { line: one.max(other), column: None, message });
            }
            [None, None] => {
                has_lists || !table.branches.is_empty() && table.accesses.iter().all(finds_nothing)
            }
            [_, appends] => appends.is_some(),
        };
        for at in table.indices() {
            for step in table.steps(at) {
                table.accesses[step] = match (table.accesses[step], table.has_lists) {
                    (InternedMicroOp::Read { key, value: NIL }, true) => {
                        InternedMicroOp::ListRead { key, branch: NONE, len: 0 }
                    }
                    (InternedMicroOp::Read { key, value }, true) => {
                        let [key, value] =
                            [table.keys[key as usize], value].map(|one| self.values.get(one));
                        let message =
                            format!("keys hold lists, but the read of {key} returned {value}");
                        let line = table.records[at as usize].line;
                        return Err(HistoryError { line, column: None, message });
                    }
                    (list @ InternedMicroOp::ListRead { key, .. }, false) => {
                        let elements =
                            table.read_result(&list).iter().map(|one| self.values.get(*one));
                        let value = Value::List(elements.collect());
                        InternedMicroOp::Read { key, value: self.values.intern(&value) }
                    }
                    (access, _) => access,
                };
            }
        }
        Ok(Transactions { values: Arc::new(self.values), ..self.table })
    }
}
