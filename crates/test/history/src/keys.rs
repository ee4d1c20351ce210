//! The forms of values: a key beside each value, steps of a transaction, versions.

use crate::event::BadHistory;
use crate::history::{History, Operation, REFUSED_CAS};
use crate::object::Object;
use crate::value::Value;

/// True if every value is a pair of a key and a value, as `jepsen.independent` writes it:
/// `[k1 5]`, `[k1 nil]` for a read, `[k1 [5 6]]` or `[k1 5 6]` for a compare-and-set.
#[derive(Clone, Copy)]
pub(crate) struct Keyed(bool);

impl Keyed {
    pub(crate) fn recognise(history: &History) -> Self {
        let all = || history.operations.iter().chain(&history.failed);
        let pair = |value: &Value| {
            matches!(value, Value::List(parts)
            if parts.len() == 2 && parts[0] != Value::Nil)
        };
        let swaps = |one: &Operation| one.call.name.starts_with("cas");
        let fits = |one: &Operation, value: &Value| match value {
            Value::List(parts) if swaps(one) => match &parts[..] {
                [key, Value::List(two)] => *key != Value::Nil && two.len() == 2,
                [key, _, _] => *key != Value::Nil,
                _ => false,
            },
            value => pair(value),
        };
        // Only a question shows that the second part is the value: the first is there already.
        let tells = |one: &Operation| {
            swaps(one) || is_question(&one.call.input) || asks_version(&one.call.input)
        };
        let keyed = all().any(tells)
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

    /// The value without its key.
    pub(crate) fn value(self, value: &Value) -> &Value {
        match value {
            Value::List(parts) if self.0 && parts.len() == 2 => &parts[1],
            _ => value,
        }
    }

    /// Moves the key from the values to its own field.
    pub(crate) fn split(self, operation: &mut Operation) -> Result<(), BadHistory> {
        if !self.0 {
            return Ok(());
        }
        let asked = take_key(&mut operation.call.input);
        if let (Some(asked), Some(answered)) =
            (&asked, operation.call.output.as_mut().and_then(take_key))
            && *asked != answered
        {
            let what = format!("the request is about key {asked}, and its answer about {answered}");
            return Err(BadHistory { line: operation.line, column: None, what });
        }
        operation.key = asked.or(operation.key.take());
        Ok(())
    }
}

/// True if it is a pair of a key and a value that is not known yet.
fn is_question(value: &Value) -> bool {
    let Value::List(parts) = value else { return false };
    let unknown = |value: &Value| *value == Value::Nil;
    match &parts[..] {
        [_, Value::List(two)] => !two.is_empty() && two.iter().all(unknown),
        [_, second] => unknown(second),
        _ => false,
    }
}

/// True if it is a pair of a key and a value whose version is not known yet: `[k [nil 5]]`.
fn asks_version(value: &Value) -> bool {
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

/// The steps of a transaction, if it is one: each is a list that begins with the name of a step.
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

/// True if a step of a transaction appends to a list.
pub(crate) fn appends(step: &Value) -> bool {
    let name = step.as_list().and_then(|parts| parts.first()).and_then(Value::as_name);
    matches!(name, Some("append" | "a"))
}

/// True if all values are pairs of a version and a value, and versions are asked for.
pub(crate) fn versioned(history: &History, keyed: Keyed) -> bool {
    let all = || history.operations.iter().chain(&history.failed);
    let version = |value: &Value| match keyed.value(value) {
        Value::List(parts) if parts.len() == 2 => Some(parts[0].clone()),
        Value::Nil => Some(Value::Nil),
        _ => None,
    };
    let asked = all().all(|one| version(&one.call.input) == Some(Value::Nil))
        && all().any(|one| *keyed.value(&one.call.input) != Value::Nil);
    let told = |one: &Operation| match one.call.output.as_ref().map(version) {
        Some(Some(Value::Int(_) | Value::Nil)) | None => true,
        Some(_) => false,
    };
    asked && all().all(told)
}

/// The fencing token that whoever acquired a lock was given.
pub(crate) fn token(value: &Value) -> Option<i64> {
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

/// The client that an operation of a lock names, or else its process.
pub(crate) fn owner(operation: &Operation) -> &Value {
    let mut values = operation.call.output.iter().chain([&operation.call.input]);
    values.find_map(|value| value.field("client")).unwrap_or(&operation.process)
}

/// The number of permits that a request to a semaphore is about: 1, unless it says another.
pub(crate) fn permits(input: &Value) -> i64 {
    input.field("permits").unwrap_or(input).as_int().filter(|count| *count >= 0).unwrap_or(1)
}

/// True if an answer says only that the request was carried out. Go writes an empty string.
pub(crate) fn is_acknowledgement(answer: &Value) -> bool {
    let is_word = |word: &str| word.is_empty() || word.eq_ignore_ascii_case("ok");
    matches!(answer, Value::Nil | Value::Bool(true)) || answer.as_name().is_some_and(is_word)
}

/// Gives the values of an operation the form that an object has for them.
pub(crate) fn shape(object: Object, operation: &mut Operation) -> Result<(), BadHistory> {
    let bad = |what: String| Err(BadHistory { line: operation.line, column: None, what });
    let call = &mut operation.call;
    match (object, &*call.name) {
        (Object::Versioned, _) => {}
        (_, "read") => call.input = Value::Nil,
        (Object::Kv, "delete") => {
            let is_idle = |output: &Value| is_acknowledgement(output) || *output == call.input;
            call.output =
                call.output.take().map(|output| if is_idle(&output) { Value::Nil } else { output });
            (call.name, call.input) = ("write".into(), Value::Nil);
        }
        (_, "cas") if call.input.as_list().is_none_or(|two| two.len() != 2) => {
            let what = format!(
                "a compare-and-set has two values, the expected one and the new one, as in [1 2]; \
                 this one has {}",
                call.input
            );
            return bad(what);
        }
        (_, "write" | "cas") => {
            let agrees = |output: &Value| {
                is_acknowledgement(output) || *output == Value::Bool(false) || *output == call.input
            };
            if let Some(output) = call.output.as_ref().filter(|output| !agrees(output)) {
                let what = format!(
                    "{} {} is answered with another value, {output}",
                    call.name, call.input
                );
                return bad(what);
            }
            call.output = call.output.take().map(|output| match output {
                Value::Bool(false) if call.input != output => output,
                _ => Value::Nil,
            });
            if call.name == "cas" && call.output == Some(Value::Bool(false)) {
                call.name = REFUSED_CAS.into();
            }
        }
        (Object::Counter | Object::FetchAndAdd, name @ ("add" | "increment" | "decrement")) => {
            let by = match (&call.input, name) {
                (Value::Int(by), "decrement") => by.checked_neg(),
                (Value::Int(by), _) => Some(*by),
                (Value::Nil, "decrement") => Some(-1),
                (Value::Nil, "increment") => Some(1),
                _ => None,
            };
            let Some(by) = by else {
                let what = format!("{name} takes a whole number, and not {}", call.input);
                return bad(what);
            };
            (call.name, call.input) = ("add".into(), Value::Int(by));
        }
        (Object::Semaphore, name) if call.input.as_int().is_some_and(|count| count < 0) => {
            return bad(format!("{name} takes a number of permits, and not {}", call.input));
        }
        _ => {}
    }
    Ok(())
}

/// Refuses a value that an object cannot have: strings grow by strings, and a log is a list.
pub(crate) fn check(object: Object, grows: bool, operation: &Operation) -> Result<(), BadHistory> {
    let call = &operation.call;
    let is_text = |value: &&Value| matches!(value, Value::Text(_) | Value::Nil);
    let is_list = |value: &&Value| matches!(value, Value::List(_) | Value::Nil);
    let output = call.output.iter().filter(|_| call.is_read());
    let what = match object {
        Object::Kv if grows => {
            let two = call.input.as_list().filter(|_| call.name.ends_with("cas"));
            let input = [&call.input].into_iter().filter(|_| two.is_none());
            let mut all = output.chain(input).chain(two.into_iter().flatten());
            let bad = all.find(|value| !is_text(value));
            bad.map(|value| format!("values that grow by append are strings, and {value} is none"))
        }
        Object::Log => {
            let bad = output.into_iter().find(|value| !is_list(value));
            bad.map(|value| format!("a read of a log gives a list, and {value} is none"))
        }
        _ => None,
    };
    let bad = |what| BadHistory { line: operation.line, column: None, what };
    what.map_or(Ok(()), |what| Err(bad(what)))
}

/// The values that an operation found in its object and that somebody must have put there, each
/// with its key.
pub(crate) fn found(object: Object, operation: &Operation) -> Vec<(Option<&Value>, &Value)> {
    let call = &operation.call;
    let (true, Some(output)) = (operation.returned.is_some(), &call.output) else {
        return Vec::new();
    };
    let key = operation.key.as_ref();
    let mut found = match (object, &*call.name) {
        (Object::Register | Object::Cas | Object::Kv, "read")
        | (Object::Queue | Object::Bag | Object::Stack, "dequeue" | "pop") => vec![(key, output)],
        (Object::Register | Object::Cas | Object::Kv, "cas") => {
            call.swapped().map(|(old, _)| (key, old)).into_iter().collect()
        }
        _ => Vec::new(),
    };
    let is_missing = |value: &Value| object == Object::Kv && value.as_name() == Some("");
    found.retain(|(_, value)| **value != Value::Nil && !is_missing(value));
    found
}

/// The values that an operation puts into its object, each with its key.
pub(crate) fn left(operation: &Operation) -> Vec<(Option<&Value>, &Value)> {
    let call = &operation.call;
    match &*call.name {
        "append" | "enqueue" | "push" | "add" => {
            vec![(operation.key.as_ref(), &call.input)]
        }
        _ => call.written().map(|value| (operation.key.as_ref(), value)).into_iter().collect(),
    }
}

/// A step of a transaction: whether it changes something, the key and the value.
pub(crate) fn step(step: &Value) -> Option<(bool, &Value, &Value)> {
    let parts = step.as_list()?;
    let name = parts.first()?.as_name()?;
    let value = parts.get(2).unwrap_or(&Value::Nil);
    Some((!matches!(name, "r" | "read" | "get"), parts.get(1)?, value))
}
