//! Measures how much a history can reveal: detects vacuous histories and unchecked results, and
//! infers initial values.

use std::collections::{BTreeMap, BTreeSet};

use crate::history::{History, Operation};
use crate::object_type::{ObjectType, normalise_name};
use crate::transactions::{TransactionOutcome, Transactions};
use crate::value::Value;
use crate::value_shapes::{fencing_token, is_acknowledgement, observed_values, written_values};

/// Returns, by key, the value that a completed operation observed before any write of that value
/// was invoked, with the operation's line. Keys without such a value are omitted. Returns `None` if
/// no key has one, or if a key has two, which cannot both be its initial value.
pub(crate) fn inferred_initial_values(
    history: &History,
) -> Option<BTreeMap<Option<&Value>, (&Value, u32)>> {
    let mut first: BTreeMap<(Option<&Value>, &Value), u32> = BTreeMap::new();
    for one in history.operations.iter().chain(&history.failed) {
        for written in written_values(one) {
            let invoked = first.entry(written).or_insert(one.invoked);
            *invoked = one.invoked.min(*invoked);
        }
    }
    let mut inferred: BTreeMap<Option<&Value>, (&Value, u32)> = BTreeMap::new();
    for one in &history.operations {
        for (key, value) in observed_values(history.object, one) {
            let written = first.get(&(key, value));
            if written
                .is_some_and(|invoked| one.returned.is_some_and(|position| *invoked < position))
            {
                continue;
            }
            if inferred.entry(key).or_insert((value, one.line)).0 != value {
                return None;
            }
        }
    }
    (!inferred.is_empty()).then_some(inferred)
}

/// Returns the first non-nil value that an indeterminate compare-and-set expects and no operation
/// writes, with the line of the compare-and-set. The value may be the initial one.
pub(crate) fn unwritten_cas_expectation(history: &History) -> Option<(&Value, u32)> {
    let all = history.operations.iter().chain(&history.failed);
    let written: BTreeSet<&Value> = all.filter_map(|one| one.call.written()).collect();
    let open = history.operations.iter().filter(|one| one.returned.is_none());
    let mut unwritten_cas_expectation =
        open.filter_map(|one| Some((one.call.cas_operands()?.0, one.line)));
    unwritten_cas_expectation.find(|(value, _)| **value != Value::Nil && !written.contains(value))
}

/// Returns whether a read of a versioned register returned a value that only failed operations
/// wrote.
pub(crate) fn reads_failed_write(history: &History) -> bool {
    fn written(one: &Operation) -> Option<(Option<&Value>, &Value)> {
        let value = one.call.input.as_list()?.get(1).filter(|_| !one.call.is_read())?;
        let new = value.as_list().filter(|_| one.call.name == "cas").and_then(<[Value]>::last);
        Some((one.key.as_ref(), new.unwrap_or(value)))
    }
    let mut failed: BTreeSet<_> = history.failed.iter().filter_map(written).collect();
    history.operations.iter().filter_map(written).for_each(|value| _ = failed.remove(&value));
    history.operations.iter().filter(|one| one.call.is_read()).any(|one| {
        let value = one.call.output.as_ref().and_then(|output| output.as_list()?.get(1));
        value.is_some_and(|value| failed.contains(&(one.key.as_ref(), value)))
    })
}

/// Returns the reason why the history passes vacuously, if none of its results could have been a
/// violation.
pub(crate) fn vacuity_reason(history: &History) -> Option<String> {
    if let Some(reason) = OperationCounts::of(history).no_completions_reason() {
        return Some(reason);
    }
    let mut completed = history.operations.iter().filter(|one| one.returned.is_some());
    let writes = |one: &Operation| {
        matches!(&*one.call.name, "write" | "append" | "enqueue" | "push" | "add")
            && !matches!(history.object, ObjectType::Versioned)
            && !is_checked(history.object, one)
    };
    completed.all(writes).then(|| NO_READS.into())
}

/// The message for a history that is vacuous because only writes completed.
pub(crate) const NO_READS: &str =
    "only writes completed, so no read could have revealed a violation";

/// Returns whether the model checks the result of this mutating operation.
fn is_checked(object: ObjectType, one: &Operation) -> bool {
    match (object, &one.call.output) {
        (ObjectType::Counter | ObjectType::FetchAndAdd, Some(Value::Int(_))) => true,
        (ObjectType::Set, Some(Value::Bool(_))) => true,
        (
            ObjectType::OwnedLock | ObjectType::ReentrantLock | ObjectType::FencedLock,
            Some(answer),
        ) => fencing_token(answer).is_some() || answer.field("client").is_some(),
        _ => false,
    }
}

/// Returns short descriptions of the information in the history that its model does not check.
pub(crate) fn unchecked_aspects(history: &History) -> Vec<String> {
    let (object, all) = (history.object, &history.operations);
    match object {
        ObjectType::Bank | ObjectType::OverdraftBank => {
            return vec!["which transfers a read reflects".into()];
        }
        ObjectType::Versioned => {
            let lacks_value = |one: &Operation| {
                let pair = one.call.output.as_ref().and_then(Value::as_list);
                one.call.is_read() && matches!(pair, Some([Value::Int(1..), Value::Nil]))
            };
            if all.iter().any(lacks_value) {
                return vec!["nil as the value of a version above 0".into()];
            }
        }
        ObjectType::Kafka => {
            let has = |name: &str| {
                all.iter().any(|one| normalise_name(&one.call.name) == normalise_name(name))
            };
            let topics = [
                ("txn", "isolation of transactions"),
                ("list-committed-offsets", "how recent committed offsets are"),
            ];
            return topics
                .into_iter()
                .filter(|(name, _)| has(name))
                .map(|(_, what)| what.into())
                .collect();
        }
        ObjectType::Broadcast | ObjectType::GSet => {
            let mut reads = all.iter().filter_map(|one| one.call.output.as_ref()?.as_list());
            let has_duplicates =
                reads.any(|read| read.iter().collect::<BTreeSet<_>>().len() < read.len());
            return has_duplicates.then(|| "duplicates in reads".into()).into_iter().collect();
        }
        _ => {}
    }
    let is_unchecked = |one: &&Operation| {
        let is_informative =
            |answer: &Value| !is_acknowledgement(answer) && *answer != one.call.input;
        matches!(
            &*one.call.name,
            "write" | "append" | "enqueue" | "push" | "add" | "remove" | "acquire" | "release"
        ) && one.call.output.as_ref().is_some_and(is_informative)
            && object != ObjectType::Versioned
            && !is_checked(object, one)
    };
    // Normalisation has already turned each delete into a write of nil.
    let name = |one: &Operation| {
        if one.call.written() == Some(&Value::Nil) {
            "delete".into()
        } else {
            one.call.name.clone()
        }
    };
    let answers = all.iter().filter(is_unchecked).map(|one| format!("results of {}", name(one)));
    let refused = history.failed.iter().filter(|one| one.call.output == Some(Value::Bool(false)));
    let refusals = refused.map(|one| format!("refusals of {}", one.call.name));
    answers.chain(refusals).collect::<BTreeSet<String>>().into_iter().collect()
}

/// The numbers of operations in a history, by outcome.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct OperationCounts {
    /// The number of operations that took effect or may have.
    pub operations: usize,
    /// The number of indeterminate operations, which are included in `operations`.
    pub indeterminate: usize,
    /// The number of operations that certainly did not take effect.
    pub failed: usize,
    has_one_process: bool,
    has_overlaps: bool,
}

impl OperationCounts {
    /// Counts the operations of a history.
    #[must_use]
    pub fn of(history: &History) -> Self {
        let (all, failed) = (&history.operations, &history.failed);
        let mut processes = all.iter().chain(failed).map(|one| &one.process);
        let first = processes.next();
        Self {
            operations: all.len(),
            indeterminate: all.iter().filter(|one| one.returned.is_none()).count(),
            failed: failed.len(),
            has_one_process: processes.all(|other| Some(other) == first),
            has_overlaps: overlaps(
                all.iter().map(|one| (one.invoked, one.returned.unwrap_or(u32::MAX))),
            ),
        }
    }

    /// Counts the transactions of a history by outcome.
    #[must_use]
    pub fn of_transactions(all: &Transactions) -> Self {
        let (failed, records) = (all.count(TransactionOutcome::Aborted), &all.records);
        let possible = records.iter().filter(|one| one.outcome != TransactionOutcome::Aborted);
        Self {
            operations: all.len() - failed,
            indeterminate: all.count(TransactionOutcome::Indeterminate),
            failed,
            has_one_process: records.windows(2).all(|two| two[0].process == two[1].process),
            has_overlaps: overlaps(possible.map(|one| (one.invoked, one.returned))),
        }
    }

    /// Returns an explanatory message if no operation completed successfully.
    pub(crate) fn no_completions_reason(self) -> Option<String> {
        (self.indeterminate == self.operations).then(|| match (self.operations, self.failed) {
            (0, 0) => "there are no client operations".into(),
            (0, failed) => format!("all {failed} operations failed"),
            (open, 0) => format!("none of {open} operations completed"),
            (open, failed) => format!("none of {open} operations completed; {failed} failed"),
        })
    }

    /// Returns warnings that the history is a weak test: most operations are indeterminate or
    /// failed, or none are concurrent.
    pub(crate) fn notes(self) -> Vec<String> {
        let Self { operations, indeterminate, failed, .. } = self;
        let mut notes = Vec::new();
        if 2 * indeterminate > operations {
            notes.push(format!("{indeterminate} of {operations} operations are indeterminate"));
        }
        if failed > operations {
            notes.push(format!("{failed} of {} operations failed", failed + operations));
        }
        if self.has_one_process {
            notes.push("one client: nothing was concurrent".into());
        } else if !self.has_overlaps {
            notes.push("no two operations overlap: nothing was concurrent".into());
        }
        notes
    }
}

/// Returns whether any two intervals overlap. They must be sorted by start.
fn overlaps(mut spans: impl Iterator<Item = (u32, u32)>) -> bool {
    let mut until = 0;
    spans.any(|(invoked, returned)| invoked < std::mem::replace(&mut until, returned))
}
