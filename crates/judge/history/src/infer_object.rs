//! Infers the object type of a history and normalises its operations for that type.

use std::borrow::Cow;

use crate::abbreviate::abbreviate;
use crate::event::{HistoryError, ParsedEvents};
use crate::history::{History, Operation, PairedOperations, pair_events};
use crate::object_type::{ObjectType, normalise_name};
use crate::value::Value;
use crate::value_shapes;
use crate::workloads;

impl History {
    /// Builds a history by pairing each completion with its invocation. If `object` is `None`, the
    /// object type is inferred from the names and values of the operations.
    ///
    /// # Errors
    ///
    /// Fails if the events cannot be paired, if an operation does not fit the object type, or if
    /// the type is ambiguous.
    pub fn new(log: ParsedEvents, object: Option<ObjectType>) -> Result<Self, HistoryError> {
        Self::with_initial_elements(log, object, 0)
    }

    /// Builds the history of a container that begins with `count` elements. A drain whose result is
    /// unknown may have removed them too.
    ///
    /// # Errors
    ///
    /// Fails as [`History::new`] does.
    pub fn with_initial_elements(
        log: ParsedEvents,
        object: Option<ObjectType>,
        count: usize,
    ) -> Result<Self, HistoryError> {
        Self::read(log, object, count).map_err(|bad| {
            let message = abbreviate(&bad.message, MAX_MESSAGE_CHARS).into_owned();
            HistoryError { message, ..bad }
        })
    }

    fn read(
        log: ParsedEvents,
        object: Option<ObjectType>,
        initial_count: usize,
    ) -> Result<Self, HistoryError> {
        let PairedOperations { operations, failed } = pair_events(log.events)?;
        let mut history = Self { object: ObjectType::Register, operations, failed };
        if matches!(object, None | Some(ObjectType::Registers | ObjectType::Lists)) {
            history.normalise_steps();
        }
        history.object = match object {
            Some(object) => object,
            None => infer_object_type(&history)?,
        };
        history.normalise(initial_count)?;
        Ok(history)
    }
}

/// The maximum length of an error message, in characters.
const MAX_MESSAGE_CHARS: usize = 200;

/// The maximum number of distinct operation names considered when inferring a history's object
/// type. No object type has more.
const MAX_OPERATION_NAMES: usize = 64;

/// Infers the object type from the names and values of the operations.
fn infer_object_type(history: &History) -> Result<ObjectType, HistoryError> {
    let operations = || history.operations.iter().chain(&history.failed);
    let mut names: Vec<&str> = Vec::new();
    for operation in operations() {
        if names.len() < MAX_OPERATION_NAMES && !names.contains(&&*operation.call.name) {
            names.push(&operation.call.name);
        }
    }
    let has_steps = |one: &Operation| value_shapes::steps(&one.call.input).is_some();
    let is_empty = |one: &Operation| one.call.input.as_list().is_some_and(<[Value]>::is_empty);
    if operations().all(|one| has_steps(one) || is_empty(one)) && operations().any(has_steps) {
        let appends = operations().any(|one| {
            value_shapes::steps(&one.call.input)
                .is_some_and(|all| all.iter().any(value_shapes::appends))
        });
        return Ok(if appends { ObjectType::Lists } else { ObjectType::Registers });
    }
    if let Some(workload) = workloads::infer_workload(history, &names) {
        return Ok(workload);
    }
    let keyed = value_shapes::UsesJepsenIndependentKeys::recognise(history);
    let features = ObjectTypeClues::new(history, keyed);
    let mut possible = Vec::new();
    for object in ObjectType::ALL.into_iter().filter(|object| object.invariant().is_none()) {
        if !names.iter().all(|name| object.canonical_name(name).is_some()) {
            continue;
        }
        match features.fits(object) {
            Some(true) => return Ok(object),
            Some(false) => {}
            None => possible.push(object),
        }
    }
    match possible[..] {
        [one] => Ok(one),
        // No operation completed, so the choice of type cannot affect the verdict.
        [first, ..] if history.operations.iter().all(|one| one.returned.is_none()) => Ok(first),
        [] => Err(unknown_object_error(history, &names)),
        _ => {
            let names_found: Vec<&str> = possible.iter().map(|one| one.name()).collect();
            let line = operations().next().map_or(1, |one| one.line);
            let message = format!(
                "these operations fit several objects ({}): name one with --model",
                names_found.join(", ")
            );
            Err(HistoryError { line, column: None, message })
        }
    }
}

fn unknown_object_error(history: &History, names: &[&str]) -> HistoryError {
    let has =
        |name: &str| ObjectType::ALL.iter().any(|object| object.canonical_name(name).is_some());
    let unknown_name = names.iter().find(|name| !has(name));
    let all = || history.operations.iter().chain(&history.failed);
    let named = |name: &str| all().find(|one| one.call.name == name).map_or(1, |one| one.line);
    let message = match unknown_name {
        Some(name) if name.parse::<u32>().is_ok() => format!(
            "the operation is the number {name}: name the numbers from 0 on, as in \
             --operations get,put,append"
        ),
        Some(name) => format!(
            "no known object has an operation {name}; define a custom model for it \
             (docs/testers.md)"
        ),
        None => format!("no known object has all of these operations: {}", names.join(", ")),
    };
    HistoryError {
        line: unknown_name.or(names.last()).map_or(1, |name| named(name)),
        column: None,
        message,
    }
}

/// The features of a history's values that distinguish object types.
struct ObjectTypeClues {
    /// Whether a read returned a list or a set. The next two fields are for strings and integers.
    lists: bool,
    texts: bool,
    numbers: bool,
    /// Whether any result is a boolean. `sums` is whether any is an integer other than its
    /// argument.
    booleans: bool,
    sums: bool,
    /// Whether the history has any operation other than a read.
    written: bool,
    /// Whether all values in the history are pairs of a version and a value, as for a versioned
    /// register.
    versions: bool,
    /// Whether an operation without an argument returned a fencing token.
    tokens: bool,
    /// Whether the operation names are those of a key-value store.
    store: bool,
}

impl ObjectTypeClues {
    fn new(history: &History, keyed: value_shapes::UsesJepsenIndependentKeys) -> Self {
        let all = || history.operations.iter().chain(&history.failed);
        let value = |value| keyed.value(value);
        let reads = || {
            let read = |one: &&Operation| {
                ObjectType::Counter.canonical_name(&one.call.name) == Some("read")
            };
            history.operations.iter().filter(read).filter_map(|one| one.call.output.as_ref())
        };
        let any = |is: fn(&Value) -> bool| reads().any(|output| is(value(output)));
        let named =
            |names: &[&str]| all().any(|one| names.contains(&&*normalise_name(&one.call.name)));
        let acquired = |one: &Operation| {
            one.call.input == Value::Nil
                && one
                    .call
                    .output
                    .as_ref()
                    .is_some_and(|given| value_shapes::fencing_token(given).is_some())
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
            booleans: all().any(|one| matches!(one.call.output, Some(Value::Bool(_)))),
            sums: all().any(has_sum),
            written: !all()
                .all(|one| ObjectType::Counter.canonical_name(&one.call.name) == Some("read")),
            versions: value_shapes::is_versioned(history, keyed),
            tokens: all().any(acquired),
            store: named(&["get", "put", "append", "delete", "del"]),
        }
    }

    /// Returns `Some(true)` if the values indicate `object`, `Some(false)` if they rule it out, and
    /// `None` if they are neutral.
    fn fits(&self, object: ObjectType) -> Option<bool> {
        if self.lists && !self.written {
            let whole = matches!(object, ObjectType::Register | ObjectType::Log | ObjectType::Set);
            return if whole { None } else { Some(false) };
        }
        match object {
            ObjectType::Versioned => Some(self.versions),
            ObjectType::Register | ObjectType::Cas if self.versions || self.store => Some(false),
            ObjectType::Kv if self.lists && !self.texts => Some(false),
            ObjectType::Log if self.texts && !self.lists => Some(false),
            ObjectType::Set if self.booleans && !self.numbers && !self.sums => Some(true),
            ObjectType::Counter if self.sums && !self.lists => Some(true),
            ObjectType::Log | ObjectType::Set if !self.lists => {
                if self.numbers || self.texts {
                    Some(false)
                } else {
                    None
                }
            }
            ObjectType::Counter if !self.numbers => {
                if self.lists {
                    Some(false)
                } else {
                    None
                }
            }
            ObjectType::Lock => Some(!self.tokens),
            // No value distinguishes these types from a plain lock or queue.
            ObjectType::OwnedLock
            | ObjectType::ReentrantLock
            | ObjectType::Semaphore
            | ObjectType::Bag => None,
            ObjectType::Registers | ObjectType::Lists | ObjectType::FetchAndAdd => Some(false),
            _ => Some(true),
        }
    }
}

impl History {
    /// Converts the names and values of all operations to the canonical form for the object type.
    pub(crate) fn normalise(&mut self, initial_count: usize) -> Result<(), HistoryError> {
        let object = self.object;
        if matches!(object, ObjectType::Registers | ObjectType::Lists) {
            return Ok(());
        }
        if workloads::has_keys(object) {
            let keyed = value_shapes::UsesJepsenIndependentKeys::recognise(self);
            self.operations
                .iter_mut()
                .chain(&mut self.failed)
                .try_for_each(|one| keyed.split(one))?;
        }
        if matches!(object, ObjectType::Counter | ObjectType::FetchAndAdd) {
            self.normalise_sums();
        }
        for operation in self.operations.iter_mut().chain(&mut self.failed) {
            let Some(name) = object.canonical_name(&operation.call.name) else {
                let message =
                    format!("the model {} has no operation {}", object.name(), operation.call.name);
                return Err(HistoryError { line: operation.line, column: None, message });
            };
            if object.invariant().is_none() {
                operation.call.name = Cow::Borrowed(name);
                value_shapes::normalise_values(object, operation)?;
            } else if let Some(message) = workloads::validate_operation(object, operation) {
                return Err(HistoryError { line: operation.line, column: None, message });
            }
        }
        let grows = self.operations.iter().any(|one| one.call.name == "append");
        self.operations
            .iter()
            .try_for_each(|one| value_shapes::validate_values(object, grows, one))?;
        self.normalise_refusals();
        match object {
            ObjectType::Queue | ObjectType::Bag | ObjectType::Stack => {
                self.normalise_empty_results();
                self.expand_drains(initial_count);
            }
            ObjectType::Lock
            | ObjectType::OwnedLock
            | ObjectType::ReentrantLock
            | ObjectType::FencedLock => {
                self.normalise_lock_names();
            }
            _ => {}
        }
        Ok(())
    }
}
