//! The interface to real digital signatures, used when signed messages are encoded and decoded.

use alloc::vec::Vec;

use crate::Process;

/// A signature scheme that turns the symbolic signatures of [`Signed`](crate::Signed) into
/// unforgeable bytes and verifies them.
pub trait SignatureScheme {
    /// Appends to `out` the last signature of the chain `signers` over `statement`. The encoding
    /// process either created that signature or received it earlier, so it is available.
    fn sign(&mut self, statement: &[u8], signers: &[Process], out: &mut Vec<u8>);

    /// Verifies that `bytes` starts with the last signature of the chain `signers` over
    /// `statement`. Returns the length of the signature if so.
    fn verify(&mut self, statement: &[u8], signers: &[Process], bytes: &[u8]) -> Option<usize>;
}
