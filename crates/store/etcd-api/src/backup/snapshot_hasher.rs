//! The SHA-256 that ends a snapshot file.

use sha2::{Digest, Sha256};

/// The size in bytes of the SHA-256 hash that ends an etcd snapshot file.
pub const HASH_BYTES: usize = 32;

/// Computes the SHA-256 of a snapshot incrementally.
#[derive(Clone, Default, Debug)]
pub struct SnapshotHasher(Sha256);

impl SnapshotHasher {
    /// Feeds the next chunk of the snapshot file into the hash.
    pub fn update(&mut self, chunk: &[u8]) {
        self.0.update(chunk);
    }

    /// Returns the SHA-256 of all snapshot chunks added so far.
    pub fn finish(self) -> [u8; HASH_BYTES] {
        self.0.finalize().into()
    }
}
