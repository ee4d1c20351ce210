//! Passwords, which take long to hash: that is what makes them hard to guess.
//!
//! It is done by threads that serve nobody else, for a few at a time.

use std::sync::Arc;
use std::thread::available_parallelism;

use base64::prelude::{BASE64_STANDARD, Engine};
use bcrypt::HashParts;
use quorate_mvcc::Secret;
use tokio::sync::Semaphore;
use tonic::Status;

use crate::refused;
use crate::replica::Unavailable;

/// The cost of a hash, as in etcd: some 50 to 100 ms.
const COST: u32 = 10;
/// The highest cost of a hash that a client gives: each step doubles the time of a login.
const COST_MAX: u32 = 14;

/// The number of passwords that may wait for their turn.
const WAITING: usize = 256;

/// The hash that is compared where there is no user, so that it takes as long. Nobody knows a
/// password for it.
const NOBODYS: &str = "$2b$10$N9qo8uLOickgx2ZMRZoMyeIjZAgcfl7p92ldGxad68LJZdL17lhWa";

/// Hashes passwords, not too many at once.
#[derive(Debug)]
pub(crate) struct Passwords {
    waiting: Semaphore,
    hashing: Arc<Semaphore>,
}

impl Default for Passwords {
    fn default() -> Self {
        let cores = available_parallelism().map_or(1, |cores| cores.get());
        let hashing = Arc::new(Semaphore::new(cores.div_ceil(2)));
        Self { waiting: Semaphore::new(WAITING), hashing }
    }
}

impl Passwords {
    async fn in_turn<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, Status> {
        let too_many = || refused::unavailable(Unavailable::TooManyRequests);
        let _waits = self.waiting.try_acquire().map_err(|_| too_many())?;
        let turn = Arc::clone(&self.hashing).acquire_owned().await.map_err(|_| too_many())?;
        // The thread holds the permit, since it goes on when the request is cancelled.
        let done = tokio::task::spawn_blocking(move || {
            let _turn = turn;
            work()
        });
        let done = done.await;
        done.map_err(|_| Status::internal("a password cannot be hashed: try again"))
    }

    /// The hash of a password. Only its first 72 bytes count.
    ///
    /// # Errors
    /// If too many wait.
    pub(crate) async fn hash(&self, password: String) -> Result<Secret, Status> {
        let hash = self.in_turn(move || bcrypt::hash(password, COST)).await?;
        // What fails is drawing random numbers.
        let hash = hash.map_err(|error| Status::internal(error.to_string()))?;
        Ok(Secret(hash.into()))
    }

    /// The hash of a password; without a password, the hash that a client gives in base64.
    ///
    /// # Errors
    /// If too many wait, or what is given is no hash of bcrypt or costs too much.
    pub(crate) async fn hash_or_take(
        &self,
        password: String,
        given: &str,
    ) -> Result<Secret, Status> {
        if !password.is_empty() || given.is_empty() {
            return self.hash(password).await;
        }
        let hash = BASE64_STANDARD.decode(given).unwrap_or_default();
        let parts = str::from_utf8(&hash).ok().and_then(|text| text.parse::<HashParts>().ok());
        if parts.is_none_or(|parts| parts.get_cost() > COST_MAX) {
            return Err(Status::invalid_argument(format!(
                "hashedPassword must be a hash of bcrypt in base64, of cost {COST_MAX} at most"
            )));
        }
        Ok(Secret(hash))
    }

    /// True if a password has this hash. It takes as long if there is none.
    ///
    /// # Errors
    /// If too many wait.
    pub(crate) async fn fits(
        &self,
        password: String,
        hash: Option<Secret>,
    ) -> Result<bool, Status> {
        self.in_turn(move || {
            let text = hash.as_ref().and_then(|hash| std::str::from_utf8(&hash.0).ok());
            let fits = bcrypt::verify(password, text.unwrap_or(NOBODYS)).unwrap_or(false);
            fits && text.is_some()
        })
        .await
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_cancelled_request_keeps_its_turn_until_the_work_ends() {
        let passwords = Passwords::default();
        let free = passwords.hashing.available_permits();
        let (began, has_begun) = tokio::sync::oneshot::channel();
        let (end, ends) = std::sync::mpsc::channel::<()>();
        tokio::select! {
            _ = passwords.in_turn(move || (began.send(()), ends.recv())) => panic!("it waits"),
            _ = has_begun => {}
        }
        assert_eq!(passwords.hashing.available_permits(), free - 1);
        drop(end);
        assert!(passwords.hashing.acquire_many(free as u32).await.is_ok());
    }

    #[tokio::test]
    async fn a_password_fits_its_own_hash_alone() {
        let passwords = Passwords::default();
        assert!(bcrypt::verify("", NOBODYS).is_ok(), "it has to take as long as any other");
        let hash = passwords.hash("secret".into()).await.expect("nobody waits");
        assert_eq!(format!("{hash:?}"), "Secret");
        for (password, hash, fits) in [
            ("secret", Some(hash.clone()), true),
            ("Secret", Some(hash.clone()), false),
            ("", Some(hash), false),
            ("secret", None, false),
            ("secret", Some(Secret::default()), false),
        ] {
            assert_eq!(passwords.fits(password.into(), hash).await.ok(), Some(fits), "{password}");
        }
    }
}
