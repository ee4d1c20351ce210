//! Interprets the fields of a history record, accepting the names that various test harnesses use.

use crate::event::{EventType, HistoryEvent, intern_name};
use crate::object_type::ObjectType;
use crate::parse::aliases::{
    BOOLEAN_SET_OPERATIONS, COMPARE_AND_SETS, FIRST_NAME_FIELD, READ_OPERATIONS,
    RESULT_ALIAS_COUNT, ROLE_COUNT, RecordFieldRole, event_type_of, is_nemesis, role_of,
    to_kebab_case,
};
use crate::parse::timestamps::{Timestamp, parse_timestamp};
use crate::value::Value;

/// One record of a history file: an event or a whole operation, with its position in time.
#[derive(Debug)]
pub(super) enum ParsedHistoryRecord {
    /// A single invocation or completion.
    Event { event: HistoryEvent, index: Option<i64>, time: Option<Timestamp> },
    /// An invocation together with its completion. `returned` is `None` if the operation never
    /// returned.
    Operation {
        invocation: HistoryEvent,
        called: Timestamp,
        completion: HistoryEvent,
        returned: Option<Timestamp>,
    },
    /// A record that is not about a client, such as a nemesis event.
    NonClient,
}

/// The fields collected from one record of a history file. It is reused across records to avoid
/// allocation.
#[derive(Default)]
pub(super) struct HistoryRecordFields {
    known: [Option<(usize, Value)>; ROLE_COUNT],
    type_or_name_fields: Vec<(usize, Value)>,
}

impl HistoryRecordFields {
    /// Adds a field of the history record being parsed, ignoring unknown names. Fails if the field
    /// occurs twice.
    pub(super) fn add(&mut self, name: &str, value: Value) -> Result<(), String> {
        let Some((role, rank)) = role_of(name) else { return Ok(()) };
        let twice = || Err(format!("the event has its field {name} twice"));
        match (role, value) {
            (RecordFieldRole::TypeOrName | RecordFieldRole::Input, Value::Map(inner))
                if has_parts(&inner) =>
            {
                self.add_nested_operation(inner)
            }
            (RecordFieldRole::Value, Value::Map(inner)) if is_keyed(&inner) => {
                self.add_nested_operation(inner)
            }
            (RecordFieldRole::Output, Value::Map(inner)) if has_parts(&inner) => {
                self.add_nested_result(inner)
            }
            (RecordFieldRole::TypeOrName, value) => {
                if self.type_or_name_fields.iter().any(|(other, _)| *other == rank) {
                    return twice();
                }
                self.type_or_name_fields.push((rank, value));
                Ok(())
            }
            // Unwrap a list of arguments that has at most one element.
            (RecordFieldRole::Input, Value::List(mut parts))
                if name.ends_with('s') && parts.len() < 2 =>
            {
                self.put(role, rank, parts.pop().unwrap_or(Value::Nil));
                Ok(())
            }
            (role, value) => {
                if self.known[role as usize].as_ref().is_some_and(|(other, _)| *other == rank) {
                    return twice();
                }
                self.put(role, rank, value);
                Ok(())
            }
        }
    }

    /// Stores a record field's value under its role, such as key or output, unless a field with a
    /// preferred name (a lower `rank`) already fills that role.
    fn put(&mut self, role: RecordFieldRole, rank: usize, value: Value) {
        let place = &mut self.known[role as usize];
        if place.as_ref().is_none_or(|(other, _)| *other > rank) {
            *place = Some((rank, value));
        }
    }

    /// Adds the fields of an operation that is nested in a map.
    fn add_nested_operation(&mut self, inner: Vec<(Value, Value)>) -> Result<(), String> {
        for (name, value) in inner {
            match name.as_name().and_then(role_of) {
                // In a nested map, `type` names the operation, not the type of the event.
                Some((RecordFieldRole::TypeOrName, _)) => {
                    self.type_or_name_fields.push((usize::MAX, value))
                }
                Some((RecordFieldRole::Value, rank)) => {
                    self.put(RecordFieldRole::Input, rank, value)
                }
                Some((
                    role @ (RecordFieldRole::Key | RecordFieldRole::Old | RecordFieldRole::New),
                    rank,
                )) => {
                    self.put(role, rank, value);
                }
                Some((RecordFieldRole::Input, _)) if !matches!(value, Value::Map(_)) => {
                    self.add(name.as_name().unwrap_or_default(), value)?;
                }
                _ => {}
            }
        }
        Ok(())
    }

    /// Adds the value, error and success fields of a result that is nested in a map.
    fn add_nested_result(&mut self, inner: Vec<(Value, Value)>) -> Result<(), String> {
        for (name, value) in inner {
            match name.as_name().and_then(role_of) {
                Some((RecordFieldRole::Value, rank)) => {
                    self.put(RecordFieldRole::Output, rank, value)
                }
                Some((role @ (RecordFieldRole::Error | RecordFieldRole::Success), rank)) => {
                    self.put(role, rank, value)
                }
                _ => {}
            }
        }
        Ok(())
    }

    fn take(&mut self, role: RecordFieldRole) -> Option<Value> {
        self.known[role as usize].take().map(|(_, value)| value)
    }

    /// Removes all fields, ready for the next record.
    pub(super) fn clear(&mut self) {
        self.known.fill_with(|| None);
        self.type_or_name_fields.clear();
    }

    /// Returns whether the record has fields that identify it as an event.
    pub(super) fn is_event(&self) -> bool {
        let has = |role: RecordFieldRole| self.known[role as usize].is_some();
        has(RecordFieldRole::Process)
            || has(RecordFieldRole::Called) && has(RecordFieldRole::Returned)
            || self.has_type()
    }

    /// Returns whether the record has a value and a Jepsen event type, in which case it needs no
    /// process.
    fn has_type(&self) -> bool {
        let is_type = |(rank, word): &(usize, Value)| {
            *rank == 0 && matches!(word.as_name(), Some("invoke" | "ok" | "fail" | "info"))
        };
        self.known[RecordFieldRole::Value as usize].is_some()
            && self.type_or_name_fields.iter().any(is_type)
    }

    /// Returns the event type, or an error message if there is no valid one, and the name of the
    /// operation.
    fn type_and_name(&mut self, failed: bool) -> (Result<EventType, String>, Option<Value>) {
        self.type_or_name_fields.sort_unstable_by_key(|(rank, _)| *rank);
        let types = |(rank, value): &(usize, Value)| {
            event_type_of(value).is_some()
                && (*rank < FIRST_NAME_FIELD || self.type_or_name_fields.len() > 1)
        };
        let kind = if let Some(at) = self.type_or_name_fields.iter().position(types) {
            let (_, word) = self.type_or_name_fields.remove(at);
            let sure = word.as_name().is_some_and(|word| word.to_ascii_lowercase().ends_with("ok"));
            match event_type_of(&word) {
                // A completion that carries an error is indeterminate, unless its type is
                // explicitly `ok`.
                Some(EventType::Ok) if failed && !sure => Ok(EventType::Info),
                Some(kind) => Ok(kind),
                None => Err(word.to_string()),
            }
        } else {
            let wrong =
                self.type_or_name_fields.first().filter(|(rank, _)| *rank < FIRST_NAME_FIELD);
            Err(wrong.map_or("the event has no type".into(), |(_, word)| {
                format!("{word} is not an event type")
            }))
        };
        // Ignore numeric fields such as a phase or a status, which cannot name the operation.
        self.type_or_name_fields
            .retain(|(rank, word)| *rank >= FIRST_NAME_FIELD || word.as_name().is_some());
        (kind, self.type_or_name_fields.pop().map(|(_, value)| value))
    }

    /// Assembles the fields into an event or an operation.
    pub(super) fn finish(&mut self, line: u32) -> Result<ParsedHistoryRecord, String> {
        let process = self.take(RecordFieldRole::Process).filter(|process| *process != Value::Nil);
        let Some(process) = process.or_else(|| self.has_type().then_some(Value::Nil)) else {
            let message = "the event has no process: add a field named process or client";
            return Err(message.into());
        };
        let failed = self.take(RecordFieldRole::Error).filter(|error| !is_empty_value(error));
        let (kind, name) = self.type_and_name(failed.is_some());
        // A process whose name merely starts with "nemesis" is a client if it invokes a known
        // operation.
        if let Some(process) = process.as_name().filter(|process| is_nemesis(process)) {
            let offered =
                |name: &str| ObjectType::ALL.iter().any(|one| one.canonical_name(name).is_some());
            let is_client = name.as_ref().and_then(Value::as_name).is_some_and(offered);
            if process.trim_start_matches(':') == "nemesis" || !is_client {
                return Ok(ParsedHistoryRecord::NonClient);
            }
        }
        let name = match name {
            None | Some(Value::Nil) => None,
            Some(Value::Text(name)) => Some(intern_name(&to_kebab_case(&name))),
            Some(Value::Keyword(name)) => Some(name),
            Some(Value::Symbol(name)) => Some(intern_name(&name)),
            Some(Value::Int(number @ 0..)) => Some(number.to_string().into()),
            Some(other) => {
                return Err(format!("an operation name must be a word such as read, not {other}"));
            }
        };
        let unknown = if failed.is_some() { EventType::Info } else { EventType::Ok };
        let event = |kind| HistoryEvent {
            process,
            kind,
            name,
            key: None,
            value: Value::Nil,
            error: failed,
            line,
        };
        if kind != Ok(EventType::Invoke)
            && let Some(called) = self.take(RecordFieldRole::Called)
        {
            let returned = self.take(RecordFieldRole::Returned);
            return self.operation(event(kind.unwrap_or(unknown)), &called, returned);
        }
        let kind = kind.map_err(|wrong| format!("{wrong}: use invoke, ok, fail or info"))?;
        self.event(event(kind))
    }

    fn event(&mut self, mut event: HistoryEvent) -> Result<ParsedHistoryRecord, String> {
        let index = self.take(RecordFieldRole::Index).and_then(|index| index.as_int());
        let has = |role: RecordFieldRole| self.known[role as usize].is_some();
        let has_result = has(RecordFieldRole::Value) || has(RecordFieldRole::Output);
        let mut time = self.take(RecordFieldRole::Time).or(self.take(RecordFieldRole::Called));
        if let Some((rank, returned)) = self.known[RecordFieldRole::Returned as usize].take() {
            if rank < RESULT_ALIAS_COUNT && !has_result {
                self.put(RecordFieldRole::Output, rank, returned);
            } else {
                time = time.or(Some(returned));
            }
        }
        let time = time.as_ref().and_then(parse_timestamp);
        event.key = self.take(RecordFieldRole::Key);
        let (old, new) = (self.take(RecordFieldRole::Old), self.take(RecordFieldRole::New));
        let (input, output) =
            (self.take(RecordFieldRole::Input), self.take(RecordFieldRole::Output));
        let value = self.take(RecordFieldRole::Value);
        let success = self.take(RecordFieldRole::Success);
        let given = cas_pair(old, new, value);
        match event.kind {
            EventType::Invoke => event.value = input.or(given).unwrap_or(Value::Nil),
            _ => fill_completion(&mut event, given.or(input), output, success)?,
        }
        if self.take(RecordFieldRole::Final) == Some(Value::Bool(true))
            && is_one_of(&event, &["read", "poll"])
        {
            event.name = event.name.map(|name| format!("final-{name}").into());
        }
        Ok(ParsedHistoryRecord::Event { event, index, time })
    }

    fn operation(
        &mut self,
        mut completion: HistoryEvent,
        called: &Value,
        returned: Option<Value>,
    ) -> Result<ParsedHistoryRecord, String> {
        let time = |value: &Value| {
            parse_timestamp(value).ok_or_else(|| format!("{value} is not a valid timestamp"))
        };
        let called = time(called)?;
        let returned = returned.filter(|value| !is_empty_value(value));
        // An operation that never returned may have a sentinel time of zero or less.
        let returned = returned.as_ref().map(time).transpose()?.filter(|at| *at > 0 || called <= 0);
        if returned.is_some_and(|returned| returned < called) {
            return Err("the operation returned before it was called".into());
        }
        if completion.kind == EventType::Invoke
            || returned.is_none() && completion.kind == EventType::Ok
        {
            completion.kind = EventType::Info;
        }
        completion.key = self.take(RecordFieldRole::Key);
        let (old, new) = (self.take(RecordFieldRole::Old), self.take(RecordFieldRole::New));
        let (input, output) =
            (self.take(RecordFieldRole::Input), self.take(RecordFieldRole::Output));
        let value = self.take(RecordFieldRole::Value);
        let success = self.take(RecordFieldRole::Success);
        let given = cas_pair(old, new, value);
        let reads = is_one_of(&completion, &READ_OPERATIONS);
        let mut invocation =
            HistoryEvent { kind: EventType::Invoke, error: None, ..completion.clone() };
        invocation.value = match (input.clone(), &given) {
            (Some(input), _) => input,
            (None, Some(given)) if !reads => given.clone(),
            _ => Value::Nil,
        };
        fill_completion(&mut completion, given.or(input), output, success)?;
        Ok(ParsedHistoryRecord::Operation { invocation, called, completion, returned })
    }
}

/// Sets the value of a completion, and adjusts its event type to the recorded output and success
/// flag.
fn fill_completion(
    event: &mut HistoryEvent,
    given: Option<Value>,
    output: Option<Value>,
    success: Option<Value>,
) -> Result<(), String> {
    let outcome = output.as_ref().and_then(event_type_of);
    let output = match outcome {
        Some(outcome @ (EventType::Fail | EventType::Info)) if event.kind != EventType::Fail => {
            event.kind = outcome;
            None
        }
        _ => output,
    };
    let is_cas = is_one_of(event, &COMPARE_AND_SETS);
    if event.kind == EventType::Ok
        && is_false(success.as_ref())
        && output != Some(Value::Bool(false))
    {
        event.kind = if is_cas { EventType::Fail } else { EventType::Info };
    }
    let tests = is_one_of(event, &BOOLEAN_SET_OPERATIONS);
    let acknowledges = |output: &Value| match output {
        Value::Bool(answer) => *answer && !tests,
        Value::Nil => true,
        Value::Map(pairs) => pairs.is_empty(),
        Value::Text(word) => word.eq_ignore_ascii_case("ok"),
        _ => is_cas,
    };
    let reads = is_one_of(event, &READ_OPERATIONS);
    let value = match (output, given) {
        (Some(output), Some(given)) if !reads && acknowledges(&output) => Some(given),
        (output, given) => output.or(given),
    };
    if reads && value.is_none() && event.kind == EventType::Ok {
        return Err(missing_result_message(event));
    }
    event.value = value.unwrap_or(Value::Nil);
    Ok(())
}

/// Returns the error message for a completed read without a value.
pub(super) fn missing_result_message(event: &HistoryEvent) -> String {
    let name = event.name.as_deref().unwrap_or_default();
    format!("the completion of this {name} has no value: write nil or null for an empty result")
}

fn is_one_of(event: &HistoryEvent, names: &[&str]) -> bool {
    event.name.as_deref().is_some_and(|name| names.contains(&name))
}

fn is_false(success: Option<&Value>) -> bool {
    success == Some(&Value::Bool(false))
}

fn is_empty_value(value: &Value) -> bool {
    match value {
        Value::Nil | Value::Bool(false) => true,
        Value::Text(text) => {
            ["", "ok", "none", "nil", "success"].iter().any(|word| text.eq_ignore_ascii_case(word))
        }
        _ => false,
    }
}

/// Returns whether a map is a nested operation or result, that is, has a field for a name, key,
/// value or expected value.
fn has_parts(inner: &[(Value, Value)]) -> bool {
    inner.iter().any(|(name, _)| {
        let role = name.as_name().and_then(role_of).map(|(role, _)| role);
        matches!(
            role,
            Some(
                RecordFieldRole::TypeOrName
                    | RecordFieldRole::Key
                    | RecordFieldRole::Value
                    | RecordFieldRole::Old
            )
        )
    })
}

/// Returns whether a map holds only a key and the operands for that key.
fn is_keyed(inner: &[(Value, Value)]) -> bool {
    let role = |(name, _): &(Value, Value)| name.as_name().and_then(role_of).map(|(role, _)| role);
    let is_part = |role| {
        matches!(
            role,
            Some(
                RecordFieldRole::Key
                    | RecordFieldRole::Value
                    | RecordFieldRole::Old
                    | RecordFieldRole::New
            )
        )
    };
    inner.iter().any(|cas_pair| role(cas_pair) == Some(RecordFieldRole::Key))
        && inner.iter().all(|cas_pair| is_part(role(cas_pair)))
}

/// Combines the separate expected and new values of a compare-and-set into one list. Otherwise
/// returns `value`.
fn cas_pair(old: Option<Value>, new: Option<Value>, value: Option<Value>) -> Option<Value> {
    match (old, new, value) {
        (Some(old), Some(new), _) | (Some(old), None, Some(new)) => {
            Some(Value::List(vec![old, new]))
        }
        (_, _, value) => value,
    }
}
