//! Generates small histories of single operations and decides them by brute force. Each object is a
//! function from a state and an invocation to the possible results: the simulated store executes
//! it, and the reference checker tries it in every order.

use std::collections::HashSet;

use fastrand::Rng;
use quorate_history::{ConsistencyModel, InitialValue, ObjectType, OperationConsistency, Value};

use crate::GeneratedHistoryCase;
use crate::client_interleaving::{
    OperationOutcome, OperationPhase, OperationTiming, interleaving, text,
};

/// The object types under test, with the names of their operations.
const OBJECTS: [(ObjectType, &[&str]); 16] = [
    (ObjectType::Register, &["read", "write"]),
    (ObjectType::Cas, &["read", "write", "cas"]),
    (ObjectType::Versioned, &["read", "write"]),
    (ObjectType::Kv, &["get", "put", "append", "cas"]),
    (ObjectType::Log, &["read", "append"]),
    (ObjectType::Lock, &["acquire", "release"]),
    (ObjectType::OwnedLock, &["acquire", "release"]),
    (ObjectType::ReentrantLock, &["acquire", "release"]),
    (ObjectType::FencedLock, &["acquire", "release"]),
    (ObjectType::Semaphore, &["acquire", "acquire", "release"]),
    (ObjectType::Queue, &["enqueue", "dequeue"]),
    (ObjectType::Bag, &["enqueue", "dequeue"]),
    (ObjectType::Stack, &["push", "pop"]),
    (ObjectType::Set, &["add", "add", "read", "remove", "contains"]),
    (ObjectType::Counter, &["add", "read"]),
    (ObjectType::FetchAndAdd, &["add", "read"]),
];

/// The initial number of permits of a semaphore.
const PERMITS: usize = 3;

/// The state of any object: a list of numbers, and one further number that holds a version, a sum,
/// a fencing token or the number of permits acquired.
#[derive(Clone, Default, PartialEq, Eq, Hash)]
struct ObjectState(Vec<usize>, usize);

#[derive(Clone)]
struct Operation {
    timing: OperationTiming,
    name: &'static str,
    /// The argument of the operation, with 0 for nil. `old` is the expected value of a
    /// compare-and-set.
    value: usize,
    old: usize,
    result: String,
}

#[derive(Clone, Copy)]
struct ObjectSequentialSpec {
    object: ObjectType,
    /// Whether additions to a set return true or false.
    add_returns_bool: bool,
    /// The initial value of a register, with 0 for nil.
    initial_value: usize,
}

impl ObjectSequentialSpec {
    fn text(self, values: &[usize]) -> String {
        let texts = || values.iter().filter(|value| **value > 0).map(usize::to_string);
        match self.object {
            ObjectType::Kv => format!("\"{}\"", texts().collect::<String>()),
            _ => texts().next().unwrap_or("nil".into()),
        }
    }

    fn request(self, one: &Operation) -> String {
        match (self.object, one.name) {
            (ObjectType::Versioned, "write") => format!("[nil {}]", one.value),
            (_, "cas") => format!("[{} {}]", self.text(&[one.old]), self.text(&[one.value])),
            (ObjectType::Semaphore, _) => one.value.to_string(),
            (_, "read" | "get" | "dequeue" | "pop" | "acquire" | "release") => "nil".into(),
            _ => self.text(&[one.value]),
        }
    }

    /// Returns every result that an operation can have in `state`, each with the successor state.
    fn outcomes(self, state: &ObjectState, one: &Operation) -> Vec<(String, ObjectState)> {
        let (ObjectState(mut list, mut number), value, done) =
            (state.clone(), one.value, self.request(one));
        let (holder, has) = (one.timing.process, list.contains(&value));
        let result = match (self.object, one.name) {
            (ObjectType::Counter | ObjectType::FetchAndAdd, name) => {
                number += if name == "add" { value } else { 0 };
                (if self.object == ObjectType::Counter { number } else { state.1 }).to_string()
            }
            (ObjectType::Versioned, name) => {
                if name == "write" {
                    (list, number) = (vec![value], number + 1);
                }
                format!("[{number} {}]", self.text(&list))
            }
            (ObjectType::Log | ObjectType::Set, "read") => format!("{list:?}"),
            (_, "read" | "get") => self.text(&list),
            (_, "cas") if self.text(&list) != self.text(&[one.old]) => "false".into(),
            (_, "write" | "put" | "cas") => (list = vec![value], done).1,
            (_, "append" | "enqueue" | "push") => (list.push(value), done).1,
            (_, "dequeue" | "pop") if !list.is_empty() => {
                let candidates = match self.object {
                    ObjectType::Queue => 0..1,
                    ObjectType::Stack => list.len() - 1..list.len(),
                    _ => 0..list.len(),
                };
                return candidates
                    .map(|at| {
                        (
                            list[at].to_string(),
                            ObjectState([&list[..at], &list[at + 1..]].concat(), 0),
                        )
                    })
                    .collect();
            }
            (_, "dequeue" | "pop") => "nil".into(),
            (ObjectType::Set, name) => {
                list.retain(|other| *other != value || name == "contains");
                list.extend((name == "add").then_some(value));
                list.sort_unstable();
                if name == "add" && !self.add_returns_bool {
                    done
                } else {
                    (has != (name == "add")).to_string()
                }
            }
            // The length of the list counts the permits released, and the number counts those
            // acquired.
            (ObjectType::Semaphore, "release") => (list.resize(list.len() + value, 0), done).1,
            (ObjectType::Semaphore, _) if number + value <= PERMITS + list.len() => {
                (number += value, done).1
            }
            (ObjectType::Semaphore, _) => return Vec::new(),
            (ObjectType::Lock | ObjectType::FencedLock, "release") if !list.is_empty() => {
                (list.clear(), done).1
            }
            (_, "release") if list.last() == Some(&holder) => (list.pop(), done).1,
            (ObjectType::FencedLock, "acquire")
                if list.is_empty() && one.timing.outcome == OperationOutcome::Completed =>
            {
                let token = |token: usize| (token.to_string(), ObjectState(vec![holder], token));
                return (number + 1..number + 30).map(token).collect();
            }
            (ObjectType::ReentrantLock, "acquire") if list.last() == Some(&holder) => {
                (list.push(holder), done).1
            }
            (_, "acquire") if list.is_empty() => (list.push(holder), done).1,
            _ => return Vec::new(),
        };
        vec![(result, ObjectState(list, number))]
    }
}

pub(crate) fn generate_case(random: &mut Rng) -> GeneratedHistoryCase {
    let (object, mut names) = OBJECTS[random.usize(..OBJECTS.len())];
    if object == ObjectType::Set && random.bool() {
        names = &names[..3];
    }
    let model = ObjectSequentialSpec { object, add_returns_bool: random.bool(), initial_value: 0 };
    let is_register = matches!(object, ObjectType::Register | ObjectType::Kv);
    let mut consistency = OperationConsistency::Linearizable;
    if is_register && random.bool() {
        (consistency, names) = (OperationConsistency::Sequential, &names[..2]);
    }
    let mut all = run(random, model, names);
    let completed: Vec<usize> = (0..all.len())
        .filter(|at| all[*at].timing.outcome == OperationOutcome::Completed)
        .collect();
    if let Some(at) = random.choice(&completed).filter(|_| random.bool()) {
        // Corrupt one result by replacing it with one that is legal in a random other state.
        let list = (0..random.usize(usize::from(object == ObjectType::Versioned)..3))
            .map(|_| random.usize(1..4))
            .collect();
        let state = ObjectState(list, random.usize(..4));
        let other = random
            .choice(model.outcomes(&state, &all[*at]).into_iter().take(2).collect::<Vec<_>>());
        all[*at].result = other.map_or(all[*at].result.clone(), |(result, _)| result);
    }
    // Regenerate if the history is vacuous, or if all its additions return their arguments, which
    // the checker takes for Jepsen's echoed values.
    let is_write = |one: &Operation| {
        one.result == model.request(one)
            && !matches!(
                one.name,
                "cas" | "acquire" | "release" | "read" | "get" | "pop" | "dequeue"
            )
    };
    let additions = || {
        completed
            .iter()
            .map(|at| &all[*at])
            .filter(|one| one.name == "add" && object != ObjectType::Set)
    };
    if completed.iter().all(|at| is_write(&all[*at]))
        || additions().next().is_some() && additions().all(is_write)
    {
        return generate_case(random);
    }
    let events =
        all.iter().map(|one| (one.timing, one.name, model.request(one), one.result.clone()));
    let text = text(events);
    all.retain(|one| one.timing.outcome != OperationOutcome::Failed);
    let precedes = |one: usize, other: usize| {
        let (one, other) = (all[one].timing, all[other].timing);
        one.precedes(other)
            && (consistency == OperationConsistency::Linearizable || one.process == other.process)
    };
    let is_unknown =
        matches!(object, ObjectType::Register | ObjectType::Cas) && random.u32(..4) == 0;
    // No generated value exceeds 9, so 10 represents all other initial values.
    let holds = (0..=if is_unknown { 10 } else { 0 }).any(|initial_value| {
        has_legal_order(ObjectSequentialSpec { initial_value, ..model }, &all, &precedes)
    });
    let initial = match object {
        _ if is_unknown => InitialValue::Unknown,
        ObjectType::Semaphore => InitialValue::Value(Value::Int(PERMITS as i64)),
        _ => InitialValue::Value(Value::Nil),
    };
    let consistency = ConsistencyModel::Operations(consistency);
    GeneratedHistoryCase { text, object, initial, consistency, holds }
}

/// Runs clients against a simulated store. A faulty store sometimes executes an operation on a
/// stale state, and then keeps or discards the new state.
fn run(random: &mut Rng, model: ObjectSequentialSpec, names: &[&'static str]) -> Vec<Operation> {
    let (clients, percent, is_faulty) =
        (random.usize(1..=4), [0, 15][random.usize(..2)], random.bool());
    let is_unique = random.bool();
    let mut processes: Vec<usize> = (0..clients).collect();
    let (mut all, mut states): (Vec<Operation>, _) = (Vec::new(), vec![ObjectState::default()]);
    for (position, turn) in interleaving(random.u64(..), clients, random.usize(2..=9)).enumerate() {
        match turn.phase {
            OperationPhase::Invoke => {
                let timing = OperationTiming {
                    process: processes[turn.client],
                    invoked: position,
                    ended: 0,
                    outcome: OperationOutcome::draw(random, percent),
                };
                let name = names[random.usize(..names.len())];
                let is_new = is_unique
                    && !matches!(name, "remove" | "contains")
                    && model.object != ObjectType::Semaphore;
                let value = if is_new { turn.request + 1 } else { random.usize(1..4) };
                all.push(Operation {
                    timing,
                    name,
                    value,
                    old: random.usize(..4),
                    result: String::new(),
                });
            }
            OperationPhase::Begin => {}
            OperationPhase::Effect => {
                let one = &mut all[turn.request];
                let is_stale = is_faulty && random.u32(..3) == 0;
                let state =
                    &states[if is_stale { random.usize(..states.len()) } else { states.len() - 1 }];
                match random
                    .choice(model.outcomes(state, one).into_iter().take(2).collect::<Vec<_>>())
                {
                    None => one.timing.outcome = OperationOutcome::Failed,
                    Some((result, after)) => {
                        one.result = result;
                        states.extend(
                            (one.timing.outcome.takes_effect() && (!is_stale || random.bool()))
                                .then_some(after),
                        );
                    }
                }
            }
            OperationPhase::Complete => {
                all[turn.request].timing.ended = position;
                processes[turn.client] += if all[turn.request].timing.outcome.event_type() == "info"
                {
                    clients
                } else {
                    0
                };
            }
        }
    }
    all
}

/// Returns whether the completed operations, with any subset of the others, have a legal order that
/// respects `precedes`.
fn has_legal_order(
    model: ObjectSequentialSpec,
    all: &[Operation],
    precedes: &dyn Fn(usize, usize) -> bool,
) -> bool {
    let is_completed = |at: usize| all[at].timing.outcome == OperationOutcome::Completed;
    let initial_value = ObjectState(
        (model.initial_value > 0).then_some(model.initial_value).into_iter().collect(),
        0,
    );
    let (mut next, mut seen) = (vec![(0_u32, initial_value)], HashSet::new());
    while let Some((done, state)) = next.pop() {
        let left: Vec<usize> = (0..all.len()).filter(|at| done >> at & 1 == 0).collect();
        if !left.iter().any(|at| is_completed(*at)) {
            return true;
        }
        for &at in left.iter().filter(|at| !left.iter().any(|other| precedes(*other, **at))) {
            for (result, after) in model.outcomes(&state, &all[at]) {
                if (!is_completed(at) || same_result(model, &result, &all[at].result))
                    && seen.insert((done | 1 << at, after.clone()))
                {
                    next.push((done | 1 << at, after));
                }
            }
        }
    }
    false
}

/// Returns whether two results are equal, ignoring the order of the elements of a set.
fn same_result(model: ObjectSequentialSpec, one: &str, other: &str) -> bool {
    let sorted = |text: &str| {
        let mut bytes = text.as_bytes().to_vec();
        bytes.sort_unstable();
        bytes
    };
    one == other || model.object == ObjectType::Set && sorted(one) == sorted(other)
}
