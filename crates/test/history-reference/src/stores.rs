//! Multi-version stores of transactions, each with the faults that a weaker level allows.

use std::collections::HashMap;
use std::io::{self, Write};

use fastrand::Rng;

use crate::schedule::{Fate, Stage, Timing, event, turns};

/// How a store runs transactions.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Store {
    /// One after the other: strict serializable.
    Serial,
    /// The same, but those that only read see an older snapshot: serializable.
    StaleReads,
    /// From the snapshot at their beginning, and the first committer wins: snapshot isolation.
    Snapshots,
    /// From such a snapshot, and no conflict aborts: prefix consistency.
    LostUpdates,
    /// Each read from another snapshot: read committed.
    CommittedReads,
}

impl Store {
    /// All of them.
    pub const ALL: [Self; 5] =
        [Self::Serial, Self::StaleReads, Self::Snapshots, Self::LostUpdates, Self::CommittedReads];
}

/// A step of a transaction. A register is a list of at most one element.
#[derive(Clone, Debug)]
pub(crate) enum Step {
    Write(usize, u32),
    Read(usize, Vec<u32>),
}

#[derive(Clone, Debug)]
pub(crate) struct Transaction {
    pub(crate) timing: Timing,
    pub(crate) steps: Vec<Step>,
    /// The number of commits when it began.
    began: usize,
}

impl Transaction {
    pub(crate) fn writes(&self, key: usize) -> impl Iterator<Item = u32> {
        self.steps.iter().filter_map(move |step| match step {
            Step::Write(on, value) if *on == key => Some(*value),
            _ => None,
        })
    }

    /// Its steps in EDN, as they are asked for or answered.
    pub(crate) fn value(&self, has_lists: bool, is_answer: bool) -> String {
        let step = |step: &Step| match step {
            Step::Write(key, value) => {
                format!("[:{} {key} {value}]", if has_lists { "append" } else { "w" })
            }
            Step::Read(key, found) if !is_answer || found.is_empty() => format!("[:r {key} nil]"),
            Step::Read(key, found) if has_lists => format!("[:r {key} {found:?}]").replace(',', ""),
            Step::Read(key, found) => format!("[:r {key} {}]", found[0]),
        };
        format!("[{}]", self.steps.iter().map(step).collect::<Vec<_>>().join(" "))
    }
}

/// Jepsen's workloads `list-append` and `rw-register`: transactions of one to four steps.
#[derive(Clone, Copy, Debug)]
pub struct Load {
    /// The store.
    pub store: Store,
    /// True for lists, and false for registers.
    pub has_lists: bool,
    /// The number of transactions.
    pub count: usize,
    /// The number of clients, at least 1.
    pub clients: usize,
    /// The number of keys that are in use at a time, at least 1.
    pub keys: usize,
    /// The number of writes after which a key is replaced by a new one.
    pub writes_per_key: usize,
}

/// For each key, its writes, each with the number of commits up to its own.
type Log = HashMap<usize, Vec<(usize, u32)>>;

impl Load {
    /// Writes a history in EDN. One transaction in 100 is not answered, and one fails.
    ///
    /// # Errors
    /// If it cannot be written.
    pub fn write(self, seed: u64, out: &mut impl Write) -> io::Result<()> {
        let mut result = Ok(());
        self.run(&mut Rng::with_seed(seed), (1, u32::MAX), |one, is_last| {
            let Timing { process, fate, .. } = one.timing;
            let value = one.value(self.has_lists, is_last && fate == Fate::Answered);
            if result.is_ok() {
                result = out.write_all(
                    event(process, if is_last { fate.word() } else { "invoke" }, "txn", &value)
                        .as_bytes(),
                );
            }
        });
        result.and_then(|()| out.flush())
    }

    /// Runs the load, with so many in 100 unanswered and so many different values for a key. `see`
    /// gets each transaction when it is invoked, and again at its end.
    pub(crate) fn run(
        self,
        random: &mut Rng,
        (percent, values): (u32, u32),
        mut see: impl FnMut(&Transaction, bool),
    ) {
        // The keys in use, each with the number of its writes.
        let mut keys: Vec<(usize, u32)> = (0..self.keys).map(|key| (key, 0)).collect();
        let mut processes: Vec<usize> = (0..self.clients).collect();
        let (mut log, mut running, mut commits) = (Log::new(), HashMap::new(), 0);
        for (place, turn) in turns(random.u64(..), self.clients, self.count).enumerate() {
            let one = running.entry(turn.client).or_insert_with(|| {
                let step = |random: &mut Rng| {
                    let (key, written) = &mut keys[random.usize(..self.keys)];
                    if *written as usize >= self.writes_per_key {
                        (*key, *written) = (*key + self.keys, 0);
                    }
                    if random.bool() {
                        return Step::Read(*key, Vec::new());
                    }
                    *written += 1;
                    Step::Write(*key, 1 + (*written - 1) % values)
                };
                let mut step = step;
                let steps = (0..random.usize(1..=4)).map(|_| step(random)).collect();
                let timing = Timing {
                    process: processes[turn.client],
                    invoked: place,
                    ended: 0,
                    fate: Fate::draw(random, percent),
                };
                Transaction { timing, steps, began: 0 }
            });
            match turn.stage {
                Stage::Invoke => see(one, false),
                Stage::Begin => one.began = commits,
                Stage::Effect => self.execute(random, one, &mut log, &mut commits),
                Stage::Answer => {
                    one.timing.ended = place;
                    see(one, true);
                    processes[turn.client] +=
                        if one.timing.fate.word() == "info" { self.clients } else { 0 };
                    running.remove(&turn.client);
                }
            }
        }
    }

    fn execute(self, random: &mut Rng, one: &mut Transaction, log: &mut Log, commits: &mut usize) {
        let written = one
            .steps
            .iter()
            .filter_map(|step| if let Step::Write(key, _) = step { Some(*key) } else { None });
        let written: Vec<usize> = written.collect();
        let is_changed = |key: &usize| {
            log.get(key).and_then(|all| all.last()).is_some_and(|last| last.0 > one.began)
        };
        // A list that is read after an own append has all earlier appends, as if it were locked.
        let is_read = |key: &&usize| {
            one.steps.iter().any(|step| matches!(step, Step::Read(on, _) if on == *key))
        };
        let conflicts = match self.store {
            Store::Snapshots => written.iter().any(is_changed),
            Store::LostUpdates => self.has_lists && written.iter().filter(is_read).any(is_changed),
            _ => false,
        };
        if conflicts {
            one.timing.fate = Fate::Failed;
        }
        let snapshot = match self.store {
            Store::StaleReads if written.is_empty() => {
                commits.saturating_sub(random.usize(..=2 * self.clients))
            }
            Store::Snapshots | Store::LostUpdates => one.began,
            _ => *commits,
        };
        let mut own: Vec<(usize, u32)> = Vec::new();
        for step in &mut one.steps {
            let (key, found) = match step {
                Step::Read(key, found) => (*key, found),
                Step::Write(key, value) => {
                    own.push((*key, *value));
                    continue;
                }
            };
            let own: Vec<u32> =
                own.iter().filter(|write| write.0 == key).map(|write| write.1).collect();
            let is_free = self.store == Store::CommittedReads && own.is_empty();
            let snapshot = if is_free { random.usize(one.began..=snapshot) } else { snapshot };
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
        if one.timing.fate.takes_effect() {
            *commits += 1;
            own.into_iter()
                .for_each(|(key, value)| log.entry(key).or_default().push((*commits, value)));
        }
    }
}
