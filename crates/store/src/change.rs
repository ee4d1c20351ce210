//! One change of a key, and its bytes.

use crate::request::KeyValue;
use crate::value::Bytes;
use crate::wire::{Damaged, Reader, number_bytes, put_bytes, put_number, put_signed, zigzag};

/// The size that a change counts as besides its key and its value, in bytes.
pub(crate) const CHANGE_BYTES: u64 = 64;

/// The moment of a change, in revisions of the store.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Revision {
    /// The revision of the request.
    pub main: i64,
    /// Its number within the request, from 0.
    pub sub: i64,
}

/// A change of a key.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Change {
    pub(crate) key: Bytes,
    /// The value then; `None` if it is removed.
    pub(crate) value: Option<KeyValue>,
}

impl Change {
    /// The number of bytes that it counts as.
    pub(crate) fn bytes(&self) -> u64 {
        let value = self.value.as_ref().map_or(0, |there| there.value.len());
        CHANGE_BYTES + (self.key.len() + value) as u64
    }

    /// The number of bytes that [`Change::write`] appends.
    pub(crate) fn written_bytes(&self) -> usize {
        let bytes = |bytes: &[u8]| number_bytes(bytes.len() as u64) + bytes.len();
        let value = self.value.as_ref().map_or(1, |there| {
            let numbers = number_bytes(there.version as u64) + number_bytes(there.created as u64);
            numbers + number_bytes(zigzag(there.lease)) + bytes(&there.value)
        });
        bytes(&self.key) + value
    }

    /// Appends its bytes, without its revision. A removed key has the version 0.
    pub(crate) fn write(&self, out: &mut Vec<u8>) {
        put_bytes(out, &self.key);
        let Some(there) = &self.value else { return out.push(0) };
        put_number(out, there.version as u64);
        put_number(out, there.created as u64);
        put_signed(out, there.lease);
        put_bytes(out, &there.value);
    }

    /// Reads a change of the revision `main`.
    pub(crate) fn read(from: &mut Reader<'_>, main: i64) -> Result<Self, Damaged> {
        let key: Bytes = from.bytes()?.into();
        if key.is_empty() {
            return from.wrong();
        }
        let version = from.at_most(main as u64)?;
        if version == 0 {
            return Ok(Self { key, value: None });
        }
        let created = from.at_most(main as u64)?;
        if created == 0 {
            return from.wrong();
        }
        let (lease, value) = (from.signed()?, from.bytes()?.into());
        let there = KeyValue { key: key.clone(), created, modified: main, version, value, lease };
        Ok(Self { key, value: Some(there) })
    }
}
