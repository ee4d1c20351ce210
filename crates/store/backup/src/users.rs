//! Users and roles in etcd's buckets: `auth`, `authUsers` and `authRoles`.
//!
//! Passwords are hashed by bcrypt there as here, so users keep theirs. Who has logged in is in no
//! backup.

use std::collections::BTreeMap;

use prost::Message;
use quorate_mvcc::{Access, Role, Secret, User, Users};

use crate::rows::{AUTH, Row, Table};

pub(crate) const AUTH_USERS: &str = "authUsers";
pub(crate) const AUTH_ROLES: &str = "authRoles";
/// The keys of `auth`: 1 if users are asked who they are, and the number of changes.
const ENABLED: &[u8] = b"authEnabled";
const CHANGES: &[u8] = b"authRevision";

/// `authpb.User`.
#[derive(Clone, PartialEq, Message)]
struct UserRow {
    #[prost(bytes = "vec", tag = "1")]
    name: Vec<u8>,
    #[prost(bytes = "vec", tag = "2")]
    password: Vec<u8>,
    #[prost(string, repeated, tag = "3")]
    roles: Vec<String>,
    #[prost(message, optional, tag = "4")]
    options: Option<OptionsRow>,
}

/// `authpb.UserAddOptions`.
#[derive(Clone, Copy, PartialEq, Eq, Message)]
struct OptionsRow {
    #[prost(bool, tag = "1")]
    no_password: bool,
}

/// `authpb.Role`.
#[derive(Clone, PartialEq, Message)]
struct RoleRow {
    #[prost(bytes = "vec", tag = "1")]
    name: Vec<u8>,
    #[prost(message, repeated, tag = "2")]
    permissions: Vec<PermissionRow>,
}

/// `authpb.Permission`.
#[derive(Clone, PartialEq, Message)]
struct PermissionRow {
    #[prost(int32, tag = "1")]
    access: i32,
    #[prost(bytes = "vec", tag = "2")]
    key: Vec<u8>,
    #[prost(bytes = "vec", tag = "3")]
    end: Vec<u8>,
}

const ACCESSES: [Access; 3] = [Access::Read, Access::Write, Access::ReadWrite];

pub(crate) fn user_tables(users: &Users) -> [Table; 3] {
    let named = |name: &str, row: Vec<u8>| (name.as_bytes().to_vec(), row);
    let user = |name: &str| {
        let user = users.user(name)?;
        let row = UserRow {
            name: name.into(),
            password: user.password.0.clone(),
            roles: user.roles.iter().cloned().collect(),
            options: Some(OptionsRow { no_password: user.no_password }),
        };
        Some(named(name, row.encode_to_vec()))
    };
    let role = |name: &str| {
        let permission = |((key, end), access): (&(Vec<u8>, Vec<u8>), &Access)| PermissionRow {
            access: *access as i32,
            key: key.clone(),
            end: end.clone(),
        };
        let permissions = users.role(name)?.iter().map(permission).collect();
        Some(named(name, RoleRow { name: name.into(), permissions }.encode_to_vec()))
    };
    let auth: Vec<Row> = match users.changes() {
        0 => Vec::new(),
        changes => vec![
            (ENABLED.to_vec(), vec![users.is_enabled().into()]),
            (CHANGES.to_vec(), changes.to_be_bytes().to_vec()),
        ],
    };
    let (roles, all) = (users.roles().filter_map(role), users.users().filter_map(user));
    [(AUTH, auth), (AUTH_ROLES, roles.collect()), (AUTH_USERS, all.collect())]
}

/// Users and roles as they are read.
#[derive(Default)]
pub(crate) struct UserRows {
    is_enabled: bool,
    changes: u64,
    users: BTreeMap<String, User>,
    roles: BTreeMap<String, Role>,
}

impl UserRows {
    /// Takes a row of one of these buckets; `None` if etcd writes none like it.
    pub(crate) fn take(&mut self, bucket: &str, key: &[u8], value: &[u8]) -> Option<()> {
        let name = || String::from_utf8(key.to_vec()).ok();
        match (bucket, key) {
            (AUTH, ENABLED) => self.is_enabled = value == [1],
            (AUTH, CHANGES) => self.changes = u64::from_be_bytes(value.try_into().ok()?),
            (AUTH_USERS, _) => {
                let row = UserRow::decode(value).ok()?;
                let user = User {
                    password: Secret(row.password),
                    no_password: row.options.is_some_and(|options| options.no_password),
                    since: 0,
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

    pub(crate) fn end(self) -> Users {
        let Self { is_enabled, changes, users, roles } = self;
        Users::restored(is_enabled, changes, users, roles)
    }
}
