//! Sequential specifications of registers, locks, queues and other objects, used to re-check the
//! history checker's verdicts. They are written on plain values, independently of the checker's
//! own.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use crate::conditional_put::PutError;
use crate::history::{Operation, OperationCall, REFUSED_CAS};
use crate::object_type::{InitialValue, ObjectType};
use crate::value::Value;
use crate::value_shapes::{fencing_token, owner, permits};

/// One element of the content of a register, string, log or plain lock.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum ObjectContentElement<'h> {
    Value(&'h Value),
    Byte(u8),
    Held,
}

/// The state of one key in the verifier's sequential specification.
#[derive(Clone, PartialEq, Eq, Hash)]
pub(super) enum SequentialSpecState<'h> {
    /// The state of a register, a string, a log or a plain lock, as a sequence of elements
    /// (`pieces`). If `unknown` is set, these follow an unknown initial prefix, and `unknown` lists
    /// the prefixes that have been ruled out.
    Cell {
        pieces: Vec<ObjectContentElement<'h>>,
        unknown: Option<Vec<Vec<ObjectContentElement<'h>>>>,
    },
    Versioned {
        version: Option<i64>,
        value: Option<&'h Value>,
    },
    Lock {
        holders: Vec<&'h Value>,
        token: i64,
    },
    /// The value of a counter, or the number of free permits of a semaphore.
    Number(Option<i64>),
    Sequence(VecDeque<&'h Value>),
    /// An unordered queue. `taken` counts the indeterminate dequeues that have not yet been used to
    /// remove an element. Each may remove any element at any later time.
    Bag {
        counts: BTreeMap<&'h Value, usize>,
        taken: usize,
    },
    Set(BTreeSet<&'h Value>),
}

fn pieces(object: ObjectType, value: &Value) -> Vec<ObjectContentElement<'_>> {
    match (object, value) {
        (ObjectType::Lock, _) if value.as_name() == Some("held") => {
            vec![ObjectContentElement::Held]
        }
        (ObjectType::Lock, _) | (ObjectType::Kv | ObjectType::Log, Value::Nil) => Vec::new(),
        (ObjectType::Kv, Value::Text(text)) => {
            text.bytes().map(ObjectContentElement::Byte).collect()
        }
        (ObjectType::Log, Value::List(all)) => {
            all.iter().map(ObjectContentElement::Value).collect()
        }
        _ => vec![ObjectContentElement::Value(value)],
    }
}

impl<'h> SequentialSpecState<'h> {
    /// Returns the initial state, or `None` if the verifier has no specification of the object
    /// type.
    pub(super) fn initial(object: ObjectType, initial: &'h InitialValue) -> Option<Self> {
        let known = initial.known();
        let inside = known.and_then(Value::as_list).unwrap_or_default().iter();
        let number = known.and_then(Value::as_int);
        Some(match object {
            ObjectType::Register
            | ObjectType::Cas
            | ObjectType::Kv
            | ObjectType::Log
            | ObjectType::Lock => Self::Cell {
                pieces: known.map(|value| pieces(object, value)).unwrap_or_default(),
                unknown: known.is_none().then(Vec::new),
            },
            ObjectType::Versioned => {
                Self::Versioned { version: (known == Some(&Value::Nil)).then_some(0), value: known }
            }
            ObjectType::OwnedLock | ObjectType::ReentrantLock | ObjectType::FencedLock => {
                Self::Lock { holders: Vec::new(), token: 0 }
            }
            ObjectType::Semaphore => Self::Number(number.or(Some(1))),
            ObjectType::Counter | ObjectType::FetchAndAdd => {
                Self::Number(known.map(|_| number.unwrap_or(0)))
            }
            ObjectType::Queue | ObjectType::Stack => Self::Sequence(inside.collect()),
            ObjectType::Bag => {
                let mut counts = BTreeMap::new();
                inside.for_each(|value| *counts.entry(value).or_default() += 1);
                Self::Bag { counts, taken: 0 }
            }
            ObjectType::Set => Self::Set(inside.collect()),
            _ => return None,
        })
    }

    /// Applies an operation. Returns false if its result is illegal in this state.
    pub(super) fn apply(&mut self, object: ObjectType, operation: &'h Operation) -> bool {
        let OperationCall { name, input, output } = &operation.call;
        match (self, &**name, output) {
            (_, "read" | "contains", None) => true,
            (Self::Cell { pieces, unknown }, ..) => {
                apply_to_cell(object, (pieces, unknown), &operation.call)
            }
            (Self::Versioned { version, value }, ..) => {
                apply_to_versioned(version, value, &operation.call)
            }
            (Self::Lock { holders, .. }, "release", _) => holders.pop().is_some_and(|holder| {
                object == ObjectType::FencedLock || holder == owner(operation)
            }),
            (Self::Lock { holders, token: last }, ..) => {
                let is_again = object == ObjectType::ReentrantLock
                    && holders.last() == Some(&owner(operation));
                let new_token = output.as_ref().and_then(fencing_token);
                let grows = new_token
                    .is_none_or(|new_token| new_token > *last || is_again && new_token == *last);
                holders.push(owner(operation));
                *last = new_token.unwrap_or(*last);
                grows && (holders.len() == 1 || is_again)
            }
            (Self::Number(free), "acquire" | "release", _) => {
                let change = if name == "release" { permits(input) } else { -permits(input) };
                *free = free.and_then(|free| free.checked_add(change));
                free.is_some_and(|free| free >= 0 || name == "release")
            }
            (Self::Number(number), ..) => apply_to_counter(object, number, &operation.call),
            (Self::Sequence(all), "enqueue" | "push", _) => {
                all.push_back(input);
                true
            }
            (Self::Sequence(all), ..) => {
                let next =
                    if object == ObjectType::Queue { all.pop_front() } else { all.pop_back() };
                output
                    .as_ref()
                    .is_none_or(|output| next == Some(output).filter(|one| **one != Value::Nil))
            }
            (Self::Bag { counts, .. }, "enqueue", _) => {
                *counts.entry(input).or_default() += 1;
                true
            }
            (Self::Bag { taken, .. }, _, None) => {
                *taken += 1;
                true
            }
            (Self::Bag { counts, taken }, _, Some(Value::Nil)) => {
                let left: usize = std::mem::take(counts).into_values().sum();
                taken.checked_sub(left).map(|rest| *taken = rest).is_some()
            }
            (Self::Bag { counts, .. }, _, Some(value)) => {
                let count = counts.remove(value).unwrap_or(0);
                counts.extend((count > 1).then(|| (value, count - 1)));
                count > 0
            }
            (Self::Set(all), "add", _) => *output != Some(Value::Bool(!all.insert(input))),
            (Self::Set(all), "remove", _) => *output != Some(Value::Bool(!all.remove(input))),
            (Self::Set(all), "contains", _) => *output == Some(Value::Bool(all.contains(input))),
            (Self::Set(all), _, Some(Value::List(found) | Value::Set(found))) => {
                let mut found: Vec<&Value> = found.iter().collect();
                found.sort();
                found.iter().eq(all.iter())
            }
            (Self::Set(all), ..) => all.is_empty() && *output == Some(Value::Nil),
        }
    }
}

fn apply_to_counter(object: ObjectType, number: &mut Option<i64>, call: &OperationCall) -> bool {
    let OperationCall { name, input, output } = call;
    let delta = input.as_int().filter(|_| name == "add").unwrap_or(0);
    let result = output.as_ref().and_then(Value::as_int);
    let sum = number.map(|number| number.checked_add(delta));
    let reported = result
        .map(|result| result.checked_add(if object == ObjectType::Counter { 0 } else { delta }));
    *number = sum.or(reported).flatten();
    let agrees = sum.is_none() || reported.is_none() || sum == reported;
    agrees && sum != Some(None) && (name == "add" || result.is_some())
}

type ObjectContentRefs<'a, 'h> =
    (&'a mut Vec<ObjectContentElement<'h>>, &'a mut Option<Vec<Vec<ObjectContentElement<'h>>>>);

fn apply_to_cell<'h>(
    object: ObjectType,
    (content, unknown): ObjectContentRefs<'_, 'h>,
    call: &'h OperationCall,
) -> bool {
    let of = |value| Some(pieces(object, value));
    let (expected, written) = match (&*call.name, call.input.as_list()) {
        ("read", _) => (call.output.as_ref().and_then(of), None),
        ("write", _) => (None, of(&call.input)),
        ("cas", Some([old, new])) => (of(old), of(new)),
        ("acquire", _) => (Some(Vec::new()), Some(vec![ObjectContentElement::Held])),
        ("release", _) => (Some(vec![ObjectContentElement::Held]), Some(Vec::new())),
        (REFUSED_CAS, Some([old, _])) => {
            let old = pieces(object, old);
            let Some(excluded) = unknown else { return old != *content };
            excluded
                .extend(old.strip_suffix(&content[..]).map(<[ObjectContentElement<'_>]>::to_vec));
            return true;
        }
        ("append", _) if object == ObjectType::Log => (None, None),
        ("append", _) => {
            content.extend(pieces(object, &call.input));
            return true;
        }
        _ => return false,
    };
    let fits = match (&expected, &unknown) {
        (None, _) => true,
        (Some(found), None) => found == content,
        (Some(found), Some(excluded)) => found
            .strip_suffix(&content[..])
            .is_some_and(|start| excluded.iter().all(|one| one != start)),
    };
    match written.or(expected) {
        Some(whole) => (*content, *unknown) = (whole, None),
        None => content.push(ObjectContentElement::Value(&call.input)),
    }
    fits
}

/// Applies a call to a versioned register, whose values are `[version value]` pairs. A nil version
/// is not checked, nor is a nil value with a positive version.
fn apply_to_versioned<'h>(
    version: &mut Option<i64>,
    value: &mut Option<&'h Value>,
    call: &'h OperationCall,
) -> bool {
    if let Some(put) = call.conditional_put() {
        let matches = *version == Some(put.version);
        if put.error == PutError::Maybe && matches {
            (*version, *value) = (Some(put.version + 1), Some(put.value));
        } else if put.error == PutError::Maybe && version.is_none() {
            *value = None;
        }
        return match put.error {
            PutError::Version => !matches,
            PutError::NoKey => put.version != 0 && matches!(version, None | Some(0)),
            PutError::Maybe => true,
        };
    }

    let (reported, operand) = match (call.output.as_ref().unwrap_or(&call.input), &call.input) {
        (Value::List(two), _) if two.len() == 2 => (two[0].as_int(), &two[1]),
        (nil @ Value::Nil, _) if call.is_read() => (None, nil),
        (_, Value::List(two)) if two.len() == 2 => (None, &two[1]),
        _ => return true,
    };
    let expected = version.map(|version| version + i64::from(!call.is_read()));
    *version = expected.or(reported);
    let fits = match (&*call.name, operand.as_list()) {
        ("read", _) => {
            *value.get_or_insert(operand) == operand || *operand == Value::Nil && reported > Some(0)
        }
        ("cas", Some([old, new])) => value.replace(new).is_none_or(|found| found == old),
        ("cas", _) => false,
        _ => {
            *value = Some(operand);
            true
        }
    };
    fits && (reported.is_none() || reported == *version)
}
