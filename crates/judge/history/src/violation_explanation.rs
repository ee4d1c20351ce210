//! Explains a linearizability violation in one sentence.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;

use crate::abbreviate::abbreviate;
use crate::history::{History, Operation};
use crate::linearizability::{ViolationWitness, WitnessMinimality};
use crate::object_type::{InitialValue, ObjectType};
use crate::search::UNOBSERVED_TEXT;
use crate::value::Value;
use crate::value_shapes::{observed_values, written_values};

const NO_ORDER: &str = "no linearization explains all results";

impl ViolationWitness {
    /// Returns a sentence, without a final full stop, that explains why the history is not
    /// linearizable.
    #[must_use]
    pub fn reason(&self, history: &History, initial: &InitialValue) -> String {
        let explainer = ViolationExplainer { witness: self, history };
        let first_failure = self.first_failure.and_then(|at| history.operations.get(at));
        let shown = self.operations.iter().filter_map(|at| history.operations.get(*at));
        let no_order = || match first_failure {
            Some(failure) => format!("{}: {NO_ORDER}", describe_operation(failure)),
            None => NO_ORDER.into(),
        };

        // The sentences about single values hold only of an object that begins empty.
        if initial.known() != Some(&Value::Nil) {
            return first_failure
                .and_then(|one| explainer.explain_possible_states(one))
                .unwrap_or_else(no_order);
        }
        shown
            .take(MAX_EXPLAINED_OPERATIONS)
            .chain(first_failure)
            .find_map(|one| {
                explainer.explain_unwritten_value(one).or_else(|| explainer.explain_duplicate(one))
            })
            .or_else(|| explainer.explain_lock_counts(first_failure?))
            .or_else(|| explainer.explain_misplaced_element())
            .or_else(|| explainer.explain_possible_states(first_failure?))
            .or_else(|| explainer.explain_stale_read(first_failure?))
            .unwrap_or_else(no_order)
    }

    /// Returns the history indices of its operations and of a write of each value that they read,
    /// in the order of invocation. A minimal violation can lack those writes.
    #[must_use]
    pub fn with_writes(&self, history: &History) -> Vec<usize> {
        let (mut shown, mut next) = (self.operations.clone(), 0);
        // A compare-and-set that is added has read a value too.
        while next < shown.len().min(MAX_EXPLAINED_OPERATIONS)
            && shown.len() < self.operations.len() + MAX_ADDED_WRITES
        {
            let writes = missing_writes(history, &history.operations[shown[next]], &shown);
            shown.extend(writes);
            next += 1;
        }
        shown.sort_unstable();
        shown
    }

    /// Returns a sentence that states whether the reported operations are a violation on their own,
    /// and under which assumption.
    #[must_use]
    pub fn minimality_note(&self, history: &History) -> String {
        let line = |at: &usize| history.operations.get(*at).map_or(0, |one| one.line);
        match &self.minimality {
            WitnessMinimality::Minimal => "these operations are a minimal violation".into(),
            WitnessMinimality::Sufficient => {
                "these operations are a violation, perhaps not a minimal one".into()
            }
            WitnessMinimality::SufficientSince(at) => {
                format!("these operations are a violation whatever preceded line {}", line(at))
            }
            WitnessMinimality::RecentOnly => {
                "these are only the last operations before the violation".into()
            }
        }
    }
}

/// The most operations of a witness that are looked into. Each can take a pass through the history.
const MAX_EXPLAINED_OPERATIONS: usize = 32;

/// A witness gets about this many writes at most. A read of more elements gets none.
const MAX_ADDED_WRITES: usize = 16;

/// Returns the value of `write` if `reader` has returned or expected it.
fn seen_value<'h>(
    object: ObjectType,
    reader: &Operation,
    write: &'h Operation,
) -> Option<&'h Value> {
    let (name, input, result) =
        (&*write.call.name, &write.call.input, reader.call.output.as_ref()?);
    let is_read = reader.call.name.ends_with("read");
    match (name, result) {
        _ if write.key != reader.key || write.invoked == reader.invoked => None,
        ("write" | "cas", Value::List(pair)) if object == ObjectType::Versioned => {
            let version = write.call.output.as_ref()?.as_list()?.first()?;
            (is_read && *version != Value::Nil && pair.first() == Some(version)).then_some(version)
        }
        ("append" | "add" | "broadcast", Value::List(all) | Value::Set(all)) if is_read => {
            all.contains(input).then_some(input)
        }
        ("append", Value::Text(text)) if is_read => {
            text.contains(input.as_name()?).then_some(input)
        }
        _ => {
            let (written, observed) =
                (written_values(write).pop()?, observed_values(object, reader));
            observed.contains(&written).then_some(written.1)
        }
    }
}

/// Returns a write for each value of `reader` that no operation of `shown` writes: the latest that
/// was invoked before the reader completed, or else the first one after that.
fn missing_writes(history: &History, reader: &Operation, shown: &[usize]) -> Vec<usize> {
    let all = &history.operations;
    let in_time = all.partition_point(|one| Some(one.invoked) < reader.returned);
    let shown_in_time = shown.iter().copied().filter(|at| *at < in_time);
    let mut writes = BTreeMap::new();
    for at in shown_in_time.chain((0..in_time).rev()).chain(in_time..all.len()) {
        if let Some(value) = seen_value(history.object, reader, &all[at]) {
            writes.entry(value).or_insert(at);
        }
        if writes.len() > MAX_ADDED_WRITES {
            return Vec::new();
        }
    }
    writes.into_values().filter(|at| !shown.contains(at)).collect()
}

struct ViolationExplainer<'r> {
    witness: &'r ViolationWitness,
    history: &'r History,
}

impl ViolationExplainer<'_> {
    fn same_key(&self, one: &&Operation) -> bool {
        one.key == self.witness.key
    }

    /// Explains a read of a value whose write had not been invoked when the read completed.
    fn explain_unwritten_value(&self, one: &Operation) -> Option<String> {
        let object = self.history.object;
        // A string may be made of several appends.
        let returned =
            one.returned.filter(|_| self.history.all().all(|it| it.call.name != "append"))?;
        for (key, value) in observed_values(object, one) {
            let text = short(value);
            let wrote = |other: &&Operation| written_values(other).contains(&(key, value));
            let mut writes = self.history.operations.iter().filter(wrote);
            if writes.clone().any(|write| write.invoked < returned) {
                continue;
            }
            let in_time = |write: &&Operation| wrote(write) && write.invoked < returned;
            let failed = self.history.failed.iter().find(in_time);
            let why = match (failed, writes.next()) {
                (Some(failed), _) => format!(
                    "{text} was written only in line {}, which is marked as failed. An operation \
                     that timed out must be marked as info: it may take effect",
                    failed.line
                ),
                (None, Some(later)) => format!(
                    "no write of {text} had been invoked by then; the first is in line {}",
                    later.line
                ),
                (None, None) => format!("no operation wrote {text}"),
            };
            return Some(format!("{}: {why}", describe_operation(one)));
        }
        None
    }

    /// Explains a read of a set that contains an element twice.
    fn explain_duplicate(&self, one: &Operation) -> Option<String> {
        let Some(Value::List(all) | Value::Set(all)) = &one.call.output else { return None };
        let mut seen = BTreeSet::new();
        let twice = all
            .iter()
            .find(|value| self.history.object == ObjectType::Set && !seen.insert(*value))?;
        Some(format!("{}: the set has {} twice", describe_operation(one), short(twice)))
    }

    /// Explains a lock that was acquired more often than its releases allow, or conversely.
    fn explain_lock_counts(&self, first_failure: &Operation) -> Option<String> {
        let what = match self.history.object {
            ObjectType::Lock | ObjectType::OwnedLock | ObjectType::FencedLock => "the lock",
            _ => return None,
        };
        let until = first_failure.returned?;
        let count = |name: &str, is: fn(&Operation, u32) -> bool| {
            let of =
                |one: &&Operation| self.same_key(one) && one.call.name == name && is(one, until);
            self.history.operations.iter().filter(of).count()
        };
        let completed = |one: &Operation, until| one.returned.is_some_and(|at| at <= until);
        let invoked = |one: &Operation, until| one.invoked < until;
        let (acquired, to_release) = (count("acquire", completed), count("release", invoked));
        let (released, to_acquire) = (count("release", completed), count("acquire", invoked));
        let line = first_failure.line;
        if acquired > to_release + 1 {
            return Some(format!(
                "by line {line}, {what} was acquired {}, but {}",
                times(acquired),
                requests(to_release, "release"),
            ));
        }
        (released > to_acquire).then(|| {
            format!(
                "by line {line}, {what} was released {}, but {}",
                times(released),
                requests(to_acquire, "acquire"),
            )
        })
    }

    /// Explains an element that is missing from a set or a queue, or dequeued out of order.
    fn explain_misplaced_element(&self) -> Option<String> {
        if !matches!(self.history.object, ObjectType::Set | ObjectType::Queue | ObjectType::Bag) {
            return None;
        }
        let all = &self.history.operations;
        let shown = || self.witness.operations.iter().filter_map(|at| all.get(*at));

        // The first invocation that may have removed each element. `None` stands for any element.
        let mut first_removals: BTreeMap<Option<&Value>, u32> = BTreeMap::new();
        let mut first_enqueues: BTreeMap<&Value, u32> = BTreeMap::new();
        for Operation { call, invoked, .. } in all.iter().filter(|other| self.same_key(other)) {
            match &*call.name {
                "remove" => first_removals.entry(Some(&call.input)).or_insert(*invoked),
                "dequeue" => first_removals.entry(call.output.as_ref()).or_insert(*invoked),
                "enqueue" => first_enqueues.entry(&call.input).or_insert(*invoked),
                _ => continue,
            };
        }

        let explain = |reader: &Operation, candidates: &mut dyn Iterator<Item = &Operation>| {
            let (found, until) = (reader.call.output.as_ref()?, reader.returned?);
            let stays = |element| first_removals.get(&element).is_none_or(|first| until < *first);
            let mut puts = candidates.filter(|put| {
                self.same_key(put)
                    && matches!(&*put.call.name, "add" | "enqueue")
                    && put.returned.is_some_and(|returned| returned < reader.invoked)
                    && stays(Some(&put.call.input))
                    && stays(None)
            });
            let what = match (self.history.object, &*reader.call.name, found) {
                (ObjectType::Set, "read", Value::List(elements) | Value::Set(elements)) => {
                    let elements = BTreeSet::from_iter(elements);
                    let put = puts.find(|put| !elements.contains(&put.call.input))?;
                    format!(
                        "{} is missing, though it was added in line {}",
                        short(&put.call.input),
                        put.line
                    )
                }
                (_, "dequeue", Value::Nil) => {
                    let put = puts.next()?;
                    format!(
                        "empty result, but {} of line {} was still queued",
                        short(&put.call.input),
                        put.line
                    )
                }
                (ObjectType::Queue, "dequeue", _) => {
                    let first = first_enqueues.get(found).copied().unwrap_or(u32::MAX);
                    let put = puts.find(|put| put.returned < Some(first))?;
                    format!(
                        "{} of line {} was enqueued earlier and not dequeued first",
                        short(&put.call.input),
                        put.line
                    )
                }
                _ => return None,
            };
            Some(format!("line {} (process {}): {what}", reader.line, short(&reader.process)))
        };

        // A witness that could not be shrunk may lack the element.
        let inside =
            shown().take(MAX_EXPLAINED_OPERATIONS).find_map(|reader| explain(reader, &mut shown()));
        inside.or_else(|| explain(all.get(self.witness.first_failure?)?, &mut all.iter()))
    }

    /// Explains a read of a value that was written only once, or of the initial value, which had
    /// been replaced before the read began.
    fn explain_stale_read(&self, read: &Operation) -> Option<String> {
        let (all, value) = (&self.history.operations, read.call.output.as_ref()?);
        let has_only_writes =
            || all.iter().all(|other| other.call.is_read() || other.call.written().is_some());
        let is_register =
            matches!(self.history.object, ObjectType::Register | ObjectType::Cas | ObjectType::Kv);
        if !is_register || !read.call.is_read() || !has_only_writes() {
            return None;
        }

        // The other operations of a minimal violation have a legal order. If they and the write all
        // end before the read begins, then each such order ends with another value.
        let precedes = |early: &Operation, late: &Operation| {
            early.returned.is_some_and(|returned| returned < late.invoked)
        };
        let shown = self.witness.operations.iter().map(|at| &all[*at]);
        let mut others = shown.filter(|other| other.invoked != read.invoked);
        if self.witness.minimality != WitnessMinimality::Minimal
            || !others.clone().all(|other| precedes(other, read))
        {
            return None;
        }
        let mut writes =
            all.iter().filter(|other| self.same_key(other) && other.call.written() == Some(value));
        let (old, newer) = match (writes.next(), writes.next()) {
            (None, _) if *value == Value::Nil => {
                ("the initial value".into(), others.find(|other| other.call.written().is_some()))
            }
            (Some(write), None) if precedes(write, read) && *value != Value::Nil => (
                format!("the {} of line {}", short(value), write.line),
                others.find(|other| other.call.written().is_some() && precedes(write, other)),
            ),
            _ => return None,
        };

        let by = newer.map(|newer| format!(" by line {}", newer.line)).unwrap_or_default();
        Some(format!(
            "{}: the read is stale, since {old} had been overwritten{by}",
            describe_operation(read)
        ))
    }

    /// Names up to three states that the object could have been in when the failing operation
    /// completed.
    fn explain_possible_states(&self, first_failure: &Operation) -> Option<String> {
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
            ObjectType::Lock
            | ObjectType::OwnedLock
            | ObjectType::ReentrantLock
            | ObjectType::FencedLock => ("the lock", "be"),
            ObjectType::Semaphore => ("the semaphore", "have"),
            ObjectType::Queue | ObjectType::Bag => ("the queue", "hold"),
            ObjectType::Stack => ("the stack", "hold"),
            ObjectType::Set => ("the set", "hold"),
            ObjectType::Counter | ObjectType::FetchAndAdd => ("the counter", "be"),
            ObjectType::Log => ("the list", "hold"),
            ObjectType::Kv => ("the store", "hold"),
            _ => ("the register", "hold"),
        };
        if states.iter().any(|state| state == UNOBSERVED_TEXT) {
            let failure = describe_operation(first_failure);
            return Some(format!(
                "{failure}: no order of the writes lets {object} give that result"
            ));
        }
        let but = if only.is_empty() { " or others then, but not that" } else { " then" };
        Some(format!(
            "{}: {object} could {only}{verb} {text}{but}",
            describe_operation(first_failure)
        ))
    }
}

/// The maximum length of a value in a message, in characters.
const MAX_VALUE_CHARS: usize = 60;

fn short(value: &impl Display) -> String {
    abbreviate(&value.to_string(), MAX_VALUE_CHARS).into_owned()
}

fn describe_operation(one: &Operation) -> String {
    format!("line {} (process {}, {})", one.line, short(&one.process), short(&one.call))
}

fn times(count: usize) -> String {
    if count == 1 { "once".into() } else { format!("{count} times") }
}

fn requests(count: usize, verb: &str) -> String {
    match count {
        0 => format!("no {verb} was invoked"),
        1 => format!("only one {verb} was invoked"),
        _ => format!("only {count} {verb}s were invoked"),
    }
}
