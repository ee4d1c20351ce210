//! What changes users, roles and sessions.

use std::sync::Arc;

use crate::request::Wanted;
use crate::users::{Access, ROOT, Role, Secret, Session, User, UserError, Users};

/// A change of users, roles or sessions.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum Change {
    /// Requests need a user from now on.
    Enable,
    /// They need none any more, and all sessions end.
    Disable,
    /// A new user.
    AddUser {
        /// The name.
        name: String,
        /// The hash of the password.
        password: Secret,
        /// True if the user cannot log in by a password.
        no_password: bool,
    },
    /// Another password: the sessions of the user end.
    SetPassword {
        /// The user.
        name: String,
        /// The hash of the password.
        password: Secret,
    },
    /// A user goes, with all sessions.
    DeleteUser(String),
    /// A user gets a role.
    GrantRole {
        /// The user.
        user: String,
        /// The role.
        role: String,
    },
    /// A user loses a role.
    RevokeRole {
        /// The user.
        user: String,
        /// The role.
        role: String,
    },
    /// A new role.
    AddRole(String),
    /// A role goes, and its users lose it.
    DeleteRole(String),
    /// A role gets a permission for a range, in place of the one that it has for it.
    GrantPermission {
        /// The role.
        role: String,
        /// The range.
        wanted: Wanted,
        /// What may be done there.
        access: Access,
    },
    /// A role loses the permission for a range.
    RevokePermission {
        /// The role.
        role: String,
        /// The range.
        wanted: Wanted,
    },
    /// A session begins, for a user whose password was looked at.
    Login {
        /// The user.
        user: String,
        /// The number of the change that set that password.
        since: u64,
        /// The hash of the token that the client is given.
        token: Secret,
    },
}

impl Users {
    /// Does what a change says: the number of the session that begins, if one does.
    pub(crate) fn change(&mut self, change: &Change) -> Result<Option<i64>, UserError> {
        if let Change::Login { user, since, token } = change {
            return self.login(user, *since, token).map(Some);
        }
        let changed = match change {
            Change::Enable => self.enable(),
            Change::Disable => Ok(self.disable()),
            Change::AddUser { name, password, no_password } => {
                self.add_user(name, password, *no_password)
            }
            Change::SetPassword { name, password } => self.set_password(name, password),
            Change::DeleteUser(name) => self.delete_user(name),
            Change::GrantRole { user, role } => self.grant_role(user, role),
            Change::RevokeRole { user, role } => self.revoke_role(user, role),
            Change::AddRole(name) => self.add_role(name),
            Change::DeleteRole(name) => self.delete_role(name),
            Change::GrantPermission { role, wanted, access } => {
                let range = (wanted.key.clone(), wanted.end.clone());
                self.role_mut(role).map(|role| role.insert(range, *access) != Some(*access))
            }
            Change::RevokePermission { role, wanted } => {
                let range = (wanted.key.clone(), wanted.end.clone());
                let had = self.role_mut(role).map(|role| role.remove(&range));
                had.and_then(|had| had.map(|_| true).ok_or(UserError::NotPermitted))
            }
            Change::Login { .. } => Ok(false),
        };
        self.changes += u64::from(changed?);
        Ok(None)
    }

    fn login(&mut self, user: &str, since: u64, token: &Secret) -> Result<i64, UserError> {
        if !self.enabled {
            return Err(UserError::Disabled);
        }
        // The password that was looked at may have been changed meanwhile.
        let there = self.users.get(user).filter(|one| !one.no_password && one.since == since);
        there.ok_or(UserError::LoginFailed)?;
        self.last += 1;
        self.sessions.insert(self.last, Session { user: user.into(), token: token.clone() });
        Ok(self.last)
    }

    /// Each of these says whether anything has changed.
    fn enable(&mut self) -> Result<bool, UserError> {
        if self.enabled {
            return Ok(false);
        }
        let root = self.users.get(ROOT).ok_or(UserError::NoRootUser)?;
        if !root.roles.contains(ROOT) {
            return Err(UserError::NoRootRole);
        }
        self.enabled = true;
        Ok(true)
    }

    fn disable(&mut self) -> bool {
        self.sessions.clear();
        std::mem::replace(&mut self.enabled, false)
    }

    fn add_user(
        &mut self,
        name: &str,
        password: &Secret,
        no_password: bool,
    ) -> Result<bool, UserError> {
        match () {
            () if name.is_empty() => return Err(UserError::NoUser),
            () if self.users.contains_key(name) => return Err(UserError::UserExists),
            () => {}
        }
        let (password, since) = (password.clone(), self.changes + 1);
        self.users.insert(name.into(), User { password, no_password, since, ..User::default() });
        Ok(true)
    }

    fn set_password(&mut self, name: &str, password: &Secret) -> Result<bool, UserError> {
        let since = self.changes + 1;
        let user = self.user_mut(name)?;
        (user.password, user.since) = (password.clone(), since);
        self.end_sessions_of(name);
        Ok(true)
    }

    fn delete_user(&mut self, name: &str) -> Result<bool, UserError> {
        if self.enabled && name == ROOT {
            return Err(UserError::Management);
        }
        self.users.remove(name).ok_or(UserError::UserNotFound)?;
        self.end_sessions_of(name);
        Ok(true)
    }

    fn end_sessions_of(&mut self, name: &str) {
        let name: Arc<str> = name.into();
        self.sessions.retain(|_, session| session.user != name);
    }

    fn grant_role(&mut self, user: &str, role: &str) -> Result<bool, UserError> {
        let has_role = role == ROOT || self.roles.contains_key(role);
        let user = self.user_mut(user)?;
        if has_role { Ok(user.roles.insert(role.into())) } else { Err(UserError::RoleNotFound) }
    }

    fn revoke_role(&mut self, user: &str, role: &str) -> Result<bool, UserError> {
        if self.enabled && (user, role) == (ROOT, ROOT) {
            return Err(UserError::Management);
        }
        let had = self.user_mut(user)?.roles.remove(role);
        if had { Ok(true) } else { Err(UserError::NotGranted) }
    }

    fn add_role(&mut self, name: &str) -> Result<bool, UserError> {
        match () {
            () if name.is_empty() => return Err(UserError::NoRole),
            () if self.roles.contains_key(name) => return Err(UserError::RoleExists),
            () => {}
        }
        self.roles.insert(name.into(), Role::new());
        Ok(true)
    }

    fn delete_role(&mut self, name: &str) -> Result<bool, UserError> {
        if self.enabled && name == ROOT {
            return Err(UserError::Management);
        }
        self.roles.remove(name).ok_or(UserError::RoleNotFound)?;
        for user in self.users.values_mut() {
            user.roles.remove(name);
        }
        Ok(true)
    }

    fn user_mut(&mut self, name: &str) -> Result<&mut User, UserError> {
        self.users.get_mut(name).ok_or(UserError::UserNotFound)
    }

    fn role_mut(&mut self, name: &str) -> Result<&mut Role, UserError> {
        self.roles.get_mut(name).ok_or(UserError::RoleNotFound)
    }
}
