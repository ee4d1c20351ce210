//! Converts users and roles to and from etcd's buckets `auth`, `authUsers` and `authRoles`.
//!
//! Both systems hash passwords with bcrypt, so passwords survive a restore. Sessions are not backed
//! up.

use std::collections::BTreeMap;

use prost::Message;
use quorate_mvcc::{AuthStore, PermissionType, Role, SecretHash, User};

use crate::backup::bucket_rows::{AUTH, BucketRow, InMemoryBucket};

pub(crate) const AUTH_USERS: &str = "authUsers";
pub(crate) const AUTH_ROLES: &str = "authRoles";
/// The keys, in etcd's bucket `auth`, of the flag that enables authentication and of the auth
/// revision.
const ENABLED: &[u8] = b"authEnabled";
const AUTH_REVISION: &[u8] = b"authRevision";

/// A user as etcd stores it in the bucket `authUsers`: the protobuf message `authpb.User`.
#[derive(Clone, PartialEq, Message)]
struct UserRow {
    #[prost(bytes = "vec", tag = "1")]
    name: Vec<u8>,
    #[prost(bytes = "vec", tag = "2")]
    password: Vec<u8>,
    #[prost(string, repeated, tag = "3")]
    roles: Vec<String>,
    #[prost(message, optional, tag = "4")]
    options: Option<UserOptionsRow>,
}

/// The options of a stored etcd user, which say whether it has no password: the protobuf message
/// `authpb.UserAddOptions`.
#[derive(Clone, Copy, PartialEq, Eq, Message)]
struct UserOptionsRow {
    #[prost(bool, tag = "1")]
    no_password: bool,
}

/// A role as etcd stores it in the bucket `authRoles`: the protobuf message `authpb.Role`.
#[derive(Clone, PartialEq, Message)]
struct RoleRow {
    #[prost(bytes = "vec", tag = "1")]
    name: Vec<u8>,
    #[prost(message, repeated, tag = "2")]
    permissions: Vec<PermissionRow>,
}

/// A stored etcd role's permission for one key range: the protobuf message `authpb.Permission`.
#[derive(Clone, PartialEq, Message)]
struct PermissionRow {
    #[prost(int32, tag = "1")]
    access: i32,
    #[prost(bytes = "vec", tag = "2")]
    key: Vec<u8>,
    #[prost(bytes = "vec", tag = "3")]
    end: Vec<u8>,
}

const ACCESSES: [PermissionType; 3] =
    [PermissionType::Read, PermissionType::Write, PermissionType::ReadWrite];

pub(crate) fn user_tables(users: &AuthStore) -> [InMemoryBucket; 3] {
    let named = |name: &str, row: Vec<u8>| (name.as_bytes().to_vec(), row);
    let user = |name: &str| {
        let user = users.user(name)?;
        let row = UserRow {
            name: name.into(),
            password: user.password.0.clone(),
            roles: user.roles.iter().cloned().collect(),
            options: Some(UserOptionsRow { no_password: user.no_password }),
        };
        Some(named(name, row.encode_to_vec()))
    };
    let role = |name: &str| {
        let permission = |((key, end), access): (&(Vec<u8>, Vec<u8>), &PermissionType)| {
            PermissionRow { access: *access as i32, key: key.clone(), end: end.clone() }
        };
        let permissions = users.role(name)?.iter().map(permission).collect();
        Some(named(name, RoleRow { name: name.into(), permissions }.encode_to_vec()))
    };
    let auth: Vec<BucketRow> = match users.auth_revision() {
        0 => Vec::new(),
        auth_revision => vec![
            (ENABLED.to_vec(), vec![users.is_enabled().into()]),
            (AUTH_REVISION.to_vec(), auth_revision.to_be_bytes().to_vec()),
        ],
    };
    let (roles, all) = (users.roles().filter_map(role), users.users().filter_map(user));
    [(AUTH, auth), (AUTH_ROLES, roles.collect()), (AUTH_USERS, all.collect())]
}

/// Accumulates users and roles from the rows of a backup.
#[derive(Default)]
pub(crate) struct AuthRowLoader {
    is_enabled: bool,
    auth_revision: u64,
    users: BTreeMap<String, User>,
    roles: BTreeMap<String, Role>,
}

impl AuthRowLoader {
    /// Adds a row of etcd's auth buckets to the users and roles being restored, and ignores rows of
    /// other buckets. Returns `None` if the row is malformed.
    pub(crate) fn add_row(&mut self, bucket: &str, key: &[u8], value: &[u8]) -> Option<()> {
        let name = || String::from_utf8(key.to_vec()).ok();
        match (bucket, key) {
            (AUTH, ENABLED) => self.is_enabled = value == [1],
            (AUTH, AUTH_REVISION) => {
                self.auth_revision = u64::from_be_bytes(value.try_into().ok()?)
            }
            (AUTH_USERS, _) => {
                let row = UserRow::decode(value).ok()?;
                let user = User {
                    password: SecretHash(row.password),
                    no_password: row.options.is_some_and(|options| options.no_password),
                    password_revision: 0,
                    roles: row.roles.into_iter().collect(),
                };
                self.users.insert(name()?, user);
            }
            (AUTH_ROLES, _) => {
                let mut role = Role::new();
                for PermissionRow { access, key, end } in RoleRow::decode(value).ok()?.permissions {
                    let access = ACCESSES.get(usize::try_from(access).ok()?)?;
                    role.insert((key, end), *access);
                }
                self.roles.insert(name()?, role);
            }
            _ => {}
        }
        Some(())
    }

    pub(crate) fn finish(self) -> AuthStore {
        let Self { is_enabled, auth_revision, users, roles } = self;
        AuthStore::restored(is_enabled, auth_revision, users, roles)
    }
}
