//! Small histories of transactions, and the levels as axioms on a commit order and a visibility
//! relation (Cerone, Bernardi and Gotsman, CONCUR 2015). Every order and every relation is tried.

use fastrand::Rng;
use quorate_history::transactions::{Isolation, Level, Precedence};
use quorate_history::{Initial, Object, Promise, Value};

use crate::Case;
use crate::schedule::{Fate, text};
use crate::stores::{Load, Step, Store, Transaction};

pub(crate) fn draw(random: &mut Rng) -> Case {
    let (has_lists, store) = (random.bool(), Store::ALL[random.usize(..Store::ALL.len())]);
    let (count, clients, keys) = (random.usize(2..=6), random.usize(1..=4), random.usize(1..=3));
    let load = Load { store, has_lists, count, clients, keys, writes_per_key: 100 };
    let (mut all, faults) =
        (Vec::new(), ([0, 15][random.usize(..2)], [2, 99, 99, 99, 99][random.usize(..5)]));
    load.run(random, faults, |one, is_last| all.extend(is_last.then(|| one.clone())));
    let reads = |one: &Transaction| one.steps.iter().any(|step| matches!(step, Step::Read(..)));
    if !all.iter().any(|one| one.timing.fate == Fate::Answered && reads(one)) {
        return draw(random);
    }
    match random.u32(..4) {
        0 => {}
        1 => read_from_replicas(random, &mut all, has_lists),
        _ => change_an_answer(random, &mut all, has_lists),
    }
    let level = Level::ALL[random.usize(..Level::ALL.len())];
    let events = all
        .iter()
        .map(|one| (one.timing, "txn", one.value(has_lists, false), one.value(has_lists, true)));
    Case {
        text: text(events),
        object: if has_lists { Object::Lists } else { Object::Registers },
        initial: Initial::Value(Value::Nil),
        promise: Promise::Transactions(level),
        holds: Reference { all: &all, level, has_lists }.extends(&mut Vec::new()),
    }
}

/// Lets each transaction see a random set of those that ended before it: anomalies of several keys.
fn read_from_replicas(random: &mut Rng, all: &mut [Transaction], has_lists: bool) {
    for at in 0..all.len() {
        let seen =
            all[..at].iter().filter(|one| one.timing.fate.takes_effect() && random.u32(..3) > 0);
        let seen: Vec<Transaction> = seen.cloned().collect();
        for place in 0..all[at].steps.len() {
            let found = expected(seen.iter(), &all[at].steps[..=place], has_lists);
            if let Step::Read(_, answer) = &mut all[at].steps[place] {
                *answer = found;
            }
        }
    }
}

fn change_an_answer(random: &mut Rng, all: &mut [Transaction], has_lists: bool) {
    let reads = all.iter_mut().flat_map(|one| &mut one.steps).filter_map(|step| match step {
        Step::Read(_, found) => Some(found),
        Step::Write(..) => None,
    });
    let Some(found) = random.choice(reads.collect::<Vec<_>>()) else { return };
    let length = found.len();
    match random.u32(..5) {
        0 => found.truncate(random.usize(..=length / 2)),
        1 if length > 0 => _ = found.remove(random.usize(..length)),
        2 if length > 1 => found.swap(random.usize(..length), random.usize(..length)),
        _ if has_lists => found.push(length as u32 + random.u32(..3)),
        _ => *found = vec![random.u32(1..5)],
    }
}

/// What the last of some steps reads, after the transactions that it sees and the steps before it.
fn expected<'a>(
    seen: impl Iterator<Item = &'a Transaction>,
    steps: &'a [Step],
    has_lists: bool,
) -> Vec<u32> {
    let Some((Step::Read(key, _), own)) = steps.split_last() else { return Vec::new() };
    let written = seen.flat_map(|one| &one.steps).chain(own).filter_map(|step| match step {
        Step::Write(on, value) if on == key => Some(*value),
        _ => None,
    });
    if has_lists { written.collect() } else { written.last().into_iter().collect() }
}

struct Reference<'a> {
    all: &'a [Transaction],
    level: Level,
    has_lists: bool,
}

/// The commits so far: each transaction, and the earlier commits that are visible to it, as bits.
type Execution = Vec<(usize, u32)>;

impl Reference<'_> {
    /// True if some commits after these make an execution that keeps the level.
    fn extends(&self, execution: &mut Execution) -> bool {
        let left: Vec<usize> =
            (0..self.all.len()).filter(|at| execution.iter().all(|one| one.0 != *at)).collect();
        let is_whole = left.iter().all(|at| self.all[*at].timing.fate != Fate::Answered);
        if is_whole
            && (self.level.isolation > Isolation::ReadUncommitted
                || self.dirty_reads_fit(execution))
        {
            return true;
        }
        for &at in left.iter().filter(|at| self.all[**at].timing.fate != Fate::Failed) {
            if left.iter().any(|other| self.precedes(*other, at)) {
                continue;
            }
            let mut relations: Vec<u32> = (0..1 << execution.len())
                .filter(|visible| self.axioms_hold(execution, at, *visible))
                .collect();
            // Only causality makes it matter to others what this one has seen.
            relations.truncate(if self.level.isolation == Isolation::Causal {
                usize::MAX
            } else {
                1
            });
            for visible in relations {
                execution.push((at, visible));
                if self.extends(execution) {
                    return true;
                }
                execution.pop();
            }
        }
        false
    }

    fn precedes(&self, one: usize, other: usize) -> bool {
        let (one, other) = (self.all[one].timing, self.all[other].timing);
        match self.level.precedence {
            Precedence::None => false,
            Precedence::Session => one.precedes(other) && one.process == other.process,
            Precedence::RealTime => one.precedes(other),
        }
    }

    /// The commits whose transactions have a property, as bits.
    fn those(&self, execution: &Execution, has: impl Fn(usize) -> bool) -> u32 {
        (0..execution.len())
            .filter(|commit| has(execution[*commit].0))
            .map(|commit| 1 << commit)
            .sum()
    }

    fn writers(&self, execution: &Execution, key: usize) -> u32 {
        self.those(execution, |at| self.all[at].writes(key).next().is_some())
    }

    fn axioms_hold(&self, execution: &Execution, at: usize, visible: u32) -> bool {
        let (isolation, one, all) =
            (self.level.isolation, &self.all[at], (1 << execution.len()) - 1);
        let sees = |commits: u32| commits & !visible == 0;
        let sees_writers = |step: &Step| match step {
            Step::Write(key, _) => sees(self.writers(execution, *key)),
            Step::Read(..) => true,
        };
        let is_transitive = || {
            (0..execution.len())
                .all(|commit| visible >> commit & 1 == 0 || sees(execution[commit].1))
        };
        let mut steps = (0..one.steps.len()).filter(|_| one.timing.fate == Fate::Answered);
        match isolation {
            Isolation::ReadUncommitted => visible == 0,
            Isolation::ReadCommitted => {
                let prefixes = || (0..=execution.len()).map(|length| (1 << length) - 1);
                visible == 0
                    && steps.all(|step| {
                        prefixes().any(|seen| self.reads(execution, &one.steps[..=step], seen))
                    })
            }
            _ => {
                sees(self.those(execution, |other| self.precedes(other, at)))
                    && (isolation < Isolation::Causal || is_transitive())
                    && (isolation < Isolation::Prefix || (visible + 1).is_power_of_two())
                    && (isolation < Isolation::Snapshot || one.steps.iter().all(sees_writers))
                    && (isolation < Isolation::Serializable || visible == all)
                    && steps.all(|step| self.reads(execution, &one.steps[..=step], visible))
            }
        }
    }

    /// True if the last of some steps has its answer when it sees these commits. A list is one that
    /// was committed, and after an own append the latest.
    fn reads(&self, execution: &Execution, steps: &[Step], visible: u32) -> bool {
        let Some((Step::Read(key, found), own)) = steps.split_last() else { return true };
        let seen = (0..execution.len())
            .filter(|commit| visible >> commit & 1 == 1)
            .map(|commit| &self.all[execution[commit].0]);
        let writers = self.writers(execution, *key);
        let (seen_writers, unseen) = (writers & visible, writers & !visible);
        let has_appended = own.iter().any(|step| matches!(step, Step::Write(on, _) if on == key));
        let is_version =
            unseen == 0 || !has_appended && seen_writers < 1 << unseen.trailing_zeros();
        *found == expected(seen, steps, self.has_lists) && (is_version || !self.has_lists)
    }

    /// True if each read has values that were written, and a list is a prefix of the final one once
    /// some appends of transactions that never commit are struck from it.
    fn dirty_reads_fit(&self, execution: &Execution) -> bool {
        let answered = self.all.iter().filter(|one| one.timing.fate == Fate::Answered);
        answered.flat_map(|one| &one.steps).all(|step| {
            let Step::Read(key, found) = step else { return true };
            let last: Vec<u32> =
                execution.iter().flat_map(|one| self.all[one.0].writes(*key)).collect();
            let is_dirty = |at: &usize| !self.has_lists || execution.iter().all(|one| one.0 != *at);
            let dirty: Vec<u32> = (0..self.all.len())
                .filter(is_dirty)
                .flat_map(|at| self.all[at].writes(*key))
                .collect();
            is_mixed_of(found, if self.has_lists { &last } else { &[] }, &dirty)
        })
    }
}

/// True if a list interleaves a prefix of `last` with some of `dirty`.
fn is_mixed_of(list: &[u32], last: &[u32], dirty: &[u32]) -> bool {
    let Some((first, rest)) = list.split_first() else { return true };
    let without = |at: usize| is_mixed_of(rest, last, &[&dirty[..at], &dirty[at + 1..]].concat());
    last.first() == Some(first) && is_mixed_of(rest, &last[1..], dirty)
        || dirty.iter().position(|one| one == first).is_some_and(without)
}
