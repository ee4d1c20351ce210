//! Compares a store that moves its old values to a file with one that keeps them in memory.

use std::sync::Arc;

use quorate_mvcc::{
    Command, CorruptData, Delete, KeyRange, Put, Range, SortField, Store, Txn, TxnOperation,
    WatchFilter,
};
use quorate_seeds::seeds;

use crate::memory_file::MemoryFile;
use crate::random_stores::execute;
use crate::request_generator::RequestGenerator;

fn store_on(file: MemoryFile, recent_bytes: u64) -> (Store, Arc<MemoryFile>) {
    let file = Arc::new(file);
    (Store::with_file(file.clone(), recent_bytes), file)
}

/// Returns a checkpoint, which replaces all earlier ones.
fn checkpoint(store: &Store) -> Vec<u8> {
    let (encoder, mut bytes) = (store.snapshot_encoder().checkpoint(), Vec::new());
    encoder.write_all(&mut bytes);
    encoder.sync().expect("the file works");
    encoder.on_durable();
    bytes
}

fn load(empty: &Store, checkpoint: &[u8]) -> Result<Store, CorruptData> {
    let mut decoder = empty.checkpoint_decoder();
    checkpoint.chunks(100).try_for_each(|chunk| decoder.push(chunk))?;
    decoder.finish()
}

fn put(store: &mut Store, key: usize, bytes: usize) {
    let (key, value) = (format!("k{key}").into_bytes(), vec![7; bytes].into());
    store.put(&Put { key, value, ..Put::default() }).expect("it has a key");
}

/// Now and then the power fails, and both stores go back to the last checkpoint.
#[test]
fn a_store_on_a_file_matches_one_in_memory() {
    let mut peak = 0;
    for seed in seeds(3, 24) {
        let (mut store, mut file) = store_on(MemoryFile::default(), seed % 3 * 2_000);
        file.contents().full_every = seed % 2 * 5;
        let mut saved = (checkpoint(&store), Store::default());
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
            peak = peak.max(file.contents().bytes.len());
            if turn % 50 == 0 {
                saved = (checkpoint(&store), plain.clone());
            } else if turn % 150 == 149 {
                (store, file) = store_on(file.crashed(), seed % 3 * 2_000);
                let writes = file.contents().writes;
                (store, plain) = (load(&store, &saved.0).expect("it is whole"), saved.1.clone());
                assert_eq!(store, plain);
                assert_eq!(file.contents().writes, writes, "a start writes no value again");
            }
            if turn % 20 == 0 {
                assert_same_history(&store, &plain);
                let mut then = Vec::new();
                frozen.0.write_all(&mut then);
                assert_eq!(then, frozen.1, "a frozen state stays as it was");
                frozen = (store.snapshot_encoder(), plain.save());
            }
        }
        let empty = store.emptied();
        drop((store, frozen));
        checkpoint(&empty);
        assert_eq!(file.contents().bytes.len(), 0, "all is freed");
    }
    assert!(peak > 2_000, "the file had only {peak} bytes");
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
fn the_space_of_compacted_history_is_used_again() {
    let (mut store, file) = store_on(MemoryFile::default(), 64_000);
    for _ in 0..5 {
        (0..2_000).for_each(|turn| put(&mut store, turn % 10, 1_000));
        assert!(checkpoint(&store).len() < 100_000);
        let length = file.contents().bytes.len();
        assert!((1_900_000..4_200_000).contains(&length), "{length}");
        store.compact(store.revision()).expect("it is there");
    }
    checkpoint(&store);
    assert_eq!(file.contents().bytes.len(), 0);
}

#[test]
#[should_panic(expected = "the file has failed: checksum mismatch")]
fn a_flipped_bit_is_found_by_a_start_and_by_a_read() {
    let (mut store, file) = store_on(MemoryFile::default(), 0);
    (0..4).for_each(|_| put(&mut store, 0, 100));
    let saved = checkpoint(&store);
    for bit in 0..8 * 100 {
        let (empty, copy) = store_on(file.crashed(), 0);
        copy.contents().bytes[512 + bit / 8] ^= 1 << (bit % 8);
        assert_eq!(load(&empty, &saved), Err(CorruptData::ValueFile));
    }
    assert!(Store::load(&saved).is_err(), "a snapshot of a peer cannot refer to the local file");
    file.contents().bytes[512 + 50] ^= 4;
    let _ = store.range(&Range { key_range: KeyRange::all(), revision: 3, ..Range::default() });
}

#[test]
fn only_the_member_that_answers_loads_values() {
    let (mut follower, file) = store_on(MemoryFile::default(), 0);
    (0..4).for_each(|key| put(&mut follower, key, 100));
    let mut leader = follower.clone();
    let success = vec![
        TxnOperation::Range(Range {
            key_range: KeyRange::all(),
            target: SortField::Value,
            ..Range::default()
        }),
        TxnOperation::Put(Put { key: b"k0".into(), previous: true, ..Put::default() }),
        TxnOperation::Delete(Delete { key_range: KeyRange::one(b"k1"), previous: true }),
    ];
    let txn = Command::Txn(Txn { success, ..Txn::default() });
    assert!(follower.apply_without_values(&txn).is_ok() && file.contents().reads == 0);
    assert!(leader.apply(&txn).is_ok() && file.contents().reads > 0);
    assert_eq!(follower, leader);
}
