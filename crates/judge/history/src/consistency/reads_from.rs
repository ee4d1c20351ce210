//! Derives the reads-from relation of register histories: for each read, the write that it
//! observed.

use std::collections::HashMap;

use rustc_hash::FxBuildHasher;

use crate::history::History;
use crate::linearizability::KeyOperations;
use crate::object_type::{InitialValue, ObjectType};
use crate::token_lists::{TokenListOperation, TokenListSubhistory, TokenRange};

/// The source of the value that a register access read.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum ReadSource {
    /// Unconstrained: the access reads nothing, or its value could have been present at any time.
    Any,
    /// The access read the register's initial value.
    Initial,
    /// The access read the value of the write with this index among the accesses.
    Write(u32),
    /// A write outside the subset under test, which may take effect immediately before the read.
    Omitted,
    /// No operation wrote the value: a thin-air read.
    Unwritten,
}

/// An operation that reads a register, writes it, or does both.
#[derive(Clone, Copy, Debug)]
pub(crate) struct RegisterAccess {
    pub(crate) history_index: u32,
    pub(crate) process: u32,
    pub(crate) key: u32,
    pub(crate) source: ReadSource,
    /// The write that this access most likely read from; equal to `source` if that is known.
    guess: ReadSource,
    /// Whether the access overwrites the previous value.
    pub(crate) writes: bool,
    /// The index of the access's completion among the history's events; `None` if it is
    /// indeterminate.
    pub(crate) returned: Option<u32>,
}

impl RegisterAccess {
    /// Creates an access whose source is unconstrained.
    pub(crate) fn new(
        history_index: usize,
        process: u32,
        key: u32,
        writes: bool,
        returned: Option<u32>,
    ) -> Self {
        let (source, guess) = (ReadSource::Any, ReadSource::Any);
        Self { history_index: history_index as u32, process, key, source, guess, writes, returned }
    }
}

/// The reason why the reads-from relation is not uniquely determined.
#[derive(Clone, Copy, Debug)]
pub(crate) enum ReadsFromAmbiguity {
    /// The operations with these history indices wrote the same value.
    DuplicateWrite(u32, u32),
    /// The operation with this history index wrote the initial value again.
    RewritesInitial(u32),
    /// The register's initial value is unknown, so a read may have observed it instead of a write
    /// of the same value.
    UnknownInitial,
}

/// The accesses to all registers of a history, in history order.
#[derive(Default)]
pub(crate) struct RegisterAccesses {
    pub(crate) all: Vec<RegisterAccess>,
    /// The number of distinct registers (keys) that are accessed.
    pub(crate) keys: u32,
    /// The reason why some reads have no unique source; `None` if all have one. Such reads are
    /// treated as unconstrained.
    pub(crate) ambiguity: Option<ReadsFromAmbiguity>,
    /// The history index of a compare-and-set, if there is one.
    pub(crate) cas: Option<u32>,
    /// The reads that revealed the initial value of a register where it was unknown.
    pub(crate) initial_reads: Vec<usize>,
}

/// The writes of one value to a register, in invocation order, and whether it is also the initial
/// value.
#[derive(Default)]
struct ValueWriters {
    all: Vec<u32>,
    is_initial: bool,
}

impl RegisterAccesses {
    /// Collects the accesses to `keys`. Returns `None` unless the object is a register or a
    /// key-value store, or if there are appends or refused compare-and-sets.
    pub(crate) fn new(
        history: &History,
        keys: &[KeyOperations<'_>],
        initial: &InitialValue,
    ) -> Option<Self> {
        if !matches!(history.object, ObjectType::Register | ObjectType::Cas | ObjectType::Kv) {
            return None;
        }
        let mut processes = HashMap::<_, u32, FxBuildHasher>::default();
        let mut accesses = Self::default();
        for (_, operations) in keys {
            let encoded = TokenListSubhistory::new(history.object, operations, initial);
            let mut process = |history_index: usize| {
                let fresh = processes.len() as u32;
                *processes.entry(&history.operations[history_index].process).or_insert(fresh)
            };
            accesses.add_register(&encoded, &mut process)?;
        }
        Some(Self { all: sorted(&accesses.all), ..accesses })
    }

    /// Adds the accesses to one register. Returns `None` if there are appends or refused
    /// compare-and-sets, or if a value is not a single token.
    fn add_register(
        &mut self,
        encoded: &TokenListSubhistory<'_>,
        process: &mut dyn FnMut(usize) -> u32,
    ) -> Option<()> {
        let token = |part: &TokenRange| match encoded.tokens(part) {
            &[token] => Some(token),
            _ => None,
        };
        let base = self.all.len() as u32;
        let mut writers: HashMap<u32, ValueWriters, FxBuildHasher> = HashMap::default();
        let mut reads = Vec::new();
        for (at, action) in (base..).zip(&encoded.actions) {
            let (read, written) = match action {
                TokenListOperation::Read(part) => (Some(token(part)?), None),
                TokenListOperation::Set(part) => (None, Some(token(part)?)),
                TokenListOperation::Cas(old, new) => (Some(token(old)?), Some(token(new)?)),
                TokenListOperation::Push(_) | TokenListOperation::Differs(_) => return None,
            };
            let index = encoded.history_indices[(at - base) as usize];
            if let Some(token) = written {
                writers.entry(token).or_default().all.push(at);
            }
            if read.is_some() && written.is_some() {
                self.cas = Some(index as u32);
            }
            reads.push(read);
            let returned = encoded.intervals[(at - base) as usize].returned;
            let writes = written.is_some();
            self.all.push(RegisterAccess::new(index, process(index), self.keys, writes, returned));
        }
        self.keys += 1;
        let mut unwritten = || {
            let answered = (0..reads.len()).filter(|at| encoded.intervals[*at].returned.is_some());
            let mut tokens = answered.filter_map(|at| Some((at, reads[at]?)));
            let (at, token) = tokens.find(|(_, token)| !writers.contains_key(token))?;
            self.initial_reads.push(encoded.history_indices[at]);
            Some(token)
        };
        let start = match encoded.start() {
            Some(&[token]) => Some(token),
            Some(_) => return None,
            None => unwritten(),
        };
        if let Some(token) = start {
            writers.entry(token).or_default().is_initial = true;
        }
        for (at, token) in (base..).zip(reads) {
            let Some(token) = token else { continue };
            let nobody = ValueWriters::default();
            let writers = writers.get(&token).unwrap_or(&nobody);
            let source = self.source(at, writers, start.is_some());
            let returned = self.all[at as usize].returned.unwrap_or(u32::MAX);
            let is_in_time = |at: &u32| encoded.intervals[(at - base) as usize].invoked < returned;
            let last = writers.all[..writers.all.partition_point(is_in_time)].last();
            let guess = match (source, last.or(writers.all.first())) {
                (ReadSource::Any, Some(_)) if last.is_none() && writers.is_initial => {
                    ReadSource::Initial
                }
                (ReadSource::Any, Some(write)) => ReadSource::Write(*write),
                _ => source,
            };
            let one = &mut self.all[at as usize];
            (one.source, one.guess) = (source, guess);
        }
        Some(())
    }

    /// Determines the source of `reader` from the writers of the value that it read, and records
    /// any ambiguity.
    fn source(&mut self, reader: u32, writers: &ValueWriters, is_start_known: bool) -> ReadSource {
        let others = writers.all.iter().copied().filter(|at| *at != reader);
        let others: Vec<u32> = others.take(2).collect();
        let history_index = |at: u32| self.all[at as usize].history_index;
        let ambiguity = match (&others[..], writers.is_initial) {
            ([], true) => return ReadSource::Initial,
            ([], false) => return ReadSource::Unwritten,
            ([one], false) if is_start_known => return ReadSource::Write(*one),
            ([_], false) => ReadsFromAmbiguity::UnknownInitial,
            ([one, other, ..], _) => {
                ReadsFromAmbiguity::DuplicateWrite(history_index(*one), history_index(*other))
            }
            ([one], true) => ReadsFromAmbiguity::RewritesInitial(history_index(*one)),
        };
        self.ambiguity.get_or_insert(ambiguity);
        ReadSource::Any
    }

    /// Returns the register accesses with each ambiguous read bound to its most likely write. A
    /// legal order of the result is also legal for the original.
    pub(crate) fn guessed(&self) -> Self {
        let guessed = |one: &RegisterAccess| RegisterAccess { source: one.guess, ..*one };
        Self {
            all: self.all.iter().map(guessed).collect(),
            ambiguity: None,
            initial_reads: Vec::new(),
            ..*self
        }
    }

    /// Returns the accesses marked in `is_kept` that took effect; an indeterminate write did if a
    /// read observed it. The unmarked ones may take effect at any time.
    pub(crate) fn restrict_to(&self, is_kept: &[bool]) -> Vec<RegisterAccess> {
        let kept = |one: &RegisterAccess| is_kept[one.history_index as usize];
        let mut took_effect: Vec<bool> =
            self.all.iter().map(|one| kept(one) && one.returned.is_some()).collect();
        let mut next: Vec<u32> =
            (0..self.all.len() as u32).filter(|at| took_effect[*at as usize]).collect();
        while let Some(at) = next.pop() {
            if let ReadSource::Write(write) = self.all[at as usize].source
                && kept(&self.all[write as usize])
                && !std::mem::replace(&mut took_effect[write as usize], true)
            {
                next.push(write);
            }
        }
        let order: Vec<u32> =
            (0..self.all.len() as u32).filter(|at| took_effect[*at as usize]).collect();
        renumbered(&self.all, &order)
    }
}

/// Returns the accesses sorted by history index.
pub(crate) fn sorted(all: &[RegisterAccess]) -> Vec<RegisterAccess> {
    let mut order: Vec<u32> = (0..all.len() as u32).collect();
    order.sort_unstable_by_key(|at| all[*at as usize].history_index);
    renumbered(all, &order)
}

/// Selects and renumbers accesses according to `order`. A read whose source is omitted is treated
/// as writing the value itself: the omitted write can take effect immediately before it.
fn renumbered(all: &[RegisterAccess], order: &[u32]) -> Vec<RegisterAccess> {
    let mut numbers = vec![None; all.len()];
    (0..).zip(order).for_each(|(number, at)| numbers[*at as usize] = Some(number));
    let renumber = |source: ReadSource| match source {
        ReadSource::Write(write) => {
            numbers[write as usize].map_or(ReadSource::Omitted, ReadSource::Write)
        }
        source => source,
    };
    let renumber = |at: &u32| {
        let one = all[*at as usize];
        let (source, guess) = (renumber(one.source), renumber(one.guess));
        RegisterAccess { source, guess, writes: one.writes || source == ReadSource::Omitted, ..one }
    };
    order.iter().map(renumber).collect()
}
