//! Strict serializability as linearizability of the whole store. It needs no unique values.

use std::collections::BTreeMap;

use super::constraints::Unsolved;
use super::{Access, Certificate, NONE, Outcome, Snapshots, Transactions};
use crate::history::{Call, Operation};
use crate::model::Model;
use crate::models::Modelled;
use crate::part::{Machine, Part};
use crate::search::{self, Limits, search};
use crate::value::Value;

/// A store on which one transaction runs after the other. An operation's input is its place.
struct Store<'a> {
    all: &'a Transactions,
    initial: &'a [u32],
}

impl Store<'_> {
    fn accesses(&self, operation: &Operation) -> &[Access] {
        self.all.accesses_of(operation.call.input.as_int().unwrap_or_default() as u32)
    }
}

impl Model for Store<'_> {
    /// The content of each key that was written.
    type State = BTreeMap<u32, Vec<u32>>;

    fn start(&self) -> Self::State {
        BTreeMap::new()
    }

    fn apply(&self, state: &Self::State, operation: &Operation) -> Option<Self::State> {
        let mut state = state.clone();
        for access in self.accesses(operation) {
            let (key, found) = (access.key(), self.all.found(access));
            match (*access, state.get(&key)) {
                (Access::Write { value, .. }, _) if self.all.has_lists() => {
                    state.entry(key).or_default().push(value);
                }
                (Access::Write { value, .. }, _) => _ = state.insert(key, vec![value]),
                (Access::Unknown { .. } | Access::List { len: 0, .. }, None) => {}
                (Access::Read { value, .. }, None) if value == self.initial[key as usize] => {}
                (Access::Unknown { .. }, _) => {}
                (_, Some(content)) if content == found => {}
                _ => return None,
            }
        }
        Some(state)
    }

    fn reads(&self, operation: &Operation) -> bool {
        !self.accesses(operation).iter().any(|access| access.is_write())
    }

    fn bytes(&self, state: &Self::State) -> usize {
        state.values().map(|content| 64 + 4 * content.len()).sum()
    }
}

/// Searches a serial order that agrees with real time.
pub(super) fn order(
    all: &Transactions,
    initial: &[u32],
    limits: Limits,
) -> Result<Certificate, Unsolved> {
    let places: Vec<u32> = all.places().filter(|at| all.outcome(*at) != Outcome::Aborted).collect();
    let operation = |at: &u32| {
        let one = &all.records[*at as usize];
        let call = Call::new("txn", Value::Int((*at).into()));
        let returned = (one.returned != NONE).then_some(one.returned);
        Operation { process: Value::Nil, key: None, call, invoked: one.invoked, returned, line: 0 }
    };
    let operations: Vec<Operation> = places.iter().map(operation).collect();
    let part =
        Modelled::new(Store { all, initial }, &operations.iter().enumerate().collect::<Vec<_>>());
    let Machine { mut object, spans } = part.whole();
    match search(&mut *object, &spans, limits, &mut 0) {
        search::Outcome::Linearizable(order) => {
            let order = order.into_iter().map(|at| places[at as usize]).collect();
            Ok(Certificate { order, snapshots: Snapshots::Latest })
        }
        search::Outcome::Not(stuck) => {
            let broke = part.answered_at(stuck.place).map(|at| places[at as usize]);
            Err(Unsolved::Violated(broke.into_iter().collect()))
        }
        search::Outcome::Stopped(spent) => Err(Unsolved::Stopped(spent)),
    }
}
