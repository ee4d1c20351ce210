//! The one door to all services: who asks, and whether it may ask for that at all.
//!
//! Every call has its rule in `guard/rules.rs`. Where a rule depends on keys or users that the
//! request names, the store decides: [`Gate::done`] and the functions that read want to be told
//! who asks.

mod rules;

use axum::http::{Extensions, HeaderMap, Request};
use quorate_mvcc::{Caller, UserError, Users};
use tonic::Status;
use tonic::body::Body;

pub(crate) use self::rules::{Rule, rule};
use crate::connection::Peer;
use crate::gate::Gate;
use crate::refused;
use crate::replica::Replica;

/// The names under which clients send a token.
const TOKENS: [&str; 2] = ["token", "authorization"];

/// The sender of a request, as the guard has found out.
pub(crate) fn caller(extensions: &Extensions) -> Caller {
    extensions.get().cloned().unwrap_or_default()
}

impl Rule {
    fn check(self, users: &Users, caller: &Caller) -> Result<(), UserError> {
        match self {
            Self::Anybody => Ok(()),
            Self::User | Self::Named => users.check(caller),
            Self::Root | Self::RootWithoutCode => users.check_root(caller),
        }
    }
}

impl<R: Replica> Gate<R> {
    /// Lets a request pass, and notes in it who has sent it.
    ///
    /// # Errors
    /// If its sender may not ask for this.
    pub(crate) async fn admit(
        &self,
        rule: Rule,
        request: &mut Request<Body>,
    ) -> Result<(), Status> {
        if rule == Rule::Anybody {
            return Ok(());
        }
        let (headers, extensions) = (request.headers(), request.extensions());
        let mut caller = self.caller(headers, extensions);
        if caller == Caller::Stranger || self.admits(rule, &caller).is_err() {
            // On the heap, since few requests come here.
            caller = Box::pin(self.admitted(rule, headers, extensions)).await?;
        }
        // Whoever is not named is nobody.
        if caller != Caller::Nobody {
            request.extensions_mut().insert(caller);
        }
        Ok(())
    }

    /// The sender of a request, as far as is known here: whoever has the token that it has, or else
    /// the user of the certificate by which the connection was made.
    fn caller(&self, headers: &HeaderMap, extensions: &Extensions) -> Caller {
        let token = TOKENS.iter().find_map(|name| headers.get(*name));
        match token {
            Some(token) => self.sessions.caller(&self.replica, token.as_bytes()),
            None => match extensions.get() {
                Some(Peer(name)) => Caller::User { name: name.clone(), since: None },
                None => Caller::Nobody,
            },
        }
    }

    fn admits(&self, rule: Rule, caller: &Caller) -> Result<(), UserError> {
        self.replica.read(|store| rule.check(store.users(), caller))
    }

    /// The same, by what is true now: a token may have been given by another member, or a role
    /// granted there. So nobody is refused by what was true before, nor writes into the log who may
    /// not.
    async fn admitted(
        &self,
        rule: Rule,
        headers: &HeaderMap,
        extensions: &Extensions,
    ) -> Result<Caller, Status> {
        let current = self.barrier().await;
        let caller = self.caller(headers, extensions);
        let admits = self.admits(rule, &caller);
        if admits.is_err() {
            current?;
        }
        match (rule, admits) {
            // The service says so in its own way.
            (_, Ok(())) | (Rule::Named, _) => Ok(caller),
            (Rule::RootWithoutCode, Err(error)) => Err(refused::without_code(error)),
            (_, Err(error)) => Err(refused::user(error)),
        }
    }
}
