//! Evidence: how much a history can show at all, and what its object held at first.

use std::collections::{BTreeMap, BTreeSet};

use crate::history::{History, Operation};
use crate::keys::{found, is_acknowledgement, left, token};
use crate::object::{Object, plain};
use crate::transactions::{Outcome, Transactions};
use crate::value::Value;

/// For each key, a value that was found before anybody had asked to write it, and the line. Nothing
/// if there is none, or if a key has two: then it cannot have been there at first.
pub(crate) fn early(history: &History) -> Option<BTreeMap<Option<&Value>, (&Value, u32)>> {
    let mut first: BTreeMap<(Option<&Value>, &Value), u32> = BTreeMap::new();
    for one in history.operations.iter().chain(&history.failed) {
        for written in left(one) {
            let invoked = first.entry(written).or_insert(one.invoked);
            *invoked = one.invoked.min(*invoked);
        }
    }
    let mut early: BTreeMap<Option<&Value>, (&Value, u32)> = BTreeMap::new();
    for one in &history.operations {
        for (key, value) in found(history.object, one) {
            let written = first.get(&(key, value));
            if written.is_some_and(|invoked| one.returned.is_some_and(|place| *invoked < place)) {
                continue;
            }
            if early.entry(key).or_insert((value, one.line)).0 != value {
                return None;
            }
        }
    }
    (!early.is_empty()).then_some(early)
}

/// The first value that a compare-and-set without an answer expects and nobody ever writes, and its
/// line. It may have been there at first.
pub(crate) fn expected(history: &History) -> Option<(&Value, u32)> {
    let all = history.operations.iter().chain(&history.failed);
    let written: BTreeSet<&Value> = all.filter_map(|one| one.call.written()).collect();
    let open = history.operations.iter().filter(|one| one.returned.is_none());
    let mut expected = open.filter_map(|one| Some((one.call.swapped()?.0, one.line)));
    expected.find(|(value, _)| **value != Value::Nil && !written.contains(value))
}

/// True if a versioned register was read with a value that only failed operations had written.
pub(crate) fn finds_failed_write(history: &History) -> bool {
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

/// The reason why a history could not have been violated by any answer.
pub(crate) fn no_evidence(history: &History) -> Option<String> {
    if let Some(reason) = Counts::of(history).no_answers() {
        return Some(reason);
    }
    let mut answered = history.operations.iter().filter(|one| one.returned.is_some());
    let writes = |one: &Operation| {
        matches!(&*one.call.name, "write" | "append" | "enqueue" | "push" | "add")
            && !matches!(history.object, Object::Versioned)
            && !is_checked(history.object, one)
    };
    answered.all(writes).then(|| NO_READS.into())
}

/// The reason why a history of writes alone shows nothing.
pub(crate) const NO_READS: &str =
    "only writes were answered: nobody has read anything that could be wrong";

/// True if an operation that changes its object has an answer that the model checks.
fn is_checked(object: Object, one: &Operation) -> bool {
    match (object, &one.call.output) {
        (Object::Counter | Object::FetchAndAdd, Some(Value::Int(_))) => true,
        (Object::Set, Some(Value::Bool(_))) => true,
        (Object::OwnedLock | Object::ReentrantLock | Object::FencedLock, Some(answer)) => {
            token(answer).is_some() || answer.field("client").is_some()
        }
        _ => false,
    }
}

/// What the history says and its model does not check, in a few words each.
pub(crate) fn unchecked(history: &History) -> Vec<String> {
    let (object, all) = (history.object, &history.operations);
    match object {
        Object::Bank | Object::OverdraftBank => return vec!["which transfers a read shows".into()],
        Object::Versioned => {
            let lacks_value = |one: &Operation| {
                let pair = one.call.output.as_ref().and_then(Value::as_list);
                one.call.is_read() && matches!(pair, Some([Value::Int(1..), Value::Nil]))
            };
            if all.iter().any(lacks_value) {
                return vec!["nil as the value of a version above 0".into()];
            }
        }
        Object::Kafka => {
            let has = |name: &str| all.iter().any(|one| plain(&one.call.name) == plain(name));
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
        Object::Broadcast | Object::GSet => {
            let mut reads = all.iter().filter_map(|one| one.call.output.as_ref()?.as_list());
            let has_duplicates =
                reads.any(|read| read.iter().collect::<BTreeSet<_>>().len() < read.len());
            return has_duplicates.then(|| "duplicates in reads".into()).into_iter().collect();
        }
        _ => {}
    }
    let is_unchecked = |one: &&Operation| {
        let says = |answer: &Value| !is_acknowledgement(answer) && *answer != one.call.input;
        matches!(
            &*one.call.name,
            "write" | "append" | "enqueue" | "push" | "add" | "remove" | "acquire" | "release"
        ) && one.call.output.as_ref().is_some_and(says)
            && object != Object::Versioned
            && !is_checked(object, one)
    };
    // A delete is a write of nil by now.
    let name = |one: &Operation| {
        if one.call.written() == Some(&Value::Nil) {
            "delete".into()
        } else {
            one.call.name.clone()
        }
    };
    let answers = all.iter().filter(is_unchecked).map(|one| format!("answers to {}", name(one)));
    let refused = history.failed.iter().filter(|one| one.call.output == Some(Value::Bool(false)));
    let refusals = refused.map(|one| format!("refusals of {}", one.call.name));
    answers.chain(refusals).collect::<BTreeSet<String>>().into_iter().collect()
}

/// How much a history has of each kind.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Counts {
    /// The operations that took effect, or may have.
    pub operations: usize,
    /// Those of them that have no answer.
    pub unanswered: usize,
    /// Those that certainly took no effect.
    pub failed: usize,
    has_one_process: bool,
    has_overlaps: bool,
}

impl Counts {
    /// Counts the operations of a history.
    #[must_use]
    pub fn of(history: &History) -> Self {
        let (all, failed) = (&history.operations, &history.failed);
        let mut processes = all.iter().chain(failed).map(|one| &one.process);
        let first = processes.next();
        Self {
            operations: all.len(),
            unanswered: all.iter().filter(|one| one.returned.is_none()).count(),
            failed: failed.len(),
            has_one_process: processes.all(|other| Some(other) == first),
            has_overlaps: overlaps(
                all.iter().map(|one| (one.invoked, one.returned.unwrap_or(u32::MAX))),
            ),
        }
    }

    /// Counts transactions.
    #[must_use]
    pub fn of_transactions(all: &Transactions) -> Self {
        let (failed, records) = (all.count(Outcome::Aborted), &all.records);
        let possible = records.iter().filter(|one| one.outcome != Outcome::Aborted);
        Self {
            operations: all.len() - failed,
            unanswered: all.count(Outcome::Unknown),
            failed,
            has_one_process: records.windows(2).all(|two| two[0].process == two[1].process),
            has_overlaps: overlaps(possible.map(|one| (one.invoked, one.returned))),
        }
    }

    /// The reason why nothing was answered, if nothing was.
    pub(crate) fn no_answers(self) -> Option<String> {
        (self.unanswered == self.operations).then(|| match (self.operations, self.failed) {
            (0, 0) => "no client did anything".into(),
            (0, failed) => format!("all {failed} operations failed"),
            (open, 0) => format!("none of {open} operations was answered"),
            (open, failed) => format!("none of {open} operations was answered; {failed} failed"),
        })
    }

    /// Sentences on how little the history shows.
    pub(crate) fn notes(self) -> Vec<String> {
        let Self { operations, unanswered, failed, .. } = self;
        let mut notes = Vec::new();
        if 2 * unanswered > operations {
            notes.push(format!("{unanswered} of {operations} operations have no answer"));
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

/// True if two intervals overlap. They come in the order of their beginnings.
fn overlaps(mut spans: impl Iterator<Item = (u32, u32)>) -> bool {
    let mut until = 0;
    spans.any(|(invoked, returned)| invoked < std::mem::replace(&mut until, returned))
}
