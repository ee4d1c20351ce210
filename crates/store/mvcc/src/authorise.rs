//! Authorises commands against the store's users and roles.
//!
//! A command is authorised when it is applied, so a command that was in flight cannot use a
//! permission that has since been revoked. [`Store::authorise`] matches exhaustively: a new command
//! without a rule does not compile.

use crate::auth::{AuthChange, Caller, PermissionType};
use crate::command::Command;
use crate::error::Error;
use crate::request::{Delete, KeyRange, Put, Range, Txn, TxnOperation};
use crate::store::Store;

impl Store {
    /// Checks that `caller` may execute `command`. The leader's internal commands need no user,
    /// because no client request maps to them.
    ///
    /// # Errors
    /// Fails if the caller is not authenticated or lacks permission.
    pub fn authorise(&self, caller: &Caller, command: &Command) -> Result<(), Error> {
        if !self.users.is_enabled() {
            return Ok(());
        }
        match command {
            Command::Put(put) => self.authorise_put(caller, put),
            Command::Delete(delete) => self.authorise_delete(caller, delete),
            Command::Txn(txn) => self.authorise_txn(caller, txn),
            Command::Compact(_) => Ok(self.users.check_root(caller)?),
            Command::Grant { .. } => Ok(self.users.check_authenticated(caller)?),
            Command::Revoke(id) => self.authorise_lease(caller, *id),
            Command::Expire(_) | Command::Quota(_) => Ok(()),
            // The leader also issues these commands itself.
            Command::Alarm { .. } | Command::Members(_) if *caller == Caller::Anonymous => Ok(()),
            Command::Alarm { .. } | Command::Members(_) => Ok(self.users.check_root(caller)?),
            // Logging in needs only the password, not a token.
            Command::Users(AuthChange::Login { .. }) => Ok(()),
            Command::Users(_) => Ok(self.users.check_root(caller)?),
            Command::AsUser(caller, command) => self.authorise(caller, command),
        }
    }

    /// Checks that `caller` may read the requested range.
    ///
    /// # Errors
    /// Fails if the caller is not authenticated or lacks permission.
    pub fn authorise_range(&self, caller: &Caller, range: &Range) -> Result<(), Error> {
        Ok(self.users.check_read(caller, &range.key_range)?)
    }

    /// Checks that `caller` may read the compared keys and execute both branches of the
    /// transaction.
    ///
    /// # Errors
    /// Fails if the caller is not authenticated or lacks permission.
    pub fn authorise_txn(&self, caller: &Caller, txn: &Txn) -> Result<(), Error> {
        if !self.users.is_enabled() {
            return Ok(());
        }
        // Even an empty transaction requires an authenticated user.
        self.users.check_authenticated(caller)?;
        let compared = txn.compare.iter().map(|compare| compare.key_range());
        compared.into_iter().try_for_each(|key_range| self.users.check_read(caller, key_range))?;
        txn.success.iter().chain(&txn.failure).try_for_each(|operation| match operation {
            TxnOperation::Range(range) => self.authorise_range(caller, range),
            TxnOperation::Put(put) => self.authorise_put(caller, put),
            TxnOperation::Delete(delete) => self.authorise_delete(caller, delete),
            TxnOperation::Txn(inner) => self.authorise_txn(caller, inner),
        })
    }

    fn authorise_put(&self, caller: &Caller, put: &Put) -> Result<(), Error> {
        let key_range = KeyRange::one(&put.key);
        self.users.check_access(caller, PermissionType::Write, &key_range)?;
        if put.previous {
            self.users.check_read(caller, &key_range)?;
        }
        // Attaching a key to a lease requires permission to delete the lease's other keys.
        if put.lease == 0 { Ok(()) } else { self.authorise_lease(caller, put.lease) }
    }

    fn authorise_delete(&self, caller: &Caller, delete: &Delete) -> Result<(), Error> {
        self.users.check_access(caller, PermissionType::Write, &delete.key_range)?;
        if delete.previous {
            self.users.check_read(caller, &delete.key_range)?;
        }
        Ok(())
    }

    /// Checks that `caller` may revoke or renew a lease, which requires write permission on all its
    /// keys.
    ///
    /// # Errors
    /// Fails if the caller is not authenticated or lacks permission.
    pub fn authorise_lease(&self, caller: &Caller, id: i64) -> Result<(), Error> {
        self.authorise_each_key(caller, id, PermissionType::Write)
    }

    /// Checks that `caller` may read all keys attached to a lease.
    ///
    /// # Errors
    /// Fails if the caller is not authenticated or lacks permission.
    pub fn authorise_lease_keys(&self, caller: &Caller, id: i64) -> Result<(), Error> {
        self.authorise_each_key(caller, id, PermissionType::Read)
    }

    fn authorise_each_key(
        &self,
        caller: &Caller,
        id: i64,
        access: PermissionType,
    ) -> Result<(), Error> {
        self.users.check_authenticated(caller)?;
        if !self.users.is_enabled() {
            return Ok(());
        }
        let mut keys = self.lease(id).into_iter().flat_map(|lease| lease.keys.iter());
        Ok(keys.try_for_each(|key| self.users.check_access(caller, access, &KeyRange::one(key)))?)
    }
}
