//! What clients show: passwords, and tokens in their place.

mod passwords;
mod sessions;

pub(crate) use self::passwords::Passwords;
pub(crate) use self::sessions::{Sessions, drawn, hash};
