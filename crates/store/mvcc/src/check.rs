//! What is refused before anything is done.

use std::collections::BTreeSet;

use crate::command::{Command, DEPTH_MAX};
use crate::error::Error;
use crate::lease::TTL_MAX;
use crate::request::{Compare, Delete, Operation, Put, Range, Txn, Wanted};
use crate::store::Store;

/// etcd's default for the limit of [`Txn::check_with_limit`].
pub const OPERATIONS_MAX: usize = 128;

impl Range {
    /// True if it is refused whatever is stored.
    ///
    /// # Errors
    /// If it is.
    pub fn check(&self) -> Result<(), Error> {
        self.wanted.check()
    }
}

impl Wanted {
    fn check(&self) -> Result<(), Error> {
        if self.key.is_empty() { Err(Error::NoKey) } else { Ok(()) }
    }
}

impl Put {
    pub(crate) fn check(&self) -> Result<(), Error> {
        match () {
            () if self.key.is_empty() => Err(Error::NoKey),
            () if self.ignore_value && !self.value.is_empty() => Err(Error::ValueProvided),
            () if self.ignore_lease && self.lease != 0 => Err(Error::LeaseProvided),
            () => Ok(()),
        }
    }
}

impl Delete {
    pub(crate) fn check(&self) -> Result<(), Error> {
        self.wanted.check()
    }
}

impl Compare {
    /// The keys that are compared.
    pub(crate) fn wanted(&self) -> &Wanted {
        match self {
            Self::Version(wanted, ..)
            | Self::Created(wanted, ..)
            | Self::Modified(wanted, ..)
            | Self::Value(wanted, ..)
            | Self::Lease(wanted, ..) => wanted,
        }
    }
}

/// What the operations of a transaction change.
#[derive(Default)]
struct Changes<'a> {
    puts: BTreeSet<&'a [u8]>,
    deletes: Vec<&'a Wanted>,
}

impl<'a> Changes<'a> {
    fn put(&mut self, key: &'a [u8], safe: Option<&BTreeSet<&[u8]>>) -> Result<(), Error> {
        let twice = self.puts.contains(key) && !safe.is_some_and(|safe| safe.contains(key));
        if twice || self.deletes.iter().any(|delete| delete.has_as_written(key)) {
            return Err(Error::DuplicateKey);
        }
        self.puts.insert(key);
        Ok(())
    }

    /// All that operations change. No key is put twice, nor put and removed; the two sides of an
    /// inner transaction do not meet.
    fn of(operations: &'a [Operation]) -> Result<Self, Error> {
        let mut all = Self::default();
        all.deletes.extend(operations.iter().filter_map(|operation| match operation {
            Operation::Delete(delete) => Some(&delete.wanted),
            _ => None,
        }));
        for operation in operations {
            let Operation::Txn(inner) = operation else { continue };
            let (then, or) = (Self::of(&inner.success)?, Self::of(&inner.failure)?);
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
            if let Operation::Put(put) = operation {
                all.put(&put.key, None)?;
            }
        }
        Ok(all)
    }
}

impl Txn {
    /// True if it is refused whatever is stored.
    ///
    /// # Errors
    /// If it is.
    pub fn check(&self) -> Result<(), Error> {
        self.check_with_limit(usize::MAX)
    }

    /// The same, and each side has at most `limit` operations or comparisons. As in etcd, a nested
    /// transaction may have what the longest side of the outer one leaves of the limit.
    ///
    /// Members may have different limits, so [`Store::apply`] has none.
    ///
    /// # Errors
    /// If it is refused.
    pub fn check_with_limit(&self, limit: usize) -> Result<(), Error> {
        self.check_operations(limit, 0)?;
        Changes::of(&self.success)?;
        Changes::of(&self.failure)?;
        Ok(())
    }

    fn check_operations(&self, limit: usize, depth: usize) -> Result<(), Error> {
        // A deeper one could not be read back from the log, and would stop every member.
        if depth > DEPTH_MAX {
            return Err(Error::TooManyOperations);
        }
        let longest = self.compare.len().max(self.success.len()).max(self.failure.len());
        let left = limit.checked_sub(longest).ok_or(Error::TooManyOperations)?;
        self.compare.iter().try_for_each(|compare| compare.wanted().check())?;
        self.success.iter().chain(&self.failure).try_for_each(|operation| match operation {
            Operation::Range(range) => range.check(),
            Operation::Put(put) => put.check(),
            Operation::Delete(delete) => delete.check(),
            Operation::Txn(inner) => inner.check_operations(left, depth + 1),
        })
    }
}

impl Command {
    /// True if it is refused whatever is stored: to be asked before it is replicated.
    /// [`Store::apply`] asks again.
    ///
    /// # Errors
    /// If it is.
    pub fn check(&self) -> Result<(), Error> {
        match self {
            Self::Put(put) => put.check(),
            Self::Delete(delete) => delete.check(),
            Self::Txn(txn) => txn.check(),
            Self::By(_, command) => command.check(),
            Self::Grant { ttl, .. } if *ttl > TTL_MAX => Err(Error::LeaseTooLong),
            Self::Compact(_)
            | Self::Grant { .. }
            | Self::Revoke(_)
            | Self::Users(_)
            | Self::CountIn(_)
            | Self::Version(_)
            | Self::Expire { .. }
            | Self::Quota(_)
            | Self::Alarm { .. }
            | Self::Members(_) => Ok(()),
        }
    }
}

impl Store {
    /// True if what a put keeps is there.
    pub(crate) fn check_kept(&self, put: &Put) -> Result<(), Error> {
        if !(put.ignore_value || put.ignore_lease) {
            return Ok(());
        }
        if self.now(&put.key).is_none() { Err(Error::KeyNotFound) } else { Ok(()) }
    }

    /// True if the lease of a put is there.
    pub(crate) fn check_lease(&self, put: &Put) -> Result<(), Error> {
        let there = put.lease == 0 || self.lease(put.lease).is_some();
        if there { Ok(()) } else { Err(Error::LeaseNotFound) }
    }

    /// True if what a transaction wants to read can be read.
    pub(crate) fn check_range(&self, range: &Range) -> Result<(), Error> {
        match range.revision {
            0 => Ok(()),
            revision if revision > self.revision => Err(Error::Future),
            revision if revision < self.changes.compacted => Err(Error::Compacted),
            _ => Ok(()),
        }
    }
}
