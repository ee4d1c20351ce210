//! All that there is, as one number.

use std::ops::ControlFlow;

use crate::change::{Change, Revision};
use crate::error::Error;
use crate::request::Wanted;
use crate::store::Store;
use crate::wire;

impl Store {
    /// The hash of every change that is kept up to a revision; 0 stands for now, and up to a
    /// negative one there is none. Equal to that of etcd 3.4.23 for the same requests: CRC-32C of
    /// the word `key`, and for each change its revision and what is there then in protobuf. A key
    /// that was removed exactly at the revision of the last compaction counts as forgotten, as it
    /// does there.
    ///
    /// # Errors
    /// If what was at that revision is compacted, or it has not come.
    pub fn hash(&self, revision: i64) -> Result<u32, Error> {
        let compacted = self.changes.compacted;
        if revision > 0 && revision <= compacted {
            return Err(Error::Compacted);
        }
        if revision > self.revision {
            return Err(Error::Future);
        }
        let until = if revision == 0 { self.revision } else { revision };
        let has_keys = self.index.size(&Wanted::all(), until).0 > 0;
        let is_kept = |change: &Change<'_>| {
            self.index.get(change.key, until).is_some_and(|(_, put)| put.at == change.at)
        };
        let (mut hash, mut bytes) = (crc32c::crc32c(b"key"), Vec::new());
        self.without_garbage().changes.scan(Revision::first(0), |change| {
            if change.at.main > until {
                return ControlFlow::Break(());
            }
            if change.at.main > compacted
                || !change.is_tombstone() && (!has_keys || is_kept(&change))
            {
                bytes.clear();
                put_change(&mut bytes, &change);
                hash = crc32c::crc32c_append(hash, &bytes);
            }
            ControlFlow::Continue(())
        });
        Ok(hash)
    }

    /// A digest of the changes that are kept after one revision and through another, or through an
    /// earlier one if more than `most` are before it; and through which. It is made of checksums
    /// that were computed when the changes were applied, so no value is read.
    ///
    /// `None` while garbage among these changes waits for [`Store::collect_garbage`].
    pub fn digest(&self, after: i64, through: i64, most: usize) -> Option<(i64, u64)> {
        let compacted = self.changes.compacted;
        if after < compacted && self.index.past.has_garbage(compacted) {
            return None;
        }
        let slots = self.changes.slots(Revision::last(after)).map(|(slot, _)| slot);
        let slots = slots.take_while(|slot| slot.at().main <= through);
        let slots = slots.filter(|slot| !slot.is_tombstone || slot.at().main > compacted);
        let (mut digest, mut last) = (0_u64, after);
        for (many, slot) in slots.enumerate() {
            if many >= most && slot.at().main > last {
                return Some((last, digest));
            }
            last = slot.at().main;
            digest = (digest ^ u64::from(slot.checksum)).wrapping_mul(FNV_PRIME);
        }
        Some((through, digest))
    }
}

/// The multiplier of the 64-bit hash of Fowler, Noll and Vo.
const FNV_PRIME: u64 = 0x0100_0000_01b3;

/// Appends the key and the value that a change has in etcd's database.
fn put_change(out: &mut Vec<u8>, change: &Change<'_>) {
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
        wire::put_number(out, bytes.len() as u64);
        out.extend(bytes);
    }
}

fn put_number(out: &mut Vec<u8>, field: u8, number: i64) {
    if number != 0 {
        out.push(field << 3);
        wire::put_number(out, number as u64);
    }
}
