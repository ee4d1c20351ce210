//! What users may do.

use crate::request::Wanted;
use crate::users::{Access, Caller, ROOT, User, UserError, Users, covers};

impl Users {
    /// The user that a caller is.
    fn known(&self, caller: &Caller) -> Result<&User, UserError> {
        match caller {
            Caller::Nobody => Err(UserError::NoUser),
            Caller::Stranger => Err(UserError::Token),
            Caller::User { name, since: None } => self.users.get(&**name).ok_or(UserError::Denied),
            Caller::User { name, since: Some(since) } => {
                let user = self.users.get(&**name).filter(|user| user.since == *since);
                user.ok_or(UserError::Token)
            }
        }
    }

    /// True if a caller is a user, or nobody has to be one.
    ///
    /// # Errors
    /// If it is not.
    pub fn check(&self, caller: &Caller) -> Result<(), UserError> {
        if self.enabled { self.known(caller).map(drop) } else { Ok(()) }
    }

    /// True if a caller has the role [`ROOT`], or nobody has to be a user.
    ///
    /// # Errors
    /// If it has not.
    pub fn check_root(&self, caller: &Caller) -> Result<(), UserError> {
        if !self.enabled {
            return Ok(());
        }
        let user = self.known(caller)?;
        if user.roles.contains(ROOT) { Ok(()) } else { Err(UserError::Denied) }
    }

    /// True if a caller may ask for a user: itself, or any with the role [`ROOT`].
    ///
    /// # Errors
    /// If it may not.
    pub fn check_user(&self, caller: &Caller, asked: &str) -> Result<(), UserError> {
        let itself = matches!(caller, Caller::User { name, .. } if **name == *asked);
        if itself { self.check(caller) } else { self.check_root(caller) }
    }

    /// True if a caller may ask for a role: its own, or any with the role [`ROOT`].
    ///
    /// # Errors
    /// If it may not.
    pub fn check_role(&self, caller: &Caller, asked: &str) -> Result<(), UserError> {
        match self.known(caller) {
            Ok(user) if user.roles.contains(asked) => Ok(()),
            _ => self.check_root(caller),
        }
    }

    /// True if a caller may do this with all of these keys.
    pub(crate) fn allow(
        &self,
        caller: &Caller,
        access: Access,
        wanted: &Wanted,
    ) -> Result<(), UserError> {
        if !self.enabled {
            return Ok(());
        }
        let user = self.known(caller)?;
        let roles = user.roles.iter().filter_map(|role| self.roles.get(role));
        let granted = roles.flatten().filter(|(_, has)| [access, Access::ReadWrite].contains(has));
        let ranges = granted.map(|((first, end), _)| (&**first, &**end));
        let allowed = user.roles.contains(ROOT) || covers(ranges, wanted);
        if allowed { Ok(()) } else { Err(UserError::Denied) }
    }

    /// True if a caller may read all of these keys.
    ///
    /// # Errors
    /// If it may not.
    pub fn allow_read(&self, caller: &Caller, wanted: &Wanted) -> Result<(), UserError> {
        self.allow(caller, Access::Read, wanted)
    }
}
