//! The parts of arguments and results that models and explanations look at.

use crate::history::Operation;
use crate::object_type::ObjectType;
use crate::value::Value;

/// Extracts the fencing token from the result of a lock acquisition. Returns `None` unless the
/// token is a positive integer.
pub(crate) fn fencing_token(value: &Value) -> Option<i64> {
    value.field("fence").unwrap_or(value).as_int().filter(|token| *token > 0)
}

/// Returns the client that a lock operation names, or else its process.
pub(crate) fn owner(operation: &Operation) -> &Value {
    let mut values = operation.call.output.iter().chain([&operation.call.input]);
    values.find_map(|value| value.field("client")).unwrap_or(&operation.process)
}

/// Returns the number of permits in the argument of a semaphore operation, 1 by default.
pub(crate) fn permits(input: &Value) -> i64 {
    input.field("permits").unwrap_or(input).as_int().filter(|count| *count >= 0).unwrap_or(1)
}

/// Returns whether a result merely acknowledges the operation. Go clients record an empty string.
pub(crate) fn is_acknowledgement(answer: &Value) -> bool {
    let is_word = |word: &str| word.is_empty() || word.eq_ignore_ascii_case("ok");
    matches!(answer, Value::Nil | Value::Bool(true)) || answer.as_name().is_some_and(is_word)
}

/// Returns the keys and values that a completed read, compare-and-set, dequeue or pop observed.
/// Values that mean "absent" are omitted, so each value must be initial or have been written by
/// some operation.
pub(crate) fn observed_values(
    object: ObjectType,
    operation: &Operation,
) -> Vec<(Option<&Value>, &Value)> {
    let call = &operation.call;
    let (true, Some(output)) = (operation.returned.is_some(), &call.output) else {
        return Vec::new();
    };
    let key = operation.key.as_ref();
    let mut observed = match (object, &*call.name) {
        (ObjectType::Register | ObjectType::Cas | ObjectType::Kv, "read")
        | (ObjectType::Queue | ObjectType::Bag | ObjectType::Stack, "dequeue" | "pop") => {
            vec![(key, output)]
        }
        (ObjectType::Register | ObjectType::Cas | ObjectType::Kv, "cas") => {
            call.cas_operands().map(|(old, _)| (key, old)).into_iter().collect()
        }
        _ => Vec::new(),
    };
    let is_missing = |value: &Value| object == ObjectType::Kv && value.as_name() == Some("");
    observed.retain(|(_, value)| **value != Value::Nil && !is_missing(value));
    observed
}

/// Returns the keys and values that an operation writes or inserts.
pub(crate) fn written_values(operation: &Operation) -> Vec<(Option<&Value>, &Value)> {
    let call = &operation.call;
    match &*call.name {
        "append" | "enqueue" | "push" | "add" => {
            vec![(operation.key.as_ref(), &call.input)]
        }
        _ => call.written().map(|value| (operation.key.as_ref(), value)).into_iter().collect(),
    }
}
