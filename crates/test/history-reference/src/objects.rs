//! Small histories of single operations. Each object is a function from a state and a request to an
//! answer: the store runs it, and the reference tries it in every order.

use std::collections::HashSet;

use fastrand::Rng;
use quorate_history::{Consistency, Initial, Object, Promise, Value};

use crate::Case;
use crate::schedule::{Fate, Stage, Timing, text, turns};

/// The objects, with the names of their operations.
const OBJECTS: [(Object, &[&str]); 16] = [
    (Object::Register, &["read", "write"]),
    (Object::Cas, &["read", "write", "cas"]),
    (Object::Versioned, &["read", "write"]),
    (Object::Kv, &["get", "put", "append", "cas"]),
    (Object::Log, &["read", "append"]),
    (Object::Lock, &["acquire", "release"]),
    (Object::OwnedLock, &["acquire", "release"]),
    (Object::ReentrantLock, &["acquire", "release"]),
    (Object::FencedLock, &["acquire", "release"]),
    (Object::Semaphore, &["acquire", "acquire", "release"]),
    (Object::Queue, &["enqueue", "dequeue"]),
    (Object::Bag, &["enqueue", "dequeue"]),
    (Object::Stack, &["push", "pop"]),
    (Object::Set, &["add", "add", "read", "remove", "contains"]),
    (Object::Counter, &["add", "read"]),
    (Object::FetchAndAdd, &["add", "read"]),
];

/// The permits of a semaphore.
const PERMITS: usize = 3;

/// Every object's state is a list of numbers, and one number more: a version, a sum or a token.
#[derive(Clone, Default, PartialEq, Eq, Hash)]
struct State(Vec<usize>, usize);

#[derive(Clone)]
struct Operation {
    timing: Timing,
    name: &'static str,
    /// The value, and for a compare-and-set the one that it expects. 0 is nil.
    value: usize,
    old: usize,
    answer: String,
}

#[derive(Clone, Copy)]
struct Model {
    object: Object,
    /// True if additions to a set are answered with true or false.
    tells: bool,
    /// The value of a register at first; 0 is nil.
    first: usize,
}

impl Model {
    fn text(self, values: &[usize]) -> String {
        let words = || values.iter().filter(|value| **value > 0).map(usize::to_string);
        match self.object {
            Object::Kv => format!("\"{}\"", words().collect::<String>()),
            _ => words().next().unwrap_or("nil".into()),
        }
    }

    fn request(self, one: &Operation) -> String {
        match (self.object, one.name) {
            (Object::Versioned, "write") => format!("[nil {}]", one.value),
            (_, "cas") => format!("[{} {}]", self.text(&[one.old]), self.text(&[one.value])),
            (Object::Semaphore, _) => one.value.to_string(),
            (_, "read" | "get" | "dequeue" | "pop" | "acquire" | "release") => "nil".into(),
            _ => self.text(&[one.value]),
        }
    }

    /// Every answer that an operation can have in a state, with the state after it.
    fn outcomes(self, state: &State, one: &Operation) -> Vec<(String, State)> {
        let (State(mut list, mut number), value, done) =
            (state.clone(), one.value, self.request(one));
        let (holder, has) = (one.timing.process, list.contains(&value));
        let answer = match (self.object, one.name) {
            (Object::Counter | Object::FetchAndAdd, name) => {
                number += if name == "add" { value } else { 0 };
                (if self.object == Object::Counter { number } else { state.1 }).to_string()
            }
            (Object::Versioned, name) => {
                if name == "write" {
                    (list, number) = (vec![value], number + 1);
                }
                format!("[{number} {}]", self.text(&list))
            }
            (Object::Log | Object::Set, "read") => format!("{list:?}"),
            (_, "read" | "get") => self.text(&list),
            (_, "cas") if self.text(&list) != self.text(&[one.old]) => "false".into(),
            (_, "write" | "put" | "cas") => (list = vec![value], done).1,
            (_, "append" | "enqueue" | "push") => (list.push(value), done).1,
            (_, "dequeue" | "pop") if !list.is_empty() => {
                let places = match self.object {
                    Object::Queue => 0..1,
                    Object::Stack => list.len() - 1..list.len(),
                    _ => 0..list.len(),
                };
                return places
                    .map(|at| {
                        (list[at].to_string(), State([&list[..at], &list[at + 1..]].concat(), 0))
                    })
                    .collect();
            }
            (_, "dequeue" | "pop") => "nil".into(),
            (Object::Set, name) => {
                list.retain(|other| *other != value || name == "contains");
                list.extend((name == "add").then_some(value));
                list.sort_unstable();
                if name == "add" && !self.tells {
                    done
                } else {
                    (has != (name == "add")).to_string()
                }
            }
            // The list has the permits that were given back, and the number those that were taken.
            (Object::Semaphore, "release") => (list.resize(list.len() + value, 0), done).1,
            (Object::Semaphore, _) if number + value <= PERMITS + list.len() => {
                (number += value, done).1
            }
            (Object::Semaphore, _) => return Vec::new(),
            (Object::Lock | Object::FencedLock, "release") if !list.is_empty() => {
                (list.clear(), done).1
            }
            (_, "release") if list.last() == Some(&holder) => (list.pop(), done).1,
            (Object::FencedLock, "acquire")
                if list.is_empty() && one.timing.fate == Fate::Answered =>
            {
                let token = |token: usize| (token.to_string(), State(vec![holder], token));
                return (number + 1..number + 30).map(token).collect();
            }
            (Object::ReentrantLock, "acquire") if list.last() == Some(&holder) => {
                (list.push(holder), done).1
            }
            (_, "acquire") if list.is_empty() => (list.push(holder), done).1,
            _ => return Vec::new(),
        };
        vec![(answer, State(list, number))]
    }
}

pub(crate) fn draw(random: &mut Rng) -> Case {
    let (object, mut names) = OBJECTS[random.usize(..OBJECTS.len())];
    if object == Object::Set && random.bool() {
        names = &names[..3];
    }
    let model = Model { object, tells: random.bool(), first: 0 };
    let consistency = match random.u32(..4) {
        0 => Consistency::Sequential,
        1 | 2 if object == Object::Register => Consistency::Causal,
        _ => Consistency::Linearizable,
    };
    let mut all = run(random, model, names, consistency);
    let answered: Vec<usize> =
        (0..all.len()).filter(|at| all[*at].timing.fate == Fate::Answered).collect();
    if let Some(at) = random.choice(&answered).filter(|_| random.bool()) {
        // An answer that fits some other state.
        let list = (0..random.usize(usize::from(object == Object::Versioned)..3))
            .map(|_| random.usize(1..4))
            .collect();
        let state = State(list, random.usize(..4));
        let other = random
            .choice(model.outcomes(&state, &all[*at]).into_iter().take(2).collect::<Vec<_>>());
        all[*at].answer = other.map_or(all[*at].answer.clone(), |(answer, _)| answer);
    }
    // These show nothing, or are read as Jepsen's, in which an answer repeats its request.
    let is_write = |one: &Operation| {
        one.answer == model.request(one)
            && !matches!(
                one.name,
                "cas" | "acquire" | "release" | "read" | "get" | "pop" | "dequeue"
            )
    };
    let additions = || {
        answered.iter().map(|at| &all[*at]).filter(|one| one.name == "add" && object != Object::Set)
    };
    if answered.iter().all(|at| is_write(&all[*at]))
        || additions().next().is_some() && additions().all(is_write)
    {
        return draw(random);
    }
    let events =
        all.iter().map(|one| (one.timing, one.name, model.request(one), one.answer.clone()));
    let text = text(events);
    all.retain(|one| one.timing.fate != Fate::Failed);
    let precedes = |one: usize, other: usize| {
        let (one, other) = (all[one].timing, all[other].timing);
        one.precedes(other)
            && (consistency == Consistency::Linearizable || one.process == other.process)
    };
    let is_unknown = matches!(object, Object::Register | Object::Cas)
        && consistency != Consistency::Causal
        && random.u32(..4) == 0;
    // No value is above 9, so 10 stands for all others.
    let holds = (0..=if is_unknown { 10 } else { 0 }).any(|first| match consistency {
        Consistency::Causal => is_causal(model, &all, &precedes),
        _ => has_order(Model { first, ..model }, &all, &precedes),
    });
    let initial = match object {
        _ if is_unknown => Initial::Unknown,
        Object::Semaphore => Initial::Value(Value::Int(PERMITS as i64)),
        _ => Initial::Value(Value::Nil),
    };
    Case { text, object, initial, promise: Promise::Operations(consistency), holds }
}

/// Runs clients against a store. A faulty one now and then runs a request on an older state, and
/// keeps the result or forgets it.
fn run(
    random: &mut Rng,
    model: Model,
    names: &[&'static str],
    consistency: Consistency,
) -> Vec<Operation> {
    let (clients, percent, is_faulty) =
        (random.usize(1..=4), [0, 15][random.usize(..2)], random.bool());
    let is_unique = consistency == Consistency::Causal || random.bool();
    let mut processes: Vec<usize> = (0..clients).collect();
    let (mut all, mut states): (Vec<Operation>, _) = (Vec::new(), vec![State::default()]);
    for (place, turn) in turns(random.u64(..), clients, random.usize(2..=9)).enumerate() {
        match turn.stage {
            Stage::Invoke => {
                let timing = Timing {
                    process: processes[turn.client],
                    invoked: place,
                    ended: 0,
                    fate: Fate::draw(random, percent),
                };
                let name = names[random.usize(..names.len())];
                let is_new = is_unique
                    && !matches!(name, "remove" | "contains")
                    && model.object != Object::Semaphore;
                let value = if is_new { turn.request + 1 } else { random.usize(1..4) };
                all.push(Operation {
                    timing,
                    name,
                    value,
                    old: random.usize(..4),
                    answer: String::new(),
                });
            }
            Stage::Begin => {}
            Stage::Effect => {
                let one = &mut all[turn.request];
                let is_stale = is_faulty && random.u32(..3) == 0;
                let state =
                    &states[if is_stale { random.usize(..states.len()) } else { states.len() - 1 }];
                match random
                    .choice(model.outcomes(state, one).into_iter().take(2).collect::<Vec<_>>())
                {
                    None => one.timing.fate = Fate::Failed,
                    Some((answer, after)) => {
                        one.answer = answer;
                        states.extend(
                            (one.timing.fate.takes_effect() && (!is_stale || random.bool()))
                                .then_some(after),
                        );
                    }
                }
            }
            Stage::Answer => {
                all[turn.request].timing.ended = place;
                processes[turn.client] +=
                    if all[turn.request].timing.fate.word() == "info" { clients } else { 0 };
            }
        }
    }
    all
}

/// True if an order of the answered operations and any others explains all answers.
fn has_order(model: Model, all: &[Operation], precedes: &dyn Fn(usize, usize) -> bool) -> bool {
    let is_answered = |at: usize| all[at].timing.fate == Fate::Answered;
    let first = State((model.first > 0).then_some(model.first).into_iter().collect(), 0);
    let (mut next, mut seen) = (vec![(0_u32, first)], HashSet::new());
    while let Some((done, state)) = next.pop() {
        let left: Vec<usize> = (0..all.len()).filter(|at| done >> at & 1 == 0).collect();
        if !left.iter().any(|at| is_answered(*at)) {
            return true;
        }
        for &at in left.iter().filter(|at| !left.iter().any(|other| precedes(*other, **at))) {
            for (answer, after) in model.outcomes(&state, &all[at]) {
                if (!is_answered(at) || is_same(model, &answer, &all[at].answer))
                    && seen.insert((done | 1 << at, after.clone()))
                {
                    next.push((done | 1 << at, after));
                }
            }
        }
    }
    false
}

/// True if two answers are the same. The order in which a set is read does not count.
fn is_same(model: Model, one: &str, other: &str) -> bool {
    let sorted = |text: &str| {
        let mut bytes = text.as_bytes().to_vec();
        bytes.sort_unstable();
        bytes
    };
    one == other || model.object == Object::Set && sorted(one) == sorted(other)
}

/// Causal memory (Ahamad and others, 1995), for unique values: for each process, an order of all
/// operations keeps the causal order and explains the reads of that process.
fn is_causal(model: Model, all: &[Operation], in_session: &dyn Fn(usize, usize) -> bool) -> bool {
    let is_read = |one: &Operation| one.name == "read" && one.timing.fate == Fate::Answered;
    let reads_from = |write: usize, read: usize| {
        all[write].name == "write"
            && is_read(&all[read])
            && all[read].answer == all[write].value.to_string()
    };
    let causes = |one: usize, other: usize| in_session(one, other) || reads_from(one, other);
    all.iter().filter(|one| is_read(one)).all(|reader| {
        let mut view = all.to_vec();
        // The reads of the others stay in the view as causes, with any answer. They come before
        // whatever they cause, and so take effect if anything that they cause does.
        for one in view
            .iter_mut()
            .filter(|one| is_read(one) && one.timing.process != reader.timing.process)
        {
            one.timing.fate = Fate::Unanswered { takes_effect: true };
        }
        has_order(model, &view, &causes)
    })
}
