//! Leases in a group with traitors: nobody's clock is believed alone.
//!
//! A renewal is a command. Each member times the leases from when it applied their renewals, and
//! votes to end those that have expired. A lease ends with the votes of f+1 members. One of them is
//! correct, so it never ends early; and f+1 are correct, so it does end.

use std::collections::BTreeMap;

use quorate_kernel::engine::decode;
use quorate_kernel::{Data, Process, encoded};
use quorate_protocols::log::simplex::BoundedList;

use super::leases::EXPIRE_BATCH_MAX;
use super::membership::{ProcessMask, bit};

/// The first byte of an encoded [`LeaseCommand`], with which no command of the store begins.
const TAG: u8 = u8::MAX;

/// A command about the time of leases. A negative id is that of an auth session.
#[derive(Clone, Data)]
pub(crate) enum LeaseCommand {
    /// A gateway renews a lease.
    Renew(i64),
    /// A member votes to end leases. It had applied the log through `slot` when they expired.
    Expire { slot: u64, ids: BoundedList<i64, EXPIRE_BATCH_MAX> },
}

impl LeaseCommand {
    pub(crate) fn bytes(&self) -> Vec<u8> {
        [&[TAG], &encoded(self)[..]].concat()
    }

    pub(crate) fn read(bytes: &[u8]) -> Option<Self> {
        decode(bytes.strip_prefix(&[TAG])?, 0, None).ok()
    }
}

/// For each lease, the slot of its grant or last renewal, and the members that have since voted to
/// end it. This is replicated state, and part of each snapshot.
#[derive(Clone, Default, Data)]
pub(crate) struct ExpiryVotes(BTreeMap<i64, (u64, ProcessMask)>);

impl ExpiryVotes {
    pub(crate) fn renew(&mut self, id: i64, slot: u64) {
        self.0.insert(id, (slot, 0));
    }

    pub(crate) fn remove(&mut self, id: i64) {
        self.0.remove(&id);
    }

    /// Counts a vote, unless the lease was renewed after `slot`. Returns the number of votes.
    pub(crate) fn count(&mut self, id: i64, member: Process, slot: u64) -> u32 {
        let (renewed, votes) = self.0.entry(id).or_default();
        if slot >= *renewed {
            *votes |= bit(member);
        }
        votes.count_ones()
    }
}
