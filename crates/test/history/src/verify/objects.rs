//! The sequential specifications once more, on plain values, for the verifier.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use crate::history::{Call, Operation, REFUSED_CAS};
use crate::keys::{owner, permits, token};
use crate::object::{Initial, Object};
use crate::value::Value;

/// A part of what a cell holds.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum Piece<'h> {
    Value(&'h Value),
    Byte(u8),
    Held,
}

/// The state of one key of an object.
#[derive(Clone, PartialEq, Eq, Hash)]
pub(super) enum State<'h> {
    /// A register, a string, a log or a plain lock. With `unknown`, an unknown beginning comes
    /// before the pieces, and it is none of those listed.
    Cell {
        pieces: Vec<Piece<'h>>,
        unknown: Option<Vec<Vec<Piece<'h>>>>,
    },
    Versioned {
        version: Option<i64>,
        value: Option<&'h Value>,
    },
    Lock {
        holders: Vec<&'h Value>,
        token: i64,
    },
    /// A counter, or the free permits of a semaphore.
    Number(Option<i64>),
    Sequence(VecDeque<&'h Value>),
    /// `taken` takes had no answer. Each may remove any element, at any later time.
    Bag {
        counts: BTreeMap<&'h Value, usize>,
        taken: usize,
    },
    Set(BTreeSet<&'h Value>),
}

fn pieces(object: Object, value: &Value) -> Vec<Piece<'_>> {
    match (object, value) {
        (Object::Lock, _) if value.as_name() == Some("held") => vec![Piece::Held],
        (Object::Lock, _) | (Object::Kv | Object::Log, Value::Nil) => Vec::new(),
        (Object::Kv, Value::Text(text)) => text.bytes().map(Piece::Byte).collect(),
        (Object::Log, Value::List(all)) => all.iter().map(Piece::Value).collect(),
        _ => vec![Piece::Value(value)],
    }
}

impl<'h> State<'h> {
    /// The first state. None for an object that has no specification here.
    pub(super) fn first(object: Object, initial: &'h Initial) -> Option<Self> {
        let known = initial.known();
        let inside = known.and_then(Value::as_list).unwrap_or_default().iter();
        let number = known.and_then(Value::as_int);
        Some(match object {
            Object::Register | Object::Cas | Object::Kv | Object::Log | Object::Lock => {
                Self::Cell {
                    pieces: known.map(|value| pieces(object, value)).unwrap_or_default(),
                    unknown: known.is_none().then(Vec::new),
                }
            }
            Object::Versioned => {
                Self::Versioned { version: (known == Some(&Value::Nil)).then_some(0), value: known }
            }
            Object::OwnedLock | Object::ReentrantLock | Object::FencedLock => {
                Self::Lock { holders: Vec::new(), token: 0 }
            }
            Object::Semaphore => Self::Number(number.or(Some(1))),
            Object::Counter | Object::FetchAndAdd => {
                Self::Number(known.map(|_| number.unwrap_or(0)))
            }
            Object::Queue | Object::Stack => Self::Sequence(inside.collect()),
            Object::Bag => {
                let mut counts = BTreeMap::new();
                inside.for_each(|value| *counts.entry(value).or_default() += 1);
                Self::Bag { counts, taken: 0 }
            }
            Object::Set => Self::Set(inside.collect()),
            _ => return None,
        })
    }

    /// Applies an operation. False if it cannot have had its answer here.
    pub(super) fn apply(&mut self, object: Object, operation: &'h Operation) -> bool {
        let Call { name, input, output } = &operation.call;
        match (self, &**name, output) {
            (_, "read" | "contains", None) => true,
            (Self::Cell { pieces, unknown }, ..) => {
                cell(object, (pieces, unknown), &operation.call)
            }
            (Self::Versioned { version, value }, ..) => versioned(version, value, &operation.call),
            (Self::Lock { holders, .. }, "release", _) => holders
                .pop()
                .is_some_and(|holder| object == Object::FencedLock || holder == owner(operation)),
            (Self::Lock { holders, token: last }, ..) => {
                let is_again =
                    object == Object::ReentrantLock && holders.last() == Some(&owner(operation));
                let given = output.as_ref().and_then(token);
                let grows = given.is_none_or(|given| given > *last || is_again && given == *last);
                holders.push(owner(operation));
                *last = given.unwrap_or(*last);
                grows && (holders.len() == 1 || is_again)
            }
            (Self::Number(free), "acquire" | "release", _) => {
                let change = if name == "release" { permits(input) } else { -permits(input) };
                *free = free.and_then(|free| free.checked_add(change));
                free.is_some_and(|free| free >= 0 || name == "release")
            }
            (Self::Number(number), ..) => counter(object, number, &operation.call),
            (Self::Sequence(all), "enqueue" | "push", _) => {
                all.push_back(input);
                true
            }
            (Self::Sequence(all), ..) => {
                let next = if object == Object::Queue { all.pop_front() } else { all.pop_back() };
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

fn counter(object: Object, number: &mut Option<i64>, call: &Call) -> bool {
    let Call { name, input, output } = call;
    let by = input.as_int().filter(|_| name == "add").unwrap_or(0);
    let answer = output.as_ref().and_then(Value::as_int);
    let sum = number.map(|number| number.checked_add(by));
    let said =
        answer.map(|answer| answer.checked_add(if object == Object::Counter { 0 } else { by }));
    *number = sum.or(said).flatten();
    let agrees = sum.is_none() || said.is_none() || sum == said;
    agrees && sum != Some(None) && (name == "add" || answer.is_some())
}

type Cell<'a, 'h> = (&'a mut Vec<Piece<'h>>, &'a mut Option<Vec<Vec<Piece<'h>>>>);

fn cell<'h>(object: Object, (content, unknown): Cell<'_, 'h>, call: &'h Call) -> bool {
    let of = |value| Some(pieces(object, value));
    let (expected, written) = match (&*call.name, call.input.as_list()) {
        ("read", _) => (call.output.as_ref().and_then(of), None),
        ("write", _) => (None, of(&call.input)),
        ("cas", Some([old, new])) => (of(old), of(new)),
        ("acquire", _) => (Some(Vec::new()), Some(vec![Piece::Held])),
        ("release", _) => (Some(vec![Piece::Held]), Some(Vec::new())),
        (REFUSED_CAS, Some([old, _])) => {
            let old = pieces(object, old);
            let Some(excluded) = unknown else { return old != *content };
            excluded.extend(old.strip_suffix(&content[..]).map(<[Piece<'_>]>::to_vec));
            return true;
        }
        ("append", _) if object == Object::Log => (None, None),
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
        None => content.push(Piece::Value(&call.input)),
    }
    fits
}

/// Values are pairs of a version and a value. A version that is nil says nothing, and neither does
/// nil as the value of a version above 0.
fn versioned<'h>(version: &mut Option<i64>, value: &mut Option<&'h Value>, call: &'h Call) -> bool {
    let (said, operand) = match (call.output.as_ref().unwrap_or(&call.input), &call.input) {
        (Value::List(two), _) if two.len() == 2 => (two[0].as_int(), &two[1]),
        (nil @ Value::Nil, _) if call.is_read() => (None, nil),
        (_, Value::List(two)) if two.len() == 2 => (None, &two[1]),
        _ => return true,
    };
    let expected = version.map(|version| version + i64::from(!call.is_read()));
    *version = expected.or(said);
    let fits = match (&*call.name, operand.as_list()) {
        ("read", _) => {
            *value.get_or_insert(operand) == operand || *operand == Value::Nil && said > Some(0)
        }
        ("cas", Some([old, new])) => value.replace(new).is_none_or(|found| found == old),
        ("cas", _) => false,
        _ => {
            *value = Some(operand);
            true
        }
    };
    fits && (said.is_none() || said == *version)
}
