//! Who may give which command.
//!
//! A command is allowed or refused where it is applied, by the users that there are then: so a
//! permission that was taken away before is not used by a command that waited. [`Store::permit`]
//! names every command; one that it does not name does not compile.

use crate::command::Command;
use crate::error::Error;
use crate::request::{Delete, Operation, Put, Range, Txn, Wanted};
use crate::store::Store;
use crate::users::{Access, Caller, Change};

impl Store {
    /// True if a caller may give a command. The leader's own need nobody: no request becomes one of
    /// them.
    ///
    /// # Errors
    /// If it may not.
    pub fn permit(&self, caller: &Caller, command: &Command) -> Result<(), Error> {
        if !self.users.is_enabled() {
            return Ok(());
        }
        match command {
            Command::Put(put) => self.permit_put(caller, put),
            Command::Delete(delete) => self.permit_delete(caller, delete),
            Command::Txn(txn) => self.permit_txn(caller, txn),
            Command::Compact(_) => Ok(self.users.check_root(caller)?),
            Command::Grant { .. } => Ok(self.users.check(caller)?),
            Command::Revoke(id) => self.permit_lease(caller, *id),
            Command::CountIn(_)
            | Command::Expire { .. }
            | Command::Quota(_)
            | Command::Version(_) => Ok(()),
            // The leader does this by itself too.
            Command::Alarm { .. } | Command::Members(_) if *caller == Caller::Nobody => Ok(()),
            Command::Alarm { .. } | Command::Members(_) => Ok(self.users.check_root(caller)?),
            // Who has a password needs no more to log in.
            Command::Users(Change::Login { .. }) => Ok(()),
            Command::Users(_) => Ok(self.users.check_root(caller)?),
            Command::By(caller, command) => self.permit(caller, command),
        }
    }

    /// True if a caller may read what is asked for.
    ///
    /// # Errors
    /// If it may not.
    pub fn permit_range(&self, caller: &Caller, range: &Range) -> Result<(), Error> {
        Ok(self.users.allow_read(caller, &range.wanted)?)
    }

    /// True if a caller may do whatever a transaction might do, and read what it compares.
    ///
    /// # Errors
    /// If it may not.
    pub fn permit_txn(&self, caller: &Caller, txn: &Txn) -> Result<(), Error> {
        if !self.users.is_enabled() {
            return Ok(());
        }
        // One that asks for nothing needs a user all the same.
        self.users.check(caller)?;
        let compared = txn.compare.iter().map(|compare| compare.wanted());
        compared.into_iter().try_for_each(|wanted| self.users.allow_read(caller, wanted))?;
        txn.success.iter().chain(&txn.failure).try_for_each(|operation| match operation {
            Operation::Range(range) => self.permit_range(caller, range),
            Operation::Put(put) => self.permit_put(caller, put),
            Operation::Delete(delete) => self.permit_delete(caller, delete),
            Operation::Txn(inner) => self.permit_txn(caller, inner),
        })
    }

    fn permit_put(&self, caller: &Caller, put: &Put) -> Result<(), Error> {
        let wanted = Wanted::one(&put.key);
        self.users.allow(caller, Access::Write, &wanted)?;
        if put.previous {
            self.users.allow_read(caller, &wanted)?;
        }
        // Whoever cannot remove a lease's keys does not join them.
        if put.lease == 0 { Ok(()) } else { self.permit_lease(caller, put.lease) }
    }

    fn permit_delete(&self, caller: &Caller, delete: &Delete) -> Result<(), Error> {
        self.users.allow(caller, Access::Write, &delete.wanted)?;
        if delete.previous {
            self.users.allow_read(caller, &delete.wanted)?;
        }
        Ok(())
    }

    /// True if a caller may end or renew a lease: whoever can write all its keys.
    ///
    /// # Errors
    /// If it may not.
    pub fn permit_lease(&self, caller: &Caller, id: i64) -> Result<(), Error> {
        self.each_key(caller, id, Access::Write)
    }

    /// True if a caller may read all keys of a lease.
    ///
    /// # Errors
    /// If it may not.
    pub fn permit_lease_keys(&self, caller: &Caller, id: i64) -> Result<(), Error> {
        self.each_key(caller, id, Access::Read)
    }

    fn each_key(&self, caller: &Caller, id: i64, access: Access) -> Result<(), Error> {
        self.users.check(caller)?;
        if !self.users.is_enabled() {
            return Ok(());
        }
        let mut keys = self.lease(id).into_iter().flat_map(|lease| lease.keys.iter());
        Ok(keys.try_for_each(|key| self.users.allow(caller, access, &Wanted::one(key)))?)
    }
}
