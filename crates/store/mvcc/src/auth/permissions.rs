//! Permission checks for users and roles.

use crate::auth::{AuthError, AuthStore, Caller, PermissionType, ROOT, User, covers};
use crate::request::KeyRange;

impl AuthStore {
    /// Returns the account of `caller`, if its credentials are still valid.
    fn resolve_caller(&self, caller: &Caller) -> Result<&User, AuthError> {
        match caller {
            Caller::Anonymous => Err(AuthError::EmptyUserName),
            Caller::InvalidToken => Err(AuthError::InvalidToken),
            Caller::User { name, password_revision: None } => {
                self.users.get(&**name).ok_or(AuthError::PermissionDenied)
            }
            Caller::User { name, password_revision: Some(since) } => {
                let user = self.users.get(&**name).filter(|user| user.password_revision == *since);
                user.ok_or(AuthError::InvalidToken)
            }
        }
    }

    /// Checks that `caller` is a valid user, unless auth is disabled.
    ///
    /// # Errors
    /// Fails if the caller is anonymous, unknown or has a stale token.
    pub fn check_authenticated(&self, caller: &Caller) -> Result<(), AuthError> {
        if self.enabled { self.resolve_caller(caller).map(drop) } else { Ok(()) }
    }

    /// Checks that `caller` has the role [`ROOT`], unless auth is disabled.
    ///
    /// # Errors
    /// Fails if the caller is not authenticated or lacks that role.
    pub fn check_root(&self, caller: &Caller) -> Result<(), AuthError> {
        if !self.enabled {
            return Ok(());
        }
        let user = self.resolve_caller(caller)?;
        if user.roles.contains(ROOT) { Ok(()) } else { Err(AuthError::PermissionDenied) }
    }

    /// Checks that `caller` may view the user `requested`: it must be that user or have the role
    /// [`ROOT`].
    ///
    /// # Errors
    /// Fails if the caller is not authenticated or lacks permission.
    pub fn check_user(&self, caller: &Caller, requested: &str) -> Result<(), AuthError> {
        let itself = matches!(caller, Caller::User { name, .. } if **name == *requested);
        if itself { self.check_authenticated(caller) } else { self.check_root(caller) }
    }

    /// Checks that `caller` may view the role `requested`: it must have that role or the role
    /// [`ROOT`].
    ///
    /// # Errors
    /// Fails if the caller is not authenticated or lacks permission.
    pub fn check_role(&self, caller: &Caller, requested: &str) -> Result<(), AuthError> {
        match self.resolve_caller(caller) {
            Ok(user) if user.roles.contains(requested) => Ok(()),
            _ => self.check_root(caller),
        }
    }

    /// Checks that `caller` has `access` to every key of `key_range`, unless auth is disabled.
    pub(crate) fn check_access(
        &self,
        caller: &Caller,
        access: PermissionType,
        key_range: &KeyRange,
    ) -> Result<(), AuthError> {
        if !self.enabled {
            return Ok(());
        }
        let user = self.resolve_caller(caller)?;
        let roles = user.roles.iter().filter_map(|role| self.roles.get(role));
        let granted =
            roles.flatten().filter(|(_, has)| [access, PermissionType::ReadWrite].contains(has));
        let ranges = granted.map(|((first, end), _)| (&**first, &**end));
        let allowed = user.roles.contains(ROOT) || covers(ranges, key_range);
        if allowed { Ok(()) } else { Err(AuthError::PermissionDenied) }
    }

    /// Checks that `caller` may read every key of `key_range`.
    ///
    /// # Errors
    /// Fails if the caller is not authenticated or lacks permission.
    pub fn check_read(&self, caller: &Caller, key_range: &KeyRange) -> Result<(), AuthError> {
        self.check_access(caller, PermissionType::Read, key_range)
    }
}
