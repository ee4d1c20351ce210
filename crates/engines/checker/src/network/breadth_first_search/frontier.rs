//! The BFS frontier in chunks, and the compressed parent pointers from which paths are
//! reconstructed.
//!
//! A chunk holds states discovered from a single parent chunk. Until it is expanded, it stores
//! their encodings and fingerprints. Afterwards only its parent log remains: for each state, the
//! delta from the previous state's parent index, and its index among the parent's successors. That
//! takes one byte for most states.

use crate::network::model::fingerprint::Fingerprint;

/// Returns the number of states per frontier chunk to use after a BFS layer of `layer` states.
/// Small chunks let workers share a small layer, and large ones are looked up faster. A worker
/// holds several unpacked chunks, so they must be small relative to the memory limit.
pub(crate) fn chunk_size(layer: u64, memory_bytes: u64) -> usize {
    (layer / 8).min(memory_bytes >> 15).clamp(32, 1 << 15) as usize
}

/// The smallest difference between consecutive parent indices that does not fit into the first byte
/// of a compressed parent pointer, and so follows as a varint. The next constant is the same limit
/// for the successor index.
const PARENT_DELTA_ESCAPE: u32 = 7;
const SUCCESSOR_ESCAPE: u32 = 31;

/// The position of a state in the breadth-first search: the number of its frontier chunk and its
/// index within that chunk.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) struct StateAddress {
    pub(crate) chunk: u32,
    pub(crate) index: u32,
}

/// A batch of states of the BFS frontier that are waiting to be expanded.
#[derive(Debug)]
pub(crate) struct FrontierChunk {
    /// The number of the frontier chunk that holds the BFS parents of this chunk's states.
    pub(crate) parents: u32,
    words: Vec<u32>,
    /// The encoded states while the frontier chunk is compressed, with each 32-bit word in 1, 2 or
    /// 4 bytes: the fewest that fit every word.
    packed: Vec<u8>,
    ends: Vec<u32>,
    fingerprints: Vec<u64>,
    /// The upper 64 bits of each fingerprint; empty for 64-bit fingerprints.
    high_words: Vec<u64>,
    wide: bool,
    log: Vec<u8>,
    last_parent: u32,
}

impl FrontierChunk {
    /// Creates an empty frontier chunk for successors of the chunk numbered `parents`, with 128-bit
    /// fingerprints if `wide` is true.
    pub(crate) fn new(parents: u32, wide: bool) -> Self {
        Self {
            parents,
            words: Vec::new(),
            packed: Vec::new(),
            ends: Vec::new(),
            fingerprints: Vec::new(),
            high_words: Vec::new(),
            wide,
            log: Vec::new(),
            last_parent: 0,
        }
    }

    pub(crate) fn len(&self) -> usize {
        self.ends.len()
    }

    /// Adds a state that is successor number `successor` of `parent`. Parent indices must not
    /// decrease.
    pub(crate) fn push(
        &mut self,
        state: &[u32],
        fingerprint: Fingerprint,
        parent: u32,
        successor: u32,
    ) {
        self.push_with(|words| words.extend_from_slice(state), fingerprint, parent, successor);
    }

    /// Adds a state whose encoding `append` writes directly into the chunk.
    #[inline]
    pub(crate) fn push_with(
        &mut self,
        append: impl FnOnce(&mut Vec<u32>),
        fingerprint: Fingerprint,
        parent: u32,
        successor: u32,
    ) {
        append(&mut self.words);
        self.ends.push(self.words.len() as u32);
        self.fingerprints.push(fingerprint as u64);
        if self.wide {
            self.high_words.push((fingerprint >> 64) as u64);
        }
        let distance = parent - self.last_parent;
        self.log
            .push((distance.min(PARENT_DELTA_ESCAPE) << 5 | successor.min(SUCCESSOR_ESCAPE)) as u8);
        if distance >= PARENT_DELTA_ESCAPE {
            write_varint(&mut self.log, distance);
        }
        if successor >= SUCCESSOR_ESCAPE {
            write_varint(&mut self.log, successor);
        }
        self.last_parent = parent;
    }

    /// Reserves capacity for `states` states of about the size of those in `other`.
    pub(crate) fn reserve_like(&mut self, other: &Self, states: usize) {
        self.words.reserve((other.words.len() / other.len().max(1) + 4) * states);
        self.ends.reserve(states);
        self.fingerprints.reserve(states);
        self.log.reserve(2 * states);
    }

    /// Moves the states into a new, compressed frontier chunk, leaving this chunk empty with its
    /// capacity intact.
    pub(crate) fn pack(&mut self) -> Self {
        let used = self.words.iter().fold(0, |all, word| all | word);
        let packed = Self {
            packed: match used.rotate_left(1) {
                0..0x100 => narrow::<1>(&self.words),
                0x100..0x1_0000 => narrow::<2>(&self.words),
                _ => narrow::<4>(&self.words),
            },
            ends: self.ends.drain(..).as_slice().into(),
            fingerprints: self.fingerprints.drain(..).as_slice().into(),
            high_words: self.high_words.drain(..).as_slice().into(),
            log: self.log.drain(..).as_slice().into(),
            ..Self::new(self.parents, self.wide)
        };
        self.words.clear();
        self.last_parent = 0;
        packed
    }

    /// Decompresses the chunk's states, so that [`FrontierChunk::get`] can read them.
    pub(crate) fn unpack(&mut self) {
        let width = self.width();
        if width > 0 {
            self.words = unpacked(width, &std::mem::take(&mut self.packed));
        }
    }

    /// Returns the number of bytes per word of the compressed states; 0 if the chunk is not
    /// compressed.
    fn width(&self) -> usize {
        self.packed.len() / self.ends.last().map_or(1, |end| 1.max(*end as usize))
    }

    /// Returns the encoding and fingerprint of the state at `index`.
    #[inline]
    pub(crate) fn get(&self, index: usize) -> (&[u32], Fingerprint) {
        let from = if index == 0 { 0 } else { self.ends[index - 1] as usize };
        let half = self.high_words.get(index).copied().unwrap_or(0);
        let fingerprint =
            Fingerprint::from(half) << 64 | Fingerprint::from(self.fingerprints[index]);
        (&self.words[from..self.ends[index] as usize], fingerprint)
    }

    /// Returns the approximate memory use of this frontier chunk in bytes.
    pub(crate) fn bytes(&self) -> u64 {
        let words = self.words.capacity() + self.ends.capacity();
        let fingerprints = self.fingerprints.capacity() + self.high_words.capacity();
        (self.packed.len() + words * 4 + fingerprints * 8 + self.log.capacity()) as u64
    }

    /// Serialises the states of this frontier chunk, without their parent pointers. Compressed
    /// states stay compressed.
    pub(crate) fn encode(&self) -> Vec<u8> {
        let (words, form) = (self.ends.last().copied().unwrap_or(0), self.width() as u32);
        let heads = [self.parents, words, self.len() as u32, form << 1 | u32::from(self.wide)];
        let mut bytes = Vec::with_capacity(self.bytes() as usize + size_of_val(&heads));
        bytes.extend(heads.iter().chain(&self.words).flat_map(|word| word.to_le_bytes()));
        bytes.extend(&self.packed);
        bytes.extend(self.ends.iter().flat_map(|end| end.to_le_bytes()));
        bytes.extend(
            self.fingerprints
                .iter()
                .chain(&self.high_words)
                .flat_map(|fingerprint| fingerprint.to_le_bytes()),
        );
        bytes
    }

    /// Deserialises a frontier chunk without parent pointers; `None` if the bytes are malformed.
    pub(crate) fn decode(bytes: &[u8]) -> Option<Self> {
        let (heads, rest) = bytes.split_at_checked(16)?;
        let mut heads = decode_u32s(heads).into_iter();
        let (parents, length) = (heads.next()?, heads.next()? as usize);
        let (states, form) = (heads.next()? as usize, heads.next()? as usize);
        let (wide, width) = (form & 1 == 1, Some(form >> 1).filter(|it| matches!(it, 0..=2 | 4))?);
        let text = length.checked_mul(if width == 0 { 4 } else { width })?;
        let (text, rest) = rest.split_at_checked(text)?;
        let (ends, rest) = rest.split_at_checked(states.checked_mul(4)?)?;
        let (low, high) = rest.split_at_checked(states.checked_mul(8)?)?;
        let (words, ends) = (unpacked(width, text), decode_u32s(ends));
        let (fingerprints, high_words) = (decode_u64s(low), decode_u64s(high));
        let ordered = ends.is_sorted() && ends.last().map_or(0, |end| *end as usize) == length;
        let whole = ordered && high_words.len() == if wide { states } else { 0 };
        whole.then_some(Self { words, ends, fingerprints, high_words, ..Self::new(parents, wide) })
    }

    /// Attaches compressed parent pointers to a deserialised frontier chunk.
    pub(crate) fn with_log(self, log: ParentPointerLog) -> Self {
        Self { log: log.steps.into(), ..self }
    }

    /// Returns a copy of the compressed parent pointers of this chunk's states.
    pub(crate) fn log(&self) -> ParentPointerLog {
        ParentPointerLog { parents: self.parents, steps: self.log[..].into() }
    }

    /// Discards the chunk's states and returns their compressed parent pointers.
    pub(crate) fn into_log(self) -> ParentPointerLog {
        ParentPointerLog { parents: self.parents, steps: self.log.into() }
    }
}

/// The compressed parent pointers of the states of one chunk.
#[derive(Clone, Debug, Default)]
pub(crate) struct ParentPointerLog {
    parents: u32,
    steps: Box<[u8]>,
}

impl ParentPointerLog {
    pub(crate) fn of(parents: u32, steps: Vec<u8>) -> Self {
        Self { parents, steps: steps.into() }
    }

    pub(crate) fn parts(&self) -> (u32, &[u8]) {
        (self.parents, &self.steps)
    }

    pub(crate) fn bytes(&self) -> u64 {
        self.steps.len() as u64 + 24
    }

    /// Returns the address of a state's parent, and the state's index among that parent's
    /// successors.
    pub(crate) fn parent(&self, index: u32) -> (StateAddress, u32) {
        let mut rest = &self.steps[..];
        let mut parent = 0;
        let mut successor = 0;
        for _ in 0..=index {
            let both = rest.split_off_first().map_or(0, |byte| u32::from(*byte));
            parent +=
                if both >> 5 == PARENT_DELTA_ESCAPE { read_varint(&mut rest) } else { both >> 5 };
            successor = if both & SUCCESSOR_ESCAPE == SUCCESSOR_ESCAPE {
                read_varint(&mut rest)
            } else {
                both & SUCCESSOR_ESCAPE
            };
        }
        (StateAddress { chunk: self.parents, index: parent }, successor)
    }
}

/// Follows parent pointers from a state. Returns the address of its initial state, and the
/// successor indices that lead from there to it.
pub(crate) fn path_from_root(
    logs: &[ParentPointerLog],
    to: StateAddress,
) -> (StateAddress, Vec<u32>) {
    let mut at = to;
    let mut path = Vec::new();
    while logs[at.chunk as usize].parents != at.chunk {
        let (parent, successor) = logs[at.chunk as usize].parent(at.index);
        path.push(successor);
        at = parent;
    }
    path.reverse();
    (at, path)
}

/// Packs each word into `N` bytes. The highest bit, which flags a losable message, is rotated into
/// the lowest.
fn narrow<const N: usize>(words: &[u32]) -> Vec<u8> {
    let bytes = |word: &u32| std::array::from_fn(|at| word.rotate_left(1).to_le_bytes()[at]);
    words.iter().map(bytes).collect::<Vec<[u8; N]>>().into_flattened()
}

/// Expands compressed state words, each stored in `width` bytes, to 32 bits. See
/// [`FrontierChunk::width`].
fn unpacked(width: usize, bytes: &[u8]) -> Vec<u32> {
    match width {
        0 => decode_u32s(bytes),
        1 => widen::<1>(bytes),
        2 => widen::<2>(bytes),
        _ => widen::<4>(bytes),
    }
}

/// Unpacks words of `N` bytes each into 32-bit words. This is the inverse of [`narrow`].
fn widen<const N: usize>(bytes: &[u8]) -> Vec<u32> {
    let word = |bytes: &[u8; N]| {
        let mut word = [0; 4];
        word[..N].copy_from_slice(bytes);
        u32::from_le_bytes(word).rotate_right(1)
    };
    bytes.as_chunks().0.iter().map(word).collect()
}

fn decode_u32s(bytes: &[u8]) -> Vec<u32> {
    let word = |bytes: &[u8]| bytes.try_into().map_or(0, u32::from_le_bytes);
    bytes.chunks_exact(4).map(word).collect()
}

fn decode_u64s(bytes: &[u8]) -> Vec<u64> {
    let half = |bytes: &[u8]| bytes.try_into().map_or(0, u64::from_le_bytes);
    bytes.chunks_exact(8).map(half).collect()
}

/// Appends a number in LEB128 encoding, with seven bits per byte.
fn write_varint(log: &mut Vec<u8>, mut number: u32) {
    while number >= 0x80 {
        log.push(number as u8 | 0x80);
        number >>= 7;
    }
    log.push(number as u8);
}

fn read_varint(log: &mut &[u8]) -> u32 {
    let mut number = 0;
    let mut shift = 0;
    while let Some((byte, rest)) = log.split_first() {
        *log = rest;
        number |= u32::from(byte & 0x7f) << shift;
        shift += 7;
        if byte & 0x80 == 0 {
            break;
        }
    }
    number
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn packing_keeps_every_bit() {
        for word in (0..32).map(|bit| 1 << bit).chain([0, u32::MAX]) {
            let mut chunk = FrontierChunk::new(0, false);
            chunk.push(&[word, 0], 7, 200, 31);
            let (bytes, mut packed) = (chunk.encode(), chunk.pack());
            assert_eq!(
                FrontierChunk::decode(&packed.encode()).map(|decoded| decoded.encode()),
                Some(bytes)
            );
            packed.unpack();
            assert_eq!(packed.get(0), (&[word, 0][..], 7));
            assert_eq!(packed.log().parent(0), (StateAddress { chunk: 0, index: 200 }, 31));
        }
    }

    #[test]
    fn parent_logs_reconstruct_the_path() {
        let mut roots = FrontierChunk::new(0, true);
        roots.push(&[1, 2], 7, 0, 0);
        roots.push(&[3], 8 << 64 | 3, 0, 1);
        let mut first = FrontierChunk::new(0, false);
        first.push(&[4], 9, 0, 300);
        first.push(&[5], 10, 1, 2);
        first.push(&[6], 11, 1, 129);
        let mut second = FrontierChunk::new(1, false);
        second.push(&[7], 12, 2, 0);
        assert_eq!(roots.get(1), (&[3][..], 8 << 64 | 3));
        assert_eq!(first.get(0), (&[4][..], 9));
        let logs = [roots.into_log(), first.into_log(), second.into_log()];
        let at = |chunk, index| StateAddress { chunk, index };
        assert_eq!(path_from_root(&logs, at(2, 0)), (at(0, 1), vec![129, 0]));
        assert_eq!(path_from_root(&logs, at(1, 0)), (at(0, 0), vec![300]));
        assert_eq!(path_from_root(&logs, at(0, 1)), (at(0, 1), vec![]));
    }
}
