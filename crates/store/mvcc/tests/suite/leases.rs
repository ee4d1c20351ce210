//! Tests leases and their attached keys.

use std::collections::{BTreeMap, BTreeSet};

use quorate_mvcc::{
    Command, CommandResult, Error, Expirable, KeyRange, Put, Range, Store, TTL_MAX,
};
use quorate_seeds::seeds;

use crate::random_stores;
use crate::request_generator::RequestGenerator;

fn put(key: &[u8], lease: i64) -> Command {
    Command::Put(Put { key: key.into(), lease, ..Put::default() })
}

fn keys(store: &Store, lease: i64) -> Vec<Vec<u8>> {
    let lease = store.lease(lease).expect("it is there");
    lease.keys.iter().map(|key| key.to_vec()).collect()
}

/// Keys a, b and c are attached to two leases. Revoking the first deletes its keys in one revision
/// and leaves the other key.
#[test]
fn revoking_a_lease_deletes_its_keys() {
    let mut store = Store::default();
    let mut done = |command| store.apply(&command);
    assert_eq!(done(put(b"a", 7)), Err(Error::LeaseNotFound));
    assert_eq!(done(Command::Grant { id: 7, ttl: 10 }), Ok(CommandResult::Lease(1)));
    assert_eq!(done(Command::Grant { id: 8, ttl: 10 }), Ok(CommandResult::Lease(1)));
    for (key, lease) in [(b"b", 7), (b"a", 7), (b"c", 8)] {
        assert!(done(put(key, lease)).is_ok());
    }
    assert_eq!(done(Command::Revoke(7)), Ok(CommandResult::Lease(5)));
    assert_eq!(done(Command::Revoke(7)), Err(Error::LeaseNotFound));
    let all = store.range(&Range { key_range: KeyRange::all(), ..Range::default() });
    let left: Vec<Vec<u8>> =
        all.expect("it can be read").found.iter().map(|one| one.key.to_vec()).collect();
    assert_eq!(left, [b"c"]);
}

/// A put attaches its key to its lease, or detaches it, unless it has `ignore_lease`.
#[test]
fn key_is_attached_to_the_lease_of_its_last_put() {
    let mut store = Store::default();
    for id in [1, 2] {
        store.grant(id, 10).expect("the number is free");
    }
    store.apply(&put(b"k", 1)).expect("the lease is there");
    assert_eq!(keys(&store, 1), [b"k"]);
    store.apply(&put(b"k", 2)).expect("the lease is there");
    assert_eq!((keys(&store, 1), keys(&store, 2)), (vec![], vec![b"k".to_vec()]));
    let kept = Put { key: b"k".into(), ignore_lease: true, ..Put::default() };
    store.put(&kept).expect("the key is there");
    assert_eq!(keys(&store, 2), [b"k"]);
    store.apply(&put(b"k", 0)).expect("it needs no lease");
    assert_eq!(keys(&store, 2), Vec::<Vec<u8>>::new());
}

/// A lease and a session may have the same number, or opposite ones.
#[test]
fn the_end_of_a_session_ends_no_lease() {
    let (mut store, ids) = (Store::default(), [i64::MIN, -1, 1]);
    ids.iter().for_each(|id| store.grant(*id, 10).expect("the number is free"));
    store.expire(&[Expirable::Session(1)]);
    let mut store = Store::load(&store.save()).expect("it is whole");
    assert!(store.leases().map(|(id, _)| id).eq(ids));
    store.expire(&ids.map(Expirable::Lease));
    assert_eq!(store.leases().count(), 0);
}

#[test]
fn invalid_grants_are_rejected() {
    let mut store = Store::default();
    for (id, ttl, refused) in
        [(0, 10, Error::LeaseExists), (1, TTL_MAX + 1, Error::LeaseTtlTooLarge)]
    {
        assert_eq!(store.grant(id, ttl), Err(refused));
    }
    assert_eq!(store.grant(1, TTL_MAX), Ok(()));
    assert_eq!(store.grant(1, 1), Err(Error::LeaseExists));
}

/// After any commands, and after a reload, each lease holds exactly the keys whose last put names
/// it.
#[test]
fn lease_key_sets_match_the_keys_lease_ids() {
    let mut met = 0;
    for seed in seeds(100, 1_000) {
        let mut generator = RequestGenerator::new(seed);
        generator.leases = true;
        let store = random_stores::random_store(&mut generator, 80);
        let all = store.range(&Range { key_range: KeyRange::all(), ..Range::default() });
        let mut named = BTreeMap::<i64, BTreeSet<_>>::new();
        for one in all.expect("it can be read").found {
            named.entry(one.lease).or_default().insert(one.key);
        }
        for (id, lease) in store.leases() {
            met += lease.keys.len();
            assert!(lease.keys.iter().eq(&named.remove(&id).unwrap_or_default()), "seed {seed}");
        }
        assert!(named.keys().all(|id| *id == 0), "seed {seed}: a key outlives its lease");
        assert_eq!(Store::load(&store.save()).as_ref(), Ok(&store), "seed {seed}");
    }
    assert!(met > 50, "{met} keys with a lease are too few to mean something");
}
