//! Checks linearizability (Herlihy and Wing, TOPLAS 1990). Each key is checked separately, which
//! suffices because linearizability is local (their theorem 1).

mod shrink;
mod violation_witness;

use std::collections::HashMap;
use std::time::{Duration, Instant};

use rustc_hash::FxBuildHasher;

use crate::event::HistoryError;
use crate::history::{History, Operation};
use crate::limits::{Limits, StopReason, halve_time};
use crate::model::Model;
use crate::models::{
    ContainerModel, ContainerSubhistory, CounterModel, LockModel, ModelSubhistory, RemovalOrder,
    SemaphoreModel, VersionedRegisterModel,
};
use crate::object_type::{InitialValue, ObjectType};
use crate::pairing::pair_events;
use crate::parse::ParsedEvents;
use crate::search::{LinearizationOutcome, search};
use crate::subhistory::{FastLinearizabilityResult, KeySubhistory, LinearizationProblem};
use crate::token_lists::TokenListSubhistory;
use crate::value::Value;
use crate::verify;

use shrink::{SearchBudget, shrink_witness};
pub use violation_witness::{ViolationWitness, WitnessMinimality};

/// The verdict of a consistency check on a history.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Verdict {
    /// Some legal order of the operations yields every recorded result.
    Holds,
    /// No legal order exists, as the witness shows.
    Violated(ViolationWitness),
    /// The check stopped without a decision, for the given reason.
    Inconclusive(StopReason),
}

/// The verdict of a history check, with search statistics and the witness orders.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ConsistencyCheckResult {
    /// Whether the history satisfies the consistency model.
    pub verdict: Verdict,
    /// The number of keys in the history.
    pub keys: usize,
    /// The number of keys whose check needed a search for a legal order. Keys decided by a fast
    /// path, such as that for unique values, are not counted. Neither are keys whose
    /// linearizability check reached the limit on configurations.
    pub searched_keys: usize,
    /// The number of configurations (partial orders with an object state) that the search for a
    /// legal order explored.
    pub configurations: u64,
    /// The orders that prove a passing verdict. The verifier has replayed them.
    pub orders: Vec<WitnessOrder>,
    /// The verifier's reason for rejecting the verdict, which indicates a bug in the checker or the
    /// verifier. The verdict is then inconclusive.
    pub defect: Option<String>,
}

impl ConsistencyCheckResult {
    /// Creates a passing result for `keys` keys, none of which has been checked yet.
    pub(crate) fn new(keys: usize) -> Self {
        let (searched_keys, configurations, orders, defect) = Default::default();
        Self { verdict: Verdict::Holds, keys, searched_keys, configurations, orders, defect }
    }

    /// Makes the verdict inconclusive because the independent verifier has rejected it, and records
    /// the reason.
    pub(crate) fn reject(self, reason: String) -> Self {
        Self {
            verdict: Verdict::Inconclusive(StopReason::NoAlgorithm),
            orders: Vec::new(),
            defect: Some(reason),
            ..self
        }
    }
}

/// A legal sequential order of operations, which proves that a history is consistent.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct WitnessOrder {
    /// The key whose operations this order covers, if it covers only one of several keys.
    pub key: Option<Value>,
    /// The history indices of the operations, in the order in which they take effect. An
    /// indeterminate operation is included if it took effect.
    pub operations: Vec<usize>,
}

/// Checks whether a history is linearizable. The verdict is inconclusive for transactions and for
/// workloads with invariants; [`HistoryQuery`](crate::HistoryQuery) checks every kind of history.
///
/// The limits apply to the search on each key and to shrinking the witness. A key may use half of
/// the remaining time, so that every key is examined.
#[must_use]
pub fn check_linearizability(history: &History, limits: Limits) -> ConsistencyCheckResult {
    check_with_initial_values(history, |_| InitialValue::Default, limits)
}

/// Checks whether a history is linearizable, given the initial value of each key.
pub(crate) fn check_with_initial_values(
    history: &History,
    initial: impl Fn(Option<&Value>) -> InitialValue,
    limits: Limits,
) -> ConsistencyCheckResult {
    if history.object.has_transactions() || history.object.invariant().is_some() {
        return ConsistencyCheckResult {
            verdict: Verdict::Inconclusive(StopReason::NoAlgorithm),
            ..ConsistencyCheckResult::new(0)
        };
    }
    check_each_key(operations_by_key(history), limits, |operations, key| {
        let initial = initial(operations.first().and_then(|(_, one)| one.key.as_ref()));
        let subhistory = subhistory_of(history.object, operations, &initial, limits);
        let indices: Vec<usize> = operations.iter().map(|(at, _)| *at).collect();
        match key.check(&*subhistory) {
            KeyLinearizabilityOutcome::Holds(order) => {
                if let Some(why) = limits.reached() {
                    return Ok(KeyLinearizabilityOutcome::Stopped(why));
                }
                verify::verify_linearization(history, &initial, &indices, &order)?;
                Ok(KeyLinearizabilityOutcome::Holds(order))
            }
            KeyLinearizabilityOutcome::Violated(mut witness) => {
                witness.is_verified = verify_violation(history, &initial, (&indices, &witness))?;
                Ok(KeyLinearizabilityOutcome::Violated(witness))
            }
            stopped => Ok(stopped),
        }
    })
}

/// The maximum number of operations on a key for which the verifier tries all orders when the
/// witness alone does not confirm a violation.
const MAX_BRUTE_FORCE_OPERATIONS: usize = 16;

/// The verifier compares each operation of a witness with each other one on its key. With more
/// pairs than this, the witness stays unverified.
const MAX_COMPARED_PAIRS: usize = 100_000_000;

/// Confirms a violation by brute force over all orders of the witness, or else of all the
/// operations `indices`. Returns false if the verifier cannot decide, as when there are too many
/// operations, and an error if a legal order exists.
fn verify_violation(
    history: &History,
    initial: &InitialValue,
    (indices, witness): (&[usize], &ViolationWitness),
) -> Result<bool, String> {
    let has_order = || Err("the reported violation has a legal order".into());
    let is_enough =
        matches!(witness.minimality, WitnessMinimality::Minimal | WitnessMinimality::Sufficient);
    if is_enough && witness.operations.len().saturating_mul(indices.len()) <= MAX_COMPARED_PAIRS {
        let others: Vec<usize> = indices
            .iter()
            .copied()
            .filter(|at| witness.operations.binary_search(at).is_err())
            .collect();
        match verify::has_no_legal_order(history, initial, (&witness.operations, &others)) {
            Some(true) => return Ok(true),
            Some(false) if witness.minimality == WitnessMinimality::Minimal => return has_order(),
            _ => {}
        }
    }
    match (indices.len() <= MAX_BRUTE_FORCE_OPERATIONS)
        .then(|| verify::has_no_legal_order(history, initial, (indices, &[])))
        .flatten()
    {
        Some(false) => has_order(),
        refuted => Ok(refuted.is_some()),
    }
}

/// Replays a linearization on the checker's own model, for objects that the verifier has no model
/// of.
fn replay(subhistory: &dyn KeySubhistory, order: &[usize]) -> Result<(), String> {
    let numbers: HashMap<usize, u32, FxBuildHasher> =
        (0..subhistory.count()).map(|at| (subhistory.history_index(at), at)).collect();
    let mut object = subhistory.full_problem().object;
    let mut states = vec![object.initial_state()];
    for at in order {
        let mut next = Vec::new();
        states.iter().for_each(|state| object.step(*state, numbers[at], &mut next));
        states = next;
    }
    if states.is_empty() { Err("an operation has an illegal result".into()) } else { Ok(()) }
}

/// Checks whether recorded events are linearizable with respect to a user-defined model.
///
/// # Errors
///
/// Fails if the invocations and completions cannot be paired.
pub fn check_with_model<M: Model>(
    model: &M,
    log: ParsedEvents,
    limits: Limits,
) -> Result<ConsistencyCheckResult, HistoryError> {
    let operations = pair_events(log.events)?.operations;
    Ok(check_each_key(by_key(&operations), limits, |indices, key| {
        let subhistory = ModelSubhistory::new(model, indices, limits);
        let outcome = key.check(&subhistory);
        if let KeyLinearizabilityOutcome::Holds(order) = &outcome {
            verify::verify_precedence(
                &operations,
                &indices.iter().map(|(at, _)| *at).collect::<Vec<_>>(),
                order,
                false,
            )?;
            replay(&subhistory, order)?;
        }
        Ok(outcome)
    }))
}

/// The maximum time spent on shrinking the set of operations that witnesses a violation.
const MAX_SHRINK_TIME: Duration = Duration::from_secs(3);

/// The most operations on a key, and the most configurations, with which the first completion that
/// fails is searched for although the violation is already proved.
const MAX_LOCATED_OPERATIONS: u32 = 2_000;
const MAX_LOCATING_CONFIGURATIONS: u64 = 200_000;

/// The number of search configurations that the linearizability check of each key may explore in
/// the first round. The budget grows by a constant factor per round, so that an easy violation does
/// not wait for hard keys.
const FIRST_ROUND_BUDGET: u64 = 2_000;
const BUDGET_GROWTH: u64 = 8;

fn check_each_key<'h>(
    keys: Vec<KeyOperations<'h>>,
    limits: Limits,
    mut check: impl FnMut(
        &[(usize, &'h Operation)],
        &mut KeyLinearizabilityChecker,
    ) -> Result<KeyLinearizabilityOutcome, String>,
) -> ConsistencyCheckResult {
    let mut result = ConsistencyCheckResult::new(keys.len());
    let mut left = keys;
    let mut budget = if left.len() > 1 { FIRST_ROUND_BUDGET } else { u64::MAX };
    while !left.is_empty() {
        let count = left.len();
        let mut again = Vec::new();
        for (number, (key, operations)) in left.into_iter().enumerate() {
            if let Some(why) = limits.reached() {
                result.verdict = Verdict::Inconclusive(why);
                return result;
            }
            let share = if number + 1 == count { limits } else { halve_time(limits) };
            let share = Limits { configurations: budget.min(limits.configurations), ..share };
            let mut one = KeyLinearizabilityChecker {
                work: SearchBudget { limits, configurations: 0 },
                share,
                used_search: false,
            };
            let outcome = match check(&operations, &mut one) {
                Ok(outcome) => outcome,
                Err(reason) => return result.reject(reason),
            };
            result.configurations += one.work.configurations;
            let is_budget_spent =
                matches!(outcome, KeyLinearizabilityOutcome::Stopped(StopReason::Configurations));
            result.searched_keys += usize::from(one.used_search && !is_budget_spent);
            match outcome {
                KeyLinearizabilityOutcome::Holds(operations) => {
                    result.orders.push(WitnessOrder { key: key.cloned(), operations })
                }
                KeyLinearizabilityOutcome::Stopped(_)
                    if is_budget_spent && budget < limits.configurations =>
                {
                    again.push((key, operations));
                }
                KeyLinearizabilityOutcome::Stopped(stop_reason) => {
                    result.verdict = Verdict::Inconclusive(stop_reason)
                }
                KeyLinearizabilityOutcome::Violated(witness) => {
                    result.verdict =
                        Verdict::Violated(ViolationWitness { key: key.cloned(), ..witness });
                    return result;
                }
            }
        }
        (left, budget) = (again, budget.saturating_mul(BUDGET_GROWTH));
    }
    result
}

pub(crate) type KeyOperations<'h> = (Option<&'h Value>, Vec<(usize, &'h Operation)>);

/// Partitions the operations of a history by key.
pub(crate) fn operations_by_key(history: &History) -> Vec<KeyOperations<'_>> {
    by_key(&history.operations)
}

fn by_key(operations: &[Operation]) -> Vec<KeyOperations<'_>> {
    let mut positions: HashMap<Option<&Value>, usize, FxBuildHasher> = HashMap::default();
    let mut keys: Vec<KeyOperations<'_>> = Vec::new();
    for (at, operation) in operations.iter().enumerate() {
        let key = operation.key.as_ref();
        let position = *positions.entry(key).or_insert(keys.len());
        if position == keys.len() {
            keys.push((key, Vec::new()));
        }
        keys[position].1.push((at, operation));
    }
    keys
}

/// Prepares the operations on one key for a search, with the model of the object type.
fn subhistory_of<'h>(
    object: ObjectType,
    operations: &[(usize, &'h Operation)],
    initial: &InitialValue,
    limits: Limits,
) -> Box<dyn KeySubhistory + 'h> {
    let start = match initial {
        InitialValue::Value(value) => value.clone(),
        InitialValue::Default | InitialValue::Unknown => Value::Nil,
    };
    let number = |default: i64| start.as_int().unwrap_or(default);
    let lock = |owned, reentrant| LockModel { owned, reentrant };
    let plain: Vec<&Operation> = operations.iter().map(|(_, one)| *one).collect();
    let inside = start.as_list().unwrap_or_default();
    let contents = |order| {
        let container = ContainerModel::new(order, &plain, inside);
        Box::new(ContainerSubhistory::new(container, operations, inside.is_empty(), limits))
    };
    let with = SubhistoryBuilder { operations, limits };
    match object {
        ObjectType::Versioned => with.model(VersionedRegisterModel::new(initial)),
        ObjectType::OwnedLock => with.model(lock(true, false)),
        ObjectType::ReentrantLock => with.model(lock(true, true)),
        ObjectType::FencedLock => with.model(lock(false, false)),
        ObjectType::Semaphore => with.model(SemaphoreModel { permits: number(1) }),
        ObjectType::Queue => contents(RemovalOrder::Fifo),
        ObjectType::Bag => contents(RemovalOrder::Any),
        ObjectType::Stack => contents(RemovalOrder::Lifo),
        ObjectType::Set => contents(RemovalOrder::ByValue),
        ObjectType::Counter | ObjectType::FetchAndAdd => with.model(CounterModel {
            start: initial.known().map(|_| number(0)),
            returns_previous: object == ObjectType::FetchAndAdd,
        }),
        _ => Box::new(TokenListSubhistory::new(object, operations, initial)),
    }
}

/// The operations on one key, to be combined with a model into a `KeySubhistory`.
struct SubhistoryBuilder<'o, 'h> {
    operations: &'o [(usize, &'h Operation)],
    limits: Limits,
}

impl<'h> SubhistoryBuilder<'_, 'h> {
    fn model<M: Model + 'h>(&self, model: M) -> Box<dyn KeySubhistory + 'h> {
        Box::new(ModelSubhistory::new(model, self.operations, self.limits))
    }
}

enum KeyLinearizabilityOutcome {
    /// The key is linearizable. Holds the history indices of its operations in linearization order.
    Holds(Vec<usize>),
    Violated(ViolationWitness),
    Stopped(StopReason),
}

/// Builds a witness, without shrinking, from operations that are known to suffice for a violation.
fn unshrunk_witness(subhistory: &dyn KeySubhistory, mut culprits: Vec<u32>) -> ViolationWitness {
    culprits.sort_unstable();
    let first_failure = culprits.iter().max_by_key(|at| subhistory.interval(**at).returned);
    let first_failure = first_failure.map(|at| subhistory.history_index(*at));
    let operations = culprits.into_iter().map(|at| subhistory.history_index(at)).collect();
    ViolationWitness {
        key: None,
        operations,
        minimality: WitnessMinimality::Sufficient,
        first_failure,
        states: Vec::new(),
        is_verified: false,
    }
}

/// The limits and statistics of the linearizability check of one key.
struct KeyLinearizabilityChecker {
    work: SearchBudget,
    share: Limits,
    used_search: bool,
}

impl KeyLinearizabilityChecker {
    fn check(&mut self, subhistory: &dyn KeySubhistory) -> KeyLinearizabilityOutcome {
        let holds = |order: Vec<u32>| {
            KeyLinearizabilityOutcome::Holds(
                order.into_iter().map(|at| subhistory.history_index(at)).collect(),
            )
        };
        let culprits = match subhistory.fast_path(self.share) {
            FastLinearizabilityResult::Holds(order) => return holds(order),
            FastLinearizabilityResult::Violated(culprits) if self.share.shrinks => Some(culprits),
            FastLinearizabilityResult::Violated(culprits)
            | FastLinearizabilityResult::ViolatedUnshrinkable(culprits) => {
                return KeyLinearizabilityOutcome::Violated(unshrunk_witness(subhistory, culprits));
            }
            FastLinearizabilityResult::NotApplicable => None,
        };
        self.used_search = culprits.is_none();
        if let Some(why) = self.share.reached() {
            return match culprits {
                Some(culprits) => {
                    KeyLinearizabilityOutcome::Violated(unshrunk_witness(subhistory, culprits))
                }
                None => KeyLinearizabilityOutcome::Stopped(why),
            };
        }

        // After the fast path has proved a violation, the search only adds the first completion
        // that fails and the states before it. That is not worth a pass through a long history.
        let (mut first_failure, mut states) = (None, Vec::new());
        if culprits.is_none() || subhistory.count() <= MAX_LOCATED_OPERATIONS {
            let mut limits = self.share;
            if culprits.is_some() {
                limits.configurations = limits.configurations.min(MAX_LOCATING_CONFIGURATIONS);
            }
            let LinearizationProblem { mut object, intervals } = subhistory.full_problem();
            match search(&mut *object, &intervals, limits, &mut self.work.configurations) {
                LinearizationOutcome::NotLinearizable(stuck) => {
                    states.extend(stuck.states.iter().map(|state| object.format_state(*state)));
                    first_failure = subhistory.completed_at(stuck.position);
                }
                LinearizationOutcome::Linearizable(order) => return holds(order),
                LinearizationOutcome::Stopped(why) if culprits.is_none() => {
                    return KeyLinearizabilityOutcome::Stopped(why);
                }
                LinearizationOutcome::Stopped(_) => {}
            }
        }

        let soon = Instant::now().checked_add(MAX_SHRINK_TIME);
        let deadline = self.work.limits.deadline;
        self.work.limits.deadline = deadline.into_iter().chain(soon).min();
        let (operations, minimality) =
            shrink_witness(subhistory, first_failure, culprits.clone(), &mut self.work);
        if let Some(culprits) = culprits.filter(|_| operations.is_empty()) {
            return KeyLinearizabilityOutcome::Violated(unshrunk_witness(subhistory, culprits));
        }

        let last_to_complete = || {
            let is_shown = |at: &u32| operations.contains(&subhistory.history_index(*at));
            (0..subhistory.count())
                .filter(is_shown)
                .max_by_key(|at| subhistory.interval(*at).returned)
        };
        let first_failure =
            first_failure.or_else(last_to_complete).map(|at| subhistory.history_index(at));
        KeyLinearizabilityOutcome::Violated(ViolationWitness {
            key: None,
            operations,
            minimality,
            first_failure,
            states,
            is_verified: false,
        })
    }
}
