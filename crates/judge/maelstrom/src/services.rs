//! Maelstrom's built-in services: the stores `lin-kv`, `seq-kv` and `lww-kv`, and the timestamp
//! oracle `lin-tso`. Faults do not affect them.

use std::collections::BTreeMap;

use serde_json::{Value as Json, json};

use crate::random::Seed;

/// A key-value store that keeps its history. Its version is the number of writes so far.
#[derive(Default)]
struct MultiVersionKvStore {
    /// The values of each key, each with the store version that its write created.
    values: BTreeMap<String, Vec<(u64, Json)>>,
    version: u64,
    /// The latest version that each node has seen.
    seen: BTreeMap<usize, u64>,
}

/// The state of Maelstrom's built-in services in one run: the key-value stores and the timestamp
/// oracle.
pub(crate) struct BuiltInServices {
    seed: Seed,
    stores: BTreeMap<String, MultiVersionKvStore>,
    clock: u64,
    /// The number of requests that Maelstrom's built-in services have received so far.
    pub(crate) requests: u64,
}

/// The maximum number of versions by which a weakly consistent store lags.
const STALENESS_MAX: u64 = 3;

impl BuiltInServices {
    pub(crate) fn new(seed: Seed) -> Self {
        Self { seed, stores: BTreeMap::new(), clock: 0, requests: 0 }
    }

    /// Returns a service's reply to a request, or `None` if no service has this name.
    pub(crate) fn handle(&mut self, service: &str, client: usize, body: &Json) -> Option<Json> {
        self.requests += 1;
        if service == "lin-tso" {
            self.clock += 1;
            return Some(json!({"type": "ts_ok", "ts": self.clock}));
        }
        let store = self.stores.entry(service.into()).or_default();
        let stale = store
            .version
            .saturating_sub(self.seed.below(STALENESS_MAX + 1, ("late", self.requests)));
        let version = match service {
            "seq-kv" if body["type"] == "read" => stale.max(*store.seen.entry(client).or_default()),
            "lin-kv" | "seq-kv" => store.version,
            "lww-kv" => stale,
            _ => return None,
        };
        Some(store.handle(client, body, version))
    }
}

impl MultiVersionKvStore {
    /// Handles a request against the store's contents as of `version`.
    fn handle(&mut self, client: usize, body: &Json, version: u64) -> Json {
        self.seen.insert(client, version);
        let values = self.values.entry(body["key"].to_string()).or_default();
        let value =
            values.iter().rfind(|(written_at, _)| *written_at <= version).map(|(_, value)| value);
        let (written, answer) = match (body["type"].as_str().unwrap_or_default(), value) {
            ("read", Some(value)) => return json!({"type": "read_ok", "value": value}),
            ("write", _) => (&body["value"], "write_ok"),
            ("cas", Some(value)) if *value == body["from"] => (&body["to"], "cas_ok"),
            ("cas", None) if body["create_if_not_exists"] == true => (&body["to"], "cas_ok"),
            ("cas", Some(value)) => {
                return error(22, &format!("expected {}, but had {value}", body["from"]));
            }
            ("read" | "cas", None) => return error(20, "key does not exist"),
            _ => return error(10, "this service knows read, write and cas"),
        };
        self.version += 1;
        values.push((self.version, written.clone()));
        self.seen.insert(client, self.version);
        json!({"type": answer})
    }
}

fn error(code: u64, text: &str) -> Json {
    json!({"type": "error", "code": code, "text": text})
}
