//! The store's errors. Their texts are etcd's where etcd has the same error, because clients
//! compare them.

use std::{error, fmt};

use crate::auth::AuthError;

/// The reason why a request was rejected. A rejected request changes nothing, except that it may
/// raise the NOSPACE alarm.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Error {
    /// The request has an empty key.
    EmptyKey,
    /// A put with `ignore_value` or `ignore_lease` names a key that does not exist.
    KeyNotFound,
    /// A put has both `ignore_value` and a value.
    ValueProvided,
    /// A put has both `ignore_lease` and a lease.
    LeaseProvided,
    /// The request was rejected because it names a lease that does not exist.
    LeaseNotFound,
    /// A lease with this ID already exists, or the ID is not positive.
    LeaseExists,
    /// The requested TTL exceeds `TTL_MAX`.
    LeaseTtlTooLarge,
    /// A transaction has too many operations.
    TooManyOperations,
    /// A transaction changes a key twice.
    DuplicateKey,
    /// The sort order or sort target is invalid.
    InvalidSortOption,
    /// The request was rejected because it names a cluster member that does not exist.
    MemberNotFound,
    /// Another member already has this peer URL.
    PeerExists,
    /// A learner cannot be added because the cluster already has one.
    TooManyLearners,
    /// The member to be removed is the only one that votes.
    LastVoter,
    /// The member to be promoted is already a voter.
    NotLearner,
    /// All member slots have been used; the slots of removed members are never reused.
    MemberSlotsExhausted,
    /// The storage quota is exceeded.
    NoSpace,
    /// The requested revision has been compacted.
    Compacted,
    /// The requested revision is above the store's current revision.
    FutureRevision,
    /// The response would exceed 2 GiB.
    ResponseTooLarge,
    /// An authentication, authorisation or user management error.
    Users(AuthError),
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("etcdserver: ")?;
        f.write_str(match self {
            Self::Users(error) => return error.fmt(f),
            Self::EmptyKey => "key is not provided",
            Self::KeyNotFound => "key not found",
            Self::ValueProvided => "value is provided",
            Self::LeaseProvided => "lease is provided",
            Self::LeaseNotFound => "requested lease not found",
            Self::LeaseExists => "lease already exists",
            Self::LeaseTtlTooLarge => "too large lease TTL",
            Self::TooManyOperations => "too many operations in txn request",
            Self::DuplicateKey => "duplicate key given in txn request",
            Self::InvalidSortOption => "invalid sort option",
            Self::MemberNotFound => "member not found",
            Self::PeerExists => "Peer URLs already exists",
            Self::LastVoter => "re-configuration failed due to not enough started members",
            Self::TooManyLearners => "too many learner members in cluster",
            Self::NotLearner => "can only promote a learner member",
            Self::MemberSlotsExhausted => {
                "this cluster has had as many members as it can: make a new one from a backup"
            }
            Self::NoSpace => "mvcc: database space exceeded",
            Self::ResponseTooLarge => "the answer would have more than 2 GiB: ask for fewer keys",
            Self::Compacted => "mvcc: required revision has been compacted",
            Self::FutureRevision => "mvcc: required revision is a future revision",
        })
    }
}

impl error::Error for Error {}

impl From<AuthError> for Error {
    fn from(error: AuthError) -> Self {
        Self::Users(error)
    }
}
