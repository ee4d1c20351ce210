//! The storage quota and the NOSPACE alarm that blocks writes.
//!
//! The store's size covers everything retained, including the revision history, and is about the
//! size of a backup. It depends only on the commands applied, so every replica rejects the same
//! ones.

use std::collections::BTreeSet;

use crate::change::CHANGE_OVERHEAD_BYTES;
use crate::command::Command;
use crate::error::Error;
use crate::request::{Put, Quota, Txn, TxnOperation};
use crate::store::Store;

/// The bytes that each lease adds to the store's size.
const LEASE_BYTES: u64 = 64;

impl Store {
    /// Returns the store's logical size in bytes, which the quota limits.
    pub fn bytes(&self) -> u64 {
        self.changes.bytes() + LEASE_BYTES * self.leases.summary().count
    }

    /// Returns the storage quota.
    pub fn quota(&self) -> Quota {
        self.quota
    }

    /// Returns the IDs of the members that have an active NOSPACE alarm.
    pub fn alarms(&self) -> &BTreeSet<u64> {
        &self.alarms
    }

    /// Rejects a command that may grow the store while an alarm is active; deletions are exempt.
    /// The first command that may exceed the quota raises the alarm and is itself rejected.
    pub(crate) fn check_quota(&mut self, command: &Command) -> Result<(), Error> {
        let Some(more) = self.growth(command) else { return Ok(()) };
        if self.bytes().saturating_add(more) > self.quota.limit() {
            self.alarms.insert(self.quota.member);
        }
        if self.alarms.is_empty() { Ok(()) } else { Err(Error::NoSpace) }
    }

    /// Returns an upper bound on the bytes that `command` adds, or `None` if it is exempt from the
    /// quota. Deletions are exempt, although their tombstones take space until compaction.
    fn growth(&self, command: &Command) -> Option<u64> {
        match command {
            Command::Put(put) => Some(self.growth_of_put(put)),
            Command::Txn(txn) => self.growth_of_txn(txn),
            Command::Grant { .. } => Some(LEASE_BYTES),
            _ => None,
        }
    }

    fn growth_of_put(&self, put: &Put) -> u64 {
        let current = || self.current_put(&put.key).map_or(0, |now| now.bytes as usize);
        let value = if put.ignore_value { current() } else { put.value.len() };
        CHANGE_OVERHEAD_BYTES + (put.key.len() + value) as u64
    }

    /// Returns the growth of the transaction's larger branch, or `None` if neither has a put.
    fn growth_of_txn(&self, txn: &Txn) -> Option<u64> {
        let of = |operation: &TxnOperation| match operation {
            TxnOperation::Put(put) => Some(self.growth_of_put(put)),
            TxnOperation::Txn(inner) => self.growth_of_txn(inner),
            TxnOperation::Range(_) | TxnOperation::Delete(_) => None,
        };
        let branch = |all: &[TxnOperation]| all.iter().filter_map(of).reduce(u64::saturating_add);
        branch(&txn.success).max(branch(&txn.failure))
    }

    /// Activates or deactivates a member's NOSPACE alarm. Returns true on activation; on
    /// deactivation, whether it was active.
    pub(crate) fn set_alarm(&mut self, member: u64, raised: bool) -> bool {
        if raised {
            self.alarms.insert(member);
            return true;
        }
        self.alarms.remove(&member)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quota_defaults_to_2_gib_and_is_capped_at_8_gib() {
        let limits = [0, 1, 5 << 30, 1 << 40].map(|bytes| Quota { bytes, member: 7 }.limit());
        assert_eq!(limits, [2 << 30, 1, 5 << 30, 8 << 30]);
    }
}
