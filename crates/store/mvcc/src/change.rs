//! A single change of a key (a put or a tombstone) and its binary encoding.

use crate::codec::{ByteReader, CorruptData, put_bytes, put_signed, put_varint};
use crate::request::KeyValue;

/// The bytes that each put or tombstone adds to the store's accounted size, on top of its key and
/// value.
pub(crate) const CHANGE_OVERHEAD_BYTES: u64 = 64;
/// The maximum combined size of the key and value of a change, in bytes. No request is this large.
const PAYLOAD_MAX: usize = 1 << 30;

/// The last revision, at which a store takes no more writes. At a million revisions a second,
/// reaching it takes 146,000 years.
pub const REVISION_MAX: u64 = 1 << 62;

/// The position of a change in the store's history: etcd's main revision and sub-revision.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Revision {
    /// The store revision of the request that made the change.
    pub main: i64,
    /// The sub-revision: the index of a key change among those of one request, from 0.
    pub sub: i64,
}

impl Revision {
    /// Returns the history position of the first key change of revision `main`, at sub-revision 0.
    pub(crate) const fn first(main: i64) -> Self {
        Self { main, sub: 0 }
    }

    /// Returns a history position after all key changes of revision `main`, with the largest
    /// sub-revision.
    pub(crate) const fn last(main: i64) -> Self {
        Self { main, sub: i64::MAX }
    }
}

/// A put of a key, or its tombstone.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct KeyChange<'a> {
    pub(crate) at: Revision,
    pub(crate) key: &'a [u8],
    /// The number of puts since the key was created; 0 for a tombstone. A tombstone's `created` and
    /// `lease` are also 0, and its `value` is empty.
    pub(crate) version: i64,
    pub(crate) created: i64,
    pub(crate) lease: i64,
    pub(crate) value: &'a [u8],
}

impl<'a> KeyChange<'a> {
    pub(crate) fn tombstone(at: Revision, key: &'a [u8]) -> Self {
        Self { at, key, version: 0, created: 0, lease: 0, value: &[] }
    }

    pub(crate) fn is_tombstone(&self) -> bool {
        self.version == 0
    }

    /// Returns whether the key, size, version and revisions are within the ranges that a store can
    /// produce.
    pub(crate) fn is_valid(&self) -> bool {
        let is_past = |number: i64| (1..=self.at.main).contains(&number);
        !self.key.is_empty()
            && self.key.len() + self.value.len() <= PAYLOAD_MAX
            && u32::try_from(self.at.sub).is_ok()
            && (self.is_tombstone() || is_past(self.version) && is_past(self.created))
    }

    /// Returns the bytes that this put or tombstone adds to the store's accounted size: key, value
    /// and a fixed overhead.
    pub(crate) fn bytes(&self) -> u64 {
        CHANGE_OVERHEAD_BYTES + (self.key.len() + self.value.len()) as u64
    }

    /// Returns a copy of the key-value pair written, or `None` for a tombstone.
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

    /// Appends the encoded change, without its revision, to `out`.
    pub(crate) fn write(&self, out: &mut Vec<u8>) {
        put_bytes(out, self.key);
        put_varint(out, self.version as u64);
        if !self.is_tombstone() {
            put_varint(out, self.created as u64);
            put_signed(out, self.lease);
            put_bytes(out, self.value);
        }
    }

    /// Decodes a put or tombstone whose revision, which is not part of the encoding, is `at`.
    pub(crate) fn read(from: &mut ByteReader<'a>, at: Revision) -> Result<Self, CorruptData> {
        let mut change = Self::tombstone(at, from.bytes()?);
        change.version = from.at_most(at.main as u64)?;
        if !change.is_tombstone() {
            change.created = from.at_most(at.main as u64)?;
            (change.lease, change.value) = (from.signed()?, from.bytes()?);
        }
        if change.is_valid() { Ok(change) } else { from.invalid() }
    }
}
