//! How the object of a history is recognised, and its operations get the form that it has for them.

use std::borrow::Cow;

use crate::brief::brief;
use crate::event::{BadHistory, Recording};
use crate::history::{History, Operation, Paired, pair};
use crate::keys;
use crate::object::{Object, plain};
use crate::value::Value;
use crate::workloads;

impl History {
    /// Puts every answer to its invocation. The object is recognised by the names and values of the
    /// operations if it is not given.
    ///
    /// # Errors
    ///
    /// If an answer has no invocation, if an operation does not fit the object, or if nothing says
    /// which object is meant.
    pub fn new(recording: Recording, object: Option<Object>) -> Result<Self, BadHistory> {
        Self::read(recording, object).map_err(|bad| {
            let what = brief(&bad.what, SENTENCE_MAX).into_owned();
            BadHistory { what, ..bad }
        })
    }

    fn read(recording: Recording, object: Option<Object>) -> Result<Self, BadHistory> {
        let Paired { operations, failed } = pair(recording.events)?;
        let mut history = Self { object: Object::Register, operations, failed };
        if matches!(object, None | Some(Object::Registers | Object::Lists)) {
            history.spell_steps();
        }
        history.object = match object {
            Some(object) => object,
            None => recognise(&history)?,
        };
        history.normalise()?;
        Ok(history)
    }
}

/// The longest sentence on a mistake, in characters.
const SENTENCE_MAX: usize = 200;

/// The number of names of operations that are looked at. No object has more.
const NAMES_MAX: usize = 64;

/// Finds the object that the operations speak of.
fn recognise(history: &History) -> Result<Object, BadHistory> {
    let operations = || history.operations.iter().chain(&history.failed);
    let mut names: Vec<&str> = Vec::new();
    for operation in operations() {
        if names.len() < NAMES_MAX && !names.contains(&&*operation.call.name) {
            names.push(&operation.call.name);
        }
    }
    let has_steps = |one: &Operation| keys::steps(&one.call.input).is_some();
    let is_empty = |one: &Operation| one.call.input.as_list().is_some_and(<[Value]>::is_empty);
    if operations().all(|one| has_steps(one) || is_empty(one)) && operations().any(has_steps) {
        let appends = operations().any(|one| {
            keys::steps(&one.call.input).is_some_and(|all| all.iter().any(keys::appends))
        });
        return Ok(if appends { Object::Lists } else { Object::Registers });
    }
    if let Some(workload) = workloads::recognise(history, &names) {
        return Ok(workload);
    }
    let keyed = keys::Keyed::recognise(history);
    let seen = Seen::new(history, keyed);
    let mut possible = Vec::new();
    for object in Object::ALL.into_iter().filter(|object| object.invariant().is_none()) {
        if !names.iter().all(|name| object.canonical(name).is_some()) {
            continue;
        }
        match seen.fits(object) {
            Some(true) => return Ok(object),
            Some(false) => {}
            None => possible.push(object),
        }
    }
    match possible[..] {
        [one] => Ok(one),
        // Whatever it is, nothing can be said of it.
        [first, ..] if history.operations.iter().all(|one| one.returned.is_none()) => Ok(first),
        [] => Err(unknown(history, &names)),
        _ => {
            let words: Vec<&str> = possible.iter().map(|one| one.word()).collect();
            let line = operations().next().map_or(1, |one| one.line);
            let what = format!(
                "these operations fit several objects ({}): name one with --model",
                words.join(", ")
            );
            Err(BadHistory { line, column: None, what })
        }
    }
}

fn unknown(history: &History, names: &[&str]) -> BadHistory {
    let has = |name: &str| Object::ALL.iter().any(|object| object.canonical(name).is_some());
    let strange = names.iter().find(|name| !has(name));
    let all = || history.operations.iter().chain(&history.failed);
    let named = |name: &str| all().find(|one| one.call.name == name).map_or(1, |one| one.line);
    let what = match strange {
        Some(name) if name.parse::<u32>().is_ok() => format!(
            "the operation is the number {name}: name the numbers from 0 on, as in \
             --operations get,put,append"
        ),
        Some(name) => format!(
            "no known object has an operation {name}; a model of your own can have it \
             (docs/testers.md)"
        ),
        None => format!("no known object has all of these operations: {}", names.join(", ")),
    };
    BadHistory { line: strange.or(names.last()).map_or(1, |name| named(name)), column: None, what }
}

/// The values that tell one object from another.
struct Seen {
    /// A read gave a list or a set, a string, an integer.
    lists: bool,
    texts: bool,
    numbers: bool,
    /// Some answer is true or false; some is a number that its request does not have.
    tests: bool,
    sums: bool,
    /// Something was written or appended.
    written: bool,
    /// All values are pairs of a version and a value.
    versions: bool,
    /// Whoever acquired something was given a number.
    tokens: bool,
    /// The operations have the names of a store.
    store: bool,
}

impl Seen {
    fn new(history: &History, keyed: keys::Keyed) -> Self {
        let all = || history.operations.iter().chain(&history.failed);
        let value = |value| keyed.value(value);
        let reads = || {
            let read = |one: &&Operation| Object::Counter.canonical(&one.call.name) == Some("read");
            history.operations.iter().filter(read).filter_map(|one| one.call.output.as_ref())
        };
        let any = |is: fn(&Value) -> bool| reads().any(|output| is(value(output)));
        let named = |names: &[&str]| all().any(|one| names.contains(&&*plain(&one.call.name)));
        let acquired = |one: &Operation| {
            one.call.input == Value::Nil
                && one.call.output.as_ref().is_some_and(|given| keys::token(given).is_some())
        };
        let has_sum = |one: &Operation| {
            one.call
                .output
                .as_ref()
                .is_some_and(|sum| sum.as_int().is_some() && *sum != one.call.input)
        };
        Self {
            lists: any(|value| matches!(value, Value::List(_) | Value::Set(_))),
            texts: any(|value| matches!(value, Value::Text(_))),
            numbers: any(|value| matches!(value, Value::Int(_))),
            tests: all().any(|one| matches!(one.call.output, Some(Value::Bool(_)))),
            sums: all().any(has_sum),
            written: !all().all(|one| Object::Counter.canonical(&one.call.name) == Some("read")),
            versions: keys::versioned(history, keyed),
            tokens: all().any(acquired),
            store: named(&["get", "put", "append", "delete", "del"]),
        }
    }

    /// True if the values speak for this object, false if they speak against it.
    fn fits(&self, object: Object) -> Option<bool> {
        if self.lists && !self.written {
            let whole = matches!(object, Object::Register | Object::Log | Object::Set);
            return if whole { None } else { Some(false) };
        }
        match object {
            Object::Versioned => Some(self.versions),
            Object::Register | Object::Cas if self.versions || self.store => Some(false),
            Object::Kv if self.lists && !self.texts => Some(false),
            Object::Log if self.texts && !self.lists => Some(false),
            Object::Set if self.tests && !self.numbers && !self.sums => Some(true),
            Object::Counter if self.sums && !self.lists => Some(true),
            Object::Log | Object::Set if !self.lists => {
                if self.numbers || self.texts {
                    Some(false)
                } else {
                    None
                }
            }
            Object::Counter if !self.numbers => {
                if self.lists {
                    Some(false)
                } else {
                    None
                }
            }
            Object::Lock => Some(!self.tokens),
            // Nothing tells them from a plain lock or queue.
            Object::OwnedLock | Object::ReentrantLock | Object::Semaphore | Object::Bag => None,
            Object::Registers | Object::Lists | Object::FetchAndAdd => Some(false),
            _ => Some(true),
        }
    }
}

impl History {
    /// Gives operations and values the form that the object has for them.
    pub(crate) fn normalise(&mut self) -> Result<(), BadHistory> {
        let object = self.object;
        if matches!(object, Object::Registers | Object::Lists | Object::Etcd) {
            return Ok(());
        }
        if workloads::has_keys(object) {
            let keyed = keys::Keyed::recognise(self);
            self.operations
                .iter_mut()
                .chain(&mut self.failed)
                .try_for_each(|one| keyed.split(one))?;
        }
        if matches!(object, Object::Counter | Object::FetchAndAdd) {
            self.spell_sums();
        }
        for operation in self.operations.iter_mut().chain(&mut self.failed) {
            let Some(name) = object.canonical(&operation.call.name) else {
                let what =
                    format!("the model {} has no operation {}", object.word(), operation.call.name);
                return Err(BadHistory { line: operation.line, column: None, what });
            };
            if object.invariant().is_none() {
                operation.call.name = Cow::Borrowed(name);
                keys::shape(object, operation)?;
            } else if let Some(what) = workloads::misfit(object, operation) {
                return Err(BadHistory { line: operation.line, column: None, what });
            }
        }
        let grows = self.operations.iter().any(|one| one.call.name == "append");
        self.operations.iter().try_for_each(|one| keys::check(object, grows, one))?;
        self.spell_refusals();
        match object {
            Object::Queue | Object::Bag | Object::Stack => {
                self.spell_empty();
                self.spell_drains();
            }
            Object::Lock | Object::OwnedLock | Object::ReentrantLock | Object::FencedLock => {
                self.spell_lock_names();
            }
            _ => {}
        }
        Ok(())
    }
}
