//! The snapshot format: the whole store, including its retained revision history, as bytes.
//!
//! A checkpoint is a snapshot for the local disk. In place of the changes that are in the file of
//! values, it has references to them.

use std::sync::Arc;

use crate::auth::AuthStore;
use crate::change::{KeyChange, REVISION_MAX, Revision};
use crate::change_log::SegmentReference;
use crate::codec::{ByteReader, Codec, CorruptData, put_signed, put_varint};
use crate::lease::TTL_MAX;
use crate::members::Members;
use crate::request::Quota;
use crate::store::Store;
use crate::value_file::ExtentAllocator;

/// The magic bytes that start a snapshot; the last one is the format version.
pub(crate) const MAGIC: [u8; 8] = *b"quostor\x06";

/// The bytes that start a reference. No change starts so, because revisions rise.
pub(crate) const REFERENCE: [u8; 2] = [0, 0];

/// The size in bytes of the magic and length fields that start a snapshot.
pub(crate) const PREFIX_BYTES: usize = 8 + 8;
/// The size in bytes of the CRC-32C that ends a snapshot.
pub(crate) const CHECKSUM_BYTES: usize = 4;

impl Store {
    /// Serialises the whole store: the format version, the length, all retained changes, the
    /// remaining state and a CRC-32C. A store loaded from the result behaves identically, and equal
    /// stores give equal bytes.
    pub fn save(&self) -> Vec<u8> {
        let mut out = Vec::new();
        self.save_to(&mut out);
        out
    }

    /// Appends the snapshot that `save` returns to `out`.
    pub fn save_to(&self, out: &mut Vec<u8>) {
        self.snapshot_encoder().write_all(out);
    }

    /// Encodes the sections that follow the key changes: leases and administrative state.
    pub(crate) fn encode_tail(&self) -> Vec<u8> {
        let mut out = Vec::new();
        self.write_leases(&mut out);
        self.write_admin_state(&mut out);
        out
    }

    /// Deserialises a snapshot. Allocation is linear in the length of `bytes`.
    ///
    /// # Errors
    /// Fails unless `bytes` is exactly one valid snapshot.
    pub fn load(bytes: &[u8]) -> Result<Self, CorruptData> {
        verify_length_and_checksum(bytes)?;
        let mut decoder = Self::default().snapshot_decoder();
        decoder.push(bytes)?;
        decoder.finish()
    }

    /// Returns an incremental snapshot decoder whose store shares the file of values with this one.
    pub fn snapshot_decoder(&self) -> SnapshotDecoder {
        let (head, pending, consumed, checksum) = Default::default();
        SnapshotDecoder {
            store: self.emptied(),
            file: None,
            head,
            last: Revision::first(0),
            pending,
            consumed,
            checksum,
        }
    }

    /// Returns a decoder of the last durable checkpoint of this store's file of values, to which
    /// nothing may have been written since it was opened. The decoder reads and verifies all
    /// values.
    pub fn checkpoint_decoder(&self) -> SnapshotDecoder {
        let mut decoder = self.snapshot_decoder();
        decoder.file = decoder.store.changes.file.take();
        decoder
    }

    /// Decodes the sections that follow the key changes.
    fn read_tail(&mut self, from: &mut ByteReader<'_>) -> Result<(), CorruptData> {
        self.read_leases(from)?;
        self.read_admin_state(from)?;
        from.end()
    }

    fn write_admin_state(&self, out: &mut Vec<u8>) {
        put_varint(out, self.quota.bytes);
        put_varint(out, self.quota.member);
        put_varint(out, self.alarms.len() as u64);
        self.alarms.iter().for_each(|member| put_varint(out, *member));
        self.members.write(out);
        self.users.write(out);
    }

    fn read_admin_state(&mut self, from: &mut ByteReader<'_>) -> Result<(), CorruptData> {
        self.quota = Quota { bytes: from.number()?, member: from.number()? };
        for _ in 0..from.length()? {
            let member = from.number()?;
            if self.alarms.last().is_some_and(|last| *last >= member) {
                return from.invalid();
            }
            self.alarms.insert(member);
        }
        self.members = Members::read(from)?;
        self.users = AuthStore::read(from, 0)?.into();
        Ok(())
    }

    fn write_leases(&self, out: &mut Vec<u8>) {
        put_varint(out, self.leases.summary().count);
        for (id, lease) in self.leases.iter() {
            put_signed(out, *id);
            put_varint(out, lease.ttl as u64);
        }
    }

    fn read_leases(&mut self, from: &mut ByteReader<'_>) -> Result<(), CorruptData> {
        for _ in 0..from.length()? {
            let last = self.leases.last().map(|(id, _)| *id);
            let (id, ttl) = (from.signed()?, from.at_most(TTL_MAX as u64)?);
            if Some(id) <= last || self.grant(id, ttl).is_err() {
                return from.invalid();
            }
        }
        self.attach_all();
        Ok(())
    }
}

/// Decodes a snapshot of the store from chunks of any size, spilling values out of memory as they
/// arrive.
#[derive(Debug)]
pub struct SnapshotDecoder {
    store: Store,
    /// The file of a checkpoint. The store gets it at the end, when it is known what is free.
    file: Option<Arc<ExtentAllocator>>,
    head: Option<SnapshotHeader>,
    /// The revision of the last key change decoded from the snapshot.
    last: Revision,
    /// The snapshot bytes received but not yet decoded; `consumed` and `checksum` cover those
    /// before them.
    pending: Vec<u8>,
    consumed: u64,
    checksum: u32,
}

/// The fields of a snapshot that precede its changes.
#[derive(Clone, Copy, Debug)]
struct SnapshotHeader {
    length: u64,
    compacted: i64,
    /// The number of the snapshot's changes and references that are still to be decoded.
    changes: u64,
}

impl SnapshotDecoder {
    /// Decodes the next chunk of the snapshot.
    ///
    /// # Errors
    /// Fails if the chunk is not a valid continuation. The decoder must then be discarded.
    pub fn push(&mut self, chunk: &[u8]) -> Result<(), CorruptData> {
        let mut pending = std::mem::take(&mut self.pending);
        if !pending.is_empty() {
            pending.extend(chunk);
        }
        let bytes = if pending.is_empty() { chunk } else { &pending };
        let mut consumed = 0;
        while self.head.is_none_or(|head| head.changes > 0) {
            match self.read_next(&bytes[consumed..]) {
                Ok(more) => consumed += more,
                Err(CorruptData::Truncated) => break,
                Err(error) => return Err(error.offset_by(self.consumed as usize + consumed)),
            }
        }
        self.checksum = crc32c::crc32c_append(self.checksum, &bytes[..consumed]);
        self.consumed += consumed as u64;
        self.pending =
            if consumed == 0 && !pending.is_empty() { pending } else { bytes[consumed..].into() };
        Ok(())
    }

    /// Decodes the snapshot's header or its next key change, and returns the number of bytes
    /// consumed.
    fn read_next(&mut self, bytes: &[u8]) -> Result<usize, CorruptData> {
        let Some(head) = &mut self.head else {
            let (length, rest) = read_prefix(bytes)?;
            let mut from = ByteReader::new(rest);
            self.store.revision = from.at_most(REVISION_MAX)?;
            let compacted = from.at_most(self.store.revision as u64 + 1)? - 1;
            self.head = Some(SnapshotHeader { length, compacted, changes: from.number()? });
            return Ok(PREFIX_BYTES + from.position());
        };
        if let Some((file, rest)) = self.file.as_ref().zip(bytes.strip_prefix(&REFERENCE)) {
            let (mut from, Store { changes, index, revision, .. }) =
                (ByteReader::new(rest), &mut self.store);
            let reference = SegmentReference::read(&mut from, self.last, *revision)?;
            let loaded = changes.load(&reference, file, |change| {
                let (_, key, before) = index.add(change.key, |_| change);
                before.map_or(0, |before| before.accounted_bytes(&key))
            });
            loaded.ok_or(CorruptData::ValueFile)?;
            self.last = reference.slots.last().map_or(self.last, |(at, _)| *at);
            head.changes -= 1;
            return Ok(REFERENCE.len() + from.position());
        }
        let mut from = ByteReader::new(bytes);
        let main = self.last.main + from.at_most((self.store.revision - self.last.main) as u64)?;
        let at = Revision { main, sub: from.at_most(REVISION_MAX)? };
        // A sub-revision may be 0, but a main revision never is.
        if at <= self.last || main == 0 {
            return from.invalid();
        }
        let change = KeyChange::read(&mut from, at)?;
        self.store.record(change.key, |_| change);
        (self.last, head.changes) = (at, head.changes - 1);
        Ok(from.position())
    }

    /// Returns the decoded store, after the last chunk has been pushed.
    ///
    /// # Errors
    /// Fails unless the chunks formed exactly one valid snapshot.
    pub fn finish(self) -> Result<Store, CorruptData> {
        let Self { mut store, file, head, pending, consumed, checksum, .. } = self;

        let head = head.filter(|head| head.changes == 0).ok_or(CorruptData::Truncated)?;
        let (rest, saved) =
            pending.split_last_chunk::<CHECKSUM_BYTES>().ok_or(CorruptData::Truncated)?;
        if consumed + rest.len() as u64 - PREFIX_BYTES as u64 != head.length {
            return Err(CorruptData::Truncated);
        }
        if crc32c::crc32c_append(checksum, rest) != u32::from_le_bytes(*saved) {
            return Err(CorruptData::Checksum);
        }
        store.changes.compact(head.compacted);
        match file {
            Some(file) => store.changes.file = Some(file),
            // Only the file of a checkpoint can have what was compacted.
            None if store.has_garbage() => return Err(CorruptData::Byte(PREFIX_BYTES)),
            None => {}
        }
        let read = store.read_tail(&mut ByteReader::new(rest));
        read.map(|()| store).map_err(|error| error.offset_by(consumed as usize))
    }
}

/// Parses the magic and length fields that start a snapshot. Returns the length and the remaining
/// bytes.
fn read_prefix(bytes: &[u8]) -> Result<(u64, &[u8]), CorruptData> {
    let (magic, rest) = bytes.split_first_chunk().ok_or(CorruptData::Truncated)?;
    if *magic != MAGIC {
        return Err(CorruptData::Version);
    }
    let (length, rest) = rest.split_first_chunk().ok_or(CorruptData::Truncated)?;
    Ok((u64::from_le_bytes(*length), rest))
}

/// Verifies the length and checksum of a complete snapshot.
fn verify_length_and_checksum(bytes: &[u8]) -> Result<(), CorruptData> {
    let (length, rest) = read_prefix(bytes)?;
    let (inner, checksum) =
        rest.split_last_chunk::<CHECKSUM_BYTES>().ok_or(CorruptData::Truncated)?;
    if length > inner.len() as u64 {
        return Err(CorruptData::Truncated);
    }
    if length < inner.len() as u64 {
        return Err(CorruptData::Byte(bytes.len() - 1));
    }
    let checked = &bytes[..bytes.len() - CHECKSUM_BYTES];
    if crc32c::crc32c(checked) != u32::from_le_bytes(*checksum) {
        return Err(CorruptData::Checksum);
    }
    Ok(())
}
