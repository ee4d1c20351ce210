//! Authentication and role-based access control, as in etcd: users, roles and sessions.
//!
//! All of it is replicated state, so replicas that apply the same commands make the same access
//! decisions. Passwords and tokens are hashed before they reach this module.

mod change;
mod codec;
mod error;
mod permissions;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::Arc;

use crate::request::KeyRange;

pub use self::change::AuthChange;
pub use self::error::AuthError;

/// The name of the user that must exist before auth can be enabled, and of the role that has all
/// permissions.
pub const ROOT: &str = "root";

/// The time that an auth session lives after its last renewal, in seconds.
pub const SESSION_TTL: i64 = 330;

/// The hash of a password or token. Its `Debug` output is redacted.
#[derive(Clone, PartialEq, Eq, Hash, Default)]
pub struct SecretHash(pub Vec<u8>);

impl fmt::Debug for SecretHash {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str("Secret")
    }
}

/// The identity of the client that sent a request.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub enum Caller {
    /// A client that presented no credentials.
    #[default]
    Anonymous,
    /// A caller that has authenticated as a user, with a password token or a client certificate.
    User {
        /// The name of the user as which the caller authenticated.
        name: Arc<str>,
        /// The auth revision at which the password used to log in was set; `None` if the user
        /// authenticated with a client certificate.
        password_revision: Option<u64>,
    },
    /// A client whose token is unknown or has expired.
    InvalidToken,
}

/// A user account: its password and roles.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct User {
    /// The bcrypt hash of the password; empty if none was ever set.
    pub password: SecretHash,
    /// True if the user cannot log in with a password.
    pub no_password: bool,
    /// The auth revision at which the password was set.
    pub password_revision: u64,
    /// The names of the roles granted to the user.
    pub roles: BTreeSet<String>,
}

/// The type of access that a permission grants on a key range.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub enum PermissionType {
    /// Permission to read the keys.
    #[default]
    Read,
    /// Permission to write and delete the keys.
    Write,
    /// Permission to read, write and delete the keys.
    ReadWrite,
}

/// The permissions of a role, by the start and end of their key range, as in a [`KeyRange`].
pub type Role = BTreeMap<(Vec<u8>, Vec<u8>), PermissionType>;

/// The session of a user who has logged in with a password.
#[derive(Clone, PartialEq, Eq, Debug)]
struct AuthSession {
    user: Arc<str>,
    /// The hash of the token issued to the client.
    token: SecretHash,
}

/// The replicated auth state: all users, roles and sessions.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct AuthStore {
    enabled: bool,
    /// The number of changes made to users, to roles and to whether auth is enabled.
    auth_revision: u64,
    users: BTreeMap<String, User>,
    roles: BTreeMap<String, Role>,
    sessions: BTreeMap<i64, AuthSession>,
    /// The number assigned to the most recently created auth session.
    last_session: i64,
}

impl AuthStore {
    /// Creates the auth state from the users and roles of a backup, with no sessions.
    pub fn restored(
        enabled: bool,
        auth_revision: u64,
        users: BTreeMap<String, User>,
        roles: BTreeMap<String, Role>,
    ) -> Self {
        Self { enabled, auth_revision, users, roles, ..Self::default() }
    }

    /// Returns whether authentication is enabled.
    pub fn is_enabled(&self) -> bool {
        self.enabled
    }

    /// Returns the auth revision, which counts the changes to users, to roles and to whether auth
    /// is enabled. Permissions stay the same as long as the revision does.
    pub fn auth_revision(&self) -> u64 {
        self.auth_revision
    }

    /// Returns the user with this name.
    pub fn user(&self, name: &str) -> Option<&User> {
        self.users.get(name)
    }

    /// Returns the names of all users, in order.
    pub fn users(&self) -> impl Iterator<Item = &str> {
        self.users.keys().map(String::as_str)
    }

    /// Returns the permissions of the role with this name.
    pub fn role(&self, name: &str) -> Option<&Role> {
        self.roles.get(name)
    }

    /// Returns the names of all roles, in order.
    pub fn roles(&self) -> impl Iterator<Item = &str> {
        self.roles.keys().map(String::as_str)
    }

    /// Returns the user of `session`, provided that `token` is the hash of that session's token.
    pub fn caller(&self, session: i64, token: &[u8]) -> Option<Caller> {
        let session = self.sessions.get(&session).filter(|one| one.token.0 == token)?;
        let password_revision = Some(self.users.get(&*session.user)?.password_revision);
        Some(Caller::User { name: session.user.clone(), password_revision })
    }

    /// Returns the identifying numbers of all auth sessions.
    pub(crate) fn sessions(&self) -> impl Iterator<Item = i64> {
        self.sessions.keys().copied()
    }

    pub(crate) fn has_session(&self, number: i64) -> bool {
        self.sessions.contains_key(&number)
    }

    pub(crate) fn end_session(&mut self, number: i64) {
        self.sessions.remove(&number);
    }

    /// Returns a CRC-32C of the enabled flag, the auth revision, and all users and roles. Sessions
    /// are excluded.
    pub fn hash(&self) -> u32 {
        crc32c::crc32c(&self.encode_without_sessions())
    }
}

/// Returns whether the union of `ranges` contains every key of `key_range`.
fn covers<'a>(
    ranges: impl Iterator<Item = (&'a [u8], &'a [u8])> + Clone,
    key_range: &KeyRange,
) -> bool {
    // An end of one zero byte is unbounded; an empty end denotes a single key.
    let reaches = |range: (&[u8], &[u8]), key: &[u8]| range.0 <= key && extends_to(range, key);
    let mut at = key_range.key.clone();
    loop {
        let here = ranges.clone().filter(|range| reaches(*range, &at));
        let mut end: Option<Vec<u8>> = None;
        for (first, last) in here {
            match last {
                _ if key_range.is_single_key() || last == b"\0" => return true,
                b"" => end = end.max(Some([first, b"\0"].concat())),
                _ => end = end.max(Some(last.to_vec())),
            }
        }
        match end {
            Some(end) if !key_range.is_unbounded() && *end >= *key_range.end => return true,
            Some(end) => at = end,
            None => return false,
        }
    }
}

/// Returns whether a range that starts at or before `key` contains it.
fn extends_to((first, end): (&[u8], &[u8]), key: &[u8]) -> bool {
    match end {
        b"" => first == key,
        b"\0" => true,
        end => key < end,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Adjacent permission ranges together cover a key range that none covers alone, but a gap
    /// between them is not covered.
    #[test]
    fn adjacent_ranges_cover_their_union() {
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
            let key_range = KeyRange::from(key, end);
            assert_eq!(covers(all.into_iter(), &key_range), covered, "{key_range:?}");
        }
    }
}
