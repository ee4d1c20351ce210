//! Validates requests before they are executed.

use std::collections::BTreeSet;

use crate::command::{Command, DEPTH_MAX};
use crate::error::Error;
use crate::lease::TTL_MAX;
use crate::request::{Compare, Delete, KeyRange, Put, Range, Txn, TxnOperation};
use crate::store::Store;

/// etcd's default limit on the comparisons of a transaction and on the operations in each branch,
/// for [`Txn::check_with_limit`].
pub const OPERATIONS_MAX: usize = 128;

impl Range {
    /// Validates the request independently of the store's contents.
    ///
    /// # Errors
    /// Fails if the key is empty.
    pub fn check(&self) -> Result<(), Error> {
        self.key_range.check()
    }
}

impl KeyRange {
    fn check(&self) -> Result<(), Error> {
        if self.key.is_empty() { Err(Error::EmptyKey) } else { Ok(()) }
    }
}

impl Put {
    pub(crate) fn check(&self) -> Result<(), Error> {
        match () {
            () if self.key.is_empty() => Err(Error::EmptyKey),
            () if self.ignore_value && !self.value.is_empty() => Err(Error::ValueProvided),
            () if self.ignore_lease && self.lease != 0 => Err(Error::LeaseProvided),
            () => Ok(()),
        }
    }
}

impl Delete {
    pub(crate) fn check(&self) -> Result<(), Error> {
        self.key_range.check()
    }
}

impl Compare {
    /// Returns the key range that is compared.
    pub(crate) fn key_range(&self) -> &KeyRange {
        match self {
            Self::Version(wanted, ..)
            | Self::Created(wanted, ..)
            | Self::Modified(wanted, ..)
            | Self::Value(wanted, ..)
            | Self::Lease(wanted, ..) => wanted,
        }
    }
}

/// The keys that a transaction puts and the ranges that it deletes.
#[derive(Default)]
struct WriteSet<'a> {
    puts: BTreeSet<&'a [u8]>,
    deletes: Vec<&'a KeyRange>,
}

impl<'a> WriteSet<'a> {
    fn put(&mut self, key: &'a [u8], safe: Option<&BTreeSet<&[u8]>>) -> Result<(), Error> {
        let twice = self.puts.contains(key) && !safe.is_some_and(|safe| safe.contains(key));
        if twice || self.deletes.iter().any(|delete| delete.contains_literally(key)) {
            return Err(Error::DuplicateKey);
        }
        self.puts.insert(key);
        Ok(())
    }

    /// Returns the write set of `operations`. Fails if a key is put twice, or both put and deleted.
    /// The two branches of a nested transaction may put the same key. A put does not conflict with
    /// the deletion of an unbounded range. A nested transaction's put is not checked against the
    /// deletions of its other branch or of a later nested transaction.
    fn collect(operations: &'a [TxnOperation]) -> Result<Self, Error> {
        let mut all = Self::default();
        all.deletes.extend(operations.iter().filter_map(|operation| match operation {
            TxnOperation::Delete(delete) => Some(&delete.key_range),
            _ => None,
        }));
        for operation in operations {
            let TxnOperation::Txn(inner) = operation else { continue };
            let (then, or) = (Self::collect(&inner.success)?, Self::collect(&inner.failure)?);
            for key in &then.puts {
                all.put(key, None)?;
            }
            for key in &or.puts {
                all.put(key, Some(&then.puts))?;
            }
            all.deletes.extend(then.deletes);
            all.deletes.extend(or.deletes);
        }
        for operation in operations {
            if let TxnOperation::Put(put) = operation {
                all.put(&put.key, None)?;
            }
        }
        Ok(all)
    }
}

impl Txn {
    /// Validates the transaction independently of the store's contents.
    ///
    /// # Errors
    /// Fails if an operation is invalid, a key is written twice, or the nesting is too deep.
    pub fn check(&self) -> Result<(), Error> {
        self.check_with_limit(usize::MAX)
    }

    /// Validates the transaction and limits its comparisons and each branch to `limit` entries. As
    /// in etcd, the limit of a nested transaction is what remains after subtracting the longest
    /// list of the outer one.
    ///
    /// Members may have different limits, so [`Store::apply`] enforces none.
    ///
    /// # Errors
    /// Fails if the transaction is invalid or exceeds the limit.
    pub fn check_with_limit(&self, limit: usize) -> Result<(), Error> {
        self.check_operations(limit, 0)?;
        WriteSet::collect(&self.success)?;
        WriteSet::collect(&self.failure)?;
        Ok(())
    }

    fn check_operations(&self, limit: usize, depth: usize) -> Result<(), Error> {
        // A deeper transaction could not be decoded from the log, and would stop every member.
        if depth > DEPTH_MAX {
            return Err(Error::TooManyOperations);
        }
        let longest = self.compare.len().max(self.success.len()).max(self.failure.len());
        let left = limit.checked_sub(longest).ok_or(Error::TooManyOperations)?;
        self.compare.iter().try_for_each(|compare| compare.key_range().check())?;
        self.success.iter().chain(&self.failure).try_for_each(|operation| match operation {
            TxnOperation::Range(range) => range.check(),
            TxnOperation::Put(put) => put.check(),
            TxnOperation::Delete(delete) => delete.check(),
            TxnOperation::Txn(inner) => inner.check_operations(left, depth + 1),
        })
    }
}

impl Command {
    /// Validates the command independently of the store's contents. Call it before replicating the
    /// command; [`Store::apply`] validates again.
    ///
    /// # Errors
    /// Fails if the request is malformed or a lease's TTL is too large.
    pub fn check(&self) -> Result<(), Error> {
        match self {
            Self::Put(put) => put.check(),
            Self::Delete(delete) => delete.check(),
            Self::Txn(txn) => txn.check(),
            Self::AsUser(_, command) => command.check(),
            Self::Grant { ttl, .. } if *ttl > TTL_MAX => Err(Error::LeaseTtlTooLarge),
            Self::Compact(_)
            | Self::Grant { .. }
            | Self::Revoke(_)
            | Self::Users(_)
            | Self::Expire(_)
            | Self::Quota(_)
            | Self::Alarm { .. }
            | Self::Members(_) => Ok(()),
        }
    }
}

impl Store {
    /// Checks that the key exists if the put has `ignore_value` or `ignore_lease`.
    pub(crate) fn check_key_exists(&self, put: &Put) -> Result<(), Error> {
        if !(put.ignore_value || put.ignore_lease) {
            return Ok(());
        }
        if self.current_put(&put.key).is_none() { Err(Error::KeyNotFound) } else { Ok(()) }
    }

    /// Checks that the put's lease, if any, exists.
    pub(crate) fn check_lease(&self, put: &Put) -> Result<(), Error> {
        let exists = put.lease == 0 || self.lease(put.lease).is_some();
        if exists { Ok(()) } else { Err(Error::LeaseNotFound) }
    }

    /// Checks that the revision of a range in a transaction is neither compacted nor in the future.
    pub(crate) fn check_range(&self, range: &Range) -> Result<(), Error> {
        match range.revision {
            0 => Ok(()),
            revision if revision > self.revision => Err(Error::FutureRevision),
            revision if revision < self.changes.compacted => Err(Error::Compacted),
            _ => Ok(()),
        }
    }
}
