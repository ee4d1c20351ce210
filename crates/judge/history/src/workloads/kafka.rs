//! Checks the `kafka` workload of Jepsen and Maelstrom: each key has a log with one message per
//! offset.
//!
//! Offsets may have gaps, and a poll may stop early, but it must not skip a message. A step is
//! `[:send key message]`, which completes as `[:send key [offset message]]`, or `[:poll]`, which
//! completes as `[:poll {key [[offset message] ...]}]`. A poll may specify starting offsets:
//! `[:poll {key offset}]`.

use std::collections::BTreeMap;

use rustc_hash::{FxHashMap, FxHashSet};

use super::{
    IndexedOperation, InvariantFailure, Kind, WorkloadChecker, format_value, is_final, violated,
};
use crate::object_type::normalise_name;
use crate::value::Value;

/// Returns the canonical form of a key. In JSON, a key is a number in a send but a string in the
/// map of a poll.
fn canonical_key(key: &Value) -> String {
    key.as_name().map_or_else(|| key.to_string(), String::from)
}

/// Returns the Kafka send and poll steps in an operation's argument or result, each as its name and
/// its arguments.
pub(super) fn steps(value: &Value) -> impl Iterator<Item = (&str, &[Value])> {
    value.as_list().unwrap_or_default().iter().filter_map(|step| {
        let (name, rest) = step.as_list()?.split_first()?;
        Some((name.as_name().filter(|name| matches!(*name, "send" | "poll"))?, rest))
    })
}

fn entries(map: Option<&Value>) -> impl Iterator<Item = (String, &Value)> {
    let pairs = if let Some(Value::Map(pairs)) = map { &pairs[..] } else { &[] };
    pairs.iter().map(|(key, value)| (canonical_key(key), value))
}

/// A message with its key and offset, as a send or a poll reported it.
struct KafkaMessageAtOffset<'h> {
    key: String,
    offset: i64,
    message: &'h Value,
    is_polled: bool,
}

/// Returns the messages that the result of a Kafka send or poll reports, in order. Returns `None`
/// if one is not an `[offset message]` pair.
fn records(result: &Value) -> Option<Vec<KafkaMessageAtOffset<'_>>> {
    let mut all = Vec::new();
    for (name, rest) in steps(result) {
        let pairs: Vec<(String, &Value)> = match (name, rest) {
            ("send", [key, pair]) => vec![(canonical_key(key), pair)],
            ("send", _) => return None,
            _ => entries(rest.first())
                .flat_map(|(key, log)| {
                    log.as_list().unwrap_or_default().iter().map(move |pair| (key.clone(), pair))
                })
                .collect(),
        };
        for (key, pair) in pairs {
            let [offset, message] = pair.as_list()? else { return None };
            all.push(KafkaMessageAtOffset {
                key,
                offset: offset.as_int()?,
                message,
                is_polled: name == "poll",
            });
        }
    }
    Some(all)
}

/// The message at one offset of a log, and how it was observed.
struct ObservedKafkaEntry<'h> {
    message: &'h Value,
    /// The first operation whose result contains the message at this offset of the Kafka log.
    first: IndexedOperation<'h>,
    is_polled: bool,
}

/// For each key, the lowest offset that a process's next send (false) or poll (true) may report,
/// with the operation that set it.
type ExpectedKafkaOffsets<'h> = FxHashMap<(String, bool), (i64, IndexedOperation<'h>)>;

type KafkaLogsByKey<'h> = BTreeMap<String, BTreeMap<i64, ObservedKafkaEntry<'h>>>;

impl<'h> WorkloadChecker<'h> {
    pub(super) fn check_logs(self) -> Result<(), InvariantFailure> {
        let logs = self.collect_logs()?;
        self.check_order(&logs)?;
        self.check_commits(&logs)?;
        self.check_losses(&logs)
    }

    /// Reconstructs the logs from all results. Checks that each message was sent, that it has at
    /// most one offset per send, and that no offset has two messages.
    fn collect_logs(self) -> Result<KafkaLogsByKey<'h>, InvariantFailure> {
        // For each message: the invocation time of its first send, the number of sends, and the
        // offsets seen.
        let mut sent: FxHashMap<(String, &Value), (u32, usize, Vec<i64>)> = FxHashMap::default();
        for (_, one) in self.operations() {
            for (_, rest) in steps(&one.call.input) {
                if let [key, message] = rest {
                    sent.entry((canonical_key(key), message))
                        .or_insert((one.invoked, 0, Vec::new()))
                        .1 += 1;
                }
            }
        }
        let mut logs = KafkaLogsByKey::new();
        for (one, result) in self.completed() {
            let malformed = || {
                InvariantFailure::Undecided(format!(
                    "in the result of {}, a message is not a pair [offset message]",
                    self.describe(one)
                ))
            };
            for KafkaMessageAtOffset { key, offset, message, is_polled } in
                records(result).ok_or_else(malformed)?
            {
                let text = || format_value(message);
                let known = sent.get_mut(&(key.clone(), message));
                let Some((_, sends, offsets)) =
                    known.filter(|known| Some(known.0) < one.1.returned)
                else {
                    return violated(
                        Kind::UnexpectedValue,
                        format!("key {key} has message {}, which no send put there", text()),
                        &[one],
                    )
                    .map(|()| logs);
                };
                let log = logs.entry(key.clone()).or_default();
                offsets.extend((!offsets.contains(&offset)).then_some(offset));
                if offsets.len() > *sends {
                    let explanation = format!(
                        "key {key} has message {} at offsets {} and {offset}",
                        text(),
                        offsets[0]
                    );
                    violated(Kind::Duplicate, explanation, &[log[&offsets[0]].first, one])?;
                }
                let entry = log.entry(offset).or_insert(ObservedKafkaEntry {
                    message,
                    first: one,
                    is_polled,
                });
                entry.is_polled |= is_polled;
                if entry.message != message {
                    let explanation = format!(
                        "offset {offset} of key {key} has messages {} and {}",
                        format_value(entry.message),
                        text()
                    );
                    violated(Kind::InconsistentOffset, explanation, &[entry.first, one])?;
                }
            }
        }
        Ok(logs)
    }

    /// Checks that the offsets of each process's sends and polls increase, and that no poll skips a
    /// message.
    fn check_order(self, logs: &KafkaLogsByKey<'h>) -> Result<(), InvariantFailure> {
        let mut next: FxHashMap<&Value, ExpectedKafkaOffsets<'_>> = FxHashMap::default();
        let mut subscribers = FxHashSet::default();
        for one in self.operations() {
            let (process, call) = (&one.1.process, &one.1.call);
            let next = next.entry(process).or_default();
            subscribers.extend((call.name == "subscribe").then_some(process));
            // Forget the poll position if the consumer may have been reassigned, or if a poll's
            // result is unknown.
            let is_moved =
                matches!(&*call.name, "assign" | "crash") || subscribers.contains(process);
            next.retain(|(_, is_polled), _| !is_polled || !is_moved && call.output.is_some());
            for (key, from) in steps(&call.input).flat_map(|(_, rest)| entries(rest.first())) {
                next.extend(from.as_int().map(|from| ((key, true), (from, one))));
            }
            for KafkaMessageAtOffset { key, offset, is_polled, .. } in
                call.output.iter().filter_map(records).flatten()
            {
                let Some((from, before)) =
                    next.insert((key.clone(), is_polled), (offset.saturating_add(1), one))
                else {
                    continue;
                };
                let process_name = || self.describe(one);
                if offset < from {
                    let explanation = match is_polled {
                        true => {
                            format!(
                                "a poll of {} goes back to offset {offset} of key {key}",
                                process_name()
                            )
                        }
                        false => format!(
                            "{} gives offset {offset} of key {key} after offset {}",
                            process_name(),
                            from - 1
                        ),
                    };
                    return violated(Kind::Nonmonotonic, explanation, &[before, one]);
                }
                if let Some((at, entry)) =
                    logs[&key].range(from..offset).next().filter(|_| is_polled)
                {
                    let explanation = format!(
                        "a poll of {} skips message {} at offset {at} of key {key}",
                        process_name(),
                        format_value(entry.message)
                    );
                    return violated(Kind::Skip, explanation, &[entry.first, before, one]);
                }
            }
        }
        Ok(())
    }

    /// Checks that no offset returned by `list-committed-offsets` lies beyond a message that was
    /// never committed, which a Kafka consumer would then skip.
    fn check_commits(self, logs: &KafkaLogsByKey<'h>) -> Result<(), InvariantFailure> {
        let named =
            |name| self.operations().filter(move |(_, one)| normalise_name(&one.call.name) == name);
        let mut committed: FxHashMap<String, i64> = FxHashMap::default();
        for (key, offset) in
            named("commitoffsets").flat_map(|(_, one)| entries(Some(&one.call.input)))
        {
            let highest = committed.entry(key).or_insert(-1);
            *highest = offset.as_int().unwrap_or(-1).max(*highest);
        }
        for one in named("listcommittedoffsets") {
            for (key, listed) in entries(one.1.call.output.as_ref()) {
                let after = committed.get(&key).map_or(0, |highest| highest.saturating_add(1));
                let open = logs.get(&key).and_then(|log| log.range(after..).next());
                if let Some((open, _)) = open.filter(|(open, _)| listed.as_int() > Some(**open)) {
                    return violated(
                        Kind::UncommittedOffset,
                        format!(
                            "offset {listed} of key {key} is listed as committed, but nobody \
                             committed {open}"
                        ),
                        &[one],
                    );
                }
            }
        }
        Ok(())
    }

    /// Checks that every acknowledged message is returned by some poll.
    fn check_losses(self, logs: &KafkaLogsByKey<'h>) -> Result<(), InvariantFailure> {
        // An empty final poll shows that the consumer has reached the end of the logs.
        let reached_end = self.completed().any(|(one, result)| {
            is_final(one.1) && records(result).is_some_and(|all| all.is_empty())
        });
        let mut unpolled = None;
        for (key, log) in logs {
            let Some((offset, entry)) = log.iter().find(|(_, entry)| !entry.is_polled) else {
                continue;
            };
            let lost = format!(
                "{} acknowledged message {} at offset {offset} of key {key}",
                self.describe(entry.first),
                format_value(entry.message)
            );
            if let Some((at, later)) = log.range(offset..).find(|(_, later)| later.is_polled) {
                return violated(
                    Kind::LostWrite,
                    format!("{lost}, and polls return offset {at} but never that one"),
                    &[entry.first, later.first],
                );
            } else if reached_end {
                return violated(
                    Kind::LostWrite,
                    format!("{lost}, and no poll ever returns it"),
                    &[entry.first],
                );
            }
            unpolled.get_or_insert(lost);
        }
        unpolled.map_or(Ok(()), |lost| {
            let advice =
                "let the test poll until nothing comes, and mark those polls with :final? true";
            Err(InvariantFailure::Undecided(format!(
                "{lost}, and no poll has returned it; {advice}"
            )))
        })
    }
}
