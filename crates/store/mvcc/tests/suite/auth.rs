//! Tests authentication and role-based access control.

use quorate_mvcc::{
    AuthChange, AuthError, Caller, Command, CommandResult, Compare, CompareOp, Delete, Error,
    Expirable, KeyRange, PermissionType, Put, Range, SecretHash, Store, Txn, TxnOperation,
};
use quorate_seeds::seeds;

use crate::fuzz_corpus::neighbours;
use crate::request_generator::RequestGenerator;
use crate::{fuzz_store, random_stores};

fn secret(text: &str) -> SecretHash {
    SecretHash(text.into())
}

fn change(store: &mut Store, change: AuthChange) -> Result<CommandResult, Error> {
    store.apply(&Command::Users(change))
}

/// Returns a store with auth enabled and two users, root and ann. Ann's role has the `granted`
/// permissions.
fn with_ann(granted: &[(&[u8], &[u8], PermissionType)]) -> Store {
    let mut store = Store::default();
    let add = |name: &str| {
        let password = secret(name);
        AuthChange::AddUser { name: name.into(), password, no_password: false }
    };
    let grant =
        |user: &str, role: &str| AuthChange::GrantRole { user: user.into(), role: role.into() };
    let roles = [add("root"), add("ann"), AuthChange::AddRole("r".into()), grant("ann", "r")];
    let permissions = granted.iter().map(|(key, end, access)| AuthChange::GrantPermission {
        role: "r".into(),
        key_range: KeyRange::from(key, end),
        access: *access,
    });
    let enabled = [grant("root", "root"), AuthChange::Enable];
    for one in roles.into_iter().chain(permissions).chain(enabled) {
        change(&mut store, one).expect("nothing is there before");
    }
    store
}

/// Logs a user in. Returns the session number and the caller identity.
fn log_in(store: &mut Store, name: &str) -> (i64, Caller) {
    let password_revision = store.users().user(name).expect("there is one").password_revision;
    let login = AuthChange::Login { user: name.into(), password_revision, token: secret("token") };
    let Ok(CommandResult::Login(session)) = change(store, login) else {
        panic!("{name} can log in")
    };
    let caller = store.users().caller(session, b"token").expect("the session has begun");
    (session, caller)
}

fn as_user(caller: &Caller, command: Command) -> Command {
    Command::AsUser(caller.clone(), command.into())
}

fn put(key: &[u8]) -> Put {
    Put { key: key.into(), ..Put::default() }
}

const DENIED: Error = Error::Users(AuthError::PermissionDenied);
const TOKEN: Error = Error::Users(AuthError::InvalidToken);
const NO_USER: Error = Error::Users(AuthError::EmptyUserName);

/// A write that ann sent before her password changed is rejected. After a new login her writes
/// succeed, until root revokes her role.
#[test]
fn in_flight_command_cannot_use_a_revoked_permission() {
    let mut store = with_ann(&[(b"a", b"", PermissionType::Write)]);
    let (session, ann) = log_in(&mut store, "ann");
    let (_, root) = log_in(&mut store, "root");
    let write = |caller: &Caller| as_user(caller, Command::Put(put(b"a")));
    assert!(store.apply(&write(&ann)).is_ok());
    let set = AuthChange::SetPassword { name: "ann".into(), password: secret("new") };
    assert_eq!(store.apply(&as_user(&ann, Command::Users(set.clone()))), Err(DENIED));
    assert!(store.apply(&as_user(&root, Command::Users(set))).is_ok());
    assert_eq!(store.users().caller(session, b"token"), None);
    assert_eq!(store.apply(&write(&ann)), Err(TOKEN));
    let (_, ann) = log_in(&mut store, "ann");
    assert!(store.apply(&write(&ann)).is_ok());
    let revoke = AuthChange::RevokeRole { user: "ann".into(), role: "r".into() };
    assert!(store.apply(&as_user(&root, Command::Users(revoke))).is_ok());
    assert_eq!(store.apply(&write(&ann)), Err(DENIED));
}

/// Operations in a transaction need the same permissions as standalone ones, including reads,
/// previous values, leases and nested transactions.
#[test]
fn transactions_do_not_bypass_permissions() {
    let mut store = with_ann(&[(b"a", b"", PermissionType::Write)]);
    let (_, root) = log_in(&mut store, "root");
    let (_, ann) = log_in(&mut store, "ann");
    for command in [Command::Grant { id: 7, ttl: 9 }, Command::Put(Put { lease: 7, ..put(b"b") })] {
        store.apply(&as_user(&root, command)).expect("root may do everything");
    }
    let read = || Range { key_range: KeyRange::one(b"a"), ..Range::default() };
    let delete = |key: &[u8], previous| Delete { key_range: KeyRange::one(key), previous };
    for (operation, allowed) in [
        (TxnOperation::Put(put(b"a")), true),
        (TxnOperation::Put(put(b"b")), false),
        (TxnOperation::Put(Put { previous: true, ..put(b"a") }), false),
        (TxnOperation::Put(Put { lease: 7, ..put(b"a") }), false),
        (TxnOperation::Delete(delete(b"a", false)), true),
        (TxnOperation::Delete(delete(b"a", true)), false),
        (TxnOperation::Range(read()), false),
    ] {
        let txn = |operation| Txn { failure: vec![operation], ..Txn::default() };
        for txn in [txn(operation.clone()), txn(TxnOperation::Txn(txn(operation)))] {
            let done = store.clone().apply(&as_user(&ann, Command::Txn(txn.clone())));
            assert_eq!(done.is_ok(), allowed, "{txn:?}: {done:?}");
        }
    }
    let compare = Compare::Version(KeyRange::one(b"a"), CompareOp::Equal, 0);
    let txn = Txn { compare: vec![compare], ..Txn::default() };
    assert_eq!(store.apply(&as_user(&ann, Command::Txn(txn))), Err(DENIED));
}

#[test]
fn lease_use_needs_write_permission_on_its_keys() {
    let mut store = with_ann(&[(b"a", b"b", PermissionType::ReadWrite)]);
    let (_, root) = log_in(&mut store, "root");
    let (_, ann) = log_in(&mut store, "ann");
    assert_eq!(store.apply(&Command::Grant { id: 7, ttl: 9 }), Err(NO_USER));
    store.apply(&as_user(&ann, Command::Grant { id: 7, ttl: 9 })).expect("any user may");
    let with = |key| Command::Put(Put { lease: 7, ..put(key) });
    store.apply(&as_user(&ann, with(b"a"))).expect("it is hers");
    store.apply(&as_user(&root, with(b"x"))).expect("root may do everything");
    assert_eq!(store.apply(&as_user(&ann, with(b"a"))), Err(DENIED));
    assert_eq!(store.apply(&as_user(&ann, Command::Revoke(7))), Err(DENIED));
    assert_eq!(store.authorise_lease_keys(&ann, 7), Err(DENIED));
    store.apply(&as_user(&root, Command::Revoke(7))).expect("root may do everything");
}

#[test]
fn sessions_end_on_expiry_or_auth_disable() {
    let mut store = with_ann(&[]);
    let sessions = ["ann", "ann", "root"].map(|name| log_in(&mut store, name).0);
    let live =
        |store: &Store| sessions.map(|one| store.granted_ttl(Expirable::Session(one)).is_some());
    store.expire(&[sessions[0], -sessions[0]].map(Expirable::Lease));
    assert_eq!(live(&store), [true; 3]);
    store.apply(&Command::Expire(vec![Expirable::Session(sessions[0])])).expect("it needs nobody");
    assert_eq!(live(&store), [false, true, true]);
    assert_eq!(store.users().caller(sessions[1], b"another"), None);
    let root = Caller::User { name: "root".into(), password_revision: None };
    store
        .apply(&as_user(&root, Command::Users(AuthChange::Disable)))
        .expect("root may do everything");
    assert_eq!(live(&store), [false; 3]);
    assert!(store.apply(&Command::Put(put(b"x"))).is_ok());
}

/// Compares the permission check for a range with checking each of its keys.
#[test]
fn a_range_is_allowed_if_its_keys_are() {
    let letters = ["", "a", "b", "ab", "ba", "c"];
    let keys: Vec<Vec<u8>> = letters
        .iter()
        .flat_map(|key| [key.as_bytes().to_vec(), [key.as_bytes(), b"\0"].concat()])
        .filter(|key| !key.is_empty())
        .collect();
    // Sample keys: each bound, its immediate successor, and one key that only an unbounded range
    // contains.
    let between = keys.iter().map(|key| [key, &b"\0"[..]].concat());
    let all: Vec<Vec<u8>> = keys.iter().cloned().chain(between).chain([vec![b'z']]).collect();
    let (mut generator, mut allowed) = (RequestGenerator::new(5), 0);
    for _ in 0..3000 {
        let key = |generator: &mut RequestGenerator| keys[generator.below(keys.len())].clone();
        let range = |generator: &mut RequestGenerator| {
            let end = if generator.odds(30) { Vec::new() } else { key(generator) };
            (key(generator), end)
        };
        let granted: Vec<_> = (0..3).map(|_| range(&mut generator)).collect();
        let roles: Vec<_> =
            granted.iter().map(|(key, end)| (&key[..], &end[..], PermissionType::Read)).collect();
        let mut store = with_ann(&roles);
        let (_, ann) = log_in(&mut store, "ann");
        let (key, end) = range(&mut generator);
        let key_range = KeyRange { key, end };
        if key_range.is_empty() {
            continue;
        }
        let has = |key: &Vec<u8>| granted.iter().any(|(k, e)| KeyRange::from(k, e).contains(key));
        let expected = all.iter().filter(|key| key_range.contains(key)).all(has);
        assert_eq!(
            store.users().check_read(&ann, &key_range).is_ok(),
            expected,
            "{key_range:?} {granted:?}"
        );
        allowed += u32::from(expected);
    }
    assert!(allowed > 100, "{allowed} are too few to mean something");
}

/// Any auth state survives a snapshot. Corrupted bytes are either rejected or the canonical
/// encoding of another state.
#[test]
fn auth_state_round_trips_and_detects_corruption() {
    let (mut commands, mut snapshots, mut enabled) = (0, 0, 0);
    for seed in seeds(150, 1_500) {
        let mut generator = RequestGenerator::new(seed);
        (generator.leases, generator.users) = (seed % 2 == 0, true);
        let store = random_stores::random_store(&mut generator, 120);
        enabled += u32::from(store.users().is_enabled());
        assert_eq!(Store::load(&store.save()).as_ref(), Ok(&store), "seed {seed}");
        for command in neighbours(&generator.command().encode(), 3) {
            commands += fuzz_store::run(&[&[], &command]);
        }
        for snapshot in neighbours(&store.save(), 150) {
            snapshots += fuzz_store::run(&[&snapshot]);
        }
    }
    assert!(enabled > 20, "{enabled} stores with users switched on are too few");
    assert!(commands > 100 && snapshots > 20, "{commands:?} {snapshots:?}");
}

/// The hashes of passwords and tokens must not appear in `Debug` output.
#[test]
fn debug_output_redacts_secrets() {
    let login =
        AuthChange::Login { user: "ann".into(), password_revision: 1, token: secret("xyzzy") };
    let store = with_ann(&[]);
    for output in [format!("{login:?}"), format!("{:?}", store.users())] {
        assert!(
            output.contains("ann") && !output.contains("xyzzy") && !output.contains("120"),
            "{output}"
        );
    }
}
