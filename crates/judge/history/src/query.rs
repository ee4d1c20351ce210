//! The entry point for checking any history. It selects the checker, and withholds a verdict if the
//! history is vacuous or if a violation could stem from a wrongly guessed object type or initial
//! value.

use crate::consistency_model::{ConsistencyModel, OperationConsistency};
use crate::event::HistoryError;
use crate::history::{History, Operation};
use crate::linearizability::{
    ConsistencyCheckResult, Verdict, ViolationWitness, WitnessMinimality,
    check_with_initial_values, operations_by_key,
};
use crate::object_type::{InitialValue, ObjectType};
use crate::search::Limits;
use crate::sequential;
use crate::transactions::{self, Anomaly, IsolationCertificate, Transaction, Transactions};
use crate::vacuity_and_coverage::{
    NO_READS, OperationCounts, inferred_initial_values, reads_failed_write, unchecked_aspects,
    unwritten_cas_expectation, vacuity_reason,
};
use crate::value::Value;
use crate::workloads::{self, InvariantFailure};

/// The options for checking a history: initial value, consistency model and search limits.
#[derive(Clone, Debug)]
pub struct HistoryQuery {
    /// The value that the object is assumed to have before the history's first operation.
    pub initial: InitialValue,
    /// The consistency model to check against.
    pub consistency: ConsistencyModel,
    /// Whether the user specified the history's object type, such as register or queue. Otherwise
    /// it was inferred from the history.
    pub is_object_given: bool,
    /// The time, memory and work limits for checking the history.
    pub limits: Limits,
}

/// The result of checking a history: a verdict with its evidence, or the reason why there is none.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct HistoryQueryResult {
    /// The verdict and the search statistics. The verdict is void if `inconclusive` is set.
    pub check_result: ConsistencyCheckResult,
    /// The reason why no verdict can be given, if any.
    pub inconclusive: Option<InconclusiveReason>,
    /// Warnings for the user, such as that the history has little concurrency.
    pub notes: Vec<String>,
    /// The explanation of a violation of a workload's invariant.
    pub reason: Option<String>,
    /// The anomaly that violates the isolation level, and the transactions involved.
    pub anomaly: Option<(Anomaly, Vec<Transaction>)>,
    /// The commit order and snapshots that prove that the transactions satisfy the isolation level,
    /// if they do.
    pub certificate: Option<IsolationCertificate>,
    /// Short descriptions of the information in the history that its model does not check.
    pub unchecked: Vec<String>,
}

/// The reason why a history gets no verdict: it is vacuous, or the verdict depends on information
/// that the user must supply.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum InconclusiveReason {
    /// The history is vacuous: none of its results could have been a violation. Holds the
    /// explanation.
    Vacuous(String),
    /// The history is consistent only if the object started with a value that was read before any
    /// write of it was invoked. Holds that value, if it is the same for all keys, and the line of a
    /// read that returned it.
    UnwrittenInitial(Option<Value>, u32),
    /// The violation depends on the semaphore's unspecified size: the history is linearizable with
    /// this many permits.
    Permits(i64),
    /// The history is consistent if the object has this type instead of the inferred one.
    Object(ObjectType),
    /// The available algorithms cannot decide the history. Holds the explanation.
    Undecided(String),
}

impl HistoryQueryResult {
    fn new() -> Self {
        let (inconclusive, notes, reason, anomaly, certificate, unchecked) = Default::default();
        Self {
            check_result: ConsistencyCheckResult::new(1),
            inconclusive,
            notes,
            reason,
            anomaly,
            certificate,
            unchecked,
        }
    }

    /// Returns whether the independent verifier has confirmed the verdict. For a violation it
    /// checks each edge of a cycle, or tries every order of the witness's operations unless they
    /// are too many. A passing verdict is always verified.
    #[must_use]
    pub fn is_verified(&self) -> bool {
        match (&self.check_result.verdict, &self.anomaly) {
            (_, Some((anomaly, _))) => anomaly.is_verified,
            (Verdict::Violated(witness), _) => witness.is_verified,
            (verdict, _) => *verdict == Verdict::Holds,
        }
    }

    /// Returns whether the history definitely violates the consistency model.
    #[must_use]
    pub fn is_violated(&self) -> bool {
        let has_witness = matches!(self.check_result.verdict, Verdict::Violated(_));
        self.inconclusive.is_none() && (has_witness || self.anomaly.is_some())
    }
}

impl HistoryQuery {
    /// Checks a history with the checker that fits its object type.
    ///
    /// # Errors
    ///
    /// Fails if a transaction is malformed, or if the initial value or the consistency model does
    /// not fit the object.
    pub fn check(&self, history: &History) -> Result<HistoryQueryResult, HistoryError> {
        if history.object.has_transactions() {
            return self.check_transactions(&Transactions::of(history)?);
        }
        let mut result = HistoryQueryResult::new();
        if let Some(reason) = vacuity_reason(history) {
            result.inconclusive = Some(InconclusiveReason::Vacuous(reason));
            return Ok(result);
        }
        match self.consistency(history)? {
            _ if history.object.invariant().is_some() => self.check_workload(history, &mut result),
            OperationConsistency::Linearizable => {
                result.check_result =
                    check_with_initial_values(history, |_| self.initial.clone(), self.limits)
            }
            OperationConsistency::Sequential => result = self.check_sequential(history)?,
        }
        if result.is_violated() && !self.is_object_given {
            result.inconclusive = self.try_other_object(history);
        }
        if result.is_violated()
            && self.initial == InitialValue::Default
            && self.consistency == ConsistencyModel::default()
            && history.object.invariant().is_none()
        {
            result.inconclusive = self.try_other_initial_value(history, &mut result.check_result);
        }
        if !result.is_violated() {
            (result.notes, result.unchecked) =
                (OperationCounts::of(history).notes(), unchecked_aspects(history));
        }
        Ok(result)
    }

    /// Returns the requested consistency model for single operations, or an error if it or the
    /// initial value does not fit the history's object type.
    fn consistency(&self, history: &History) -> Result<OperationConsistency, HistoryError> {
        use ObjectType::{
            Bag, FencedLock, OwnedLock, PnCounter, Queue, ReentrantLock, Semaphore, Set, Stack,
        };
        let (object, model_name) = (history.object, self.consistency.as_str());
        let fits = match (object, &self.initial) {
            (_, InitialValue::Default) => true,
            (Queue | Bag | Stack | Set, InitialValue::Value(Value::Nil | Value::List(_))) => true,
            (
                Semaphore | PnCounter | ObjectType::Counter | ObjectType::FetchAndAdd,
                InitialValue::Value(value),
            ) => matches!(value, Value::Nil | Value::Int(_)),
            (OwnedLock | ReentrantLock | FencedLock, initial) => {
                *initial == InitialValue::Value(Value::Nil)
            }
            (Queue | Bag | Stack | Set | Semaphore | PnCounter, _) => false,
            (ObjectType::Bank | ObjectType::OverdraftBank, _) => true,
            (_, initial) if object.invariant().is_some() => {
                *initial == InitialValue::Value(Value::Nil)
            }
            _ => true,
        };
        let message = match (self.consistency, object.invariant()) {
            _ if !fits => format!(
                "invalid initial value for the model {}: --initial is a list for a container, and \
                 a number for a semaphore or a counter",
                object.name()
            ),
            (requested, Some(invariant)) if requested != ConsistencyModel::default() => {
                format!("the model {} is checked for {invariant}, not {model_name}", object.name())
            }
            (ConsistencyModel::Operations(consistency), _) => return Ok(consistency),
            _ => format!(
                "{model_name} applies to transactions only; for single operations use one of {}",
                OperationConsistency::ALL.map(OperationConsistency::as_str).join(", ")
            ),
        };
        Err(HistoryError {
            line: history.operations.first().map_or(1, |one| one.line),
            column: None,
            message,
        })
    }

    fn check_workload(&self, history: &History, result: &mut HistoryQueryResult) {
        let name = |one: &Operation| format!("process {} (line {})", one.process, one.line);
        match workloads::check(history, &self.initial, &name) {
            Ok(()) => {}
            Err(InvariantFailure::Undecided(why)) => {
                result.inconclusive = Some(InconclusiveReason::Undecided(why))
            }
            Err(InvariantFailure::Violated { reason: because, operations, .. }) => {
                let (first_failure, minimality, states) =
                    (operations.last().copied(), WitnessMinimality::RecentOnly, Vec::new());
                let witness = ViolationWitness {
                    key: None,
                    operations,
                    minimality,
                    first_failure,
                    states,
                    is_verified: true,
                };
                (result.check_result.verdict, result.reason) =
                    (Verdict::Violated(witness), Some(because));
            }
        }
    }

    /// Tests whether a violation disappears under another plausible object type, for a history
    /// whose type was inferred.
    fn try_other_object(&self, history: &History) -> Option<InconclusiveReason> {
        let holds = |other: &History| {
            let query = Self {
                is_object_given: true,
                limits: Limits { shrinks: false, ..self.limits },
                ..self.clone()
            };
            query.check(other).is_ok_and(|result| result.check_result.verdict == Verdict::Holds)
        };
        let calls = || history.operations.iter().map(|one| &one.call);
        let undecided = |why: &str| Some(InconclusiveReason::Undecided(why.into()));
        let is_collection = |value: &Value| matches!(value, Value::List(_) | Value::Map(_));
        let other = match history.object {
            ObjectType::Lock | ObjectType::FencedLock => ObjectType::ReentrantLock,
            ObjectType::Counter
                if calls()
                    .any(|call| !call.is_read() && matches!(call.output, Some(Value::Int(_)))) =>
            {
                ObjectType::FetchAndAdd
            }
            ObjectType::Queue | ObjectType::Stack
                if calls().any(|call| call.output.as_ref().is_some_and(is_collection))
                    && !calls().any(|call| is_collection(&call.input)) =>
            {
                return undecided(
                    "a result has several values, but single values were inserted: if this is a \
                     log with offsets, write it in the format of the model kafka; otherwise name \
                     the model with --model",
                );
            }
            ObjectType::Set
                if calls()
                    .all(|call| call.name != "add" || call.output != Some(Value::Bool(false))) =>
            {
                let mut plain = history.clone();
                let results = plain
                    .operations
                    .iter_mut()
                    .filter(|one| one.call.name == "add")
                    .filter_map(|one| one.call.output.as_mut());
                let count = results
                    .filter(|result| **result == Value::Bool(true))
                    .map(|result| *result = Value::Nil)
                    .count();
                let why = "every add returned true: the history holds if that only means done, \
                           and is violated if it means that the element was new; in that case \
                           add --model set";
                return undecided(why).filter(|_| count > 0 && holds(&plain));
            }
            _ => return None,
        };
        holds(&History { object: other, ..history.clone() })
            .then_some(InconclusiveReason::Object(other))
    }

    fn check_sequential(&self, history: &History) -> Result<HistoryQueryResult, HistoryError> {
        let all = sequential::transactions(history)?;
        let mut query = self.clone();
        if let InitialValue::Value(value) = &self.initial {
            query.initial =
                InitialValue::Value(sequential::canonical(history.object, value).clone());
        }
        let mut result = query.check_transactions(&all)?;
        result.check_result.keys = operations_by_key(history).len();
        if let Some(certificate) = result.certificate.take() {
            match sequential::witness_order(history, &self.initial, &all, &certificate.order) {
                Ok(order) => result.check_result.orders.push(order),
                Err(why) => result.check_result = result.check_result.reject(why),
            }
        }
        Ok(result)
    }

    /// Checks transactions against the isolation level of the query.
    ///
    /// # Errors
    ///
    /// Fails if the keys hold lists and the initial value is not empty.
    pub fn check_transactions(
        &self,
        all: &Transactions,
    ) -> Result<HistoryQueryResult, HistoryError> {
        if all.has_lists()
            && self
                .initial
                .known()
                .is_none_or(|value| *value != Value::Nil && value.as_list() != Some(&[]))
        {
            let message = "lists always start empty: omit --initial".into();
            return Err(HistoryError { line: 1, column: None, message });
        }
        let mut result = HistoryQueryResult::new();
        let counts = OperationCounts::of_transactions(all);
        let (has_reads, lacks_values) = all.committed_read_kinds();
        let no_reads = || (!has_reads).then(|| NO_READS.into());
        result.inconclusive =
            counts.no_completions_reason().or_else(no_reads).map(InconclusiveReason::Vacuous);
        result.unchecked.extend(lacks_values.then(|| "reads without a recorded result".into()));
        if result.inconclusive.is_some() {
            return Ok(result);
        }
        let check = |initial: &InitialValue| {
            transactions::check(all, self.consistency.level(), initial, self.limits)
        };
        let mut verdict = check(&self.initial);
        if matches!(verdict, transactions::Verdict::Violated(_))
            && self.initial == InitialValue::Default
            && let Some(first) = InferredInitialValue::among(
                all.inferred_initial_values().iter().map(|(value, line)| (value, *line)),
            )
        {
            verdict = check(&first.initial());
            if matches!(verdict, transactions::Verdict::Holds(_)) {
                result.inconclusive = Some(first.into_reason());
                return Ok(result);
            }
            result.notes.push(format!(
                "line {} read a value before any write of it; it is taken as the initial value",
                first.line
            ));
        }
        match verdict {
            transactions::Verdict::Holds(certificate) => {
                (result.certificate, result.notes) = (Some(certificate), counts.notes())
            }
            transactions::Verdict::Violated(anomaly) => {
                let named = anomaly.transactions.iter().map(|at| all.get(*at)).collect();
                result.anomaly = Some((anomaly, named));
            }
            transactions::Verdict::Stopped(stop_reason) => {
                result.check_result.verdict = Verdict::Inconclusive(stop_reason)
            }
            transactions::Verdict::Undecided(why) => {
                result.inconclusive = Some(InconclusiveReason::Undecided(why))
            }
            transactions::Verdict::Defect(why) => {
                result.check_result = result.check_result.reject(why)
            }
        }
        Ok(result)
    }

    fn try_other_initial_value(
        &self,
        history: &History,
        check_result: &mut ConsistencyCheckResult,
    ) -> Option<InconclusiveReason> {
        let mut holds = |history: &History, initial: &dyn Fn(Option<&Value>) -> InitialValue| {
            let other = check_with_initial_values(history, initial, self.limits);
            check_result.configurations += other.configurations;
            other.verdict == Verdict::Holds
        };
        match history.object {
            ObjectType::Semaphore => {
                let most = history.operations.iter().filter(|one| one.call.name == "acquire");
                // One permit is too few, and one for each request is always enough.
                let most = most.map(|one| crate::value_shapes::permits(&one.call.input));
                let (mut too_few, mut enough) = (1, most.fold(0, i64::saturating_add));
                while enough - too_few > 1 {
                    let permits = too_few + (enough - too_few) / 2;
                    let holds = holds(history, &|_| InitialValue::Value(Value::Int(permits)));
                    *(if holds { &mut enough } else { &mut too_few }) = permits;
                }
                Some(InconclusiveReason::Permits(enough))
            }
            ObjectType::Lock | ObjectType::Queue | ObjectType::Bag | ObjectType::Stack => None,
            ObjectType::Versioned => {
                let may_be_older = !reads_failed_write(history);
                (may_be_older && holds(history, &|_| InitialValue::Unknown)).then(|| {
                    InconclusiveReason::Undecided(
                        "the history is linearizable only if the register was written before it \
                         began; if so, add --initial unknown, and if not, --initial nil"
                            .into(),
                    )
                })
            }
            _ => {
                let Some(early) = inferred_initial_values(history) else {
                    let (value, line) = unwritten_cas_expectation(history)?;
                    let holds = holds(history, &|_| InitialValue::Value(value.clone()));
                    return holds.then(|| {
                        InconclusiveReason::Undecided(format!(
                            "the operation of line {line} expects {value}, which is never \
                             written; if that is the initial value, give it with --initial, and \
                             if not, add --initial nil"
                        ))
                    });
                };
                let first = InferredInitialValue::of(history)?;
                let initial = |key: Option<&Value>| match early.get(&key) {
                    Some((value, _)) => InitialValue::Value((*value).clone()),
                    None => InitialValue::Default,
                };
                let other = check_with_initial_values(history, initial, self.limits);
                if other.verdict == Verdict::Holds {
                    return Some(first.into_reason());
                }
                // A violation that persists with the inferred initial values is more informative,
                // so report that one.
                if matches!(other.verdict, Verdict::Violated(_)) {
                    *check_result = other;
                }
                None
            }
        }
    }
}

/// An initial value inferred from reads that completed before any write of that value was invoked.
struct InferredInitialValue {
    /// The inferred initial value, if it is the same for all keys.
    value: Option<Value>,
    line: u32,
}

impl InferredInitialValue {
    fn of(history: &History) -> Option<Self> {
        let is_register =
            matches!(history.object, ObjectType::Register | ObjectType::Cas | ObjectType::Kv);
        Self::among(inferred_initial_values(history).filter(|_| is_register)?.into_values())
    }

    fn among<'v>(mut early: impl Iterator<Item = (&'v Value, u32)>) -> Option<Self> {
        let (value, line) = early.next()?;
        let same = early.all(|(other, _)| other == value);
        Some(Self { value: same.then(|| value.clone()), line })
    }

    fn initial(&self) -> InitialValue {
        self.value.clone().map_or(InitialValue::Unknown, InitialValue::Value)
    }

    fn into_reason(self) -> InconclusiveReason {
        InconclusiveReason::UnwrittenInitial(self.value, self.line)
    }
}
