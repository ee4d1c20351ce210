//! Tells the type of an object by the names of its operations, and by what its reads return.

use crate::conditional_put::CONDITIONAL_PUT;
use crate::event::HistoryError;
use crate::history::{History, Operation};
use crate::object_type::ObjectType;
use crate::transactions::has_steps;
use crate::value::Value;
use crate::value_shapes::fencing_token;
use crate::workloads::is_kafka;

/// Returns the type of a history whose values are steps, or ids and echoes of any shape.
pub(crate) fn without_keys(history: &History) -> Option<ObjectType> {
    let of = |one: &Operation| match &*one.call.name {
        "echo" => Some(ObjectType::Echo),
        "generate" => Some(ObjectType::UniqueIds),
        _ if is_kafka(one) => Some(ObjectType::Kafka),
        _ => has_steps(&one.call.input).then_some(ObjectType::Registers),
    };
    let has_txn =
        || history.all().any(|one| one.call.name == "txn").then_some(ObjectType::Registers);
    history.all().find_map(of).or_else(has_txn)
}

/// Returns the type of any other history, once its values have no keys.
pub(crate) fn with_keys(history: &History) -> Result<ObjectType, HistoryError> {
    let has = |names: &[&str]| history.all().any(|one| names.contains(&&*one.call.name));
    let returns = |is: fn(&Value) -> bool| {
        let calls = history.operations.iter().map(|one| &one.call);
        calls.filter_map(|it| it.output.as_ref().filter(|output| **output != it.input)).any(is)
    };
    let lists = || returns(|it| matches!(it, Value::List(_) | Value::Set(_)));
    let numbers = || returns(|it| it.as_int().is_some());
    // The invocation of a write cannot know the version that it will get.
    let has_version = |one: &Operation| {
        one.call.name != "cas" && matches!(one.call.input.as_list(), Some([Value::Nil, _]))
    };
    Ok(match () {
        () if has(&["broadcast"]) => ObjectType::Broadcast,
        () if has(&[CONDITIONAL_PUT]) => ObjectType::Versioned,
        () if has(&["transfer"]) => ObjectType::Bank,
        () if has(&["enqueue", "dequeue", "drain"]) => ObjectType::Queue,
        () if has(&["push", "pop"]) => ObjectType::Stack,
        () if has(&["acquire"]) && returns(|it| fencing_token(it).is_some()) => {
            ObjectType::FencedLock
        }
        () if has(&["acquire", "release"]) => ObjectType::Lock,
        () if has(&["remove", "contains"]) => ObjectType::Set,
        () if has(&["increment", "decrement", "incr", "decr"]) => ObjectType::Counter,
        () if has(&["add"]) => match (has(&["final-read"]), numbers() && !lists()) {
            (true, true) => ObjectType::PnCounter,
            (true, false) => ObjectType::GSet,
            (false, true) => ObjectType::Counter,
            (false, false) => ObjectType::Set,
        },
        () if has(&["append"]) && lists() => ObjectType::Log,
        () if has(&["get", "put", "append", "delete"]) => ObjectType::Kv,
        () if history.all().any(has_version) => ObjectType::Versioned,
        () if has(&["cas"]) => ObjectType::Cas,
        () if history.all().all(|one| one.call.is_read()) && lists() => {
            let message =
                "these operations fit several objects (register, log, set): name one with --model";
            return Err(HistoryError::new(history.operations[0].line, message));
        }
        () => ObjectType::Register,
    })
}
