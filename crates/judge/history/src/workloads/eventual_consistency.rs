//! Checks eventually consistent sets and counters: Maelstrom's `broadcast`, `g-set`, `g-counter`
//! and `pn-counter`. A read may be stale, but a final read must reflect every acknowledged update.

use rustc_hash::{FxHashMap, FxHashSet};

use super::subset_sums::{Membership, SubsetSums, common_divisor, spend};
use super::{
    Finding, IndexedOperation, InvariantFailure, Kind, WorkloadChecker, format_value, is_final,
    is_read, precedes, undecided, violated, worst,
};
use crate::object_type::InitialValue;
use crate::value::Value;

const TOO_MANY_SUMS: &str = "the additions have too many sums to try: add smaller numbers";

fn elements(result: &Value) -> &[Value] {
    if let Value::List(all) | Value::Set(all) = result { all } else { &[] }
}

/// Returns a validated value of a counter. Only its initial value may be nil.
fn integer(value: &Value) -> i128 {
    value.as_int().unwrap_or(0).into()
}

fn delta((_, add): IndexedOperation<'_>) -> i128 {
    integer(&add.call.input)
}

impl<'h> WorkloadChecker<'h> {
    fn updates(self) -> impl Iterator<Item = IndexedOperation<'h>> + Clone {
        self.operations().filter(|(_, one)| !is_read(one))
    }

    /// Applies `check_read`, which reports missing updates, to the final reads.
    ///
    /// If no read is marked as final, the last read of each process is used, provided that it was
    /// invoked after all updates completed. Only the very last of these can prove a lost update, as
    /// in Jepsen's `set-full` checker.
    fn check_convergence(
        self,
        mut check_read: impl FnMut(IndexedOperation<'h>, &'h Value) -> Finding,
    ) -> Finding {
        let last_update = self.updates().filter_map(|(_, one)| one.returned).max();
        let mut late = self.reads().filter(|(read, _)| Some(read.1.invoked) > last_update);
        if self.has_final_reads {
            let finals = self.reads().filter(|(read, _)| is_final(read.1));
            worst(finals.map(|(read, result)| check_read(read, result)))?;
            if !late.any(|(read, _)| is_final(read.1)) {
                return undecided("no final read that began after the last update completed");
            }
            return Ok(());
        }
        let last: FxHashMap<&Value, _> = late.map(|read| (&read.0.1.process, read)).collect();
        let mut last: Vec<_> = last.into_values().collect();
        last.sort_unstable_by_key(|((at, _), _)| *at);
        let Some((read, result)) = last.pop() else {
            return undecided(
                "no read began after the last update, so nothing shows that the replicas converge",
            );
        };
        check_read(read, result)?;
        match last.into_iter().try_for_each(|(read, result)| check_read(read, result)) {
            Err(InvariantFailure::Violated { reason, .. }) => undecided(format!(
                "{reason}; it may be stale, unless it is marked with :final? true"
            )),
            finding => finding,
        }
    }

    pub(super) fn check_set(self) -> Finding {
        self.check_elements_were_sent()?;
        let known = self.known_elements();
        self.check_convergence(|read, result| {
            let has: FxHashSet<&Value> = elements(result).iter().collect();
            let mut required = known.iter().take_while(|(proof, _)| precedes(proof.1, read.1));
            let Some(&(proof, lost)) = required.find(|(_, element)| !has.contains(element)) else {
                return Ok(());
            };
            let (reader, text, other) =
                (self.describe(read), format_value(lost), self.describe(proof));
            if is_read(proof.1) {
                let add = self.updates().find(|(_, add)| add.call.input == *lost).unwrap_or(proof);
                let reason = format!("{reader} lacks {text} in the end, which {other} had read");
                return violated(Kind::SeenThenLost, reason, &[add, proof, read]);
            }
            let reason = format!("{reader} never got {text}, which {other} had acknowledged");
            violated(Kind::LostWrite, reason, &[proof, read])
        })
    }

    /// Returns each element that is certainly in the set, with the first addition or read that
    /// shows it, in the order in which those completed.
    fn known_elements(self) -> Vec<(IndexedOperation<'h>, &'h Value)> {
        let mut completed: Vec<_> = self.completed().collect();
        completed.sort_by_key(|(one, _)| one.1.returned);
        let (mut known, mut seen) = (Vec::new(), FxHashSet::default());
        for (one, result) in completed {
            let added = std::slice::from_ref(&one.1.call.input);
            let shown = if is_read(one.1) { elements(result) } else { added };
            known.extend(shown.iter().filter(|new| seen.insert(*new)).map(|new| (one, new)));
        }
        known
    }

    fn check_elements_were_sent(self) -> Finding {
        let mut first = FxHashMap::default();
        for (_, add) in self.updates() {
            first.entry(&add.call.input).or_insert(add);
        }
        for (read, result) in self.reads() {
            let is_unsent =
                |value: &&Value| first.get(value).is_none_or(|add| precedes(read.1, add));
            let Some(unsent) = elements(result).iter().find(is_unsent) else { continue };
            let mut refused = self.history.failed.iter().filter(|one| !is_read(one));
            let (kind, why) =
                match refused.any(|add| add.call.input == *unsent && add.key == read.1.key) {
                    true => (Kind::AbortedRead, "was refused"),
                    false => (Kind::UnexpectedValue, "nobody sent before"),
                };
            let reason =
                format!("{} has {}, which {why}", self.describe(read), format_value(unsent));
            return violated(kind, reason, &[read]);
        }
        Ok(())
    }

    pub(super) fn check_counter(self, initial: &InitialValue) -> Finding {
        let Some(start @ (Value::Nil | Value::Int(_))) = initial.known() else {
            return undecided("the initial value of a counter must be an integer");
        };
        worst([self.check_final_sums(integer(start)), self.check_sums(integer(start))])
    }

    /// Checks that each read is the sum of some additions that were invoked before it completed.
    fn check_sums(self, start: i128) -> Finding {
        let mut reads: Vec<_> = self.reads().collect();
        reads.sort_by_key(|(read, _)| read.1.returned);
        let mut sums = SubsetSums::new(start, common_divisor(self.updates().map(delta)));
        let mut adds = self.updates().peekable();
        worst(reads.into_iter().map(|(read, result)| {
            while let Some(add) = adds.next_if(|add| !precedes(read.1, add.1)) {
                sums.add(delta(add), self.work);
            }
            self.check_sum(read, integer(result), &sums, Kind::ImpossibleSum)
        }))
    }

    /// Checks that each final read is such a sum that has all additions that precede it.
    fn check_final_sums(self, start: i128) -> Finding {
        let sums_for = |read: IndexedOperation<'_>| {
            let invoked = self.updates().filter(|add| !precedes(read.1, add.1));
            let certain = invoked.clone().filter(|add| precedes(add.1, read.1)).map(delta);
            let open = invoked.filter(|add| !precedes(add.1, read.1)).map(delta);
            let mut sums =
                SubsetSums::new(start + certain.sum::<i128>(), common_divisor(open.clone()));
            open.for_each(|term| sums.add(term, self.work));
            sums
        };
        // All reads that begin after the last event of an addition have the same sums.
        let last = self.updates().map(|(_, add)| add.returned.unwrap_or(add.invoked)).max();
        let mut settled = None;
        self.check_convergence(|read, result| {
            let sums = if Some(read.1.invoked) > last {
                &*settled.get_or_insert_with(|| sums_for(read))
            } else if spend(self.work, self.indices.len()) {
                &sums_for(read)
            } else {
                return undecided(TOO_MANY_SUMS);
            };
            self.check_sum(read, integer(result), sums, Kind::WrongFinalSum)
        })
    }

    fn check_sum(
        self,
        read: IndexedOperation<'_>,
        value: i128,
        sums: &SubsetSums,
        kind: Kind,
    ) -> Finding {
        let right = match sums.find(value) {
            Membership::Sum => return Ok(()),
            Membership::Unknown => return undecided(TOO_MANY_SUMS),
            Membership::Outside(least, most) if least == most => format!("the sum is {least}"),
            Membership::Outside(least, most) => format!("the sum is {least} to {most}"),
            Membership::Between(below, above) => {
                format!("the nearest possible sums are {below} and {above}")
            }
        };
        let when = if kind == Kind::WrongFinalSum { " in the end" } else { "" };
        violated(kind, format!("{} reads {value}{when}, but {right}", self.describe(read)), &[read])
    }
}
