//! The replicated state that decides whether a lease ends (decision 0029).
//!
//! A member whose timer has expired votes for the end, and names the slot through which it had
//! applied the log. The vote is void if the lease was granted or renewed after that slot, or a new
//! leader began. Among members that only crash, the leader's vote suffices. With traitors it takes
//! f+1: one of them is correct, so no lease ends early; and f+1 are correct, so it does end.

use std::collections::BTreeMap;

use quorate_kernel::engine::decode;
use quorate_kernel::{Data, Process, encoded};
use quorate_mvcc::Expirable;
use quorate_protocols::log::simplex::BoundedList;

use super::membership::{ProcessMask, bit};

/// The first byte of an encoded [`LeaseCommand`], with which no command of the store begins.
const TAG: u8 = u8::MAX;

/// The largest number of leases in one vote.
pub(super) const EXPIRE_BATCH_MAX: usize = 1_000;

/// A lease or an auth session, as [`Expirable::parts`] gives it.
pub(crate) type LeaseId = (bool, i64);

/// A command about the time of leases.
#[derive(Clone, Data)]
pub(crate) enum LeaseCommand {
    /// A gateway renews a lease.
    Renew(LeaseId),
    /// A member votes to end leases. It had applied the log through `slot` when they expired.
    Expire { slot: u64, ids: BoundedList<LeaseId, EXPIRE_BATCH_MAX> },
}

impl LeaseCommand {
    pub(crate) fn bytes(&self) -> Vec<u8> {
        [&[TAG], &encoded(self)[..]].concat()
    }

    pub(crate) fn read(bytes: &[u8]) -> Option<Self> {
        decode(bytes.strip_prefix(&[TAG])?, 0, None).ok()
    }
}

/// The votes to end leases. They are part of each snapshot.
#[derive(Clone, Default, Data)]
pub(crate) struct ExpiryVotes {
    /// The slot with which the last leader began.
    pub(super) term_start: u64,
    /// For each lease, the slot of its grant or last renewal in the log, and who has voted since.
    leases: BTreeMap<LeaseId, (u64, ProcessMask)>,
}

impl ExpiryVotes {
    pub(super) fn renew(&mut self, id: Expirable, slot: u64) {
        self.leases.insert(id.parts(), (slot, 0));
    }

    pub(super) fn remove(&mut self, id: Expirable) {
        self.leases.remove(&id.parts());
    }

    /// Counts a vote that names `slot`, unless it is void. Returns the number of votes.
    pub(super) fn count(&mut self, id: Expirable, member: Process, slot: u64) -> u32 {
        let (renewed, votes) = self.leases.entry(id.parts()).or_default();
        if slot >= self.term_start.max(*renewed) {
            *votes |= bit(member);
        }
        votes.count_ones()
    }
}
