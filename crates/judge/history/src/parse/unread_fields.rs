//! Decides whether a field that is not read could be the key or the outcome of an operation.

use std::collections::BTreeMap;

use rustc_hash::{FxHashMap, FxHashSet};

use super::intervals::time;
use crate::event::HistoryError;
use crate::value::Value;

/// The fields that porcupine and Jepsen's `kafka` workload add, and that no verdict depends on.
/// Any `assign` may seek to the beginning, and the keys of a subscriber may always move.
const ANNOTATIONS: [&str; 5] =
    ["Metadata", "seek-to-beginning?", "poll-ms", "unseen", "rebalance-log"];

/// The endings of the names that programs give to an outcome.
const OUTCOME_NAMES: &str = "status state code result outcome response success succeeded \
    committed aborted failed applied affected error errno -ok -rc -err -ack";

/// The number of operations from which a field is recognised as an identifier.
const SAMPLE_SIZE: usize = 1_000;

/// Returns true if a field is known to be neither the key nor the outcome. Jepsen and Maelstrom
/// call their servers n1, n2 and so on.
pub(super) fn is_annotation(name: &str, value: &Value) -> bool {
    let number = value.as_name().and_then(|node| node.strip_prefix('n'));
    ANNOTATIONS.contains(&name)
        || name == "node" && number.is_some_and(|number| number.parse::<u32>().is_ok())
}

/// Returns true if a field may name a server. In ZooKeeper, a node is a path and so a key.
pub(super) fn may_be_server(name: &str, value: &Value) -> bool {
    name == "node" && !value.as_name().is_some_and(|node| node.starts_with('/'))
}

/// Returns the refusal of a field that could stand for any other.
pub(super) fn refusal(name: &str) -> String {
    format!(
        "the field {name} is not read, and the verdict could depend on it: say what it is, as in \
        --map {name}=key, or leave it out with --map {name}="
    )
}

pub(super) fn outcome_refusal(name: &str) -> String {
    format!(
        "the field {name} is not read, and it could say that this operation is not ok: write \
        fail or info as the type where it does, and leave it out with --map {name}="
    )
}

/// Returns true if a field, or one within it, has the name of an outcome or `is_new` and has a
/// word or a Boolean.
fn may_be_outcome(name: &str, value: &Value, is_new: bool) -> bool {
    let name = format!("-{}", name.trim_end_matches('?').to_lowercase().replace(['_', '.'], "-"));
    match value {
        Value::Nil => false,
        _ if OUTCOME_NAMES.split(' ').any(|ending| name.ends_with(ending)) => true,
        Value::Map(fields) => fields.iter().any(|(inner, value)| {
            may_be_outcome(inner.as_name().unwrap_or_default(), value, is_new)
        }),
        Value::List(parts) | Value::Set(parts) => {
            parts.iter().any(|part| may_be_outcome("", part, is_new))
        }
        _ => is_new && time(value, "").is_err(),
    }
}

/// What the lines so far have shown of one field.
#[derive(Default)]
struct Observations {
    /// The value in the latest invocation of each process, and in the first one of each key.
    by_process: FxHashMap<Value, Value>,
    by_key: FxHashMap<Value, Value>,
    /// The first line that gives a key a second value, and whether that line names a key.
    split: Option<(u32, bool)>,
    /// Whether the field is more than the server that each process is connected to.
    is_no_server: bool,
    /// The number of invocations up to [`SAMPLE_SIZE`], and their distinct values.
    count: usize,
    sample: FxHashSet<Value>,
    /// The first `ok` whose value is a number below 1, and whether any has a number above 1.
    first_zero: Option<u32>,
    is_no_flag: bool,
}

impl Observations {
    /// Returns the first line that would belong to another object if the field were a key.
    fn first_split(&self, name: &str) -> Option<u32> {
        let (line, has_key) = self.split?;
        // Request numbers and timestamps hardly ever repeat, unlike keys. `drive` writes `number`.
        let is_identifier = 10 * self.sample.len() > 9 * self.count
            && (name == "number" || has_key && self.count > 2);
        (self.is_no_server && !is_identifier).then_some(line)
    }
}

/// The fields of a file that are not read, by name.
#[derive(Default)]
pub(super) struct UnreadFields(BTreeMap<String, Observations>);

impl UnreadFields {
    /// Takes a field of an invocation that accesses `keys`. A key that is nil is the only object.
    pub(super) fn add_invocation(
        &mut self,
        (name, value): (&str, Value),
        process: &Value,
        keys: &[Value],
        line: u32,
    ) {
        let seen = self.0.entry(name.into()).or_default();
        let previous = seen.by_process.insert(process.clone(), value.clone());
        seen.is_no_server |=
            !may_be_server(name, &value) || previous.is_some_and(|previous| previous != value);
        for key in keys {
            if *seen.by_key.entry(key.clone()).or_insert_with(|| value.clone()) != value {
                seen.split.get_or_insert((line, *key != Value::Nil));
            }
        }
        if seen.count < SAMPLE_SIZE {
            seen.count += 1;
            seen.sample.insert(value);
        }
    }

    /// Takes a field of an event that is `ok`, and refuses it if it could be the outcome.
    pub(super) fn add_ok(
        &mut self,
        (name, value): (&str, Value),
        process: &Value,
        line: u32,
    ) -> Result<(), String> {
        let seen = self.0.entry(name.into()).or_default();
        let is_new = seen.by_process.get(process) != Some(&value);
        match value.as_int().filter(|_| is_new) {
            _ if may_be_server(name, &value) => {}
            _ if may_be_outcome(name, &value, is_new) => return Err(outcome_refusal(name)),
            Some(..=0) => _ = seen.first_zero.get_or_insert(line),
            Some(2..) => seen.is_no_flag = true,
            _ => {}
        }
        Ok(())
    }

    /// Refuses a field that could be the key, or a Boolean outcome that is written as a number.
    pub(super) fn finish(&self) -> Result<(), HistoryError> {
        for (name, seen) in &self.0 {
            if let Some(line) = seen.first_split(name) {
                return Err(HistoryError::new(line, refusal(name)));
            } else if let Some(line) = seen.first_zero.filter(|_| !seen.is_no_flag) {
                return Err(HistoryError::new(line, outcome_refusal(name)));
            }
        }
        Ok(())
    }
}
