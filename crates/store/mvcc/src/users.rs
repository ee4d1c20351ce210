//! Users, their roles, and who is logged in.
//!
//! All of it is part of the replicated state: whoever is given the same commands lets the same
//! users do the same. Passwords are hashed before they come here, and so are tokens.

mod change;
mod error;
mod rights;
mod written;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::Arc;

use crate::request::Wanted;

pub use self::change::Change;
pub use self::error::UserError;

/// The user without whom users cannot be switched on, and the role that may do everything.
pub const ROOT: &str = "root";

/// The time that a session lives after its last renewal, in seconds.
pub const SESSION_TTL: i64 = 330;

/// What must not be told: the hash of a password or of a token. It is not in what `Debug` says.
#[derive(Clone, PartialEq, Eq, Hash, Default)]
pub struct Secret(pub Vec<u8>);

impl fmt::Debug for Secret {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str("Secret")
    }
}

/// The sender of a request, as far as that is known.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub enum Caller {
    /// Somebody who has not said who it is.
    #[default]
    Nobody,
    /// A user.
    User {
        /// The name.
        name: Arc<str>,
        /// The number of the change that set the password which was given; `None` for a user who
        /// has shown a certificate.
        since: Option<u64>,
    },
    /// Somebody with a token that nobody has, or not any more.
    Stranger,
}

/// A user.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct User {
    /// The hash of the password, in the form of bcrypt; empty if there never was one.
    pub password: Secret,
    /// True if the user cannot log in by a password.
    pub no_password: bool,
    /// The number of the change that set the password.
    pub since: u64,
    /// The names of the roles.
    pub roles: BTreeSet<String>,
}

/// What may be done with keys.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub enum Access {
    /// They can be read.
    #[default]
    Read,
    /// They can be written and removed.
    Write,
    /// Both.
    ReadWrite,
}

/// The permissions of a role, by first key and end, as in a [`Wanted`].
pub type Role = BTreeMap<(Vec<u8>, Vec<u8>), Access>;

/// Somebody who has logged in by a password.
#[derive(Clone, PartialEq, Eq, Debug)]
struct Session {
    user: Arc<str>,
    /// The hash of the secret that was given to the client.
    token: Secret,
}

/// All users, roles and sessions.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Users {
    enabled: bool,
    /// The number of changes of users and roles.
    changes: u64,
    users: BTreeMap<String, User>,
    roles: BTreeMap<String, Role>,
    sessions: BTreeMap<i64, Session>,
    /// The number of the last session.
    last: i64,
}

impl Users {
    /// Users and roles as a backup has them: nobody is logged in.
    pub fn restored(
        enabled: bool,
        changes: u64,
        users: BTreeMap<String, User>,
        roles: BTreeMap<String, Role>,
    ) -> Self {
        Self { enabled, changes, users, roles, ..Self::default() }
    }

    /// True if requests need a user.
    pub fn is_enabled(&self) -> bool {
        self.enabled
    }

    /// The number of changes of users and roles there were: as long as it is the same, so are all
    /// permissions.
    pub fn changes(&self) -> u64 {
        self.changes
    }

    /// A user.
    pub fn user(&self, name: &str) -> Option<&User> {
        self.users.get(name)
    }

    /// The names of all users, in order.
    pub fn users(&self) -> impl Iterator<Item = &str> {
        self.users.keys().map(String::as_str)
    }

    /// The permissions of a role.
    pub fn role(&self, name: &str) -> Option<&Role> {
        self.roles.get(name)
    }

    /// The names of all roles, in order.
    pub fn roles(&self) -> impl Iterator<Item = &str> {
        self.roles.keys().map(String::as_str)
    }

    /// Whoever has the session of this number, if this is the hash of its token.
    pub fn caller(&self, session: i64, token: &[u8]) -> Option<Caller> {
        let session = self.sessions.get(&session).filter(|one| one.token.0 == token)?;
        let since = Some(self.users.get(&*session.user)?.since);
        Some(Caller::User { name: session.user.clone(), since })
    }

    /// The numbers of all sessions.
    pub(crate) fn sessions(&self) -> impl Iterator<Item = i64> {
        self.sessions.keys().copied()
    }

    /// True if a session is there.
    pub(crate) fn has_session(&self, number: i64) -> bool {
        self.sessions.contains_key(&number)
    }

    /// Ends a session, if it is there.
    pub(crate) fn end_session(&mut self, number: i64) {
        self.sessions.remove(&number);
    }

    /// The hash of all users and roles, in which sessions do not count.
    pub fn hash(&self) -> u32 {
        crc32c::crc32c(&self.lasting())
    }
}

/// True if keys are all within some ranges, which together may be more than each.
fn covers<'a>(ranges: impl Iterator<Item = (&'a [u8], &'a [u8])> + Clone, wanted: &Wanted) -> bool {
    // An end of one zero byte is after all keys; a range without an end is its first key.
    let reaches = |range: (&[u8], &[u8]), key: &[u8]| range.0 <= key && ends_after(range, key);
    let mut at = wanted.key.clone();
    loop {
        let here = ranges.clone().filter(|range| reaches(*range, &at));
        let mut end: Option<Vec<u8>> = None;
        for (first, last) in here {
            match last {
                _ if wanted.is_one() || last == b"\0" => return true,
                b"" => end = end.max(Some([first, b"\0"].concat())),
                _ => end = end.max(Some(last.to_vec())),
            }
        }
        match end {
            Some(end) if !wanted.is_open() && *end >= *wanted.end => return true,
            Some(end) => at = end,
            None => return false,
        }
    }
}

/// True if a range that begins at a key or before it has that key.
fn ends_after((first, end): (&[u8], &[u8]), key: &[u8]) -> bool {
    match end {
        b"" => first == key,
        b"\0" => true,
        end => key < end,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Neighbours together allow what none does; a hole between them is one.
    #[test]
    fn ranges_cover_together() {
        let all: [(&[u8], &[u8]); 5] =
            [(b"a", b"c"), (b"c", b"e"), (b"e", b""), (b"e\0", b"g"), (b"x", b"\0")];
        for (key, end, covered) in [
            (&b"a"[..], &b""[..], true),
            (b"a", b"g", true),
            (b"b", b"ef", true),
            (b"a", b"g\0", false),
            (b"Z", b"c", false),
            (b"g", b"", false),
            (b"w", b"\0", false),
            (b"x", b"\0", true),
            (b"y", b"z", true),
            (b"a", b"\0", false),
            (b"\0", b"\0", false),
        ] {
            let wanted = Wanted::from(key, end);
            assert_eq!(covers(all.into_iter(), &wanted), covered, "{wanted:?}");
        }
    }
}
