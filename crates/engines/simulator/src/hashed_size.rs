//! Measures data of an unknown type by the bytes that it gives to a hasher.

use std::hash::{Hash, Hasher};

/// Returns the number of bytes that hashing `data` reads, which estimates its size. A length counts
/// as eight bytes on every platform.
pub fn hashed_bytes(data: impl Hash) -> u64 {
    let mut counter = ByteCounter(0);
    data.hash(&mut counter);
    counter.finish()
}

struct ByteCounter(u64);

impl Hasher for ByteCounter {
    fn write(&mut self, bytes: &[u8]) {
        self.0 += bytes.len() as u64;
    }

    fn write_usize(&mut self, number: usize) {
        self.write_u64(number as u64);
    }

    fn finish(&self) -> u64 {
        self.0
    }
}
