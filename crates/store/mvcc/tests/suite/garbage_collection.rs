//! Checks that no response depends on when snapshots are taken or garbage is collected.

use quorate_mvcc::{
    Command, Delete, Event, Expirable, KeyRange, LONG_WORK, Put, Range, Store, WatchFilter,
};
use quorate_seeds::{seeds, size};

use crate::random_stores::{assert_equivalent, execute};
use crate::request_generator::RequestGenerator;

fn put(store: &mut Store, key: usize, lease: i64) {
    let (key, value) = (format!("k{key:05}").into_bytes(), vec![key as u8; key % 50].into());
    store.put(&Put { key, value, lease, ..Put::default() }).expect("it has a key");
}

/// Returns all events in `key_range` from revision `from` on.
fn events(store: &Store, key_range: &KeyRange, mut from: i64) -> Vec<Event> {
    let filter =
        WatchFilter { key_range: key_range.clone(), previous: true, ..WatchFilter::default() };
    let mut all = Vec::new();
    while from <= store.revision() {
        let read = store.events(&filter, from).expect("it is kept");
        all.extend(read.events);
        from = read.next;
    }
    all
}

/// Asserts that two stores agree on hashes, counts, pages and events at sampled revisions.
fn assert_same_history(one: &Store, other: &Store, generator: &mut RequestGenerator) {
    assert_eq!((one.hash(0), one.bytes()), (other.hash(0), other.bytes()));
    let first = one.compacted().unwrap_or(1).max(1);
    let later = first + generator.below((one.revision() - first + 1) as usize) as i64;
    let key = format!("k{:05}", generator.below(900)).into_bytes();
    let few = KeyRange::from(&key[..5], &[&key[..5], b"z"].concat());
    for key_range in [few, KeyRange::one(b"a"), KeyRange::one(&key), KeyRange::from(&key, b"l")] {
        for revision in [first, later] {
            assert_eq!(events(one, &key_range, revision), {
                let mut all = events(other, &KeyRange::all(), revision);
                all.retain(|event| key_range.contains(&event.key));
                all
            });
            let whole = Range { key_range: key_range.clone(), revision, ..Range::default() };
            let all = other.range(&whole).expect("it is kept").found;
            let page = one.range(&Range { limit: 3, ..whole }).expect("it is kept");
            assert_eq!((page.count, &page.found[..]), (all.len() as i64, &all[..all.len().min(3)]));
        }
    }
}

/// One store collects all garbage immediately. The other collects rarely and partially, and is
/// periodically reloaded from its snapshot in chunks of varying size.
#[test]
fn responses_do_not_depend_on_garbage_collection() {
    let (seeds, mut with_garbage) = (seeds(1, 12), 0);
    for seed in seeds.clone() {
        let (mut lazy, mut eager, mut generator) =
            (Store::default(), Store::default(), RequestGenerator::new(seed));
        generator.leases = true;
        for turn in 0..size(150, 300) {
            let (first, count) = (generator.below(600), [0, 0, 3, 300][generator.below(4)]);
            for store in [&mut lazy, &mut eager] {
                (first..first + count).for_each(|key| put(store, key, 0));
            }
            (generator.revision, generator.compacted) =
                (lazy.revision(), lazy.compacted().unwrap_or(0));
            let request = generator.random_request();
            assert_eq!(execute(&mut lazy, &request), execute(&mut eager, &request), "{request:?}");
            while eager.collect_garbage() {}
            if generator.below(4) == 0 {
                lazy.collect_garbage();
            }
            if turn % 10 == 0 {
                with_garbage += u64::from(lazy.has_garbage());
                assert_same_history(&lazy, &eager, &mut generator);
                let digest = |store: &Store| store.digest(0, store.revision(), 100);
                assert!(digest(&lazy).is_none_or(|found| Some(found) == digest(&eager)));
            }
            if turn % 70 == 69 {
                let (saved, mut decoder) = (lazy.save(), lazy.snapshot_decoder());
                assert_eq!(saved, eager.save());
                for part in saved.chunks([1, 7, 5_000][generator.below(3)]) {
                    decoder.push(part).expect("it was saved");
                }
                lazy = decoder.finish().expect("it is whole");
            }
        }
    }
    assert!(
        with_garbage > 5 * (seeds.end - seeds.start) / 2,
        "only {with_garbage} comparisons had garbage"
    );
}

#[test]
fn clone_is_unaffected_by_later_commands() {
    let (mut store, mut generator) = (Store::default(), RequestGenerator::new(5));
    (generator.leases, generator.users) = (true, true);
    let mut clones = Vec::new();
    for turn in 0..600 {
        let _ = store.apply(&generator.command());
        store.collect_garbage();
        (generator.revision, generator.compacted) =
            (store.revision(), store.compacted().unwrap_or(0));
        clones.extend((turn % 60 == 0).then(|| (store.clone(), store.save())));
    }
    for (clone, saved) in clones {
        assert_equivalent(&clone, &Store::load(&saved).expect("it was saved"));
    }
}

#[test]
fn commands_on_many_keys_are_estimated_as_long() {
    let mut store = Store::default();
    store.grant(7, 60).expect("the number is free");
    (0..2_000).for_each(|key| put(&mut store, key, 7));
    let delete = |key_range| Command::Delete(Delete { key_range, previous: true });
    for (command, is_long) in [
        (delete(KeyRange::all()), true),
        (delete(KeyRange::from(b"k00100", b"k00200")), false),
        (Command::Revoke(7), true),
        (Command::Expire([6, 7].map(Expirable::Lease).into()), true),
        (Command::Compact(2_000), false),
    ] {
        assert_eq!(store.work(&command) > LONG_WORK, is_long, "{command:?}");
    }
}

/// Deleting many keys in batches gives the same history as a store loaded from a snapshot, which
/// replays the same deletions one by one.
#[test]
fn batched_deletion_equals_deletion_one_by_one() {
    let mut generator = RequestGenerator::new(1);
    for keys in [255, 256, 257, 512, size(700, 3_000)] {
        let mut store = Store::default();
        store.grant(7, 60).expect("the number is free");
        store.grant(8, 60).expect("the number is free");
        (0..keys).for_each(|key| put(&mut store, key, 7));
        let all = Delete { key_range: KeyRange::all(), previous: false };
        assert_eq!(store.delete(&all).expect("it has a key").deleted, keys as i64);
        assert!(store.lease(7).expect("it stays").keys.is_empty());
        (0..2 * keys)
            .for_each(|_| put(&mut store, generator.below(keys), 7 + generator.below(2) as i64));
        let left = store.lease(8).expect("it stays").keys.len();
        store.revoke(7).expect("it is there");
        assert_eq!(store.len(), left);
        let loaded = Store::load(&store.save()).expect("it was just saved");
        (0..size(4, 20)).for_each(|_| assert_same_history(&store, &loaded, &mut generator));
    }
}
