//! Simulated multi-version transactional stores, each of which exhibits the anomalies that its
//! isolation level allows.

use std::collections::HashMap;
use std::io::{self, Write};

use fastrand::Rng;

use crate::client_interleaving::{
    OperationOutcome, OperationPhase, OperationTiming, event, interleaving,
};

/// The concurrency control of a simulated store.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum StoreConcurrencyControl {
    /// Transactions execute one at a time: strict serializability.
    Serial,
    /// Writers execute one at a time, but read-only transactions may see an older snapshot:
    /// serializability.
    StaleReads,
    /// Transactions read from the snapshot at their start, and the first committer wins: snapshot
    /// isolation.
    Snapshots,
    /// Transactions read from the snapshot at their start, and write conflicts abort them only if
    /// they both read and append to the list in question: prefix consistency.
    LostUpdates,
    /// A simulated store in which each read of a transaction may use a different snapshot: read
    /// committed.
    CommittedReads,
}

impl StoreConcurrencyControl {
    /// All kinds of simulated transactional store, from strict serializability to read committed.
    pub(crate) const ALL: [Self; 5] =
        [Self::Serial, Self::StaleReads, Self::Snapshots, Self::LostUpdates, Self::CommittedReads];
}

/// A read or write of one key by a transaction. A register's value is represented as a list of at
/// most one element.
#[derive(Clone, Debug)]
pub(crate) enum TransactionMicroOp {
    Write(usize, u32),
    Read(usize, Vec<u32>),
}

#[derive(Clone, Debug)]
pub(crate) struct Transaction {
    pub(crate) timing: OperationTiming,
    pub(crate) steps: Vec<TransactionMicroOp>,
    /// The number of transactions that had committed when this one began.
    start_commits: usize,
}

impl Transaction {
    pub(crate) fn writes(&self, key: usize) -> impl Iterator<Item = u32> {
        self.steps.iter().filter_map(move |step| match step {
            TransactionMicroOp::Write(on, value) if *on == key => Some(*value),
            _ => None,
        })
    }

    /// Formats the transaction's reads and writes as EDN, with the read results if `is_completion`
    /// is set.
    pub(crate) fn value(&self, has_lists: bool, is_completion: bool) -> String {
        let step = |step: &TransactionMicroOp| match step {
            TransactionMicroOp::Write(key, value) => {
                format!("[:{} {key} {value}]", if has_lists { "append" } else { "w" })
            }
            TransactionMicroOp::Read(key, found) if !is_completion || found.is_empty() => {
                format!("[:r {key} nil]")
            }
            TransactionMicroOp::Read(key, found) if has_lists => {
                format!("[:r {key} {found:?}]").replace(',', "")
            }
            TransactionMicroOp::Read(key, found) => format!("[:r {key} {}]", found[0]),
        };
        format!("[{}]", self.steps.iter().map(step).collect::<Vec<_>>().join(" "))
    }
}

/// The parameters of Jepsen's `list-append` or `rw-register` workload, with transactions of one to
/// four steps.
#[derive(Clone, Copy, Debug)]
pub(crate) struct TransactionWorkload {
    /// The kind of simulated store that executes the workload's transactions, which determines
    /// their isolation level.
    pub(crate) store: StoreConcurrencyControl,
    /// True if the workload appends to lists (Jepsen's `list-append`), and false if it writes
    /// registers (`rw-register`).
    pub(crate) has_lists: bool,
    /// The number of transactions that the workload generates.
    pub(crate) count: usize,
    /// The number of concurrent clients that issue the transactions, at least 1.
    pub(crate) clients: usize,
    /// The number of keys that the workload's transactions use at any one time, at least 1.
    pub(crate) keys: usize,
    /// The number of writes to a key after which the workload retires it and uses a new key.
    pub(crate) writes_per_key: usize,
}

/// The committed writes to each key, each with the sequence number of its commit.
type CommittedWritesByKey = HashMap<usize, Vec<(usize, u32)>>;

impl TransactionWorkload {
    /// Runs the workload and writes its history in EDN. About one transaction in 100 is
    /// indeterminate, and as many fail at random. Conflicts may abort more.
    ///
    /// # Errors
    /// Fails if writing to `out` fails.
    pub(crate) fn write(self, seed: u64, out: &mut impl Write) -> io::Result<()> {
        let mut result = Ok(());
        self.run(&mut Rng::with_seed(seed), (1, u32::MAX), |one, is_last| {
            let OperationTiming { process, outcome, .. } = one.timing;
            let value =
                one.value(self.has_lists, is_last && outcome == OperationOutcome::Completed);
            if result.is_ok() {
                result = out.write_all(
                    event(
                        process,
                        if is_last { outcome.event_type() } else { "invoke" },
                        "txn",
                        &value,
                    )
                    .as_bytes(),
                );
            }
        });
        result.and_then(|()| out.flush())
    }

    /// Runs the workload with `values` distinct values per key. `percent` per cent of the
    /// transactions are indeterminate, and as many fail at random. `on_event` receives each
    /// transaction with `false` at its invocation, and again with `true` at its completion.
    pub(crate) fn run(
        self,
        random: &mut Rng,
        (percent, values): (u32, u32),
        mut on_event: impl FnMut(&Transaction, bool),
    ) {
        // The keys in use, each with the number of its writes.
        let mut keys: Vec<(usize, u32)> = (0..self.keys).map(|key| (key, 0)).collect();
        let mut processes: Vec<usize> = (0..self.clients).collect();
        let (mut log, mut running, mut commits) = (CommittedWritesByKey::new(), HashMap::new(), 0);
        for (position, client_step) in
            interleaving(random.u64(..), self.clients, self.count).enumerate()
        {
            let one = running.entry(client_step.client).or_insert_with(|| {
                let step = |random: &mut Rng| {
                    let (key, written) = &mut keys[random.usize(..self.keys)];
                    if *written as usize >= self.writes_per_key {
                        (*key, *written) = (*key + self.keys, 0);
                    }
                    if random.bool() {
                        return TransactionMicroOp::Read(*key, Vec::new());
                    }
                    *written += 1;
                    TransactionMicroOp::Write(*key, 1 + (*written - 1) % values)
                };
                let mut step = step;
                let steps = (0..random.usize(1..=4)).map(|_| step(random)).collect();
                let timing = OperationTiming {
                    process: processes[client_step.client],
                    invoked: position,
                    ended: 0,
                    outcome: OperationOutcome::draw(random, percent),
                };
                Transaction { timing, steps, start_commits: 0 }
            });
            match client_step.phase {
                OperationPhase::Invoke => on_event(one, false),
                OperationPhase::Begin => one.start_commits = commits,
                OperationPhase::Effect => self.execute(random, one, &mut log, &mut commits),
                OperationPhase::Complete => {
                    one.timing.ended = position;
                    on_event(one, true);
                    processes[client_step.client] +=
                        if one.timing.outcome.event_type() == "info" { self.clients } else { 0 };
                    running.remove(&client_step.client);
                }
            }
        }
    }

    fn execute(
        self,
        random: &mut Rng,
        one: &mut Transaction,
        log: &mut CommittedWritesByKey,
        commits: &mut usize,
    ) {
        let written = one.steps.iter().filter_map(|step| {
            if let TransactionMicroOp::Write(key, _) = step { Some(*key) } else { None }
        });
        let written: Vec<usize> = written.collect();
        let is_changed = |key: &usize| {
            log.get(key).and_then(|all| all.last()).is_some_and(|last| last.0 > one.start_commits)
        };
        // A read of a list after the transaction's own append must include all earlier appends, as
        // if the list were locked.
        let is_read = |key: &&usize| {
            one.steps
                .iter()
                .any(|step| matches!(step, TransactionMicroOp::Read(on, _) if on == *key))
        };
        let conflicts = match self.store {
            StoreConcurrencyControl::Snapshots => written.iter().any(is_changed),
            StoreConcurrencyControl::LostUpdates => {
                self.has_lists && written.iter().filter(is_read).any(is_changed)
            }
            _ => false,
        };
        if conflicts {
            one.timing.outcome = OperationOutcome::Failed;
        }
        let snapshot = match self.store {
            StoreConcurrencyControl::StaleReads if written.is_empty() => {
                commits.saturating_sub(random.usize(..=2 * self.clients))
            }
            StoreConcurrencyControl::Snapshots | StoreConcurrencyControl::LostUpdates => {
                one.start_commits
            }
            _ => *commits,
        };
        let mut own: Vec<(usize, u32)> = Vec::new();
        for step in &mut one.steps {
            let (key, found) = match step {
                TransactionMicroOp::Read(key, found) => (*key, found),
                TransactionMicroOp::Write(key, value) => {
                    own.push((*key, *value));
                    continue;
                }
            };
            let own: Vec<u32> =
                own.iter().filter(|write| write.0 == key).map(|write| write.1).collect();
            let is_free = self.store == StoreConcurrencyControl::CommittedReads && own.is_empty();
            let snapshot =
                if is_free { random.usize(one.start_commits..=snapshot) } else { snapshot };
            let all = log.get(&key).map_or(&[][..], Vec::as_slice);
            let seen = all[..all.partition_point(|write| write.0 <= snapshot)]
                .iter()
                .map(|write| write.1)
                .chain(own);
            *found = if self.has_lists {
                seen.collect()
            } else {
                { seen }.next_back().into_iter().collect()
            };
        }
        if one.timing.outcome.takes_effect() {
            *commits += 1;
            own.into_iter()
                .for_each(|(key, value)| log.entry(key).or_default().push((*commits, value)));
        }
    }
}
