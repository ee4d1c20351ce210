//! Locks and semaphores.

use crate::history::Operation;
use crate::keys::{owner, permits, token};
use crate::model::Model;
use crate::value::Value;

/// A lock. Its owner is the client that the answer names, or else the process.
pub(crate) struct Lock {
    /// Only the owner can release it.
    pub(crate) owned: bool,
    /// The owner can acquire it again, and has to release it as often.
    pub(crate) reentrant: bool,
}

/// Who holds a lock, how many times, and the greatest token that anybody was given.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(crate) struct Held {
    owner: Option<Value>,
    times: u32,
    token: i64,
}

impl Model for Lock {
    type State = Held;

    fn start(&self) -> Held {
        Held::default()
    }

    fn apply(&self, held: &Held, operation: &Operation) -> Option<Held> {
        let by = owner(operation).clone();
        if operation.call.name == "release" {
            let theirs = held.owner.as_ref().is_some_and(|owner| !self.owned || *owner == by);
            if !theirs {
                return None;
            }
            let times = held.times - 1;
            let owner = held.owner.clone().filter(|_| times > 0);
            return Some(Held { owner, times, token: held.token });
        }
        let again = held.owner.is_some();
        if again && !(self.reentrant && held.owner.as_ref() == Some(&by)) {
            return None;
        }
        let given = operation.call.output.as_ref().and_then(token);
        let fits = |given: i64| given > held.token || again && given == held.token;
        if given.is_some_and(|given| !fits(given)) {
            return None;
        }
        let token = given.unwrap_or(held.token);
        Some(Held { owner: Some(by), times: held.times + 1, token })
    }

    fn tells_processes_apart(&self) -> bool {
        self.owned || self.reentrant
    }

    fn show(&self, held: &Held) -> String {
        let token = match held.token {
            0 => String::new(),
            token => format!(", last token {token}"),
        };
        match (&held.owner, held.times) {
            (None, _) => format!("free{token}"),
            (Some(_), 1) if !self.owned => format!("held{token}"),
            (Some(owner), 1) => format!("held by {owner}{token}"),
            (Some(owner), times) => format!("held {times} times by {owner}{token}"),
        }
    }
}

/// A semaphore. Its state is the number of permits that are left; anybody can release some.
pub(crate) struct Semaphore {
    pub(crate) permits: i64,
}

impl Model for Semaphore {
    type State = i64;

    fn start(&self) -> i64 {
        self.permits
    }

    fn apply(&self, left: &i64, operation: &Operation) -> Option<i64> {
        let count = permits(&operation.call.input);
        match &*operation.call.name {
            "release" => left.checked_add(count),
            _ => (*left >= count).then(|| left - count),
        }
    }

    fn tells_processes_apart(&self) -> bool {
        false
    }

    fn show(&self, left: &i64) -> String {
        format!("{left} of {} permits left", self.permits)
    }
}
