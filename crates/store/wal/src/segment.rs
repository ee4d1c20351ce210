//! Segment files: their names and their header sector.

use crate::error::{CorruptionKind, Error};
use crate::sector::{self, DecodedSector, SECTOR_BYTES, SectorId, SectorKind};

/// The magic number of a segment header, including the format version.
const MAGIC: &[u8; 8] = b"quorate1";

/// The number of sectors that a segment has at most: 32 GiB.
pub(crate) const SECTORS_MAX: u64 = 1 << 26;
/// The largest segment or batch number that a segment header may hold.
pub(crate) const NUMBER_MAX: u64 = 1 << 62;

/// A running hash of all earlier batches.
pub(crate) type ChainHash = [u8; 16];

/// The contents of a segment's first sector.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct SegmentHeader {
    /// The segment's sequence number in the log, from which its file name is formed.
    pub(crate) segment: u64,
    /// The size of the segment in sectors, including the header.
    pub(crate) sectors: u64,
    /// The number of the segment's first batch.
    pub(crate) batch: u64,
    /// The hash of all batches before this segment.
    pub(crate) chain: ChainHash,
    /// Set if this segment supersedes all earlier ones, so that recovery starts here.
    pub(crate) base: Option<BaseSegmentKind>,
}

/// The initial contents of a segment that supersedes all earlier segments.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum BaseSegmentKind {
    /// The segment starts the log afresh with no records.
    Empty,
    /// The segment starts the log afresh with one batch, synced before the segment was renamed into
    /// place. If that batch is incomplete, it is corruption and not a torn write.
    Batch,
    /// A checkpoint that fills the segment and was written concurrently with later commits. Its
    /// batches are not counted, and the next segment continues the hash chain from before them.
    Checkpoint,
}

/// The temporary name of a new segment, which is renamed once it is complete.
pub(crate) const NEW: &str = "new.log";
/// The file of a checkpoint that is being written.
pub(crate) const CHECKPOINT: &str = "checkpoint.log";

/// Returns the file name of a segment.
pub(crate) fn name(segment: u64) -> String {
    format!("{segment:016x}.log")
}

/// Returns the segment number in a file name, or `None` if the file is not a segment.
pub(crate) fn number(name: &str) -> Option<u64> {
    let digits = name.strip_suffix(".log")?;
    let is_plain = digits.len() == 16 && digits.bytes().all(|b| b.is_ascii_hexdigit());
    is_plain.then(|| u64::from_str_radix(digits, 16).ok()).flatten()
}

impl SegmentHeader {
    /// Encodes the segment header as the first sector of its file.
    pub(crate) fn sector(&self) -> Vec<u8> {
        let mut payload = MAGIC.to_vec();
        payload.extend(self.segment.to_le_bytes());
        payload.extend(self.sectors.to_le_bytes());
        payload.extend(self.chain);
        payload.push(match self.base {
            None => 0,
            Some(BaseSegmentKind::Empty) => 1,
            Some(BaseSegmentKind::Batch) => 2,
            Some(BaseSegmentKind::Checkpoint) => 3,
        });
        let mut out = Vec::with_capacity(SECTOR_BYTES);
        let id = SectorId { segment: self.segment, sector: 0 };
        sector::encode(&mut out, id, (SectorKind::SEGMENT_HEADER, self.batch), &payload);
        out
    }

    /// Decodes a header and validates it against the segment's number and file size.
    pub(crate) fn read(bytes: &[u8], segment: u64, size: u64) -> Result<Self, Error> {
        let name = name(segment);
        let damaged = |corruption| Error::Damaged { name: name.clone(), sector: 0, corruption };
        let DecodedSector::Intact { kind, batch, payload } =
            sector::decode(bytes, SectorId { segment, sector: 0 })
        else {
            return Err(damaged(CorruptionKind::Checksum));
        };
        if kind != SectorKind::SEGMENT_HEADER || payload.len() != 41 || payload[..8] != *MAGIC {
            return Err(damaged(CorruptionKind::InvalidContents));
        }
        let base = match payload[40] {
            0 => None,
            1 => Some(BaseSegmentKind::Empty),
            2 => Some(BaseSegmentKind::Batch),
            3 => Some(BaseSegmentKind::Checkpoint),
            _ => return Err(damaged(CorruptionKind::InvalidContents)),
        };
        let mut chain = [0; 16];
        chain.copy_from_slice(&payload[24..40]);
        let sectors = sector::u64_at(payload, 16);
        if sector::u64_at(payload, 8) != segment || segment.max(batch) > NUMBER_MAX {
            return Err(damaged(CorruptionKind::InvalidContents));
        }
        if sectors > SECTORS_MAX || sectors * SECTOR_BYTES as u64 != size {
            return Err(damaged(CorruptionKind::File));
        }
        Ok(Self { segment, sectors, batch, chain, base })
    }
}
