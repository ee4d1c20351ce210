//! Hashes and verifies passwords with bcrypt, which is deliberately slow.
//!
//! The work runs on blocking threads with limited concurrency, so that it does not delay other
//! requests.

use std::sync::Arc;
use std::thread::available_parallelism;

use base64::prelude::{BASE64_STANDARD, Engine};
use bcrypt::HashParts;
use quorate_mvcc::SecretHash;
use tokio::sync::Semaphore;
use tonic::Status;

use crate::grpc_errors;
use crate::replica::Unavailable;

/// The bcrypt cost, as in etcd. One hash takes about 50 to 100 ms.
const COST: u32 = 10;
/// The highest bcrypt cost accepted in a client-supplied hash. Each increment doubles the time of a
/// login.
const COST_MAX: u32 = 14;

/// The maximum number of password operations that are queued or running.
const QUEUE_MAX: usize = 256;

/// The hash verified for an unknown user, so that timing does not reveal whether a user exists. A
/// match with it is never accepted.
const DUMMY_HASH: &str = "$2b$10$N9qo8uLOickgx2ZMRZoMyeIjZAgcfl7p92ldGxad68LJZdL17lhWa";

/// Runs bcrypt with bounded concurrency and a bounded queue.
#[derive(Debug)]
pub(crate) struct PasswordHasher {
    waiting: Semaphore,
    hashing: Arc<Semaphore>,
}

impl Default for PasswordHasher {
    fn default() -> Self {
        let cores = available_parallelism().map_or(1, |cores| cores.get());
        let hashing = Arc::new(Semaphore::new(cores.div_ceil(2)));
        Self { waiting: Semaphore::new(QUEUE_MAX), hashing }
    }
}

impl PasswordHasher {
    async fn run_limited<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, Status> {
        let too_many = || grpc_errors::unavailable(Unavailable::TooManyRequests);
        let _queued = self.waiting.try_acquire().map_err(|_| too_many())?;
        let permit = Arc::clone(&self.hashing).acquire_owned().await.map_err(|_| too_many())?;
        // The thread holds the permit, since it goes on when the request is cancelled.
        let done = tokio::task::spawn_blocking(move || {
            let _permit = permit;
            work()
        });
        let done = done.await;
        done.map_err(|_| Status::internal("a password cannot be hashed: try again"))
    }

    /// Hashes a password. bcrypt uses only its first 72 bytes.
    ///
    /// # Errors
    /// Fails if the queue is full.
    pub(crate) async fn hash(&self, password: String) -> Result<SecretHash, Status> {
        let hash = self.run_limited(move || bcrypt::hash(password, COST)).await?;
        // Only the generation of the random salt can fail.
        let hash = hash.map_err(|error| Status::internal(error.to_string()))?;
        Ok(SecretHash(hash.into()))
    }

    /// Hashes `password`. If it is empty and `client_hash` is not, accepts the base64-encoded
    /// `client_hash` instead.
    ///
    /// # Errors
    /// Fails if the queue is full, or `client_hash` is not a bcrypt hash or its cost is too high.
    pub(crate) async fn hash_or_accept(
        &self,
        password: String,
        client_hash: &str,
    ) -> Result<SecretHash, Status> {
        if !password.is_empty() || client_hash.is_empty() {
            return self.hash(password).await;
        }
        let hash = BASE64_STANDARD.decode(client_hash).unwrap_or_default();
        let parts = str::from_utf8(&hash).ok().and_then(|text| text.parse::<HashParts>().ok());
        if parts.is_none_or(|parts| parts.get_cost() > COST_MAX) {
            return Err(Status::invalid_argument(format!(
                "hashedPassword must be a hash of bcrypt in base64, of cost {COST_MAX} at most"
            )));
        }
        Ok(SecretHash(hash))
    }

    /// Returns whether `password` matches `hash`. It takes equally long if there is no hash.
    ///
    /// # Errors
    /// Fails if the queue is full.
    pub(crate) async fn verify(
        &self,
        password: String,
        hash: Option<SecretHash>,
    ) -> Result<bool, Status> {
        self.run_limited(move || {
            let text = hash.as_ref().and_then(|hash| std::str::from_utf8(&hash.0).ok());
            let is_match = bcrypt::verify(password, text.unwrap_or(DUMMY_HASH)).unwrap_or(false);
            is_match && text.is_some()
        })
        .await
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn cancelled_request_holds_its_permit_until_hashing_ends() {
        let passwords = PasswordHasher::default();
        let free = passwords.hashing.available_permits();
        let (began, has_begun) = tokio::sync::oneshot::channel();
        let (end, ends) = std::sync::mpsc::channel::<()>();
        tokio::select! {
            _ = passwords.run_limited(move || (began.send(()), ends.recv())) => panic!("it waits"),
            _ = has_begun => {}
        }
        assert_eq!(passwords.hashing.available_permits(), free - 1);
        drop(end);
        assert!(passwords.hashing.acquire_many(free as u32).await.is_ok());
    }

    #[tokio::test]
    async fn password_matches_only_its_own_hash() {
        let passwords = PasswordHasher::default();
        assert!(bcrypt::verify("", DUMMY_HASH).is_ok(), "it has to take as long as any other");
        let hash = passwords.hash("secret".into()).await.expect("nobody waits");
        assert_eq!(format!("{hash:?}"), "Secret");
        for (password, hash, is_match) in [
            ("secret", Some(hash.clone()), true),
            ("Secret", Some(hash.clone()), false),
            ("", Some(hash), false),
            ("secret", None, false),
            ("secret", Some(SecretHash::default()), false),
        ] {
            assert_eq!(
                passwords.verify(password.into(), hash).await.ok(),
                Some(is_match),
                "{password}"
            );
        }
    }
}
