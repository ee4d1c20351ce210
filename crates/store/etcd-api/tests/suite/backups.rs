//! Saves stores as backups and loads them again.

use std::fs::File;
use std::io::{Cursor, Read, Seek, SeekFrom};

use quorate_etcd_api::backup::{
    Error, Integrity, SkippedChecks, SnapshotHasher, load, load_from, save,
};
use quorate_mvcc::{Command, KeyRange, Put, Range, Store};
use quorate_seeds::{seed, size};

use crate::request_generator::RequestGenerator;

/// Appends the SHA-256 of `bytes` to them.
fn with_hash(mut bytes: Vec<u8>) -> Vec<u8> {
    let mut hash = SnapshotHasher::default();
    hash.update(&bytes);
    bytes.extend(hash.finish());
    bytes
}

fn saved(store: &Store) -> Vec<u8> {
    let (mut file, mut bytes) = (tempfile::tempfile().expect("a file"), Vec::new());
    save(&file, store).expect("there is room");
    file.seek(SeekFrom::Start(0)).expect("it is a file");
    File::read_to_end(&mut file, &mut bytes).expect("it can be read");
    with_hash(bytes)
}

fn put(store: &mut Store, key: &str, bytes: usize) {
    let put = Put { key: key.into(), value: vec![7; bytes].into(), ..Put::default() };
    store.put(&put).expect("it has a key");
}

/// Asserts that clients cannot distinguish the two stores.
fn assert_equivalent(one: &Store, other: &Store) {
    assert_eq!((one.revision(), one.compacted()), (other.revision(), other.compacted()));
    assert_eq!(one.hash(0), other.hash(0));
    let all = Range { key_range: KeyRange::all(), ..Range::default() };
    assert_eq!(one.range(&all), other.range(&all));
    assert!(one.leases().eq(other.leases()));
    let (one, other) = (one.users(), other.users());
    assert!(one.is_enabled() == other.is_enabled() && one.users().eq(other.users()));
    assert!(one.roles().all(|name| one.role(name) == other.role(name)));
}

#[test]
fn random_stores_round_trip() {
    for seed in 0..20 {
        let mut generator = RequestGenerator::new(seed);
        generator.leases = true;
        let mut store = Store::default();
        for _ in 0..200 * seed {
            let _ = store.apply(&generator.command());
            (generator.revision, generator.compacted) =
                (store.revision(), store.compacted().unwrap_or(0));
        }
        let saved = saved(&store);
        assert_equivalent(&store, &load(Cursor::new(saved)).expect("it was saved"));
    }
}

/// Values survive a backup and restore, with sizes from empty through half a page to many pages.
#[test]
fn values_of_any_size_round_trip() {
    let mut store = Store::default();
    for (at, bytes) in [0, 1, 1000, 2030, 4000, 4096, 5000, 100_000, 3, 12_288].iter().enumerate() {
        (0..3).for_each(|more| put(&mut store, &format!("{at}"), bytes + more));
    }
    let loaded = load(Cursor::new(saved(&store))).expect("it was saved");
    assert_equivalent(&store, &loaded);
}

/// A backup made from a clone of the store holds the state at the time of cloning, without
/// compacted versions that are not yet garbage-collected.
#[test]
fn a_store_may_change_while_it_is_saved() {
    let mut store = Store::default();
    (0..5_000).for_each(|at| put(&mut store, &format!("{}", at % 3_000), 10));
    store.apply(&Command::Compact(4_000)).expect("it has come");
    let (clone, then) = (store.clone(), Store::load(&store.save()).expect("it was saved"));
    (0..3_000).for_each(|at| put(&mut store, &format!("{at}"), 1));
    store.compact(store.revision()).expect("it has just come");
    assert!(clone.has_garbage());
    assert_equivalent(&then, &load(Cursor::new(saved(&clone))).expect("it was saved"));
}

#[test]
fn foreign_and_corrupt_files_are_rejected() {
    let mut store = Store::default();
    (0..300).for_each(|at| put(&mut store, &format!("{at}"), 50));
    let whole = saved(&store);
    let refused = |bytes: &[u8]| load(Cursor::new(bytes)).expect_err("it is none");
    for foreign in [&b""[..], b"text", &[0; 9000]] {
        assert!(matches!(refused(foreign), Error::NotABackup), "{foreign:?}");
    }
    for cut in [whole.len() - 1, whole.len() - 32, whole.len() - 5000] {
        assert!(matches!(refused(&whole[..cut]), Error::HashMismatch | Error::NotABackup));
    }
    let mut changed = whole.clone();
    changed[9_000] ^= 1;
    assert!(matches!(refused(&changed), Error::HashMismatch));
}

#[test]
fn a_missing_or_wrong_hash_is_accepted_only_if_skipped() {
    let mut store = Store::default();
    (0..300).for_each(|at| put(&mut store, &format!("{at}"), 50));
    let whole = saved(&store);
    let dir = tempfile::tempdir().expect("a folder");
    let empty = load_from(dir.path(), SkippedChecks::default(), &Store::default());
    assert!(matches!(empty, Err(Error::NoDatabase)));
    let read = |bytes: &[u8], hash| {
        std::fs::write(dir.path().join("db"), bytes).expect("there is room");
        let skipped = SkippedChecks { hash, etcd_log: true };
        let (loaded, integrity) = load_from(dir.path(), skipped, &Store::default())?;
        assert_equivalent(&store, &loaded.store);
        Ok::<_, Error>(integrity)
    };
    let bare = &whole[..whole.len() - 32];
    let wrong = [bare, &[0; 32]].concat();
    assert!(matches!(read(&whole, false), Ok(Integrity::HashValid)));
    assert!(matches!(read(bare, false), Err(Error::HashMissing)));
    assert!(matches!(read(bare, true), Ok(Integrity::HashMissing)));
    assert!(matches!(read(&wrong, false), Err(Error::HashMismatch)));
    assert!(matches!(read(&wrong, true), Ok(Integrity::HashWrong)));
    assert!(matches!(read(&bare[..bare.len() - 4096], true), Err(Error::Corrupt(_))));
}

/// Loading a corrupted backup whose hash still matches may fail or succeed, but never panics.
#[test]
fn corrupted_pages_never_cause_a_panic() {
    let mut store = Store::default();
    (0..300).for_each(|at| put(&mut store, &format!("{at}"), 50));
    let whole = saved(&store);
    let (inner, mut generator, mut refused) =
        (&whole[..whole.len() - 32], RequestGenerator::new(seed(5)), 0);
    let tries = size(500, 2_000);
    for _ in 0..tries {
        let mut bytes = inner.to_vec();
        for _ in 0..1 + generator.below(3) {
            // Most of the structural bytes are at the start of a page.
            let page = 4096 * generator.below(bytes.len() / 4096);
            bytes[page + generator.below(200)] = generator.number() as u8;
        }
        refused += u32::from(load(Cursor::new(with_hash(bytes))).is_err());
    }
    assert!(refused > tries / 4, "{refused}");
}
