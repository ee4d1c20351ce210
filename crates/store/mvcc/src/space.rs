//! How large the store may become, and the alarms that hold writes up.
//!
//! The size is that of everything that is kept, the past too; a backup takes about as many bytes.
//! It depends on nothing but the commands, so that every replica refuses the same ones.

use std::collections::BTreeSet;

use crate::change::CHANGE_BYTES;
use crate::command::Command;
use crate::error::Error;
use crate::request::{Operation, Put, Quota, Txn};
use crate::store::Store;

/// The size that a lease counts as, in bytes.
const LEASE_BYTES: u64 = 64;

impl Store {
    /// The number of bytes that it counts as.
    pub fn bytes(&self) -> u64 {
        self.changes.bytes() + LEASE_BYTES * self.leases.summary().count
    }

    /// The largest size that it may have.
    pub fn quota(&self) -> Quota {
        self.quota
    }

    /// The members in whose names there is an alarm, since there is no room.
    pub fn alarms(&self) -> &BTreeSet<u64> {
        &self.alarms
    }

    /// True if a command is refused for want of room: whatever makes the store larger is, as long
    /// as there is an alarm. The first command that does not fit raises one.
    pub(crate) fn check_space(&mut self, command: &Command) -> Result<(), Error> {
        let Some(more) = self.growth(command) else { return Ok(()) };
        if self.bytes().saturating_add(more) > self.quota.limit() {
            self.alarms.insert(self.quota.member);
        }
        if self.alarms.is_empty() { Ok(()) } else { Err(Error::NoSpace) }
    }

    /// By how many bytes a command may make the store larger; `None` if it is always done. What
    /// removes keys is, though it takes some room until the store is compacted.
    fn growth(&self, command: &Command) -> Option<u64> {
        match command {
            Command::Put(put) => Some(self.growth_of_put(put)),
            Command::Txn(txn) => self.growth_of_txn(txn),
            Command::Grant { .. } => Some(LEASE_BYTES),
            _ => None,
        }
    }

    fn growth_of_put(&self, put: &Put) -> u64 {
        let there = || self.now(&put.key).map_or(0, |now| now.bytes as usize);
        let value = if put.ignore_value { there() } else { put.value.len() };
        CHANGE_BYTES + (put.key.len() + value) as u64
    }

    /// That of the side with more; `None` if neither has a put.
    fn growth_of_txn(&self, txn: &Txn) -> Option<u64> {
        let of = |operation: &Operation| match operation {
            Operation::Put(put) => Some(self.growth_of_put(put)),
            Operation::Txn(inner) => self.growth_of_txn(inner),
            Operation::Range(_) | Operation::Delete(_) => None,
        };
        let side = |all: &[Operation]| all.iter().filter_map(of).reduce(u64::saturating_add);
        side(&txn.success).max(side(&txn.failure))
    }

    /// Raises or ends the alarm of a member; whether there is one now, or was one.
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
    fn a_quota_is_two_gibibytes_unless_it_is_set_and_eight_at_most() {
        let limits = [0, 1, 5 << 30, 1 << 40].map(|bytes| Quota { bytes, member: 7 }.limit());
        assert_eq!(limits, [2 << 30, 1, 5 << 30, 8 << 30]);
    }
}
