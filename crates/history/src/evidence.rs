//! Evidence: how much a history can show at all, and what its object held at first.

use std::collections::{BTreeMap, BTreeSet};

use crate::history::{History, Operation};
use crate::keys::{found, left};
use crate::object::Object;
use crate::value::Value;

/// For each key, a value that was found before anybody had asked to write it, and the line. Nothing
/// if there is none, or if a key has two: then it cannot have been there at first.
pub(crate) fn early(history: &History) -> Option<BTreeMap<Option<&Value>, (&Value, u32)>> {
    let mut first: BTreeMap<(Option<&Value>, &Value), u32> = BTreeMap::new();
    for one in history.operations.iter().chain(&history.failed) {
        for written in left(history.object, one) {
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
    let (known, failed) = (&history.operations, history.failed.len());
    let answered = known.iter().filter(|one| one.returned.is_some());
    if known.is_empty() && failed == 0 {
        return Some("no client did anything".into());
    }
    if known.is_empty() {
        return Some(format!("all {failed} operations failed"));
    }
    if answered.clone().next().is_none() {
        let also = if failed > 0 { format!("; {failed} failed") } else { String::new() };
        return Some(format!("none of {} operations was answered{also}", known.len()));
    }
    let writes = |one: &Operation| {
        matches!(&*one.call.name, "write" | "append" | "enqueue" | "push" | "add")
            && !matches!(history.object, Object::Versioned)
    };
    answered
        .clone()
        .all(writes)
        .then(|| "only writes were answered: nobody has read anything that could be wrong".into())
}

/// Sentences on how little a history shows.
pub(crate) fn thin(history: &History) -> Vec<String> {
    let all = &history.operations;
    let open = all.iter().filter(|one| one.returned.is_none()).count();
    let mut notes = Vec::new();
    if 2 * open > all.len() {
        notes.push(format!("{open} of {} operations have no answer", all.len()));
    }
    let failed = history.failed.len();
    if failed > all.len() {
        notes.push(format!("{failed} of {} operations failed", failed + all.len()));
    }
    let tells = |one: &Operation| matches!(one.call.output, Some(Value::Int(_)));
    let is_sum = |one: &Operation| one.call.output.as_ref() != Some(&one.call.input);
    let is_added = |one: &Operation| history.object == Object::Counter && one.call.name == "add";
    if all.iter().any(|one| is_added(one) && tells(one) && is_sum(one)) {
        notes.push("the numbers that additions were answered with are not checked".into());
    }
    let clients: BTreeSet<&Value> =
        all.iter().chain(&history.failed).map(|one| &one.process).collect();
    if clients.len() == 1 {
        notes.push("one client: nothing was concurrent".into());
    } else if !overlaps(all) {
        notes.push("no two operations overlap: nothing was concurrent".into());
    }
    notes
}

fn overlaps(operations: &[Operation]) -> bool {
    let mut until = 0;
    operations.iter().any(|one| {
        let overlaps = one.invoked < until;
        until = until.max(one.returned.unwrap_or(u32::MAX));
        overlaps
    })
}
