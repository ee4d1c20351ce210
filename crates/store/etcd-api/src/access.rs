//! Authenticates every call and applies its access rule before it reaches a service.
//!
//! The rule of each method is in `rules.rs`. Where access depends on the keys or users that a
//! request names, the store decides: [`ApiServer::propose`] and the read functions take the caller.

mod rules;

use axum::http::{Extensions, HeaderMap, Request};
use quorate_mvcc::{AuthError, AuthStore, Caller};
use tonic::Status;
use tonic::body::Body;

pub(crate) use self::rules::{AccessRule, rule};
use crate::api_server::ApiServer;
use crate::connection::CertificateUser;
use crate::grpc_errors;
use crate::replica::Replica;

/// The gRPC metadata keys under which clients send their authentication token.
const TOKEN_HEADERS: [&str; 2] = ["token", "authorization"];

/// Returns the caller that authentication stored in a request's extensions, or the anonymous caller
/// if there is none.
pub(crate) fn caller(extensions: &Extensions) -> Caller {
    extensions.get().cloned().unwrap_or_default()
}

/// Returns the token in a header, which may begin with the scheme `Bearer` (RFC 6750).
fn without_bearer(header: &[u8]) -> &[u8] {
    match header.split_at_checked(b"Bearer ".len()) {
        Some((scheme, token)) if scheme.eq_ignore_ascii_case(b"Bearer ") => token.trim_ascii(),
        _ => header,
    }
}

impl AccessRule {
    fn check(self, users: &AuthStore, caller: &Caller) -> Result<(), AuthError> {
        match self {
            Self::Public => Ok(()),
            Self::User | Self::PerResource => users.check_authenticated(caller),
            Self::Root | Self::RootWithoutCode => users.check_root(caller),
        }
    }
}

impl<R: Replica> ApiServer<R> {
    /// Identifies the caller, applies `rule`, and stores the caller in the request's extensions.
    ///
    /// # Errors
    /// Fails if the caller does not satisfy the rule.
    pub(crate) async fn authenticate_call(
        &self,
        rule: AccessRule,
        request: &mut Request<Body>,
    ) -> Result<(), Status> {
        if rule == AccessRule::Public {
            return Ok(());
        }
        let (headers, extensions) = (request.headers(), request.extensions());
        let mut caller = self.identify(headers, extensions);
        if caller == Caller::InvalidToken || self.check_rule(rule, &caller).is_err() {
            // Boxed, because this path is rare and would enlarge the future.
            caller = Box::pin(self.recheck_after_barrier(rule, headers, extensions)).await?;
        }
        // A request without a stored caller counts as anonymous.
        if caller != Caller::Anonymous {
            request.extensions_mut().insert(caller);
        }
        Ok(())
    }

    /// Identifies the caller from local state: by its token or, without one, by the connection's
    /// client certificate.
    fn identify(&self, headers: &HeaderMap, extensions: &Extensions) -> Caller {
        let token = TOKEN_HEADERS.iter().find_map(|name| headers.get(*name));
        match token {
            Some(token) => self.sessions.caller(&self.replica, without_bearer(token.as_bytes())),
            None => match extensions.get() {
                Some(CertificateUser(name)) => {
                    Caller::User { name: name.clone(), password_revision: None }
                }
                None => Caller::Anonymous,
            },
        }
    }

    fn check_rule(&self, rule: AccessRule, caller: &Caller) -> Result<(), AuthError> {
        self.replica.read(|store| rule.check(store.users(), caller))
    }

    /// Repeats the access check after a read barrier, because another member may have just issued
    /// the token or granted the role. Thus stale state rejects no caller, and unauthorised requests
    /// stay out of the log.
    async fn recheck_after_barrier(
        &self,
        rule: AccessRule,
        headers: &HeaderMap,
        extensions: &Extensions,
    ) -> Result<Caller, Status> {
        let barrier = self.barrier().await;
        let caller = self.identify(headers, extensions);
        let checked = self.check_rule(rule, &caller);
        if checked.is_err() {
            barrier?;
        }
        match (rule, checked) {
            // For `PerResource`, the service reports the error in its own format.
            (_, Ok(())) | (AccessRule::PerResource, _) => Ok(caller),
            (AccessRule::RootWithoutCode, Err(error)) => Err(grpc_errors::without_code(error)),
            (_, Err(error)) => Err(grpc_errors::auth_error(error)),
        }
    }
}
