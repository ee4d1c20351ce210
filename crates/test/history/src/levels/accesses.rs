//! Reads and writes of registers, each read with the write that it saw.

use std::collections::HashMap;

use rustc_hash::FxBuildHasher;

use crate::history::History;
use crate::judge::Keyed;
use crate::lists::{Act, Slice, Subject};
use crate::object::{Initial, Object};

/// The origin of the value that an access read.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Source {
    /// It does not matter: nothing was read, or the value may have been there at any time.
    Any,
    /// The value was there at first.
    First,
    /// This access wrote it.
    Write(u32),
    /// An operation that is left out wrote it, as late as just before.
    Outside,
    /// Nobody wrote it.
    Nobody,
}

/// An operation that reads a register, writes it, or does both.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Access {
    /// The place of the operation in the history.
    pub(crate) origin: u32,
    pub(crate) process: u32,
    pub(crate) key: u32,
    pub(crate) source: Source,
    /// The source, or a likely one if it is not known.
    guess: Source,
    /// True if what was there before is there no more.
    pub(crate) writes: bool,
    /// The place of its answer among all events.
    pub(crate) returned: Option<u32>,
}

impl Access {
    /// An operation that has read nothing yet.
    pub(crate) fn new(
        origin: usize,
        process: u32,
        key: u32,
        writes: bool,
        returned: Option<u32>,
    ) -> Self {
        let (source, guess) = (Source::Any, Source::Any);
        Self { origin: origin as u32, process, key, source, guess, writes, returned }
    }
}

/// The reason why it is not known what some reads saw.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Unsure {
    /// These two operations, by their places in the history, wrote the same value.
    Twice(u32, u32),
    /// This operation wrote the value that was there at first.
    Again(u32),
    /// The value that was there at first is not known.
    First,
}

/// The accesses to all registers of a history, in its order.
#[derive(Default)]
pub(crate) struct Accesses {
    pub(crate) all: Vec<Access>,
    /// The number of registers.
    pub(crate) keys: u32,
    /// The reason why some sources are not known; they count as any.
    pub(crate) unsure: Option<Unsure>,
    /// An access that reads and writes in one step.
    pub(crate) swap: Option<u32>,
    /// The reads that have shown what a register held at first, where that was not known.
    pub(crate) first_reads: Vec<usize>,
}

/// Those who wrote a value, in the order in which they asked, and whether it was there at first.
#[derive(Default)]
struct Writers {
    all: Vec<u32>,
    first: bool,
}

impl Accesses {
    /// The accesses to some keys of a history, if its object is a register or a store of them.
    pub(crate) fn new(history: &History, keys: &[Keyed<'_>], initial: &Initial) -> Option<Self> {
        if !matches!(history.object, Object::Register | Object::Cas | Object::Kv) {
            return None;
        }
        let mut processes = HashMap::<_, u32, FxBuildHasher>::default();
        let mut accesses = Self::default();
        for (_, operations) in keys {
            let subject = Subject::new(history.object, operations, initial);
            let mut process = |origin: usize| {
                let fresh = processes.len() as u32;
                *processes.entry(&history.operations[origin].process).or_insert(fresh)
            };
            accesses.enter(&subject, &mut process)?;
        }
        Some(Self { all: sorted(&accesses.all), ..accesses })
    }

    /// Adds the accesses to one register; nothing if its values grow.
    fn enter(
        &mut self,
        subject: &Subject<'_>,
        process: &mut dyn FnMut(usize) -> u32,
    ) -> Option<()> {
        let token = |part: &Slice| match subject.tokens(part) {
            &[token] => Some(token),
            _ => None,
        };
        let base = self.all.len() as u32;
        let mut writers: HashMap<u32, Writers, FxBuildHasher> = HashMap::default();
        let mut reads = Vec::new();
        for (at, act) in (base..).zip(&subject.acts) {
            let (read, written) = match act {
                Act::Read(part) => (Some(token(part)?), None),
                Act::Set(part) => (None, Some(token(part)?)),
                Act::Cas(old, new) => (Some(token(old)?), Some(token(new)?)),
                Act::Push(_) | Act::Differs(_) => return None,
            };
            let origin = subject.origin[(at - base) as usize];
            if let Some(token) = written {
                writers.entry(token).or_default().all.push(at);
            }
            if read.is_some() && written.is_some() {
                self.swap = Some(origin as u32);
            }
            reads.push(read);
            let returned = subject.spans[(at - base) as usize].returned;
            let writes = written.is_some();
            self.all.push(Access::new(origin, process(origin), self.keys, writes, returned));
        }
        self.keys += 1;
        let mut unwritten = || {
            let answered = (0..reads.len()).filter(|at| subject.spans[*at].returned.is_some());
            let mut tokens = answered.filter_map(|at| Some((at, reads[at]?)));
            let (at, token) = tokens.find(|(_, token)| !writers.contains_key(token))?;
            self.first_reads.push(subject.origin[at]);
            Some(token)
        };
        let start = match subject.start() {
            Some(&[token]) => Some(token),
            Some(_) => return None,
            None => unwritten(),
        };
        if let Some(token) = start {
            writers.entry(token).or_default().first = true;
        }
        for (at, token) in (base..).zip(reads) {
            let Some(token) = token else { continue };
            let nobody = Writers::default();
            let writers = writers.get(&token).unwrap_or(&nobody);
            let source = self.source(at, writers, start.is_some());
            let returned = self.all[at as usize].returned.unwrap_or(u32::MAX);
            let is_in_time = |at: &u32| subject.spans[(at - base) as usize].invoked < returned;
            let last = writers.all[..writers.all.partition_point(is_in_time)].last();
            let guess = match (source, last.or(writers.all.first())) {
                (Source::Any, Some(_)) if last.is_none() && writers.first => Source::First,
                (Source::Any, Some(write)) => Source::Write(*write),
                _ => source,
            };
            let one = &mut self.all[at as usize];
            (one.source, one.guess) = (source, guess);
        }
        Some(())
    }

    /// The source of what an access read, if these have written it.
    fn source(&mut self, reader: u32, writers: &Writers, is_start_known: bool) -> Source {
        let others = writers.all.iter().copied().filter(|at| *at != reader);
        let others: Vec<u32> = others.take(2).collect();
        let origin = |at: u32| self.all[at as usize].origin;
        let unsure = match (&others[..], writers.first) {
            ([], true) => return Source::First,
            ([], false) => return Source::Nobody,
            ([one], false) if is_start_known => return Source::Write(*one),
            ([_], false) => Unsure::First,
            ([one, other, ..], _) => Unsure::Twice(origin(*one), origin(*other)),
            ([one], true) => Unsure::Again(origin(*one)),
        };
        self.unsure.get_or_insert(unsure);
        Source::Any
    }

    /// The same accesses, each with a likely source. If these have an order, it is one of theirs.
    pub(crate) fn guessed(&self) -> Self {
        let guessed = |one: &Access| Access { source: one.guess, ..*one };
        Self {
            all: self.all.iter().map(guessed).collect(),
            unsure: None,
            first_reads: Vec::new(),
            ..*self
        }
    }

    /// The accesses among some operations that took effect. The others may have done so at any
    /// time. One without an answer took effect if somebody saw it.
    pub(crate) fn among(&self, is_kept: &[bool]) -> Vec<Access> {
        let kept = |one: &Access| is_kept[one.origin as usize];
        let mut did: Vec<bool> =
            self.all.iter().map(|one| kept(one) && one.returned.is_some()).collect();
        let mut next: Vec<u32> =
            (0..self.all.len() as u32).filter(|at| did[*at as usize]).collect();
        while let Some(at) = next.pop() {
            if let Source::Write(write) = self.all[at as usize].source
                && kept(&self.all[write as usize])
                && !std::mem::replace(&mut did[write as usize], true)
            {
                next.push(write);
            }
        }
        let order: Vec<u32> = (0..self.all.len() as u32).filter(|at| did[*at as usize]).collect();
        renumbered(&self.all, &order)
    }
}

/// Accesses in the order of the history.
pub(crate) fn sorted(all: &[Access]) -> Vec<Access> {
    let mut order: Vec<u32> = (0..all.len() as u32).collect();
    order.sort_unstable_by_key(|at| all[*at as usize].origin);
    renumbered(all, &order)
}

/// Some accesses in a new order. Who read the value of a write that is left out counts as the one
/// who wrote it: that write took effect just before, if it did not do so for others as well.
fn renumbered(all: &[Access], order: &[u32]) -> Vec<Access> {
    let mut numbers = vec![None; all.len()];
    (0..).zip(order).for_each(|(number, at)| numbers[*at as usize] = Some(number));
    let renumber = |source: Source| match source {
        Source::Write(write) => numbers[write as usize].map_or(Source::Outside, Source::Write),
        source => source,
    };
    let renumber = |at: &u32| {
        let one = all[*at as usize];
        let (source, guess) = (renumber(one.source), renumber(one.guess));
        Access { source, guess, writes: one.writes || source == Source::Outside, ..one }
    };
    order.iter().map(renumber).collect()
}
