//! Authentication and authorisation errors.

use std::fmt;

/// The reason why an auth request or a user's request is rejected. The texts are etcd's.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum AuthError {
    /// Auth cannot be enabled because the user [`ROOT`](crate::ROOT) does not exist.
    NoRootUser,
    /// Auth cannot be enabled because the root user lacks the root role.
    NoRootRole,
    /// A user with this name already exists.
    UserExists,
    /// Auth error: the request names a user that does not exist.
    UserNotFound,
    /// The request has an empty user name, or its sender is anonymous.
    EmptyUserName,
    /// A role with this name already exists.
    RoleExists,
    /// Auth error: the request names a role that does not exist.
    RoleNotFound,
    /// The request has an empty role name.
    EmptyRoleName,
    /// The role to be revoked is not granted to the user.
    RoleNotGranted,
    /// The permission to be revoked is not granted to the role.
    PermissionNotGranted,
    /// Auth error: a request to grant a permission to a role specifies no permission.
    NoPermission,
    /// The user does not exist or cannot log in with a password, or the password is wrong.
    LoginFailed,
    /// The user lacks the required permission.
    PermissionDenied,
    /// Auth error: a login was attempted while authentication is not enabled.
    Disabled,
    /// The token is unknown or has expired.
    InvalidToken,
    /// The change would delete the root user or the root role, or revoke that role from that user,
    /// while auth is enabled.
    InvalidManagement,
}

impl fmt::Display for AuthError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::NoRootUser => "root user does not exist",
            Self::NoRootRole => "root user does not have root role",
            Self::UserExists => "user name already exists",
            Self::UserNotFound => "user name not found",
            Self::EmptyUserName => "user name is empty",
            Self::RoleExists => "role name already exists",
            Self::RoleNotFound => "role name not found",
            Self::EmptyRoleName => "role name is empty",
            Self::RoleNotGranted => "role is not granted to the user",
            Self::PermissionNotGranted => "permission is not granted to the role",
            Self::NoPermission => "permission not given",
            Self::LoginFailed => "authentication failed, invalid user ID or password",
            Self::PermissionDenied => "permission denied",
            Self::Disabled => "authentication is not enabled",
            Self::InvalidToken => "invalid auth token",
            Self::InvalidManagement => "invalid auth management",
        })
    }
}
