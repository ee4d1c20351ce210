//! The commands of the replicated log, their binary encoding and their application to the store.

use std::sync::Arc;

use crate::auth::{AuthChange, AuthError, Caller};
use crate::codec::{ByteReader, Codec, CorruptData, put_bytes, put_flags, put_signed, put_varint};
use crate::error::Error;
use crate::lease::Expirable;
use crate::members::MemberChange;
use crate::request::{
    CommandResult, Compare, CompareOp, Delete, KeyRange, Put, Quota, Range, SortDirection,
    SortField, Txn, TxnOperation,
};
use crate::store::Store;
use crate::value::Bytes;

/// The format version, which is the first byte of an encoded command.
const VERSION: u8 = 1;

/// The type tag of an encoded command that changes users, roles or sessions.
const USERS: u8 = 16;
/// The type tag of the wrapper that attaches an authenticated caller to an encoded command.
const AS_USER: u8 = 17;

/// The maximum nesting depth of transactions in a command that can be decoded.
pub const DEPTH_MAX: usize = 64;

const ORDERS: [SortDirection; 3] =
    [SortDirection::None, SortDirection::Ascending, SortDirection::Descending];
const TARGETS: [SortField; 5] =
    [SortField::Key, SortField::Version, SortField::Created, SortField::Modified, SortField::Value];
const RELATIONS: [CompareOp; 4] =
    [CompareOp::Equal, CompareOp::Greater, CompareOp::Less, CompareOp::NotEqual];

/// A command of the replicated log that changes the key-value store, its leases, its members or its
/// users.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum Command {
    /// Replicated command that writes the value of one key.
    Put(Put),
    /// Replicated command that deletes a key or a range of keys.
    Delete(Delete),
    /// Executes a transaction atomically.
    Txn(Txn),
    /// Compacts the history before the given revision.
    Compact(i64),
    /// Replicated command that grants a lease with the given ID and TTL.
    Grant {
        /// The ID of the lease to grant.
        id: i64,
        /// The time to live of the lease to grant, in seconds.
        ttl: i64,
    },
    /// Revokes the lease with the given ID.
    Revoke(i64),
    /// Revokes expired leases, each in its own revision, and ends expired auth sessions.
    Expire(Vec<Expirable>),
    /// Sets the storage quota. Active alarms are unaffected.
    Quota(Quota),
    /// Activates or deactivates the NOSPACE alarm.
    Alarm {
        /// The ID of the member to which the alarm is attributed.
        member: u64,
        /// True to activate the alarm, false to deactivate it.
        raised: bool,
    },
    /// Replicated command that changes the store's list of cluster members.
    Members(MemberChange),
    /// Replicated command that changes the auth state: users, roles or login sessions.
    Users(AuthChange),
    /// Wraps a command with its authenticated caller, whose permissions are checked when it is
    /// applied.
    AsUser(Caller, Box<Self>),
}

impl Command {
    /// Encodes the command. A transaction nested deeper than [`DEPTH_MAX`] can be encoded, but
    /// fails to decode.
    pub fn encode(&self) -> Vec<u8> {
        self.encode_as(&Caller::Anonymous)
    }

    /// Encodes the command, wrapped in `AsUser` if `caller` is an authenticated user.
    pub fn encode_as(&self, caller: &Caller) -> Vec<u8> {
        let mut out = vec![VERSION];
        self.put_as(caller, &mut out);
        out
    }

    fn put_as(&self, caller: &Caller, out: &mut Vec<u8>) {
        if matches!(caller, Caller::User { .. }) {
            with_kind(out, AS_USER, caller);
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
            Self::Expire(ids) => {
                out.push(7);
                put_varint(out, ids.len() as u64);
                for (is_session, id) in ids.iter().map(|id| id.parts()) {
                    put_flags(out, [is_session]);
                    put_signed(out, id);
                }
            }
            Self::Quota(Quota { bytes, member }) => {
                out.push(8);
                put_varint(out, *bytes);
                put_varint(out, *member);
            }
            Self::Alarm { member, raised } => {
                out.push(9);
                put_varint(out, *member);
                put_flags(out, [*raised]);
            }
            Self::Members(change) => {
                out.push(10);
                change.write(out);
            }
            Self::Users(change) => with_kind(out, USERS, change),
            Self::AsUser(caller, command) => command.put_as(caller, out),
        }
    }

    /// Decodes a command. Allocation is linear in the length of `bytes`.
    ///
    /// # Errors
    /// Fails if `bytes` is not a valid encoding.
    pub fn decode(bytes: &[u8]) -> Result<Self, CorruptData> {
        Self::read(ByteReader::new(bytes))
    }

    /// Decodes the command that occupies `buffer` from offset `from` to its end. A value that makes
    /// up most of the buffer is shared instead of copied.
    ///
    /// # Errors
    /// Fails if the bytes are not a valid encoding.
    pub fn decode_within(buffer: &Bytes, from: usize) -> Result<Self, CorruptData> {
        if from > buffer.len() {
            Err(CorruptData::Truncated)
        } else {
            Self::read(ByteReader::within(buffer, from))
        }
    }

    fn read(mut from: ByteReader<'_>) -> Result<Self, CorruptData> {
        if from.byte()? != VERSION {
            return Err(CorruptData::Version);
        }
        let kind = from.byte()?;
        let command = match kind {
            AS_USER => {
                let caller = Caller::read(&mut from, 0)?;
                let kind = from.byte()?;
                Self::AsUser(caller, Self::read_kind(kind, &mut from)?.into())
            }
            kind => Self::read_kind(kind, &mut from)?,
        };
        from.end()?;
        Ok(command)
    }

    /// Decodes the body of a command with type tag `kind`, which must not be `AS_USER`.
    fn read_kind(kind: u8, from: &mut ByteReader<'_>) -> Result<Self, CorruptData> {
        Ok(match kind {
            0 => Self::Put(Put::read(from, 0)?),
            1 => Self::Delete(Delete::read(from, 0)?),
            2 => Self::Txn(Txn::read(from, 0)?),
            3 => Self::Compact(from.signed()?),
            4 => Self::Grant { id: from.signed()?, ttl: from.signed()? },
            5 => Self::Revoke(from.signed()?),
            7 => {
                let length = from.length()?;
                let id = |_| Ok(Expirable::from_parts((from.flags::<1>()?[0], from.signed()?)));
                Self::Expire((0..length).map(id).collect::<Result<_, _>>()?)
            }
            8 => Self::Quota(Quota { bytes: from.number()?, member: from.number()? }),
            9 => {
                let (member, [raised]) = (from.number()?, from.flags()?);
                Self::Alarm { member, raised }
            }
            10 => Self::Members(MemberChange::read(from)?),
            USERS => Self::Users(AuthChange::read(from, 0)?),
            _ => return from.invalid(),
        })
    }

    /// Returns the command without its `AsUser` wrapper.
    pub fn inner(&self) -> &Self {
        if let Self::AsUser(_, command) = self { command } else { self }
    }
}

impl Store {
    /// Applies a command. A compaction leaves its garbage to [`Store::collect_garbage`].
    ///
    /// # Errors
    /// Fails if the command is rejected. The store is then unchanged, except that the NOSPACE alarm
    /// may have been raised.
    pub fn apply(&mut self, command: &Command) -> Result<CommandResult, Error> {
        self.authorise(&Caller::Anonymous, command)?;
        let command = command.inner();
        self.check_quota(command)?;
        if matches!(command, Command::Put(_) | Command::Delete(_) | Command::Txn(_)) {
            self.check_revision()?;
        }
        Ok(match command {
            Command::Put(put) => CommandResult::Put(self.put(put)?),
            Command::Delete(delete) => CommandResult::Delete(self.delete(delete)?),
            Command::Txn(txn) => CommandResult::Txn(self.txn(txn)?),
            Command::Compact(revision) => {
                self.begin_compaction(*revision)?;
                CommandResult::Compact(self.revision())
            }
            Command::Grant { id, ttl } => {
                self.grant(*id, *ttl)?;
                CommandResult::Lease(self.revision())
            }
            Command::Revoke(id) => {
                self.revoke(*id)?;
                CommandResult::Lease(self.revision())
            }
            Command::Expire(ids) => {
                self.expire(ids);
                CommandResult::Lease(self.revision())
            }
            Command::Quota(quota) => {
                self.quota = *quota;
                CommandResult::Alarm(false)
            }
            Command::Alarm { member, raised } => {
                CommandResult::Alarm(self.set_alarm(*member, *raised))
            }
            Command::Members(change) => CommandResult::Member(self.members.change(change)?),
            Command::Users(change) => {
                let session = Arc::make_mut(&mut self.users).change(change)?;
                session.map_or_else(|| CommandResult::Users(self.revision()), CommandResult::Login)
            }
            // A nested `AsUser` never comes from the log.
            Command::AsUser(..) => return Err(AuthError::EmptyUserName.into()),
        })
    }

    /// Applies a command for which no client waits here. The values in the result are empty, and so
    /// are not loaded.
    ///
    /// # Errors
    /// Exactly those of [`Store::apply`].
    pub fn apply_without_values(&mut self, command: &Command) -> Result<CommandResult, Error> {
        self.omits_values = true;
        let result = self.apply(command);
        self.omits_values = false;
        result
    }
}

fn with_kind(out: &mut Vec<u8>, kind: u8, body: &impl Codec) {
    out.push(kind);
    body.write(out);
}

impl<T: Codec> Codec for Vec<T> {
    fn write(&self, out: &mut Vec<u8>) {
        put_varint(out, self.len() as u64);
        self.iter().for_each(|one| one.write(out));
    }

    fn read(from: &mut ByteReader<'_>, depth: usize) -> Result<Self, CorruptData> {
        let mut all = Self::new();
        for _ in 0..from.length()? {
            all.push(T::read(from, depth)?);
        }
        Ok(all)
    }
}

impl Codec for KeyRange {
    fn write(&self, out: &mut Vec<u8>) {
        put_bytes(out, &self.key);
        put_bytes(out, &self.end);
    }

    fn read(from: &mut ByteReader<'_>, _: usize) -> Result<Self, CorruptData> {
        Ok(Self { key: from.bytes()?.into(), end: from.bytes()?.into() })
    }
}

impl Codec for Put {
    fn write(&self, out: &mut Vec<u8>) {
        put_bytes(out, &self.key);
        put_bytes(out, &self.value);
        put_signed(out, self.lease);
        put_flags(out, [self.previous, self.ignore_value, self.ignore_lease]);
    }

    fn read(from: &mut ByteReader<'_>, _: usize) -> Result<Self, CorruptData> {
        let (key, value, lease) = (from.bytes()?.into(), from.value()?, from.signed()?);
        let [previous, ignore_value, ignore_lease] = from.flags()?;
        Ok(Self { key, value, lease, previous, ignore_value, ignore_lease })
    }
}

impl Codec for Delete {
    fn write(&self, out: &mut Vec<u8>) {
        self.key_range.write(out);
        put_flags(out, [self.previous]);
    }

    fn read(from: &mut ByteReader<'_>, depth: usize) -> Result<Self, CorruptData> {
        let key_range = KeyRange::read(from, depth)?;
        let [previous] = from.flags()?;
        Ok(Self { key_range, previous })
    }
}

impl Codec for Range {
    fn write(&self, out: &mut Vec<u8>) {
        self.key_range.write(out);
        put_signed(out, self.limit);
        put_signed(out, self.revision);
        out.extend([self.order as u8, self.target as u8]);
        put_flags(out, [self.keys_only, self.count_only]);
        for bound in [self.modified_min, self.modified_max, self.created_min, self.created_max] {
            put_signed(out, bound);
        }
    }

    fn read(from: &mut ByteReader<'_>, depth: usize) -> Result<Self, CorruptData> {
        let key_range = KeyRange::read(from, depth)?;
        let (limit, revision) = (from.signed()?, from.signed()?);
        let (order, target) = (from.one_of(&ORDERS)?, from.one_of(&TARGETS)?);
        let [keys_only, count_only] = from.flags()?;
        Ok(Self {
            key_range,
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

impl Codec for Compare {
    fn write(&self, out: &mut Vec<u8>) {
        let (kind, relation) = match self {
            Self::Version(_, relation, _) => (0, relation),
            Self::Created(_, relation, _) => (1, relation),
            Self::Modified(_, relation, _) => (2, relation),
            Self::Value(_, relation, _) => (3, relation),
            Self::Lease(_, relation, _) => (4, relation),
        };
        out.extend([kind, *relation as u8]);
        self.key_range().write(out);
        match self {
            Self::Version(.., operand)
            | Self::Created(.., operand)
            | Self::Modified(.., operand)
            | Self::Lease(.., operand) => put_signed(out, *operand),
            Self::Value(.., operand) => put_bytes(out, operand),
        }
    }

    fn read(from: &mut ByteReader<'_>, depth: usize) -> Result<Self, CorruptData> {
        let kind = from.one_of(&[0, 1, 2, 3, 4])?;
        let relation = from.one_of(&RELATIONS)?;
        let key_range = KeyRange::read(from, depth)?;
        Ok(match kind {
            0 => Self::Version(key_range, relation, from.signed()?),
            1 => Self::Created(key_range, relation, from.signed()?),
            2 => Self::Modified(key_range, relation, from.signed()?),
            3 => Self::Value(key_range, relation, from.bytes()?.into()),
            _ => Self::Lease(key_range, relation, from.signed()?),
        })
    }
}

impl Codec for TxnOperation {
    fn write(&self, out: &mut Vec<u8>) {
        match self {
            Self::Put(put) => with_kind(out, 0, put),
            Self::Delete(delete) => with_kind(out, 1, delete),
            Self::Txn(txn) => with_kind(out, 2, txn),
            Self::Range(range) => with_kind(out, 3, range),
        }
    }

    fn read(from: &mut ByteReader<'_>, depth: usize) -> Result<Self, CorruptData> {
        Ok(match from.byte()? {
            0 => Self::Put(Put::read(from, depth)?),
            1 => Self::Delete(Delete::read(from, depth)?),
            2 if depth < DEPTH_MAX => Self::Txn(Txn::read(from, depth + 1)?),
            3 => Self::Range(Range::read(from, depth)?),
            _ => return from.invalid(),
        })
    }
}

impl Codec for Txn {
    fn write(&self, out: &mut Vec<u8>) {
        self.compare.write(out);
        self.success.write(out);
        self.failure.write(out);
    }

    fn read(from: &mut ByteReader<'_>, depth: usize) -> Result<Self, CorruptData> {
        let compare = Vec::read(from, depth)?;
        Ok(Self { compare, success: Vec::read(from, depth)?, failure: Vec::read(from, depth)? })
    }
}
