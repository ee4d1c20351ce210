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
    Container, Contents, Counter, Etcd, Lock, Modelled, Order as Takes, Semaphore, Versioned,
};
use crate::object::{Initial, Object};
use crate::part::{Fast, Machine, Part};
use crate::search::{Limits, Outcome, Spent, search};
use crate::value::Value;
use crate::verify;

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
    /// If it holds: the orders that show it. The verifier has replayed them.
    pub orders: Vec<Order>,
    /// What the verifier has rejected, if the checker or the verifier has a defect. The verdict is
    /// then inconclusive.
    pub defect: Option<String>,
}

impl Judgement {
    /// A judgement that holds, before any of so many keys was looked at.
    pub(crate) fn new(keys: usize) -> Self {
        let (searched, configurations, orders, defect) = Default::default();
        Self { verdict: Verdict::Holds, keys, searched, configurations, orders, defect }
    }

    /// Withdraws the verdict, since the verifier has rejected it.
    pub(crate) fn rejected(self, why: String) -> Self {
        Self {
            verdict: Verdict::Inconclusive(Spent::Methods),
            orders: Vec::new(),
            defect: Some(why),
            ..self
        }
    }
}

/// An order of operations that explains their answers.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Order {
    /// The key, if it is an order of the operations on one key of several.
    pub key: Option<Value>,
    /// The process, if it is the view of one: then it explains the answers of that process alone.
    pub process: Option<Value>,
    /// Their places in the history. One without an answer is in it if it took effect.
    pub operations: Vec<usize>,
}

/// Judges whether a history is linearizable. Transactions and workloads with invariants are
/// inconclusive here: [`Question`](crate::Question) judges every history.
///
/// The limits bind the search of each key, and the way to a smaller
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
    if history.object.has_transactions() || history.object.invariant().is_some() {
        return Judgement { verdict: Verdict::Inconclusive(Spent::Methods), ..Judgement::new(0) };
    }
    each_key(keys_of(history), limits, |operations, key| {
        let initial = initial(operations.first().and_then(|(_, one)| one.key.as_ref()));
        let part = part_of(history.object, operations, &initial);
        let some: Vec<usize> = operations.iter().map(|(at, _)| *at).collect();
        match key.judge(&*part) {
            Came::Holds(order) => {
                verify::linearization(history, &initial, &some, &order)?;
                if history.object == Object::Etcd {
                    replay(&*part, &order)?;
                }
                Ok(Came::Holds(order))
            }
            Came::Violated(mut witness) => {
                witness.is_verified = is_verified(history, &initial, (&some, &witness), false)?;
                Ok(Came::Violated(witness))
            }
            stopped => Ok(stopped),
        }
    })
}

/// The most operations on a key that the verifier tries as a whole if their witness does not do.
const WHOLE_MAX: usize = 16;

/// Has the verifier try every order of a witness, or of all operations `some` that it is among.
pub(crate) fn is_verified(
    history: &History,
    initial: &Initial,
    (some, witness): (&[usize], &Witness),
    by_process: bool,
) -> Result<bool, String> {
    let has_order = || Err("the operations that were found to have no order have one".into());
    if matches!(witness.shows, Shows::Least | Shows::Enough) {
        let others: Vec<usize> = some
            .iter()
            .copied()
            .filter(|at| witness.operations.binary_search(at).is_err())
            .collect();
        match verify::is_refuted(history, initial, (&witness.operations, &others), by_process) {
            Some(true) => return Ok(true),
            Some(false) if witness.shows == Shows::Least => return has_order(),
            _ => {}
        }
    }
    match (some.len() <= WHOLE_MAX)
        .then(|| verify::is_refuted(history, initial, (some, &[]), by_process))
        .flatten()
    {
        Some(false) => has_order(),
        refuted => Ok(refuted.is_some()),
    }
}

/// Replays an order on the checker's own model, where the verifier has none.
fn replay(part: &dyn Part, order: &[usize]) -> Result<(), String> {
    let numbers: HashMap<usize, u32, FxBuildHasher> =
        (0..part.count()).map(|at| (part.origin(at), at)).collect();
    let mut object = part.whole().object;
    let mut states = vec![object.start()];
    for at in order {
        let mut next = Vec::new();
        states.iter().for_each(|state| object.step(*state, numbers[at], &mut next));
        states = next;
    }
    if states.is_empty() { Err("an operation cannot have its answer".into()) } else { Ok(()) }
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
    Ok(each_key(by_key(&operations), limits, |some, key| {
        let part = Modelled::new(model, some);
        let came = key.judge(&part);
        if let Came::Holds(order) = &came {
            verify::times(
                &operations,
                &some.iter().map(|(at, _)| *at).collect::<Vec<_>>(),
                order,
                false,
            )?;
            replay(&part, order)?;
        }
        Ok(came)
    }))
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
    mut judge: impl FnMut(&[(usize, &'h Operation)], &mut OneKey) -> Result<Came, String>,
) -> Judgement {
    let mut judgement = Judgement::new(keys.len());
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
            let came = match judge(&operations, &mut one) {
                Ok(came) => came,
                Err(why) => return judgement.rejected(why),
            };
            judgement.configurations += one.work.configurations;
            let is_turn_over = matches!(came, Came::Stopped(Spent::Configurations));
            judgement.searched += usize::from(one.searched && !is_turn_over);
            match came {
                Came::Holds(operations) => {
                    judgement.orders.push(Order { key: key.cloned(), process: None, operations })
                }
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
    by_key(&history.operations)
}

fn by_key(operations: &[Operation]) -> Vec<Keyed<'_>> {
    let mut places: HashMap<Option<&Value>, usize, FxBuildHasher> = HashMap::default();
    let mut keys: Vec<Keyed<'_>> = Vec::new();
    for (at, operation) in operations.iter().enumerate() {
        let key = operation.key.as_ref();
        let place = *places.entry(key).or_insert(keys.len());
        if place == keys.len() {
            keys.push((key, Vec::new()));
        }
        keys[place].1.push((at, operation));
    }
    keys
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
        Object::Versioned => with.model(Versioned::new(initial)),
        Object::OwnedLock => with.model(lock(true, false)),
        Object::ReentrantLock => with.model(lock(true, true)),
        Object::FencedLock => with.model(lock(false, false)),
        Object::Semaphore => with.model(Semaphore { permits: number(1) }),
        Object::Queue => contents(Takes::First),
        Object::Bag => contents(Takes::Any),
        Object::Stack => contents(Takes::Last),
        Object::Set => contents(Takes::Named),
        Object::Counter | Object::FetchAndAdd => with.model(Counter {
            start: initial.known().map(|_| number(0)),
            fetches: object == Object::FetchAndAdd,
        }),
        Object::Etcd => Box::new(Etcd::new(operations)),
        _ => Box::new(Subject::new(object, operations, initial)),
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
    /// With the places of the operations in an order that shows it.
    Holds(Vec<usize>),
    Violated(Witness),
    Stopped(Spent),
}

/// A witness of operations that are known to be enough.
fn shown(part: &dyn Part, mut pins: Vec<u32>) -> Witness {
    pins.sort_unstable();
    let broke = pins.iter().max_by_key(|at| part.span(**at).returned);
    let broke = broke.map(|at| part.origin(*at));
    let operations = pins.into_iter().map(|at| part.origin(at)).collect();
    Witness {
        key: None,
        operations,
        shows: Shows::Enough,
        broke,
        states: Vec::new(),
        is_verified: false,
    }
}

/// The work on one key.
struct OneKey {
    work: Work,
    share: Limits,
    searched: bool,
}

impl OneKey {
    fn judge(&mut self, part: &dyn Part) -> Came {
        let holds =
            |order: Vec<u32>| Came::Holds(order.into_iter().map(|at| part.origin(at)).collect());
        let pins = match part.fast() {
            Fast::Holds(order) => return holds(order),
            Fast::Violated(pins) if self.share.shrinks => Some(pins),
            Fast::Violated(pins) | Fast::Shown(pins) => return Came::Violated(shown(part, pins)),
            Fast::Unfit => None,
        };
        self.searched = pins.is_none();
        let Machine { mut object, spans } = part.whole();
        let looked = &mut self.work.configurations;
        let mut states = Vec::new();
        let stuck = match search(&mut *object, &spans, self.share, looked) {
            Outcome::Not(stuck) => {
                states.extend(stuck.states.iter().map(|state| object.show(*state)));
                Some(stuck.place)
            }
            Outcome::Linearizable(order) => return holds(order),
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
        Came::Violated(Witness { key: None, operations, shows, broke, states, is_verified: false })
    }
}
