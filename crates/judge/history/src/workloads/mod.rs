//! Checks Jepsen and Maelstrom workloads that guarantee invariants instead of an order of
//! operations.
//!
//! Each check evaluates its definition in docs/reference/consistency-models.md directly. There is
//! no certificate, and no verifier.

mod bank;
mod eventual_consistency;
mod kafka;
mod subset_sums;

use std::cell::Cell;
use std::collections::BTreeMap;

use rustc_hash::FxHashMap;

use crate::abbreviate::format_value;
use crate::history::{History, Operation, OperationCall};
use crate::object_type::{InitialValue, ObjectType};
use crate::value::Value;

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
    /// A read or a poll has a value whose addition or send failed.
    AbortedRead,
    /// A message is polled before it is sent, or by the transaction that sends it.
    PrecommittedRead,
    /// An acknowledged element or message is missing in the end.
    LostWrite,
    /// An element that was read is missing in the end.
    SeenThenLost,
    /// Only some sends of a transaction appear.
    TornSend,
    /// A read of a counter is not a sum of some of the additions.
    ImpossibleSum,
    /// A final read of a counter is not a sum that has all acknowledged additions.
    WrongFinalSum,
    /// The total of the accounts changes.
    WrongTotal,
    /// An account is overdrawn.
    NegativeBalance,
    /// An id is generated twice, or a message has more offsets than sends.
    Duplicate,
    /// An offset has two messages.
    InconsistentOffset,
    /// The sends of a process go back in a log.
    NonmonotonicSend,
    /// The polls of a process go back in a log.
    NonmonotonicPoll,
    /// A poll passes over a message.
    Skip,
    /// An offset is listed as committed beyond a message that nobody committed.
    UncommittedOffset,
    /// An answer differs from its request.
    WrongEcho,
}

/// The result of checking one rule.
type Finding = Result<(), InvariantFailure>;

/// The steps that the sums of counters may take in any history, and for each operation of it.
const BASE_WORK: usize = 1 << 22;
const WORK_PER_OPERATION: usize = 256;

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
    /// Whether any read of the history is marked as final, even one that failed.
    has_final_reads: bool,
    /// The steps that are left for the sums of counters, on all keys together.
    work: &'h Cell<usize>,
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
        // The checks rely on the shapes of values, and a history may have been built by hand.
        if let Some(problem) = validate_operation(history.object, one) {
            return undecided(problem);
        }
        keys.entry(one.key.as_ref()).or_default().push(at);
    }
    let has_final_reads = history.operations.iter().chain(&history.failed).any(is_final);
    let work = &Cell::new(BASE_WORK + WORK_PER_OPERATION * history.operations.len());
    worst(keys.iter().map(|(key, indices)| {
        let check = WorkloadChecker { history, indices, name, has_final_reads, work };
        let mut found = match history.object {
            ObjectType::Broadcast | ObjectType::GSet => check.check_set(),
            ObjectType::PnCounter => check.check_counter(initial),
            ObjectType::Bank | ObjectType::OverdraftBank => check.check_balances(initial),
            ObjectType::Kafka => check.check_logs(),
            ObjectType::UniqueIds => check.check_unique_ids(),
            ObjectType::Echo => check.check_echoes(),
            _ => Ok(()),
        };
        if let (Some(key), Err(failure)) = (key, &mut found) {
            let (InvariantFailure::Violated { reason, .. } | InvariantFailure::Undecided(reason)) =
                failure;
            *reason = format!("on key {}, {reason}", format_value(key));
        }
        found
    }))
}

/// Returns the first violation, or else the first finding that is undecided.
fn worst(findings: impl IntoIterator<Item = Finding>) -> Finding {
    let mut worst = Ok(());
    for finding in findings {
        if matches!(finding, Err(InvariantFailure::Violated { .. })) {
            return finding;
        }
        worst = worst.and(finding);
    }
    worst
}

/// Returns whether a history of this type may cover several independent objects, one per key.
pub(crate) fn has_keys(object: ObjectType) -> bool {
    !matches!(object, ObjectType::Kafka | ObjectType::UniqueIds | ObjectType::Echo)
}

/// Returns an error message if an operation has a value that its workload does not define.
pub(crate) fn validate_operation(object: ObjectType, one: &Operation) -> Option<String> {
    object.invariant()?;
    let OperationCall { name, input, output } = &one.call;
    let rule = check_shape(object, one).err()?;
    let result = output.as_ref().filter(|output| *output != input);
    let result = result.map(|it| format!(" and returns {}", format_value(it))).unwrap_or_default();
    Some(format!("{name} must {rule}; this one has {}{result}", format_value(input)))
}

/// Checks the shapes of the argument and the result. The error says what the operation must do.
fn check_shape(object: ObjectType, one: &Operation) -> Result<(), &'static str> {
    use ObjectType::{Bank, Broadcast, Echo, GSet, Kafka, OverdraftBank, PnCounter, UniqueIds};
    let (name, input, output) = (&*one.call.name, &one.call.input, one.call.output.as_ref());
    let require = |is_met: bool, rule| if is_met { Ok(()) } else { Err(rule) };
    let returns = |fits: fn(&Value) -> bool, rule| {
        require(*input == Value::Nil || output == Some(input), "be invoked with nil")?;
        require(output.is_none_or(fits), rule)
    };
    require(has_keys(object) || one.key.is_none(), "have no field key")?;
    if matches!(name, "add" | "broadcast" | "transfer" | "assign" | "subscribe" | "commit-offsets")
    {
        require(
            output.is_none_or(|output| output == input || *output == Value::Nil),
            "return its argument or nil, and have the type fail if it had no effect",
        )?;
    }
    match (object, name) {
        (Broadcast, "broadcast") | (GSet, "add") | (Echo, "echo") => {
            require(*input != Value::Nil, "be invoked with a value")
        }
        (Broadcast | GSet, "read" | "final-read") => returns(
            |all| matches!(all, Value::List(_) | Value::Set(_) | Value::Nil),
            "return a list or a set",
        ),
        (PnCounter, "add") => require(input.as_int().is_some(), "be an integer"),
        (PnCounter, "read" | "final-read") => {
            returns(|sum| sum.as_int().is_some(), "return an integer")
        }
        (Bank | OverdraftBank, "transfer") => {
            require(bank::is_transfer(input), "be a map of from, to and an integer amount")
        }
        (Bank | OverdraftBank, "read" | "final-read") => returns(
            |accounts| bank::balances(accounts).is_some(),
            "return integer balances, in a map by account or in a list",
        ),
        (UniqueIds, "generate") => returns(|id| *id != Value::Nil, "return an id"),
        (Kafka, _) => kafka::Request::parse(&one.call).map(drop),
        _ => Err("be an operation of the workload"),
    }
}

/// Returns whether an operation is invoked with a step of the `kafka` workload.
pub(crate) fn is_kafka(one: &Operation) -> bool {
    let mut steps = one.call.input.as_list().unwrap_or_default().iter().filter_map(Value::as_list);
    steps.any(|step| matches!(step.first().and_then(Value::as_name), Some("send" | "poll")))
}

fn is_read(one: &Operation) -> bool {
    matches!(&*one.call.name, "read" | "final-read")
}

/// Returns whether an operation is a final read or poll, made after all faults were healed and the
/// system became quiescent.
fn is_final(one: &Operation) -> bool {
    matches!(&*one.call.name, "final-read" | "final-poll")
}

fn precedes(one: &Operation, other: &Operation) -> bool {
    one.returned.is_some_and(|returned| returned < other.invoked)
}

fn undecided(reason: impl Into<String>) -> Finding {
    Err(InvariantFailure::Undecided(reason.into()))
}

fn violated(kind: Kind, reason: String, operations: &[IndexedOperation<'_>]) -> Finding {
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

    fn reads(self) -> impl Iterator<Item = (IndexedOperation<'h>, &'h Value)> + Clone {
        self.completed().filter(|(one, _)| is_read(one.1))
    }

    fn describe(self, (_, operation): IndexedOperation<'_>) -> String {
        (self.name)(operation)
    }

    fn check_unique_ids(self) -> Finding {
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

    fn check_echoes(self) -> Finding {
        for (one, result) in self.completed() {
            // Maelstrom records the whole body of the reply.
            let (request, echo) = (&one.1.call.input, result.field("echo").unwrap_or(result));
            if echo != request && result != request {
                let [echo, request] = [echo, request].map(format_value);
                let reason = format!("{} answers {echo} to {request}", self.describe(one));
                return violated(Kind::WrongEcho, reason, &[one]);
            }
        }
        Ok(())
    }
}
