//! Estimates the cost of a request, so that a server can offload expensive ones to another thread.

use crate::command::Command;
use crate::request::{Compare, KeyRange, Put, Range, Txn, TxnOperation};
use crate::store::Store;

/// The cost of processing one key, expressed as the number of bytes that take as long to read.
const KEY_WORK: u64 = 1 << 10;
/// The cost above which a request is long-running: about a millisecond.
pub const LONG_WORK: u64 = 1 << 20;

impl Store {
    /// Estimates the cost of applying `command`, excluding its own payload, as the number of bytes
    /// that take as long to read. The estimate is an upper bound up to [`LONG_WORK`], and takes
    /// logarithmic time per operation.
    pub fn work(&self, command: &Command) -> u64 {
        let lease = |id: &i64| KEY_WORK * self.lease(*id).map_or(1, |one| one.keys.len() as u64);
        match command.inner() {
            Command::Put(put) => self.put_work(put),
            Command::Delete(delete) => self.keys_work(&delete.key_range, delete.previous),
            Command::Txn(txn) => self.txn_work(txn),
            Command::Revoke(id) => lease(id),
            Command::Expire(ids) => ids.iter().map(|id| lease(&id.parts().1)).sum(),
            _ => KEY_WORK,
        }
    }

    fn keys_work(&self, key_range: &KeyRange, reads_values: bool) -> u64 {
        if key_range.is_single_key() && !reads_values {
            return KEY_WORK;
        }
        let (keys, bytes) = self.index.size(key_range, i64::MAX);
        KEY_WORK * keys.max(1) + if reads_values { bytes } else { 0 }
    }

    fn put_work(&self, put: &Put) -> u64 {
        let value =
            (put.previous || put.ignore_value).then(|| self.current_put(&put.key)).flatten();
        // With auth enabled, attaching a key to a lease checks write permission on all the lease's
        // keys.
        let lease = self.lease(put.lease).filter(|_| self.users.is_enabled());
        KEY_WORK * (1 + lease.map_or(0, |one| one.keys.len() as u64))
            + value.map_or(0, |version| version.bytes)
    }

    /// Estimates the cost of a range request as the number of bytes that take as long to read, like
    /// [`Store::work`].
    pub fn range_work(&self, range: &Range) -> u64 {
        match range.revision > 0 && !range.key_range.is_single_key() {
            // The keys at a past revision cannot be counted quickly.
            true => LONG_WORK + 1,
            false => self.keys_work(&range.key_range, !range.count_only),
        }
    }

    /// Estimates the cost of a transaction as the number of bytes that take as long to read, like
    /// [`Store::work`].
    pub fn txn_work(&self, txn: &Txn) -> u64 {
        let compared = txn.compare.iter().map(|compare| {
            self.keys_work(compare.key_range(), matches!(compare, Compare::Value(..)))
        });
        let done = txn.success.iter().chain(&txn.failure).map(|operation| match operation {
            TxnOperation::Range(range) => self.range_work(range),
            TxnOperation::Put(put) => self.put_work(put),
            TxnOperation::Delete(delete) => self.keys_work(&delete.key_range, delete.previous),
            TxnOperation::Txn(inner) => KEY_WORK + self.txn_work(inner),
        });
        // Stop as soon as the sum exceeds `LONG_WORK`.
        let mut all = compared.chain(done);
        all.try_fold(0, |sum, work| Some(sum + work).filter(|sum| *sum <= LONG_WORK))
            .unwrap_or(LONG_WORK + 1)
    }
}
