//! Helpers that generate commands and snapshots, corrupt them, and check the decoders.

use quorate_mvcc::{Command, CommandResult, Error, KeyRange, Range, Store};

use crate::request_generator::{Request, RequestGenerator};

/// The outcome of fuzzing a decoder: the number of inputs corrupted, and of those that still
/// decoded.
#[derive(Clone, Copy, Default, PartialEq, Eq, Debug)]
pub(crate) struct CorruptionCounts {
    /// The number of inputs that were corrupted.
    pub(crate) changed: u64,
    /// The number of corrupted inputs that were valid encodings of another value.
    pub(crate) read: u64,
}

impl std::ops::AddAssign for CorruptionCounts {
    fn add_assign(&mut self, other: Self) {
        self.changed += other.changed;
        self.read += other.read;
    }
}

/// Returns a store to which `requests` random requests have been applied.
pub(crate) fn random_store(generator: &mut RequestGenerator, requests: usize) -> Store {
    let mut store = Store::default();
    for _ in 0..requests {
        // A rejected request changes nothing.
        let _ = execute(&mut store, &generator.random_request());
        generator.revision = store.revision();
        generator.compacted = store.compacted().unwrap_or(0);
    }
    store
}

/// Executes a request, and checks that a read-only transaction gives the same result on the read
/// path.
pub(crate) fn execute(store: &mut Store, request: &Request) -> Result<CommandResult, Error> {
    match request {
        Request::Read(range) => store.range(range).map(CommandResult::Range),
        Request::Change(Command::Txn(txn)) => {
            let read = store.read_txn(txn);
            assert_eq!(read.is_some(), txn.is_read_only());
            let done = store.txn(txn);
            assert!(read.is_none_or(|read| read == done), "{txn:?}");
            done.map(CommandResult::Txn)
        }
        Request::Change(command) => store.apply(command),
    }
}

/// Asserts that both stores have the same contents and hash at every revision.
pub(crate) fn assert_equivalent(one: &Store, other: &Store) {
    assert_eq!(one, other);
    for revision in 0..=one.revision() + 1 {
        let range = Range { key_range: KeyRange::all(), revision, ..Range::default() };
        assert_eq!(one.range(&range), other.range(&range), "at revision {revision}");
        assert_eq!(one.hash(revision), other.hash(revision), "at revision {revision}");
    }
}

/// Corrupts `bytes` as a faulty disk, a network or an attacker might.
fn corrupt(generator: &mut RequestGenerator, bytes: &mut Vec<u8>) {
    for _ in 0..=generator.below(3) {
        if bytes.is_empty() {
            return bytes.push(generator.number() as u8);
        }
        let at = generator.below(bytes.len());
        match generator.below(6) {
            0 => bytes[at] ^= 1 << generator.below(8),
            1 => bytes[at] = [0, 1, 0x7f, 0x80, 0xff][generator.below(5)],
            2 => bytes.truncate(at),
            3 => bytes.insert(at, generator.number() as u8),
            4 => drop(bytes.remove(at)),
            _ => {
                let again: Vec<u8> = bytes[at..].iter().copied().take(1 + at % 9).collect();
                bytes.splice(at..at, again);
            }
        }
    }
}

/// Recomputes a snapshot's length and checksum, so that the decoder gets to parse its corrupted
/// body.
fn fix_length_and_checksum(bytes: &mut [u8]) {
    if bytes.len() >= 20 {
        let length = (bytes.len() - 20) as u64;
        bytes[8..16].copy_from_slice(&length.to_le_bytes());
        let end = bytes.len() - 4;
        let checksum = crc32c::crc32c(&bytes[..end]);
        bytes[end..].copy_from_slice(&checksum.to_le_bytes());
    }
}

/// Round-trips a random command, then corrupts it. If it still decodes, it must re-encode to the
/// same bytes and apply without a panic.
pub(crate) fn fuzz_command(
    generator: &mut RequestGenerator,
    store: &mut Store,
) -> CorruptionCounts {
    let command = generator.command();
    let bytes = command.encode();
    assert_eq!(Command::decode(&bytes), Ok(command));
    let mut changed = bytes.clone();
    corrupt(generator, &mut changed);
    let read = Command::decode(&changed);
    if let Ok(read) = &read {
        assert_eq!(read.encode(), changed);
        let _ = store.apply(read);
    }
    CorruptionCounts {
        changed: u64::from(changed != bytes),
        read: u64::from(changed != bytes && read.is_ok()),
    }
}

/// Round-trips a random snapshot, then corrupts it, fixing the checksum half the time. If it still
/// loads, it must save to the same bytes and serve requests without a panic.
pub(crate) fn fuzz_snapshot(generator: &mut RequestGenerator, requests: usize) -> CorruptionCounts {
    let store = random_store(generator, requests);
    let bytes = store.save();
    assert_equivalent(&store, &Store::load(&bytes).expect("it was saved"));
    let mut counts = CorruptionCounts::default();
    for _ in 0..8 {
        let mut changed = bytes.clone();
        corrupt(generator, &mut changed);
        let sealed = generator.odds(50);
        if sealed {
            fix_length_and_checksum(&mut changed);
        }
        let read = Store::load(&changed);
        counts.changed += u64::from(changed != bytes);
        let Ok(mut read) = read else { continue };
        assert_eq!(read.save(), changed);
        assert!(sealed || changed == bytes, "read with a checksum that nobody made fit");
        counts.read += u64::from(changed != bytes);
        let _ = read.hash(0);
        let _ = read.range(&Range { key_range: KeyRange::all(), ..Range::default() });
        let _ = read.compact(read.revision());
        let _ = execute(&mut read, &generator.random_request());
    }
    counts
}
