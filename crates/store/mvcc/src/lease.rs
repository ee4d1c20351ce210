//! Leases: keys that are removed together once nobody renews what they live by.
//!
//! The store knows which leases there are, for how long each was granted, and which keys live by
//! it. It reads no clock. Whoever counts the time asks for [`Store::expire`], with the term in
//! which it counts: if another counts meanwhile, nothing happens.

use std::cmp::Ordering;
use std::sync::Arc;

use crate::error::Error;
use crate::leased::{Keys, Lease};
use crate::request::Wanted;
use crate::store::{REMOVED_AT_ONCE, Store};
use crate::users::SESSION_TTL;
use crate::value::Bytes;

/// The longest time that a lease can be granted for, in seconds.
pub const TTL_MAX: i64 = 9_000_000_000;

fn probe(id: i64) -> impl Fn(&i64) -> Ordering {
    move |other| other.cmp(&id)
}

impl Store {
    /// A lease, if it is there.
    pub fn lease(&self, id: i64) -> Option<&Lease> {
        self.leases.get(probe(id)).map(|(_, lease)| lease)
    }

    /// All leases, by number.
    pub fn leases(&self) -> impl Iterator<Item = (i64, &Lease)> {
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
        if id <= 0 || self.lease(id).is_some() {
            return Err(Error::LeaseExists);
        }
        let lease = Lease { ttl: ttl.max(0), keys: Keys::default() };
        self.leases.edit(probe(id), |entry| *entry = Some((id, lease)));
        Ok(())
    }

    /// Ends a lease, and removes its keys in one revision, in their order. The revision stays if it
    /// has none.
    ///
    /// # Errors
    /// If there is no such lease.
    pub fn revoke(&mut self, id: i64) -> Result<(), Error> {
        let (_, lease) = self.leases.edit(probe(id), Option::take).ok_or(Error::LeaseNotFound)?;
        let mut step = self.step();
        let mut keys = lease.keys.iter().peekable();
        while keys.peek().is_some() {
            step.remove(step.store.index.puts(keys.by_ref().take(REMOVED_AT_ONCE)));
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
                    Some(session) if session > 0 => {
                        Arc::make_mut(&mut self.users).end_session(session);
                    }
                    _ => drop(self.revoke(*id)),
                }
            }
        }
    }

    /// Moves a key from one lease to another; 0 stands for none.
    pub(crate) fn attach(&mut self, key: &Bytes, before: i64, now: i64) {
        for (id, has_key) in [(before, false), (now, true)] {
            if id == 0 || before == now {
                continue;
            }
            self.leases.edit(probe(id), |lease| {
                let Some((_, Lease { keys: Keys(keys), .. })) = lease else { return };
                keys.edit(|other| other.cmp(key), |one| *one = has_key.then(|| (key.clone(), ())));
            });
        }
    }

    /// Notes which keys live by which lease, once the leases of a store that is loaded are there.
    pub(crate) fn attach_all(&mut self) {
        if self.leases.summary().count > 0 {
            let (index, all) = (self.index.clone(), Wanted::all());
            index.range(&all, i64::MAX).for_each(|(key, put)| self.attach(key, 0, put.lease));
        }
    }
}
