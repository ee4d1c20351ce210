//! Workloads of Jepsen and Maelstrom that promise invariants, and no order of their operations.
//!
//! Each check evaluates its definition in docs/histories.md directly. Nothing is searched, so there
//! is no certificate to verify.

mod bank;
mod eventual;
mod kafka;

use std::collections::BTreeMap;

use rustc_hash::FxHashMap;

use crate::brief::shown;
use crate::history::{History, Operation};
use crate::keys::Keyed;
use crate::object::{Initial, Object, plain};
use crate::value::Value;

/// The reason why a workload's invariants are not known to hold.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Objection {
    /// They are violated: a sentence, and the places of the operations in it.
    Violated(String, Vec<usize>),
    /// The history does not tell: a sentence.
    Undecided(String),
}

/// An operation with its place in the history.
type Placed<'h> = (usize, &'h Operation);

/// The history that is checked.
#[derive(Clone, Copy)]
struct Check<'h> {
    history: &'h History,
    /// The places of the operations on one key.
    places: &'h [usize],
    name: &'h dyn Fn(&Operation) -> String,
}

/// Checks the invariants of a workload. `name` says in a sentence who made an operation.
///
/// # Errors
///
/// Unless they hold. They do in every history of an object without [`Object::invariant`].
pub fn check(
    history: &History,
    initial: &Initial,
    name: &dyn Fn(&Operation) -> String,
) -> Result<(), Objection> {
    let mut keys: BTreeMap<Option<&Value>, Vec<usize>> = BTreeMap::new();
    for (at, one) in history.operations.iter().enumerate() {
        keys.entry(one.key.as_ref().filter(|_| has_keys(history.object))).or_default().push(at);
    }
    let mut verdict = Ok(());
    for (key, places) in &keys {
        let check = Check { history, places, name };
        let found = match history.object {
            Object::Broadcast | Object::GSet => check.elements(),
            Object::PnCounter => check.sums(initial),
            Object::Bank | Object::OverdraftBank => check.balances(initial),
            Object::Kafka => check.logs(),
            Object::UniqueIds => check.ids(),
            Object::Echo => check.echoes(),
            _ => Ok(()),
        };
        let on = key.map(|key| format!("on key {}, ", shown(key))).unwrap_or_default();
        match found {
            Ok(()) => {}
            Err(Objection::Undecided(why)) => {
                verdict = verdict.and(Err(Objection::Undecided(on + &why)));
            }
            Err(Objection::Violated(why, places)) => {
                return Err(Objection::Violated(on + &why, places));
            }
        }
    }
    verdict
}

/// True if a history of a workload may be about several independent objects, one for each key.
pub(crate) fn has_keys(object: Object) -> bool {
    !matches!(object, Object::Kafka | Object::UniqueIds | Object::Echo)
}

/// A sentence on a value that an operation of a workload cannot have.
pub(crate) fn misfit(object: Object, one: &Operation) -> Option<String> {
    let (input, output) = (&one.call.input, one.call.output.as_ref());
    let is_set = |value: &&Value| matches!(value, Value::List(_) | Value::Set(_) | Value::Nil);
    match object {
        Object::PnCounter if !is_read(one) && input.as_int().is_none() => {
            Some(format!("an addition to a counter is an integer, and {} is none", shown(input)))
        }
        Object::Broadcast | Object::GSet if is_read(one) => output
            .filter(|value| !is_set(value))
            .map(|value| format!("a read gives a list or a set, and {} is none", shown(value))),
        _ => None,
    }
}

/// The workload that a history is of, if its operations say so.
pub(crate) fn recognise(history: &History, names: &[&str]) -> Option<Object> {
    let has = |name: &str| names.iter().any(|one| plain(one) == name);
    let all = || history.operations.iter().chain(&history.failed);
    let is_kafka = |one: &Operation| kafka::steps(&one.call.input).next().is_some();
    let reads_numbers = || {
        let keyed = Keyed::recognise(history);
        let mut reads = all().filter(|one| is_read(one)).filter_map(|one| one.call.output.as_ref());
        reads.any(|answer| matches!(keyed.value(answer), Value::Int(_)))
    };
    let object = match () {
        () if has("broadcast") => Object::Broadcast,
        () if has("transfer") => Object::Bank,
        () if has("generate") => Object::UniqueIds,
        () if has("echo") => Object::Echo,
        () if has("finalread") && has("add") && reads_numbers() => Object::PnCounter,
        () if has("finalread") && has("add") => Object::GSet,
        () if (has("send") || has("poll") || has("txn")) && all().any(is_kafka) => Object::Kafka,
        () => return None,
    };
    names.iter().all(|name| object.canonical(name).is_some()).then_some(object)
}

fn is_read(one: &Operation) -> bool {
    matches!(&*plain(&one.call.name), "read" | "finalread")
}

/// True for a read or a poll that was made after all faults had ended and the system had settled.
fn is_final(one: &Operation) -> bool {
    one.call.name.starts_with("final-")
}

fn violated(because: String, operations: &[Placed<'_>]) -> Result<(), Objection> {
    let mut places: Vec<usize> = operations.iter().map(|(at, _)| *at).collect();
    places.sort_unstable();
    places.dedup();
    Err(Objection::Violated(because, places))
}

impl<'h> Check<'h> {
    fn operations(self) -> impl Iterator<Item = Placed<'h>> + Clone {
        self.places.iter().map(move |at| (*at, &self.history.operations[*at]))
    }

    /// The operations that were answered, with their answers.
    fn answers(self) -> impl Iterator<Item = (Placed<'h>, &'h Value)> + Clone {
        self.operations().filter_map(|one| Some((one, one.1.call.output.as_ref()?)))
    }

    fn who(self, (_, operation): Placed<'_>) -> String {
        (self.name)(operation)
    }

    fn ids(self) -> Result<(), Objection> {
        let mut seen = FxHashMap::default();
        for (one, id) in self.answers() {
            if let Some(first) = seen.insert(id, one) {
                let (id, who, other) = (shown(id), self.who(first), self.who(one));
                let because = match who == other {
                    true => format!("{who} made the id {id} twice"),
                    false => format!("{who} and {other} both made the id {id}"),
                };
                return violated(because, &[first, one]);
            }
        }
        Ok(())
    }

    fn echoes(self) -> Result<(), Objection> {
        for (one, answer) in self.answers() {
            let (asked, echo) = (&one.1.call.input, answer.field("echo").unwrap_or(answer));
            if echo != asked {
                return violated(
                    format!("{} answers {} to {}", self.who(one), shown(echo), shown(asked)),
                    &[one],
                );
            }
        }
        Ok(())
    }
}
