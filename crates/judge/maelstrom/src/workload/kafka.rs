//! Generates the requests of the `kafka` workload, and converts them to history events.

use std::collections::BTreeMap;

use serde_json::{Value as Json, json};

use super::outcome::CompletedRequest;
use crate::random::Seed;

const KEYS: [&str; 3] = ["0", "1", "2"];

/// For each key, the last offset that a client has polled.
pub(crate) type PolledOffsets = BTreeMap<String, i64>;

pub(super) fn request(seed: Seed, number: usize, polled: &PolledOffsets) -> Json {
    let key = KEYS[seed.below(KEYS.len() as u64, ("key", number)) as usize];
    match seed.below(10, ("op", number)) {
        0..5 => json!({"type": "send", "key": key, "msg": number}),
        5 if !polled.is_empty() => json!({"type": "commit_offsets", "offsets": polled}),
        6 => json!({"type": "list_committed_offsets", "keys": KEYS}),
        _ => poll(polled),
    }
}

/// Returns a `poll` request for the messages after the offsets in `polled`.
pub(crate) fn poll(polled: &PolledOffsets) -> Json {
    let next = |key| (key, polled.get(key).map_or(0, |last| last.saturating_add(1)));
    json!({"type": "poll", "offsets": BTreeMap::from(KEYS.map(next))})
}

/// Records in `polled`, for each key, the offset of the last message in the reply to a Kafka poll.
pub(crate) fn advance_offsets(polled: &mut PolledOffsets, reply: &Json) {
    polled.extend(messages(reply).map(|(key, offset, _)| (key.to_owned(), offset)));
}

/// Returns, for each key, the highest offset that a `send` has been given.
pub(crate) fn acknowledged_offsets(requests: &[CompletedRequest]) -> PolledOffsets {
    let mut highest = PolledOffsets::new();
    for request in requests.iter().filter(|request| request.body["type"] == "send") {
        let offset = request.reply().and_then(|reply| reply["offset"].as_i64());
        if let (Some(key), Some(offset)) = (request.body["key"].as_str(), offset) {
            let known = highest.entry(key.into()).or_insert(offset);
            *known = offset.max(*known);
        }
    }
    highest
}

/// Returns the key, offset and message of each entry in the reply to a poll.
fn messages(reply: &Json) -> impl Iterator<Item = (&str, i64, &Json)> {
    reply["msgs"].as_object().into_iter().flatten().flat_map(|(key, log)| {
        let pairs = log.as_array().into_iter().flatten();
        pairs.filter_map(move |pair| Some((key.as_str(), pair[0].as_i64()?, &pair[1])))
    })
}

/// Returns the `f` and `value` of the history event for a request, or for its reply if one is
/// given.
pub(super) fn event(body: &Json, reply: Option<&Json>) -> (&'static str, Json) {
    match (body["type"].as_str().unwrap_or_default(), reply) {
        ("send", None) => ("send", json!([["send", body["key"], body["msg"]]])),
        ("send", Some(reply)) => {
            ("send", json!([["send", body["key"], [reply["offset"], body["msg"]]]]))
        }
        ("poll", None) => ("poll", json!([["poll", body["offsets"]]])),
        ("poll", Some(reply)) => ("poll", json!([["poll", reply["msgs"]]])),
        ("commit_offsets", _) => ("commit-offsets", body["offsets"].clone()),
        _ => (
            "list-committed-offsets",
            reply.map_or(&body["keys"], |reply| &reply["offsets"]).clone(),
        ),
    }
}
