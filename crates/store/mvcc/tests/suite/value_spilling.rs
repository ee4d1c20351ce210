//! Compares a store that spills its old values to external storage (an archive) with one that keeps
//! them in memory.

use std::collections::BTreeMap;
use std::io;
use std::sync::{Arc, Mutex};

use quorate_mvcc::{KeyRange, Put, Range, Store, ValueSpillArchive, WatchFilter};

use crate::random_stores::execute;
use crate::request_generator::RequestGenerator;

/// An in-memory stand-in for the storage to which the store spills old values. If `full_every` is
/// k > 0, every k-th write fails as if it were full.
#[derive(Default, Debug)]
struct InMemorySpillArchive {
    /// The spilled byte strings by offset, and the number of writes so far.
    state: Mutex<(BTreeMap<u64, Vec<u8>>, u64)>,
    full_every: u64,
}

impl InMemorySpillArchive {
    fn bytes(&self) -> usize {
        self.state.lock().expect("no test has failed").0.values().map(Vec::len).sum()
    }
}

impl ValueSpillArchive for InMemorySpillArchive {
    fn write(&self, bytes: &[u8]) -> Option<u64> {
        let (all, writes) = &mut *self.state.lock().expect("no test has failed");
        *writes += 1;
        let offset = (writes.checked_rem(self.full_every) != Some(0)).then_some(*writes << 32)?;
        all.insert(offset, bytes.to_vec());
        Some(offset)
    }

    fn read(&self, offset: u64, into: &mut [u8]) -> io::Result<()> {
        let (all, _) = &*self.state.lock().expect("no test has failed");
        let bytes = &all[&(offset >> 32 << 32)][offset as u32 as usize..];
        into.copy_from_slice(&bytes[..into.len()]);
        Ok(())
    }

    fn free(&self, offset: u64, length: u64) {
        let freed = self.state.lock().expect("no test has failed").0.remove(&offset);
        assert_eq!(freed.map(|bytes| bytes.len() as u64), Some(length));
    }

    fn fail(&self, error: &io::Error) -> ! {
        panic!("the archive has failed: {error}")
    }
}

fn put(store: &mut Store, key: usize, bytes: usize) {
    let (key, value) = (format!("k{key}").into_bytes(), vec![7; bytes].into());
    store.put(&Put { key, value, ..Put::default() }).expect("it has a key");
}

#[test]
fn archived_store_matches_in_memory_store() {
    let mut peak = 0;
    for seed in 0..crate::size(3, 24) {
        let archive = Arc::new(InMemorySpillArchive {
            full_every: seed % 2 * 5,
            ..InMemorySpillArchive::default()
        });
        let mut store = Store::with_archive(archive.clone(), seed % 3 * 2_000);
        let (mut plain, mut generator) = (Store::default(), RequestGenerator::new(seed));
        generator.leases = true;
        let mut frozen = (store.snapshot_encoder(), plain.save());
        for turn in 0..600 {
            // Rarely written keys survive when the rest of their segment is compacted.
            for one in [&mut store, &mut plain] {
                (0..turn % 4).for_each(|more| put(one, turn * (more + 1) % 97, turn % 40));
            }
            generator.revision = store.revision();
            generator.compacted = store.compacted().unwrap_or(0);
            let request = generator.random_request();
            assert_eq!(execute(&mut store, &request), execute(&mut plain, &request), "{request:?}");
            peak = peak.max(archive.bytes());
            if turn % 20 == 0 {
                assert_same_history(&store, &plain);
                let mut then = Vec::new();
                frozen.0.write_all(&mut then);
                assert_eq!(then, frozen.1, "a frozen state stays as it was");
                frozen = (store.snapshot_encoder(), plain.save());
            }
        }
        assert_eq!(store.load_sharing_archive(&plain.save()), Ok(plain));
        drop((store, frozen));
        assert_eq!(archive.bytes(), 0, "all is freed");
    }
    assert!(peak > 2_000, "the archive had only {peak} bytes");
}

fn assert_same_history(store: &Store, plain: &Store) {
    let from = store.compacted().unwrap_or(1);
    assert_eq!((store.hash(0), store.bytes()), (plain.hash(0), plain.bytes()));
    for key_range in [KeyRange::all(), KeyRange { key: b"a".into(), end: Vec::new() }] {
        let filter =
            WatchFilter { key_range: key_range.clone(), previous: true, ..WatchFilter::default() };
        assert_eq!(store.events(&filter, from), plain.events(&filter, from));
        let range = Range { key_range, revision: from, ..Range::default() };
        assert_eq!(store.range(&range), plain.range(&range));
    }
}

#[test]
fn history_spills_to_the_archive_and_compaction_frees_it() {
    let archive = Arc::new(InMemorySpillArchive::default());
    let mut store = Store::with_archive(archive.clone(), 64_000);
    (0..2_000).for_each(|turn| put(&mut store, turn % 10, 1_000));
    assert!(archive.bytes() > 1_900_000, "{}", archive.bytes());
    store.compact(store.revision()).expect("it is there");
    assert_eq!(archive.bytes(), 0);
}

#[test]
#[should_panic(expected = "the archive has failed: checksum mismatch")]
fn bit_flip_in_the_archive_is_detected() {
    let archive = Arc::new(InMemorySpillArchive::default());
    let mut store = Store::with_archive(archive.clone(), 0);
    (0..40).for_each(|_| put(&mut store, 0, 100));
    archive.state.lock().expect("it is free").0.values_mut().for_each(|bytes| bytes[50] ^= 4);
    let _ = store.range(&Range { key_range: KeyRange::all(), revision: 3, ..Range::default() });
}
