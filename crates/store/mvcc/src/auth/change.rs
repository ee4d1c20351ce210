//! The commands that change users, roles and sessions.

use std::sync::Arc;

use crate::auth::{
    AuthError, AuthSession, AuthStore, PermissionType, ROOT, Role, SecretHash, User,
};
use crate::request::KeyRange;

/// A replicated command that changes the auth state: users, roles, login sessions, or whether auth
/// is enabled.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum AuthChange {
    /// Enables authentication.
    Enable,
    /// Disables authentication and ends all sessions.
    Disable,
    /// Auth command that adds a user account.
    AddUser {
        /// The name of the user to add.
        name: String,
        /// The bcrypt hash of the new user's password.
        password: SecretHash,
        /// True if the user cannot log in with a password.
        no_password: bool,
    },
    /// Changes a user's password and ends the user's sessions.
    SetPassword {
        /// The name of the user whose password is changed.
        name: String,
        /// The bcrypt hash of the user's new password.
        password: SecretHash,
    },
    /// Deletes a user and ends the user's sessions.
    DeleteUser(String),
    /// Grants a role to a user.
    GrantRole {
        /// The name of the user who is granted the role.
        user: String,
        /// The name of the role to grant.
        role: String,
    },
    /// Revokes a role from a user.
    RevokeRole {
        /// The name of the user from whom the role is revoked.
        user: String,
        /// The name of the role to revoke.
        role: String,
    },
    /// Adds a role with no permissions.
    AddRole(String),
    /// Deletes a role and revokes it from all users.
    DeleteRole(String),
    /// Grants a role a permission on a key range, replacing any that it has on the same range.
    GrantPermission {
        /// The name of the role that is granted the permission.
        role: String,
        /// The keys that the permission covers.
        key_range: KeyRange,
        /// The type of access that the permission grants: read, write or both.
        access: PermissionType,
    },
    /// Revokes a role's permission on a key range.
    RevokePermission {
        /// The name of the role from which the permission is revoked.
        role: String,
        /// The key range of the permission to revoke.
        key_range: KeyRange,
    },
    /// Starts a session for a user whose password has been verified.
    Login {
        /// The name of the user who logs in.
        user: String,
        /// The auth revision at which the verified password was set.
        password_revision: u64,
        /// The hash of the token issued to the client.
        token: SecretHash,
    },
}

impl AuthStore {
    /// Applies a change of users, roles or sessions to the auth state. For a login, returns the
    /// number of the new session.
    pub(crate) fn change(&mut self, change: &AuthChange) -> Result<Option<i64>, AuthError> {
        if let AuthChange::Login { user, password_revision, token } = change {
            return self.login(user, *password_revision, token).map(Some);
        }
        let changed = match change {
            AuthChange::Enable => self.enable(),
            AuthChange::Disable => Ok(self.disable()),
            AuthChange::AddUser { name, password, no_password } => {
                self.add_user(name, password, *no_password)
            }
            AuthChange::SetPassword { name, password } => self.set_password(name, password),
            AuthChange::DeleteUser(name) => self.delete_user(name),
            AuthChange::GrantRole { user, role } => self.grant_role(user, role),
            AuthChange::RevokeRole { user, role } => self.revoke_role(user, role),
            AuthChange::AddRole(name) => self.add_role(name),
            AuthChange::DeleteRole(name) => self.delete_role(name),
            AuthChange::GrantPermission { role, key_range, access } => {
                let range = (key_range.key.clone(), key_range.end.clone());
                self.role_mut(role).map(|role| role.insert(range, *access) != Some(*access))
            }
            AuthChange::RevokePermission { role, key_range } => {
                let range = (key_range.key.clone(), key_range.end.clone());
                let had = self.role_mut(role).map(|role| role.remove(&range));
                had.and_then(|had| had.map(|_| true).ok_or(AuthError::PermissionNotGranted))
            }
            AuthChange::Login { .. } => Ok(false),
        };
        self.auth_revision += u64::from(changed?);
        Ok(None)
    }

    fn login(
        &mut self,
        user: &str,
        password_revision: u64,
        token: &SecretHash,
    ) -> Result<i64, AuthError> {
        if !self.enabled {
            return Err(AuthError::Disabled);
        }
        // The password may have been changed since it was verified.
        let account = self
            .users
            .get(user)
            .filter(|one| !one.no_password && one.password_revision == password_revision);
        account.ok_or(AuthError::LoginFailed)?;
        self.last_session += 1;
        self.sessions
            .insert(self.last_session, AuthSession { user: user.into(), token: token.clone() });
        Ok(self.last_session)
    }

    /// Enables authentication, which requires a root user with the root role. Returns whether the
    /// state changed.
    fn enable(&mut self) -> Result<bool, AuthError> {
        if self.enabled {
            return Ok(false);
        }
        let root = self.users.get(ROOT).ok_or(AuthError::NoRootUser)?;
        if !root.roles.contains(ROOT) {
            return Err(AuthError::NoRootRole);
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
        password: &SecretHash,
        no_password: bool,
    ) -> Result<bool, AuthError> {
        match () {
            () if name.is_empty() => return Err(AuthError::EmptyUserName),
            () if self.users.contains_key(name) => return Err(AuthError::UserExists),
            () => {}
        }
        let (password, password_revision) = (password.clone(), self.auth_revision + 1);
        self.users.insert(
            name.into(),
            User { password, no_password, password_revision, ..User::default() },
        );
        Ok(true)
    }

    fn set_password(&mut self, name: &str, password: &SecretHash) -> Result<bool, AuthError> {
        let password_revision = self.auth_revision + 1;
        let user = self.user_mut(name)?;
        (user.password, user.password_revision) = (password.clone(), password_revision);
        self.end_sessions_of(name);
        Ok(true)
    }

    fn delete_user(&mut self, name: &str) -> Result<bool, AuthError> {
        if self.enabled && name == ROOT {
            return Err(AuthError::InvalidManagement);
        }
        self.users.remove(name).ok_or(AuthError::UserNotFound)?;
        self.end_sessions_of(name);
        Ok(true)
    }

    fn end_sessions_of(&mut self, name: &str) {
        let name: Arc<str> = name.into();
        self.sessions.retain(|_, session| session.user != name);
    }

    fn grant_role(&mut self, user: &str, role: &str) -> Result<bool, AuthError> {
        let has_role = role == ROOT || self.roles.contains_key(role);
        let user = self.user_mut(user)?;
        if has_role { Ok(user.roles.insert(role.into())) } else { Err(AuthError::RoleNotFound) }
    }

    fn revoke_role(&mut self, user: &str, role: &str) -> Result<bool, AuthError> {
        if self.enabled && (user, role) == (ROOT, ROOT) {
            return Err(AuthError::InvalidManagement);
        }
        let had = self.user_mut(user)?.roles.remove(role);
        if had { Ok(true) } else { Err(AuthError::RoleNotGranted) }
    }

    fn add_role(&mut self, name: &str) -> Result<bool, AuthError> {
        match () {
            () if name.is_empty() => return Err(AuthError::EmptyRoleName),
            () if self.roles.contains_key(name) => return Err(AuthError::RoleExists),
            () => {}
        }
        self.roles.insert(name.into(), Role::new());
        Ok(true)
    }

    fn delete_role(&mut self, name: &str) -> Result<bool, AuthError> {
        if self.enabled && name == ROOT {
            return Err(AuthError::InvalidManagement);
        }
        self.roles.remove(name).ok_or(AuthError::RoleNotFound)?;
        for user in self.users.values_mut() {
            user.roles.remove(name);
        }
        Ok(true)
    }

    fn user_mut(&mut self, name: &str) -> Result<&mut User, AuthError> {
        self.users.get_mut(name).ok_or(AuthError::UserNotFound)
    }

    fn role_mut(&mut self, name: &str) -> Result<&mut Role, AuthError> {
        self.roles.get_mut(name).ok_or(AuthError::RoleNotFound)
    }
}
