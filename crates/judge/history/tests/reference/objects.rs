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
    (ObjectType::Versioned, &["read", "write", "cas"]),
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
    /// The key, 0 or 1.
    key: usize,
    /// The argument of the operation, with 0 for nil. `old` is the expected value of a
    /// compare-and-set. If it is 0, an addition to a counter subtracts.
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
            (ObjectType::Versioned, "cas") => format!("[nil [{} {}]]", one.old + 1, one.value),
            (ObjectType::Counter | ObjectType::FetchAndAdd, "add") if one.old == 0 => {
                format!("-{}", one.value)
            }
            (_, "cas") => format!("[{} {}]", self.text(&[one.old]), self.text(&[one.value])),
            (ObjectType::Semaphore, _) => one.value.to_string(),
            (_, "read" | "get" | "dequeue" | "pop" | "acquire" | "release") => "nil".into(),
            _ => self.text(&[one.value]),
        }
    }

    /// Returns the outcomes of a removal from a container that is not empty.
    fn removals(self, list: &[usize]) -> Vec<(String, ObjectState)> {
        let candidates = match self.object {
            ObjectType::Queue => 0..1,
            ObjectType::Stack => list.len() - 1..list.len(),
            _ => 0..list.len(),
        };
        let without = |at: usize| ObjectState([&list[..at], &list[at + 1..]].concat(), 0);
        candidates.map(|at| (list[at].to_string(), without(at))).collect()
    }

    /// Returns every result that an operation can have in `state`, each with the successor state.
    fn outcomes(self, state: &ObjectState, one: &Operation) -> Vec<(String, ObjectState)> {
        let (ObjectState(mut list, mut number), value, done) =
            (state.clone(), one.value, self.request(one));
        let (holder, has) = (one.timing.process, list.contains(&value));
        let result = match (self.object, one.name) {
            (ObjectType::Counter | ObjectType::FetchAndAdd, _) => {
                number = number.wrapping_add_signed(done.parse().unwrap_or(0));
                let sum = if self.object == ObjectType::Counter { number } else { state.1 };
                sum.cast_signed().to_string()
            }
            (ObjectType::Versioned, "cas") if list != [one.old + 1] => return Vec::new(),
            (ObjectType::Versioned, "cas") => {
                (list, number) = (vec![value], number + 1);
                done.replace("nil", &number.to_string())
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
                return self.removals(&list);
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
    let mut all = generate_operations(random, model, names);
    let text = history_text(model, &all);
    all.retain(|one| one.timing.outcome != OperationOutcome::Failed);
    let precedes = |one: usize, other: usize| {
        let (one, other) = (all[one].timing, all[other].timing);
        one.precedes(other)
            && (consistency == OperationConsistency::Linearizable || one.process == other.process)
    };
    let is_unknown = matches!(object, ObjectType::Register | ObjectType::Cas)
        && all.iter().all(|one| one.key == 0)
        && random.u32(..4) == 0;
    // No generated value exceeds 16, so 17 represents all other initial values.
    let holds = (0..=if is_unknown { 17 } else { 0 }).any(|initial_value| {
        has_legal_order(ObjectSequentialSpec { initial_value, ..model }, &all, &[], &precedes)
    });
    let initial = match object {
        _ if is_unknown => InitialValue::Unknown,
        ObjectType::Semaphore => InitialValue::Value(Value::Int(PERMITS as i64)),
        _ => InitialValue::Value(Value::Nil),
    };
    let consistency = ConsistencyModel::Operations(consistency);
    GeneratedHistoryCase { text, object, initial, consistency, holds }
}

/// Returns the operations of a run, in half of the cases with one result changed.
fn generate_operations(
    random: &mut Rng,
    model: ObjectSequentialSpec,
    names: &[&'static str],
) -> Vec<Operation> {
    let object = model.object;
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
        return generate_operations(random, model, names);
    }
    all
}

/// Formats operations as a history. They name their keys if there are two.
fn history_text(model: ObjectSequentialSpec, all: &[Operation]) -> String {
    let has_keys = all.iter().any(|one| one.key > 0);
    text(all.iter().map(|one| {
        let key = if has_keys { format!(", :key {}", one.key) } else { String::new() };
        (one.timing, one.name, model.request(one) + &key, one.result.clone() + &key)
    }))
}

/// Runs clients against a simulated store. A faulty store sometimes executes an operation on a
/// stale state, and then keeps or discards the new state.
fn run(random: &mut Rng, model: ObjectSequentialSpec, names: &[&'static str]) -> Vec<Operation> {
    let is_long = random.u32(..16) == 0;
    let clients = random.usize(1..=if is_long { 7 } else { 4 });
    let requests = random.usize(if is_long { 10..=16 } else { 2..=9 });
    let keys = if random.u32(..4) == 0 { 2 } else { 1 };
    let (percent, is_faulty) = ([0, 15][random.usize(..2)], random.bool());
    let is_unique = random.bool();
    let mut processes: Vec<usize> = (0..clients).collect();
    let (mut all, mut states): (Vec<Operation>, _) =
        (Vec::new(), vec![vec![ObjectState::default()]; keys]);
    for (position, turn) in interleaving(random.u64(..), clients, requests).enumerate() {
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
                let value = match model.object {
                    _ if is_new => turn.request + 1,
                    // One string is empty, and one is made of two others.
                    ObjectType::Kv => [0, 1, 2, 12][random.usize(..4)],
                    _ => random.usize(1..4),
                };
                let (key, old) = (random.usize(..keys), random.usize(..4));
                all.push(Operation { timing, name, key, value, old, result: String::new() });
            }
            OperationPhase::Begin => {}
            OperationPhase::Effect => {
                let one = &mut all[turn.request];
                let states = &mut states[one.key];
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
                let timing = &mut all[turn.request].timing;
                timing.ended = position;
                if timing.outcome.event_type() == "info" {
                    processes[turn.client] += clients;
                }
            }
        }
    }
    all
}

/// Returns whether the completed operations, with any subset of the others, have a legal order that
/// respects `precedes`. An operation may also find its object in one of the states `anytime`.
fn has_legal_order(
    model: ObjectSequentialSpec,
    all: &[Operation],
    anytime: &[ObjectState],
    precedes: &dyn Fn(usize, usize) -> bool,
) -> bool {
    let is_completed = |at: usize| all[at].timing.outcome == OperationOutcome::Completed;
    let initial_value = ObjectState(
        (model.initial_value > 0).then_some(model.initial_value).into_iter().collect(),
        0,
    );
    let (mut next, mut seen) = (vec![(0_u32, vec![initial_value; 2])], HashSet::new());
    while let Some((done, state)) = next.pop() {
        let left: Vec<usize> = (0..all.len()).filter(|at| done >> at & 1 == 0).collect();
        if !left.iter().any(|at| is_completed(*at)) {
            return true;
        }
        for &at in left.iter().filter(|at| !left.iter().any(|other| precedes(*other, **at))) {
            let found = anytime.iter().chain([&state[all[at].key]]);
            for (result, changed) in found.flat_map(|found| model.outcomes(found, &all[at])) {
                let mut after = state.clone();
                after[all[at].key] = changed;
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
        let mut parts: Vec<String> = text.split(['[', ',', ' ', ']']).map(Into::into).collect();
        parts.sort_unstable();
        parts
    };
    one == other || model.object == ObjectType::Set && sorted(one) == sorted(other)
}

#[cfg(test)]
mod tests {
    use quorate_history::{
        History, Limits, Verdict, WitnessMinimality, check_linearizability, parse_events,
    };

    use super::*;

    /// Returns whether the operations `kept` of one key are linearizable, if what the others have
    /// written may be seen at any time.
    fn is_linearizable(model: ObjectSequentialSpec, all: &[Operation], kept: &[usize]) -> bool {
        let mut inside: Vec<Operation> = kept.iter().map(|at| all[*at].clone()).collect();
        let is_omitted =
            |at: &usize| !kept.contains(at) && kept.iter().all(|one| all[*one].key == all[*at].key);
        let mut anytime = Vec::new();
        for omitted in (0..all.len()).filter(is_omitted).map(|at| &all[at]) {
            match (model.object, omitted.name) {
                (ObjectType::Kv, _) | (_, "read") => {}
                (_, "release") => anytime.push(ObjectState::default()),
                (_, "append") => strike(&mut inside, omitted.value),
                _ => anytime.push(ObjectState(vec![omitted.value], 0)),
            }
        }
        has_legal_order(model, &inside, &anytime, &|one, other| {
            inside[one].timing.precedes(inside[other].timing)
        })
    }

    /// Removes a value from the history of a log.
    fn strike(all: &mut Vec<Operation>, value: usize) {
        all.retain(|one| one.name == "read" || one.value != value);
        for read in all.iter_mut().filter(|one| one.name == "read") {
            let values = read.result.split(['[', ',', ' ', ']']).filter_map(|it| it.parse().ok());
            let rest: Vec<usize> = values.filter(|other| *other != value).collect();
            read.result = format!("{rest:?}");
        }
    }

    /// Strings have no rule for omitted operations. Their witnesses must be violations alone.
    #[test]
    fn witnesses_are_minimal_violations() {
        let mut witnesses = 0;
        for seed in quorate_seeds::seeds(1_200, 40_000) {
            let (object, names) = OBJECTS[[0, 1, 3, 4, 5][seed as usize % 5]];
            let model = ObjectSequentialSpec { object, add_returns_bool: false, initial_value: 0 };
            let mut all = generate_operations(&mut Rng::with_seed(seed), model, names);
            all.retain(|one| {
                one.timing.outcome != OperationOutcome::Failed && one.result != "false"
            });
            all.truncate(7);
            if all.is_empty() {
                continue;
            }
            let text = history_text(model, &all);
            let history = History::new(parse_events(&text, None).unwrap(), Some(object)).unwrap();
            let Verdict::Violated(witness) = check_linearizability(&history, Limits::NONE).verdict
            else {
                continue;
            };
            let kept = match witness.minimality {
                WitnessMinimality::Minimal => witness.operations,
                // This stands in for a minimal witness of more than six operations.
                WitnessMinimality::SufficientSince(_) if all.len() == 7 => (0..7).collect(),
                other => panic!("{other:?} for\n{text}"),
            };
            assert!(!is_linearizable(model, &all, &kept), "{kept:?} of\n{text}");
            for at in (0..kept.len()).filter(|_| object != ObjectType::Kv) {
                let rest = [&kept[..at], &kept[at + 1..]].concat();
                assert!(is_linearizable(model, &all, &rest), "{rest:?} of\n{text}");
            }
            witnesses += 1;
        }
        assert!(witnesses > 150, "{witnesses}");
    }
}
