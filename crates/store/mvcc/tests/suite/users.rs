//! Users, and what they may do.

use quorate_mvcc::{
    Access, Caller, Change, Command, Compare, Delete, Done, Error, Operation, Put, Range, Relation,
    Secret, Store, Txn, UserError, Wanted,
};

use crate::damage::{self, Tally};
use crate::draw::Draw;

fn secret(text: &str) -> Secret {
    Secret(text.into())
}

fn change(store: &mut Store, change: Change) -> Result<Done, Error> {
    store.apply(&Command::Users(change))
}

/// A store with the users root and ann, whose role has these permissions.
fn with_ann(granted: &[(&[u8], &[u8], Access)]) -> Store {
    let mut store = Store::default();
    let add = |name: &str| {
        let password = secret(name);
        Change::AddUser { name: name.into(), password, no_password: false }
    };
    let grant = |user: &str, role: &str| Change::GrantRole { user: user.into(), role: role.into() };
    let roles = [add("root"), add("ann"), Change::AddRole("r".into()), grant("ann", "r")];
    let permissions = granted.iter().map(|(key, end, access)| Change::GrantPermission {
        role: "r".into(),
        wanted: Wanted::from(key, end),
        access: *access,
    });
    let enabled = [grant("root", "root"), Change::Enable];
    for one in roles.into_iter().chain(permissions).chain(enabled) {
        change(&mut store, one).expect("nothing is there before");
    }
    store
}

/// Somebody who has logged in.
fn log_in(store: &mut Store, name: &str) -> (i64, Caller) {
    let since = store.users().user(name).expect("there is one").since;
    let login = Change::Login { user: name.into(), since, token: secret("token") };
    let Ok(Done::Login(session)) = change(store, login) else { panic!("{name} can log in") };
    let caller = store.users().caller(session, b"token").expect("the session has begun");
    (session, caller)
}

fn by(caller: &Caller, command: Command) -> Command {
    Command::By(caller.clone(), command.into())
}

fn put(key: &[u8]) -> Put {
    Put { key: key.into(), ..Put::default() }
}

const DENIED: Error = Error::Users(UserError::Denied);
const TOKEN: Error = Error::Users(UserError::Token);
const NO_USER: Error = Error::Users(UserError::NoUser);

/// ann waits with a write while her password is changed: it is not done. With the new password it
/// is, until root takes her role away.
#[test]
fn a_right_that_is_gone_is_not_used_by_who_waited() {
    let mut store = with_ann(&[(b"a", b"", Access::Write)]);
    let (session, ann) = log_in(&mut store, "ann");
    let (_, root) = log_in(&mut store, "root");
    let write = |caller: &Caller| by(caller, Command::Put(put(b"a")));
    assert!(store.apply(&write(&ann)).is_ok());
    let set = Change::SetPassword { name: "ann".into(), password: secret("new") };
    assert_eq!(store.apply(&by(&ann, Command::Users(set.clone()))), Err(DENIED));
    assert!(store.apply(&by(&root, Command::Users(set))).is_ok());
    assert_eq!(store.users().caller(session, b"token"), None);
    assert_eq!(store.apply(&write(&ann)), Err(TOKEN));
    let (_, ann) = log_in(&mut store, "ann");
    assert!(store.apply(&write(&ann)).is_ok());
    let revoke = Change::RevokeRole { user: "ann".into(), role: "r".into() };
    assert!(store.apply(&by(&root, Command::Users(revoke))).is_ok());
    assert_eq!(store.apply(&write(&ann)), Err(DENIED));
}

/// What hides in a transaction is looked at as what stands alone: reads, old values, leases, and
/// transactions in transactions.
#[test]
fn a_transaction_permits_nothing_more() {
    let mut store = with_ann(&[(b"a", b"", Access::Write)]);
    let (_, root) = log_in(&mut store, "root");
    let (_, ann) = log_in(&mut store, "ann");
    for command in [Command::Grant { id: 7, ttl: 9 }, Command::Put(Put { lease: 7, ..put(b"b") })] {
        store.apply(&by(&root, command)).expect("root may do everything");
    }
    let read = || Range { wanted: Wanted::one(b"a"), ..Range::default() };
    let delete = |key: &[u8], previous| Delete { wanted: Wanted::one(key), previous };
    for (operation, allowed) in [
        (Operation::Put(put(b"a")), true),
        (Operation::Put(put(b"b")), false),
        (Operation::Put(Put { previous: true, ..put(b"a") }), false),
        (Operation::Put(Put { lease: 7, ..put(b"a") }), false),
        (Operation::Delete(delete(b"a", false)), true),
        (Operation::Delete(delete(b"a", true)), false),
        (Operation::Range(read()), false),
    ] {
        let txn = |operation| Txn { failure: vec![operation], ..Txn::default() };
        for txn in [txn(operation.clone()), txn(Operation::Txn(txn(operation)))] {
            let done = store.clone().apply(&by(&ann, Command::Txn(txn.clone())));
            assert_eq!(done.is_ok(), allowed, "{txn:?}: {done:?}");
        }
    }
    let compare = Compare::Version(Wanted::one(b"a"), Relation::Equal, 0);
    let txn = Txn { compare: vec![compare], ..Txn::default() };
    assert_eq!(store.apply(&by(&ann, Command::Txn(txn))), Err(DENIED));
}

/// A lease goes with those who can write all its keys.
#[test]
fn a_lease_is_for_those_who_can_write_its_keys() {
    let mut store = with_ann(&[(b"a", b"b", Access::ReadWrite)]);
    let (_, root) = log_in(&mut store, "root");
    let (_, ann) = log_in(&mut store, "ann");
    assert_eq!(store.apply(&Command::Grant { id: 7, ttl: 9 }), Err(NO_USER));
    store.apply(&by(&ann, Command::Grant { id: 7, ttl: 9 })).expect("any user may");
    let with = |key| Command::Put(Put { lease: 7, ..put(key) });
    store.apply(&by(&ann, with(b"a"))).expect("it is hers");
    store.apply(&by(&root, with(b"x"))).expect("root may do everything");
    assert_eq!(store.apply(&by(&ann, with(b"a"))), Err(DENIED));
    assert_eq!(store.apply(&by(&ann, Command::Revoke(7))), Err(DENIED));
    assert_eq!(store.permit_lease_keys(&ann, 7), Err(DENIED));
    store.apply(&by(&root, Command::Revoke(7))).expect("root may do everything");
}

/// Time ends a session, as it ends leases; switching users off ends all.
#[test]
fn a_session_ends() {
    let mut store = with_ann(&[]);
    let sessions = ["ann", "ann", "root"].map(|name| log_in(&mut store, name).0);
    let there = |store: &Store| sessions.map(|one| store.granted(-one).is_some());
    store.apply(&Command::CountIn(3)).expect("it needs nobody");
    let expire = |term| Command::Expire { ids: vec![-sessions[0]], term };
    store.apply(&expire(2)).expect("it needs nobody");
    assert_eq!(there(&store), [true; 3]);
    store.apply(&expire(3)).expect("it needs nobody");
    assert_eq!(there(&store), [false, true, true]);
    assert_eq!(store.users().caller(sessions[1], b"another"), None);
    let root = Caller::User { name: "root".into(), since: None };
    store.apply(&by(&root, Command::Users(Change::Disable))).expect("root may do everything");
    assert_eq!(there(&store), [false; 3]);
    assert!(store.apply(&Command::Put(put(b"x"))).is_ok());
}

/// Ranges are allowed if all keys in them are: compared with asking key by key.
#[test]
fn a_range_is_allowed_if_its_keys_are() {
    let letters = ["", "a", "b", "ab", "ba", "c"];
    let keys: Vec<Vec<u8>> = letters
        .iter()
        .flat_map(|key| [key.as_bytes().to_vec(), [key.as_bytes(), b"\0"].concat()])
        .filter(|key| !key.is_empty())
        .collect();
    // Between two bounds there is at most one key more, and after the last those that only an open
    // end has.
    let between = keys.iter().map(|key| [key, &b"\0"[..]].concat());
    let all: Vec<Vec<u8>> = keys.iter().cloned().chain(between).chain([vec![b'z']]).collect();
    let (mut draw, mut allowed) = (Draw::new(5), 0);
    for _ in 0..3000 {
        let key = |draw: &mut Draw| keys[draw.below(keys.len())].clone();
        let range = |draw: &mut Draw| {
            let end = if draw.odds(30) { Vec::new() } else { key(draw) };
            (key(draw), end)
        };
        let granted: Vec<_> = (0..3).map(|_| range(&mut draw)).collect();
        let roles: Vec<_> =
            granted.iter().map(|(key, end)| (&key[..], &end[..], Access::Read)).collect();
        let mut store = with_ann(&roles);
        let (_, ann) = log_in(&mut store, "ann");
        let (key, end) = range(&mut draw);
        let wanted = Wanted { key, end };
        if wanted.is_empty() {
            continue;
        }
        let has = |key: &Vec<u8>| granted.iter().any(|(k, e)| Wanted::from(k, e).has(key));
        let may = all.iter().filter(|key| wanted.has(key)).all(has);
        assert_eq!(store.users().allow_read(&ann, &wanted).is_ok(), may, "{wanted:?} {granted:?}");
        allowed += u32::from(may);
    }
    assert!(allowed > 100, "{allowed} are too few to mean something");
}

/// Whatever happens to users, it is loaded as it was saved; changed bytes are refused, or are
/// others that are written so.
#[test]
fn users_are_kept_as_they_are() {
    let (mut commands, mut snapshots, mut enabled) = (Tally::default(), Tally::default(), 0);
    for seed in 0..150 {
        let mut draw = Draw::new(seed);
        (draw.leases, draw.users) = (seed % 2 == 0, true);
        let mut store = damage::store(&mut draw, 120);
        enabled += u32::from(store.users().is_enabled());
        assert_eq!(Store::load(&store.save()).as_ref(), Ok(&store), "seed {seed}");
        for _ in 0..20 {
            commands += damage::command(&mut draw, &mut store);
        }
        snapshots += damage::snapshot(&mut draw, 60);
    }
    assert!(enabled > 20, "{enabled} stores with users switched on are too few");
    assert!(commands.read > 100 && snapshots.read > 20, "{commands:?} {snapshots:?}");
}

/// Nobody reads a password's hash, or a token's, in what is told of a command.
#[test]
fn secrets_are_not_told() {
    let login = Change::Login { user: "ann".into(), since: 1, token: secret("xyzzy") };
    let store = with_ann(&[]);
    for told in [format!("{login:?}"), format!("{:?}", store.users())] {
        assert!(told.contains("ann") && !told.contains("xyzzy") && !told.contains("120"), "{told}");
    }
}
