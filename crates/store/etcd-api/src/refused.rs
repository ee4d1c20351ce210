//! Errors as gRPC has them: a code for the kind, and etcd's text.

use quorate_mvcc::{Error, UserError};
use tonic::{Code, Status};

use crate::replica::Unavailable;

/// What the store refuses.
pub(crate) fn error(error: Error) -> Status {
    let code = match error {
        Error::NoKey
        | Error::KeyNotFound
        | Error::ValueProvided
        | Error::LeaseProvided
        | Error::TooManyOperations
        | Error::DuplicateKey
        | Error::SortOption => Code::InvalidArgument,
        Error::NoMember => Code::NotFound,
        Error::PeerExists | Error::TooManyLearners | Error::NotLearner => Code::FailedPrecondition,
        Error::NoSeat | Error::NoSpace | Error::AnswerTooLarge => Code::ResourceExhausted,
        Error::LeaseNotFound => Code::NotFound,
        Error::LeaseExists => Code::FailedPrecondition,
        Error::Compacted | Error::Future | Error::LeaseTooLong => Code::OutOfRange,
        Error::Users(error) => user_code(error),
    };
    Status::new(code, error.to_string())
}

/// What is refused about users.
pub(crate) fn user(error: UserError) -> Status {
    self::error(error.into())
}

fn user_code(error: UserError) -> Code {
    match error {
        UserError::NoUser
        | UserError::NoRole
        | UserError::NoPermission
        | UserError::LoginFailed
        | UserError::Management => Code::InvalidArgument,
        UserError::NoRootUser
        | UserError::NoRootRole
        | UserError::UserExists
        | UserError::UserNotFound
        | UserError::RoleExists
        | UserError::RoleNotFound
        | UserError::NotGranted
        | UserError::NotPermitted
        | UserError::Disabled => Code::FailedPrecondition,
        UserError::Denied => Code::PermissionDenied,
        UserError::Token => Code::Unauthenticated,
    }
}

/// The same where etcd says it without a code.
pub(crate) fn without_code(error: UserError) -> Status {
    Status::unknown(format!("auth: {error}"))
}

/// What a replica cannot do.
pub(crate) fn unavailable(why: Unavailable) -> Status {
    let code = match why {
        Unavailable::NoLeader
        | Unavailable::LeaderChanged
        | Unavailable::TimedOut
        | Unavailable::LeaderFailed
        | Unavailable::ConnectionLost
        | Unavailable::Stopped => Code::Unavailable,
        Unavailable::TooManyRequests | Unavailable::NoSpace => Code::ResourceExhausted,
        Unavailable::Corrupt => Code::DataLoss,
    };
    Status::new(code, why.to_string())
}

pub(crate) fn too_large() -> Status {
    Status::invalid_argument("etcdserver: request is too large")
}

pub(crate) fn not_for_learners() -> Status {
    Status::unavailable("etcdserver: rpc not supported for learner")
}

/// What is in the interface, and is not answered here.
pub(crate) fn missing(what: &str) -> Status {
    Status::unimplemented(format!("{what} is not offered by this server"))
}

/// A replica that answers to something else than what it was asked is broken.
pub(crate) fn other() -> Status {
    Status::internal("the replica answered to another request: stop it and look at its log")
}
