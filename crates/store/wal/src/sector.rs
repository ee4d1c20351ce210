//! The format of a sector, the unit of atomic writes.
//!
//! | bytes | |
//! | - | - |
//! | 0..4 | CRC-32C of the segment number, the sector index and bytes 4..512 |
//! | 4..6 | length of the payload |
//! | 6..8 | kind: first or last of its batch, or segment header |
//! | 8..16 | the number of its batch |
//! | 16..512 | payload |

/// Size of a sector in bytes.
pub const SECTOR_BYTES: usize = 512;
/// Size of the header that precedes a sector's payload.
const HEADER_BYTES: usize = 16;
/// Maximum size of a sector's payload.
pub(crate) const PAYLOAD_BYTES: usize = SECTOR_BYTES - HEADER_BYTES;

/// The position of a sector in the log.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct SectorId {
    pub(crate) segment: u64,
    pub(crate) sector: u64,
}

impl SectorId {
    /// Returns the position `count` sectors later in the same segment.
    pub(crate) fn after(self, count: u64) -> Self {
        Self { sector: self.sector + count, ..self }
    }
}

/// Flags that mark a sector as the first or last of its batch, or as a segment header.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct SectorKind(u16);

impl SectorKind {
    pub(crate) const INNER: Self = Self(0);
    pub(crate) const FIRST: Self = Self(1);
    pub(crate) const LAST: Self = Self(2);
    pub(crate) const SEGMENT_HEADER: Self = Self(4);

    pub(crate) fn and(self, other: Self) -> Self {
        Self(self.0 | other.0)
    }

    fn is_known(self) -> bool {
        self.0 == Self::SEGMENT_HEADER.0 || self.0 & !3 == 0
    }
}

/// The result of decoding a sector.
#[derive(Clone, Copy, Debug)]
pub(crate) enum DecodedSector<'a> {
    /// The sector is all zeros: it was never written.
    Empty,
    /// The sector's checksum and header are valid.
    Intact { kind: SectorKind, batch: u64, payload: &'a [u8] },
    /// The sector is neither all zeros nor valid.
    Damaged,
}

/// Encodes a sector and appends it to `out`.
pub(crate) fn encode(
    out: &mut Vec<u8>,
    id: SectorId,
    (kind, batch): (SectorKind, u64),
    payload: &[u8],
) {
    let from = out.len();
    out.extend([0; 4]);
    out.extend((payload.len() as u16).to_le_bytes());
    out.extend(kind.0.to_le_bytes());
    out.extend(batch.to_le_bytes());
    out.extend(payload);
    out.resize(from + SECTOR_BYTES, 0);
    let sum = checksum(id, &out[from + 4..]);
    out[from..from + 4].copy_from_slice(&sum.to_le_bytes());
}

/// Decodes and verifies a sector. `bytes` must be exactly one sector long.
pub(crate) fn decode(bytes: &[u8], id: SectorId) -> DecodedSector<'_> {
    if bytes.iter().all(|byte| *byte == 0) {
        return DecodedSector::Empty;
    }
    let (sum, rest) = bytes.split_at(4);
    if sum != checksum(id, rest).to_le_bytes() {
        return DecodedSector::Damaged;
    }
    let number = |at: usize| u16::from_le_bytes([bytes[at], bytes[at + 1]]);
    let (used, kind) = (usize::from(number(4)), SectorKind(number(6)));
    if used > PAYLOAD_BYTES || !kind.is_known() {
        return DecodedSector::Damaged;
    }
    let batch = u64_at(bytes, 8);
    DecodedSector::Intact { kind, batch, payload: &bytes[HEADER_BYTES..HEADER_BYTES + used] }
}

fn checksum(id: SectorId, rest: &[u8]) -> u32 {
    let mut position = [0; 16];
    position[..8].copy_from_slice(&id.segment.to_le_bytes());
    position[8..].copy_from_slice(&id.sector.to_le_bytes());
    crc32c::crc32c_append(crc32c::crc32c(&position), rest)
}

/// Reads a little-endian `u64` at offset `at`, which must be in bounds.
pub(crate) fn u64_at(bytes: &[u8], at: usize) -> u64 {
    bytes[at..at + 8].iter().rev().fold(0, |number, byte| number << 8 | u64::from(*byte))
}
