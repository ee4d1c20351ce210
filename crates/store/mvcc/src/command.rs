//! What changes the store, as bytes for a log.

use std::sync::Arc;

use crate::error::Error;
use crate::members::MemberChange;
use crate::request::{
    Compare, Delete, Done, Operation, Order, Put, Quota, Range, Relation, Target, Txn, Wanted,
};
use crate::store::Store;
use crate::users::{Caller, Change, UserError};
use crate::value::Bytes;
use crate::wire::{Damaged, Reader, Written, put_bytes, put_flags, put_number, put_signed};

/// The first byte of a command.
const VERSION: u8 = 1;

/// The kinds of commands that came with users.
const USERS: u8 = 16;
const BY: u8 = 17;

/// How deep transactions are in transactions at most, in a command that can be read back.
pub const DEPTH_MAX: usize = 64;

const ORDERS: [Order; 3] = [Order::None, Order::Ascending, Order::Descending];
const TARGETS: [Target; 5] =
    [Target::Key, Target::Version, Target::Created, Target::Modified, Target::Value];
const RELATIONS: [Relation; 4] =
    [Relation::Equal, Relation::Greater, Relation::Less, Relation::NotEqual];

/// A request that changes the store.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum Command {
    /// Writes a key.
    Put(Put),
    /// Removes keys.
    Delete(Delete),
    /// All or nothing.
    Txn(Txn),
    /// Forgets what was before a revision.
    Compact(i64),
    /// Grants a lease.
    Grant {
        /// Its number.
        id: i64,
        /// For how many seconds.
        ttl: i64,
    },
    /// Ends a lease.
    Revoke(i64),
    /// Counts the time of leases in a term.
    CountIn(u64),
    /// Ends leases whose time is over, each in a revision of its own, and sessions, if it was
    /// counted in a term and still is.
    Expire {
        /// Their numbers.
        ids: Vec<i64>,
        /// The term.
        term: u64,
    },
    /// Sets how large the store may become. Alarms stay.
    Quota(Quota),
    /// Raises or ends the alarm that there is no room.
    Alarm {
        /// In whose name.
        member: u64,
        /// True if it is raised.
        raised: bool,
    },
    /// Changes the list of members.
    Members(MemberChange),
    /// All members can take part in this version of the group from now on, and in no older one.
    Version(u16),
    /// Changes users, roles or sessions.
    Users(Change),
    /// Another command, if this user may give it.
    By(Caller, Box<Self>),
}

impl Command {
    /// As bytes. A transaction that has others in it more than [`DEPTH_MAX`] deep can be written,
    /// and is refused when it is read.
    pub fn encode(&self) -> Vec<u8> {
        self.encode_by(&Caller::Nobody)
    }

    /// As bytes, as a command of a user if the caller is one.
    pub fn encode_by(&self, caller: &Caller) -> Vec<u8> {
        let mut out = vec![VERSION];
        self.put_by(caller, &mut out);
        out
    }

    fn put_by(&self, caller: &Caller, out: &mut Vec<u8>) {
        if matches!(caller, Caller::User { .. }) {
            with_kind(out, BY, caller);
        }
        self.put(out);
    }

    fn put(&self, out: &mut Vec<u8>) {
        match self {
            Self::Put(put) => with_kind(out, 0, put),
            Self::Delete(delete) => with_kind(out, 1, delete),
            Self::Txn(txn) => with_kind(out, 2, txn),
            Self::Compact(revision) => {
                out.push(3);
                put_signed(out, *revision);
            }
            Self::Grant { id, ttl } => {
                out.push(4);
                put_signed(out, *id);
                put_signed(out, *ttl);
            }
            Self::Revoke(id) => {
                out.push(5);
                put_signed(out, *id);
            }
            Self::CountIn(term) => {
                out.push(6);
                put_number(out, *term);
            }
            Self::Expire { ids, term } => {
                out.push(7);
                put_number(out, ids.len() as u64);
                ids.iter().for_each(|id| put_signed(out, *id));
                put_number(out, *term);
            }
            Self::Quota(Quota { bytes, member }) => {
                out.push(8);
                put_number(out, *bytes);
                put_number(out, *member);
            }
            Self::Alarm { member, raised } => {
                out.push(9);
                put_number(out, *member);
                put_flags(out, [*raised]);
            }
            Self::Members(change) => {
                out.push(10);
                change.write(out);
            }
            Self::Version(version) => {
                out.push(11);
                put_number(out, u64::from(*version));
            }
            Self::Users(change) => with_kind(out, USERS, change),
            Self::By(caller, command) => command.put_by(caller, out),
        }
    }

    /// From bytes. What is allocated is bounded by their length times a constant.
    ///
    /// # Errors
    /// If no command is written so.
    pub fn decode(bytes: &[u8]) -> Result<Self, Damaged> {
        Self::read(Reader::new(bytes))
    }

    /// The same, from a row on from a place, which holds it to its end. A value that is most of the
    /// row is not copied.
    ///
    /// # Errors
    /// If no command is written so.
    pub fn decode_within(whole: &Bytes, from: usize) -> Result<Self, Damaged> {
        if from > whole.len() {
            Err(Damaged::Short)
        } else {
            Self::read(Reader::within(whole, from))
        }
    }

    fn read(mut from: Reader<'_>) -> Result<Self, Damaged> {
        if from.byte()? != VERSION {
            return Err(Damaged::Version);
        }
        let kind = from.byte()?;
        let command = match kind {
            BY => {
                let caller = Caller::read(&mut from, 0)?;
                let kind = from.byte()?;
                Self::By(caller, Self::read_kind(kind, &mut from)?.into())
            }
            kind => Self::read_kind(kind, &mut from)?,
        };
        from.end()?;
        Ok(command)
    }

    /// A command of one kind, which is none of a user.
    fn read_kind(kind: u8, from: &mut Reader<'_>) -> Result<Self, Damaged> {
        Ok(match kind {
            0 => Self::Put(Put::read(from, 0)?),
            1 => Self::Delete(Delete::read(from, 0)?),
            2 => Self::Txn(Txn::read(from, 0)?),
            3 => Self::Compact(from.signed()?),
            4 => Self::Grant { id: from.signed()?, ttl: from.signed()? },
            5 => Self::Revoke(from.signed()?),
            6 => Self::CountIn(from.number()?),
            7 => {
                let ids = (0..from.many()?).map(|_| from.signed()).collect::<Result<_, _>>()?;
                Self::Expire { ids, term: from.number()? }
            }
            8 => Self::Quota(Quota { bytes: from.number()?, member: from.number()? }),
            9 => {
                let (member, [raised]) = (from.number()?, from.flags()?);
                Self::Alarm { member, raised }
            }
            10 => Self::Members(MemberChange::read(from)?),
            11 => Self::Version(from.number()?.try_into().or_else(|_| from.wrong())?),
            USERS => Self::Users(Change::read(from, 0)?),
            _ => return from.wrong(),
        })
    }

    /// The command itself, whoever gives it.
    pub fn inner(&self) -> &Self {
        if let Self::By(_, command) = self { command } else { self }
    }
}

impl Store {
    /// Does what a command says. A compaction leaves its garbage to [`Store::collect_garbage`].
    ///
    /// # Errors
    /// If it is refused. Nothing has changed then, but that there may be an alarm.
    pub fn apply(&mut self, command: &Command) -> Result<Done, Error> {
        self.permit(&Caller::Nobody, command)?;
        let command = command.inner();
        self.check_space(command)?;
        Ok(match command {
            Command::Put(put) => Done::Put(self.put(put)?),
            Command::Delete(delete) => Done::Delete(self.delete(delete)?),
            Command::Txn(txn) => Done::Txn(self.txn(txn)?),
            Command::Compact(revision) => {
                self.begin_compaction(*revision)?;
                Done::Compact(self.revision())
            }
            Command::Grant { id, ttl } => {
                self.grant(*id, *ttl)?;
                Done::Lease(self.revision())
            }
            Command::Revoke(id) => {
                self.revoke(*id)?;
                Done::Lease(self.revision())
            }
            Command::CountIn(term) => {
                self.count_in(*term);
                Done::Lease(self.revision())
            }
            Command::Expire { ids, term } => {
                self.expire(ids, *term);
                Done::Lease(self.revision())
            }
            Command::Quota(quota) => {
                self.quota = *quota;
                Done::Alarm(false)
            }
            Command::Alarm { member, raised } => Done::Alarm(self.set_alarm(*member, *raised)),
            Command::Members(change) => Done::Member(self.members.change(change)?),
            Command::Version(version) => {
                self.version = self.version.max(*version);
                Done::Lease(self.revision())
            }
            Command::Users(change) => {
                let began = Arc::make_mut(&mut self.users).change(change)?;
                began.map_or_else(|| Done::Users(self.revision()), Done::Login)
            }
            // Nobody writes one in another.
            Command::By(..) => return Err(UserError::NoUser.into()),
        })
    }
}

fn with_kind(out: &mut Vec<u8>, kind: u8, what: &impl Written) {
    out.push(kind);
    what.write(out);
}

impl<T: Written> Written for Vec<T> {
    fn write(&self, out: &mut Vec<u8>) {
        put_number(out, self.len() as u64);
        self.iter().for_each(|one| one.write(out));
    }

    fn read(from: &mut Reader<'_>, depth: usize) -> Result<Self, Damaged> {
        let mut all = Self::new();
        for _ in 0..from.many()? {
            all.push(T::read(from, depth)?);
        }
        Ok(all)
    }
}

impl Written for Wanted {
    fn write(&self, out: &mut Vec<u8>) {
        put_bytes(out, &self.key);
        put_bytes(out, &self.end);
    }

    fn read(from: &mut Reader<'_>, _: usize) -> Result<Self, Damaged> {
        Ok(Self { key: from.bytes()?.into(), end: from.bytes()?.into() })
    }
}

impl Written for Put {
    fn write(&self, out: &mut Vec<u8>) {
        put_bytes(out, &self.key);
        put_bytes(out, &self.value);
        put_signed(out, self.lease);
        put_flags(out, [self.previous, self.ignore_value, self.ignore_lease]);
    }

    fn read(from: &mut Reader<'_>, _: usize) -> Result<Self, Damaged> {
        let (key, value, lease) = (from.bytes()?.into(), from.value()?, from.signed()?);
        let [previous, ignore_value, ignore_lease] = from.flags()?;
        Ok(Self { key, value, lease, previous, ignore_value, ignore_lease })
    }
}

impl Written for Delete {
    fn write(&self, out: &mut Vec<u8>) {
        self.wanted.write(out);
        put_flags(out, [self.previous]);
    }

    fn read(from: &mut Reader<'_>, depth: usize) -> Result<Self, Damaged> {
        let wanted = Wanted::read(from, depth)?;
        let [previous] = from.flags()?;
        Ok(Self { wanted, previous })
    }
}

impl Written for Range {
    fn write(&self, out: &mut Vec<u8>) {
        self.wanted.write(out);
        put_signed(out, self.limit);
        put_signed(out, self.revision);
        out.extend([self.order as u8, self.target as u8]);
        put_flags(out, [self.keys_only, self.count_only]);
        for bound in [self.modified_min, self.modified_max, self.created_min, self.created_max] {
            put_signed(out, bound);
        }
    }

    fn read(from: &mut Reader<'_>, depth: usize) -> Result<Self, Damaged> {
        let wanted = Wanted::read(from, depth)?;
        let (limit, revision) = (from.signed()?, from.signed()?);
        let (order, target) = (from.one_of(&ORDERS)?, from.one_of(&TARGETS)?);
        let [keys_only, count_only] = from.flags()?;
        Ok(Self {
            wanted,
            limit,
            revision,
            order,
            target,
            keys_only,
            count_only,
            modified_min: from.signed()?,
            modified_max: from.signed()?,
            created_min: from.signed()?,
            created_max: from.signed()?,
        })
    }
}

impl Written for Compare {
    fn write(&self, out: &mut Vec<u8>) {
        let (kind, relation) = match self {
            Self::Version(_, relation, _) => (0, relation),
            Self::Created(_, relation, _) => (1, relation),
            Self::Modified(_, relation, _) => (2, relation),
            Self::Value(_, relation, _) => (3, relation),
            Self::Lease(_, relation, _) => (4, relation),
        };
        out.extend([kind, *relation as u8]);
        self.wanted().write(out);
        match self {
            Self::Version(.., said)
            | Self::Created(.., said)
            | Self::Modified(.., said)
            | Self::Lease(.., said) => put_signed(out, *said),
            Self::Value(.., said) => put_bytes(out, said),
        }
    }

    fn read(from: &mut Reader<'_>, depth: usize) -> Result<Self, Damaged> {
        let kind = from.one_of(&[0, 1, 2, 3, 4])?;
        let relation = from.one_of(&RELATIONS)?;
        let wanted = Wanted::read(from, depth)?;
        Ok(match kind {
            0 => Self::Version(wanted, relation, from.signed()?),
            1 => Self::Created(wanted, relation, from.signed()?),
            2 => Self::Modified(wanted, relation, from.signed()?),
            3 => Self::Value(wanted, relation, from.bytes()?.into()),
            _ => Self::Lease(wanted, relation, from.signed()?),
        })
    }
}

impl Written for Operation {
    fn write(&self, out: &mut Vec<u8>) {
        match self {
            Self::Put(put) => with_kind(out, 0, put),
            Self::Delete(delete) => with_kind(out, 1, delete),
            Self::Txn(txn) => with_kind(out, 2, txn),
            Self::Range(range) => with_kind(out, 3, range),
        }
    }

    fn read(from: &mut Reader<'_>, depth: usize) -> Result<Self, Damaged> {
        Ok(match from.byte()? {
            0 => Self::Put(Put::read(from, depth)?),
            1 => Self::Delete(Delete::read(from, depth)?),
            2 if depth < DEPTH_MAX => Self::Txn(Txn::read(from, depth + 1)?),
            3 => Self::Range(Range::read(from, depth)?),
            _ => return from.wrong(),
        })
    }
}

impl Written for Txn {
    fn write(&self, out: &mut Vec<u8>) {
        self.compare.write(out);
        self.success.write(out);
        self.failure.write(out);
    }

    fn read(from: &mut Reader<'_>, depth: usize) -> Result<Self, Damaged> {
        let compare = Vec::read(from, depth)?;
        Ok(Self { compare, success: Vec::read(from, depth)?, failure: Vec::read(from, depth)? })
    }
}
