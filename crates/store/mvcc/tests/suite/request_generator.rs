//! Generates random requests on few keys and recent revisions, so that they often conflict. Used by
//! the store's tests and examples, and by the differential tests against etcd.

use quorate_mvcc::{
    AuthChange, Caller, Command, Compare, CompareOp, Delete, Expirable, KeyRange, PermissionType,
    Put, Range, SecretHash, SortDirection, SortField, Txn, TxnOperation,
};

const KEYS: [&str; 8] = ["a", "b", "c", "d", "aa", "ab", "b1", "zz"];
const ENDS: [&str; 9] = ["a", "b", "c", "d", "aa", "ab", "b1", "zz", "zzz"];
const USERS: [&str; 4] = ["root", "root", "ann", "bob"];
const ROLES: [&str; 4] = ["root", "r1", "r1", "r2"];
const RELATIONS: [CompareOp; 4] =
    [CompareOp::Equal, CompareOp::Greater, CompareOp::Less, CompareOp::NotEqual];
const ORDERS: [SortDirection; 3] =
    [SortDirection::None, SortDirection::Ascending, SortDirection::Descending];
const TARGETS: [SortField; 5] =
    [SortField::Key, SortField::Version, SortField::Created, SortField::Modified, SortField::Value];

/// A generated request: a read or a command.
#[derive(Clone, Debug)]
pub(crate) enum Request {
    Read(Range),
    Change(Command),
}

/// A seeded generator of random requests. The caller updates `revision` and `compacted`, so that
/// later requests refer to revisions that exist.
pub(crate) struct RequestGenerator {
    state: u64,
    pub(crate) revision: i64,
    pub(crate) compacted: i64,
    values: i64,
    /// True if the random request generator also produces lease commands.
    pub(crate) leases: bool,
    /// True if the random request generator also produces auth commands.
    pub(crate) users: bool,
}

impl RequestGenerator {
    pub(crate) fn new(seed: u64) -> Self {
        Self { state: seed, revision: 1, compacted: 0, values: 0, leases: false, users: false }
    }

    /// Returns the next output of SplitMix64 (Steele, Lea and Flood 2014).
    pub(crate) fn number(&mut self) -> u64 {
        self.state = self.state.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut mixed = self.state;
        mixed = (mixed ^ (mixed >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        mixed ^ (mixed >> 31)
    }

    /// Returns a random number in `0..bound`.
    pub(crate) fn below(&mut self, bound: usize) -> usize {
        (self.number() % bound as u64) as usize
    }

    fn between(&mut self, min: i64, max: i64) -> i64 {
        min + self.below((max - min + 1) as usize) as i64
    }

    pub(crate) fn odds(&mut self, percent: usize) -> bool {
        self.below(100) < percent
    }

    fn one_of<T: Copy>(&mut self, all: &[T]) -> T {
        all[self.below(all.len())]
    }

    fn key(&mut self) -> Vec<u8> {
        if self.odds(1) { Vec::new() } else { self.one_of(&KEYS).into() }
    }

    pub(crate) fn key_range(&mut self) -> KeyRange {
        let key = if self.odds(20) { vec![0] } else { self.key() };
        let end = match self.odds(50) {
            true if self.odds(20) => vec![0],
            true => self.one_of(&ENDS).into(),
            false => Vec::new(),
        };
        KeyRange { key, end }
    }

    fn range(&mut self) -> Range {
        let mut range = Range { key_range: self.key_range(), ..Range::default() };
        if self.odds(30) {
            range.limit = self.between(0, 4);
        }
        if self.odds(30) {
            range.revision = self.between((self.compacted - 3).max(-2), self.revision + 1);
        }
        if self.odds(20) {
            range.order = self.one_of(&ORDERS);
        }
        if self.odds(20) {
            range.target = self.one_of(&TARGETS);
        }
        range.keys_only = self.odds(10);
        range.count_only = self.odds(10);
        let bounds = [
            &mut range.modified_min,
            &mut range.modified_max,
            &mut range.created_min,
            &mut range.created_max,
        ];
        for bound in bounds {
            if self.odds(7) {
                *bound = self.between(1, self.revision + 1);
            }
        }
        range
    }

    /// Generates a put whose success does not depend on the store's contents. Transactions use only
    /// these.
    fn put(&mut self) -> Put {
        self.values += 1;
        let mut put = Put { key: self.key(), ..Put::default() };
        put.previous = self.odds(30);
        if self.odds(90) {
            put.value = format!("v{}", self.values).into_bytes().into();
        }
        put
    }

    fn standalone_put(&mut self) -> Put {
        let mut put = self.put();
        if self.odds(if self.leases { 60 } else { 2 }) {
            put.lease = self.between(1, 5);
        }
        put.ignore_value = self.odds(10);
        put.ignore_lease = self.odds(5);
        if put.ignore_value && self.odds(90) {
            put.value = Default::default();
        }
        put
    }

    fn delete(&mut self) -> Delete {
        let mut key_range = self.key_range();
        if self.odds(60) {
            key_range.end.clear();
        }
        Delete { key_range, previous: self.odds(40) }
    }

    fn compare(&mut self) -> Compare {
        let mut key_range = KeyRange { key: self.key(), end: Vec::new() };
        if self.odds(20) {
            key_range.end = if self.odds(12) { vec![0] } else { self.one_of(&KEYS).into() };
        }
        let relation = self.one_of(&RELATIONS);
        let now = self.revision;
        let near = self.one_of(&[0, 1, 2, now, now - 1, now - 3]);
        match self.below(5) {
            0 => Compare::Version(key_range, relation, self.between(0, 3)),
            1 => Compare::Created(key_range, relation, near),
            2 => Compare::Modified(key_range, relation, near),
            3 => {
                let value = self.between((self.values - 8).max(0), self.values + 1);
                Compare::Value(key_range, relation, format!("v{value}").into_bytes())
            }
            _ => Compare::Lease(key_range, relation, near),
        }
    }

    fn operation(&mut self, depth: usize) -> TxnOperation {
        match self.below(100) {
            0..30 => TxnOperation::Range(self.range()),
            30..65 => TxnOperation::Put(self.put()),
            85.. if depth < 2 => TxnOperation::Txn(self.txn(depth + 1)),
            _ => TxnOperation::Delete(self.delete()),
        }
    }

    fn operations(&mut self, max: usize, depth: usize) -> Vec<TxnOperation> {
        let count = self.below(max + 1);
        (0..count).map(|_| self.operation(depth)).collect()
    }

    pub(crate) fn txn(&mut self, depth: usize) -> Txn {
        let count = self.one_of(&[0, 1, 1, 2]);
        Txn {
            compare: (0..count).map(|_| self.compare()).collect(),
            success: self.operations(3, depth),
            failure: self.operations(2, depth),
        }
    }

    /// Generates the next request, which is also safe to send to etcd (decision 0020).
    pub(crate) fn random_request(&mut self) -> Request {
        if self.users && self.odds(30) {
            return Request::Change(Command::Users(self.auth_change()));
        }
        if self.leases && self.odds(30) {
            return Request::Change(self.lease());
        }
        match self.below(100) {
            0..25 => Request::Read(self.range()),
            25..50 => Request::Change(Command::Put(self.standalone_put())),
            50..62 => Request::Change(Command::Delete(self.delete())),
            62..97 => Request::Change(Command::Txn(self.txn(0))),
            _ => {
                let min = (self.revision - 12).max(0);
                Request::Change(Command::Compact(self.between(min, self.revision + 1)))
            }
        }
    }

    /// Generates a command on one of ten leases.
    fn lease(&mut self) -> Command {
        let id = self.between(1, 5);
        match self.below(8) {
            0 => Command::Revoke(id),
            1 => Command::Grant { id: -id, ttl: self.between(1, 3) },
            2 => Command::Expire([id, -self.between(0, 3)].map(Expirable::Lease).into()),
            _ => Command::Grant { id, ttl: self.between(0, 60) },
        }
    }

    /// Generates a change to one of three users or three roles. Passwords are not hashed.
    pub(crate) fn auth_change(&mut self) -> AuthChange {
        let (name, role) = (self.one_of(&USERS).into(), self.one_of(&ROLES).into());
        let password = SecretHash(vec![b'0' + self.below(3) as u8]);
        match self.below(40) {
            0..3 => AuthChange::Enable,
            3 => AuthChange::Disable,
            4..10 => AuthChange::AddUser { name, password, no_password: self.odds(10) },
            10 => AuthChange::DeleteUser(name),
            11..13 => AuthChange::SetPassword { name, password },
            13..20 => AuthChange::GrantRole { user: name, role },
            20 => AuthChange::RevokeRole { user: name, role },
            21..25 => AuthChange::AddRole(role),
            25 => AuthChange::DeleteRole(role),
            26..34 => {
                let access = self.one_of(&[
                    PermissionType::Read,
                    PermissionType::Write,
                    PermissionType::ReadWrite,
                ]);
                AuthChange::GrantPermission { role, key_range: self.key_range(), access }
            }
            34..36 => AuthChange::RevokePermission { role, key_range: self.key_range() },
            _ => AuthChange::Login {
                user: name,
                password_revision: self.below(4) as u64,
                token: password,
            },
        }
    }

    /// Generates the next command. If `users` is set, it is often wrapped with a caller.
    pub(crate) fn command(&mut self) -> Command {
        loop {
            let Request::Change(command) = self.random_request() else { continue };
            if !self.users || self.odds(30) {
                break command;
            }
            let password_revision =
                Some(self.below(4) as u64).filter(|password_revision| *password_revision > 0);
            let caller = Caller::User { name: self.one_of(&USERS).into(), password_revision };
            break Command::AsUser(caller, command.into());
        }
    }
}
