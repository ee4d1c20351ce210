//! Tests the storage quota and the NOSPACE alarm.

use quorate_mvcc::{
    Command, CommandResult, Delete, Error, KeyRange, Put, Quota, Store, Txn, TxnOperation,
};
use quorate_seeds::{seed, size};

fn put(key: &str, bytes: usize) -> Command {
    Command::Put(Put { key: key.into(), value: vec![7; bytes].into(), ..Put::default() })
}

fn alarm(member: u64, raised: bool) -> Command {
    Command::Alarm { member, raised }
}

/// Of ten values of 1,000 bytes, four fit in a quota of 5,000. After that even a small write is
/// rejected until space is freed and the alarm is deactivated.
#[test]
fn writes_beyond_the_quota_are_rejected() {
    let mut store = Store::default();
    let quota = Command::Quota(Quota { bytes: 5_000, member: 9 });
    assert_eq!(store.apply(&quota), Ok(CommandResult::Alarm(false)));
    let accepted = (0..10).filter(|at| store.apply(&put(&format!("{at}"), 1_000)).is_ok()).count();
    assert_eq!((accepted, store.revision()), (4, 5));
    assert!(store.bytes() <= 5_000 && store.alarms().iter().eq([&9]));
    let puts = Txn {
        failure: vec![TxnOperation::Put(Put { key: b"x".into(), ..Put::default() })],
        ..Txn::default()
    };
    for refused in [put("x", 0), Command::Txn(puts), Command::Grant { id: 1, ttl: 10 }] {
        assert_eq!(store.apply(&refused), Err(Error::NoSpace), "{refused:?}");
    }
    let all = Command::Delete(Delete { key_range: KeyRange::all(), previous: false });
    for done in [all, Command::Compact(6)] {
        assert!(store.apply(&done).is_ok(), "{done:?}");
    }
    assert_eq!(store.bytes(), 0);
    assert_eq!(store.apply(&put("x", 0)), Err(Error::NoSpace));
    assert_eq!(store.apply(&alarm(8, false)), Ok(CommandResult::Alarm(false)));
    assert_eq!(store.apply(&alarm(9, false)), Ok(CommandResult::Alarm(true)));
    assert!(store.apply(&put("x", 0)).is_ok());
    // A put that exceeds the quota raises the alarm again.
    assert_eq!(store.apply(&put("x", 5_000)), Err(Error::NoSpace));
    assert!(store.alarms().iter().eq([&9]));
}

/// An alarm can be raised manually for any member, and survives a snapshot.
#[test]
fn alarms_and_the_quota_are_part_of_the_state() {
    let mut store = Store::default();
    for (command, expected) in
        [(alarm(3, true), true), (alarm(3, true), true), (alarm(1, true), true)]
    {
        assert_eq!(Command::decode(&command.encode()), Ok(command.clone()));
        assert_eq!(store.apply(&command), Ok(CommandResult::Alarm(expected)));
    }
    let quota = Command::Quota(Quota { bytes: 1 << 40, member: u64::MAX });
    assert_eq!(Command::decode(&quota.encode()), Ok(quota.clone()));
    store.apply(&quota).expect("it is never refused");
    let loaded = Store::load(&store.save()).expect("it was saved");
    assert_eq!(loaded, store);
    assert_eq!((loaded.alarms().len(), loaded.quota().bytes), (2, 1 << 40));
}

/// The store's size depends only on what it retains, not on the commands that led there.
#[test]
fn size_equals_the_retained_changes_and_leases() {
    let mut generator = crate::request_generator::RequestGenerator::new(seed(3));
    generator.leases = true;
    let mut store = Store::default();
    for _ in 0..size(800, 2_000) {
        let _ = store.apply(&generator.command());
        (generator.revision, generator.compacted) =
            (store.revision(), store.compacted().unwrap_or(0));
        let mut bytes = 64 * store.leases().count();
        let Ok(()) = store.for_each_change(|one| {
            // The tombstones of the compacted revision are kept for watchers, and do not count.
            if one.value.is_some() || Some(one.at.main) > store.compacted() {
                bytes += 64 + one.key.len() + one.value.map_or(0, |stored| stored.value.len());
            }
            Ok::<(), std::convert::Infallible>(())
        });
        assert_eq!(store.bytes(), bytes as u64);
    }
}
