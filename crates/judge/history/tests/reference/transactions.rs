//! Generates small transaction histories and decides them by brute force. The isolation levels are
//! axioms on a commit order and a visibility relation (Cerone, Bernardi and Gotsman, CONCUR 2015),
//! and every order and relation is tried.

use fastrand::Rng;
use quorate_history::transactions::{Isolation, IsolationLevel, Precedence};
use quorate_history::{ConsistencyModel, InitialValue, ObjectType, Value};

use crate::GeneratedHistoryCase;
use crate::client_interleaving::{OperationOutcome, text};
use crate::stores::{
    StoreConcurrencyControl, Transaction, TransactionMicroOp, TransactionWorkload,
};

pub(crate) fn generate_case(random: &mut Rng) -> GeneratedHistoryCase {
    let (has_lists, store) = (
        random.bool(),
        StoreConcurrencyControl::ALL[random.usize(..StoreConcurrencyControl::ALL.len())],
    );
    let (count, clients, keys) = (random.usize(2..=6), random.usize(1..=4), random.usize(1..=3));
    let workload =
        TransactionWorkload { store, has_lists, count, clients, keys, writes_per_key: 100 };
    let (mut all, faults) =
        (Vec::new(), ([0, 15][random.usize(..2)], [2, 99, 99, 99, 99][random.usize(..5)]));
    workload.run(random, faults, |one, is_last| all.extend(is_last.then(|| one.clone())));
    let reads = |one: &Transaction| {
        one.steps.iter().any(|step| matches!(step, TransactionMicroOp::Read(..)))
    };
    if !all.iter().any(|one| one.timing.outcome == OperationOutcome::Completed && reads(one)) {
        return generate_case(random);
    }
    match random.u32(..4) {
        0 => {}
        1 => read_from_replicas(random, &mut all, has_lists),
        _ => corrupt_a_read(random, &mut all, has_lists),
    }
    let level = IsolationLevel::ALL[random.usize(..IsolationLevel::ALL.len())];
    let events = all
        .iter()
        .map(|one| (one.timing, "txn", one.value(has_lists, false), one.value(has_lists, true)));
    GeneratedHistoryCase {
        text: text(events),
        object: if has_lists { ObjectType::Lists } else { ObjectType::Registers },
        initial: InitialValue::Value(Value::Nil),
        consistency: ConsistencyModel::Transactions(level),
        holds: AxiomaticIsolationChecker { all: &all, level, has_lists }
            .can_extend(&mut Vec::new()),
    }
}

/// Lets each transaction see a random subset of those that ended before it, which produces
/// multi-key anomalies.
fn read_from_replicas(random: &mut Rng, all: &mut [Transaction], has_lists: bool) {
    for at in 0..all.len() {
        let seen =
            all[..at].iter().filter(|one| one.timing.outcome.takes_effect() && random.u32(..3) > 0);
        let seen: Vec<Transaction> = seen.cloned().collect();
        for index in 0..all[at].steps.len() {
            let found = expected_read(seen.iter(), &all[at].steps[..=index], has_lists);
            if let TransactionMicroOp::Read(_, result) = &mut all[at].steps[index] {
                *result = found;
            }
        }
    }
}

fn corrupt_a_read(random: &mut Rng, all: &mut [Transaction], has_lists: bool) {
    let reads = all.iter_mut().flat_map(|one| &mut one.steps).filter_map(|step| match step {
        TransactionMicroOp::Read(_, found) => Some(found),
        TransactionMicroOp::Write(..) => None,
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

/// Returns the correct result of the read that is the last of a transaction's `steps`, given the
/// visible transactions `seen` and its own earlier writes.
fn expected_read<'a>(
    seen: impl Iterator<Item = &'a Transaction>,
    steps: &'a [TransactionMicroOp],
    has_lists: bool,
) -> Vec<u32> {
    let Some((TransactionMicroOp::Read(key, _), own)) = steps.split_last() else {
        return Vec::new();
    };
    let written = seen.flat_map(|one| &one.steps).chain(own).filter_map(|step| match step {
        TransactionMicroOp::Write(on, value) if on == key => Some(*value),
        _ => None,
    });
    if has_lists { written.collect() } else { written.last().into_iter().collect() }
}

struct AxiomaticIsolationChecker<'a> {
    all: &'a [Transaction],
    level: IsolationLevel,
    has_lists: bool,
}

/// A partial execution: the transactions committed so far, each with the bit set of earlier commits
/// visible to it.
type PartialAbstractExecution = Vec<(usize, u32)>;

impl AxiomaticIsolationChecker<'_> {
    /// Returns whether the partial commit order and visibility relation `execution` can be extended
    /// to all committed transactions so that the isolation level holds.
    fn can_extend(&self, execution: &mut PartialAbstractExecution) -> bool {
        let left: Vec<usize> =
            (0..self.all.len()).filter(|at| execution.iter().all(|one| one.0 != *at)).collect();
        let is_whole =
            left.iter().all(|at| self.all[*at].timing.outcome != OperationOutcome::Completed);
        if is_whole
            && (self.level.isolation > Isolation::ReadUncommitted
                || self.dirty_reads_are_legal(execution))
        {
            return true;
        }
        for &at in
            left.iter().filter(|at| self.all[**at].timing.outcome != OperationOutcome::Failed)
        {
            if left.iter().any(|other| self.precedes(*other, at)) {
                continue;
            }
            let mut relations: Vec<u32> = (0..1 << execution.len())
                .filter(|visible| self.axioms_hold(execution, at, *visible))
                .collect();
            // Only under causal consistency does this transaction's visibility affect later ones,
            // so otherwise one choice suffices.
            relations.truncate(if self.level.isolation == Isolation::Causal {
                usize::MAX
            } else {
                1
            });
            for visible in relations {
                execution.push((at, visible));
                if self.can_extend(execution) {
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

    /// Returns the bit set of commits whose transaction satisfies `has`.
    fn commits_where(
        &self,
        execution: &PartialAbstractExecution,
        has: impl Fn(usize) -> bool,
    ) -> u32 {
        (0..execution.len())
            .filter(|commit| has(execution[*commit].0))
            .map(|commit| 1 << commit)
            .sum()
    }

    fn writers(&self, execution: &PartialAbstractExecution, key: usize) -> u32 {
        self.commits_where(execution, |at| self.all[at].writes(key).next().is_some())
    }

    fn axioms_hold(&self, execution: &PartialAbstractExecution, at: usize, visible: u32) -> bool {
        let (isolation, one, all) =
            (self.level.isolation, &self.all[at], (1 << execution.len()) - 1);
        let sees = |commits: u32| commits & !visible == 0;
        let sees_writers = |step: &TransactionMicroOp| match step {
            TransactionMicroOp::Write(key, _) => sees(self.writers(execution, *key)),
            TransactionMicroOp::Read(..) => true,
        };
        let is_transitive = || {
            (0..execution.len())
                .all(|commit| visible >> commit & 1 == 0 || sees(execution[commit].1))
        };
        let mut steps =
            (0..one.steps.len()).filter(|_| one.timing.outcome == OperationOutcome::Completed);
        match isolation {
            Isolation::ReadUncommitted => visible == 0,
            Isolation::ReadCommitted => {
                let prefixes = || (0..=execution.len()).map(|length| (1 << length) - 1);
                visible == 0
                    && steps.all(|step| {
                        prefixes()
                            .any(|seen| self.is_legal_read(execution, &one.steps[..=step], seen))
                    })
            }
            _ => {
                sees(self.commits_where(execution, |other| self.precedes(other, at)))
                    && (isolation < Isolation::Causal || is_transitive())
                    && (isolation < Isolation::Prefix || (visible + 1).is_power_of_two())
                    && (isolation < Isolation::Snapshot || one.steps.iter().all(sees_writers))
                    && (isolation < Isolation::Serializable || visible == all)
                    && steps.all(|step| self.is_legal_read(execution, &one.steps[..=step], visible))
            }
        }
    }

    /// Returns whether the last of `steps` has its recorded result if the commits `visible` are
    /// visible. A list read must return a committed version, and the latest one after an own
    /// append.
    fn is_legal_read(
        &self,
        execution: &PartialAbstractExecution,
        steps: &[TransactionMicroOp],
        visible: u32,
    ) -> bool {
        let Some((TransactionMicroOp::Read(key, found), own)) = steps.split_last() else {
            return true;
        };
        let seen = (0..execution.len())
            .filter(|commit| visible >> commit & 1 == 1)
            .map(|commit| &self.all[execution[commit].0]);
        let writers = self.writers(execution, *key);
        let (seen_writers, unseen) = (writers & visible, writers & !visible);
        let has_appended =
            own.iter().any(|step| matches!(step, TransactionMicroOp::Write(on, _) if on == key));
        let is_version =
            unseen == 0 || !has_appended && seen_writers < 1 << unseen.trailing_zeros();
        *found == expected_read(seen, steps, self.has_lists) && (is_version || !self.has_lists)
    }

    /// Returns whether all reads are legal under read uncommitted: each value was written, and each
    /// list is a prefix of the final one once appends that never commit are removed.
    fn dirty_reads_are_legal(&self, execution: &PartialAbstractExecution) -> bool {
        let completed =
            self.all.iter().filter(|one| one.timing.outcome == OperationOutcome::Completed);
        completed.flat_map(|one| &one.steps).all(|step| {
            let TransactionMicroOp::Read(key, found) = step else { return true };
            let last: Vec<u32> =
                execution.iter().flat_map(|one| self.all[one.0].writes(*key)).collect();
            let is_dirty = |at: &usize| !self.has_lists || execution.iter().all(|one| one.0 != *at);
            let dirty: Vec<u32> = (0..self.all.len())
                .filter(is_dirty)
                .flat_map(|at| self.all[at].writes(*key))
                .collect();
            is_interleaving(found, if self.has_lists { &last } else { &[] }, &dirty)
        })
    }
}

/// Returns whether the list read `list` interleaves a prefix of the final list `last` with some of
/// the uncommitted elements `dirty`.
fn is_interleaving(list: &[u32], last: &[u32], dirty: &[u32]) -> bool {
    let Some((first, rest)) = list.split_first() else { return true };
    let without =
        |at: usize| is_interleaving(rest, last, &[&dirty[..at], &dirty[at + 1..]].concat());
    last.first() == Some(first) && is_interleaving(rest, &last[1..], dirty)
        || dirty.iter().position(|one| one == first).is_some_and(without)
}
