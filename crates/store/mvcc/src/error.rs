//! What is refused, in etcd's words: clients compare them.

use std::{error, fmt};

use crate::users::UserError;

/// The reason why a request is refused. Nothing has changed then.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Error {
    /// There is no key in it.
    NoKey,
    /// A put that keeps what is there, and nothing is there.
    KeyNotFound,
    /// A put that keeps the value, and has one.
    ValueProvided,
    /// A put that keeps the lease, and has one.
    LeaseProvided,
    /// There is no such lease.
    LeaseNotFound,
    /// There is a lease with this number.
    LeaseExists,
    /// A lease is asked for longer than there can be one.
    LeaseTooLong,
    /// A transaction has too many operations.
    TooManyOperations,
    /// A transaction changes a key twice.
    DuplicateKey,
    /// There is no such order.
    SortOption,
    /// There is no such member.
    NoMember,
    /// Another member has that address.
    PeerExists,
    /// There is a learner, and another was to come.
    TooManyLearners,
    /// Who is to vote does so.
    NotLearner,
    /// The group has had as many members as it can.
    NoSeat,
    /// The store is as large as it may be.
    NoSpace,
    /// What was at that revision is compacted.
    Compacted,
    /// That revision has not come.
    Future,
    /// The answer would have more than 2 GiB.
    AnswerTooLarge,
    /// It is about users, or its sender may not ask for it.
    Users(UserError),
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("etcdserver: ")?;
        f.write_str(match self {
            Self::Users(error) => return error.fmt(f),
            Self::NoKey => "key is not provided",
            Self::KeyNotFound => "key not found",
            Self::ValueProvided => "value is provided",
            Self::LeaseProvided => "lease is provided",
            Self::LeaseNotFound => "requested lease not found",
            Self::LeaseExists => "lease already exists",
            Self::LeaseTooLong => "too large lease TTL",
            Self::TooManyOperations => "too many operations in txn request",
            Self::DuplicateKey => "duplicate key given in txn request",
            Self::SortOption => "invalid sort option",
            Self::NoMember => "member not found",
            Self::PeerExists => "Peer URLs already exists",
            Self::TooManyLearners => "too many learner members in cluster",
            Self::NotLearner => "can only promote a learner member",
            Self::NoSeat => {
                "this group has had as many members as it can: make a new one from a backup"
            }
            Self::NoSpace => "mvcc: database space exceeded",
            Self::AnswerTooLarge => "the answer would have more than 2 GiB: ask for fewer keys",
            Self::Compacted => "mvcc: required revision has been compacted",
            Self::Future => "mvcc: required revision is a future revision",
        })
    }
}

impl error::Error for Error {}

impl From<UserError> for Error {
    fn from(error: UserError) -> Self {
        Self::Users(error)
    }
}
