//! Leases: sets of keys that are deleted together when the lease is revoked or expires.
//!
//! The store records each lease, its granted TTL and its attached keys, but reads no clock. The
//! server times the leases, and decides when to apply [`Store::expire`].

use std::cmp::Ordering;
use std::sync::Arc;

use crate::auth::SESSION_TTL;
use crate::error::Error;
use crate::lease_keys::{Lease, LeaseKeys};
use crate::request::KeyRange;
use crate::store::{DELETE_BATCH, Store};
use crate::value::Bytes;

/// The maximum TTL of a lease, in seconds.
pub const TTL_MAX: i64 = 9_000_000_000;

/// Something that ends unless it is renewed.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Expirable {
    /// The lease with this ID, which may be negative.
    Lease(i64),
    /// The auth session with this number.
    Session(i64),
}

impl Expirable {
    /// Returns whether it is a session, and its ID or number.
    pub fn parts(self) -> (bool, i64) {
        match self {
            Self::Lease(id) => (false, id),
            Self::Session(number) => (true, number),
        }
    }

    /// Reverses [`Expirable::parts`].
    pub fn from_parts((is_session, id): (bool, i64)) -> Self {
        if is_session { Self::Session(id) } else { Self::Lease(id) }
    }
}

fn probe(id: i64) -> impl Fn(&i64) -> Ordering {
    move |other| other.cmp(&id)
}

impl Store {
    /// Returns the lease with this ID, if it exists.
    pub fn lease(&self, id: i64) -> Option<&Lease> {
        self.leases.get(probe(id)).map(|(_, lease)| lease)
    }

    /// Returns all leases in order of ID.
    pub fn leases(&self) -> impl Iterator<Item = (i64, &Lease)> {
        self.leases.iter().map(|(id, lease)| (*id, lease))
    }

    /// Returns all leases and auth sessions, each with its granted TTL in seconds.
    pub fn ttls(&self) -> impl Iterator<Item = (Expirable, i64)> {
        let leases = self.leases.iter().map(|(id, lease)| (Expirable::Lease(*id), lease.ttl));
        leases.chain(self.users.sessions().map(|number| (Expirable::Session(number), SESSION_TTL)))
    }

    /// Returns the granted TTL in seconds of a lease or auth session; `None` if it has ended.
    pub fn granted_ttl(&self, id: Expirable) -> Option<i64> {
        match id {
            Expirable::Lease(id) => self.lease(id).map(|lease| lease.ttl),
            Expirable::Session(number) => self.users.has_session(number).then_some(SESSION_TTL),
        }
    }

    /// Grants a lease with a TTL of `ttl` seconds. The revision does not change.
    ///
    /// # Errors
    /// Fails if the ID is taken or 0, or the TTL exceeds [`TTL_MAX`].
    pub fn grant(&mut self, id: i64, ttl: i64) -> Result<(), Error> {
        if ttl > TTL_MAX {
            return Err(Error::LeaseTtlTooLarge);
        }
        if id == 0 || self.lease(id).is_some() {
            return Err(Error::LeaseExists);
        }
        let lease = Lease { ttl: ttl.max(0), keys: LeaseKeys::default() };
        self.leases.edit(probe(id), |entry| *entry = Some((id, lease)));
        Ok(())
    }

    /// Revokes a lease and deletes its keys, in key order and in one revision. The revision does
    /// not change if it has no keys.
    ///
    /// # Errors
    /// Fails if the lease does not exist, or no revision is left.
    pub fn revoke(&mut self, id: i64) -> Result<(), Error> {
        self.check_revision()?;
        let (_, lease) = self.leases.edit(probe(id), Option::take).ok_or(Error::LeaseNotFound)?;
        let mut step = self.write_txn();
        let mut keys = lease.keys.iter().peekable();
        while keys.peek().is_some() {
            step.remove(step.store.index.puts(keys.by_ref().take(DELETE_BATCH)));
        }
        step.commit();
        Ok(())
    }

    /// Ends those of these leases and sessions that exist, each lease in its own revision.
    pub fn expire(&mut self, ids: &[Expirable]) {
        for id in ids {
            match *id {
                Expirable::Lease(id) => drop(self.revoke(id)),
                Expirable::Session(number) => Arc::make_mut(&mut self.users).end_session(number),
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
                let Some((_, Lease { keys: LeaseKeys(keys), .. })) = lease else { return };
                keys.edit(|other| other.cmp(key), |one| *one = has_key.then(|| (key.clone(), ())));
            });
        }
    }

    /// Attaches every key to its lease, after the leases of a loaded store have been added.
    pub(crate) fn attach_all(&mut self) {
        if self.leases.summary().count > 0 {
            let (index, all) = (self.index.clone(), KeyRange::all());
            index.range(&all, i64::MAX).for_each(|(key, put)| self.attach(key, 0, put.lease));
        }
    }
}
