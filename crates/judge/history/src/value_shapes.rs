//! Recognises and normalises the shapes of operation values: key-value pairs, transaction steps and
//! versioned values.

use crate::event::HistoryError;
use crate::history::{History, Operation, REFUSED_CAS};
use crate::object_type::ObjectType;
use crate::value::Value;

/// Whether every value in a history is a pair of a key and a value, as `jepsen.independent` writes
/// it: `[k1 5]`, `[k1 nil]` for a read, `[k1 [5 6]]` or `[k1 5 6]` for a compare-and-set.
#[derive(Clone, Copy)]
pub(crate) struct UsesJepsenIndependentKeys(bool);

impl UsesJepsenIndependentKeys {
    pub(crate) fn recognise(history: &History) -> Self {
        let all = || history.operations.iter().chain(&history.failed);
        let pair = |value: &Value| {
            matches!(value, Value::List(parts)
            if parts.len() == 2 && parts[0] != Value::Nil)
        };
        let is_cas = |one: &Operation| one.call.name.starts_with("cas");
        let fits = |one: &Operation, value: &Value| match value {
            Value::List(parts) if is_cas(one) => match &parts[..] {
                [key, Value::List(two)] => *key != Value::Nil && two.len() == 2,
                [key, _, _] => *key != Value::Nil,
                _ => false,
            },
            value => pair(value),
        };
        // A pair alone could be a plain value. Only a compare-and-set, or an invocation with a nil
        // placeholder in its second part, shows that the first part is a key.
        let reveals_key = |one: &Operation| {
            is_cas(one) || has_nil_value(&one.call.input) || has_nil_version(&one.call.input)
        };
        let keyed = all().any(reveals_key)
            && all().all(|one| {
                let answer = one.call.output.as_ref();
                one.key.is_none()
                    && fits(one, &one.call.input)
                    && answer.is_none_or(|value| {
                        matches!(value, Value::Nil | Value::Bool(_)) || fits(one, value)
                    })
            });
        Self(keyed)
    }

    /// Returns the second part of a `[key value]` pair if the history uses such pairs, and
    /// otherwise `value` unchanged.
    pub(crate) fn value(self, value: &Value) -> &Value {
        match value {
            Value::List(parts) if self.0 && parts.len() == 2 => &parts[1],
            _ => value,
        }
    }

    /// Moves the key out of the operation's argument and result into its `key` field.
    pub(crate) fn split(self, operation: &mut Operation) -> Result<(), HistoryError> {
        if !self.0 {
            return Ok(());
        }
        let invoked_key = take_key(&mut operation.call.input);
        if let (Some(invoked_key), Some(completed_key)) =
            (&invoked_key, operation.call.output.as_mut().and_then(take_key))
            && *invoked_key != completed_key
        {
            let message =
                format!("key {invoked_key} is invoked, but key {completed_key} completes");
            return Err(HistoryError { line: operation.line, column: None, message });
        }
        operation.key = invoked_key.or(operation.key.take());
        Ok(())
    }
}

/// Returns whether `value` pairs a key with a nil placeholder, as in the invocation of a read.
fn has_nil_value(value: &Value) -> bool {
    let Value::List(parts) = value else { return false };
    let unknown = |value: &Value| *value == Value::Nil;
    match &parts[..] {
        [_, Value::List(two)] => !two.is_empty() && two.iter().all(unknown),
        [_, second] => unknown(second),
        _ => false,
    }
}

/// Returns whether `value` pairs a key with a value whose version is nil: `[k [nil 5]]`.
fn has_nil_version(value: &Value) -> bool {
    let inner = value.as_list().and_then(|parts| parts.get(1)?.as_list());
    matches!(inner, Some([Value::Nil, _]))
}

fn take_key(value: &mut Value) -> Option<Value> {
    let Value::List(parts) = value else { return None };
    if parts.len() < 2 {
        return None;
    }
    let key = parts.remove(0);
    if parts.len() == 1 {
        *value = parts.remove(0);
    }
    Some(key)
}

/// Returns the steps (micro-operations) of `value` if it is a transaction: a list of lists that
/// each begin with a step name such as `r` or `w`.
pub(crate) fn steps(value: &Value) -> Option<&[Value]> {
    let steps = value.as_list()?;
    let is_step = |step: &Value| {
        let parts = step.as_list().unwrap_or_default();
        let name = parts.first().and_then(Value::as_name);
        let known = name.is_some_and(|name| {
            matches!(name, "r" | "w" | "read" | "write" | "append" | "a" | "get" | "put")
        });
        known && (2..=3).contains(&parts.len())
    };
    (!steps.is_empty() && steps.iter().all(is_step)).then_some(steps)
}

/// Returns whether a transaction step appends to a list.
pub(crate) fn appends(step: &Value) -> bool {
    let name = step.as_list().and_then(|parts| parts.first()).and_then(Value::as_name);
    matches!(name, Some("append" | "a"))
}

/// Returns whether all operation values in the history are `[version value]` pairs whose
/// invocations leave the version nil, as for a versioned register.
pub(crate) fn is_versioned(history: &History, keyed: UsesJepsenIndependentKeys) -> bool {
    let all = || history.operations.iter().chain(&history.failed);
    let version = |value: &Value| match keyed.value(value) {
        Value::List(parts) if parts.len() == 2 => Some(parts[0].clone()),
        Value::Nil => Some(Value::Nil),
        _ => None,
    };
    let is_requested = all().all(|one| version(&one.call.input) == Some(Value::Nil))
        && all().any(|one| *keyed.value(&one.call.input) != Value::Nil);
    let has_version = |one: &Operation| match one.call.output.as_ref().map(version) {
        Some(Some(Value::Int(_) | Value::Nil)) | None => true,
        Some(_) => false,
    };
    is_requested && all().all(has_version)
}

/// Extracts the fencing token from the result of a lock acquisition. Returns `None` unless the
/// token is a positive integer.
pub(crate) fn fencing_token(value: &Value) -> Option<i64> {
    let number = match value {
        Value::Int(number) => *number,
        Value::Map(pairs) => {
            let fence = |(key, _): &&(Value, Value)| {
                matches!(key.as_name(), Some("fence" | "token" | "fencing-token"))
            };
            pairs.iter().find(fence)?.1.as_int()?
        }
        _ => return None,
    };
    (number > 0).then_some(number)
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

/// Converts the argument and result of an operation to the canonical form for the object type.
pub(crate) fn normalise_values(
    object: ObjectType,
    operation: &mut Operation,
) -> Result<(), HistoryError> {
    let bad = |message: String| Err(HistoryError { line: operation.line, column: None, message });
    let call = &mut operation.call;
    match (object, &*call.name) {
        (ObjectType::Versioned, _) => {}
        (_, "read") => call.input = Value::Nil,
        (ObjectType::Kv, "delete") => {
            let is_uninformative =
                |output: &Value| is_acknowledgement(output) || *output == call.input;
            call.output = call
                .output
                .take()
                .map(|output| if is_uninformative(&output) { Value::Nil } else { output });
            (call.name, call.input) = ("write".into(), Value::Nil);
        }
        (_, "cas") if call.input.as_list().is_none_or(|two| two.len() != 2) => {
            let message = format!(
                "a compare-and-set has two values, the expected one and the new one, as in [1 2]; \
                 this one has {}",
                call.input
            );
            return bad(message);
        }
        (_, "write" | "cas") => {
            let agrees = |output: &Value| {
                is_acknowledgement(output) || *output == Value::Bool(false) || *output == call.input
            };
            if let Some(output) = call.output.as_ref().filter(|output| !agrees(output)) {
                let message = format!(
                    "{} {} completes with a different value, {output}",
                    call.name, call.input
                );
                return bad(message);
            }
            call.output = call.output.take().map(|output| match output {
                Value::Bool(false) if call.input != output => output,
                _ => Value::Nil,
            });
            if call.name == "cas" && call.output == Some(Value::Bool(false)) {
                call.name = REFUSED_CAS.into();
            }
        }
        (
            ObjectType::Counter | ObjectType::FetchAndAdd,
            name @ ("add" | "increment" | "decrement"),
        ) => {
            let by = match (&call.input, name) {
                (Value::Int(by), "decrement") => by.checked_neg(),
                (Value::Int(by), _) => Some(*by),
                (Value::Nil, "decrement") => Some(-1),
                (Value::Nil, "increment") => Some(1),
                _ => None,
            };
            let Some(by) = by else {
                let message = format!("{name} takes an integer, not {}", call.input);
                return bad(message);
            };
            (call.name, call.input) = ("add".into(), Value::Int(by));
        }
        (ObjectType::Semaphore, name) if call.input.as_int().is_some_and(|count| count < 0) => {
            return bad(format!("{name} takes a number of permits, not {}", call.input));
        }
        _ => {}
    }
    Ok(())
}

/// Rejects a value of the wrong type. A key-value store with appends (`grows`) must hold strings,
/// and a read of a log must return a list. Nil is always allowed.
pub(crate) fn validate_values(
    object: ObjectType,
    grows: bool,
    operation: &Operation,
) -> Result<(), HistoryError> {
    let call = &operation.call;
    let is_text = |value: &&Value| matches!(value, Value::Text(_) | Value::Nil);
    let is_list = |value: &&Value| matches!(value, Value::List(_) | Value::Nil);
    let output = call.output.iter().filter(|_| call.is_read());
    let message = match object {
        ObjectType::Kv if grows => {
            let two = call.input.as_list().filter(|_| call.name.ends_with("cas"));
            let input = [&call.input].into_iter().filter(|_| two.is_none());
            let mut all = output.chain(input).chain(two.into_iter().flatten());
            let bad = all.find(|value| !is_text(value));
            bad.map(|value| format!("with appends, values must be strings, but {value} is not"))
        }
        ObjectType::Log => {
            let bad = output.into_iter().find(|value| !is_list(value));
            bad.map(|value| format!("a read of a log must return a list, not {value}"))
        }
        _ => None,
    };
    let bad = |message| HistoryError { line: operation.line, column: None, message };
    message.map_or(Ok(()), |message| Err(bad(message)))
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

/// Splits a transaction step into whether it writes, its key and its value.
pub(crate) fn step(step: &Value) -> Option<(bool, &Value, &Value)> {
    let parts = step.as_list()?;
    let name = parts.first()?.as_name()?;
    let value = parts.get(2).unwrap_or(&Value::Nil);
    Some((!matches!(name, "r" | "read" | "get"), parts.get(1)?, value))
}
