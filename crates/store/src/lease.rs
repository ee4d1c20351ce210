//! Leases: keys that are removed together once nobody renews what they live by.
//!
//! The store knows which leases there are, for how long each was granted, and which keys live by
//! it. It reads no clock. Whoever counts the time asks for [`Store::expire`], with the term in
//! which it counts: if another counts meanwhile, nothing happens.

use std::collections::BTreeSet;

use crate::error::Error;
use crate::request::{Delete, Lease, Wanted};
use crate::store::Store;
use crate::users::SESSION_TTL;
use crate::value::Bytes;

/// The longest time that a lease can be granted for, in seconds.
pub const TTL_MAX: i64 = 9_000_000_000;

impl Store {
    /// A lease, if it is there.
    pub fn lease(&self, id: i64) -> Option<&Lease> {
        self.leases.get(&id)
    }

    /// All leases, by number.
    pub fn leases(&self) -> impl ExactSizeIterator<Item = (i64, &Lease)> {
        self.leases.iter().map(|(id, lease)| (*id, lease))
    }

    /// Everything whose time is counted, with the seconds for which it was granted: each lease by
    /// its number, and each session by its number below 0.
    pub fn counted(&self) -> impl Iterator<Item = (i64, i64)> {
        let leases = self.leases.iter().map(|(id, lease)| (*id, lease.ttl));
        leases.chain(self.users.sessions().map(|number| (-number, SESSION_TTL)))
    }

    /// The seconds for which a lease or a session was granted, by its number as in
    /// [`Store::counted`]; `None` if it has ended.
    pub fn granted(&self, id: i64) -> Option<i64> {
        match id.checked_neg() {
            Some(session) if session > 0 => self.users.has_session(session).then_some(SESSION_TTL),
            _ => self.lease(id).map(|lease| lease.ttl),
        }
    }

    /// The term in which the time of leases is counted; 0 if it never was.
    pub fn lessor(&self) -> u64 {
        self.lessor
    }

    /// Grants a lease for so many seconds. The revision stays.
    ///
    /// # Errors
    /// If the number is taken or not positive, or the time is longer than [`TTL_MAX`].
    pub fn grant(&mut self, id: i64, ttl: i64) -> Result<(), Error> {
        if ttl > TTL_MAX {
            return Err(Error::LeaseTooLong);
        }
        if id <= 0 || self.leases.contains_key(&id) {
            return Err(Error::LeaseExists);
        }
        self.leases.insert(id, Lease { ttl: ttl.max(0), keys: BTreeSet::new() });
        Ok(())
    }

    /// Ends a lease, and removes its keys in one revision, in their order. The revision stays if it
    /// has none.
    ///
    /// # Errors
    /// If there is no such lease.
    pub fn revoke(&mut self, id: i64) -> Result<(), Error> {
        let lease = self.leases.remove(&id).ok_or(Error::LeaseNotFound)?;
        let mut step = self.step();
        for key in lease.keys {
            let wanted = Wanted { key: key.to_vec(), end: Vec::new() };
            step.delete(&Delete { wanted, previous: false });
        }
        step.end();
        Ok(())
    }

    /// The time of leases is counted in this term from now on, unless it is in a later one.
    pub fn count_in(&mut self, term: u64) {
        self.lessor = self.lessor.max(term);
    }

    /// Ends leases and sessions whose time is over, each lease in a revision of its own, if time is
    /// counted in this term.
    pub fn expire(&mut self, ids: &[i64], term: u64) {
        if term == self.lessor {
            // One that somebody has revoked before is not there any more.
            for id in ids {
                match id.checked_neg() {
                    Some(session) if session > 0 => self.users.end_session(session),
                    _ => drop(self.revoke(*id)),
                }
            }
        }
    }

    /// Moves a key from one lease to another; 0 stands for none.
    pub(crate) fn attach(&mut self, key: Bytes, before: i64, now: i64) {
        if let Some(lease) = self.leases.get_mut(&before) {
            lease.keys.remove(&key);
        }
        if let Some(lease) = self.leases.get_mut(&now) {
            lease.keys.insert(key);
        }
    }
}
