//! Leases: sets of keys that are deleted together when the lease is revoked or expires.
//!
//! The store records each lease, its granted TTL and its attached keys, but reads no clock. The
//! leader tracks expiry and proposes [`Store::expire`] with its term; the command is ignored if a
//! later leader has taken over.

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

    /// Returns the ID and granted TTL, in seconds, of everything that can expire: each lease by its
    /// ID, and each auth session by its negated number.
    pub fn ttls(&self) -> impl Iterator<Item = (i64, i64)> {
        let leases = self.leases.iter().map(|(id, lease)| (*id, lease.ttl));
        leases.chain(self.users.sessions().map(|number| (-number, SESSION_TTL)))
    }

    /// Returns the granted TTL in seconds of the lease with this ID, or of the auth session whose
    /// negated number it is (as in [`Store::ttls`]); `None` if it has ended.
    pub fn granted_ttl(&self, id: i64) -> Option<i64> {
        match id.checked_neg() {
            Some(session) if session > 0 => self.users.has_session(session).then_some(SESSION_TTL),
            _ => self.lease(id).map(|lease| lease.ttl),
        }
    }

    /// Returns the term whose leader tracks lease expiry, or 0 if none has yet.
    pub fn lessor_term(&self) -> u64 {
        self.lessor_term
    }

    /// Grants a lease with a TTL of `ttl` seconds. The revision does not change.
    ///
    /// # Errors
    /// Fails if the ID is taken or not positive, or the TTL exceeds [`TTL_MAX`].
    pub fn grant(&mut self, id: i64, ttl: i64) -> Result<(), Error> {
        if ttl > TTL_MAX {
            return Err(Error::LeaseTtlTooLarge);
        }
        if id <= 0 || self.lease(id).is_some() {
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
    /// Fails if the lease does not exist.
    pub fn revoke(&mut self, id: i64) -> Result<(), Error> {
        let (_, lease) = self.leases.edit(probe(id), Option::take).ok_or(Error::LeaseNotFound)?;
        let mut step = self.write_txn();
        let mut keys = lease.keys.iter().peekable();
        while keys.peek().is_some() {
            step.remove(step.store.index.puts(keys.by_ref().take(DELETE_BATCH)));
        }
        step.commit();
        Ok(())
    }

    /// Records that the leader of `term` tracks lease expiry, unless a later term is already
    /// recorded.
    pub fn set_lessor_term(&mut self, term: u64) {
        self.lessor_term = self.lessor_term.max(term);
    }

    /// Ends the expired leases and sessions `ids`, each lease in its own revision. Does nothing
    /// unless `term` is the lessor's term.
    pub fn expire(&mut self, ids: &[i64], term: u64) {
        if term == self.lessor_term {
            // A lease may have been revoked in the meantime; that error is ignored.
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
