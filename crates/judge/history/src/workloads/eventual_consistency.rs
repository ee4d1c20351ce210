//! Checks eventually consistent sets and counters: Maelstrom's `broadcast`, `g-set`, `g-counter`
//! and `pn-counter`. A read may be stale, but a final read must reflect every acknowledged update.

use rustc_hash::{FxHashMap, FxHashSet};

use super::{
    IndexedOperation, InvariantFailure, Kind, WorkloadChecker, format_value, is_final, is_read,
    violated,
};
use crate::history::Operation;
use crate::object_type::InitialValue;
use crate::value::Value;

fn elements(result: &Value) -> &[Value] {
    if let Value::List(all) | Value::Set(all) = result { all } else { &[] }
}

fn precedes(one: &Operation, other: &Operation) -> bool {
    one.returned.is_some_and(|returned| returned < other.invoked)
}

impl<'h> WorkloadChecker<'h> {
    fn updates(self) -> impl Iterator<Item = IndexedOperation<'h>> + Clone {
        self.operations().filter(|(_, one)| !is_read(one))
    }

    fn reads(self) -> impl Iterator<Item = (IndexedOperation<'h>, &'h Value)> + Clone {
        self.completed().filter(|(one, _)| is_read(one.1))
    }

    /// Applies `check_read`, which reports missing updates, to the final reads.
    ///
    /// If no read is marked as final, the last read of each process is used, provided that it was
    /// invoked after all updates completed. Only the very last of these can prove a lost update, as
    /// in Jepsen's `set-full` checker.
    fn check_convergence(
        self,
        check_read: impl Fn(IndexedOperation<'h>, &'h Value) -> Result<(), InvariantFailure>,
    ) -> Result<(), InvariantFailure> {
        if self.operations().any(|(_, one)| is_final(one)) {
            let mut finals = self.reads().filter(|(one, _)| is_final(one.1)).peekable();
            let no_final_read = || InvariantFailure::Undecided("no final read completed".into());
            finals.peek().ok_or_else(no_final_read)?;
            return finals.try_for_each(|(read, result)| check_read(read, result));
        }
        let last_update = self.updates().filter_map(|(_, one)| one.returned).max();
        let late = self.reads().filter(|(read, _)| Some(read.1.invoked) > last_update);
        let last: FxHashMap<&Value, _> = late.map(|read| (&read.0.1.process, read)).collect();
        let mut last: Vec<_> = last.into_values().collect();
        last.sort_unstable_by_key(|((at, _), _)| *at);
        let why =
            "no read began after the last update, so nothing shows that the replicas converge";
        let (read, result) = last.pop().ok_or_else(|| InvariantFailure::Undecided(why.into()))?;
        check_read(read, result)?;
        last.into_iter().try_for_each(|(read, result)| check_read(read, result)).map_err(
            |failure| {
                let (InvariantFailure::Violated { reason: explanation, .. }
                | InvariantFailure::Undecided(explanation)) = failure;
                InvariantFailure::Undecided(format!(
                    "{explanation}; it may be stale, unless it is marked with :final? true"
                ))
            },
        )
    }

    pub(super) fn check_set(self) -> Result<(), InvariantFailure> {
        let mut first: FxHashMap<&Value, u32> = FxHashMap::default();
        self.updates().for_each(|(_, add)| _ = first.entry(&add.call.input).or_insert(add.invoked));
        for (read, result) in self.reads() {
            let is_sent = |value: &&Value| {
                first.get(value).is_some_and(|invoked| Some(*invoked) < read.1.returned)
            };
            if let Some(unexpected) = elements(result).iter().find(|value| !is_sent(value)) {
                let is_refused = self
                    .history
                    .failed
                    .iter()
                    .any(|add| add.call.input == *unexpected && add.key == read.1.key);
                let why = if is_refused { "was refused" } else { "nobody sent before" };
                return violated(
                    Kind::UnexpectedValue,
                    format!(
                        "{} has {}, which {why}",
                        self.describe(read),
                        format_value(unexpected)
                    ),
                    &[read],
                );
            }
        }
        self.check_convergence(|read, result| {
            let has: FxHashSet<&Value> = elements(result).iter().collect();
            let is_lost = |(_, add): &IndexedOperation<'_>| {
                precedes(add, read.1) && !has.contains(&add.call.input)
            };
            let Some(add) = self.updates().find(is_lost) else { return Ok(()) };
            let (reader, lost, other) =
                (self.describe(read), format_value(&add.1.call.input), self.describe(add));
            violated(
                Kind::LostWrite,
                format!("{reader} never got {lost}, which {other} had acknowledged"),
                &[add, read],
            )
        })
    }

    pub(super) fn check_counter(self, initial: &InitialValue) -> Result<(), InvariantFailure> {
        let start = i128::from(initial.known().and_then(Value::as_int).unwrap_or(0));
        let delta = |one: &Operation| i128::from(one.call.input.as_int().unwrap_or(0));
        let within = |read: IndexedOperation<'_>,
                      result: &Value,
                      (least, most): (i128, i128),
                      when: &str| {
            if result.as_int().is_some_and(|value| (least..=most).contains(&value.into())) {
                return Ok(());
            }
            let right =
                if least == most { least.to_string() } else { format!("{least} to {most}") };
            violated(
                Kind::ImpossibleSum,
                format!(
                    "{} reads {}{when}, but the sum is {right}",
                    self.describe(read),
                    format_value(result)
                ),
                &[read],
            )
        };
        // A read may reflect any subset of the updates invoked before it completed.
        let (mut bounds, mut invoked) = (vec![(start, start)], Vec::new());
        for (_, add) in self.updates() {
            let (least, most) = bounds[invoked.len()];
            bounds.push((least + delta(add).min(0), most + delta(add).max(0)));
            invoked.push(Some(add.invoked));
        }
        let possible = |read: IndexedOperation<'_>| {
            bounds[invoked.partition_point(|at| *at < read.1.returned)]
        };
        self.check_convergence(|read, result| {
            let certain =
                self.updates().filter(|(_, add)| precedes(add, read.1)).map(|(_, add)| delta(add));
            let narrow = |(least, most): (i128, i128), delta: i128| {
                (least + delta.max(0), most + delta.min(0))
            };
            within(read, result, certain.fold(possible(read), narrow), " in the end")
        })?;
        self.reads().try_for_each(|(read, result)| within(read, result, possible(read), ""))
    }
}
