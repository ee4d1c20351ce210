//! Pins the bytes of every command and of a snapshot, because users' logs have them.
//!
//! The lines in `tests/golden` never change. A new variant gets a new tag, and a new line.

use quorate_mvcc::{
    AuthChange, Caller, Command, Compare, CompareOp, Delete, Expirable, KeyRange, Member,
    MemberChange, PermissionType, Put, Quota, Range, SecretHash, SortDirection, SortField, Store,
    Txn, TxnOperation,
};

/// The encodings of [`commands`], one on each line, and the snapshot of [`store`].
const COMMANDS: &str = include_str!("../golden/commands.hex");
const SNAPSHOT: &str = include_str!("../golden/snapshot.hex");

/// Returns the samples, after asserting that each matches its pattern. The patterns must be
/// exhaustive, so a new variant does not compile until it has a sample.
macro_rules! every_variant {
    ($($pattern:pat => [$($sample:expr),+ $(,)?]),+ $(,)?) => {{
        let mut samples = Vec::new();
        $($(
            let sample = $sample;
            assert!(matches!(sample, $pattern), "{sample:?}");
            samples.push(sample);
        )+)+
        match samples[0] {
            $($pattern)|+ => samples,
        }
    }};
}

fn hex(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}

fn unhex(digits: &str) -> Vec<u8> {
    let byte = |at| u8::from_str_radix(&digits[at..at + 2], 16).expect("two hexadecimal digits");
    (0..digits.len()).step_by(2).map(byte).collect()
}

fn keys() -> KeyRange {
    KeyRange { key: b"from".into(), end: b"to".into() }
}

/// Returns a put with the flag of this number, so that two flags cannot be swapped unnoticed.
fn put(flag: u8) -> Put {
    let [previous, ignore_value, ignore_lease] = [0, 1, 2].map(|number| number == flag);
    let (key, value) = (b"key".into(), b"value".into());
    Put { key, value, lease: -300, previous, ignore_value, ignore_lease }
}

fn ranges() -> Vec<Range> {
    let plain = Range {
        key_range: keys(),
        limit: 1,
        revision: 2,
        order: SortDirection::None,
        target: SortField::Key,
        keys_only: true,
        count_only: false,
        modified_min: 3,
        modified_max: 4,
        created_min: 5,
        created_max: 6,
    };
    let orders = every_variant! {
        SortDirection::None => [SortDirection::None],
        SortDirection::Ascending => [SortDirection::Ascending],
        SortDirection::Descending => [SortDirection::Descending],
    };
    let targets = every_variant! {
        SortField::Key => [SortField::Key],
        SortField::Version => [SortField::Version],
        SortField::Created => [SortField::Created],
        SortField::Modified => [SortField::Modified],
        SortField::Value => [SortField::Value],
    };
    let counted = Range { keys_only: false, count_only: true, ..plain.clone() };
    let ordered = orders.into_iter().map(|order| Range { order, ..plain.clone() });
    ordered.chain(targets.into_iter().map(|target| Range { target, ..counted.clone() })).collect()
}

fn transactions() -> Vec<Txn> {
    let relations = every_variant! {
        CompareOp::Equal => [CompareOp::Equal],
        CompareOp::Greater => [CompareOp::Greater],
        CompareOp::Less => [CompareOp::Less],
        CompareOp::NotEqual => [CompareOp::NotEqual],
    };
    let mut compares = every_variant! {
        Compare::Version(..) => [Compare::Version(keys(), CompareOp::Equal, 1)],
        Compare::Created(..) => [Compare::Created(keys(), CompareOp::Equal, 2)],
        Compare::Modified(..) => [Compare::Modified(keys(), CompareOp::Equal, 3)],
        Compare::Value(..) => [Compare::Value(keys(), CompareOp::Equal, b"value".into())],
        Compare::Lease(..) => [Compare::Lease(keys(), CompareOp::Equal, 4)],
    };
    compares.extend(relations.into_iter().map(|relation| Compare::Version(keys(), relation, 5)));

    let delete = Delete { key_range: keys(), previous: true };
    let inner = Txn { failure: vec![TxnOperation::Put(put(3))], ..Txn::default() };
    let mut operations = every_variant! {
        TxnOperation::Put(_) => [TxnOperation::Put(put(0))],
        TxnOperation::Delete(_) => [TxnOperation::Delete(delete)],
        TxnOperation::Txn(_) => [TxnOperation::Txn(inner)],
        TxnOperation::Range(_) => [TxnOperation::Range(Range::default())],
    };
    operations.extend(ranges().into_iter().map(TxnOperation::Range));

    let comparing = |compare| Txn { compare: vec![compare], ..Txn::default() };
    let doing = |operation| Txn { success: vec![operation], ..Txn::default() };
    compares.into_iter().map(comparing).chain(operations.into_iter().map(doing)).collect()
}

fn member(name: &str, learner: bool) -> Member {
    let (peers, clients) =
        (vec![format!("http://{name}:2380")], vec![format!("http://{name}:2379")]);
    Member { name: name.into(), peers, clients, learner }
}

fn member_changes() -> Vec<MemberChange> {
    use MemberChange::{Add, Bootstrap, Promote, Publish, Remove, UpdatePeerUrls};
    let members = vec![member("a", false), member("b", false)];
    every_variant! {
        Bootstrap { .. } => [Bootstrap { members, slots: 32 }],
        Add(_) => [Add(member("c", true)), Add(member("d", false))],
        UpdatePeerUrls(..) => [UpdatePeerUrls(1, vec!["http://e:2380".into()])],
        Publish(..) => [Publish(2, "f".into(), vec!["http://f:2379".into()])],
        Promote(_) => [Promote(2)],
        Remove(_) => [Remove(0)],
    }
}

fn grants() -> Vec<AuthChange> {
    let accesses = every_variant! {
        PermissionType::Read => [PermissionType::Read],
        PermissionType::Write => [PermissionType::Write],
        PermissionType::ReadWrite => [PermissionType::ReadWrite],
    };
    let grant = |(access, key): (PermissionType, u8)| {
        let key_range = KeyRange { key: vec![key], end: b"z".into() };
        AuthChange::GrantPermission { role: "role".into(), key_range, access }
    };
    accesses.into_iter().zip(b'a'..).map(grant).collect()
}

fn auth_changes() -> Vec<AuthChange> {
    use AuthChange::*;
    let (ann, role) = (|| String::from("ann"), || String::from("role"));
    let hash = || SecretHash(b"hash".into());
    let changes = every_variant! {
        Enable => [Enable],
        Disable => [Disable],
        AddUser { .. } => [AddUser { name: ann(), password: hash(), no_password: true }],
        SetPassword { .. } => [SetPassword { name: ann(), password: hash() }],
        DeleteUser(_) => [DeleteUser(ann())],
        GrantRole { .. } => [GrantRole { user: ann(), role: role() }],
        RevokeRole { .. } => [RevokeRole { user: ann(), role: role() }],
        AddRole(_) => [AddRole(role())],
        DeleteRole(_) => [DeleteRole(role())],
        GrantPermission { .. } => [grants().remove(0)],
        RevokePermission { .. } => [RevokePermission { role: role(), key_range: keys() }],
        Login { .. } => [Login { user: ann(), password_revision: 7, token: hash() }],
    };
    [changes, grants()].concat()
}

/// Returns commands with every variant of every type that a command can hold.
fn commands() -> Vec<Command> {
    use Command::{Alarm, AsUser, Compact, Expire, Grant, Members, Revoke, Users};
    let expired = every_variant! {
        Expirable::Lease(_) => [Expirable::Lease(8)],
        Expirable::Session(_) => [Expirable::Session(9)],
    };
    let as_ann = |password_revision| {
        AsUser(Caller::User { name: "ann".into(), password_revision }, Compact(1).into())
    };
    let mut commands = every_variant! {
        Command::Put(_) => [Command::Put(put(0)), Command::Put(put(1)), Command::Put(put(2))],
        Command::Delete(_) => [Command::Delete(Delete { key_range: keys(), previous: true })],
        Command::Txn(_) => [Command::Txn(Txn::default())],
        Compact(_) => [Compact(300)],
        Grant { .. } => [Grant { id: 1, ttl: 2 }],
        Revoke(_) => [Revoke(-1)],
        Expire(_) => [Expire(expired)],
        Command::Quota(_) => [Command::Quota(Quota { bytes: 3, member: 4 })],
        Alarm { .. } => [Alarm { member: 5, raised: true }],
        Members(_) => [Members(MemberChange::Remove(6))],
        Users(_) => [Users(AuthChange::Enable)],
        AsUser(..) => [as_ann(None), as_ann(Some(7))],
    };
    commands.extend(transactions().into_iter().map(Command::Txn));
    commands.extend(member_changes().into_iter().map(Members));
    commands.extend(auth_changes().into_iter().map(Users));
    commands
}

#[test]
fn every_command_has_the_bytes_that_logs_have() {
    let commands = commands();
    for (command, pinned) in commands.iter().zip(COMMANDS.lines()) {
        assert_eq!(hex(&command.encode()), pinned, "{command:?}");
        assert_eq!(Command::decode(&unhex(pinned)).as_ref(), Ok(command));
    }
    assert_eq!(commands.len(), COMMANDS.lines().count());
}

/// Returns a store with something in each section of a snapshot.
fn store() -> Store {
    let write = |key: &str, value: &[u8], lease| {
        Command::Put(Put { key: key.into(), value: value.into(), lease, ..Put::default() })
    };
    let add_user = |name: &str, no_password| {
        let password = SecretHash(if no_password { Vec::new() } else { b"hash".into() });
        AuthChange::AddUser { name: name.into(), password, no_password }
    };
    let give =
        |user: &str, role: &str| AuthChange::GrantRole { user: user.into(), role: role.into() };

    let mut commands = vec![
        Command::Grant { id: 7, ttl: 600 },
        write("gone", b"first", 0),
        write("kept", b"old", 0),
        write("kept", b"new", 0),
        write("leased", b"held", 7),
        Command::Delete(Delete {
            key_range: KeyRange { key: b"gone".into(), end: Vec::new() },
            previous: false,
        }),
        Command::Compact(4),
        Command::Quota(Quota { bytes: 1 << 20, member: 8 }),
    ];
    commands.extend(member_changes().into_iter().map(Command::Members));
    let users =
        [add_user("ann", false), add_user("root", true), AuthChange::AddRole("role".into())];
    let roles = [give("ann", "role"), give("root", "root"), AuthChange::Enable];
    commands.extend(users.into_iter().chain(grants()).chain(roles).map(Command::Users));
    commands.push(Command::Alarm { member: 9, raised: true });

    let mut store = Store::default();
    for command in commands {
        store.apply(&command).unwrap_or_else(|error| panic!("{command:?}: {error}"));
    }
    let password_revision = store.users().user("ann").expect("she is added").password_revision;
    let token = SecretHash(b"token".into());
    let login = AuthChange::Login { user: "ann".into(), password_revision, token };
    store.apply(&Command::Users(login)).expect("her password is unchanged");
    while store.collect_garbage() {}
    store
}

#[test]
fn a_snapshot_has_the_bytes_that_logs_have() {
    let (store, pinned) = (store(), String::from_iter(SNAPSHOT.lines()));
    assert_eq!(hex(&store.save()), pinned);
    assert_eq!(Store::load(&unhex(&pinned)), Ok(store));
}
