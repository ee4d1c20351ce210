//! Checks Jepsen and Maelstrom workloads that guarantee invariants instead of an order of
//! operations.
//!
//! Each check evaluates its definition in docs/histories.md directly. There is no search, and so no
//! certificate to verify.

mod bank;
mod eventual_consistency;
mod kafka;

use std::collections::BTreeMap;

use rustc_hash::FxHashMap;

use crate::abbreviate::format_value;
use crate::history::{History, Operation};
use crate::object_type::{InitialValue, ObjectType, normalise_name};
use crate::value::Value;
use crate::value_shapes::UsesJepsenIndependentKeys;

/// The reason why a workload's invariants could not be confirmed.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum InvariantFailure {
    /// An invariant is violated.
    Violated {
        /// The rule that is broken.
        kind: Kind,
        /// The explanation, as one sentence.
        reason: String,
        /// The indices in [`History::operations`] of the operations involved, in ascending order.
        operations: Vec<usize>,
    },
    /// The history has too little information to decide whether the workload's invariants hold.
    /// Holds the explanation.
    Undecided(String),
}

/// The ways in which a workload can be violated, one for each rule.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Kind {
    /// A read or a poll has a value that nobody had sent.
    UnexpectedValue,
    /// An acknowledged element or message is missing in the end.
    LostWrite,
    /// A read of a counter is not a sum of the additions.
    ImpossibleSum,
    /// The total of the accounts changes.
    WrongTotal,
    /// An account is overdrawn.
    NegativeBalance,
    /// An id is generated twice, or a message has more offsets than sends.
    Duplicate,
    /// An offset has two messages.
    InconsistentOffset,
    /// The offsets of a process go back.
    Nonmonotonic,
    /// A poll passes over a message.
    Skip,
    /// An offset is listed as committed beyond a message that nobody committed.
    UncommittedOffset,
    /// An answer differs from its request.
    WrongEcho,
}

/// An operation with its index in the history.
type IndexedOperation<'h> = (usize, &'h Operation);

/// A checker of a workload's invariants for the operations on one key, or for all operations if the
/// workload has no independent keys.
#[derive(Clone, Copy)]
struct WorkloadChecker<'h> {
    history: &'h History,
    /// The indices in the history of the operations being checked.
    indices: &'h [usize],
    name: &'h dyn Fn(&Operation) -> String,
}

/// Checks the invariants of a workload. `name` describes an operation, such as by its process and
/// line, for use in messages.
///
/// # Errors
///
/// Fails if the invariants are violated or cannot be decided. It never fails for an object type
/// without an [`ObjectType::invariant`].
pub fn check(
    history: &History,
    initial: &InitialValue,
    name: &dyn Fn(&Operation) -> String,
) -> Result<(), InvariantFailure> {
    let mut keys: BTreeMap<Option<&Value>, Vec<usize>> = BTreeMap::new();
    for (at, one) in history.operations.iter().enumerate() {
        keys.entry(one.key.as_ref().filter(|_| has_keys(history.object))).or_default().push(at);
    }
    let mut verdict = Ok(());
    for (key, indices) in &keys {
        let check = WorkloadChecker { history, indices, name };
        let found = match history.object {
            ObjectType::Broadcast | ObjectType::GSet => check.check_set(),
            ObjectType::PnCounter => check.check_counter(initial),
            ObjectType::Bank | ObjectType::OverdraftBank => check.check_balances(initial),
            ObjectType::Kafka => check.check_logs(),
            ObjectType::UniqueIds => check.check_unique_ids(),
            ObjectType::Echo => check.check_echoes(),
            _ => Ok(()),
        };
        let on = key.map(|key| format!("on key {}, ", format_value(key))).unwrap_or_default();
        match found {
            Ok(()) => {}
            Err(InvariantFailure::Undecided(reason)) => {
                verdict = verdict.and(Err(InvariantFailure::Undecided(on + &reason)));
            }
            Err(InvariantFailure::Violated { kind, reason, operations }) => {
                return Err(InvariantFailure::Violated { kind, reason: on + &reason, operations });
            }
        }
    }
    verdict
}

/// Returns whether a history of this type may cover several independent objects, one per key.
pub(crate) fn has_keys(object: ObjectType) -> bool {
    !matches!(object, ObjectType::Kafka | ObjectType::UniqueIds | ObjectType::Echo)
}

/// Returns an error message if a workload operation has a value of the wrong type.
pub(crate) fn validate_operation(object: ObjectType, one: &Operation) -> Option<String> {
    let (input, output) = (&one.call.input, one.call.output.as_ref());
    let is_set = |value: &&Value| matches!(value, Value::List(_) | Value::Set(_) | Value::Nil);
    match object {
        ObjectType::PnCounter if !is_read(one) && input.as_int().is_none() => Some(format!(
            "an addition to a counter must be an integer, not {}",
            format_value(input)
        )),
        ObjectType::Broadcast | ObjectType::GSet if is_read(one) => {
            output.filter(|value| !is_set(value)).map(|value| {
                format!("a read must return a list or a set, not {}", format_value(value))
            })
        }
        _ => None,
    }
}

/// Infers the workload of a history from its operation names, if they match one.
pub(crate) fn infer_workload(history: &History, names: &[&str]) -> Option<ObjectType> {
    let has = |name: &str| names.iter().any(|one| normalise_name(one) == name);
    let all = || history.operations.iter().chain(&history.failed);
    let is_kafka = |one: &Operation| kafka::steps(&one.call.input).next().is_some();
    let reads_numbers = || {
        let keyed = UsesJepsenIndependentKeys::recognise(history);
        let mut reads = all().filter(|one| is_read(one)).filter_map(|one| one.call.output.as_ref());
        reads.any(|result| matches!(keyed.value(result), Value::Int(_)))
    };
    let object = match () {
        () if has("broadcast") => ObjectType::Broadcast,
        () if has("transfer") => ObjectType::Bank,
        () if has("generate") => ObjectType::UniqueIds,
        () if has("echo") => ObjectType::Echo,
        () if has("finalread") && has("add") && reads_numbers() => ObjectType::PnCounter,
        () if has("finalread") && has("add") => ObjectType::GSet,
        () if (has("send") || has("poll") || has("txn")) && all().any(is_kafka) => {
            ObjectType::Kafka
        }
        () => return None,
    };
    names.iter().all(|name| object.canonical_name(name).is_some()).then_some(object)
}

fn is_read(one: &Operation) -> bool {
    matches!(&*normalise_name(&one.call.name), "read" | "finalread")
}

/// Returns whether an operation is a final read or poll, made after all faults were healed and the
/// system became quiescent.
fn is_final(one: &Operation) -> bool {
    one.call.name.starts_with("final-")
}

fn violated(
    kind: Kind,
    reason: String,
    operations: &[IndexedOperation<'_>],
) -> Result<(), InvariantFailure> {
    let mut indices: Vec<usize> = operations.iter().map(|(at, _)| *at).collect();
    indices.sort_unstable();
    indices.dedup();
    Err(InvariantFailure::Violated { kind, reason, operations: indices })
}

impl<'h> WorkloadChecker<'h> {
    fn operations(self) -> impl Iterator<Item = IndexedOperation<'h>> + Clone {
        self.indices.iter().map(move |at| (*at, &self.history.operations[*at]))
    }

    /// Returns the operations that have a result, each with that result.
    fn completed(self) -> impl Iterator<Item = (IndexedOperation<'h>, &'h Value)> + Clone {
        self.operations().filter_map(|one| Some((one, one.1.call.output.as_ref()?)))
    }

    fn describe(self, (_, operation): IndexedOperation<'_>) -> String {
        (self.name)(operation)
    }

    fn check_unique_ids(self) -> Result<(), InvariantFailure> {
        let mut seen = FxHashMap::default();
        for (one, id) in self.completed() {
            if let Some(first) = seen.insert(id, one) {
                let (id, first_name, other) =
                    (format_value(id), self.describe(first), self.describe(one));
                let explanation = match first_name == other {
                    true => format!("{first_name} generated the id {id} twice"),
                    false => format!("{first_name} and {other} both generated the id {id}"),
                };
                return violated(Kind::Duplicate, explanation, &[first, one]);
            }
        }
        Ok(())
    }

    fn check_echoes(self) -> Result<(), InvariantFailure> {
        for (one, result) in self.completed() {
            let (request, echo) = (&one.1.call.input, result.field("echo").unwrap_or(result));
            if echo != request {
                return violated(
                    Kind::WrongEcho,
                    format!(
                        "{} answers {} to {}",
                        self.describe(one),
                        format_value(echo),
                        format_value(request)
                    ),
                    &[one],
                );
            }
        }
        Ok(())
    }
}
