//! Serialises a snapshot of the store incrementally, while the store continues to apply commands.

use std::io;

use crate::change::Revision;
use crate::change_log::{ChangeLog, ChangeLogSegment};
use crate::codec::{put_varint, varint_len};
use crate::index::SupersededVersions;
use crate::snapshot::{CHECKSUM_BYTES, MAGIC, PREFIX_BYTES, REFERENCE};
use crate::store::Store;

/// The maximum number of compacted versions that one step of measuring a snapshot's size removes.
const COLLECT_BATCH: usize = 1 << 10;
/// The number of segments that one step of measuring a snapshot's size counts.
const MEASURE_BATCH: usize = 64;
/// The size in bytes after which a chunk of the snapshot ends.
const CHUNK_BYTES: usize = 256 << 10;

/// Serialises a snapshot of the store in chunks, with the same bytes as [`Store::save`]. It holds a
/// point-in-time view of the store, which later changes do not affect and which shares memory with
/// the live store.
#[derive(Clone, Debug)]
pub struct SnapshotEncoder {
    revision: i64,
    is_checkpoint: bool,
    changes: ChangeLog,
    /// The superseded versions that identify the garbage in `changes`; `None` once that is removed.
    garbage: Option<SupersededVersions>,
    /// The encoded leases and administrative state, which follow the key changes in the snapshot.
    tail: Vec<u8>,
    /// The progress of computing the snapshot's size: the revision of the last change measured, and
    /// the numbers of changes and bytes so far.
    measured: (Revision, u64, usize),
    /// The revision of the last change written to the snapshot, and the running checksum; `None`
    /// until the header is written.
    written: Option<(Revision, u32)>,
    has_ended: bool,
}

/// A revision that precedes all changes.
const START: Revision = Revision::first(0);

fn after(at: Revision) -> Revision {
    Revision { sub: at.sub + 1, ..at }
}

/// Returns the segments that have retained changes after `last`, with the position of the first.
fn segments_after(
    changes: &ChangeLog,
    last: Revision,
) -> impl Iterator<Item = (&ChangeLogSegment, usize)> {
    changes.segments_from(after(last)).filter_map(|(segment, from)| {
        Some((segment, segment.retained(from, changes.compacted).next()?.0))
    })
}

impl Store {
    /// Returns an incremental encoder of the store's current state. This takes about as long as
    /// copying the leases and users.
    pub fn snapshot_encoder(&self) -> SnapshotEncoder {
        let superseded = &self.index.superseded;
        SnapshotEncoder {
            revision: self.revision,
            is_checkpoint: false,
            changes: self.changes.clone(),
            garbage: superseded.has_garbage(self.changes.compacted).then(|| superseded.clone()),
            tail: self.encode_tail(),
            measured: (START, 0, 0),
            written: None,
            has_ended: false,
        }
    }
}

impl SnapshotEncoder {
    /// Does a bounded step of computing the snapshot's size. Returns the total in bytes once it is
    /// known.
    pub fn measure(&mut self) -> Option<usize> {
        for _ in 0..COLLECT_BATCH {
            let compacted = self.changes.compacted;
            match self.garbage.as_mut().and_then(|superseded| superseded.pop_garbage(compacted)) {
                Some((_, version)) if version.is_put() => self.changes.remove(version.at),
                Some(_) => {}
                None => {
                    self.garbage = None;
                    return self.measure_changes();
                }
            }
        }
        None
    }

    fn measure_changes(&mut self) -> Option<usize> {
        let (mut last, mut count, mut bytes) = self.measured;
        let (mut segments, mut references) = (segments_after(&self.changes, last), Vec::new());
        for (segment, first) in segments.by_ref().take(MEASURE_BATCH) {
            if self.write_reference(segment, &mut references) {
                (last, count) = (segment.last(), count + 1);
                continue;
            }
            for (_, slot, size) in segment.retained(first, self.changes.compacted) {
                let at = slot.at();
                bytes +=
                    varint_len((at.main - last.main) as u64) + varint_len(at.sub as u64) + size;
                (last, count) = (at, count + 1);
            }
        }
        self.measured = (last, count, bytes + references.len());
        segments.next().is_none().then(|| PREFIX_BYTES + self.head().1 + CHECKSUM_BYTES)
    }

    /// Appends a reference if this is a checkpoint and the segment is in the file. Returns whether
    /// it did.
    fn write_reference(&self, segment: &ChangeLogSegment, out: &mut Vec<u8>) -> bool {
        let Some(extent) = segment.extent().filter(|_| self.is_checkpoint) else { return false };
        out.extend(REFERENCE);
        segment.write_reference(extent, self.changes.compacted, out);
        true
    }

    /// Returns the snapshot header that precedes the key changes, and the number of bytes from the
    /// start of that header to the checksum.
    fn head(&self) -> (Vec<u8>, usize) {
        let (mut head, (_, count, bytes)) = (Vec::new(), self.measured);
        put_varint(&mut head, self.revision as u64);
        put_varint(&mut head, (self.changes.compacted + 1) as u64);
        put_varint(&mut head, count);
        let length = head.len() + bytes + self.tail.len();
        (head, length)
    }

    /// Appends the next chunk of the snapshot to `out`, or returns false if none is left. `measure`
    /// must have finished first.
    pub fn write(&mut self, out: &mut Vec<u8>) -> bool {
        if self.has_ended {
            return false;
        }
        let from = out.len();
        let (mut last, checksum) = self.written.unwrap_or_else(|| {
            let (head, length) = self.head();
            out.extend([&MAGIC[..], &(length as u64).to_le_bytes(), &head].concat());
            (START, 0)
        });
        let mut segments = segments_after(&self.changes, last);
        while out.len() - from < CHUNK_BYTES
            && let Some((segment, first)) = segments.next()
        {
            if self.write_reference(segment, out) {
                last = segment.last();
                continue;
            }
            let loaded = segment.read_from(first);
            for (position, ..) in segment.retained(first, self.changes.compacted) {
                let change = loaded.change(position);
                put_varint(out, (change.at.main - last.main) as u64);
                put_varint(out, change.at.sub as u64);
                change.write(out);
                last = change.at;
            }
        }
        self.has_ended = segments.next().is_none();
        out.extend(if self.has_ended { &self.tail[..] } else { &[] });
        let checksum = crc32c::crc32c_append(checksum, &out[from..]);
        out.extend(self.has_ended.then(|| checksum.to_le_bytes()).into_iter().flatten());
        self.written = Some((last, checksum));
        true
    }

    /// Returns an encoder of the same snapshot that starts again from the beginning.
    #[must_use]
    pub fn rewound(&self) -> Self {
        Self { written: None, has_ended: false, ..self.clone() }
    }

    /// Returns an encoder of the same state as a checkpoint, for [`Store::checkpoint_decoder`].
    #[must_use]
    pub fn checkpoint(&self) -> Self {
        Self { is_checkpoint: true, measured: (START, 0, 0), ..self.rewound() }
    }

    /// Makes the values durable to which the checkpoint refers, and protects them from reuse. Call
    /// it before the checkpoint can survive a crash.
    ///
    /// # Errors
    /// If the file of values cannot be synced.
    pub fn sync(&self) -> io::Result<()> {
        let extents = self.changes.segments_from(START).filter_map(|(segment, _)| segment.extent());
        self.changes.file.as_ref().map_or(Ok(()), |file| file.sync(extents))
    }

    /// Frees the space that only earlier checkpoints need. Call it when this one, which was synced
    /// last, has durably replaced them.
    pub fn on_durable(&self) {
        self.changes.file.iter().for_each(|file| file.on_durable());
    }

    /// Appends the whole snapshot to `out`, regardless of the chunks already written.
    pub fn write_all(&self, out: &mut Vec<u8>) {
        let mut all = self.rewound();
        let bytes = loop {
            if let Some(bytes) = all.measure() {
                break bytes;
            }
        };
        out.reserve(bytes);
        while all.write(out) {}
    }
}
