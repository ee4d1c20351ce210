//! The fields of a record, under the names that testers give them.

use crate::event::{Event, Kind, named};
use crate::object::Object;
use crate::read::names::{
    ANSWERS, COMPARE_AND_SETS, FIRST_NAME, READS, ROLES, Role, TESTS, is_nemesis, kind_of,
    operation_named, role_of,
};
use crate::read::time::{Moment, moment};
use crate::value::Value;

/// One or two events, and what says when they happened.
#[derive(Debug)]
pub(super) enum Said {
    /// An invocation or an answer.
    Event { event: Event, index: Option<i64>, time: Option<Moment> },
    /// An invocation and its answer; the time of an answer that never came is missing.
    Operation { asked: Event, called: Moment, answered: Event, returned: Option<Moment> },
    /// Nothing about a client.
    Other,
}

/// The fields of one record. It is used for one after the other, and keeps its memory.
#[derive(Default)]
pub(super) struct Fields {
    known: [Option<(usize, Value)>; ROLES],
    words: Vec<(usize, Value)>,
}

impl Fields {
    /// Adds a field. Those that mean nothing here are left out.
    pub(super) fn add(&mut self, name: &str, value: Value) -> Result<(), String> {
        let Some((role, rank)) = role_of(name) else { return Ok(()) };
        let twice = || Err(format!("the event has its field {name} twice"));
        match (role, value) {
            (Role::Word | Role::Input, Value::Map(inner)) if has_parts(&inner) => self.open(inner),
            (Role::Value, Value::Map(inner)) if is_keyed(&inner) => self.open(inner),
            (Role::Output, Value::Map(inner)) if has_parts(&inner) => self.open_answer(inner),
            (Role::Word, value) => {
                if self.words.iter().any(|(other, _)| *other == rank) {
                    return twice();
                }
                self.words.push((rank, value));
                Ok(())
            }
            // What is given as a list of arguments may be one.
            (Role::Input, Value::List(mut parts)) if name.ends_with('s') && parts.len() < 2 => {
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

    /// Keeps a value, unless a field with a better name has the same role.
    fn put(&mut self, role: Role, rank: usize, value: Value) {
        let place = &mut self.known[role as usize];
        if place.as_ref().is_none_or(|(other, _)| *other > rank) {
            *place = Some((rank, value));
        }
    }

    /// Takes the fields of an operation that stands in a field of its own.
    fn open(&mut self, inner: Vec<(Value, Value)>) -> Result<(), String> {
        for (name, value) in inner {
            match name.as_name().and_then(role_of) {
                // In here a type is that of the operation.
                Some((Role::Word, _)) => self.words.push((usize::MAX, value)),
                Some((Role::Value, rank)) => self.put(Role::Input, rank, value),
                Some((role @ (Role::Key | Role::Old | Role::New), rank)) => {
                    self.put(role, rank, value);
                }
                Some((Role::Input, _)) if !matches!(value, Value::Map(_)) => {
                    self.add(name.as_name().unwrap_or_default(), value)?;
                }
                _ => {}
            }
        }
        Ok(())
    }

    /// Takes the value and the error of an answer that has a field for each.
    fn open_answer(&mut self, inner: Vec<(Value, Value)>) -> Result<(), String> {
        for (name, value) in inner {
            match name.as_name().and_then(role_of) {
                Some((Role::Value, rank)) => self.put(Role::Output, rank, value),
                Some((role @ (Role::Error | Role::Success), rank)) => self.put(role, rank, value),
                _ => {}
            }
        }
        Ok(())
    }

    fn take(&mut self, role: Role) -> Option<Value> {
        self.known[role as usize].take().map(|(_, value)| value)
    }

    /// Forgets everything.
    pub(super) fn clear(&mut self) {
        self.known.fill_with(|| None);
        self.words.clear();
    }

    /// Says whether there is a field that only events have.
    pub(super) fn is_event(&self) -> bool {
        let has = |role: Role| self.known[role as usize].is_some();
        has(Role::Process) || has(Role::Called) && has(Role::Returned) || self.has_type()
    }

    /// True if it has a value, and a type as Jepsen writes it. Then it can do without a process.
    fn has_type(&self) -> bool {
        let is_type = |(rank, word): &(usize, Value)| {
            *rank == 0 && matches!(word.as_name(), Some("invoke" | "ok" | "fail" | "info"))
        };
        self.known[Role::Value as usize].is_some() && self.words.iter().any(is_type)
    }

    /// The type of the event and the name of the operation. If there is none, the word that stands
    /// where a type should be is given back as an error.
    fn words(&mut self, failed: bool) -> (Result<Kind, String>, Option<Value>) {
        self.words.sort_unstable_by_key(|(rank, _)| *rank);
        let types = |(rank, value): &(usize, Value)| {
            kind_of(value).is_some() && (*rank < FIRST_NAME || self.words.len() > 1)
        };
        let kind = if let Some(at) = self.words.iter().position(types) {
            let (_, word) = self.words.remove(at);
            let sure = word.as_name().is_some_and(|word| word.to_ascii_lowercase().ends_with("ok"));
            match kind_of(&word) {
                // That something came back is no success if an error stands beside it.
                Some(Kind::Ok) if failed && !sure => Ok(Kind::Info),
                Some(kind) => Ok(kind),
                None => Err(word.to_string()),
            }
        } else {
            let wrong = self.words.first().filter(|(rank, _)| *rank < FIRST_NAME);
            Err(wrong.map_or("the event has no type".into(), |(_, word)| {
                format!("{word} is no type of event")
            }))
        };
        // A phase or a status may be a number that says nothing here.
        self.words.retain(|(rank, word)| *rank >= FIRST_NAME || word.as_name().is_some());
        (kind, self.words.pop().map(|(_, value)| value))
    }

    /// Puts the fields together.
    pub(super) fn said(&mut self, line: u32) -> Result<Said, String> {
        let process = self.take(Role::Process).filter(|process| *process != Value::Nil);
        let Some(process) = process.or_else(|| self.has_type().then_some(Value::Nil)) else {
            let what = "this is no event, since it has no process: its field is process or client";
            return Err(what.into());
        };
        let failed = self.take(Role::Error).filter(|error| !is_nothing(error));
        let (kind, name) = self.words(failed.is_some());
        // A client may have a name that begins so. It invokes what an object offers.
        if let Some(process) = process.as_name().filter(|process| is_nemesis(process)) {
            let offered = |name: &str| Object::ALL.iter().any(|one| one.canonical(name).is_some());
            let is_client = name.as_ref().and_then(Value::as_name).is_some_and(offered);
            if process.trim_start_matches(':') == "nemesis" || !is_client {
                return Ok(Said::Other);
            }
        }
        let name = match name {
            None | Some(Value::Nil) => None,
            Some(Value::Text(name)) => Some(named(&operation_named(&name))),
            Some(Value::Keyword(name)) => Some(name),
            Some(Value::Word(name)) => Some(named(&name)),
            Some(Value::Int(number @ 0..)) => Some(number.to_string().into()),
            Some(other) => {
                return Err(format!(
                    "an operation is named by a word, as read, and not by {other}"
                ));
            }
        };
        let unknown = if failed.is_some() { Kind::Info } else { Kind::Ok };
        let event =
            |kind| Event { process, kind, name, key: None, value: Value::Nil, error: failed, line };
        if kind != Ok(Kind::Invoke)
            && let Some(called) = self.take(Role::Called)
        {
            let returned = self.take(Role::Returned);
            return self.operation(event(kind.unwrap_or(unknown)), &called, returned);
        }
        let kind = kind.map_err(|wrong| format!("{wrong}: there are invoke, ok, fail and info"))?;
        self.event(event(kind))
    }

    fn event(&mut self, mut event: Event) -> Result<Said, String> {
        let index = self.take(Role::Index).and_then(|index| index.as_int());
        let has = |role: Role| self.known[role as usize].is_some();
        let is_answered = has(Role::Value) || has(Role::Output);
        let mut time = self.take(Role::Time).or(self.take(Role::Called));
        if let Some((rank, returned)) = self.known[Role::Returned as usize].take() {
            if rank < ANSWERS && !is_answered {
                self.put(Role::Output, rank, returned);
            } else {
                time = time.or(Some(returned));
            }
        }
        let time = time.as_ref().and_then(moment);
        event.key = self.take(Role::Key);
        let (old, new) = (self.take(Role::Old), self.take(Role::New));
        let (input, output) = (self.take(Role::Input), self.take(Role::Output));
        let value = self.take(Role::Value);
        let success = self.take(Role::Success);
        let given = pair(old, new, value);
        match event.kind {
            Kind::Invoke => event.value = input.or(given).unwrap_or(Value::Nil),
            _ => answer(&mut event, given.or(input), output, success)?,
        }
        if self.take(Role::Final) == Some(Value::Bool(true)) && is_one_of(&event, &["read", "poll"])
        {
            event.name = event.name.map(|name| format!("final-{name}").into());
        }
        Ok(Said::Event { event, index, time })
    }

    fn operation(
        &mut self,
        mut answered: Event,
        called: &Value,
        returned: Option<Value>,
    ) -> Result<Said, String> {
        let time = |value: &Value| {
            moment(value).ok_or_else(|| format!("{value} is no time of an operation"))
        };
        let called = time(called)?;
        let returned = returned.filter(|value| !is_nothing(value));
        // What never returned may have a time that no clock shows.
        let returned = returned.as_ref().map(time).transpose()?.filter(|at| *at > 0 || called <= 0);
        if returned.is_some_and(|returned| returned < called) {
            return Err("the operation returned before it was called".into());
        }
        if answered.kind == Kind::Invoke || returned.is_none() && answered.kind == Kind::Ok {
            answered.kind = Kind::Info;
        }
        answered.key = self.take(Role::Key);
        let (old, new) = (self.take(Role::Old), self.take(Role::New));
        let (input, output) = (self.take(Role::Input), self.take(Role::Output));
        let value = self.take(Role::Value);
        let success = self.take(Role::Success);
        let given = pair(old, new, value);
        let reads = is_one_of(&answered, &READS);
        let mut asked = Event { kind: Kind::Invoke, error: None, ..answered.clone() };
        asked.value = match (input.clone(), &given) {
            (Some(input), _) => input,
            (None, Some(given)) if !reads => given.clone(),
            _ => Value::Nil,
        };
        answer(&mut answered, given.or(input), output, success)?;
        Ok(Said::Operation { asked, called, answered, returned })
    }
}

/// Gives an answer its value, and the type that fits what stands beside it.
fn answer(
    event: &mut Event,
    given: Option<Value>,
    output: Option<Value>,
    success: Option<Value>,
) -> Result<(), String> {
    let outcome = output.as_ref().and_then(kind_of);
    let output = match outcome {
        Some(outcome @ (Kind::Fail | Kind::Info)) if event.kind != Kind::Fail => {
            event.kind = outcome;
            None
        }
        _ => output,
    };
    let swaps = is_one_of(event, &COMPARE_AND_SETS);
    if event.kind == Kind::Ok && says_no(success.as_ref()) && output != Some(Value::Bool(false)) {
        event.kind = if swaps { Kind::Fail } else { Kind::Info };
    }
    let tests = is_one_of(event, &TESTS);
    let acknowledges = |output: &Value| match output {
        Value::Bool(answer) => *answer && !tests,
        Value::Nil => true,
        Value::Map(pairs) => pairs.is_empty(),
        Value::Text(word) => word.eq_ignore_ascii_case("ok"),
        _ => swaps,
    };
    let reads = is_one_of(event, &READS);
    let value = match (output, given) {
        (Some(output), Some(given)) if !reads && acknowledges(&output) => Some(given),
        (output, given) => output.or(given),
    };
    if reads && value.is_none() && event.kind == Kind::Ok {
        return Err(no_answer(event));
    }
    event.value = value.unwrap_or(Value::Nil);
    Ok(())
}

/// Says that a read was answered and nothing tells with what.
pub(super) fn no_answer(event: &Event) -> String {
    let name = event.name.as_deref().unwrap_or_default();
    format!("the answer to this {name} has no value: it is nil or null if there was nothing")
}

fn is_one_of(event: &Event, names: &[&str]) -> bool {
    event.name.as_deref().is_some_and(|name| names.contains(&name))
}

fn says_no(success: Option<&Value>) -> bool {
    success == Some(&Value::Bool(false))
}

fn is_nothing(value: &Value) -> bool {
    match value {
        Value::Nil | Value::Bool(false) => true,
        Value::Text(text) => {
            ["", "ok", "none", "nil", "success"].iter().any(|word| text.eq_ignore_ascii_case(word))
        }
        _ => false,
    }
}

/// Says whether a map is an operation, or an answer, with a field for each part.
fn has_parts(inner: &[(Value, Value)]) -> bool {
    inner.iter().any(|(name, _)| {
        let role = name.as_name().and_then(role_of).map(|(role, _)| role);
        matches!(role, Some(Role::Word | Role::Key | Role::Value | Role::Old))
    })
}

/// Says whether a value is a key and what belongs to it.
fn is_keyed(inner: &[(Value, Value)]) -> bool {
    let role = |(name, _): &(Value, Value)| name.as_name().and_then(role_of).map(|(role, _)| role);
    let is_part = |role| matches!(role, Some(Role::Key | Role::Value | Role::Old | Role::New));
    inner.iter().any(|pair| role(pair) == Some(Role::Key))
        && inner.iter().all(|pair| is_part(role(pair)))
}

/// What a compare-and-set is given in two fields, as one list.
fn pair(old: Option<Value>, new: Option<Value>, value: Option<Value>) -> Option<Value> {
    match (old, new, value) {
        (Some(old), Some(new), _) | (Some(old), None, Some(new)) => {
            Some(Value::List(vec![old, new]))
        }
        (_, _, value) => value,
    }
}
