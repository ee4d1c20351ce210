//! Hashes and signatures: real ones on a machine, and implied ones in a search.

use alloc::sync::Arc;
use core::fmt::Debug;
use core::hash::Hasher;

use quorate_kernel::{Coded, Process, encoded};
use quorate_problems::Payload;

use super::data::{Batch, Hash, Signature, Vote};

/// What a signature covers.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Statement {
    /// The signer casts this vote.
    Vote(Vote),
    /// The signer submits the batch with this hash.
    Batch(Hash),
    /// The signer has the snapshot with this hash.
    Snapshot(Hash),
}

/// The secret key of one process, and the public keys of all.
pub trait Keyring: Debug + Send + Sync {
    /// Returns a collision-resistant hash of `bytes`.
    fn hash(&self, bytes: &[u8]) -> Hash;

    /// Signs a statement as this process. The same statement must get the same signature.
    fn sign(&self, statement: Statement) -> Signature;

    /// Returns true if `signer` has signed the statement, for this group.
    fn verify(&self, signer: Process, statement: Statement, signature: &Signature) -> bool;
}

/// The keyring of a process, or none in a search. There every signature counts as valid, and a
/// traitor is limited to the lies that it could sign.
#[derive(Clone, Default, Debug)]
pub struct Cryptography(pub Option<Arc<dyn Keyring>>);

impl PartialEq for Cryptography {
    fn eq(&self, other: &Self) -> bool {
        let address = |one: &Self| one.0.as_ref().map(|keys| Arc::as_ptr(keys).cast::<()>());
        address(self) == address(other)
    }
}

impl Eq for Cryptography {}

impl core::hash::Hash for Cryptography {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.0.is_some().hash(state);
    }
}

impl Cryptography {
    /// Returns the hash of a value's encoding. Without a keyring it is FNV-1a of 128 bits, since
    /// nobody in a search looks for collisions.
    pub fn hash(&self, value: &impl Coded) -> Hash {
        let bytes = encoded(value);
        if let Some(keys) = &self.0 {
            return keys.hash(&bytes);
        }
        let sum =
            bytes.iter().fold(0x6c62_272e_07bb_0142_62b8_2175_6295_c58d, |sum: u128, byte| {
                (sum ^ u128::from(*byte)).wrapping_mul(1 << 88 | 0x13b)
            });
        let (high, low) = ((sum >> 64) as u64, sum as u64);
        Hash([(high ^ low).wrapping_mul(0x9e37_79b9_7f4a_7c15), low, 0, 0])
    }

    /// Signs a vote as this process.
    pub fn sign(&self, vote: Vote) -> Option<Signature> {
        self.0.as_ref().map(|keys| keys.sign(Statement::Vote(vote)))
    }

    /// Returns `batch` under the signature of this process.
    pub fn sign_batch<C: Payload>(&self, batch: Batch<C>) -> Batch<C> {
        Batch { signature: self.0.as_ref().map(|keys| keys.sign(self.of_batch(&batch))), ..batch }
    }

    pub(super) fn verify(&self, signer: Process, vote: Vote, signature: Option<Signature>) -> bool {
        let is_valid = |keys: &Arc<dyn Keyring>| {
            signature.is_some_and(|it| keys.verify(signer, Statement::Vote(vote), &it))
        };
        self.0.as_ref().is_none_or(is_valid)
    }

    pub(super) fn verify_batch<C: Payload>(&self, batch: &Batch<C>) -> bool {
        let is_valid = |keys: &Arc<dyn Keyring>| {
            batch.signature.is_some_and(|it| keys.verify(batch.origin, self.of_batch(batch), &it))
        };
        self.0.as_ref().is_none_or(is_valid)
    }

    fn of_batch<C: Payload>(&self, batch: &Batch<C>) -> Statement {
        Statement::Batch(self.hash(&Batch { signature: None, ..batch.clone() }))
    }
}
