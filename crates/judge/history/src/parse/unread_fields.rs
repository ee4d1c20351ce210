//! Decides whether a field that is not read could be the key or the outcome of an operation.

use std::collections::BTreeMap;

use rustc_hash::{FxHashMap, FxHashSet};

use super::timestamps::time;
use crate::event::HistoryError;
use crate::value::Value;

/// The fields that Jepsen's workloads add, and that no verdict depends on. Any `assign` may seek
/// to the beginning, and the keys of a subscriber may always move.
const ANNOTATIONS: &str = "op-index end-process? seek-to-beginning? unseen rebalance-log";

/// The words of which the name of a measurement is made, as in `latency_ms`.
const MEASURE_WORDS: &str = "latency duration elapsed took rtt time timestamp wall clock at start \
    end sent received poll ms us ns s millis micros nanos seconds revision attempt \
    attempts retries";

/// The words of which the name of an operation's identifier is made, as in `requestId`, and
/// those in which it can end.
const IDENTIFIER_WORDS: &str = "id uuid number seq request req op msg trace span txn";
const IDENTIFIER_ENDINGS: &str = "id uuid number seq request req";

/// The endings of the names that programs give to an outcome.
const OUTCOME_NAMES: &str = "status state code result outcome response success succeeded \
    committed aborted failed applied affected error errno -ok -rc -err -ack";

/// The most operations by which a field is recognised as an identifier.
const SAMPLE_SIZE: usize = 1_000;

/// A bare `id` could be a key, unless it hardly repeats in at least this many operations.
const MIN_BARE_IDS: usize = 10;

/// Returns the words of a name in lower case, each after a dash.
fn dashed(name: &str) -> String {
    let (mut words, mut is_in_word) = (String::from("-"), false);
    for letter in name.trim_start_matches("Metadata.").trim_end_matches('?').chars() {
        words.extend((is_in_word && letter.is_uppercase()).then_some('-'));
        words.push(if letter.is_alphanumeric() { letter.to_ascii_lowercase() } else { '-' });
        is_in_word = letter.is_lowercase();
    }
    words
}

fn is_listed(word: &str, list: &str) -> bool {
    list.split(' ').any(|known| known == word)
}

fn is_made_of(name: &str, words: &str) -> bool {
    dashed(name).split('-').skip(1).all(|word| is_listed(word, words))
}

/// Returns true if a field is known to be neither the key nor the outcome. Jepsen and Maelstrom
/// call their servers n1, n2 and so on, and porcupine's `Metadata` is a caption.
pub(super) fn is_annotation(name: &str, value: &Value) -> bool {
    let number = value.as_name().and_then(|node| node.strip_prefix('n'));
    match name {
        "node" => number.is_some_and(|number| number.parse::<u32>().is_ok()),
        "Metadata" => matches!(value, Value::Nil | Value::Text(_)),
        _ if is_listed(name, ANNOTATIONS) => true,
        // A bare `ns` or `s` is no unit, but may be a namespace.
        _ if name.len() <= 2 && name != "at" => false,
        _ => is_made_of(name, MEASURE_WORDS) && time(value, name).is_ok(),
    }
}

/// Returns true if a field has the name and the type of an operation's identifier.
pub(super) fn may_be_identifier(name: &str, value: &Value) -> bool {
    matches!(value, Value::Int(_) | Value::Text(_) | Value::Tagged(..))
        && is_made_of(name, IDENTIFIER_WORDS)
        && dashed(name).rsplit('-').next().is_some_and(|last| is_listed(last, IDENTIFIER_ENDINGS))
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

/// Returns the refusal of a field that an `ok` has not taken from its invocation.
fn completion_refusal(name: &str) -> String {
    format!(
        "{}; if it says that an operation is not ok, first write fail or info as the type there",
        refusal(name)
    )
}

/// Returns true if a field, or one within it, has the name of an outcome.
fn names_outcome(name: &str, value: &Value) -> bool {
    let name = dashed(name);
    OUTCOME_NAMES.split(' ').any(|ending| name.ends_with(ending))
        || matches!(value, Value::Map(fields) if fields.iter().any(|(inner, value)| {
            names_outcome(inner.as_name().unwrap_or_default(), value)
        }))
}

/// What the lines so far have shown of one field.
#[derive(Default)]
struct Observations {
    /// The value in the latest invocation of each process, and in the first one of each key.
    by_process: FxHashMap<Value, Value>,
    by_key: FxHashMap<Value, Value>,
    /// The first line that gives a key a second value, or that has an identifier only in its `ok`.
    split: Option<u32>,
    /// Whether the field is more than the server that each process is connected to.
    is_no_server: bool,
    /// Whether it has had a name or a value that no identifier has.
    is_no_identifier: bool,
    /// The number of operations up to [`SAMPLE_SIZE`], and their distinct values.
    count: usize,
    sample: FxHashSet<Value>,
}

impl Observations {
    fn add(&mut self, (name, value): (&str, Value), process: &Value) {
        let previous = self.by_process.insert(process.clone(), value.clone());
        self.is_no_server |=
            !may_be_server(name, &value) || previous.is_some_and(|previous| previous != value);
        self.is_no_identifier |= !may_be_identifier(name, &value);
        if self.count < SAMPLE_SIZE {
            self.count += 1;
            self.sample.insert(value);
        }
    }

    /// Returns the first line that would belong to another object if the field were a key.
    fn first_split(&self, name: &str) -> Option<u32> {
        let is_identifier = !self.is_no_identifier
            && 10 * self.sample.len() > 9 * self.count
            && (self.count >= MIN_BARE_IDS || !is_made_of(name, "id uuid"));
        self.split.filter(|_| self.is_no_server && !is_identifier)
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
        for key in keys {
            if *seen.by_key.entry(key.clone()).or_insert_with(|| value.clone()) != value {
                seen.split.get_or_insert(line);
            }
        }
        seen.add((name, value), process);
    }

    /// Takes a field of an event that is `ok`. It must repeat its invocation, or else name a server
    /// or the operation.
    pub(super) fn add_ok(
        &mut self,
        (name, value): (&str, Value),
        process: &Value,
        line: u32,
    ) -> Result<(), String> {
        let seen = self.0.entry(name.into()).or_default();
        // Another server than the one that was asked may answer.
        let is_known = seen.by_process.get(process) == Some(&value) || may_be_server(name, &value);
        if names_outcome(name, &value) {
            return Err(outcome_refusal(name));
        } else if is_known && !seen.by_key.is_empty() {
            return Ok(());
        } else if !may_be_server(name, &value) && !may_be_identifier(name, &value) {
            return Err(completion_refusal(name));
        }
        seen.split.get_or_insert(line);
        seen.add((name, value), process);
        Ok(())
    }

    /// Refuses a field that could be the key.
    pub(super) fn finish(&self) -> Result<(), HistoryError> {
        let refused = self.0.iter().find_map(|(name, seen)| Some((seen.first_split(name)?, name)));
        refused.map_or(Ok(()), |(line, name)| Err(HistoryError::new(line, refusal(name))))
    }
}
