//! Converts the store's responses to the JSON format of the etcd recording.

use quorate_mvcc::{
    CommandResult, DeleteResult, KeyValue, PutResult, RangeResult, Store, TxnResult,
};
use serde_json::{Map, Value as Json, json};

use crate::recorded_requests;

/// Removes the fields of a JSON object that have default values, as the recording of etcd's
/// responses does.
fn without_defaults(json: Json) -> Json {
    let Json::Object(fields) = json else { return json };
    let is_empty = |value: &Json| match value {
        Json::Null => true,
        Json::Bool(value) => !value,
        Json::Number(number) => number.as_i64() == Some(0),
        Json::String(text) => text.is_empty(),
        Json::Array(all) => all.is_empty(),
        Json::Object(_) => false,
    };
    Json::Object(fields.into_iter().filter(|(_, value)| !is_empty(value)).collect())
}

fn text(bytes: &[u8]) -> String {
    String::from_utf8(bytes.to_vec()).expect("recorded keys and values are text")
}

fn key_value(one: &KeyValue) -> Json {
    without_defaults(json!({
        "key": text(&one.key), "create_revision": one.created, "mod_revision": one.modified,
        "version": one.version, "value": text(&one.value), "lease": one.lease,
    }))
}

fn range_result(result: &RangeResult) -> Json {
    let found: Vec<Json> = result.found.iter().map(key_value).collect();
    without_defaults(json!({
        "revision": result.revision, "kvs": found, "more": result.more, "count": result.count,
    }))
}

fn put(result: &PutResult) -> Json {
    let previous = result.previous.as_ref().map(key_value);
    without_defaults(json!({ "revision": result.revision, "prev_kv": previous }))
}

fn deleted(result: &DeleteResult) -> Json {
    let previous: Vec<Json> = result.previous.iter().map(key_value).collect();
    without_defaults(json!({
        "revision": result.revision, "deleted": result.deleted, "prev_kvs": previous,
    }))
}

fn txn(result: &TxnResult) -> Json {
    let one = |result: &CommandResult| match result {
        CommandResult::Range(result) => json!({ "response_range": range_result(result) }),
        CommandResult::Put(result) => json!({ "response_put": put(result) }),
        CommandResult::Delete(result) => json!({ "response_delete_range": deleted(result) }),
        CommandResult::Txn(result) => json!({ "response_txn": txn(result) }),
        _ => unreachable!("no operation of a transaction"),
    };
    let all: Vec<Json> = result.results.iter().map(one).collect();
    without_defaults(
        json!({ "revision": result.revision, "succeeded": result.succeeded, "responses": all }),
    )
}

/// Executes a recorded request and returns the store's response as JSON.
pub(crate) fn answer(store: &mut Store, line: &Json) -> Json {
    let request = &line["request"];
    let answer = match line["kind"].as_str().expect("a line has a kind") {
        "range" => {
            store.range(&recorded_requests::range(request)).map(|result| range_result(&result))
        }
        "put" => store.put(&recorded_requests::put(request)).map(|result| put(&result)),
        "delete" => {
            store.delete(&recorded_requests::delete(request)).map(|result| deleted(&result))
        }
        "txn" => store.txn(&recorded_requests::txn(request)).map(|result| txn(&result)),
        "compact" => {
            let revision = request["revision"].as_i64().unwrap_or_default();
            store.compact(revision).map(|()| json!({ "revision": store.revision() }))
        }
        _ => store.hash(0).map(|hash| {
            let compacted = store.compacted().unwrap_or(-1);
            json!({ "hash": hash, "revision": store.revision(), "compacted": compacted })
        }),
    };
    answer.unwrap_or_else(|error| Json::String(error.to_string()))
}

/// Returns the response or error that etcd gave in a line of the recording.
pub(crate) fn recorded_response(line: &Json) -> Json {
    match &line["error"] {
        Json::Null => without_empty_headers(&line["answer"]),
        error => error.clone(),
    }
}

/// Removes the zero revisions that etcd puts in the headers of nested transactions.
fn without_empty_headers(json: &Json) -> Json {
    match json {
        Json::Object(fields) => {
            let mut kept = Map::new();
            for (name, value) in fields {
                if name != "revision" || value.as_i64() != Some(0) {
                    kept.insert(name.clone(), without_empty_headers(value));
                }
            }
            Json::Object(kept)
        }
        Json::Array(all) => Json::Array(all.iter().map(without_empty_headers).collect()),
        other => other.clone(),
    }
}
