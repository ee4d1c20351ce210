//! The frontier of a breadth-first search, in chunks, and the way back from a state to its root.
//!
//! A chunk holds states that were found from the states of one chunk before. While it waits it has
//! their words and prints; once it is expanded only its log is kept: for each state how many
//! states after its sibling its parent comes, and which of the parent's successors it is. That is
//! one byte for most states.

use crate::network::model::print::Fingerprint;

/// The number of states that a chunk has at most, after a layer of so many. Small chunks let
/// workers share a small layer, and large ones are looked up faster. A worker holds several
/// unpacked ones, so they are small beside the memory that the search may take.
pub(crate) fn chunk_size(layer: u64, memory_bytes: u64) -> usize {
    (layer / 8).min(memory_bytes >> 15).clamp(32, 1 << 15) as usize
}

/// The distance between parents, and the number of a successor, from which on they do not fit into
/// the first byte of an entry of a log.
const FAR: u32 = 7;
const LATE: u32 = 31;

/// A state's place in the search.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) struct Address {
    pub(crate) chunk: u32,
    pub(crate) place: u32,
}

/// States that wait to be expanded.
#[derive(Debug)]
pub(crate) struct Chunk {
    /// The chunk of the parents.
    pub(crate) parents: u32,
    words: Vec<u32>,
    /// The words while the chunk is packed, each in as few bytes as the largest needs.
    packed: Vec<u8>,
    ends: Vec<u32>,
    prints: Vec<u64>,
    /// The other half of each print, where it is kept.
    halves: Vec<u64>,
    wide: bool,
    log: Vec<u8>,
    last_parent: u32,
}

impl Chunk {
    /// An empty chunk whose prints have 64 bits, or 128.
    pub(crate) fn new(parents: u32, wide: bool) -> Self {
        Self {
            parents,
            words: Vec::new(),
            packed: Vec::new(),
            ends: Vec::new(),
            prints: Vec::new(),
            halves: Vec::new(),
            wide,
            log: Vec::new(),
            last_parent: 0,
        }
    }

    pub(crate) fn len(&self) -> usize {
        self.ends.len()
    }

    /// Adds a state that is the so-manieth successor of a parent; parents come in order.
    pub(crate) fn push(&mut self, state: &[u32], print: Fingerprint, parent: u32, successor: u32) {
        self.push_with(|words| words.extend_from_slice(state), print, parent, successor);
    }

    /// Adds the state whose words `append` appends.
    #[inline]
    pub(crate) fn push_with(
        &mut self,
        append: impl FnOnce(&mut Vec<u32>),
        print: Fingerprint,
        parent: u32,
        successor: u32,
    ) {
        append(&mut self.words);
        self.ends.push(self.words.len() as u32);
        self.prints.push(print as u64);
        if self.wide {
            self.halves.push((print >> 64) as u64);
        }
        let distance = parent - self.last_parent;
        self.log.push((distance.min(FAR) << 5 | successor.min(LATE)) as u8);
        if distance >= FAR {
            write(&mut self.log, distance);
        }
        if successor >= LATE {
            write(&mut self.log, successor);
        }
        self.last_parent = parent;
    }

    /// Makes room for so many states like these.
    pub(crate) fn reserve_like(&mut self, other: &Self, states: usize) {
        self.words.reserve((other.words.len() / other.len().max(1) + 4) * states);
        self.ends.reserve(states);
        self.prints.reserve(states);
        self.log.reserve(2 * states);
    }

    /// Moves the states into a packed chunk. This one is empty then, and keeps its room.
    pub(crate) fn pack(&mut self) -> Self {
        let used = self.words.iter().fold(0, |all, word| all | word);
        let packed = Self {
            packed: match used.rotate_left(1) {
                0..0x100 => narrow::<1>(&self.words),
                0x100..0x1_0000 => narrow::<2>(&self.words),
                _ => narrow::<4>(&self.words),
            },
            ends: self.ends.drain(..).as_slice().into(),
            prints: self.prints.drain(..).as_slice().into(),
            halves: self.halves.drain(..).as_slice().into(),
            log: self.log.drain(..).as_slice().into(),
            ..Self::new(self.parents, self.wide)
        };
        self.words.clear();
        self.last_parent = 0;
        packed
    }

    /// Makes the states readable by [`Chunk::get`].
    pub(crate) fn unpack(&mut self) {
        let width = self.width();
        if width > 0 {
            self.words = unpacked(width, &std::mem::take(&mut self.packed));
        }
    }

    /// The number of bytes of a packed word; 0 if the chunk is not packed.
    fn width(&self) -> usize {
        self.packed.len() / self.ends.last().map_or(1, |end| 1.max(*end as usize))
    }

    /// The state at a place, and its print.
    #[inline]
    pub(crate) fn get(&self, place: usize) -> (&[u32], Fingerprint) {
        let from = if place == 0 { 0 } else { self.ends[place - 1] as usize };
        let half = self.halves.get(place).copied().unwrap_or(0);
        let print = Fingerprint::from(half) << 64 | Fingerprint::from(self.prints[place]);
        (&self.words[from..self.ends[place] as usize], print)
    }

    /// About how many bytes it takes while it waits.
    pub(crate) fn bytes(&self) -> u64 {
        let words = self.words.capacity() + self.ends.capacity();
        let prints = self.prints.capacity() + self.halves.capacity();
        (self.packed.len() + words * 4 + prints * 8 + self.log.capacity()) as u64
    }

    /// Its states as bytes, without the log. Packed words stay packed.
    pub(crate) fn encode(&self) -> Vec<u8> {
        let (words, form) = (self.ends.last().copied().unwrap_or(0), self.width() as u32);
        let heads = [self.parents, words, self.len() as u32, form << 1 | u32::from(self.wide)];
        let mut bytes = Vec::with_capacity(self.bytes() as usize + size_of_val(&heads));
        bytes.extend(heads.iter().chain(&self.words).flat_map(|word| word.to_le_bytes()));
        bytes.extend(&self.packed);
        bytes.extend(self.ends.iter().flat_map(|end| end.to_le_bytes()));
        bytes.extend(self.prints.iter().chain(&self.halves).flat_map(|print| print.to_le_bytes()));
        bytes
    }

    /// A chunk from its bytes, with an empty log; `None` if they are none.
    pub(crate) fn decode(bytes: &[u8]) -> Option<Self> {
        let (heads, rest) = bytes.split_at_checked(16)?;
        let mut heads = words(heads).into_iter();
        let (parents, length) = (heads.next()?, heads.next()? as usize);
        let (states, form) = (heads.next()? as usize, heads.next()? as usize);
        let (wide, width) = (form & 1 == 1, Some(form >> 1).filter(|it| matches!(it, 0..=2 | 4))?);
        let text = length.checked_mul(if width == 0 { 4 } else { width })?;
        let (text, rest) = rest.split_at_checked(text)?;
        let (ends, rest) = rest.split_at_checked(states.checked_mul(4)?)?;
        let (low, high) = rest.split_at_checked(states.checked_mul(8)?)?;
        let (words, ends) = (unpacked(width, text), words(ends));
        let (prints, halves) = (halves(low), halves(high));
        let ordered = ends.is_sorted() && ends.last().map_or(0, |end| *end as usize) == length;
        let whole = ordered && halves.len() == if wide { states } else { 0 };
        whole.then_some(Self { words, ends, prints, halves, ..Self::new(parents, wide) })
    }

    /// The same states with the log that belongs to them.
    pub(crate) fn with(self, log: Log) -> Self {
        Self { log: log.steps.into(), ..self }
    }

    /// What will be kept of it.
    pub(crate) fn log(&self) -> Log {
        Log { parents: self.parents, steps: self.log[..].into() }
    }

    /// What is kept once it is expanded.
    pub(crate) fn into_log(self) -> Log {
        Log { parents: self.parents, steps: self.log.into() }
    }
}

/// Which states of a chunk came from which of the chunk before.
#[derive(Clone, Debug, Default)]
pub(crate) struct Log {
    parents: u32,
    steps: Box<[u8]>,
}

impl Log {
    /// A log from its parts.
    pub(crate) fn of(parents: u32, steps: Vec<u8>) -> Self {
        Self { parents, steps: steps.into() }
    }

    pub(crate) fn parts(&self) -> (u32, &[u8]) {
        (self.parents, &self.steps)
    }

    pub(crate) fn bytes(&self) -> u64 {
        self.steps.len() as u64 + 24
    }

    /// The parent of a state, and which of its successors the state is.
    pub(crate) fn parent(&self, place: u32) -> (Address, u32) {
        let mut rest = &self.steps[..];
        let mut parent = 0;
        let mut successor = 0;
        for _ in 0..=place {
            let both = rest.split_off_first().map_or(0, |byte| u32::from(*byte));
            parent += if both >> 5 == FAR { read(&mut rest) } else { both >> 5 };
            successor = if both & LATE == LATE { read(&mut rest) } else { both & LATE };
        }
        (Address { chunk: self.parents, place: parent }, successor)
    }
}

/// From a root, the successors that lead to a state: the root's address, then their numbers.
pub(crate) fn way(logs: &[Log], to: Address) -> (Address, Vec<u32>) {
    let mut at = to;
    let mut way = Vec::new();
    while logs[at.chunk as usize].parents != at.chunk {
        let (parent, successor) = logs[at.chunk as usize].parent(at.place);
        way.push(successor);
        at = parent;
    }
    way.reverse();
    (at, way)
}

/// The words in `N` bytes each. The highest bit, which marks a message, becomes the lowest.
fn narrow<const N: usize>(words: &[u32]) -> Vec<u8> {
    let bytes = |word: &u32| std::array::from_fn(|at| word.rotate_left(1).to_le_bytes()[at]);
    words.iter().map(bytes).collect::<Vec<[u8; N]>>().into_flattened()
}

/// The words of bytes that have a [`Chunk::width`].
fn unpacked(width: usize, bytes: &[u8]) -> Vec<u32> {
    match width {
        0 => words(bytes),
        1 => widen::<1>(bytes),
        2 => widen::<2>(bytes),
        _ => widen::<4>(bytes),
    }
}

/// The inverse of [`narrow`].
fn widen<const N: usize>(bytes: &[u8]) -> Vec<u32> {
    let word = |bytes: &[u8; N]| {
        let mut word = [0; 4];
        word[..N].copy_from_slice(bytes);
        u32::from_le_bytes(word).rotate_right(1)
    };
    bytes.as_chunks().0.iter().map(word).collect()
}

fn words(bytes: &[u8]) -> Vec<u32> {
    let word = |bytes: &[u8]| bytes.try_into().map_or(0, u32::from_le_bytes);
    bytes.chunks_exact(4).map(word).collect()
}

fn halves(bytes: &[u8]) -> Vec<u64> {
    let half = |bytes: &[u8]| bytes.try_into().map_or(0, u64::from_le_bytes);
    bytes.chunks_exact(8).map(half).collect()
}

/// A number in as many bytes as it needs, seven bits each.
fn write(log: &mut Vec<u8>, mut number: u32) {
    while number >= 0x80 {
        log.push(number as u8 | 0x80);
        number >>= 7;
    }
    log.push(number as u8);
}

fn read(log: &mut &[u8]) -> u32 {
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
            let mut chunk = Chunk::new(0, false);
            chunk.push(&[word, 0], 7, 200, 31);
            let (bytes, mut packed) = (chunk.encode(), chunk.pack());
            assert_eq!(Chunk::decode(&packed.encode()).map(|read| read.encode()), Some(bytes));
            packed.unpack();
            assert_eq!(packed.get(0), (&[word, 0][..], 7));
            assert_eq!(packed.log().parent(0), (Address { chunk: 0, place: 200 }, 31));
        }
    }

    #[test]
    fn the_way_back_is_the_way_there() {
        let mut roots = Chunk::new(0, true);
        roots.push(&[1, 2], 7, 0, 0);
        roots.push(&[3], 8 << 64 | 3, 0, 1);
        let mut first = Chunk::new(0, false);
        first.push(&[4], 9, 0, 300);
        first.push(&[5], 10, 1, 2);
        first.push(&[6], 11, 1, 129);
        let mut second = Chunk::new(1, false);
        second.push(&[7], 12, 2, 0);
        assert_eq!(roots.get(1), (&[3][..], 8 << 64 | 3));
        assert_eq!(first.get(0), (&[4][..], 9));
        let logs = [roots.into_log(), first.into_log(), second.into_log()];
        let at = |chunk, place| Address { chunk, place };
        assert_eq!(way(&logs, at(2, 0)), (at(0, 1), vec![129, 0]));
        assert_eq!(way(&logs, at(1, 0)), (at(0, 0), vec![300]));
        assert_eq!(way(&logs, at(0, 1)), (at(0, 1), vec![]));
    }
}
