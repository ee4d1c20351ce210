//! Tokens: what a client shows instead of its password, and how long that is good.
//!
//! A token is a secret and the number of a session. The log and the store have a hash of the
//! secret, so nobody who reads them can use it. The time of sessions is counted as that of leases:
//! whoever is shown a token tells the leader now and then that it is in use.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use quorate_mvcc::{Caller, SESSION_TTL, Secret};

use crate::replica::Replica;

/// How often the leader is told that a session is in use. A token is good for 300 s after its last
/// use, as in etcd: that and this are [`SESSION_TTL`].
const TOLD: Duration = Duration::from_secs(30);

/// The number of random bytes in a token.
const SECRET_BYTES: usize = 16;

/// When the leader was told last that a session is in use, by the number of the session.
#[derive(Debug, Default)]
pub(crate) struct Sessions(Mutex<HashMap<i64, Instant>>);

/// A secret that is drawn for a token, in hexadecimal digits.
pub(crate) fn drawn() -> Result<String, getrandom::Error> {
    let mut bytes = [0; SECRET_BYTES];
    getrandom::fill(&mut bytes)?;
    Ok(bytes.iter().map(|byte| format!("{byte:02x}")).collect())
}

/// What is kept of a secret.
pub(crate) fn hash(secret: &[u8]) -> Secret {
    Secret(ring::digest::digest(&ring::digest::SHA256, secret).as_ref().into())
}

/// The secret and the number of a token.
fn parts(token: &[u8]) -> Option<(&[u8], i64)> {
    let dot = token.iter().rposition(|letter| *letter == b'.')?;
    let number = std::str::from_utf8(&token[dot + 1..]).ok()?.parse().ok()?;
    Some((&token[..dot], number))
}

impl Sessions {
    /// Whoever has a token, as far as is known here. It is in use.
    pub(crate) fn caller<R: Replica>(&self, replica: &Arc<R>, token: &[u8]) -> Caller {
        let caller = parts(token).and_then(|(secret, number)| {
            let hash = hash(secret);
            let caller = replica.read(|store| store.users().caller(number, &hash.0))?;
            if self.is_due(number) {
                let replica = Arc::clone(replica);
                tokio::spawn(async move { replica.lease(-number, true).await });
            }
            Some(caller)
        });
        caller.unwrap_or(Caller::Stranger)
    }

    /// True if the leader is to be told that a session is in use; then it is told.
    pub(crate) fn is_due(&self, number: i64) -> bool {
        let mut told = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if told.get(&number).is_some_and(|at| at.elapsed() < TOLD) {
            return false;
        }
        if told.insert(number, Instant::now()).is_none() {
            // Those that nobody has used for so long have ended.
            let ttl = Duration::from_secs(SESSION_TTL.unsigned_abs());
            told.retain(|_, at| at.elapsed() < ttl);
        }
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_token_has_a_secret_and_a_number() {
        for (token, expected) in [
            (&b"abc.17"[..], Some((&b"abc"[..], 17))),
            (b"a.b.1", Some((b"a.b", 1))),
            (b".1", Some((b"", 1))),
            (b"abc", None),
            (b"abc.", None),
            (b"abc.x", None),
            (b"abc.99999999999999999999", None),
            (b"\xff.\xff", None),
        ] {
            assert_eq!(parts(token), expected, "{token:?}");
        }
    }

    /// The leader hears of a session once, until that is long ago.
    #[test]
    fn a_session_in_use_is_told_now_and_then() {
        let sessions = Sessions::default();
        assert_eq!([1, 1, 2, 1].map(|number| sessions.is_due(number)), [true, false, true, false]);
    }
}
