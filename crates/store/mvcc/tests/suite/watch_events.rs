//! Checks watch events against the contents of the store at each revision.

use std::collections::BTreeMap;

use quorate_mvcc::{
    Bytes, Delete, Error, Event, KeyRange, KeyValue, Put, Range, Store, WatchFilter,
};
use quorate_seeds::seeds;

use crate::random_stores;
use crate::request_generator::RequestGenerator;

/// Returns the key-value pairs in `key_range` at `revision`.
fn contents_at(store: &Store, key_range: &KeyRange, revision: i64) -> BTreeMap<Bytes, KeyValue> {
    // A range request at revision 0 would read the current revision.
    if revision == 0 {
        return BTreeMap::new();
    }
    let range = Range { key_range: key_range.clone(), revision, ..Range::default() };
    let found = store.range(&range).expect("it is not compacted").found;
    found.into_iter().map(|one| (one.key.clone(), one)).collect()
}

/// Returns all events from revision `from` on, read batch by batch.
fn watch(store: &Store, filter: &WatchFilter, mut from: i64) -> Vec<Event> {
    let mut all = Vec::new();
    while from <= store.revision() {
        let more = store.events(filter, from).expect("it is not compacted");
        assert!(more.next > from && more.events.iter().all(|event| event.revision < more.next));
        from = more.next;
        all.extend(more.events);
    }
    all
}

#[test]
fn events_are_the_differences_between_revisions() {
    let mut delivered = 0;
    for seed in seeds(60, 600) {
        let mut generator = RequestGenerator::new(seed);
        generator.leases = seed % 2 == 0;
        let store = random_stores::random_store(&mut generator, 60);
        let from = store.compacted().unwrap_or(0).max(0) + 1;
        for key_range in [KeyRange::all(), KeyRange::one(b"a"), KeyRange::from(b"aa", b"c")] {
            let filter = WatchFilter { key_range, previous: true, ..WatchFilter::default() };
            let mut events = watch(&store, &filter, from).into_iter().peekable();
            for revision in from..=store.revision() {
                let before = contents_at(&store, &filter.key_range, revision - 1);
                let now = contents_at(&store, &filter.key_range, revision);
                let mut changed = BTreeMap::new();
                while let Some(event) = events.next_if(|event| event.revision == revision) {
                    delivered += 1;
                    assert_eq!(event.previous.as_ref(), before.get(&event.key), "seed {seed}");
                    // A transaction may create a key and delete it again, which no revision shows.
                    let was_created =
                        changed.remove(&event.key).is_some() && event.previous.is_none();
                    if !(was_created && event.value.is_none()) {
                        changed.insert(event.key, event.value);
                    }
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
    assert!(delivered > 1_000, "{delivered} events are too few to mean something");
}

fn put(store: &mut Store, key: &[u8]) {
    store.put(&Put { key: key.into(), ..Put::default() }).expect("it has a key");
}

/// Key b is deleted at revision 4, and the store is compacted to 4. A watcher that starts at 4
/// still receives that deletion; one that starts earlier gets a compaction error.
#[test]
fn the_compacted_revision_itself_can_be_watched() {
    let mut store = Store::default();
    for key in [b"a", b"b"] {
        put(&mut store, key);
    }
    let delete = Delete { key_range: KeyRange::one(b"b"), previous: false };
    store.delete(&delete).expect("it has a key");
    put(&mut store, b"c");
    store.compact(4).expect("it is there");
    let filter = WatchFilter { key_range: KeyRange::all(), ..WatchFilter::default() };
    let store = Store::load(&store.save()).expect("it was saved");
    let delivered = watch(&store, &filter, 4);
    let delivered: Vec<_> =
        delivered.iter().map(|one| (&*one.key, one.revision, one.value.is_some())).collect();
    assert_eq!(delivered, [(&b"b"[..], 4, false), (b"c", 5, true)]);
    assert_eq!(store.events(&filter, 3), Err(Error::Compacted));
}

/// The watch events of a long history are read in several batches of bounded size, none of which
/// splits a revision.
#[test]
fn long_history_is_read_in_batches() {
    let mut store = Store::default();
    let value = vec![b'x'; 300_000];
    for _ in 0..10 {
        let put = Put { key: b"k".into(), value: value.clone().into(), ..Put::default() };
        store.put(&put).expect("it has a key");
    }
    for _ in 0..30_000 {
        put(&mut store, b"other");
    }
    for key_range in [KeyRange::one(b"k"), KeyRange::from(b"k", b"l")] {
        let filter = WatchFilter { key_range, ..WatchFilter::default() };
        let first = store.events(&filter, 0).expect("nothing is compacted");
        assert_eq!((first.events.len(), first.next), (4, 6));
        assert_eq!(watch(&store, &filter, 0).len(), 10);
    }
}

#[test]
fn filters_drop_puts_or_deletes() {
    let mut store = Store::default();
    put(&mut store, b"a");
    store
        .delete(&Delete { key_range: KeyRange::one(b"a"), previous: false })
        .expect("it has a key");
    for (no_puts, no_deletes, delivered) in
        [(false, false, 2), (true, false, 1), (false, true, 1), (true, true, 0)]
    {
        let filter = WatchFilter {
            key_range: KeyRange::all(),
            no_puts,
            no_deletes,
            ..WatchFilter::default()
        };
        assert_eq!(watch(&store, &filter, 1).len(), delivered);
    }
}
