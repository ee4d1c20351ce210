//! Determines which version each read observed, and detects the non-cyclic anomalies of a single
//! key, such as G1a and G1b.
//!
//! Each transaction that writes a key installs one version of it. Versions are numbered from 1, and
//! 0 is the initial version. Reads of a list also reveal its version order.

use super::precedence_graph::CsrGroups;
use super::{InternedMicroOp, Isolation, NONE, TransactionOutcome, Transactions};
use crate::abbreviate::format_value;

/// An anomaly on one key that needs no dependency cycle. Its explanation calls the transactions T1,
/// T2 and so on.
#[derive(Clone, Debug)]
pub(super) struct SingleKeyAnomaly {
    pub(super) name: &'static str,
    pub(super) transactions: Vec<u32>,
    pub(super) explanation: String,
}

/// The treatment of a read whose value was written more than once.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum DuplicateWritePolicy {
    /// Ignore a read whose value was written more than once. An anomaly found is then real, but a
    /// commit order found proves nothing.
    Ignore,
    /// For a register read whose value was written more than once, assume a likely writer. A commit
    /// order found is then valid, but an anomaly may be spurious.
    Guess,
}

/// The versions of every key, with the version that each step reads or writes.
pub(super) struct InferredKeyVersions {
    /// For each key, the transaction and step indices of its accesses, in history order.
    pub(super) steps: CsrGroups<(u32, u32)>,
    /// For each step, the version that it writes or reads from another transaction, or [`NONE`].
    pub(super) of_step: Vec<u32>,
    /// For each key, the writer of each version from 1 on.
    pub(super) writers: CsrGroups<u32>,
    /// For each key, the number of versions, from 1 on, whose position in the version order is
    /// known.
    pub(super) ordered: Vec<u32>,
    /// For each transaction, whether it committed or some transaction read from it.
    pub(super) took_effect: Vec<bool>,
    /// The key and value of the first read that the isolation check ignored because the value was
    /// written more than once.
    pub(super) ignored: Option<(u32, u32)>,
}

impl InferredKeyVersions {
    /// Recovers the versions of all keys, or finds an anomaly. `initial` holds the initial value of
    /// each register.
    pub(super) fn new(
        all: &Transactions,
        isolation: Isolation,
        initial: &[u32],
        duplicates: DuplicateWritePolicy,
    ) -> Result<Self, SingleKeyAnomaly> {
        let steps = CsrGroups::new(all.keys.len(), || {
            let steps = all.indices().flat_map(|at| all.steps(at).map(move |step| (at, step)));
            steps.map(|(at, step)| (all.accesses[step].key(), (at, step as u32)))
        });
        let mut key = KeyVersionAnalyser {
            all,
            isolation,
            duplicates,
            key: 0,
            steps: &[],
            writes: Vec::new(),
            order: Vec::new(),
            writers: Vec::new(),
            version_of: vec![NONE; all.len()],
            of_step: vec![NONE; all.accesses.len()],
            took_effect: all.indices().map(|at| all.is_committed(at)).collect(),
            ignored: None,
        };
        let (mut writers, mut ordered) = (CsrGroups::default(), Vec::new());
        for (number, initial) in (0..).zip(initial) {
            (key.key, key.steps) = (number, steps.of(number));
            ordered.push(key.examine(*initial)?);
            writers.push(&key.writers);
        }
        let KeyVersionAnalyser { of_step, took_effect, ignored, .. } = key;
        Ok(Self { steps, of_step, writers, ordered, took_effect, ignored })
    }

    /// Returns the transaction that installed `version`, or `None` for the initial version.
    pub(super) fn writer(&self, key: u32, version: u32) -> Option<u32> {
        Some(self.writers.of(key)[version.checked_sub(1)? as usize])
    }

    /// Returns the external reads of `key` as pairs of reader and version.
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

/// A write or append to the key being analysed.
#[derive(Clone, Copy)]
struct KeyWrite {
    value: u32,
    transaction: u32,
    /// The number of earlier writes to the same key by the transaction that made this write.
    rank: u32,
    is_last: bool,
    /// The index, in `Transactions::branches`, of the last list that contained this element, or
    /// `NONE`. It is used to detect duplicates.
    branch: u32,
}

/// The working state for recovering the versions of one key at a time.
struct KeyVersionAnalyser<'a> {
    all: &'a Transactions,
    isolation: Isolation,
    duplicates: DuplicateWritePolicy,
    key: u32,
    steps: &'a [(u32, u32)],
    /// The writes to the key, sorted by value and then by transaction.
    writes: Vec<KeyWrite>,
    /// The recovered order of the current key's list: the append of each element, with a
    /// transaction that read it at that position.
    order: Vec<(KeyWrite, u32)>,
    writers: Vec<u32>,
    /// For each transaction, the version of this key that it installed, or [`NONE`].
    version_of: Vec<u32>,
    of_step: Vec<u32>,
    took_effect: Vec<bool>,
    ignored: Option<(u32, u32)>,
}

impl<'a> KeyVersionAnalyser<'a> {
    /// Numbers the versions of the key and resolves its reads. Returns the number of versions whose
    /// order is known.
    fn examine(&mut self, initial: u32) -> Result<u32, SingleKeyAnomaly> {
        self.writers.drain(..).for_each(|at| self.version_of[at as usize] = NONE);
        self.order.clear();
        self.collect_writes();
        let is_clear = !self.all.has_lists() || self.merge_list_reads()?;
        let ordered = self.writers.len() as u32;
        for &(at, step) in self.steps {
            if self.access(step).is_write() && self.all.outcome(at) != TransactionOutcome::Aborted {
                self.of_step[step as usize] = self.assign_version(at);
            }
        }
        // For each version, a transaction that read it and also writes the key. A second one is a
        // lost update.
        let mut updaters = vec![NONE; self.writers.len() + 1];
        for steps in self.transactions().filter(|_| is_clear) {
            let at = steps[0].0;
            let Some(version) = self.resolve_reads(steps, initial)? else { continue };
            if self.isolation >= Isolation::Snapshot && self.version_of[at as usize] != NONE {
                let other = std::mem::replace(&mut updaters[version as usize], at);
                if other != NONE {
                    let explanation = "T1 and T2 both read key {key} and both changed it, and \
                                       neither saw the other's change: a lost update";
                    return Err(self.anomaly("lost-update", &[other, at], explanation));
                }
            }
        }
        Ok(ordered)
    }

    fn access(&self, step: u32) -> &'a InternedMicroOp {
        &self.all.accesses[step as usize]
    }

    /// Returns the reads and writes of the key being analysed, as pairs of transaction and step
    /// index, grouped by transaction.
    fn transactions(&self) -> impl Iterator<Item = &'a [(u32, u32)]> + use<'a> {
        self.steps.chunk_by(|one, next| one.0 == next.0)
    }

    /// Returns the version that transaction `at` installed, assigning the next number if it has
    /// none yet.
    fn assign_version(&mut self, at: u32) -> u32 {
        if self.version_of[at as usize] == NONE {
            self.writers.push(at);
            self.version_of[at as usize] = self.writers.len() as u32;
        }
        self.version_of[at as usize]
    }

    fn collect_writes(&mut self) {
        self.writes.clear();
        for &(transaction, step) in self.steps {
            let InternedMicroOp::Write { value, .. } = *self.access(step) else { continue };
            let before = self.writes.last_mut().filter(|one| one.transaction == transaction);
            let rank = before.map_or(0, |before| {
                before.is_last = false;
                before.rank + 1
            });
            self.writes.push(KeyWrite { value, transaction, rank, is_last: true, branch: NONE });
        }
        self.writes.sort_by_key(|write| write.value);
    }

    /// Returns the range of indices in `self.writes`, the current key's writes sorted by value, of
    /// those that wrote `value`.
    fn writes_of(&self, value: u32) -> std::ops::Range<usize> {
        let start = self.writes.partition_point(|write| write.value < value);
        start..start + self.writes[start..].partition_point(|write| write.value == value)
    }

    /// Returns whether other transactions may observe `write`. Under read uncommitted, even an
    /// aborted write is readable.
    fn is_readable(&self, write: &KeyWrite) -> bool {
        self.isolation == Isolation::ReadUncommitted
            || self.all.outcome(write.transaction) != TransactionOutcome::Aborted
    }

    /// Builds an anomaly, substituting the current key for `{key}` in its explanation.
    fn anomaly(
        &self,
        name: &'static str,
        transactions: &[u32],
        explanation: &str,
    ) -> SingleKeyAnomaly {
        let explanation = explanation.replacen("{key}", &format_value(&self.all.key(self.key)), 1);
        SingleKeyAnomaly { name, transactions: transactions.to_vec(), explanation }
    }

    fn text(&self, value: u32) -> String {
        format_value(&self.all.value(value))
    }

    /// Returns the anomaly for a read of a value that was never written (garbage read) or written
    /// only by an aborted transaction (G1a).
    fn unwritten_value_anomaly(&self, reader: u32, value: u32) -> SingleKeyAnomaly {
        let read = format!("T1 found {} in key {{key}}", self.text(value));
        match self.writes[self.writes_of(value)].first() {
            None => self.anomaly(
                "garbage-read",
                &[reader],
                &format!("{read}, but it was never written"),
            ),
            Some(write) => {
                let explanation = format!("{read}. T2 wrote it, but T2 failed");
                self.anomaly("G1a", &[reader, write.transaction], &explanation)
            }
        }
    }

    /// Checks that a read observed another transaction's final write to the key, and not an
    /// intermediate (G1b) or its own future write.
    fn check_final(&self, reader: u32, write: KeyWrite) -> Result<(), SingleKeyAnomaly> {
        let read = || format!("T1 found {} in key {{key}}", self.text(write.value));
        if write.transaction == reader {
            let explanation = format!("{} before it had written that itself", read());
            return Err(self.anomaly("future-read", &[reader], &explanation));
        }
        if !write.is_last {
            let explanation =
                format!("{}, which T2 wrote, but not what T2 wrote there next", read());
            return Err(self.anomaly("G1b", &[reader, write.transaction], &explanation));
        }
        Ok(())
    }

    /// Determines which version of the current key each read of one transaction observed. Returns
    /// the first version that it read, if any.
    fn resolve_reads(
        &mut self,
        steps: &[(u32, u32)],
        initial: u32,
    ) -> Result<Option<u32>, SingleKeyAnomaly> {
        let (mut seen, mut written, mut last) = (None, 0, NONE);
        for &(at, step) in steps {
            let version = match *self.access(step) {
                InternedMicroOp::Write { value, .. } => {
                    (written, last) = (written + 1, value);
                    continue;
                }
                InternedMicroOp::Read { value, .. }
                    if self.isolation == Isolation::ReadUncommitted =>
                {
                    if value != initial && self.writes_of(value).is_empty() {
                        return Err(self.unwritten_value_anomaly(at, value));
                    }
                    continue;
                }
                InternedMicroOp::Read { value, .. } if written > 0 && value == last => continue,
                InternedMicroOp::Read { .. } if written > 0 => {
                    return Err(self.missed_own_write(at, last));
                }
                InternedMicroOp::Read { value, .. } => self.register_version(at, value, initial)?,
                InternedMicroOp::ListRead { len, .. }
                    if self.isolation > Isolation::ReadUncommitted =>
                {
                    Some(self.list_version(at, len as usize, (written, last))?)
                }
                _ => None,
            };
            let Some(version) = version else { continue };
            self.of_step[step as usize] = version;
            if *seen.get_or_insert(version) != version && self.isolation >= Isolation::ReadAtomic {
                let explanation =
                    "T1 read key {key} twice, and the two reads saw different versions";
                return Err(self.anomaly("internal", &[at], explanation));
            }
        }
        Ok(seen)
    }

    fn missed_own_write(&self, reader: u32, value: u32) -> SingleKeyAnomaly {
        let value = self.text(value);
        let explanation =
            format!("T1 read key {{key}}, and its own write of {value} was not the latest");
        self.anomaly("internal", &[reader], &explanation)
    }

    /// Returns the version of the register that a read of `value` observed. If several versions
    /// have that value, returns a guess or `None`, depending on the policy for duplicate writes.
    fn register_version(
        &mut self,
        at: u32,
        value: u32,
        initial: u32,
    ) -> Result<Option<u32>, SingleKeyAnomaly> {
        let writes = &self.writes[self.writes_of(value)];
        let fits = |one: &&KeyWrite| self.is_readable(one) && one.is_last && one.transaction != at;
        let mut fitting = writes.iter().filter(fits);
        let writer = match (fitting.next(), fitting.next(), value == initial) {
            (None, _, true) => None,
            (None, _, false) => {
                let readable = writes.iter().find(|one| self.is_readable(one));
                readable.map_or(Ok(()), |write| self.check_final(at, *write))?;
                return Err(self.unwritten_value_anomaly(at, value));
            }
            (Some(only), None, false) => Some(only),
            _ if self.duplicates == DuplicateWritePolicy::Ignore => {
                self.ignored.get_or_insert((self.key, value));
                return Ok(None);
            }
            (first, _, is_initial) => {
                let record = |at: u32| &self.all.records[at as usize];
                let had_completed =
                    |one: &&KeyWrite| record(one.transaction).returned < record(at).invoked;
                let earlier = &writes[..writes.partition_point(|one| one.transaction < at)];
                earlier.iter().filter(fits).rfind(had_completed).or(first.filter(|_| !is_initial))
            }
        };
        let Some(writer) = writer.map(|write| write.transaction as usize) else {
            return Ok(Some(0));
        };
        self.took_effect[writer] = true;
        Ok(Some(self.version_of[writer]))
    }

    /// Returns the version observed by a list read of `len` elements. The reader had itself made
    /// `own` appends to the list, which must be the last elements.
    fn list_version(
        &self,
        at: u32,
        len: usize,
        (own, last): (u32, u32),
    ) -> Result<u32, SingleKeyAnomaly> {
        let is_own_last_append =
            |(write, _): &(KeyWrite, u32)| write.transaction == at && write.rank + 1 == own;
        if own > 0 && !self.order[..len].last().is_some_and(is_own_last_append) {
            return Err(self.missed_own_write(at, last));
        }
        let Some((write, _)) = self.order[..len - own as usize].last() else { return Ok(0) };
        self.check_final(at, *write)?;
        Ok(self.version_of[write.transaction as usize])
    }

    /// Merges all reads of the list into one order of elements. Returns false if a read contains an
    /// element that was appended twice.
    fn merge_list_reads(&mut self) -> Result<bool, SingleKeyAnomaly> {
        let list = |&(at, step): &(u32, u32)| match *self.access(step) {
            InternedMicroOp::ListRead { branch, len: len @ 1.., .. } => Some((branch, len, at)),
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
            self.merge_branch(reads)?;
        }
        Ok(true)
    }

    /// Merges the reads that are prefixes of one list into the order of elements. `reads` holds
    /// their list index, length and reader, shortest first.
    fn merge_branch(&mut self, mut reads: &[(u32, u32, u32)]) -> Result<(), SingleKeyAnomaly> {
        let (branch, mut position) = (reads[0].0, 0);
        for (index, &value) in (0..).zip(&self.all.branches[branch as usize]) {
            reads = &reads[reads.iter().take_while(|read| read.1 <= index).count()..];
            let reader = reads[0].2;
            let Some(at) = self.writes_of(value).find(|at| self.is_readable(&self.writes[*at]))
            else {
                return Err(self.unwritten_value_anomaly(reader, value));
            };
            if std::mem::replace(&mut self.writes[at].branch, branch) == branch {
                let explanation = format!("T1 found {} twice in key {{key}}", self.text(value));
                return Err(self.anomaly("duplicate-elements", &[reader], &explanation));
            }
            let write = self.writes[at];
            // Under read uncommitted, an append that is not known to have committed may have been
            // rolled back later.
            let is_dirty = !self.all.is_committed(write.transaction);
            if is_dirty && self.isolation == Isolation::ReadUncommitted {
                continue;
            }
            match self.order.get(position) {
                None => self.extend_order(write, reader)?,
                Some((known, _)) if known.value == value => {}
                Some(&(known, other)) => {
                    let [here, there] = [value, known.value].map(|value| self.text(value));
                    let (readers, second) = match other == reader {
                        true => (&[reader][..], "in another read it"),
                        false => (&[reader, other][..], "T2"),
                    };
                    let explanation = format!(
                        "T1 found {here} in key {{key}} with no {there} before it, and {second} \
                         found {there} with no {here} before it, so neither list is a prefix of \
                         the other"
                    );
                    return Err(self.anomaly("incompatible-order", readers, &explanation));
                }
            }
            position += 1;
        }
        Ok(())
    }

    /// Appends an element to the list's order, checking that the appends of one transaction are
    /// contiguous and in program order.
    fn extend_order(&mut self, write: KeyWrite, reader: u32) -> Result<(), SingleKeyAnomaly> {
        let unfinished = self.order.last().map(|one| one.0).filter(|before| !before.is_last);
        let (name, writer, what) = match unfinished {
            Some(before) if before.transaction != write.transaction => {
                let what =
                    format!("after {}, in the midst of the appends of", self.text(before.value));
                ("G0", before.transaction, what)
            }
            _ if write.rank != unfinished.map_or(0, |before| before.rank + 1) => {
                ("internal", write.transaction, "before an earlier append of".into())
            }
            _ => {
                self.order.push((write, reader));
                self.took_effect[write.transaction as usize] = true;
                self.assign_version(write.transaction);
                return Ok(());
            }
        };
        let (all, who) =
            if writer == reader { (&[reader][..], "T1") } else { (&[reader, writer][..], "T2") };
        let explanation =
            format!("T1 found {} in key {{key}} {what} {who}", self.text(write.value));
        Err(self.anomaly(name, all, &explanation))
    }
}
