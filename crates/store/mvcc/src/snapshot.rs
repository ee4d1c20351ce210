//! The snapshot format: the whole store, including its retained revision history, as bytes.

use crate::auth::AuthStore;
use crate::change::{KeyChange, Revision};
use crate::codec::{ByteReader, Codec, CorruptData, put_varint};
use crate::lease::TTL_MAX;
use crate::members::Members;
use crate::request::Quota;
use crate::store::Store;

/// The magic bytes that start a snapshot; the last one is the format version.
pub(crate) const MAGIC: [u8; 8] = *b"quostor\x05";

/// The size in bytes of the magic and length fields that start a snapshot.
pub(crate) const PREFIX_BYTES: usize = 8 + 8;
/// The size in bytes of the CRC-32C that ends a snapshot.
pub(crate) const CHECKSUM_BYTES: usize = 4;

/// An upper bound on revisions that keeps counters from overflowing. At one revision per
/// nanosecond, reaching it takes 146 years.
pub(crate) const REVISION_MAX: u64 = 1 << 62;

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
        Self::default().load_sharing_archive(bytes)
    }

    /// Deserialises a snapshot into a new store that spills old values to the same storage
    /// (archive) as this one.
    ///
    /// # Errors
    /// Fails unless `bytes` is exactly one valid snapshot, as [`Store::load`] does.
    pub fn load_sharing_archive(&self, bytes: &[u8]) -> Result<Self, CorruptData> {
        verify_length_and_checksum(bytes)?;
        let mut snapshot_decoder = self.snapshot_decoder();
        snapshot_decoder.push(bytes)?;
        snapshot_decoder.finish()
    }

    /// Returns an incremental snapshot decoder whose store spills old values to the same storage
    /// (archive) as this one.
    pub fn snapshot_decoder(&self) -> SnapshotDecoder {
        let (head, pending, consumed, checksum) = Default::default();
        SnapshotDecoder {
            store: self.emptied(),
            head,
            last: Revision::first(0),
            pending,
            consumed,
            checksum,
        }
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

    /// Encodes the lessor's term and the leases.
    fn write_leases(&self, out: &mut Vec<u8>) {
        put_varint(out, self.lessor_term);
        put_varint(out, self.leases.summary().count);
        for (id, lease) in self.leases.iter() {
            put_varint(out, *id as u64);
            put_varint(out, lease.ttl as u64);
        }
    }

    fn read_leases(&mut self, from: &mut ByteReader<'_>) -> Result<(), CorruptData> {
        self.lessor_term = from.number()?;
        for _ in 0..from.length()? {
            let last = self.leases.last().map_or(0, |(id, _)| *id);
            let (id, ttl) = (from.at_most(i64::MAX as u64)?, from.at_most(TTL_MAX as u64)?);
            if id <= last || self.grant(id, ttl).is_err() {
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
    /// The number of the snapshot's key changes that are still to be decoded.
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
        let Self { mut store, head, pending, consumed, checksum, .. } = self;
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
