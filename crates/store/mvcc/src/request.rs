//! The requests of the key-value API and their results, after etcd's `rpc.proto`.

use crate::value::{Bytes, Value};

/// A key with its value and metadata, like etcd's `mvccpb.KeyValue`.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct KeyValue {
    /// The key of this stored key-value pair.
    pub key: Bytes,
    /// The revision at which the key was last created (`create_revision`).
    pub created: i64,
    /// The revision at which the key was last modified (`mod_revision`).
    pub modified: i64,
    /// The number of puts since the key was last created.
    pub version: i64,
    /// The value stored under the key.
    pub value: Value,
    /// The ID of the lease to which the key is attached; 0 for none.
    pub lease: i64,
}

/// A single key, or the half-open range `[key, end)`. As in etcd, an `end` of one zero byte means
/// that there is no upper bound.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct KeyRange {
    /// The first key of the range, or the only key if `end` is empty.
    pub key: Vec<u8>,
    /// The exclusive end of the range; empty for a single key.
    pub end: Vec<u8>,
}

/// The field by which the results of a range request are sorted.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub enum SortField {
    /// Sorts the results of a range request by key.
    #[default]
    Key,
    /// Sorts the results of a range request by version: the number of puts since the key was
    /// created.
    Version,
    /// Sorts the results of a range request by the revision at which each key was created.
    Created,
    /// Sorts the results of a range request by the revision at which each key was last modified.
    Modified,
    /// Sorts the results of a range request by value.
    Value,
}

/// The direction in which the results of a range request are sorted.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub enum SortDirection {
    /// The range request specifies no sort direction, so its results are ascending.
    #[default]
    None,
    /// Sorts the results of a range request with the lowest first.
    Ascending,
    /// Sorts the results of a range request with the highest first.
    Descending,
}

/// A request to read a range of keys.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct Range {
    /// The key or range of keys that the request reads.
    pub key_range: KeyRange,
    /// The maximum number of keys returned; unlimited if not positive.
    pub limit: i64,
    /// The revision to read at; the current one if not positive.
    pub revision: i64,
    /// The direction in which the range request's results are sorted.
    pub order: SortDirection,
    /// The field of the key-value pairs by which the range request's results are sorted.
    pub target: SortField,
    /// True if the range request returns only the keys, without their values.
    pub keys_only: bool,
    /// True if the range request returns only the number of keys.
    pub count_only: bool,
    /// The lowest modification revision of a returned key; 0 for no bound.
    pub modified_min: i64,
    /// The highest modification revision of a returned key; 0 for no bound.
    pub modified_max: i64,
    /// The lowest creation revision of a returned key; 0 for no bound.
    pub created_min: i64,
    /// The highest creation revision of a returned key; 0 for no bound.
    pub created_max: i64,
}

/// The result of a range request.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct RangeResult {
    /// The store's current revision when the range request was executed.
    pub revision: i64,
    /// The key-value pairs that the range request returns.
    pub found: Vec<KeyValue>,
    /// True if the range has further keys that the request's limit cut off.
    pub more: bool,
    /// The number of keys in the range, ignoring the limit and the revision filters.
    pub count: i64,
}

/// A request to write a key.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct Put {
    /// The key that the put writes.
    pub key: Vec<u8>,
    /// The value that the put writes.
    pub value: Value,
    /// The ID of the lease to attach the key to; 0 for none.
    pub lease: i64,
    /// True to return the previous key-value pair (etcd's `prev_kv`).
    pub previous: bool,
    /// True if the put keeps the key's current value instead of writing `value`.
    pub ignore_value: bool,
    /// True if the put keeps the key's current lease instead of using `lease`.
    pub ignore_lease: bool,
}

/// The result of a put.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct PutResult {
    /// The store revision at which the put was applied.
    pub revision: i64,
    /// The key-value pair that the put overwrote, if it was requested and existed.
    pub previous: Option<KeyValue>,
}

/// A request to delete a range of keys.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct Delete {
    /// The key or range of keys that the request deletes.
    pub key_range: KeyRange,
    /// True to return the deleted key-value pairs (etcd's `prev_kv`).
    pub previous: bool,
}

/// The result of a delete request.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct DeleteResult {
    /// The store's revision after the deletion.
    pub revision: i64,
    /// The number of keys deleted.
    pub deleted: i64,
    /// The deleted key-value pairs, if they were requested.
    pub previous: Vec<KeyValue>,
}

/// The operator of a comparison in a transaction.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub enum CompareOp {
    /// A transaction's comparison holds if the key's stored field equals the operand.
    #[default]
    Equal,
    /// A transaction's comparison holds if the key's stored field is greater than the operand.
    Greater,
    /// A transaction's comparison holds if the key's stored field is less than the operand.
    Less,
    /// A transaction's comparison holds if the key's stored field differs from the operand.
    NotEqual,
}

/// A condition of a transaction, which compares one field of every key in a range with an operand.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum Compare {
    /// Transaction condition that compares each key's version, the number of puts since its
    /// creation, with the operand.
    Version(KeyRange, CompareOp, i64),
    /// Transaction condition that compares each key's creation revision with the operand.
    Created(KeyRange, CompareOp, i64),
    /// Transaction condition that compares the revision of each key's last modification with the
    /// operand.
    Modified(KeyRange, CompareOp, i64),
    /// Transaction condition that compares each key's value with the operand.
    Value(KeyRange, CompareOp, Vec<u8>),
    /// Transaction condition that compares each key's lease ID with the operand.
    Lease(KeyRange, CompareOp, i64),
}

/// An operation in a branch of a transaction.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum TxnOperation {
    /// Transaction operation that reads a range of keys.
    Range(Range),
    /// Transaction operation that writes a key.
    Put(Put),
    /// Transaction operation that deletes a range of keys.
    Delete(Delete),
    /// Runs a nested transaction, whose comparisons see the state before the outermost transaction.
    Txn(Txn),
}

/// An atomic if-then-else transaction, as in etcd.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct Txn {
    /// The transaction's conditions: the success branch runs if all hold, and the failure branch
    /// otherwise.
    pub compare: Vec<Compare>,
    /// The operations to execute if all conditions hold.
    pub success: Vec<TxnOperation>,
    /// The operations to execute if any condition fails.
    pub failure: Vec<TxnOperation>,
}

/// The storage quota: the size above which the store raises the NOSPACE alarm.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub struct Quota {
    /// The storage quota in bytes; 0 if none is set, in which case the default applies.
    pub bytes: u64,
    /// The member that set the quota, to which a NOSPACE alarm is attributed.
    pub member: u64,
}

impl Quota {
    /// The quota of a store for which none is set, in bytes. It is etcd's default.
    pub const BYTES_DEFAULT: u64 = 2 << 30;
    /// The largest quota, in bytes. It is the largest that etcd recommends.
    pub const BYTES_MAX: u64 = 8 << 30;

    /// Returns the effective storage quota in bytes: the default if none is set, and at most the
    /// largest allowed.
    pub fn limit(self) -> u64 {
        if self.bytes == 0 { Self::BYTES_DEFAULT } else { self.bytes.min(Self::BYTES_MAX) }
    }
}

/// The result of applying a command or an operation of a transaction.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum CommandResult {
    /// The result of a range request.
    Range(RangeResult),
    /// The result of a put.
    Put(PutResult),
    /// The result of a delete request.
    Delete(DeleteResult),
    /// The result of a transaction. The revision of a nested transaction is 0.
    Txn(TxnResult),
    /// A compaction succeeded; holds the store's revision.
    Compact(i64),
    /// A lease command succeeded; holds the store's revision.
    Lease(i64),
    /// The result of an alarm command: true if it activated a NOSPACE alarm or deactivated an
    /// active one. Setting the quota yields false.
    Alarm(bool),
    /// A change of the member list succeeded; holds the number of the affected member, or 0 for
    /// `Bootstrap`.
    Member(u16),
    /// An auth command other than a login succeeded; holds the store's revision.
    Users(i64),
    /// A login succeeded; holds the number of the new session.
    Login(i64),
}

/// The result of a transaction.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct TxnResult {
    /// The store's revision after the transaction; 0 for a nested transaction.
    pub revision: i64,
    /// True if all comparisons held, so that the success branch ran.
    pub succeeded: bool,
    /// The result of each operation of the executed branch.
    pub results: Vec<CommandResult>,
}

impl KeyRange {
    /// Returns the range that contains only `key`.
    pub fn one(key: &[u8]) -> Self {
        Self { key: key.into(), end: Vec::new() }
    }

    /// Returns the half-open range `[key, end)`.
    pub fn from(key: &[u8], end: &[u8]) -> Self {
        Self { key: key.into(), end: end.into() }
    }

    /// Returns the range of all keys.
    pub fn all() -> Self {
        Self::from(b"\0", b"\0")
    }

    /// Returns whether the range names a single key.
    pub fn is_single_key(&self) -> bool {
        self.end.is_empty()
    }

    /// Returns whether the range has no upper bound.
    pub(crate) fn is_unbounded(&self) -> bool {
        self.end == b"\0"
    }

    /// Returns whether the range can contain no key because its end is not after its start.
    pub fn is_empty(&self) -> bool {
        !self.is_single_key() && !self.is_unbounded() && self.end <= self.key
    }

    /// Returns whether `key` is in the range.
    pub fn contains(&self, key: &[u8]) -> bool {
        if self.is_unbounded() { *self.key <= *key } else { self.contains_literally(key) }
    }

    /// Returns whether `key` is in the range, comparing an `end` of one zero byte literally instead
    /// of treating it as unbounded.
    pub(crate) fn contains_literally(&self, key: &[u8]) -> bool {
        match self.is_single_key() {
            true => self.key == key,
            false => *self.key <= *key && *key < *self.end,
        }
    }
}
