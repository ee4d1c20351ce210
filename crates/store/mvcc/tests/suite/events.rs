//! What somebody who watches is told, beside what can be read at each revision.

use std::collections::BTreeMap;

use quorate_mvcc::{Bytes, Delete, Error, Event, KeyValue, Put, Range, Store, Wanted, Watched};

use crate::damage;
use crate::draw::Draw;

/// What is there at a revision.
fn at(store: &Store, wanted: &Wanted, revision: i64) -> BTreeMap<Bytes, KeyValue> {
    // At 0 is what is there now.
    if revision == 0 {
        return BTreeMap::new();
    }
    let range = Range { wanted: wanted.clone(), revision, ..Range::default() };
    let there = store.range(&range).expect("it is not compacted").found;
    there.into_iter().map(|one| (one.key.clone(), one)).collect()
}

/// All events from a revision on, as whoever reads again and again gets them.
fn watch(store: &Store, watched: &Watched, mut from: i64) -> Vec<Event> {
    let mut all = Vec::new();
    while from <= store.revision() {
        let more = store.events(watched, from).expect("it is not compacted");
        assert!(more.next > from && more.events.iter().all(|event| event.revision < more.next));
        from = more.next;
        all.extend(more.events);
    }
    all
}

/// The events are the differences between what can be read at one revision and the next.
#[test]
fn events_are_what_changes_between_revisions() {
    let mut told = 0;
    for seed in 0..60 {
        let mut draw = Draw::new(seed);
        draw.leases = seed % 2 == 0;
        let store = damage::store(&mut draw, 60);
        let from = store.compacted().unwrap_or(0).max(0) + 1;
        for wanted in [Wanted::all(), Wanted::one(b"a"), Wanted::from(b"aa", b"c")] {
            let watched = Watched { wanted, previous: true, ..Watched::default() };
            let mut events = watch(&store, &watched, from).into_iter().peekable();
            for revision in from..=store.revision() {
                let before = at(&store, &watched.wanted, revision - 1);
                let now = at(&store, &watched.wanted, revision);
                let mut changed = BTreeMap::new();
                while let Some(event) = events.next_if(|event| event.revision == revision) {
                    told += 1;
                    assert_eq!(event.previous.as_ref(), before.get(&event.key), "seed {seed}");
                    changed.insert(event.key, event.value);
                }
                let is_new = |(key, one): &(&Bytes, &KeyValue)| before.get(*key) != Some(*one);
                let put = now.iter().filter(is_new).map(|(key, one)| (key.clone(), Some(one)));
                let gone = before.keys().filter(|key| !now.contains_key(*key));
                let expected: BTreeMap<Bytes, Option<&KeyValue>> =
                    put.chain(gone.map(|key| (key.clone(), None))).collect();
                let changed: BTreeMap<_, _> =
                    changed.iter().map(|(key, value)| (key.clone(), value.as_ref())).collect();
                assert_eq!(changed, expected, "seed {seed}, revision {revision}");
            }
            assert_eq!(events.next(), None);
        }
    }
    assert!(told > 1_000, "{told} events are too few to mean something");
}

fn put(store: &mut Store, key: &[u8]) {
    store.put(&Put { key: key.into(), ..Put::default() }).expect("it has a key");
}

/// b is removed at revision 4, and the store is compacted there. Whoever has read revision 4
/// watches from there on, and is told what happened at 4, the removal too. What was before is gone.
#[test]
fn the_compacted_revision_itself_can_be_watched() {
    let mut store = Store::default();
    for key in [b"a", b"b"] {
        put(&mut store, key);
    }
    let delete = Delete { wanted: Wanted::one(b"b"), previous: false };
    store.delete(&delete).expect("it has a key");
    put(&mut store, b"c");
    store.compact(4).expect("it is there");
    let watched = Watched { wanted: Wanted::all(), ..Watched::default() };
    let store = Store::load(&store.save()).expect("it was saved");
    let told = watch(&store, &watched, 4);
    let told: Vec<_> =
        told.iter().map(|one| (&*one.key, one.revision, one.value.is_some())).collect();
    assert_eq!(told, [(&b"b"[..], 4, false), (b"c", 5, true)]);
    assert_eq!(store.events(&watched, 3), Err(Error::Compacted));
}

/// What is long is told in parts, and no revision is in two of them.
#[test]
fn a_long_past_comes_in_parts() {
    let mut store = Store::default();
    let value = vec![b'x'; 300_000];
    for _ in 0..10 {
        let put = Put { key: b"k".into(), value: value.clone().into(), ..Put::default() };
        store.put(&put).expect("it has a key");
    }
    for _ in 0..30_000 {
        put(&mut store, b"other");
    }
    for wanted in [Wanted::one(b"k"), Wanted::from(b"k", b"l")] {
        let watched = Watched { wanted, ..Watched::default() };
        let first = store.events(&watched, 0).expect("nothing is compacted");
        assert_eq!((first.events.len(), first.next), (4, 6));
        assert_eq!(watch(&store, &watched, 0).len(), 10);
    }
}

#[test]
fn filters_leave_out_what_is_not_wanted() {
    let mut store = Store::default();
    put(&mut store, b"a");
    store.delete(&Delete { wanted: Wanted::one(b"a"), previous: false }).expect("it has a key");
    for (no_puts, no_deletes, told) in
        [(false, false, 2), (true, false, 1), (false, true, 1), (true, true, 0)]
    {
        let watched = Watched { wanted: Wanted::all(), no_puts, no_deletes, ..Watched::default() };
        assert_eq!(watch(&store, &watched, 1).len(), told);
    }
}
