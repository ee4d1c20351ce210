//! Users and their changes as bytes.

use std::collections::BTreeMap;

use crate::request::Wanted;
use crate::users::{Access, Caller, Change, Secret, Session, User, Users};
use crate::wire::{Damaged, Reader, Written, put_bytes, put_flags, put_number};

const ACCESSES: [Access; 3] = [Access::Read, Access::Write, Access::ReadWrite];

impl Written for String {
    fn write(&self, out: &mut Vec<u8>) {
        put_bytes(out, self.as_bytes());
    }

    fn read(from: &mut Reader<'_>, _: usize) -> Result<Self, Damaged> {
        let text = std::str::from_utf8(from.bytes()?);
        text.map_or_else(|_| from.wrong(), |text| Ok(text.into()))
    }
}

impl Written for Secret {
    fn write(&self, out: &mut Vec<u8>) {
        put_bytes(out, &self.0);
    }

    fn read(from: &mut Reader<'_>, _: usize) -> Result<Self, Damaged> {
        Ok(Self(from.bytes()?.into()))
    }
}

impl Written for Access {
    fn write(&self, out: &mut Vec<u8>) {
        out.push(*self as u8);
    }

    fn read(from: &mut Reader<'_>, _: usize) -> Result<Self, Damaged> {
        from.one_of(&ACCESSES)
    }
}

/// A user by a certificate has the number 0. Only users are written.
impl Written for Caller {
    fn write(&self, out: &mut Vec<u8>) {
        if let Self::User { name, since } = self {
            put_bytes(out, name.as_bytes());
            put_number(out, since.unwrap_or(0));
        }
    }

    fn read(from: &mut Reader<'_>, depth: usize) -> Result<Self, Damaged> {
        let name = String::read(from, depth)?.into();
        Ok(Self::User { name, since: Some(from.number()?).filter(|since| *since > 0) })
    }
}

/// The kind of a change, and the names in it.
fn put_names(out: &mut Vec<u8>, kind: u8, names: &[&String]) {
    out.push(kind);
    names.iter().for_each(|name| name.write(out));
}

impl Written for Change {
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
            Self::GrantPermission { role, wanted, access } => {
                put_names(out, 9, &[role]);
                wanted.write(out);
                access.write(out);
            }
            Self::RevokePermission { role, wanted } => {
                put_names(out, 10, &[role]);
                wanted.write(out);
            }
            Self::Login { user, since, token } => {
                put_names(out, 11, &[user]);
                put_number(out, *since);
                token.write(out);
            }
        }
    }

    fn read(from: &mut Reader<'_>, depth: usize) -> Result<Self, Damaged> {
        let kind = from.byte()?;
        let text = |from: &mut Reader<'_>| String::read(from, depth);
        let secret = |from: &mut Reader<'_>| Secret::read(from, depth);
        let wanted = |from: &mut Reader<'_>| Wanted::read(from, depth);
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
                let (role, wanted) = (text(from)?, wanted(from)?);
                Self::GrantPermission { role, wanted, access: Access::read(from, depth)? }
            }
            10 => Self::RevokePermission { role: text(from)?, wanted: wanted(from)? },
            11 => {
                let (user, since) = (text(from)?, from.number()?);
                Self::Login { user, since, token: secret(from)? }
            }
            _ => return from.wrong(),
        })
    }
}

/// Things by name, in order.
fn put_map<K: Written + Ord, T: Written>(out: &mut Vec<u8>, all: &BTreeMap<K, T>) {
    put_number(out, all.len() as u64);
    for (name, one) in all {
        name.write(out);
        one.write(out);
    }
}

fn read_map<K: Written + Ord, T: Written>(
    from: &mut Reader<'_>,
) -> Result<BTreeMap<K, T>, Damaged> {
    let mut all = BTreeMap::new();
    for _ in 0..from.many()? {
        let name = K::read(from, 0)?;
        if all.last_key_value().is_some_and(|(last, _)| *last >= name) {
            return from.wrong();
        }
        all.insert(name, T::read(from, 0)?);
    }
    Ok(all)
}

/// Nothing is said of a name but that it is there.
impl Written for () {
    fn write(&self, _: &mut Vec<u8>) {}

    fn read(_: &mut Reader<'_>, _: usize) -> Result<Self, Damaged> {
        Ok(())
    }
}

/// The range of a permission.
impl Written for (Vec<u8>, Vec<u8>) {
    fn write(&self, out: &mut Vec<u8>) {
        put_bytes(out, &self.0);
        put_bytes(out, &self.1);
    }

    fn read(from: &mut Reader<'_>, _: usize) -> Result<Self, Damaged> {
        Ok((from.bytes()?.into(), from.bytes()?.into()))
    }
}

impl Written for BTreeMap<(Vec<u8>, Vec<u8>), Access> {
    fn write(&self, out: &mut Vec<u8>) {
        put_map(out, self);
    }

    fn read(from: &mut Reader<'_>, _: usize) -> Result<Self, Damaged> {
        read_map(from)
    }
}

impl Written for User {
    fn write(&self, out: &mut Vec<u8>) {
        self.password.write(out);
        put_flags(out, [self.no_password]);
        put_number(out, self.since);
        put_map(out, &self.roles.iter().map(|role| (role.clone(), ())).collect());
    }

    fn read(from: &mut Reader<'_>, depth: usize) -> Result<Self, Damaged> {
        let password = Secret::read(from, depth)?;
        let [no_password] = from.flags()?;
        let since = from.count()?;
        let roles = read_map::<String, ()>(from)?.into_keys().collect();
        Ok(Self { password, no_password, since, roles })
    }
}

impl Written for Session {
    fn write(&self, out: &mut Vec<u8>) {
        put_bytes(out, self.user.as_bytes());
        self.token.write(out);
    }

    fn read(from: &mut Reader<'_>, depth: usize) -> Result<Self, Damaged> {
        let user = String::read(from, depth)?.into();
        Ok(Self { user, token: Secret::read(from, depth)? })
    }
}

/// The number of a session, above 0.
impl Written for i64 {
    fn write(&self, out: &mut Vec<u8>) {
        put_number(out, *self as u64);
    }

    fn read(from: &mut Reader<'_>, _: usize) -> Result<Self, Damaged> {
        match from.count()? {
            0 => from.wrong(),
            number => Ok(number as i64),
        }
    }
}

impl Users {
    /// All but the sessions, as bytes.
    pub(super) fn lasting(&self) -> Vec<u8> {
        let mut out = Vec::new();
        put_flags(&mut out, [self.enabled]);
        put_number(&mut out, self.changes);
        put_map(&mut out, &self.users);
        put_map(&mut out, &self.roles);
        out
    }
}

impl Written for Users {
    fn write(&self, out: &mut Vec<u8>) {
        out.extend(self.lasting());
        put_number(out, self.last as u64);
        put_map(out, &self.sessions);
    }

    fn read(from: &mut Reader<'_>, _: usize) -> Result<Self, Damaged> {
        let [enabled] = from.flags()?;
        let changes = from.count()?;
        let (users, roles) = (read_map(from)?, read_map(from)?);
        let (last, sessions) = (from.count()? as i64, read_map(from)?);
        Ok(Self { enabled, changes, users, roles, sessions, last })
    }
}
