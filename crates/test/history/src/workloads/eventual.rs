//! Sets and counters that are eventually consistent: Maelstrom's `broadcast`, `g-set`, `g-counter`
//! and `pn-counter`. A read may be stale, but a final read has all that was acknowledged.

use rustc_hash::{FxHashMap, FxHashSet};

use super::{Check, Objection, Placed, is_final, is_read, shown, violated};
use crate::history::Operation;
use crate::object::Initial;
use crate::value::Value;

fn elements(answer: &Value) -> &[Value] {
    if let Value::List(all) | Value::Set(all) = answer { all } else { &[] }
}

fn is_before(one: &Operation, other: &Operation) -> bool {
    one.returned.is_some_and(|returned| returned < other.invoked)
}

impl<'h> Check<'h> {
    fn updates(self) -> impl Iterator<Item = Placed<'h>> + Clone {
        self.operations().filter(|(_, one)| !is_read(one))
    }

    fn reads(self) -> impl Iterator<Item = (Placed<'h>, &'h Value)> + Clone {
        self.answers().filter(|(one, _)| is_read(one.1))
    }

    /// Checks the final reads with `lacks`, which says what a read lacks.
    ///
    /// If no read is marked as final, the last read of each process stands for one, provided that
    /// it began after all updates. Only the very last proves a loss, as in Jepsen's checker
    /// `set-full`.
    fn converges(
        self,
        lacks: impl Fn(Placed<'h>, &'h Value) -> Result<(), Objection>,
    ) -> Result<(), Objection> {
        if self.operations().any(|(_, one)| is_final(one)) {
            let mut finals = self.reads().filter(|(one, _)| is_final(one.1)).peekable();
            let unanswered = || Objection::Undecided("no final read was answered".into());
            finals.peek().ok_or_else(unanswered)?;
            return finals.try_for_each(|(read, answer)| lacks(read, answer));
        }
        let settled = self.updates().filter_map(|(_, one)| one.returned).max();
        let late = self.reads().filter(|(read, _)| Some(read.1.invoked) > settled);
        let last: FxHashMap<&Value, _> = late.map(|read| (&read.0.1.process, read)).collect();
        let mut last: Vec<_> = last.into_values().collect();
        last.sort_unstable_by_key(|((at, _), _)| *at);
        let why =
            "no read began after the last update, so nothing shows that the replicas converge";
        let (read, answer) = last.pop().ok_or_else(|| Objection::Undecided(why.into()))?;
        lacks(read, answer)?;
        last.into_iter().try_for_each(|(read, answer)| lacks(read, answer)).map_err(|objection| {
            let (Objection::Violated(because, _) | Objection::Undecided(because)) = objection;
            Objection::Undecided(format!(
                "{because}; it may be stale, unless it is marked with :final? true"
            ))
        })
    }

    pub(super) fn elements(self) -> Result<(), Objection> {
        let mut first: FxHashMap<&Value, u32> = FxHashMap::default();
        self.updates().for_each(|(_, add)| _ = first.entry(&add.call.input).or_insert(add.invoked));
        for (read, answer) in self.reads() {
            let is_sent = |value: &&Value| {
                first.get(value).is_some_and(|invoked| Some(*invoked) < read.1.returned)
            };
            if let Some(odd) = elements(answer).iter().find(|value| !is_sent(value)) {
                let is_refused = self
                    .history
                    .failed
                    .iter()
                    .any(|add| add.call.input == *odd && add.key == read.1.key);
                let why = if is_refused { "was refused" } else { "nobody sent before" };
                return violated(
                    format!("{} has {}, which {why}", self.who(read), shown(odd)),
                    &[read],
                );
            }
        }
        self.converges(|read, answer| {
            let has: FxHashSet<&Value> = elements(answer).iter().collect();
            let is_lost =
                |(_, add): &Placed<'_>| is_before(add, read.1) && !has.contains(&add.call.input);
            let Some(add) = self.updates().find(is_lost) else { return Ok(()) };
            let (who, lost, other) = (self.who(read), shown(&add.1.call.input), self.who(add));
            violated(
                format!("{who} never got {lost}, which {other} had acknowledged"),
                &[add, read],
            )
        })
    }

    pub(super) fn sums(self, initial: &Initial) -> Result<(), Objection> {
        let start = i128::from(initial.known().and_then(Value::as_int).unwrap_or(0));
        let delta = |one: &Operation| i128::from(one.call.input.as_int().unwrap_or(0));
        let within = |read: Placed<'_>, answer: &Value, (least, most): (i128, i128), when: &str| {
            if answer.as_int().is_some_and(|value| (least..=most).contains(&value.into())) {
                return Ok(());
            }
            let right =
                if least == most { least.to_string() } else { format!("{least} to {most}") };
            violated(
                format!("{} reads {}{when}, but the sum is {right}", self.who(read), shown(answer)),
                &[read],
            )
        };
        // Any of the updates that were asked for may be in a read.
        let (mut bounds, mut invoked) = (vec![(start, start)], Vec::new());
        for (_, add) in self.updates() {
            let (least, most) = bounds[invoked.len()];
            bounds.push((least + delta(add).min(0), most + delta(add).max(0)));
            invoked.push(Some(add.invoked));
        }
        let possible =
            |read: Placed<'_>| bounds[invoked.partition_point(|at| *at < read.1.returned)];
        self.converges(|read, answer| {
            let certain =
                self.updates().filter(|(_, add)| is_before(add, read.1)).map(|(_, add)| delta(add));
            let narrow = |(least, most): (i128, i128), delta: i128| {
                (least + delta.max(0), most + delta.min(0))
            };
            within(read, answer, certain.fold(possible(read), narrow), " in the end")
        })?;
        self.reads().try_for_each(|(read, answer)| within(read, answer, possible(read), ""))
    }
}
