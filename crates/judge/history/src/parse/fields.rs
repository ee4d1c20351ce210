//! Gives the fields of an event, of a record, or of one of porcupine's operations their meaning.

use std::collections::BTreeMap;

use super::clock::Clock;
use super::intervals::{self, Interval};
use super::timestamps::{Time, TimeKind, time};
use super::unread_fields::{self, UnreadFields, is_annotation, may_be_identifier, may_be_server};
use super::{Fields, HistoryFormat, ReadOptions, Sink, Source};
use crate::abbreviate::{abbreviate, format_value};
use crate::conditional_put::{CONDITIONAL_PUT, PutError};
use crate::event::{EventType, HistoryError, HistoryEvent, OperationName, ReadError, intern_name};
use crate::limits::Limits;
use crate::transactions::{has_steps, steps_in};
use crate::value::Value;

/// A field that has a meaning.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Field {
    Process,
    Operation,
    Key,
    Value,
    Expected,
    Result,
    Error,
    Final,
    // Only an event has these.
    Type,
    Time,
    Index,
    // Only a record has these.
    Start,
    End,
    Status,
    Version,
    VersionRead,
}

impl Field {
    /// Returns the field that has this name in an event, in a record, or in porcupine.
    pub(super) fn named(name: &str) -> Option<Self> {
        Some(match name {
            "process" | "client" | "ClientId" => Self::Process,
            "f" | "op" | "Input.Op" => Self::Operation,
            "key" | "Input.Key" => Self::Key,
            "value" | "Input.Value" => Self::Value,
            "expected" => Self::Expected,
            "result" | "Output.Value" => Self::Result,
            "error" => Self::Error,
            "final?" => Self::Final,
            "type" => Self::Type,
            "time" => Self::Time,
            "index" => Self::Index,
            "start" | "Call" => Self::Start,
            "end" | "Return" => Self::End,
            "status" | "Output.Err" => Self::Status,
            "Input.Version" => Self::Version,
            "Output.Version" => Self::VersionRead,
            _ => return None,
        })
    }
}

/// The most distinct errors that are counted, and the most characters of each.
const MAX_ERRORS: usize = 1_000;
const MAX_ERROR_CHARS: usize = 200;

/// Returns true for an operation that only has a result.
pub(crate) fn has_no_argument(name: &str) -> bool {
    matches!(name, "read" | "final-read" | "get" | "dequeue" | "pop" | "drain" | "generate")
}

/// Returns true for an operation whose completion repeats its argument.
pub(crate) fn is_plain_write(name: &str) -> bool {
    matches!(name, "write" | "put" | "append" | "enqueue" | "push" | "broadcast" | "transfer")
}

/// Returns true for an operation that has both an argument and a result.
fn has_both(name: &str) -> bool {
    matches!(
        name,
        "cas" | "add" | "remove" | "contains" | "txn" | "echo" | "send" | "poll" | "final-poll"
    ) || matches!(name, "assign" | "subscribe" | "commit-offsets" | "list-committed-offsets")
}

fn missing(what: &str, field: &str) -> String {
    format!("{what} has no field {field}: add it, or name yours with --map NAME={field}")
}

/// Turns the maps of a file into events.
pub(super) struct Interpreter<'a> {
    pub(super) source: Source,
    options: &'a ReadOptions,
    sink: Sink<'a>,
    /// The present line, its fields with a meaning, and its other fields.
    line: u32,
    known: [Option<Value>; Field::VersionRead as usize + 1],
    unknown: Vec<(String, Value)>,
    /// The fields of the present line that are its key together, by name.
    key_parts: BTreeMap<String, Value>,
    is_skipped: bool,
    is_porcupine: bool,
    time_kind: Option<TimeKind>,
    /// For each field that all lines have or none: whether the first has it, and that line.
    presence: [Option<(bool, u32)>; Field::VersionRead as usize + 1],
    unread_fields: UnreadFields,
    /// The number of events so far, and their fields `time` and `index`.
    events: usize,
    clocks: [Clock; 2],
    /// The first line that lacks the field `result`, and would need it if any line had it.
    without_result: Option<u32>,
    records: Vec<Interval>,
    record_bytes: usize,
}

impl<'a> Interpreter<'a> {
    pub(super) fn new(options: &'a ReadOptions, source: Source, sink: Sink<'a>) -> Self {
        let (line, known, unknown, is_porcupine, presence) = Default::default();
        let (unread_fields, clocks, without_result, records, record_bytes) = Default::default();
        Self {
            source,
            options,
            sink,
            line,
            known,
            unknown,
            key_parts: BTreeMap::new(),
            is_skipped: false,
            is_porcupine,
            time_kind: None,
            presence,
            unread_fields,
            events: 0,
            clocks,
            without_result,
            records,
            record_bytes,
        }
    }

    pub(super) fn limits(&self) -> Limits {
        self.options.limits
    }

    /// Returns true if it has not been given any map.
    pub(super) fn is_empty(&self) -> bool {
        self.line == 0
    }

    /// Takes the fields of one map.
    pub(super) fn add(&mut self, fields: &mut Fields<'_>, line: u32) -> Result<(), ReadError> {
        let invalid = |message| HistoryError::new(line, message);
        self.line = line;
        self.known.fill_with(|| None);
        self.unknown.clear();
        fields.drain(..).try_for_each(|(name, value)| self.set(&name, value)).map_err(invalid)?;
        let mut parts = Vec::from_iter(std::mem::take(&mut self.key_parts).into_values());
        if !parts.is_empty() {
            parts.extend(self.take(Field::Key));
            self.known[Field::Key as usize] =
                if parts.len() == 1 { parts.pop() } else { Some(Value::List(parts)) };
        }
        if std::mem::take(&mut self.is_skipped)
            || self.known[Field::Process as usize].as_ref().and_then(Value::as_name)
                == Some("nemesis")
        {
            return Ok(());
        }
        self.check_uniform(Field::Start, "start").map_err(invalid)?;
        if self.has(Field::Start) {
            let record = self.record().map_err(invalid)?;
            self.record_bytes += 2 * size_of::<Interval>()
                + record.argument.bytes()
                + record.completion.value.bytes();
            self.records.push(record);
        } else {
            let event = self.event().map_err(invalid)?;
            self.add_times(&event)?;
            (self.sink)(event)?;
        }
        let bytes = self.record_bytes + self.clocks.iter().map(Clock::bytes).sum::<usize>();
        if bytes > self.options.limits.bytes { Err(ReadError::TooLarge) } else { Ok(()) }
    }

    fn add_times(&mut self, event: &HistoryEvent) -> Result<(), HistoryError> {
        for (clock, field, name) in [(0, Field::Time, "time"), (1, Field::Index, "index")] {
            let value = self.take(field).filter(|value| *value != Value::Nil);
            let time = value.map(|value| self.time(&value, name)).transpose();
            let time = time.map_err(|message| HistoryError::new(self.line, message))?;
            self.clocks[clock].add(name, time, event, self.events)?;
        }
        self.events += 1;
        Ok(())
    }

    /// Names a last line that a killed test has left unfinished. Returns false unless events come
    /// before it. A record that is missing could explain any other.
    pub(super) fn leave_out_last(&mut self, line: u32) -> bool {
        self.source.unread.insert(format!("line {line} (cut off)"));
        self.line > 0 && self.records.is_empty()
    }

    pub(super) fn finish(mut self) -> Result<Source, ReadError> {
        if self.is_empty() {
            let message = "there are no events: write lines such as 0 :invoke :read nil, or maps \
                in EDN or JSON (docs/reference/history-formats.md)";
            return Err(HistoryError::new(1, message).into());
        } else if let Some(line) = self.without_result.filter(|_| self.source.has_results) {
            return Err(
                HistoryError::new(line, missing("unlike others, this line", "result")).into()
            );
        }
        self.unread_fields.finish()?;
        self.source.other_orders = self.clocks.into_iter().filter_map(Clock::finish).collect();
        self.source.lacks_sessions =
            matches!(self.presence[Field::Process as usize], Some((false, _)));
        intervals::emit(self.records, self.is_porcupine, &mut self.source, self.sink)?;
        Ok(self.source)
    }

    fn set(&mut self, name: &str, mut value: Value) -> Result<(), String> {
        let (map, is_part) = (&self.options.map, matches!(name, "Input" | "Output"));
        self.is_porcupine |= is_part;
        let field = match (map.names.get(name), &value) {
            (Some(Some(field)), _) => Some(*field),
            (Some(None), _) => {
                self.source.unread.insert(name.into());
                return Ok(());
            }
            (None, Value::Map(pairs)) if is_part || name == "Metadata" || map.looks_into(name) => {
                return pairs.iter().try_for_each(|(inner, value)| {
                    self.set(&format!("{name}.{}", inner.as_name().unwrap_or("?")), value.clone())
                });
            }
            (None, _) => Field::named(name),
        };
        let Some(field) = field else {
            self.unknown.extend((!is_part || value != Value::Nil).then(|| (name.into(), value)));
            return Ok(());
        };
        if field == Field::Operation && map.word(field, &value) == Some(&Value::Nil) {
            self.source.unread.insert(format!("operations {value}"));
            self.is_skipped = true;
        } else if field != Field::Result {
            map.replace(field, &mut value);
        }
        let previous = if field == Field::Key && Field::named(name) != Some(field) {
            self.key_parts.insert(name.into(), value)
        } else {
            self.known[field as usize].replace(value)
        };
        match previous {
            None => Ok(()),
            Some(_) => Err(format!("{name} gives a field again: leave one out with --map NAME=")),
        }
    }

    fn has(&self, field: Field) -> bool {
        self.known[field as usize]
            .as_ref()
            .is_some_and(|it| field == Field::Value || *it != Value::Nil)
    }

    fn take(&mut self, field: Field) -> Option<Value> {
        self.known[field as usize].take()
    }

    /// Refuses a field that some lines have, and others lack.
    fn check_uniform(&mut self, field: Field, name: &str) -> Result<(), String> {
        let has = self.has(field);
        match *self.presence[field as usize].get_or_insert((has, self.line)) {
            (true, line) if !has => Err(missing(&format!("unlike line {line}, this one"), name)),
            (false, line) if has => Err(missing(&format!("unlike this one, line {line}"), name)),
            _ => Ok(()),
        }
    }

    fn time(&mut self, value: &Value, name: &str) -> Result<Time, String> {
        let (time, kind) = time(value, name)?;
        let first = if name == "index" { kind } else { *self.time_kind.get_or_insert(kind) };
        if first == kind {
            Ok(time)
        } else if first.min(kind) == TimeKind::Number {
            Err("dates and numbers are mixed: take one kind".into())
        } else {
            Err("only some dates have a time zone: give all an offset, such as +00:00".into())
        }
    }

    /// Refuses the fields of the other form.
    fn check_absent(&self, form: &str, fields: &[(Field, &str)]) -> Result<(), String> {
        fields.iter().find(|it| self.has(it.0)).map_or(Ok(()), |(_, name)| {
            Err(format!(
                "{form} has no field {name}: say what it is with --map {name}=FIELD, or \
                leave it out with --map {name}="
            ))
        })
    }

    /// Names the unknown fields, and refuses those that could be a missing one, the key or the
    /// outcome. `kind` is the type of an event. In a record, nearly any field could.
    fn check_unknown(&mut self, kind: Option<EventType>) -> Result<(), String> {
        while let Some((name, value)) = self.unknown.pop() {
            let process = self.known[Field::Process as usize].as_ref().unwrap_or(&Value::Nil);
            let may_be_missing_field = kind.is_none()
                || !self.has(Field::Process)
                || !self.has(Field::Value) && !self.has(Field::Result)
                || kind == Some(EventType::Invoke) && matches!(value, Value::Bool(_));
            let is_named = may_be_identifier(&name, &value) || may_be_server(&name, &value);
            match kind {
                _ if is_annotation(&name, &value) => {}
                Some(EventType::Fail | EventType::Info) => {}
                _ if may_be_missing_field && !is_named => {
                    return Err(unread_fields::refusal(&name));
                }
                Some(EventType::Ok) => {
                    self.unread_fields.add_ok((&name, value), process, self.line)?
                }
                Some(EventType::Invoke) | None => {
                    let keys = self.keys();
                    self.unread_fields.add_invocation((&name, value), process, &keys, self.line)
                }
            }
            self.source.unread.insert(name);
        }
        Ok(())
    }

    /// Returns the key of the present line, or one for each step of its transaction.
    fn keys(&self) -> Vec<Value> {
        let key = self.known[Field::Key as usize].clone().unwrap_or(Value::Nil);
        let value = self.known[Field::Value as usize].as_ref();
        let Some((outer, steps)) = value.filter(|value| has_steps(value)).and_then(steps_in) else {
            return vec![key];
        };
        let inner = steps.iter().filter_map(|step| step.as_list()?.get(1));
        inner
            .map(|inner| Value::List([&key, inner].into_iter().chain(outer).cloned().collect()))
            .collect()
    }

    /// Takes the error of the present line, and counts it. An empty one is none.
    fn take_error(&mut self, name: &str) -> bool {
        let text = match self.take(Field::Error) {
            None | Some(Value::Nil) => return false,
            Some(Value::Text(text)) if text.is_empty() => return false,
            Some(Value::Text(text)) => text.replace(char::is_control, " "),
            Some(other) => other.to_string(),
        };
        let error = (!has_no_argument(name), abbreviate(&text, MAX_ERROR_CHARS).into_owned());
        if self.source.errors.len() < MAX_ERRORS || self.source.errors.contains_key(&error) {
            *self.source.errors.entry(error).or_default() += 1;
        }
        true
    }

    /// Takes the fields that events and records share. The result has no value yet.
    fn common(&mut self, kind: EventType) -> Result<HistoryEvent, String> {
        self.check_uniform(Field::Process, "process")?;
        self.check_uniform(Field::Operation, "f")?;
        let mut name: OperationName = match self.take(Field::Operation).unwrap_or(Value::Nil) {
            Value::Nil => "txn".into(),
            Value::Keyword(name) => name,
            Value::Text(name) => intern_name(&name),
            other => {
                return Err(format!(
                    "the operation {0} is no word: name it with --map f:{0}=read, or name the \
                        numbers from 0 on with --operations get,put,append",
                    format_value(&other)
                ));
            }
        };
        match self.take(Field::Final) {
            Some(Value::Bool(true)) if name == "read" || name == "poll" => {
                name = format!("final-{name}").into()
            }
            None | Some(Value::Nil | Value::Bool(_)) => {}
            Some(other) => return Err(format!("final? is true or false, not {other}")),
        }
        match (self.take(Field::Expected), &mut self.known[Field::Value as usize]) {
            (Some(old), Some(new)) if name == "cas" => *new = Value::List(vec![old, new.clone()]),
            (None | Some(Value::Nil), _) => {}
            _ => return Err(
                "only a cas with a value has the field expected: leave it out with --map expected="
                    .into(),
            ),
        }
        let process = self.take(Field::Process).unwrap_or(Value::Nil);
        let key = self.take(Field::Key).filter(|key| *key != Value::Nil);
        Ok(HistoryEvent { process, kind, name, key, value: Value::Nil, line: self.line })
    }

    /// Returns the argument of an operation.
    fn argument(&mut self, name: &str) -> Result<Value, String> {
        if matches!(name, "acquire" | "release") {
            self.check_uniform(Field::Value, "value")?;
        }
        let default = (!is_plain_write(name) && !has_both(name)).then_some(Value::Nil);
        self.take(Field::Value).or(default).ok_or_else(|| missing(&format!("this {name}"), "value"))
    }

    /// Returns the result of an operation that is `ok`. Without a field of its own it is the value.
    fn result(&mut self, name: &str) -> Result<Value, String> {
        let mut result = self.written_result(name)?;
        self.options.map.replace_result(name, &mut result);
        Ok(result)
    }

    fn written_result(&mut self, name: &str) -> Result<Value, String> {
        if let Some(result) = self.take(Field::Result) {
            return Ok(result);
        } else if is_plain_write(name) || name == "delete" {
            return Ok(self.take(Field::Value).unwrap_or(Value::Nil));
        }
        self.without_result.get_or_insert(self.line);
        if has_no_argument(name) && !self.has(Field::Value) {
            return Err(missing(&format!("this {name}"), "value"));
        }
        self.argument(name)
    }

    fn event(&mut self) -> Result<HistoryEvent, String> {
        let kind = self.take(Field::Type).ok_or(
            "an event has a field type, and a record has \
            start and end: add them, or name yours with --map NAME=type",
        )?;
        let kind = EventType::named(&kind)
            .ok_or_else(|| unknown_word(&kind, "type", "invoke, ok, fail or info"))?;
        self.check_absent(
            "an event",
            &[
                (Field::Status, "status"),
                (Field::End, "end"),
                (Field::Version, "Input.Version"),
                (Field::VersionRead, "Output.Version"),
            ],
        )?;
        self.check_unknown(Some(kind))?;
        if kind == EventType::Invoke {
            self.check_uniform(Field::Key, "key")?;
            self.check_absent("an invocation", &[(Field::Result, "result")])?;
        }
        self.source.has_results |= self.known[Field::Result as usize].is_some();
        let mut event = self.common(kind)?;
        event.value = match kind {
            EventType::Invoke => self.argument(&event.name)?,
            EventType::Ok if has_no_argument(&event.name) && self.has_two_results() => {
                return Err("value and result differ: leave out one of them".into());
            }
            EventType::Ok => self.result(&event.name)?,
            // Jepsen may write a keyword such as :timed-out here.
            EventType::Info => [self.take(Field::Result), self.take(Field::Value)]
                .into_iter()
                .flatten()
                .filter(|value| !matches!(value, Value::Nil | Value::Keyword(_)))
                .reduce(|result, value| if has_steps(&result) { result } else { value })
                .unwrap_or(Value::Nil),
            EventType::Fail => Value::Nil,
        };
        if self.take_error(&event.name) && kind == EventType::Ok {
            // Jepsen's reads and releases may be ok with an error such as :not-found. In a log, any
            // words after the value count as the error.
            let is_write = is_plain_write(&event.name)
                || matches!(&*event.name, "txn" | "cas" | "add" | "send");
            if is_write && self.source.format != HistoryFormat::JepsenLog {
                return Err(unread_fields::outcome_refusal("error"));
            }
            self.source.unread.insert("the error of an event that is ok".into());
        }
        Ok(event)
    }

    fn has_two_results(&self) -> bool {
        let (value, result) =
            (&self.known[Field::Value as usize], &self.known[Field::Result as usize]);
        result.is_some() && value != result && value.as_ref().is_some_and(|it| *it != Value::Nil)
    }

    fn record(&mut self) -> Result<Interval, String> {
        self.check_absent(
            "a record",
            &[(Field::Type, "type"), (Field::Time, "time"), (Field::Index, "index")],
        )?;
        self.check_unknown(None)?;
        for (field, name) in
            [(Field::Key, "key"), (Field::Status, "status"), (Field::Version, "Input.Version")]
        {
            self.check_uniform(field, name)?;
        }
        let start = self.take(Field::Start).unwrap_or(Value::Nil);
        let start = self.time(&start, "start")?;
        let end = self.take(Field::End).ok_or_else(|| missing("the record", "end"))?;
        let end = (end != Value::Nil).then(|| self.time(&end, "end")).transpose()?;
        if end.is_some_and(|end| end < start) {
            return Err("the operation ends before it starts: if it never ended, write null, or \
                add a rule such as --map end:0=null"
                .into());
        }
        let has_result = self.is_porcupine || self.known[Field::Result as usize].is_some();
        self.source.has_results |= has_result;
        let mut completion = self.common(EventType::Ok)?;
        let (name, value) = (completion.name.clone(), self.known[Field::Value as usize].clone());
        if name == "put"
            && let Some(end) = end
            && self.has(Field::Version)
            && let Some(error) =
                self.known[Field::Status as usize].as_ref().and_then(PutError::named)
        {
            let argument = self.conditional_put(&mut completion, error)?;
            return Ok(Interval { start, end, argument, completion });
        }

        completion.kind = self.status(&name, end.is_some())?;
        if completion.kind == EventType::Ok {
            if !has_result && matches!(&*name, "echo" | "send" | "poll" | "final-poll") {
                return Err(missing(&format!("this {name}"), "result"));
            }
            completion.value = self.result(&name)?;
        } else if completion.kind == EventType::Info {
            completion.value = self.take(Field::Result).filter(has_steps).unwrap_or(Value::Nil);
        }
        // Go has no absent fields, so porcupine's reads have an empty argument.
        let is_argument = !has_no_argument(&name) || has_result && !self.is_porcupine;
        self.known[Field::Value as usize] = value.filter(|_| is_argument);
        let end = end.unwrap_or(Time::MAX);
        let mut record = Interval { start, end, argument: self.argument(&name)?, completion };
        if self.has(Field::Version) || self.has(Field::VersionRead) {
            self.add_versions(&mut record)?;
        }
        Ok(record)
    }

    /// Returns how a record has ended. The words of porcupine are those of MIT's course 6.5840.
    fn status(&mut self, name: &str, has_ended: bool) -> Result<EventType, String> {
        let status = self.take(Field::Status).unwrap_or(Value::Nil);
        let kind = match status.as_name().filter(|_| self.is_porcupine) {
            _ if status == Value::Nil => {
                if has_ended {
                    EventType::Ok
                } else {
                    EventType::Info
                }
            }
            Some("OK" | "") => EventType::Ok,
            Some("ErrMaybe") => EventType::Info,
            Some("ErrNoKey") if name == "get" => {
                if self.known[Field::Result as usize]
                    .replace(Value::Nil)
                    .is_some_and(|it| it != Value::Nil && it.as_name() != Some(""))
                {
                    return Err("a get has a value and ErrNoKey: leave out one".into());
                }
                self.known[Field::VersionRead as usize]
                    .iter_mut()
                    .for_each(|it| *it = Value::Int(0));
                EventType::Ok
            }
            Some("ErrNoKey" | "ErrVersion") if name == "put" => {
                self.source.unread.insert("why a put was refused".into());
                EventType::Fail
            }
            _ => EventType::named(&status)
                .filter(|kind| *kind != EventType::Invoke)
                .ok_or_else(|| unknown_word(&status, "status", "ok, fail or info"))?,
        };
        let has_error = self.take_error(name);
        if kind == EventType::Ok && (has_error || !has_ended) {
            return Err(
                "a record with an error, or without an end, needs the status fail or info: \
                add it, or name yours with --map NAME=status"
                    .into(),
            );
        }
        Ok(kind)
    }

    /// Makes `error` the result of a put that expects a version. Returns the argument of the put.
    fn conditional_put(
        &mut self,
        completion: &mut HistoryEvent,
        error: PutError,
    ) -> Result<Value, String> {
        self.source.has_versions = true;
        self.take_error("put");
        let version = self.take(Field::Version).as_ref().and_then(Value::as_int);
        let version = version.ok_or("Input.Version and Output.Version must be integers")?;
        let argument = Value::List(vec![Value::Int(version), self.argument("put")?]);
        completion.name = CONDITIONAL_PUT.into();
        completion.value = Value::Text(error.as_str().into());
        Ok(argument)
    }

    /// Turns a put that expects a version, or a get, into an operation of a versioned register.
    fn add_versions(
        &mut self,
        Interval { argument, completion, .. }: &mut Interval,
    ) -> Result<(), String> {
        self.source.has_versions = true;
        let is_put = completion.name == "put";
        let version = self.take(if is_put { Field::Version } else { Field::VersionRead });
        if is_put && self.take(Field::VersionRead) > Some(Value::Int(0)) {
            self.source.unread.insert("Output.Version of a put".into());
        }
        let version = version.and_then(|it| it.as_int()?.checked_add(is_put.into()));
        let version =
            Value::Int(version.ok_or("Input.Version and Output.Version must be integers")?);
        completion.value = Value::List(vec![
            version,
            if is_put { argument.clone() } else { completion.value.clone() },
        ]);
        if is_put {
            argument.clone_from(&completion.value);
        } else if completion.kind != EventType::Ok {
            completion.value = Value::Nil;
        }
        Ok(())
    }
}

fn unknown_word(word: &Value, field: &str, known: &str) -> String {
    // A name that reads as another value needs its quotes.
    let is_bare = |name: &&str| Value::from_option(name).is_ok_and(|it| it.as_name() == Some(name));
    let word = word.as_name().filter(is_bare).map_or_else(|| format_value(word), String::from);
    let quote = if word.contains('"') { "'" } else { "" };
    format!(
        "the {field} {word} is unknown: write {known}, or say which it means, as in --map \
            {quote}{field}:{word}=info{quote}"
    )
}
