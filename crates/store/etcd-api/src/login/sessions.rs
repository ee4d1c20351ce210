//! Auth tokens, which clients present instead of a password, and their expiry.
//!
//! A token consists of a secret and a session number. The log and the store hold only a hash of the
//! secret, so reading them yields no usable token. Sessions expire like leases: a member that sees
//! a token in use periodically renews its session with the leader.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use quorate_mvcc::{Caller, Expirable, SESSION_TTL, SecretHash};

use crate::replica::Replica;

/// The interval between renewals of a session in use. As in etcd, a token stays valid for 300 s
/// after its last use; [`SESSION_TTL`] is the sum of the two.
const RENEW_INTERVAL: Duration = Duration::from_secs(30);

/// The number of random bytes in the secret of an auth token.
const SECRET_BYTES: usize = 16;

/// The time at which this member last renewed each auth session, by session number.
#[derive(Debug, Default)]
pub(crate) struct SessionRenewals(Mutex<HashMap<i64, Instant>>);

/// Generates the random secret of an auth token, in hexadecimal.
pub(crate) fn random_secret() -> Result<String, getrandom::Error> {
    let mut bytes = [0; SECRET_BYTES];
    getrandom::fill(&mut bytes)?;
    Ok(bytes.iter().map(|byte| format!("{byte:02x}")).collect())
}

/// Returns the SHA-256 of a token's secret, which is all that the store keeps of it.
pub(crate) fn hash(secret: &[u8]) -> SecretHash {
    SecretHash(ring::digest::digest(&ring::digest::SHA256, secret).as_ref().into())
}

/// Splits an auth token of the form `SECRET.NUMBER` into its secret and its session number.
fn parse_token(token: &[u8]) -> Option<(&[u8], i64)> {
    let dot = token.iter().rposition(|byte| *byte == b'.')?;
    let number = std::str::from_utf8(&token[dot + 1..]).ok()?.parse().ok()?;
    Some((&token[..dot], number))
}

impl SessionRenewals {
    /// Returns the caller that `token` identifies in the local state, and renews its session if
    /// that is due.
    pub(crate) fn caller<R: Replica>(&self, replica: &Arc<R>, token: &[u8]) -> Caller {
        let caller = parse_token(token).and_then(|(secret, number)| {
            let hash = hash(secret);
            let caller = replica.read(|store| store.users().caller(number, &hash.0))?;
            if self.start_renewal(number) {
                let replica = Arc::clone(replica);
                tokio::spawn(async move { replica.lease(Expirable::Session(number), true).await });
            }
            Some(caller)
        });
        caller.unwrap_or(Caller::InvalidToken)
    }

    /// Returns whether the auth session `number` is due for renewal, and if so records it as
    /// renewed now.
    pub(crate) fn start_renewal(&self, number: i64) -> bool {
        let mut renewed = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if renewed.get(&number).is_some_and(|at| at.elapsed() < RENEW_INTERVAL) {
            return false;
        }
        if renewed.insert(number, Instant::now()).is_none() {
            // Forget the sessions that have been idle long enough to expire.
            let ttl = Duration::from_secs(SESSION_TTL.unsigned_abs());
            renewed.retain(|_, at| at.elapsed() < ttl);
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
            assert_eq!(parse_token(token), expected, "{token:?}");
        }
    }

    /// An auth session is renewed at most once per renewal interval.
    #[test]
    fn session_renewals_are_rate_limited() {
        let sessions = SessionRenewals::default();
        assert_eq!(
            [1, 1, 2, 1].map(|number| sessions.start_renewal(number)),
            [true, false, true, false]
        );
    }
}
