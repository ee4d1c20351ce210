//! Sequential specifications of locks and semaphores.

use crate::history::Operation;
use crate::model::Model;
use crate::value::Value;
use crate::value_shapes::{fencing_token, owner, permits};

/// The model of a lock. Its owner is the client that the operation names, or else the process.
pub(crate) struct LockModel {
    /// Whether only the owner may release the lock.
    pub(crate) owned: bool,
    /// Whether the owner may acquire the lock again, and must then release it as many times.
    pub(crate) reentrant: bool,
}

/// The owner of a lock, its hold count, and the highest fencing token issued so far.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(crate) struct LockState {
    owner: Option<Value>,
    hold_count: u32,
    token: i64,
}

impl Model for LockModel {
    type State = LockState;

    fn initial_state(&self) -> LockState {
        LockState::default()
    }

    fn apply(&self, state: &LockState, operation: &Operation) -> Option<LockState> {
        let client = owner(operation).clone();
        if operation.call.name == "release" {
            let may_release =
                state.owner.as_ref().is_some_and(|owner| !self.owned || *owner == client);
            if !may_release {
                return None;
            }
            let hold_count = state.hold_count - 1;
            let owner = state.owner.clone().filter(|_| hold_count > 0);
            return Some(LockState { owner, hold_count, token: state.token });
        }
        let is_held = state.owner.is_some();
        if is_held && !(self.reentrant && state.owner.as_ref() == Some(&client)) {
            return None;
        }
        let new_token = operation.call.output.as_ref().and_then(fencing_token);
        let fits = |new_token: i64| new_token > state.token || is_held && new_token == state.token;
        if new_token.is_some_and(|new_token| !fits(new_token)) {
            return None;
        }
        let token = new_token.unwrap_or(state.token);
        Some(LockState { owner: Some(client), hold_count: state.hold_count + 1, token })
    }

    fn depends_on_process(&self) -> bool {
        self.owned || self.reentrant
    }

    fn format_state(&self, state: &LockState) -> String {
        let token = match state.token {
            0 => String::new(),
            token => format!(", last token {token}"),
        };
        match (&state.owner, state.hold_count) {
            (None, _) => format!("free{token}"),
            (Some(_), 1) if !self.owned => format!("held{token}"),
            (Some(owner), 1) => format!("held by {owner}{token}"),
            (Some(owner), hold_count) => format!("held {hold_count} times by {owner}{token}"),
        }
    }
}

/// The model of a semaphore. Its state is the number of available permits, and any process may
/// release permits.
pub(crate) struct SemaphoreModel {
    pub(crate) permits: i64,
}

impl Model for SemaphoreModel {
    type State = i64;

    fn initial_state(&self) -> i64 {
        self.permits
    }

    fn apply(&self, available: &i64, operation: &Operation) -> Option<i64> {
        let count = permits(&operation.call.input);
        match &*operation.call.name {
            "release" => available.checked_add(count),
            _ => (*available >= count).then(|| available - count),
        }
    }

    fn depends_on_process(&self) -> bool {
        false
    }

    fn format_state(&self, available: &i64) -> String {
        format!("{available} of {} permits left", self.permits)
    }
}
