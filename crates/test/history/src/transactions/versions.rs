//! Which version of its key each read saw, and the anomalies that one key shows without a cycle.
//!
//! Each transaction that writes a key makes one version of it. The versions of a key are numbered
//! from 1, and 0 is the initial one. Reads of a list also show the order of its versions.

use super::graph::Groups;
use super::{Access, Isolation, NONE, Outcome, Transactions};
use crate::brief::shown;

/// An anomaly that needs no cycle. Its sentence calls the transactions T1, T2 and so on.
#[derive(Clone, Debug)]
pub(super) struct Local {
    pub(super) name: &'static str,
    pub(super) transactions: Vec<u32>,
    pub(super) because: String,
}

/// What to do about a read of a value that was written more than once.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Repeats {
    /// Leave it out. Then an anomaly is certain, and an order is not.
    Ignore,
    /// Take a likely writer, for a register. Then an order is certain, and an anomaly is not.
    Guess,
}

/// The versions of all keys.
pub(super) struct Versions {
    /// For each key, its transactions with the numbers of their steps, in the order of the history.
    pub(super) steps: Groups<(u32, u32)>,
    /// For each step, the version that it writes or has read from another transaction, or [`NONE`].
    pub(super) of_step: Vec<u32>,
    /// For each key, the transaction that made each version from 1 on.
    pub(super) writers: Groups<u32>,
    /// For each key, how many of its versions from 1 on are known to be the first, in that order.
    pub(super) ordered: Vec<u32>,
    /// For each transaction, true if it was committed or somebody has read from it.
    pub(super) took_effect: Vec<bool>,
    /// A key and a value of it whose read was ignored.
    pub(super) ignored: Option<(u32, u32)>,
}

impl Versions {
    /// Finds the versions. `initial` has the first value of each register.
    pub(super) fn new(
        all: &Transactions,
        isolation: Isolation,
        initial: &[u32],
        repeats: Repeats,
    ) -> Result<Self, Local> {
        let steps = Groups::new(all.keys.len(), || {
            let steps = all.places().flat_map(|at| all.steps(at).map(move |step| (at, step)));
            steps.map(|(at, step)| (all.accesses[step].key(), (at, step as u32)))
        });
        let mut key = Key {
            all,
            isolation,
            repeats,
            key: 0,
            steps: &[],
            writes: Vec::new(),
            order: Vec::new(),
            writers: Vec::new(),
            version_of: vec![NONE; all.len()],
            of_step: vec![NONE; all.accesses.len()],
            took_effect: all.places().map(|at| all.is_committed(at)).collect(),
            ignored: None,
        };
        let (mut writers, mut ordered) = (Groups::default(), Vec::new());
        for (number, initial) in (0..).zip(initial) {
            (key.key, key.steps) = (number, steps.of(number));
            ordered.push(key.examine(*initial)?);
            writers.push(&key.writers);
        }
        let Key { of_step, took_effect, ignored, .. } = key;
        Ok(Self { steps, of_step, writers, ordered, took_effect, ignored })
    }

    /// The transaction that made a version; none for the initial one.
    pub(super) fn writer(&self, key: u32, version: u32) -> Option<u32> {
        Some(self.writers.of(key)[version.checked_sub(1)? as usize])
    }

    /// The reads of a key from other transactions or of the initial version: reader and version.
    pub(super) fn reads<'a>(
        &'a self,
        all: &'a Transactions,
        key: u32,
    ) -> impl Iterator<Item = (u32, u32)> + 'a {
        let reads =
            self.steps.of(key).iter().filter(|one| !all.accesses[one.1 as usize].is_write());
        reads.map(|(at, step)| (*at, self.of_step[*step as usize])).filter(|read| read.1 != NONE)
    }
}

/// A write of the key that is examined.
#[derive(Clone, Copy)]
struct Write {
    value: u32,
    transaction: u32,
    /// The number of earlier writes of this key by its transaction.
    rank: u32,
    is_last: bool,
    /// The latest branch in which it was found.
    branch: u32,
}

/// The work on one key after the other.
struct Key<'a> {
    all: &'a Transactions,
    isolation: Isolation,
    repeats: Repeats,
    key: u32,
    steps: &'a [(u32, u32)],
    /// Sorted by value, and then by transaction.
    writes: Vec<Write>,
    /// The elements of a list in their order, each with a transaction that has read it there.
    order: Vec<(Write, u32)>,
    writers: Vec<u32>,
    /// For each transaction, the version of this key that it made, or [`NONE`].
    version_of: Vec<u32>,
    of_step: Vec<u32>,
    took_effect: Vec<bool>,
    ignored: Option<(u32, u32)>,
}

impl<'a> Key<'a> {
    /// Numbers the versions of the key, and resolves its reads. Returns how many are in order.
    fn examine(&mut self, initial: u32) -> Result<u32, Local> {
        self.writers.drain(..).for_each(|at| self.version_of[at as usize] = NONE);
        self.order.clear();
        self.collect_writes();
        let is_clear = !self.all.has_lists() || self.follow_lists()?;
        let ordered = self.writers.len() as u32;
        for &(at, step) in self.steps {
            if self.access(step).is_write() && self.all.outcome(at) != Outcome::Aborted {
                self.of_step[step as usize] = self.number(at);
            }
        }
        // For each version, a transaction that has read it and writes the key.
        let mut updaters = vec![NONE; self.writers.len() + 1];
        for steps in self.transactions().filter(|_| is_clear) {
            let at = steps[0].0;
            let Some(version) = self.resolve_reads(steps, initial)? else { continue };
            if self.isolation >= Isolation::Snapshot && self.version_of[at as usize] != NONE {
                let other = std::mem::replace(&mut updaters[version as usize], at);
                if other != NONE {
                    let what = "both read the same version of key {key}, and both changed it";
                    return Err(self.local(
                        "lost-update",
                        &[other, at],
                        &format!("T1 and T2 {what}"),
                    ));
                }
            }
        }
        Ok(ordered)
    }

    fn access(&self, step: u32) -> &'a Access {
        &self.all.accesses[step as usize]
    }

    /// The steps on this key, transaction by transaction.
    fn transactions(&self) -> impl Iterator<Item = &'a [(u32, u32)]> + use<'a> {
        self.steps.chunk_by(|one, next| one.0 == next.0)
    }

    /// The version that a transaction made. It gets the next number if it has none.
    fn number(&mut self, at: u32) -> u32 {
        if self.version_of[at as usize] == NONE {
            self.writers.push(at);
            self.version_of[at as usize] = self.writers.len() as u32;
        }
        self.version_of[at as usize]
    }

    fn collect_writes(&mut self) {
        self.writes.clear();
        for &(transaction, step) in self.steps {
            let Access::Write { value, .. } = *self.access(step) else { continue };
            let before = self.writes.last_mut().filter(|one| one.transaction == transaction);
            let rank = before.map_or(0, |before| {
                before.is_last = false;
                before.rank + 1
            });
            self.writes.push(Write { value, transaction, rank, is_last: true, branch: NONE });
        }
        self.writes.sort_by_key(|write| write.value);
    }

    /// The places of the writes of a value.
    fn writes_of(&self, value: u32) -> std::ops::Range<usize> {
        let start = self.writes.partition_point(|write| write.value < value);
        start..start + self.writes[start..].partition_point(|write| write.value == value)
    }

    /// True if the level lets others see a write: at read uncommitted even an aborted one.
    fn is_readable(&self, write: &Write) -> bool {
        self.isolation == Isolation::ReadUncommitted
            || self.all.outcome(write.transaction) != Outcome::Aborted
    }

    /// An anomaly. `{key}` in its sentence stands for the key.
    fn local(&self, name: &'static str, transactions: &[u32], because: &str) -> Local {
        let because = because.replacen("{key}", &shown(&self.all.key(self.key)), 1);
        Local { name, transactions: transactions.to_vec(), because }
    }

    fn text(&self, value: u32) -> String {
        shown(&self.all.value(value))
    }

    /// The anomaly of a read whose value no transaction can have written.
    fn unwritten(&self, reader: u32, value: u32) -> Local {
        let read = format!("T1 found {} in key {{key}}", self.text(value));
        match self.writes[self.writes_of(value)].first() {
            None => self.local("garbage-read", &[reader], &format!("{read}, and nobody wrote it")),
            Some(write) => {
                let because = format!("{read}. Only T2 wrote it, and T2 failed");
                self.local("G1a", &[reader, write.transaction], &because)
            }
        }
    }

    /// Checks that a read may end with a write: it is another transaction's last one of the key.
    fn check_final(&self, reader: u32, write: Write) -> Result<(), Local> {
        let read = || format!("T1 found {} in key {{key}}", self.text(write.value));
        if write.transaction == reader {
            let because = format!("{} before it had written that itself", read());
            return Err(self.local("future-read", &[reader], &because));
        }
        if !write.is_last {
            let because =
                format!("{}, and not what T2 wrote there next in the same transaction", read());
            return Err(self.local("G1b", &[reader, write.transaction], &because));
        }
        Ok(())
    }

    /// Resolves the reads of one transaction. Returns a version that it has read.
    fn resolve_reads(&mut self, steps: &[(u32, u32)], initial: u32) -> Result<Option<u32>, Local> {
        let (mut seen, mut written, mut last) = (None, 0, NONE);
        for &(at, step) in steps {
            let version = match *self.access(step) {
                Access::Write { value, .. } => {
                    (written, last) = (written + 1, value);
                    continue;
                }
                Access::Read { value, .. } if self.isolation == Isolation::ReadUncommitted => {
                    if value != initial && self.writes_of(value).is_empty() {
                        return Err(self.unwritten(at, value));
                    }
                    continue;
                }
                Access::Read { value, .. } if written > 0 && value == last => continue,
                Access::Read { .. } if written > 0 => return Err(self.misses_own(at, last)),
                Access::Read { value, .. } => self.register_version(at, value, initial)?,
                Access::List { len, .. } if self.isolation > Isolation::ReadUncommitted => {
                    Some(self.list_version(at, len as usize, (written, last))?)
                }
                _ => None,
            };
            let Some(version) = version else { continue };
            self.of_step[step as usize] = version;
            if *seen.get_or_insert(version) != version && self.isolation >= Isolation::ReadAtomic {
                let because = "T1 read key {key} twice, and another transaction changed it between";
                return Err(self.local("internal", &[at], because));
            }
        }
        Ok(seen)
    }

    fn misses_own(&self, reader: u32, value: u32) -> Local {
        let value = self.text(value);
        let because =
            format!("T1 read key {{key}}, and its own write of {value} was not the latest");
        self.local("internal", &[reader], &because)
    }

    /// The version of a register that has a value; none if several have it and none is guessed.
    fn register_version(
        &mut self,
        at: u32,
        value: u32,
        initial: u32,
    ) -> Result<Option<u32>, Local> {
        let writes = &self.writes[self.writes_of(value)];
        let fits = |one: &&Write| self.is_readable(one) && one.is_last && one.transaction != at;
        let mut fitting = writes.iter().filter(fits);
        let writer = match (fitting.next(), fitting.next(), value == initial) {
            (None, _, true) => None,
            (None, _, false) => {
                let readable = writes.iter().find(|one| self.is_readable(one));
                readable.map_or(Ok(()), |write| self.check_final(at, *write))?;
                return Err(self.unwritten(at, value));
            }
            (Some(only), None, false) => Some(only),
            _ if self.repeats == Repeats::Ignore => {
                self.ignored.get_or_insert((self.key, value));
                return Ok(None);
            }
            (first, _, is_initial) => {
                let record = |at: u32| &self.all.records[at as usize];
                let was_over = |one: &&Write| record(one.transaction).returned < record(at).invoked;
                let earlier = &writes[..writes.partition_point(|one| one.transaction < at)];
                earlier.iter().filter(fits).rfind(was_over).or(first.filter(|_| !is_initial))
            }
        };
        let Some(writer) = writer.map(|write| write.transaction as usize) else {
            return Ok(Some(0));
        };
        self.took_effect[writer] = true;
        Ok(Some(self.version_of[writer]))
    }

    /// The version of a list that has `len` elements, of which the last `own` are the reader's.
    fn list_version(&self, at: u32, len: usize, (own, last): (u32, u32)) -> Result<u32, Local> {
        let ends_so = |(write, _): &(Write, u32)| write.transaction == at && write.rank + 1 == own;
        if own > 0 && !self.order[..len].last().is_some_and(ends_so) {
            return Err(self.misses_own(at, last));
        }
        let Some((write, _)) = self.order[..len - own as usize].last() else { return Ok(0) };
        self.check_final(at, *write)?;
        Ok(self.version_of[write.transaction as usize])
    }

    /// Merges all lists that were read into one order. False if an element was appended twice.
    fn follow_lists(&mut self) -> Result<bool, Local> {
        let list = |&(at, step): &(u32, u32)| match *self.access(step) {
            Access::List { branch, len: len @ 1.., .. } => Some((branch, len, at)),
            _ => None,
        };
        let mut reads: Vec<(u32, u32, u32)> = self.steps.iter().filter_map(list).collect();
        reads.sort_by_key(|(branch, len, _)| (*branch, *len));
        let branches = || reads.chunk_by(|one, next| one.0 == next.0);
        let elements = |reads: &[(u32, u32, u32)]| &self.all.branches[reads[0].0 as usize];
        if self.writes.windows(2).any(|two| two[0].value == two[1].value) {
            let is_repeated = |value: &&u32| {
                let writes = self.writes[self.writes_of(**value)].iter();
                writes.filter(|one| self.is_readable(one)).nth(1).is_some()
            };
            if let Some(value) = branches().flat_map(elements).find(is_repeated) {
                self.ignored.get_or_insert((self.key, *value));
                return Ok(false);
            }
        }
        for reads in branches() {
            self.follow_branch(reads)?;
        }
        Ok(true)
    }

    /// Merges one branch into the order. `reads` has its branch, length and reader, shortest first.
    fn follow_branch(&mut self, mut reads: &[(u32, u32, u32)]) -> Result<(), Local> {
        let (branch, mut place) = (reads[0].0, 0);
        for (index, &value) in (0..).zip(&self.all.branches[branch as usize]) {
            reads = &reads[reads.iter().take_while(|read| read.1 <= index).count()..];
            let reader = reads[0].2;
            let Some(at) = self.writes_of(value).find(|at| self.is_readable(&self.writes[*at]))
            else {
                return Err(self.unwritten(reader, value));
            };
            if std::mem::replace(&mut self.writes[at].branch, branch) == branch {
                let because = format!("T1 found {} twice in key {{key}}", self.text(value));
                return Err(self.local("duplicate-elements", &[reader], &because));
            }
            let write = self.writes[at];
            // A transaction that is not known to have committed may have been rolled back since.
            let is_dirty = !self.all.is_committed(write.transaction);
            if is_dirty && self.isolation == Isolation::ReadUncommitted {
                continue;
            }
            match self.order.get(place) {
                None => self.extend_order(write, reader)?,
                Some((known, _)) if known.value == value => {}
                Some(&(known, other)) => {
                    let [here, there] = [value, known.value].map(|value| self.text(value));
                    let (readers, second) = match other == reader {
                        true => (&[reader][..], "in another read"),
                        false => (&[reader, other][..], "T2 found"),
                    };
                    let because = format!(
                        "T1 found {here} in key {{key}} where {second} {there}, so that neither \
                         list is a prefix of the other"
                    );
                    return Err(self.local("incompatible-order", readers, &because));
                }
            }
            place += 1;
        }
        Ok(())
    }

    /// Adds an element to the order. The appends of one transaction stay together and in order.
    fn extend_order(&mut self, write: Write, reader: u32) -> Result<(), Local> {
        let unfinished = self.order.last().map(|one| one.0).filter(|before| !before.is_last);
        let (name, writer, what) = match unfinished {
            Some(before) if before.transaction != write.transaction => {
                let what = format!(
                    "directly after {}, before the next append of",
                    self.text(before.value)
                );
                ("G0", before.transaction, what)
            }
            _ if write.rank != unfinished.map_or(0, |before| before.rank + 1) => {
                ("internal", write.transaction, "before an earlier append of".into())
            }
            _ => {
                self.order.push((write, reader));
                self.took_effect[write.transaction as usize] = true;
                self.number(write.transaction);
                return Ok(());
            }
        };
        let (all, who) =
            if writer == reader { (&[reader][..], "T1") } else { (&[reader, writer][..], "T2") };
        let because = format!("T1 found {} in key {{key}} {what} {who}", self.text(write.value));
        Err(self.local(name, all, &because))
    }
}
