//! Converts errors to gRPC statuses with etcd's codes and texts.

use quorate_mvcc::{AuthError, Error};
use tonic::{Code, Status};

use crate::replica::Unavailable;

/// Converts an error of the store to a gRPC status.
pub(crate) fn store_error(store_error: Error) -> Status {
    let code = match store_error {
        Error::EmptyKey
        | Error::KeyNotFound
        | Error::ValueProvided
        | Error::LeaseProvided
        | Error::TooManyOperations
        | Error::DuplicateKey
        | Error::InvalidSortOption => Code::InvalidArgument,
        Error::MemberNotFound => Code::NotFound,
        Error::PeerExists | Error::TooManyLearners | Error::LastVoter | Error::NotLearner => {
            Code::FailedPrecondition
        }
        Error::MemberSlotsExhausted | Error::NoSpace | Error::ResponseTooLarge => {
            Code::ResourceExhausted
        }
        Error::LeaseNotFound => Code::NotFound,
        Error::LeaseExists => Code::FailedPrecondition,
        Error::Compacted | Error::FutureRevision | Error::LeaseTtlTooLarge => Code::OutOfRange,
        Error::Users(store_error) => auth_code(store_error),
    };
    Status::new(code, store_error.to_string())
}

/// Converts an auth error to a gRPC status.
pub(crate) fn auth_error(error: AuthError) -> Status {
    self::store_error(error.into())
}

fn auth_code(error: AuthError) -> Code {
    match error {
        AuthError::EmptyUserName
        | AuthError::EmptyRoleName
        | AuthError::NoPermission
        | AuthError::LoginFailed
        | AuthError::InvalidManagement => Code::InvalidArgument,
        AuthError::NoRootUser
        | AuthError::NoRootRole
        | AuthError::UserExists
        | AuthError::UserNotFound
        | AuthError::RoleExists
        | AuthError::RoleNotFound
        | AuthError::RoleNotGranted
        | AuthError::PermissionNotGranted
        | AuthError::Disabled => Code::FailedPrecondition,
        AuthError::PermissionDenied => Code::PermissionDenied,
        AuthError::InvalidToken => Code::Unauthenticated,
    }
}

/// Converts an auth error for the methods where etcd reports it with the code `Unknown`.
pub(crate) fn without_code(error: AuthError) -> Status {
    Status::unknown(format!("auth: {error}"))
}

/// Converts the reason for a replica's unavailability to a gRPC status.
pub(crate) fn unavailable(reason: Unavailable) -> Status {
    let code = match reason {
        Unavailable::NoLeader
        | Unavailable::LeaderChanged
        | Unavailable::TimedOut
        | Unavailable::LeaderFailed
        | Unavailable::ConnectionLost
        | Unavailable::Stopped => Code::Unavailable,
        Unavailable::TooManyRequests | Unavailable::NoSpace => Code::ResourceExhausted,
        Unavailable::Corrupt => Code::DataLoss,
        Unavailable::NotGateway => Code::FailedPrecondition,
    };
    Status::new(code, reason.to_string())
}

pub(crate) fn too_large() -> Status {
    Status::invalid_argument("etcdserver: request is too large")
}

pub(crate) fn not_for_learners() -> Status {
    Status::unavailable("etcdserver: rpc not supported for learner")
}

/// Returns the status for a feature of the etcd API that this server does not implement.
pub(crate) fn unimplemented(feature: &str) -> Status {
    Status::unimplemented(format!("{feature} is not offered by this server"))
}

/// Returns the status for a result whose type does not match the command, which indicates a bug in
/// the replica.
pub(crate) fn unexpected_result() -> Status {
    Status::internal("the replica answered to another request: stop it and look at its log")
}
