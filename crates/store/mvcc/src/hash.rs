//! Hashes of the store's contents, for detecting divergence between replicas.

use std::collections::BTreeSet;
use std::ops::ControlFlow;

use crate::change::{KeyChange, Revision};
use crate::change_log::FNV_PRIME;
use crate::codec;
use crate::error::Error;
use crate::request::KeyRange;
use crate::store::Store;

impl Store {
    /// Returns the hash of all retained changes up to `revision`, equal to the `HashKV` of etcd
    /// 3.4.23 after the same requests. Revision 0 means the current one; a negative revision covers
    /// no changes.
    ///
    /// The hash is the CRC-32C of the bucket name `key` followed by each change's revision and
    /// protobuf key-value pair. As in etcd, a key deleted exactly at the compaction revision is
    /// left out.
    ///
    /// # Errors
    /// Fails if `revision` is in the future, or is positive and at or below the compaction
    /// revision.
    pub fn hash(&self, revision: i64) -> Result<u32, Error> {
        let compacted = self.changes.compacted;
        if revision > 0 && revision <= compacted {
            return Err(Error::Compacted);
        }
        if revision > self.revision {
            return Err(Error::FutureRevision);
        }
        let until = if revision == 0 { self.revision } else { revision };
        let (changes, mut recreated) = (self.without_garbage().changes, BTreeSet::new());
        changes.scan(Revision::first(until.max(0)), |change| {
            if change.at.main > until {
                return ControlFlow::Break(());
            }
            if change.is_tombstone() && self.index.get(change.key, until).is_some() {
                recreated.insert(change.key.to_vec());
            }
            ControlFlow::Continue(())
        });
        // If etcd finds no key to keep, it hashes all that it has. It overlooks a key that was
        // deleted and put again within the revision that is asked for.
        let has_keys = self.index.size(&KeyRange::all(), until).0 as usize > recreated.len();
        let is_retained = |change: &KeyChange<'_>| {
            self.index.get(change.key, until).is_some_and(|(_, put)| put.at == change.at)
        };
        let (mut hash, mut bytes) = (crc32c::crc32c(b"key"), Vec::new());
        changes.scan(Revision::first(0), |change| {
            if change.at.main > until {
                return ControlFlow::Break(());
            }
            if change.at.main > compacted
                || !change.is_tombstone() && (!has_keys || is_retained(&change))
            {
                bytes.clear();
                put_change(&mut bytes, &change);
                hash = crc32c::crc32c_append(hash, &bytes);
            }
            ControlFlow::Continue(())
        });
        Ok(hash)
    }

    /// Digests the retained changes in revisions `after + 1..=through`, stopping at the first
    /// revision boundary after `limit` changes. Returns the last revision covered and the digest.
    /// It combines checksums computed when the changes were applied, so no value is read.
    ///
    /// Returns `None` while garbage among these changes waits for [`Store::collect_garbage`].
    pub fn digest(&self, after: i64, through: i64, limit: usize) -> Option<(i64, u64)> {
        let compacted = self.changes.compacted;
        if after < compacted && self.index.superseded.has_garbage(compacted) {
            return None;
        }
        let slots = self.changes.slots(Revision::last(after)).map(|(slot, _)| slot);
        let slots = slots.take_while(|slot| slot.at().main <= through);
        let slots = slots.filter(|slot| !slot.is_tombstone || slot.at().main > compacted);
        let (mut digest, mut last) = (0_u64, after);
        for (count, slot) in slots.enumerate() {
            if count >= limit && slot.at().main > last {
                return Some((last, digest));
            }
            last = slot.at().main;
            digest = (digest ^ u64::from(slot.checksum)).wrapping_mul(FNV_PRIME);
        }
        Some((through, digest))
    }
}

/// Appends the key and the value that a change has in etcd's database.
fn put_change(out: &mut Vec<u8>, change: &KeyChange<'_>) {
    out.extend(change.at.main.to_be_bytes());
    out.push(b'_');
    out.extend(change.at.sub.to_be_bytes());
    out.extend(change.is_tombstone().then_some(b't'));
    put_bytes(out, 1, change.key);
    put_number(out, 2, change.created);
    put_number(out, 3, if change.is_tombstone() { 0 } else { change.at.main });
    put_number(out, 4, change.version);
    put_bytes(out, 5, change.value);
    put_number(out, 6, change.lease);
}

fn put_bytes(out: &mut Vec<u8>, field: u8, bytes: &[u8]) {
    if !bytes.is_empty() {
        out.push(field << 3 | 2);
        codec::put_varint(out, bytes.len() as u64);
        out.extend(bytes);
    }
}

fn put_number(out: &mut Vec<u8>, field: u8, number: i64) {
    if number != 0 {
        out.push(field << 3);
        codec::put_varint(out, number as u64);
    }
}
