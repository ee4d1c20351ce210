//! The fields of each reply, as the schemas of Maelstrom's workloads give them.

use quorate_files::excerpt;
use serde_json::Value as Json;

use super::Workload;
use super::outcome::CompletedRequest;
use crate::big_integers::has_float;

/// A check of the type of a JSON value.
type JsonTypePredicate = fn(&Json) -> bool;

/// Returns what is wrong with the reply to a request, as a sentence. An error is never malformed.
pub(crate) fn malformed(workload: Workload, completed: &CompletedRequest) -> Option<String> {
    let (reply, request) = (completed.reply()?, completed.body["type"].as_str()?);
    let field = reply_field(workload, request);
    let is_unknown = |name: &&String| {
        !matches!(name.as_str(), "type" | "in_reply_to" | "msg_id")
            && field.is_none_or(|(known, _)| known != *name)
    };

    let problem = if reply["type"] != format!("{request}_ok") {
        format!("the type must be `{request}_ok` or `error`")
    } else if request == "init" {
        // This is the one reply of which Maelstrom checks only the type.
        return None;
    } else if let Some((name, _)) = field.filter(|(name, fits)| !reply.get(name).is_some_and(fits))
    {
        format!("it needs a valid `{name}`")
    } else if field.is_some_and(|(name, _)| name != "id" && has_float(&reply[name])) {
        "clients send only integers, and for Maelstrom 3.0 is not 3".into()
    } else if reply.get("msg_id").is_some_and(|id| !id.is_i64() && !id.is_u64()) {
        "its `msg_id` must be an integer, or be left out".into()
    } else {
        let unknown = reply.as_object()?.keys().find(is_unknown)?;
        format!("the reply is malformed, since `{request}_ok` has no field `{}`", excerpt(unknown))
    };
    let (node, reply) = (completed.node, reply.to_string());
    Some(format!("n{node} answers `{request}` with {}: {problem}", excerpt(&reply)))
}

/// Returns the field that the reply to this type of request has, with a check of its value.
fn reply_field(workload: Workload, request: &str) -> Option<(&'static str, JsonTypePredicate)> {
    Some(match (workload, request) {
        (_, "echo") => ("echo", |_| true),
        (_, "generate") => ("id", |id| !id.is_null()),
        (_, "send") => ("offset", Json::is_i64),
        (_, "poll") => ("msgs", |logs| is_map_of(logs, is_log)),
        (_, "list_committed_offsets") => ("offsets", |offsets| is_map_of(offsets, Json::is_i64)),
        (Workload::TxnListAppend, "txn") => ("txn", |steps| is_array_of(steps, is_list_step)),
        (_, "txn") => ("txn", |steps| is_array_of(steps, is_register_step)),
        (Workload::Broadcast, "read") => ("messages", is_list),
        (Workload::GSet, "read") => ("value", is_list),
        (Workload::GCounter | Workload::PnCounter, "read") => ("value", Json::is_i64),
        (_, "read") => ("value", |_| true),
        _ => return None,
    })
}

/// Maelstrom takes `null` for an empty list, which is how Go encodes one, but not for an empty map.
fn is_list(value: &Json) -> bool {
    value.is_array() || value.is_null()
}

fn is_array_of(value: &Json, fits: JsonTypePredicate) -> bool {
    value.as_array().is_some_and(|elements| elements.iter().all(fits))
}

fn is_map_of(value: &Json, fits: JsonTypePredicate) -> bool {
    value.as_object().is_some_and(|map| map.values().all(fits))
}

fn elements(value: &Json) -> &[Json] {
    value.as_array().map_or(&[], Vec::as_slice)
}

/// Returns true for a list of pairs of an offset and a message.
fn is_log(log: &Json) -> bool {
    log.is_null()
        || is_array_of(log, |pair| matches!(elements(pair), [offset, _] if offset.is_i64()))
}

fn is_list_step(step: &Json) -> bool {
    matches!(elements(step), [name, _, value] if name == "append" || name == "r" && is_list(value))
}

fn is_register_step(step: &Json) -> bool {
    matches!(elements(step), [name, _, _] if name == "r" || name == "w")
}
