//! The reasons for which a user is refused.

use std::fmt;

/// The reason why a request about users is refused, or one of a user, in etcd's words.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum UserError {
    /// Users are to be switched on, and there is no user [`ROOT`](crate::ROOT).
    NoRootUser,
    /// Users are to be switched on, and that user has not the role of the same name.
    NoRootRole,
    /// There is such a user.
    UserExists,
    /// There is no such user.
    UserNotFound,
    /// No user is named: by the request, or by whoever sends it.
    NoUser,
    /// There is such a role.
    RoleExists,
    /// There is no such role.
    RoleNotFound,
    /// No role is named.
    NoRole,
    /// A user has not that role.
    NotGranted,
    /// A role has not that permission.
    NotPermitted,
    /// No permission is named.
    NoPermission,
    /// There is no such user, or the password is another.
    LoginFailed,
    /// The user may not do that.
    Denied,
    /// Users are switched off.
    Disabled,
    /// The token is nobody's, or not any more.
    Token,
    /// Nobody could change users any more.
    Management,
}

impl fmt::Display for UserError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::NoRootUser => "root user does not exist",
            Self::NoRootRole => "root user does not have root role",
            Self::UserExists => "user name already exists",
            Self::UserNotFound => "user name not found",
            Self::NoUser => "user name is empty",
            Self::RoleExists => "role name already exists",
            Self::RoleNotFound => "role name not found",
            Self::NoRole => "role name is empty",
            Self::NotGranted => "role is not granted to the user",
            Self::NotPermitted => "permission is not granted to the role",
            Self::NoPermission => "permission not given",
            Self::LoginFailed => "authentication failed, invalid user ID or password",
            Self::Denied => "permission denied",
            Self::Disabled => "authentication is not enabled",
            Self::Token => "invalid auth token",
            Self::Management => "invalid auth management",
        })
    }
}
