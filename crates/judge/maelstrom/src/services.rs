//! Maelstrom's built-in services: the stores `lin-kv`, `seq-kv` and `lww-kv`, and the timestamp
//! oracle `lin-tso`. They are as weak as those of its `service.clj`. Faults do not affect them.

use std::collections::BTreeMap;

use serde_json::{Value as Json, json};

use crate::random::Seed;
use crate::workload::outcome::{KEY_DOES_NOT_EXIST, NOT_SUPPORTED, PRECONDITION_FAILED};

/// The names under which nodes reach the services.
pub(crate) const SERVICE_NAMES: [&str; 4] = ["lin-kv", "seq-kv", "lww-kv", "lin-tso"];

/// The number of its latest states from which `seq-kv` may answer.
const SEQUENTIAL_STATES: u64 = 32;

/// A key-value store that keeps its history.
#[derive(Default)]
struct MultiVersionKvStore {
    /// The values of each key, each with the version of the store that its write created.
    values: BTreeMap<String, Vec<(u64, Json)>>,
    version: u64,
}

/// The state of Maelstrom's built-in services in one run.
pub(crate) struct BuiltInServices {
    seed: Seed,
    linearizable: MultiVersionKvStore,
    sequential: MultiVersionKvStore,
    /// The latest version of `seq-kv` that each node has seen.
    seen: BTreeMap<usize, u64>,
    /// The replicas of `lww-kv`. Maelstrom discards the result of merging them, so they never
    /// converge there, and neither do they here.
    replicas: [MultiVersionKvStore; 2],
    next_timestamp: u64,
    requests: u64,
}

impl BuiltInServices {
    pub(crate) fn new(seed: Seed) -> Self {
        let (linearizable, sequential, seen, replicas) = Default::default();
        Self { seed, linearizable, sequential, seen, replicas, next_timestamp: 0, requests: 0 }
    }

    /// Returns a service's reply to the request of a node, or `None` if no service has this name.
    pub(crate) fn handle(&mut self, service: &str, node: usize, body: &Json) -> Option<Json> {
        self.requests += 1;
        Some(match service {
            "lin-kv" => self.linearizable.apply(body, creates_key(body)),
            "seq-kv" => self.handle_sequential(node, body),
            // The `cas` of this store does not know `create_if_not_exists`.
            "lww-kv" => {
                let replica = self.seed.below(2, ("replica", self.requests));
                self.replicas[replica as usize].apply(body, false)
            }
            "lin-tso" if body["type"] == "ts" => {
                self.next_timestamp += 1;
                json!({"type": "ts_ok", "ts": self.next_timestamp - 1})
            }
            "lin-tso" => error(NOT_SUPPORTED, "this service knows only ts"),
            _ => return None,
        })
    }

    /// Tries a request on a past state that is no older than what the node has seen. If it changes
    /// nothing there, that is its answer. This holds not only for a read, but also for a `cas` that
    /// fails, and for a write of the value that the key had then. So neither is a barrier.
    fn handle_sequential(&mut self, node: usize, body: &Json) -> Json {
        let (store, seen) = (&mut self.sequential, self.seen.entry(node).or_default());
        let oldest = store.version.saturating_sub(SEQUENTIAL_STATES - 1).max(*seen);
        let past = oldest + self.seed.below(store.version - oldest + 1, ("late", self.requests));

        let value = store.value(body, past);
        let (reply, written) = answer(body, value, creates_key(body));
        if written.is_none() || written == value {
            *seen = past;
            return reply;
        }
        let reply = store.apply(body, creates_key(body));
        *seen = store.version;
        reply
    }
}

impl MultiVersionKvStore {
    /// Returns the value that the key of a request had in `version`.
    fn value(&self, body: &Json, version: u64) -> Option<&Json> {
        let values = self.values.get(&body["key"].to_string())?;
        values.iter().rfind(|(written_in, _)| *written_in <= version).map(|(_, value)| value)
    }

    /// Executes a request on the latest state, which gives the next version.
    fn apply(&mut self, body: &Json, creates_key: bool) -> Json {
        let (reply, written) = answer(body, self.value(body, self.version), creates_key);
        self.version += 1;
        if let Some(written) = written {
            let values = self.values.entry(body["key"].to_string()).or_default();
            values.push((self.version, written.clone()));
        }
        reply
    }
}

fn creates_key(body: &Json) -> bool {
    !matches!(body["create_if_not_exists"], Json::Null | Json::Bool(false))
}

/// Returns the reply to a request whose key has `value`, and the value that it writes, if any.
fn answer<'b>(body: &'b Json, value: Option<&Json>, creates_key: bool) -> (Json, Option<&'b Json>) {
    let swapped = (json!({"type": "cas_ok"}), Some(&body["to"]));
    match (body["type"].as_str().unwrap_or_default(), value) {
        ("read", Some(value)) => (json!({"type": "read_ok", "value": value}), None),
        ("write", _) => (json!({"type": "write_ok"}), Some(&body["value"])),
        ("cas", Some(value)) if *value == body["from"] => swapped,
        ("cas", None) if creates_key => swapped,
        ("cas", Some(value)) => (
            error(PRECONDITION_FAILED, &format!("expected {}, but had {value}", body["from"])),
            None,
        ),
        ("read" | "cas", None) => (error(KEY_DOES_NOT_EXIST, "key does not exist"), None),
        _ => (error(NOT_SUPPORTED, "this service knows read, write and cas"), None),
    }
}

fn error(code: u64, text: &str) -> Json {
    json!({"type": "error", "code": code, "text": text})
}
