//! Transactions.

use crate::answer::AnswerSize;
use crate::error::Error;
use crate::request::{Done, Operation, Range, Txn, TxnDone};
use crate::store::{Step, Store};

/// The side that a transaction takes, and that of each of its inner ones on that side.
struct Path {
    succeeds: bool,
    inner: Vec<Path>,
}

impl Store {
    /// Compares, and does what is to be done then, all of it or nothing.
    ///
    /// What has ended a server of etcd 3.4.23 is refused here (decision 0020).
    ///
    /// # Errors
    /// If it changes a key twice, has too many operations, or one of them is refused.
    pub fn txn(&mut self, txn: &Txn) -> Result<TxnDone, Error> {
        txn.check()?;
        let path = self.path(txn);
        let put = |operation: &Operation| match operation {
            // The other way round than for a put by itself.
            Operation::Put(put) => self.check_kept(put).and_then(|()| self.check_lease(put)),
            _ => Ok(()),
        };
        txn.each(&path, &put)?;
        self.check_ranges(txn, &path)?;
        self.change(txn, &path)
    }

    /// Changes what a transaction changes; nothing if an operation fails.
    fn change(&mut self, txn: &Txn, path: &Path) -> Result<TxnDone, Error> {
        let before = txn.may_fail(path).then(|| self.clone());
        let mut step = self.step();
        match step.txn(txn, path) {
            Ok(mut done) => {
                done.revision = step.revision();
                step.end();
                Ok(done)
            }
            Err(error) => {
                *self = before.expect("it was known that it may fail");
                Err(error)
            }
        }
    }

    /// The same for one that only reads; `None` if it may change something.
    ///
    /// # Errors
    /// As [`Store::txn`].
    pub fn read_txn(&self, txn: &Txn) -> Option<Result<TxnDone, Error>> {
        txn.only_reads().then(|| {
            txn.check()?;
            let path = self.path(txn);
            self.check_ranges(txn, &path)?;
            let done = self.reads(txn, &path, &mut AnswerSize::default())?;
            Ok(TxnDone { revision: self.revision, ..done })
        })
    }

    fn check_ranges(&self, txn: &Txn, path: &Path) -> Result<(), Error> {
        txn.each(path, &|operation| match operation {
            Operation::Range(range) => self.check_range(range),
            _ => Ok(()),
        })
    }

    fn reads(&self, txn: &Txn, path: &Path, size: &mut AnswerSize) -> Result<TxnDone, Error> {
        let mut inner = path.inner.iter();
        let mut all = Vec::new();
        for operation in txn.side(path.succeeds) {
            if let Operation::Range(range) = operation {
                all.push(Done::Range(self.read(range, self.revision, size)?));
            }
            if let (Operation::Txn(txn), Some(path)) = (operation, inner_of(operation, &mut inner))
            {
                all.push(Done::Txn(self.reads(txn, path, size)?));
            }
        }
        Ok(TxnDone { revision: 0, succeeded: path.succeeds, done: all })
    }

    /// Everything is compared with what is there before anything is done.
    fn path(&self, txn: &Txn) -> Path {
        let succeeds = txn.compare.iter().all(|compare| self.holds(compare));
        let inner = txn.side(succeeds).iter().filter_map(|operation| match operation {
            Operation::Txn(inner) => Some(self.path(inner)),
            _ => None,
        });
        Path { succeeds, inner: inner.collect() }
    }
}

impl Txn {
    fn side(&self, succeeds: bool) -> &[Operation] {
        if succeeds { &self.success } else { &self.failure }
    }

    /// True if there is nothing in it that changes anything, whichever side it takes.
    pub fn only_reads(&self) -> bool {
        self.success.iter().chain(&self.failure).all(|operation| match operation {
            Operation::Range(_) => true,
            Operation::Put(_) | Operation::Delete(_) => false,
            Operation::Txn(inner) => inner.only_reads(),
        })
    }

    /// True if an operation that will be done may fail after the checks: a put that keeps something
    /// of a key, which an earlier operation may remove, or one whose answer may be too large.
    fn may_fail(&self, path: &Path) -> bool {
        let may_fail = |operation: &Operation| match operation {
            Operation::Put(put) => put.ignore_value || put.ignore_lease,
            Operation::Delete(delete) => delete.previous,
            Operation::Range(_) => true,
            Operation::Txn(_) => false,
        };
        self.each(path, &|one| if may_fail(one) { Err(Error::NoKey) } else { Ok(()) }).is_err()
    }

    /// Checks every operation that will be done.
    fn each(
        &self,
        path: &Path,
        check: &dyn Fn(&Operation) -> Result<(), Error>,
    ) -> Result<(), Error> {
        let mut inner = path.inner.iter();
        for operation in self.side(path.succeeds) {
            check(operation)?;
            if let (Operation::Txn(txn), Some(path)) = (operation, inner_of(operation, &mut inner))
            {
                txn.each(path, check)?;
            }
        }
        Ok(())
    }
}

/// The path of an operation, if it is a transaction.
fn inner_of<'p>(
    operation: &Operation,
    paths: &mut impl Iterator<Item = &'p Path>,
) -> Option<&'p Path> {
    matches!(operation, Operation::Txn(_)).then(|| paths.next()).flatten()
}

impl Step<'_> {
    fn read(&mut self, range: &Range) -> Result<Done, Error> {
        Ok(Done::Range(self.store.read(range, self.revision(), &mut self.size)?))
    }

    fn txn(&mut self, txn: &Txn, path: &Path) -> Result<TxnDone, Error> {
        let mut inner = path.inner.iter();
        let mut all = Vec::new();
        for operation in txn.side(path.succeeds) {
            all.push(match operation {
                Operation::Range(range) => self.read(range)?,
                Operation::Put(put) => Done::Put(self.put(put)?),
                Operation::Delete(delete) => Done::Delete(self.delete(delete)?),
                Operation::Txn(txn) => match inner.next() {
                    Some(path) => Done::Txn(self.txn(txn, path)?),
                    None => continue,
                },
            });
        }
        Ok(TxnDone { revision: 0, succeeded: path.succeeds, done: all })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::request::{Put, Wanted};

    /// The checks before would have refused it; this is what holds without them.
    #[test]
    fn an_operation_that_fails_undoes_those_before_it() {
        let mut store = Store::default();
        let put = |key: &[u8]| Put { key: key.into(), value: b"1".into(), ..Put::default() };
        store.put(&put(b"a")).expect("it has a key");
        let before = store.clone();
        let kept = Put { key: b"c".into(), ignore_value: true, ..Put::default() };
        let success = [put(b"a"), put(b"b"), kept].map(Operation::Put).into();
        let txn = Txn { success, ..Txn::default() };
        let path = Path { succeeds: true, inner: Vec::new() };
        assert_eq!(store.change(&txn, &path), Err(Error::KeyNotFound));
        assert_eq!(store, before);
    }

    /// One small request can read the whole store 127 times. It is in the log, so it would end all
    /// members for want of memory, and again after each restart.
    #[test]
    fn a_transaction_whose_answer_is_too_large_is_refused_and_changes_nothing() {
        let mut store = Store::default();
        let put =
            |key: &[u8]| Put { key: key.into(), value: vec![0; 20_000].into(), ..Put::default() };
        store.put(&put(b"a")).expect("it has a key");
        let read = Operation::Range(Range { wanted: Wanted::all(), ..Range::default() });
        let reads = Txn { success: vec![read; 127], ..Txn::default() };
        let mut txn = reads.clone();
        txn.success.insert(0, Operation::Put(put(b"b")));
        let before = store.clone();
        assert_eq!(store.read_txn(&reads), Some(Err(Error::AnswerTooLarge)));
        assert_eq!(store.txn(&txn), Err(Error::AnswerTooLarge));
        assert_eq!(store, before);
    }
}
