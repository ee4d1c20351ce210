//! Files that are written and read back.

use std::fs::File;
use std::io::{Cursor, Read, Seek, SeekFrom};

use quorate_backup::{Checksum, Error, Hashed, load, load_from, save};
use quorate_mvcc::{Command, Put, Range, Store, Wanted};

use crate::draw::Draw;

/// The bytes of a file, with the hash at their end.
fn hashed(mut bytes: Vec<u8>) -> Vec<u8> {
    let mut hash = Hashed::default();
    hash.take(&bytes);
    bytes.extend(hash.end());
    bytes
}

fn saved(store: &Store) -> Vec<u8> {
    let (mut file, mut bytes) = (tempfile::tempfile().expect("a file"), Vec::new());
    save(&file, store).expect("there is room");
    file.seek(SeekFrom::Start(0)).expect("it is a file");
    File::read_to_end(&mut file, &mut bytes).expect("it can be read");
    hashed(bytes)
}

fn put(store: &mut Store, key: &str, bytes: usize) {
    let put = Put { key: key.into(), value: vec![7; bytes].into(), ..Put::default() };
    store.put(&put).expect("it has a key");
}

/// All that clients see is the same.
fn same(one: &Store, other: &Store) {
    assert_eq!((one.revision(), one.compacted()), (other.revision(), other.compacted()));
    assert_eq!(one.hash(0), other.hash(0));
    let all = Range { wanted: Wanted::all(), ..Range::default() };
    assert_eq!(one.range(&all), other.range(&all));
    assert!(one.leases().eq(other.leases()));
    let (one, other) = (one.users(), other.users());
    assert!(one.is_enabled() == other.is_enabled() && one.users().eq(other.users()));
    assert!(one.roles().all(|name| one.role(name) == other.role(name)));
}

#[test]
fn a_store_comes_back_from_its_file() {
    for seed in 0..20 {
        let mut draw = Draw::new(seed);
        draw.leases = true;
        let mut store = Store::default();
        for _ in 0..200 * seed {
            let _ = store.apply(&draw.command());
            (draw.revision, draw.compacted) = (store.revision(), store.compacted().unwrap_or(0));
        }
        let saved = saved(&store);
        same(&store, &load(Cursor::new(saved)).expect("it was saved"));
    }
}

/// Values that take no page, half of one, and many.
#[test]
fn values_of_any_size_come_back() {
    let mut store = Store::default();
    for (at, bytes) in [0, 1, 1000, 2030, 4000, 4096, 5000, 100_000, 3, 12_288].iter().enumerate() {
        (0..3).for_each(|more| put(&mut store, &format!("{at}"), bytes + more));
    }
    let loaded = load(Cursor::new(saved(&store))).expect("it was saved");
    same(&store, &loaded);
}

/// The file has the store as it was when it was cloned, without the garbage of its compaction.
#[test]
fn a_store_may_change_while_it_is_saved() {
    let mut store = Store::default();
    (0..5_000).for_each(|at| put(&mut store, &format!("{}", at % 3_000), 10));
    store.apply(&Command::Compact(4_000)).expect("it has come");
    let (clone, then) = (store.clone(), Store::load(&store.save()).expect("it was saved"));
    (0..3_000).for_each(|at| put(&mut store, &format!("{at}"), 1));
    store.compact(store.revision()).expect("it has just come");
    assert!(clone.has_garbage());
    same(&then, &load(Cursor::new(saved(&clone))).expect("it was saved"));
}

#[test]
fn what_is_no_backup_is_refused() {
    let mut store = Store::default();
    (0..300).for_each(|at| put(&mut store, &format!("{at}"), 50));
    let whole = saved(&store);
    let refused = |bytes: &[u8]| load(Cursor::new(bytes)).expect_err("it is none");
    for foreign in [&b""[..], b"text", &[0; 9000]] {
        assert!(matches!(refused(foreign), Error::Foreign), "{foreign:?}");
    }
    for cut in [whole.len() - 1, whole.len() - 32, whole.len() - 5000] {
        assert!(matches!(refused(&whole[..cut]), Error::Hash | Error::Foreign));
    }
    let mut changed = whole.clone();
    changed[9_000] ^= 1;
    assert!(matches!(refused(&changed), Error::Hash));
}

#[test]
fn a_hash_may_be_missing_but_is_wrong_only_on_request() {
    let mut store = Store::default();
    (0..300).for_each(|at| put(&mut store, &format!("{at}"), 50));
    let whole = saved(&store);
    let folder = tempfile::tempdir().expect("a folder");
    assert!(matches!(load_from(folder.path(), false), Err(Error::NoDatabase)));
    let read = |bytes: &[u8], skip| {
        std::fs::write(folder.path().join("db"), bytes).expect("there is room");
        let (loaded, checksum) = load_from(folder.path(), skip)?;
        same(&store, &loaded);
        Ok::<_, Error>(checksum)
    };
    let bare = &whole[..whole.len() - 32];
    let wrong = [bare, &[0; 32]].concat();
    assert!(matches!(read(&whole, false), Ok(Checksum::Right)));
    assert!(matches!(read(bare, false), Ok(Checksum::Missing)));
    assert!(matches!(read(&wrong, false), Err(Error::Hash)));
    assert!(matches!(read(&wrong, true), Ok(Checksum::Wrong)));
    assert!(matches!(read(&bare[..bare.len() - 4096], true), Err(Error::Damaged(_))));
}

/// Whoever changes a file and its hash makes nothing worse than an error, or another store.
#[test]
fn any_bytes_are_read_or_refused() {
    let mut store = Store::default();
    (0..300).for_each(|at| put(&mut store, &format!("{at}"), 50));
    let whole = saved(&store);
    let (inner, mut draw, mut refused) = (&whole[..whole.len() - 32], Draw::new(5), 0);
    for _ in 0..2_000 {
        let mut bytes = inner.to_vec();
        for _ in 0..1 + draw.below(3) {
            // Most of what is not a value is at the beginning of a page.
            let page = 4096 * draw.below(bytes.len() / 4096);
            bytes[page + draw.below(200)] = draw.number() as u8;
        }
        refused += u32::from(load(Cursor::new(hashed(bytes))).is_err());
    }
    assert!(refused > 500, "{refused}");
}
