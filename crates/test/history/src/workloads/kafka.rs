//! The workload `kafka` of Jepsen and Maelstrom: a log for each key, with a message at each offset.
//!
//! Offsets may have gaps, and a poll may end early. It may not skip a message. A step is
//! `[:send key message]`, answered with `[:send key [offset message]]`, or `[:poll]`, answered with
//! `[:poll {key [[offset message] ...]}]`. A poll may ask for offsets: `[:poll {key offset}]`.

use std::collections::BTreeMap;

use rustc_hash::{FxHashMap, FxHashSet};

use super::{Check, Objection, Placed, is_final, shown, violated};
use crate::object::plain;
use crate::value::Value;

/// A key as it is compared. In JSON it is a number in a send, and a string in the map of a poll.
fn key_of(key: &Value) -> String {
    key.as_name().map_or_else(|| key.to_string(), String::from)
}

/// The steps in a value, each as its name and the rest.
pub(super) fn steps(value: &Value) -> impl Iterator<Item = (&str, &[Value])> {
    value.as_list().unwrap_or_default().iter().filter_map(|step| {
        let (name, rest) = step.as_list()?.split_first()?;
        Some((name.as_name().filter(|name| matches!(*name, "send" | "poll"))?, rest))
    })
}

fn entries(map: Option<&Value>) -> impl Iterator<Item = (String, &Value)> {
    let pairs = if let Some(Value::Map(pairs)) = map { &pairs[..] } else { &[] };
    pairs.iter().map(|(key, value)| (key_of(key), value))
}

/// A message at its offset, as an answer has it.
struct Record<'h> {
    key: String,
    offset: i64,
    message: &'h Value,
    is_polled: bool,
}

/// The messages in an answer, in order. None if one has no offset.
fn records(answer: &Value) -> Option<Vec<Record<'_>>> {
    let mut all = Vec::new();
    for (name, rest) in steps(answer) {
        let pairs: Vec<(String, &Value)> = match (name, rest) {
            ("send", [key, pair]) => vec![(key_of(key), pair)],
            ("send", _) => return None,
            _ => entries(rest.first())
                .flat_map(|(key, log)| {
                    log.as_list().unwrap_or_default().iter().map(move |pair| (key.clone(), pair))
                })
                .collect(),
        };
        for (key, pair) in pairs {
            let [offset, message] = pair.as_list()? else { return None };
            all.push(Record { key, offset: offset.as_int()?, message, is_polled: name == "poll" });
        }
    }
    Some(all)
}

/// What is known of an offset.
struct Entry<'h> {
    message: &'h Value,
    /// The first operation whose answer has it.
    first: Placed<'h>,
    is_polled: bool,
}

/// For each key, the next offset of a send and (with true) of a poll, and the operation before it.
type Positions<'h> = FxHashMap<(String, bool), (i64, Placed<'h>)>;

type Logs<'h> = BTreeMap<String, BTreeMap<i64, Entry<'h>>>;

impl<'h> Check<'h> {
    pub(super) fn logs(self) -> Result<(), Objection> {
        let logs = self.collect()?;
        self.check_order(&logs)?;
        self.check_commits(&logs)?;
        self.check_losses(&logs)
    }

    /// Collects the logs from all answers. Each message must have been sent, and have one offset.
    fn collect(self) -> Result<Logs<'h>, Objection> {
        // For each message: the first invocation that sends it, and an offset for each that does.
        let mut sent: FxHashMap<(String, &Value), (u32, usize, Vec<i64>)> = FxHashMap::default();
        for (_, one) in self.operations() {
            for (_, rest) in steps(&one.call.input) {
                if let [key, message] = rest {
                    sent.entry((key_of(key), message)).or_insert((one.invoked, 0, Vec::new())).1 +=
                        1;
                }
            }
        }
        let mut logs = Logs::new();
        for (one, answer) in self.answers() {
            let malformed = || {
                Objection::Undecided(format!(
                    "in the answer of {}, a message is no pair [offset message]",
                    self.who(one)
                ))
            };
            for Record { key, offset, message, is_polled } in
                records(answer).ok_or_else(malformed)?
            {
                let text = || shown(message);
                let known = sent.get_mut(&(key.clone(), message));
                let Some((_, sends, offsets)) =
                    known.filter(|known| Some(known.0) < one.1.returned)
                else {
                    return violated(
                        format!("key {key} has message {}, which no send put there", text()),
                        &[one],
                    )
                    .map(|()| logs);
                };
                let log = logs.entry(key.clone()).or_default();
                offsets.extend((!offsets.contains(&offset)).then_some(offset));
                if offsets.len() > *sends {
                    let because = format!(
                        "key {key} has message {} at offsets {} and {offset}",
                        text(),
                        offsets[0]
                    );
                    violated(because, &[log[&offsets[0]].first, one])?;
                }
                let entry = log.entry(offset).or_insert(Entry { message, first: one, is_polled });
                entry.is_polled |= is_polled;
                if entry.message != message {
                    let because = format!(
                        "offset {offset} of key {key} has messages {} and {}",
                        shown(entry.message),
                        text()
                    );
                    violated(because, &[entry.first, one])?;
                }
            }
        }
        Ok(logs)
    }

    /// Checks that the sends and the polls of each process go forward, and that no poll skips.
    fn check_order(self, logs: &Logs<'h>) -> Result<(), Objection> {
        let mut next: FxHashMap<&Value, Positions<'_>> = FxHashMap::default();
        let mut subscribers = FxHashSet::default();
        for one in self.operations() {
            let (process, call) = (&one.1.process, &one.1.call);
            let next = next.entry(process).or_default();
            subscribers.extend((call.name == "subscribe").then_some(process));
            // A consumer may be moved, and a poll without an answer may have got anything.
            let is_moved =
                matches!(&*call.name, "assign" | "crash") || subscribers.contains(process);
            next.retain(|(_, is_polled), _| !is_polled || !is_moved && call.output.is_some());
            for (key, from) in steps(&call.input).flat_map(|(_, rest)| entries(rest.first())) {
                next.extend(from.as_int().map(|from| ((key, true), (from, one))));
            }
            for Record { key, offset, is_polled, .. } in
                call.output.iter().filter_map(records).flatten()
            {
                let Some((from, before)) =
                    next.insert((key.clone(), is_polled), (offset.saturating_add(1), one))
                else {
                    continue;
                };
                let who = || self.who(one);
                if offset < from {
                    let because = match is_polled {
                        true => {
                            format!("a poll of {} goes back to offset {offset} of key {key}", who())
                        }
                        false => format!(
                            "{} gives offset {offset} of key {key} after offset {}",
                            who(),
                            from - 1
                        ),
                    };
                    return violated(because, &[before, one]);
                }
                if let Some((at, entry)) =
                    logs[&key].range(from..offset).next().filter(|_| is_polled)
                {
                    let because = format!(
                        "a poll of {} skips message {} at offset {at} of key {key}",
                        who(),
                        shown(entry.message)
                    );
                    return violated(because, &[entry.first, before, one]);
                }
            }
        }
        Ok(())
    }

    /// Checks that a client that starts at a listed offset misses only messages that were
    /// committed.
    fn check_commits(self, logs: &Logs<'h>) -> Result<(), Objection> {
        let named = |name| self.operations().filter(move |(_, one)| plain(&one.call.name) == name);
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

    /// Checks that every message that was acknowledged is polled.
    fn check_losses(self, logs: &Logs<'h>) -> Result<(), Objection> {
        // A final poll that returns nothing has reached the end.
        let is_settled = self.answers().any(|(one, answer)| {
            is_final(one.1) && records(answer).is_some_and(|all| all.is_empty())
        });
        let mut unseen = None;
        for (key, log) in logs {
            let Some((offset, entry)) = log.iter().find(|(_, entry)| !entry.is_polled) else {
                continue;
            };
            let lost = format!(
                "{} acknowledged message {} at offset {offset} of key {key}",
                self.who(entry.first),
                shown(entry.message)
            );
            if let Some((at, later)) = log.range(offset..).find(|(_, later)| later.is_polled) {
                return violated(
                    format!("{lost}, and polls return offset {at} but never that one"),
                    &[entry.first, later.first],
                );
            } else if is_settled {
                return violated(format!("{lost}, and no poll ever returns it"), &[entry.first]);
            }
            unseen.get_or_insert(lost);
        }
        unseen.map_or(Ok(()), |lost| {
            let advice =
                "let the test poll until nothing comes, and mark those polls with :final? true";
            Err(Objection::Undecided(format!("{lost}, and no poll has returned it; {advice}")))
        })
    }
}
