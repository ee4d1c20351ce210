//! The services that Maelstrom offers to nodes: stores, and a source of timestamps. No fault
//! reaches them.

use std::collections::BTreeMap;

use serde_json::{Value as Json, json};

use crate::draw::Seed;

/// A store with its past. Its version is the number of writes so far.
#[derive(Default)]
struct Store {
    /// The values of each key, each with the version that it made.
    values: BTreeMap<String, Vec<(u64, Json)>>,
    version: u64,
    /// The latest version that each node has seen.
    seen: BTreeMap<usize, u64>,
}

/// All services of a run.
pub(crate) struct Services {
    seed: Seed,
    stores: BTreeMap<String, Store>,
    clock: u64,
    /// The number of requests so far.
    pub(crate) asked: u64,
}

/// The number of versions by which a weak store is behind at most.
const LAG: u64 = 3;

impl Services {
    pub(crate) fn new(seed: Seed) -> Self {
        Self { seed, stores: BTreeMap::new(), clock: 0, asked: 0 }
    }

    /// The answer of a service; nothing if there is no service of this name.
    pub(crate) fn answer(&mut self, service: &str, client: usize, body: &Json) -> Option<Json> {
        self.asked += 1;
        if service == "lin-tso" {
            self.clock += 1;
            return Some(json!({"type": "ts_ok", "ts": self.clock}));
        }
        let store = self.stores.entry(service.into()).or_default();
        let stale = store.version.saturating_sub(self.seed.below(LAG + 1, ("late", self.asked)));
        let version = match service {
            "seq-kv" if body["type"] == "read" => stale.max(*store.seen.entry(client).or_default()),
            "lin-kv" | "seq-kv" => store.version,
            "lww-kv" => stale,
            _ => return None,
        };
        Some(store.answer(client, body, version))
    }
}

impl Store {
    /// Answers a request that sees this version.
    fn answer(&mut self, client: usize, body: &Json, version: u64) -> Json {
        self.seen.insert(client, version);
        let values = self.values.entry(body["key"].to_string()).or_default();
        let value = values.iter().rfind(|(made, _)| *made <= version).map(|(_, value)| value);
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
