//! Checks strict serializability as linearizability of the whole store, which does not require
//! unique values.

use std::collections::BTreeMap;

use super::constraints::CommitOrderFailure;
use super::{
    InternedMicroOp, IsolationCertificate, NONE, TransactionOutcome, Transactions, VisibleCommits,
};
use crate::history::{Operation, OperationCall};
use crate::limits::Limits;
use crate::model::Model;
use crate::models::ModelSubhistory;
use crate::search::{self, search};
use crate::subhistory::{KeySubhistory, LinearizationProblem};
use crate::value::Value;

/// The model of a store that executes transactions serially. The input of an operation is the index
/// of its transaction.
struct SerialStoreModel<'a> {
    all: &'a Transactions,
    initial: &'a [u32],
}

impl SerialStoreModel<'_> {
    fn accesses(&self, operation: &Operation) -> &[InternedMicroOp] {
        self.all.accesses_of(operation.call.input.as_int().unwrap_or_default() as u32)
    }
}

impl Model for SerialStoreModel<'_> {
    /// The state of the store: for each key that was written, its register value or its list
    /// elements, all as interned ids.
    type State = BTreeMap<u32, Vec<u32>>;

    fn initial_state(&self) -> Self::State {
        BTreeMap::new()
    }

    fn apply(&self, state: &Self::State, operation: &Operation) -> Option<Self::State> {
        let mut state = state.clone();
        for access in self.accesses(operation) {
            let (key, found) = (access.key(), self.all.read_result(access));
            match (*access, state.get(&key)) {
                (InternedMicroOp::Write { value, .. }, _) if self.all.has_lists() => {
                    state.entry(key).or_default().push(value);
                }
                (InternedMicroOp::Write { value, .. }, _) => _ = state.insert(key, vec![value]),
                (
                    InternedMicroOp::UnknownRead { .. } | InternedMicroOp::ListRead { len: 0, .. },
                    None,
                ) => {}
                (InternedMicroOp::Read { value, .. }, None)
                    if value == self.initial[key as usize] => {}
                (InternedMicroOp::UnknownRead { .. }, _) => {}
                (_, Some(content)) if content == found => {}
                _ => return None,
            }
        }
        Some(state)
    }

    fn is_read_only(&self, operation: &Operation) -> bool {
        !self.accesses(operation).iter().any(|access| access.is_write())
    }

    fn bytes(&self, state: &Self::State) -> usize {
        state.values().map(|content| 64 + 4 * content.len()).sum()
    }
}

/// Searches for a serial order of the transactions that explains their reads and respects real-time
/// precedence.
pub(super) fn find_serial_order(
    all: &Transactions,
    initial: &[u32],
    limits: Limits,
) -> Result<IsolationCertificate, CommitOrderFailure> {
    let indices: Vec<u32> =
        all.indices().filter(|at| all.outcome(*at) != TransactionOutcome::Aborted).collect();
    let operation = |at: &u32| {
        let one = &all.records[*at as usize];
        let call = OperationCall::new("txn", Value::Int((*at).into()));
        let returned = (one.returned != NONE).then_some(one.returned);
        Operation { process: Value::Nil, key: None, call, invoked: one.invoked, returned, line: 0 }
    };
    let operations: Vec<Operation> = indices.iter().map(operation).collect();
    let subhistory = ModelSubhistory::new(
        SerialStoreModel { all, initial },
        &operations.iter().enumerate().collect::<Vec<_>>(),
        limits,
    );
    let LinearizationProblem { mut object, intervals: spans } = subhistory.full_problem();
    match search(&mut *object, &spans, limits, &mut 0) {
        search::LinearizationOutcome::Linearizable(order) => {
            let order = order.into_iter().map(|at| indices[at as usize]).collect();
            Ok(IsolationCertificate { order, snapshots: VisibleCommits::Latest })
        }
        search::LinearizationOutcome::NotLinearizable(failure) => {
            let first_failure =
                subhistory.completed_at(failure.position).map(|at| indices[at as usize]);
            Err(CommitOrderFailure::Violated(first_failure.into_iter().collect()))
        }
        search::LinearizationOutcome::Stopped(stop_reason) => {
            Err(CommitOrderFailure::Stopped(stop_reason))
        }
    }
}
