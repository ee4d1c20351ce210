//! Client credentials: passwords, and the tokens issued in exchange for them.

mod passwords;
mod sessions;

pub(crate) use self::passwords::PasswordHasher;
pub(crate) use self::sessions::{SessionRenewals, hash, random_secret};
