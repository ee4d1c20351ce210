//! One change of a key, and its bytes.

use crate::request::KeyValue;
use crate::wire::{Damaged, Reader, put_bytes, put_number, put_signed};

/// The size that a change counts as besides its key and its value, in bytes.
pub(crate) const CHANGE_BYTES: u64 = 64;
/// The most bytes that key and value of a change have together. No request is as large.
const PAYLOAD_MAX: usize = 1 << 30;

/// The moment of a change, in revisions of the store.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Revision {
    /// The revision of the request.
    pub main: i64,
    /// Its number within the request, from 0.
    pub sub: i64,
}

impl Revision {
    /// The moment of the first change of a revision.
    pub(crate) const fn first(main: i64) -> Self {
        Self { main, sub: 0 }
    }

    /// A moment after all changes of a revision.
    pub(crate) const fn last(main: i64) -> Self {
        Self { main, sub: i64::MAX }
    }
}

/// A put of a key, or its tombstone.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Change<'a> {
    pub(crate) at: Revision,
    pub(crate) key: &'a [u8],
    /// The number of puts since the key was created; 0 for a tombstone, whose other fields are
    /// empty.
    pub(crate) version: i64,
    pub(crate) created: i64,
    pub(crate) lease: i64,
    pub(crate) value: &'a [u8],
}

impl<'a> Change<'a> {
    pub(crate) fn tombstone(at: Revision, key: &'a [u8]) -> Self {
        Self { at, key, version: 0, created: 0, lease: 0, value: &[] }
    }

    pub(crate) fn is_tombstone(&self) -> bool {
        self.version == 0
    }

    /// True if a store can have it.
    pub(crate) fn is_valid(&self) -> bool {
        let is_past = |number: i64| (1..=self.at.main).contains(&number);
        !self.key.is_empty()
            && self.key.len() + self.value.len() <= PAYLOAD_MAX
            && u32::try_from(self.at.sub).is_ok()
            && (self.is_tombstone() || is_past(self.version) && is_past(self.created))
    }

    /// The number of bytes that it counts as.
    pub(crate) fn bytes(&self) -> u64 {
        CHANGE_BYTES + (self.key.len() + self.value.len()) as u64
    }

    /// A copy of what it puts; `None` for a tombstone.
    pub(crate) fn key_value(&self) -> Option<KeyValue> {
        let Self { at, key, version, created, lease, value } = *self;
        (!self.is_tombstone()).then(|| KeyValue {
            key: key.into(),
            created,
            modified: at.main,
            version,
            value: value.into(),
            lease,
        })
    }

    /// Appends its bytes, without its revision.
    pub(crate) fn write(&self, out: &mut Vec<u8>) {
        put_bytes(out, self.key);
        put_number(out, self.version as u64);
        if !self.is_tombstone() {
            put_number(out, self.created as u64);
            put_signed(out, self.lease);
            put_bytes(out, self.value);
        }
    }

    /// Reads the change of a revision.
    pub(crate) fn read(from: &mut Reader<'a>, at: Revision) -> Result<Self, Damaged> {
        let mut change = Self::tombstone(at, from.bytes()?);
        change.version = from.at_most(at.main as u64)?;
        if !change.is_tombstone() {
            change.created = from.at_most(at.main as u64)?;
            (change.lease, change.value) = (from.signed()?, from.bytes()?);
        }
        if change.is_valid() { Ok(change) } else { from.wrong() }
    }
}
