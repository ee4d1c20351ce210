//! Estimates of the work of a request, so that a server can give long ones to another thread.

use crate::command::Command;
use crate::request::{Compare, Operation, Put, Range, Txn, Wanted};
use crate::store::Store;

/// The work on one key, in bytes that take as long to read.
const KEY_WORK: u64 = 1 << 10;
/// The work above which a request is long: about a millisecond.
pub const LONG_WORK: u64 = 1 << 20;

impl Store {
    /// The work of applying a command, besides that for its own bytes, in bytes that take as long
    /// to read. It is an upper bound up to [`LONG_WORK`], and takes logarithmic time for each
    /// operation of the command.
    pub fn work(&self, command: &Command) -> u64 {
        let lease = |id: &i64| KEY_WORK * self.lease(*id).map_or(1, |one| one.keys.len() as u64);
        match command.inner() {
            Command::Put(put) => self.put_work(put),
            Command::Delete(delete) => self.keys_work(&delete.wanted, delete.previous),
            Command::Txn(txn) => self.txn_work(txn),
            Command::Revoke(id) => lease(id),
            Command::Expire { ids, .. } => ids.iter().map(lease).sum(),
            _ => KEY_WORK,
        }
    }

    fn keys_work(&self, wanted: &Wanted, reads_values: bool) -> u64 {
        if wanted.is_one() && !reads_values {
            return KEY_WORK;
        }
        let (keys, bytes) = self.index.size(wanted, i64::MAX);
        KEY_WORK * keys.max(1) + if reads_values { bytes } else { 0 }
    }

    fn put_work(&self, put: &Put) -> u64 {
        let value = (put.previous || put.ignore_value).then(|| self.now(&put.key)).flatten();
        // With users, whoever adds a key to a lease must be allowed to write all its keys.
        let lease = self.lease(put.lease).filter(|_| self.users.is_enabled());
        KEY_WORK * (1 + lease.map_or(0, |one| one.keys.len() as u64))
            + value.map_or(0, |version| version.bytes)
    }

    /// The same as [`Store::work`] for reading a range.
    pub fn range_work(&self, range: &Range) -> u64 {
        match range.revision > 0 && !range.wanted.is_one() {
            // The keys of then cannot be counted quickly.
            true => LONG_WORK + 1,
            false => self.keys_work(&range.wanted, !range.count_only),
        }
    }

    /// The same as [`Store::work`] for a transaction.
    pub fn txn_work(&self, txn: &Txn) -> u64 {
        let compared = txn
            .compare
            .iter()
            .map(|compare| self.keys_work(compare.wanted(), matches!(compare, Compare::Value(..))));
        let done = txn.success.iter().chain(&txn.failure).map(|operation| match operation {
            Operation::Range(range) => self.range_work(range),
            Operation::Put(put) => self.put_work(put),
            Operation::Delete(delete) => self.keys_work(&delete.wanted, delete.previous),
            Operation::Txn(inner) => KEY_WORK + self.txn_work(inner),
        });
        // It stops once the work is known to be long.
        let mut all = compared.chain(done);
        all.try_fold(0, |sum, work| Some(sum + work).filter(|sum| *sum <= LONG_WORK))
            .unwrap_or(LONG_WORK + 1)
    }
}
