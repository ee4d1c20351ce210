//! Signatures as bytes.

use alloc::vec::Vec;

use crate::Process;

/// Whoever turns the signatures of [`Signed`](crate::Signed) into bytes that only their signer
/// can make, and back.
pub trait Notary {
    /// Writes the last signature of a chain under a statement. Whoever encodes it made it or got
    /// it from somebody, so that it is known.
    fn sign(&mut self, statement: &[u8], signers: &[Process], out: &mut Vec<u8>);

    /// True if these bytes begin with that signature: then how many of them it takes.
    fn verify(&mut self, statement: &[u8], signers: &[Process], bytes: &[u8]) -> Option<usize>;
}
