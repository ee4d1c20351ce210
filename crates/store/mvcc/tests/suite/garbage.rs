//! Snapshots, and the collection of garbage: no answer depends on when that happens.

use quorate_mvcc::{Command, Delete, Event, LONG_WORK, Put, Range, Store, Wanted, Watched};

use crate::damage::{answer, same};
use crate::draw::Draw;

fn put(store: &mut Store, key: usize, lease: i64) {
    let (key, value) = (format!("k{key:05}").into_bytes(), vec![key as u8; key % 50].into());
    store.put(&Put { key, value, lease, ..Put::default() }).expect("it has a key");
}

/// All events from a revision on.
fn events(store: &Store, wanted: &Wanted, mut from: i64) -> Vec<Event> {
    let watched = Watched { wanted: wanted.clone(), previous: true, ..Watched::default() };
    let mut all = Vec::new();
    while from <= store.revision() {
        let read = store.events(&watched, from).expect("it is kept");
        all.extend(read.events);
        from = read.next;
    }
    all
}

/// Compares what can be read of the past: counts and pages, and the events from each revision on.
fn same_past(one: &Store, other: &Store, draw: &mut Draw) {
    assert_eq!((one.hash(0), one.bytes()), (other.hash(0), other.bytes()));
    let first = one.compacted().unwrap_or(1).max(1);
    let later = first + draw.below((one.revision() - first + 1) as usize) as i64;
    let key = format!("k{:05}", draw.below(900)).into_bytes();
    let few = Wanted::from(&key[..5], &[&key[..5], b"z"].concat());
    for wanted in [few, Wanted::one(b"a"), Wanted::one(&key), Wanted::from(&key, b"l")] {
        for revision in [first, later] {
            assert_eq!(events(one, &wanted, revision), {
                let mut all = events(other, &Wanted::all(), revision);
                all.retain(|event| wanted.has(&event.key));
                all
            });
            let whole = Range { wanted: wanted.clone(), revision, ..Range::default() };
            let all = other.range(&whole).expect("it is kept").found;
            let page = one.range(&Range { limit: 3, ..whole }).expect("it is kept");
            assert_eq!((page.count, &page.found[..]), (all.len() as i64, &all[..all.len().min(3)]));
        }
    }
}

/// One store collects all garbage at once. The other does so seldom and in part, and is now and
/// then replaced by what is loaded from its bytes, in pieces of any size.
#[test]
fn a_store_answers_the_same_whenever_its_garbage_is_collected() {
    let mut with_garbage = 0;
    for seed in 0..12 {
        let (mut lazy, mut eager, mut draw) = (Store::default(), Store::default(), Draw::new(seed));
        draw.leases = true;
        for turn in 0..300 {
            let (first, many) = (draw.below(600), [0, 0, 3, 300][draw.below(4)]);
            for store in [&mut lazy, &mut eager] {
                (first..first + many).for_each(|key| put(store, key, 0));
            }
            (draw.revision, draw.compacted) = (lazy.revision(), lazy.compacted().unwrap_or(0));
            let request = draw.next();
            assert_eq!(answer(&mut lazy, &request), answer(&mut eager, &request), "{request:?}");
            while eager.collect_garbage() {}
            if draw.below(4) == 0 {
                lazy.collect_garbage();
            }
            if turn % 10 == 0 {
                with_garbage += u32::from(lazy.has_garbage());
                same_past(&lazy, &eager, &mut draw);
                let digest = |store: &Store| store.digest(0, store.revision(), 100);
                assert!(digest(&lazy).is_none_or(|found| Some(found) == digest(&eager)));
            }
            if turn % 70 == 69 {
                let (saved, mut loading) = (lazy.save(), lazy.loading());
                assert_eq!(saved, eager.save());
                for part in saved.chunks([1, 7, 5_000][draw.below(3)]) {
                    loading.push(part).expect("it was saved");
                }
                lazy = loading.finish().expect("it is whole");
            }
        }
    }
    assert!(with_garbage > 30, "only {with_garbage} comparisons had garbage");
}

#[test]
fn a_clone_stays_as_it_was() {
    let (mut store, mut draw) = (Store::default(), Draw::new(5));
    (draw.leases, draw.users) = (true, true);
    let mut clones = Vec::new();
    for turn in 0..600 {
        let _ = store.apply(&draw.command());
        store.collect_garbage();
        (draw.revision, draw.compacted) = (store.revision(), store.compacted().unwrap_or(0));
        clones.extend((turn % 60 == 0).then(|| (store.clone(), store.save())));
    }
    for (clone, saved) in clones {
        same(&clone, &Store::load(&saved).expect("it was saved"));
    }
}

#[test]
fn commands_on_many_keys_are_known_to_be_long() {
    let mut store = Store::default();
    store.grant(7, 60).expect("the number is free");
    (0..2_000).for_each(|key| put(&mut store, key, 7));
    let delete = |wanted| Command::Delete(Delete { wanted, previous: true });
    for (command, is_long) in [
        (delete(Wanted::all()), true),
        (delete(Wanted::from(b"k00100", b"k00200")), false),
        (Command::Revoke(7), true),
        (Command::Expire { ids: vec![6, 7], term: 0 }, true),
        (Command::Compact(2_000), false),
    ] {
        assert_eq!(store.work(&command) > LONG_WORK, is_long, "{command:?}");
    }
}

/// Many keys are removed in batches. A store that is loaded has taken the same changes one by one.
#[test]
fn keys_that_are_removed_together_are_as_if_removed_one_by_one() {
    let mut draw = Draw::new(1);
    for keys in [255, 256, 257, 512, 3000] {
        let mut store = Store::default();
        store.grant(7, 60).expect("the number is free");
        store.grant(8, 60).expect("the number is free");
        (0..keys).for_each(|key| put(&mut store, key, 7));
        let all = Delete { wanted: Wanted::all(), previous: false };
        assert_eq!(store.delete(&all).expect("it has a key").deleted, keys as i64);
        assert!(store.lease(7).expect("it stays").keys.is_empty());
        (0..2 * keys).for_each(|_| put(&mut store, draw.below(keys), 7 + draw.below(2) as i64));
        let left = store.lease(8).expect("it stays").keys.len();
        store.revoke(7).expect("it is there");
        assert_eq!(store.len(), left);
        let loaded = Store::load(&store.save()).expect("it was just saved");
        (0..20).for_each(|_| same_past(&store, &loaded, &mut draw));
    }
}
