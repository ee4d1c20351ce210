//! A store whose past is in an archive, beside one that has all in memory.

use std::collections::BTreeMap;
use std::io;
use std::sync::{Arc, Mutex};

use quorate_mvcc::{Archive, Put, Range, Store, Wanted, Watched};

use crate::damage::answer;
use crate::draw::Draw;

/// An archive in memory. With `refuses` set to k, it has no room for every k-th write.
#[derive(Default, Debug)]
struct Shelves {
    /// The bytes by offset, and the number of writes.
    state: Mutex<(BTreeMap<u64, Vec<u8>>, u64)>,
    refuses: u64,
}

impl Shelves {
    fn bytes(&self) -> usize {
        self.state.lock().expect("no test has failed").0.values().map(Vec::len).sum()
    }
}

impl Archive for Shelves {
    fn write(&self, bytes: &[u8]) -> Option<u64> {
        let (all, writes) = &mut *self.state.lock().expect("no test has failed");
        *writes += 1;
        let offset = (writes.checked_rem(self.refuses) != Some(0)).then_some(*writes << 32)?;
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
fn it_answers_the_same_as_a_store_in_memory() {
    let mut most = 0;
    for seed in 0..24 {
        let shelves = Arc::new(Shelves { refuses: seed % 2 * 5, ..Shelves::default() });
        let mut store = Store::with_archive(shelves.clone(), seed % 3 * 2_000);
        let (mut plain, mut draw) = (Store::default(), Draw::new(seed));
        draw.leases = true;
        let mut frozen = (store.saving(), plain.save());
        for turn in 0..600 {
            // Keys that change seldom stay when the rest of their part is compacted.
            for one in [&mut store, &mut plain] {
                (0..turn % 4).for_each(|more| put(one, turn * (more + 1) % 97, turn % 40));
            }
            draw.revision = store.revision();
            draw.compacted = store.compacted().unwrap_or(0);
            let request = draw.next();
            assert_eq!(answer(&mut store, &request), answer(&mut plain, &request), "{request:?}");
            most = most.max(shelves.bytes());
            if turn % 20 == 0 {
                same_past(&store, &plain);
                let mut then = Vec::new();
                frozen.0.write_all(&mut then);
                assert_eq!(then, frozen.1, "a frozen state stays as it was");
                frozen = (store.saving(), plain.save());
            }
        }
        assert_eq!(store.load_like(&plain.save()), Ok(plain));
        drop((store, frozen));
        assert_eq!(shelves.bytes(), 0, "all is freed");
    }
    assert!(most > 2_000, "the archive had only {most} bytes");
}

fn same_past(store: &Store, plain: &Store) {
    let from = store.compacted().unwrap_or(1);
    assert_eq!((store.hash(0), store.bytes()), (plain.hash(0), plain.bytes()));
    for wanted in [Wanted::all(), Wanted { key: b"a".into(), end: Vec::new() }] {
        let watched = Watched { wanted: wanted.clone(), previous: true, ..Watched::default() };
        assert_eq!(store.events(&watched, from), plain.events(&watched, from));
        let range = Range { wanted, revision: from, ..Range::default() };
        assert_eq!(store.range(&range), plain.range(&range));
    }
}

#[test]
fn the_past_goes_to_the_archive_and_a_compaction_frees_it() {
    let shelves = Arc::new(Shelves::default());
    let mut store = Store::with_archive(shelves.clone(), 64_000);
    (0..2_000).for_each(|turn| put(&mut store, turn % 10, 1_000));
    assert!(shelves.bytes() > 1_900_000, "{}", shelves.bytes());
    store.compact(store.revision()).expect("it is there");
    assert_eq!(shelves.bytes(), 0);
}

#[test]
#[should_panic(expected = "the archive has failed: a checksum does not fit")]
fn a_flipped_bit_in_the_archive_is_never_answered() {
    let shelves = Arc::new(Shelves::default());
    let mut store = Store::with_archive(shelves.clone(), 0);
    (0..40).for_each(|_| put(&mut store, 0, 100));
    shelves.state.lock().expect("it is free").0.values_mut().for_each(|bytes| bytes[50] ^= 4);
    let _ = store.range(&Range { wanted: Wanted::all(), revision: 3, ..Range::default() });
}
