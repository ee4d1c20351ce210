//! The bound on the size of an answer.

use crate::error::Error;
use crate::index::Version;
use crate::value::Bytes;

/// The most bytes of an answer, as in etcd. A larger one could exhaust the memory of each member.
const ANSWER_MAX: u64 = if cfg!(test) { 1 << 20 } else { 2 << 30 };

/// The size of an answer so far, in bytes.
#[derive(Default)]
pub(crate) struct AnswerSize(u64);

impl AnswerSize {
    /// Adds keys, with their values or without. It fails before any of these is read.
    pub(crate) fn add(
        &mut self,
        keys: &[(&Bytes, Version)],
        with_values: bool,
    ) -> Result<(), Error> {
        for (key, put) in keys {
            self.0 += put.counted(key) - if with_values { 0 } else { put.bytes };
        }
        if self.0 > ANSWER_MAX { Err(Error::AnswerTooLarge) } else { Ok(()) }
    }
}
