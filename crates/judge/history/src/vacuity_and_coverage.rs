//! Measures how much a history can reveal: whether it is vacuous, and what is left unchecked.

use std::collections::{BTreeMap, BTreeSet};

use crate::history::{History, Operation};
use crate::object_type::ObjectType;
use crate::parse::Source;
use crate::recording::{Content, Recording};
use crate::transactions::{TransactionOutcome, Transactions};
use crate::value::Value;
use crate::value_shapes::{fencing_token, is_acknowledgement, observed_values, written_values};

/// Returns the first value that a register was found to hold before anybody tried to write it.
pub(crate) fn unwritten_value(content: &Content) -> Option<Value> {
    let history = match content {
        Content::Transactions(all) => {
            return all.first_read_before_write().map(|value| all.value(value));
        }
        Content::Operations(history) => history,
    };
    let mut first = BTreeMap::new();
    for one in history.all() {
        for written in written_values(one) {
            first.entry(written).and_modify(|at| *at = one.invoked.min(*at)).or_insert(one.invoked);
        }
    }
    // A string may be made of several appends.
    let mut early = history
        .operations
        .iter()
        .take_while(|one| !matches!(&*one.call.name, "append" | "dequeue" | "pop"));
    early.find_map(|one| {
        let is_unwritten = |seen: &_| first.get(seen).is_none_or(|at| Some(*at) > one.returned);
        observed_values(history.object, one).into_iter().find(is_unwritten).map(|it| it.1.clone())
    })
}

/// Returns the reason why the history passes vacuously, if none of its results could have been a
/// violation.
pub(crate) fn vacuity_reason(content: &Content) -> Option<String> {
    let history = match (OperationCounts::of(content).no_completions_reason(), content) {
        (Some(reason), _) => return Some(reason),
        (_, Content::Transactions(all)) => {
            return (!all.committed_read_kinds().0).then(|| NO_READS.into());
        }
        (_, Content::Operations(history)) => history,
    };
    let mut completed = history.operations.iter().filter(|one| one.returned.is_some());
    let writes = |one: &Operation| {
        matches!(&*one.call.name, "write" | "append" | "enqueue" | "push" | "add")
            && !matches!(history.object, ObjectType::Versioned)
            && !is_checked(history.object, one)
    };
    completed.all(writes).then(|| NO_READS.into())
}

impl Source {
    /// Returns a note with the commonest error. Those of reads count only if there are no others.
    pub(crate) fn commonest_error(&self) -> Option<String> {
        let ((_, error), count) =
            self.errors.iter().max_by_key(|((is_no_read, _), count)| (*is_no_read, **count))?;
        Some(format!("the commonest error ({count} in all): {error}"))
    }
}

/// The message for a history that is vacuous because only writes completed.
const NO_READS: &str = "only writes completed, so no read could have revealed a violation";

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
pub(crate) fn unchecked_aspects(recording: &Recording) -> Vec<String> {
    let mut all = match &recording.content {
        Content::Operations(history) => unchecked_results(history),
        Content::Transactions(all) => Vec::from_iter(
            all.committed_read_kinds().1.then(|| "reads without a recorded result".into()),
        ),
    };
    all.extend(
        recording
            .source
            .has_concurrent_drain
            .then(|| "the order and the end of a concurrent drain".into()),
    );
    all.extend(recording.source.lacks_polls.then(|| "polls without a recorded result".into()));
    all.extend(recording.source.lacks_sessions.then(|| "sessions (no process is named)".into()));
    all
}

pub(crate) fn unchecked_results(history: &History) -> Vec<String> {
    let (object, all) = (history.object, &history.operations);
    match object {
        ObjectType::Bank | ObjectType::OverdraftBank => {
            return vec!["which transfers a read reflects".into()];
        }
        ObjectType::PnCounter => return vec!["whether two reads fit each other".into()],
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
            let has = |name: &str| all.iter().any(|one| one.call.name == name);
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
        let is_informative = |answer: &Value| {
            !is_acknowledgement(answer) && *answer != one.call.input
                || one.call.name == "write" && *answer == Value::Bool(true)
        };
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
    let is_empty = |one: &Operation| one.call.written().and_then(Value::as_name) == Some("");
    let empty = (object == ObjectType::Kv && all.iter().any(is_empty))
        .then(|| "whether an empty key is missing".into());
    answers.chain(empty).collect::<BTreeSet<String>>().into_iter().collect()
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
    /// The number of clients.
    pub processes: usize,
    /// The number of keys that are checked apart. Transactions are checked together.
    pub keys: usize,
    has_overlaps: bool,
}

impl OperationCounts {
    /// Counts the operations of a history.
    #[must_use]
    pub fn of(content: &Content) -> Self {
        let history = match content {
            Content::Operations(history) => history,
            Content::Transactions(all) => return Self::of_transactions(all),
        };
        let (all, failed) = (&history.operations, &history.failed);
        Self {
            operations: all.len(),
            indeterminate: all.iter().filter(|one| one.returned.is_none()).count(),
            failed: failed.len(),
            processes: BTreeSet::from_iter(history.all().map(|one| &one.process)).len(),
            keys: BTreeSet::from_iter(all.iter().map(|one| &one.key)).len(),
            has_overlaps: overlaps(
                all.iter().map(|one| (one.invoked, one.returned.unwrap_or(u32::MAX))),
            ),
        }
    }

    fn of_transactions(all: &Transactions) -> Self {
        let (failed, records) = (all.count(TransactionOutcome::Aborted), &all.records);
        let possible = records.iter().filter(|one| one.outcome != TransactionOutcome::Aborted);
        Self {
            operations: all.len() - failed,
            indeterminate: all.count(TransactionOutcome::Indeterminate),
            failed,
            processes: all.processes(),
            keys: 1,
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
    pub(crate) fn notes(self, source: &Source) -> Vec<String> {
        let Self { operations, indeterminate, failed, .. } = self;
        let mut notes = Vec::new();
        if 2 * indeterminate > operations {
            notes.push(format!("{indeterminate} of {operations} operations are indeterminate"));
        }
        if failed > operations {
            notes.push(format!("{failed} of {} operations failed", failed + operations));
        }
        if !notes.is_empty() {
            notes.extend(source.commonest_error());
        }
        if self.processes == 1 && !self.has_overlaps {
            notes.push("one client: nothing was concurrent".into());
        } else if !self.has_overlaps && source.format.has_real_time() {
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
