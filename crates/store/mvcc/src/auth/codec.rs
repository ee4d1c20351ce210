//! The binary encoding of the auth state and of auth commands.

use std::collections::BTreeMap;

use crate::auth::{AuthChange, AuthSession, AuthStore, Caller, PermissionType, SecretHash, User};
use crate::codec::{ByteReader, Codec, CorruptData, put_bytes, put_flags, put_varint};
use crate::request::KeyRange;

const ACCESSES: [PermissionType; 3] =
    [PermissionType::Read, PermissionType::Write, PermissionType::ReadWrite];

impl Codec for String {
    fn write(&self, out: &mut Vec<u8>) {
        put_bytes(out, self.as_bytes());
    }

    fn read(from: &mut ByteReader<'_>, _: usize) -> Result<Self, CorruptData> {
        let text = std::str::from_utf8(from.bytes()?);
        text.map_or_else(|_| from.invalid(), |text| Ok(text.into()))
    }
}

impl Codec for SecretHash {
    fn write(&self, out: &mut Vec<u8>) {
        put_bytes(out, &self.0);
    }

    fn read(from: &mut ByteReader<'_>, _: usize) -> Result<Self, CorruptData> {
        Ok(Self(from.bytes()?.into()))
    }
}

impl Codec for PermissionType {
    fn write(&self, out: &mut Vec<u8>) {
        out.push(*self as u8);
    }

    fn read(from: &mut ByteReader<'_>, _: usize) -> Result<Self, CorruptData> {
        from.one_of(&ACCESSES)
    }
}

/// Encodes an authenticated caller as its user name and password revision; the other variants are
/// not encoded. A password revision of 0 denotes authentication by certificate.
impl Codec for Caller {
    fn write(&self, out: &mut Vec<u8>) {
        if let Self::User { name, password_revision } = self {
            put_bytes(out, name.as_bytes());
            put_varint(out, password_revision.unwrap_or(0));
        }
    }

    fn read(from: &mut ByteReader<'_>, depth: usize) -> Result<Self, CorruptData> {
        let name = String::read(from, depth)?.into();
        Ok(Self::User {
            name,
            password_revision: Some(from.number()?)
                .filter(|password_revision| *password_revision > 0),
        })
    }
}

/// Appends the type tag of an auth command, followed by the user and role names that it contains.
fn put_names(out: &mut Vec<u8>, kind: u8, names: &[&String]) {
    out.push(kind);
    names.iter().for_each(|name| name.write(out));
}

impl Codec for AuthChange {
    fn write(&self, out: &mut Vec<u8>) {
        match self {
            Self::Enable => out.push(0),
            Self::Disable => out.push(1),
            Self::AddUser { name, password, no_password } => {
                put_names(out, 2, &[name]);
                password.write(out);
                put_flags(out, [*no_password]);
            }
            Self::SetPassword { name, password } => {
                put_names(out, 3, &[name]);
                password.write(out);
            }
            Self::DeleteUser(name) => put_names(out, 4, &[name]),
            Self::GrantRole { user, role } => put_names(out, 5, &[user, role]),
            Self::RevokeRole { user, role } => put_names(out, 6, &[user, role]),
            Self::AddRole(name) => put_names(out, 7, &[name]),
            Self::DeleteRole(name) => put_names(out, 8, &[name]),
            Self::GrantPermission { role, key_range, access } => {
                put_names(out, 9, &[role]);
                key_range.write(out);
                access.write(out);
            }
            Self::RevokePermission { role, key_range } => {
                put_names(out, 10, &[role]);
                key_range.write(out);
            }
            Self::Login { user, password_revision, token } => {
                put_names(out, 11, &[user]);
                put_varint(out, *password_revision);
                token.write(out);
            }
        }
    }

    fn read(from: &mut ByteReader<'_>, depth: usize) -> Result<Self, CorruptData> {
        let kind = from.byte()?;
        let text = |from: &mut ByteReader<'_>| String::read(from, depth);
        let secret = |from: &mut ByteReader<'_>| SecretHash::read(from, depth);
        let key_range = |from: &mut ByteReader<'_>| KeyRange::read(from, depth);
        Ok(match kind {
            0 => Self::Enable,
            1 => Self::Disable,
            2 => {
                let (name, password) = (text(from)?, secret(from)?);
                let [no_password] = from.flags()?;
                Self::AddUser { name, password, no_password }
            }
            3 => Self::SetPassword { name: text(from)?, password: secret(from)? },
            4 => Self::DeleteUser(text(from)?),
            5 => Self::GrantRole { user: text(from)?, role: text(from)? },
            6 => Self::RevokeRole { user: text(from)?, role: text(from)? },
            7 => Self::AddRole(text(from)?),
            8 => Self::DeleteRole(text(from)?),
            9 => {
                let (role, key_range) = (text(from)?, key_range(from)?);
                Self::GrantPermission {
                    role,
                    key_range,
                    access: PermissionType::read(from, depth)?,
                }
            }
            10 => Self::RevokePermission { role: text(from)?, key_range: key_range(from)? },
            11 => {
                let (user, password_revision) = (text(from)?, from.number()?);
                Self::Login { user, password_revision, token: secret(from)? }
            }
            _ => return from.invalid(),
        })
    }
}

/// Appends the length of a map and its entries in key order.
fn put_map<K: Codec + Ord, T: Codec>(out: &mut Vec<u8>, all: &BTreeMap<K, T>) {
    put_varint(out, all.len() as u64);
    for (name, one) in all {
        name.write(out);
        one.write(out);
    }
}

fn read_map<K: Codec + Ord, T: Codec>(
    from: &mut ByteReader<'_>,
) -> Result<BTreeMap<K, T>, CorruptData> {
    let mut all = BTreeMap::new();
    for _ in 0..from.length()? {
        let name = K::read(from, 0)?;
        if all.last_key_value().is_some_and(|(last_key, _)| *last_key >= name) {
            return from.invalid();
        }
        all.insert(name, T::read(from, 0)?);
    }
    Ok(all)
}

/// Encodes as nothing, so that a set can be written as a map.
impl Codec for () {
    fn write(&self, _: &mut Vec<u8>) {}

    fn read(_: &mut ByteReader<'_>, _: usize) -> Result<Self, CorruptData> {
        Ok(())
    }
}

/// Encodes the key range of a permission.
impl Codec for (Vec<u8>, Vec<u8>) {
    fn write(&self, out: &mut Vec<u8>) {
        put_bytes(out, &self.0);
        put_bytes(out, &self.1);
    }

    fn read(from: &mut ByteReader<'_>, _: usize) -> Result<Self, CorruptData> {
        Ok((from.bytes()?.into(), from.bytes()?.into()))
    }
}

impl Codec for BTreeMap<(Vec<u8>, Vec<u8>), PermissionType> {
    fn write(&self, out: &mut Vec<u8>) {
        put_map(out, self);
    }

    fn read(from: &mut ByteReader<'_>, _: usize) -> Result<Self, CorruptData> {
        read_map(from)
    }
}

impl Codec for User {
    fn write(&self, out: &mut Vec<u8>) {
        self.password.write(out);
        put_flags(out, [self.no_password]);
        put_varint(out, self.password_revision);
        put_map(out, &self.roles.iter().map(|role| (role.clone(), ())).collect());
    }

    fn read(from: &mut ByteReader<'_>, depth: usize) -> Result<Self, CorruptData> {
        let password = SecretHash::read(from, depth)?;
        let [no_password] = from.flags()?;
        let password_revision = from.counter()?;
        let roles = read_map::<String, ()>(from)?.into_keys().collect();
        Ok(Self { password, no_password, password_revision, roles })
    }
}

impl Codec for AuthSession {
    fn write(&self, out: &mut Vec<u8>) {
        put_bytes(out, self.user.as_bytes());
        self.token.write(out);
    }

    fn read(from: &mut ByteReader<'_>, depth: usize) -> Result<Self, CorruptData> {
        let user = String::read(from, depth)?.into();
        Ok(Self { user, token: SecretHash::read(from, depth)? })
    }
}

/// Encodes the number of an auth session, which is positive, as a varint.
impl Codec for i64 {
    fn write(&self, out: &mut Vec<u8>) {
        put_varint(out, *self as u64);
    }

    fn read(from: &mut ByteReader<'_>, _: usize) -> Result<Self, CorruptData> {
        match from.counter()? {
            0 => from.invalid(),
            number => Ok(number as i64),
        }
    }
}

impl AuthStore {
    /// Encodes the enabled flag, the auth revision, the users and the roles.
    pub(super) fn encode_without_sessions(&self) -> Vec<u8> {
        let mut out = Vec::new();
        put_flags(&mut out, [self.enabled]);
        put_varint(&mut out, self.auth_revision);
        put_map(&mut out, &self.users);
        put_map(&mut out, &self.roles);
        out
    }
}

impl Codec for AuthStore {
    fn write(&self, out: &mut Vec<u8>) {
        out.extend(self.encode_without_sessions());
        put_varint(out, self.last_session as u64);
        put_map(out, &self.sessions);
    }

    fn read(from: &mut ByteReader<'_>, _: usize) -> Result<Self, CorruptData> {
        let [enabled] = from.flags()?;
        let auth_revision = from.counter()?;
        let (users, roles) = (read_map(from)?, read_map(from)?);
        let (last_session, sessions) = (from.counter()? as i64, read_map(from)?);
        Ok(Self { enabled, auth_revision, users, roles, sessions, last_session })
    }
}
