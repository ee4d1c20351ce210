//! Executes etcd's if-then-else transactions atomically.

use crate::error::Error;
use crate::request::{CommandResult, Range, Txn, TxnOperation, TxnResult};
use crate::response_size::ResponseSize;
use crate::store::{Store, WriteTxn};

/// The branch that a transaction takes, and the branches of the transactions nested in it.
struct TxnBranchChoices {
    succeeds: bool,
    inner: Vec<TxnBranchChoices>,
}

impl Store {
    /// Evaluates the comparisons and executes the selected branch atomically.
    ///
    /// Transactions that crash an etcd 3.4.23 server are rejected instead (decision 0020).
    ///
    /// # Errors
    /// Fails if it writes a key twice, has too many operations, or one of them is rejected.
    pub fn txn(&mut self, txn: &Txn) -> Result<TxnResult, Error> {
        txn.check()?;
        let path = self.path(txn);
        let put = |operation: &TxnOperation| match operation {
            // These checks run in the opposite order for a standalone put.
            TxnOperation::Put(put) => {
                self.check_key_exists(put).and_then(|()| self.check_lease(put))
            }
            _ => Ok(()),
        };
        txn.check_each(&path, &put)?;
        self.check_ranges(txn, &path)?;
        self.execute(txn, &path)
    }

    /// Executes a transaction's operations in the branches that `path` selects, and rolls them all
    /// back if one fails.
    fn execute(&mut self, txn: &Txn, path: &TxnBranchChoices) -> Result<TxnResult, Error> {
        let before = txn.may_fail(path).then(|| self.clone());
        let mut step = self.write_txn();
        match step.txn(txn, path) {
            Ok(mut done) => {
                done.revision = step.revision();
                step.commit();
                Ok(done)
            }
            Err(error) => {
                *self = before.expect("it was known that it may fail");
                Err(error)
            }
        }
    }

    /// Executes a read-only transaction. Returns `None` if either branch may write.
    ///
    /// # Errors
    /// Fails if the transaction is invalid or one of its reads is rejected, as [`Store::txn`] does.
    pub fn read_txn(&self, txn: &Txn) -> Option<Result<TxnResult, Error>> {
        txn.is_read_only().then(|| {
            txn.check()?;
            let path = self.path(txn);
            self.check_ranges(txn, &path)?;
            let done = self.execute_read_only(txn, &path, &mut ResponseSize::default())?;
            Ok(TxnResult { revision: self.revision, ..done })
        })
    }

    fn check_ranges(&self, txn: &Txn, path: &TxnBranchChoices) -> Result<(), Error> {
        txn.check_each(path, &|operation| match operation {
            TxnOperation::Range(range) => self.check_range(range),
            _ => Ok(()),
        })
    }

    fn execute_read_only(
        &self,
        txn: &Txn,
        path: &TxnBranchChoices,
        size: &mut ResponseSize,
    ) -> Result<TxnResult, Error> {
        let mut inner = path.inner.iter();
        let mut all = Vec::new();
        for operation in txn.branch(path.succeeds) {
            if let TxnOperation::Range(range) = operation {
                all.push(CommandResult::Range(self.read(range, self.revision, size)?));
            }
            if let (TxnOperation::Txn(txn), Some(path)) =
                (operation, nested_path(operation, &mut inner))
            {
                all.push(CommandResult::Txn(self.execute_read_only(txn, path, size)?));
            }
        }
        Ok(TxnResult { revision: 0, succeeded: path.succeeds, results: all })
    }

    /// Evaluates all comparisons, including nested ones, against the state before the transaction.
    fn path(&self, txn: &Txn) -> TxnBranchChoices {
        let succeeds = txn.compare.iter().all(|compare| self.holds(compare));
        let inner = txn.branch(succeeds).iter().filter_map(|operation| match operation {
            TxnOperation::Txn(inner) => Some(self.path(inner)),
            _ => None,
        });
        TxnBranchChoices { succeeds, inner: inner.collect() }
    }
}

impl Txn {
    fn branch(&self, succeeds: bool) -> &[TxnOperation] {
        if succeeds { &self.success } else { &self.failure }
    }

    /// Returns whether neither branch contains a write.
    pub fn is_read_only(&self) -> bool {
        self.success.iter().chain(&self.failure).all(|operation| match operation {
            TxnOperation::Range(_) => true,
            TxnOperation::Put(_) | TxnOperation::Delete(_) => false,
            TxnOperation::Txn(inner) => inner.is_read_only(),
        })
    }

    /// Returns whether an operation on `path` can fail after validation: a put that reuses the
    /// value or lease of a key that an earlier operation may delete, or an operation whose response
    /// may be too large.
    fn may_fail(&self, path: &TxnBranchChoices) -> bool {
        let may_fail = |operation: &TxnOperation| match operation {
            TxnOperation::Put(put) => put.ignore_value || put.ignore_lease,
            TxnOperation::Delete(delete) => delete.previous,
            TxnOperation::Range(_) => true,
            TxnOperation::Txn(_) => false,
        };
        self.check_each(path, &|one| if may_fail(one) { Err(Error::EmptyKey) } else { Ok(()) })
            .is_err()
    }

    /// Runs `check` on every operation of the transaction's branches that `path` selects, including
    /// nested ones.
    fn check_each(
        &self,
        path: &TxnBranchChoices,
        check: &dyn Fn(&TxnOperation) -> Result<(), Error>,
    ) -> Result<(), Error> {
        let mut inner = path.inner.iter();
        for operation in self.branch(path.succeeds) {
            check(operation)?;
            if let (TxnOperation::Txn(txn), Some(path)) =
                (operation, nested_path(operation, &mut inner))
            {
                txn.check_each(path, check)?;
            }
        }
        Ok(())
    }
}

/// If `operation` is a nested transaction, takes its branch choices from `paths`; otherwise returns
/// `None`.
fn nested_path<'p>(
    operation: &TxnOperation,
    paths: &mut impl Iterator<Item = &'p TxnBranchChoices>,
) -> Option<&'p TxnBranchChoices> {
    matches!(operation, TxnOperation::Txn(_)).then(|| paths.next()).flatten()
}

impl WriteTxn<'_> {
    fn read(&mut self, range: &Range) -> Result<CommandResult, Error> {
        Ok(CommandResult::Range(self.store.read(range, self.revision(), &mut self.size)?))
    }

    fn txn(&mut self, txn: &Txn, path: &TxnBranchChoices) -> Result<TxnResult, Error> {
        let mut inner = path.inner.iter();
        let mut all = Vec::new();
        for operation in txn.branch(path.succeeds) {
            all.push(match operation {
                TxnOperation::Range(range) => self.read(range)?,
                TxnOperation::Put(put) => CommandResult::Put(self.put(put)?),
                TxnOperation::Delete(delete) => CommandResult::Delete(self.delete(delete)?),
                TxnOperation::Txn(txn) => match inner.next() {
                    Some(path) => CommandResult::Txn(self.txn(txn, path)?),
                    None => continue,
                },
            });
        }
        Ok(TxnResult { revision: 0, succeeded: path.succeeds, results: all })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::request::{KeyRange, Put};

    /// When an operation of a transaction fails, the earlier ones are rolled back. The test
    /// bypasses validation, which would reject this transaction first.
    #[test]
    fn failed_operation_rolls_back_earlier_ones() {
        let mut store = Store::default();
        let put = |key: &[u8]| Put { key: key.into(), value: b"1".into(), ..Put::default() };
        store.put(&put(b"a")).expect("it has a key");
        let before = store.clone();
        let ignoring_value = Put { key: b"c".into(), ignore_value: true, ..Put::default() };
        let success = [put(b"a"), put(b"b"), ignoring_value].map(TxnOperation::Put).into();
        let txn = Txn { success, ..Txn::default() };
        let path = TxnBranchChoices { succeeds: true, inner: Vec::new() };
        assert_eq!(store.execute(&txn, &path), Err(Error::KeyNotFound));
        assert_eq!(store, before);
    }

    /// A transaction whose response would exceed the size limit is rejected and changes nothing.
    /// One small request can read the whole store 127 times; as a log entry, it would make all
    /// members run out of memory, and again after each restart.
    #[test]
    fn txn_with_oversized_response_is_rejected_atomically() {
        let mut store = Store::default();
        let put =
            |key: &[u8]| Put { key: key.into(), value: vec![0; 20_000].into(), ..Put::default() };
        store.put(&put(b"a")).expect("it has a key");
        let read = TxnOperation::Range(Range { key_range: KeyRange::all(), ..Range::default() });
        let read_only = Txn { success: vec![read; 127], ..Txn::default() };
        let mut txn = read_only.clone();
        txn.success.insert(0, TxnOperation::Put(put(b"b")));
        let before = store.clone();
        assert_eq!(store.read_txn(&read_only), Some(Err(Error::ResponseTooLarge)));
        assert_eq!(store.txn(&txn), Err(Error::ResponseTooLarge));
        assert_eq!(
            store.apply_without_values(&crate::Command::Txn(txn)),
            Err(Error::ResponseTooLarge)
        );
        assert_eq!(store, before);
    }
}
