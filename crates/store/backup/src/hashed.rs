//! The hash at the end of a file.

use sha2::{Digest, Sha256};

/// The size of the hash.
pub const HASH_BYTES: usize = 32;

/// The SHA-256 of bytes that come one part after the other.
#[derive(Clone, Default, Debug)]
pub struct Hashed(Sha256);

impl Hashed {
    /// Takes the next part.
    pub fn take(&mut self, part: &[u8]) {
        self.0.update(part);
    }

    /// The hash of all parts.
    pub fn end(self) -> [u8; HASH_BYTES] {
        self.0.finalize().into()
    }
}
