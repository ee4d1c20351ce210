//! The reason for a verdict, in one sentence.

use std::fmt::Display;

use crate::brief::brief;
use crate::history::{History, Operation};
use crate::judge::{Shows, Witness};
use crate::keys::{found, left};
use crate::object::Object;
use crate::value::Value;

impl Witness {
    /// The reason why no order explains the history: a sentence without its full stop.
    #[must_use]
    pub fn reason(&self, history: &History) -> String {
        let about = Reason { witness: self, history };
        let broke = self.broke.and_then(|at| history.operations.get(at));
        let shown = self.operations.iter().filter_map(|at| history.operations.get(*at));
        shown
            .chain(broke)
            .find_map(|one| about.unwritten(one).or_else(|| about.duplicate(one)))
            .or_else(|| about.counts(broke?))
            .or_else(|| about.misplaced())
            .or_else(|| about.states(broke?))
            .unwrap_or_else(|| "no order of the operations explains all answers".into())
    }

    /// The assumption under which the operations alone show the violation, if there is one.
    #[must_use]
    pub fn assumes(&self, history: &History) -> String {
        let line = |at: &usize| history.operations.get(*at).map_or(0, |one| one.line);
        match &self.shows {
            Shows::Least => "these operations are enough, and no fewer are".into(),
            Shows::Enough => "these operations are enough; fewer may be".into(),
            Shows::Since(at) => {
                format!("these operations are enough, whatever happened before line {}", line(at))
            }
            Shows::Latest => "these are only the latest operations before that answer".into(),
        }
    }
}

struct Reason<'r> {
    witness: &'r Witness,
    history: &'r History,
}

impl Reason<'_> {
    fn same_key(&self, one: &&Operation) -> bool {
        one.key == self.witness.key
    }

    /// An operation found a value that nobody had written by then.
    fn unwritten(&self, one: &Operation) -> Option<String> {
        let object = self.history.object;
        let returned = one.returned?;
        for (key, value) in found(object, one) {
            let text = short(value);
            let wrote = |other: &&Operation| left(other).contains(&(key, value));
            let mut writes = self.history.operations.iter().filter(wrote);
            if writes.clone().any(|write| write.invoked < returned) {
                continue;
            }
            let in_time = |write: &&Operation| wrote(write) && write.invoked < returned;
            let failed = self.history.failed.iter().find(in_time);
            let why = match (failed, writes.next()) {
                (Some(failed), _) => format!(
                    "{text} was written only in line {}, and that is marked as failed. What timed \
                     out must be marked as info: it may take effect",
                    failed.line
                ),
                (None, Some(later)) => format!(
                    "nobody had asked to write {text} by then; the first who did is in line {}",
                    later.line
                ),
                (None, None) => format!("nobody ever wrote {text}"),
            };
            return Some(format!("{}: {why}", named(one)));
        }
        None
    }

    /// A read of a set has an element twice.
    fn duplicate(&self, one: &Operation) -> Option<String> {
        let Some(Value::List(all) | Value::Set(all)) = &one.call.output else { return None };
        let mut seen = std::collections::BTreeSet::new();
        let twice =
            all.iter().find(|value| self.history.object == Object::Set && !seen.insert(*value))?;
        Some(format!("{}: the set has {} twice", named(one), short(twice)))
    }

    /// More was acquired than released, or the other way round.
    fn counts(&self, broke: &Operation) -> Option<String> {
        let what = match self.history.object {
            Object::Lock | Object::OwnedLock | Object::FencedLock => "the lock",
            _ => return None,
        };
        let until = broke.returned?;
        let named = |name: &str, is: fn(&Operation, u32) -> bool| {
            let of =
                |one: &&Operation| self.same_key(one) && one.call.name == name && is(one, until);
            self.history.operations.iter().filter(of).count()
        };
        let answered = |one: &Operation, until| one.returned.is_some_and(|at| at <= until);
        let asked = |one: &Operation, until| one.invoked < until;
        let (acquired, to_release) = (named("acquire", answered), named("release", asked));
        let (released, to_acquire) = (named("release", answered), named("acquire", asked));
        let line = broke.line;
        if acquired > to_release + 1 {
            return Some(format!(
                "with line {line}, {what} was acquired {}, but {}",
                times(acquired),
                requests(to_release, "release"),
            ));
        }
        (released > to_acquire).then(|| {
            format!(
                "with line {line}, {what} was released {}, but {}",
                times(released),
                requests(to_acquire, "acquire"),
            )
        })
    }

    /// An element of a set or a queue is missing, or comes out of its turn.
    fn misplaced(&self) -> Option<String> {
        let (all, object) = (&self.history.operations, self.history.object);
        let shown = || self.witness.operations.iter().filter_map(|at| all.get(*at));
        let is = |one: &Operation, name: &str| self.same_key(&one) && one.call.name == name;
        let before = |one: &Operation, other: &Operation| {
            one.returned.is_some_and(|place| place < other.invoked)
        };
        // Nobody can have taken the element out by the end of that operation.
        let stays = |put: &Operation, until: &Operation| {
            let takes = |one: &Operation| {
                is(one, "remove") && one.call.input == put.call.input
                    || is(one, "dequeue") && one.gave(&put.call.input)
            };
            !all.iter().any(|one| takes(one) && !before(until, one))
        };
        let explain = |put: &Operation, one: &Operation| {
            let (value, line) = (short(&put.call.input), put.line);
            let found = one.call.output.as_ref()?;
            let is_other = |other: &Operation| is(other, "enqueue") && other.call.input == *found;
            let what = match (object, found) {
                (Object::Set, Value::List(all) | Value::Set(all)) if is(one, "read") => (!all
                    .contains(&put.call.input))
                .then(|| format!("{value} is missing, though it was added in line {line}")),
                (Object::Queue | Object::Bag, Value::Nil) if is(one, "dequeue") => {
                    Some(format!("it found nothing, but {value} of line {line} was still there"))
                }
                (Object::Queue, _) if is(one, "dequeue") => {
                    let mut others = all.iter().filter(|other| is_other(other));
                    others.all(|other| before(put, other)).then(|| {
                        format!("{value} of line {line} was put in earlier, and was still there")
                    })
                }
                _ => None,
            };
            let what = what.filter(|_| before(put, one) && stays(put, one))?;
            Some(format!("line {} (process {}): {what}", one.line, one.process))
        };
        let mut puts = shown().filter(|put| is(put, "add") || is(put, "enqueue"));
        puts.find_map(|put| shown().find_map(|one| explain(put, one)))
    }

    /// The states that the object could have when the answer came.
    fn states(&self, broke: &Operation) -> Option<String> {
        let states = &self.witness.states;
        let [first, rest @ ..] = &states[..] else { return None };
        let mut text = short(first);
        let shown = rest.len().min(2);
        for (at, state) in rest[..shown].iter().enumerate() {
            text.push_str(if at + 1 == rest.len() { " or " } else { ", " });
            text.push_str(&short(state));
        }
        let only = if rest.len() > shown { "" } else { "only " };
        let (object, verb) = match self.history.object {
            Object::Lock | Object::OwnedLock | Object::ReentrantLock | Object::FencedLock => {
                ("the lock", "be")
            }
            Object::Semaphore => ("the semaphore", "have"),
            Object::Queue | Object::Bag => ("the queue", "hold"),
            Object::Stack => ("the stack", "hold"),
            Object::Set => ("the set", "hold"),
            Object::Counter | Object::FetchAndAdd => ("the counter", "be"),
            Object::Log => ("the list", "hold"),
            Object::Kv | Object::Etcd => ("the store", "hold"),
            _ => ("the register", "hold"),
        };
        let but = if only.is_empty() { " or others then, but not that" } else { " then" };
        Some(format!("{}: {object} could {only}{verb} {text}{but}", named(broke)))
    }
}

/// The longest value in a sentence, in characters.
const VALUE_MAX: usize = 60;

fn short(value: &impl Display) -> String {
    brief(&value.to_string(), VALUE_MAX).into_owned()
}

fn named(one: &Operation) -> String {
    format!("line {} (process {}, {})", one.line, one.process, short(&one.call))
}

fn times(count: usize) -> String {
    if count == 1 { "once".into() } else { format!("{count} times") }
}

fn requests(count: usize, verb: &str) -> String {
    match count {
        0 => format!("nobody asked to {verb} it"),
        1 => format!("only one request asked to {verb} it"),
        _ => format!("only {count} requests asked to {verb} it"),
    }
}
