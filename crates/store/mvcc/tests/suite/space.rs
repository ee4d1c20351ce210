//! The quota, and the alarm that there is no room.

use quorate_mvcc::{Command, Delete, Done, Error, Operation, Put, Quota, Store, Txn, Wanted};

fn put(key: &str, bytes: usize) -> Command {
    Command::Put(Put { key: key.into(), value: vec![7; bytes].into(), ..Put::default() })
}

fn alarm(member: u64, raised: bool) -> Command {
    Command::Alarm { member, raised }
}

/// Ten values of 1,000 bytes are put into a store that may have 5,000: four fit. Then nothing is
/// taken that makes it larger, not even a small key, until there is room and the alarm is ended.
#[test]
fn nothing_is_taken_beyond_the_quota() {
    let mut store = Store::default();
    let quota = Command::Quota(Quota { bytes: 5_000, member: 9 });
    assert_eq!(store.apply(&quota), Ok(Done::Alarm(false)));
    let taken = (0..10).filter(|at| store.apply(&put(&format!("{at}"), 1_000)).is_ok()).count();
    assert_eq!((taken, store.revision()), (4, 5));
    assert!(store.bytes() <= 5_000 && store.alarms().iter().eq([&9]));
    let puts = Txn {
        failure: vec![Operation::Put(Put { key: b"x".into(), ..Put::default() })],
        ..Txn::default()
    };
    for refused in [put("x", 0), Command::Txn(puts), Command::Grant { id: 1, ttl: 10 }] {
        assert_eq!(store.apply(&refused), Err(Error::NoSpace), "{refused:?}");
    }
    let all = Command::Delete(Delete { wanted: Wanted::all(), previous: false });
    for done in [all, Command::Compact(6)] {
        assert!(store.apply(&done).is_ok(), "{done:?}");
    }
    assert_eq!(store.bytes(), 0);
    assert_eq!(store.apply(&put("x", 0)), Err(Error::NoSpace));
    assert_eq!(store.apply(&alarm(8, false)), Ok(Done::Alarm(false)));
    assert_eq!(store.apply(&alarm(9, false)), Ok(Done::Alarm(true)));
    assert!(store.apply(&put("x", 0)).is_ok());
    // Without room it is back with the next put.
    assert_eq!(store.apply(&put("x", 5_000)), Err(Error::NoSpace));
    assert!(store.alarms().iter().eq([&9]));
}

/// The alarm may be raised by hand, in any name; it goes with the state.
#[test]
fn alarms_and_the_quota_are_part_of_the_state() {
    let mut store = Store::default();
    for (command, due) in [(alarm(3, true), true), (alarm(3, true), true), (alarm(1, true), true)] {
        assert_eq!(Command::decode(&command.encode()), Ok(command.clone()));
        assert_eq!(store.apply(&command), Ok(Done::Alarm(due)));
    }
    let quota = Command::Quota(Quota { bytes: 1 << 40, member: u64::MAX });
    assert_eq!(Command::decode(&quota.encode()), Ok(quota.clone()));
    store.apply(&quota).expect("it is never refused");
    let loaded = Store::load(&store.save()).expect("it was saved");
    assert_eq!(loaded, store);
    assert_eq!((loaded.alarms().len(), loaded.quota().bytes), (2, 1 << 40));
}

/// What a store counts as is what is kept of it, however it came there.
#[test]
fn the_size_is_that_of_what_is_kept() {
    let mut draw = crate::draw::Draw::new(3);
    draw.leases = true;
    let mut store = Store::default();
    for _ in 0..2_000 {
        let _ = store.apply(&draw.command());
        (draw.revision, draw.compacted) = (store.revision(), store.compacted().unwrap_or(0));
        let mut bytes = 64 * store.leases().count();
        let Ok(()) = store.each_kept(|one| {
            // The tombstones of the compacted revision are kept for watchers, and do not count.
            if one.value.is_some() || Some(one.at.main) > store.compacted() {
                bytes += 64 + one.key.len() + one.value.map_or(0, |there| there.value.len());
            }
            Ok::<(), std::convert::Infallible>(())
        });
        assert_eq!(store.bytes(), bytes as u64);
    }
}
