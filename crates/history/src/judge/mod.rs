//! The judge: is a history linearizable (Herlihy and Wing, TOPLAS 1990)? Each key is judged on its
//! own, which is enough (their theorem 1).

mod least;
mod witness;

use std::collections::HashMap;
use std::time::{Duration, Instant};

use rustc_hash::FxBuildHasher;

use crate::event::{BadHistory, Recording};
use crate::history::{History, Operation, pair};
use crate::lists::Subject;
use crate::model::Model;
use crate::models::{
    Container, Contents, Counter, Etcd, Lock, Modelled, Order as Takes, Registers, Semaphore,
    Versioned,
};
use crate::object::{Initial, Object};
use crate::part::{Fast, Machine, Part};
use crate::search::{Limits, Outcome, Spent, in_depth, search};
use crate::value::Value;

pub(crate) use least::least_part;
use least::{Work, least};
pub use witness::{Shows, Witness};

/// The answer of a judge.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Verdict {
    /// Some order of the operations explains every answer.
    Holds,
    /// None does, and these operations show it.
    Violated(Witness),
    /// The search was given up before it was known.
    Inconclusive(Spent),
}

/// A verdict, and the work that it took.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Judgement {
    /// The verdict.
    pub verdict: Verdict,
    /// The number of keys.
    pub keys: usize,
    /// The number of keys that were judged by the search; the others have unique values.
    pub searched: usize,
    /// The number of configurations that were looked at.
    pub configurations: u64,
}

/// Judges a history within limits. They bind the search of each key, and the way to a smaller
/// witness; a key may take half of the time that is left, so that each is looked at.
#[must_use]
pub fn judge(history: &History, limits: Limits) -> Judgement {
    judge_from(history, &Initial::Usual, limits)
}

/// Judges a history of an object that has this value at first.
#[must_use]
pub fn judge_from(history: &History, initial: &Initial, limits: Limits) -> Judgement {
    judge_with(history, |_| initial.clone(), limits)
}

/// Judges a history of an object whose keys have these values at first.
pub(crate) fn judge_with(
    history: &History,
    initial: impl Fn(Option<&Value>) -> Initial,
    limits: Limits,
) -> Judgement {
    let object = history.object;
    each_key(keys_of(history), limits, |operations, key| {
        let of = operations.first().and_then(|(_, one)| one.key.as_ref());
        key.judge(&*part_of(object, operations, &initial(of)))
    })
}

/// Judges a recording by a model of your own.
///
/// # Errors
///
/// If an answer has no invocation.
pub fn judge_by<M: Model>(
    model: &M,
    recording: Recording,
    limits: Limits,
) -> Result<Judgement, BadHistory> {
    let operations = pair(recording.events)?.operations;
    let keys = by_key(&operations, true);
    Ok(each_key(keys, limits, |operations, key| key.judge(&Modelled::new(model, operations))))
}

/// The longest time that is spent on a smaller witness.
const LEAST_MAX: Duration = Duration::from_secs(3);

/// The configurations that a key may take in the first turn, and how much more in each next one. So
/// a violation that is found soon does not wait for keys that take long.
const FIRST_TURN: u64 = 2_000;
const MORE: u64 = 8;

fn each_key<'h>(
    keys: Vec<Keyed<'h>>,
    limits: Limits,
    mut judge: impl FnMut(&[(usize, &'h Operation)], &mut OneKey) -> Came,
) -> Judgement {
    let mut judgement =
        Judgement { verdict: Verdict::Holds, keys: keys.len(), searched: 0, configurations: 0 };
    let mut left = keys;
    let mut turn = if left.len() > 1 { FIRST_TURN } else { u64::MAX };
    while !left.is_empty() {
        let count = left.len();
        let mut again = Vec::new();
        for (number, (key, operations)) in left.into_iter().enumerate() {
            let share = if number + 1 == count { limits } else { half(limits) };
            let share = Limits { configurations: turn.min(limits.configurations), ..share };
            let mut one =
                OneKey { work: Work { limits, configurations: 0 }, share, searched: false };
            let came = judge(&operations, &mut one);
            judgement.configurations += one.work.configurations;
            let is_turn_over = matches!(came, Came::Stopped(Spent::Configurations));
            judgement.searched += usize::from(one.searched && !is_turn_over);
            match came {
                Came::Holds => {}
                Came::Stopped(_) if is_turn_over && turn < limits.configurations => {
                    again.push((key, operations));
                }
                Came::Stopped(spent) => judgement.verdict = Verdict::Inconclusive(spent),
                Came::Violated(witness) => {
                    judgement.verdict = Verdict::Violated(Witness { key: key.cloned(), ..witness });
                    return judgement;
                }
            }
        }
        (left, turn) = (again, turn.saturating_mul(MORE));
    }
    judgement
}

/// The same limits with half of the time that is left.
pub(crate) fn half(limits: Limits) -> Limits {
    let now = Instant::now();
    let halved = |deadline: Instant| now + deadline.saturating_duration_since(now) / 2;
    Limits { deadline: limits.deadline.map(halved), ..limits }
}

pub(crate) type Keyed<'h> = (Option<&'h Value>, Vec<(usize, &'h Operation)>);

/// The operations of a history by key.
pub(crate) fn keys_of(history: &History) -> Vec<Keyed<'_>> {
    // What one of several registers shows may be needed to explain another.
    by_key(&history.operations, history.object != Object::Registers)
}

fn by_key(operations: &[Operation], apart: bool) -> Vec<Keyed<'_>> {
    let mut places: HashMap<Option<&Value>, usize, FxBuildHasher> = HashMap::default();
    let mut keys: Vec<Keyed<'_>> = Vec::new();
    for (at, operation) in operations.iter().enumerate() {
        let key = operation.key.as_ref().filter(|_| apart);
        let place = *places.entry(key).or_insert(keys.len());
        if place == keys.len() {
            keys.push((key, Vec::new()));
        }
        keys[place].1.push((at, operation));
    }
    keys
}

/// An order of the operations on one key that explains every answer, by their places in the
/// history. What took effect without an answer is in it.
pub type Order = (Option<Value>, Vec<usize>);

/// Finds an order for each key, if the history is linearizable. Keys for which none is found within
/// the limits have none.
#[must_use]
pub fn explain(history: &History, initial: &Initial, limits: Limits) -> Vec<Order> {
    let order = |(key, operations): Keyed<'_>| {
        let part = part_of(history.object, &operations, initial);
        let all: Vec<u32> = (0..part.count()).collect();
        let Machine { mut object, spans } = part.machine(&all);
        let found = match in_depth(&mut *object, &spans, limits, &mut 0) {
            Outcome::Linearizable(order) => order.into_iter().map(|at| part.origin(at)).collect(),
            _ => Vec::new(),
        };
        (key.cloned(), found)
    };
    keys_of(history).into_iter().map(order).collect()
}

/// Makes the operations on one key ready for a search, by the model of the object.
pub(crate) fn part_of<'h>(
    object: Object,
    operations: &[(usize, &'h Operation)],
    initial: &Initial,
) -> Box<dyn Part + 'h> {
    let start = match initial {
        Initial::Value(value) => value.clone(),
        Initial::Usual | Initial::Unknown => Value::Nil,
    };
    let number = |usual: i64| start.as_int().unwrap_or(usual);
    let lock = |owned, reentrant| Lock { owned, reentrant };
    let plain: Vec<&Operation> = operations.iter().map(|(_, one)| *one).collect();
    let inside = start.as_list().unwrap_or_default();
    let contents = |order| {
        let container = Container::new(order, &plain, inside);
        Box::new(Contents::new(container, operations, inside.is_empty()))
    };
    let with = With { operations };
    match object {
        Object::Register | Object::Cas | Object::Kv | Object::Log | Object::Lock => {
            Box::new(Subject::new(object, operations, initial))
        }
        Object::Versioned => with.model(Versioned::new(initial)),
        Object::Registers | Object::Lists => with.model(Registers::new(initial)),
        Object::OwnedLock => with.model(lock(true, false)),
        Object::ReentrantLock => with.model(lock(true, true)),
        Object::FencedLock => with.model(lock(false, false)),
        Object::Semaphore => with.model(Semaphore { permits: number(1) }),
        Object::Queue => contents(Takes::First),
        Object::Bag => contents(Takes::Any),
        Object::Stack => contents(Takes::Last),
        Object::Set => contents(Takes::Named),
        Object::Counter => with.model(Counter { start: number(0) }),
        Object::Etcd => Box::new(Etcd::new(operations)),
    }
}

/// Operations that are put together with a model.
struct With<'o, 'h> {
    operations: &'o [(usize, &'h Operation)],
}

impl<'h> With<'_, 'h> {
    fn model<M: Model + 'h>(&self, model: M) -> Box<dyn Part + 'h> {
        Box::new(Modelled::new(model, self.operations))
    }
}

enum Came {
    Holds,
    Violated(Witness),
    Stopped(Spent),
}

/// A witness of operations that are known to be enough.
fn shown(part: &dyn Part, mut pins: Vec<u32>) -> Witness {
    pins.sort_unstable();
    let broke = pins.iter().max_by_key(|at| part.span(**at).returned);
    let broke = broke.map(|at| part.origin(*at));
    let operations = pins.into_iter().map(|at| part.origin(at)).collect();
    Witness { key: None, operations, shows: Shows::Enough, broke, states: Vec::new() }
}

/// The work on one key.
struct OneKey {
    work: Work,
    share: Limits,
    searched: bool,
}

impl OneKey {
    fn judge(&mut self, part: &dyn Part) -> Came {
        let pins = match part.fast() {
            Fast::Holds => return Came::Holds,
            Fast::Violated(pins) if self.share.shrinks => Some(pins),
            Fast::Violated(pins) | Fast::Shown(pins) => return Came::Violated(shown(part, pins)),
            Fast::Unfit => None,
        };
        self.searched = pins.is_none();
        let all: Vec<u32> = (0..part.count()).collect();
        let Machine { mut object, spans } = part.machine(&all);
        let looked = &mut self.work.configurations;
        let mut states = Vec::new();
        let stuck = match search(&mut *object, &spans, self.share, looked) {
            Outcome::Not(stuck) => {
                states.extend(stuck.states.iter().map(|state| object.show(*state)));
                Some(stuck.place)
            }
            Outcome::Linearizable(_) if pins.is_none() => return Came::Holds,
            Outcome::Stopped(spent) if pins.is_none() => return Came::Stopped(spent),
            // It is known to be violated, but not where.
            _ => None,
        };
        let broke = stuck.and_then(|place| part.answered_at(place));
        let soon = Instant::now().checked_add(LEAST_MAX);
        let deadline = self.work.limits.deadline;
        self.work.limits.deadline = deadline.into_iter().chain(soon).min();
        let (operations, shows) = least(part, broke, pins, &mut self.work);
        let broke = broke.map(|at| part.origin(at));
        Came::Violated(Witness { key: None, operations, shows, broke, states })
    }
}
