//! Enforces the size limit of a response.

use crate::error::Error;
use crate::index::KeyVersion;
use crate::value::Bytes;

/// The maximum size of a response in bytes, as in etcd. A larger one could exhaust the memory of
/// every member.
const RESPONSE_BYTES_MAX: u64 = if cfg!(test) { 1 << 20 } else { 2 << 30 };

/// Accumulates the size of a response in bytes, to enforce the limit on it.
#[derive(Default)]
pub(crate) struct ResponseSize(u64);

impl ResponseSize {
    /// Adds the sizes of `keys`, with or without their values. Fails if the limit is exceeded,
    /// before any value is read.
    pub(crate) fn add(
        &mut self,
        keys: &[(&Bytes, KeyVersion)],
        with_values: bool,
    ) -> Result<(), Error> {
        for (key, put) in keys {
            self.0 += put.accounted_bytes(key) - if with_values { 0 } else { put.bytes };
        }
        if self.0 > RESPONSE_BYTES_MAX { Err(Error::ResponseTooLarge) } else { Ok(()) }
    }
}
