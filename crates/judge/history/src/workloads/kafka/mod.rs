//! Checks the `kafka` workload: each key has a log with one message per offset.
//!
//! The sends and the polls reveal the logs. Then each producer and each consumer is followed
//! through them. Offsets may have gaps, and a poll may stop early, but it must not skip a message.

mod consumers;
mod request;

use std::collections::BTreeMap;
use std::fmt::{self, Display};

use rustc_hash::FxHashMap;

pub(super) use self::request::Request;
use self::request::{Record, Step};
use super::{
    Finding, IndexedOperation, Kind, WorkloadChecker, format_value, precedes, undecided, violated,
};
use crate::value::Value;

/// A send that took effect, or may have.
#[derive(Clone, Copy)]
struct Sent<'h> {
    sender: IndexedOperation<'h>,
    key: &'h str,
    message: &'h Value,
    /// The offset, if the send or a poll reported it.
    offset: Option<i64>,
    /// The first poll to complete that returned the message.
    poll: Option<IndexedOperation<'h>>,
}

impl<'h> Sent<'h> {
    /// Returns `others` and the operations that show where the message is.
    fn shown_with(&self, others: &[IndexedOperation<'h>]) -> Vec<IndexedOperation<'h>> {
        [&[self.sender], self.poll.as_slice(), others].concat()
    }
}

impl Display for Sent<'_> {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let at = self.offset.map(|offset| format!(" at offset {offset}")).unwrap_or_default();
        write!(out, "message {}{at} of key {}", format_value(self.message), self.key)
    }
}

/// The logs, as far as the history reveals them.
struct Logs<'h> {
    checker: WorkloadChecker<'h>,
    requests: &'h [(IndexedOperation<'h>, Request<'h>)],
    /// All sends, in the order of invocation. The two maps hold indices into it.
    sends: Vec<Sent<'h>>,
    by_message: FxHashMap<(&'h str, &'h Value), Vec<usize>>,
    by_offset: BTreeMap<(&'h str, i64), usize>,
}

impl WorkloadChecker<'_> {
    pub(super) fn check_logs(self) -> Finding {
        let parsed =
            self.operations().flat_map(|one| Request::parse(&one.1.call).map(|it| (one, it)));
        let mut logs = Logs {
            checker: self,
            requests: &parsed.collect::<Vec<_>>(),
            sends: Vec::new(),
            by_message: FxHashMap::default(),
            by_offset: BTreeMap::new(),
        };
        logs.add_sends()?;
        logs.add_polls()?;
        logs.check_producers()?;
        logs.check_commits()?;
        logs.check_consumers()
    }
}

impl<'h> Logs<'h> {
    fn steps(&self) -> impl Iterator<Item = (IndexedOperation<'h>, &'h Step<'h>)> + use<'h> {
        self.requests.iter().flat_map(|(one, it)| it.steps().iter().map(|step| (*one, step)))
    }

    /// Returns the first message of `key` whose offset is at least `from` and below `to`.
    fn first_between(&self, key: &'h str, from: i128, to: i64) -> Option<Sent<'h>> {
        let from = i64::try_from(from).ok().filter(|from| *from < to)?;
        self.by_offset.range((key, from)..(key, to)).next().map(|(_, at)| self.sends[*at])
    }

    /// Gives send number `at` the offset that `reporter` returned, which must be free.
    fn place(&mut self, at: usize, offset: i64, reporter: IndexedOperation<'h>) -> Finding {
        self.sends[at].offset = Some(offset);
        let Sent { sender, key, message, .. } = self.sends[at];
        let Some(other) = self.by_offset.insert((key, offset), at) else { return Ok(()) };
        let other = self.sends[other];
        let [first, second] = [other.message, message].map(format_value);
        let reason = format!("offset {offset} of key {key} has messages {first} and {second}");
        violated(Kind::InconsistentOffset, reason, &other.shown_with(&[sender, reporter]))
    }

    fn add_sends(&mut self) -> Finding {
        for (sender, step) in self.steps() {
            let Step::Send { key, message, offset } = step else { continue };
            let at = self.sends.len();
            self.sends.push(Sent { sender, key, message, offset: None, poll: None });
            self.by_message.entry((key, message)).or_default().push(at);
            if let Some(offset) = offset {
                self.place(at, *offset, sender)?;
            }
        }
        Ok(())
    }

    /// Matches each polled message with its send.
    fn add_polls(&mut self) -> Finding {
        let mut steps: Vec<_> = self.steps().collect();
        steps.sort_by_key(|(one, _)| one.1.returned);
        for (poll, step) in steps {
            let Step::Poll { records, .. } = step else { continue };
            for record in records {
                let place = (&*record.key, record.offset);
                let known = self.by_offset.get(&place);
                if known.is_none_or(|at| self.sends[*at].message != record.message) {
                    self.place_polled(poll, record)?;
                }
                let sent = &mut self.sends[self.by_offset[&place]];
                sent.poll.get_or_insert(poll);
                if precedes(poll.1, sent.sender.1) || poll.0 == sent.sender.0 {
                    let who = self.checker.describe(poll);
                    let reason = format!("{who} polls {sent} before its send can have committed");
                    return violated(Kind::PrecommittedRead, reason, &[sent.sender, poll]);
                }
            }
        }
        Ok(())
    }

    /// Places a polled message that is not yet known to be at its offset.
    fn place_polled(&mut self, poll: IndexedOperation<'h>, record: &'h Record<'h>) -> Finding {
        let Record { key, offset, message } = record;
        let has = format!("key {key} has message {}", format_value(message));
        let Some(sends) = self.by_message.get(&(key, *message)) else {
            let is_its_send = |step: &Step<'_>| match step {
                Step::Send { key: to, message: it, .. } => to == key && it == message,
                Step::Poll { .. } => false,
            };
            let mut failed =
                self.checker.history.failed.iter().flat_map(|one| Request::parse(&one.call));
            let (kind, why) = match failed.any(|it| it.steps().iter().any(is_its_send)) {
                true => (Kind::AbortedRead, "whose send failed"),
                false => (Kind::UnexpectedValue, "which no send put there"),
            };
            return violated(kind, format!("{has}, {why}"), &[poll]);
        };
        let mut unplaced = sends.iter().filter(|at| self.sends[**at].offset.is_none());
        match (unplaced.next(), unplaced.next()) {
            (Some(at), None) => self.place(*at, *offset, poll),
            (Some(_), Some(_)) => {
                undecided(format!("{has}, from one of several sends: make the messages unique"))
            }
            (None, _) => {
                let first = self.sends[sends[0]];
                let reason = format!("{has} at offsets {} and {offset}", first.offset.unwrap_or(0));
                violated(Kind::Duplicate, reason, &first.shown_with(&[poll]))
            }
        }
    }

    /// Checks that the offsets of the sends of each process increase.
    fn check_producers(&self) -> Finding {
        let mut earlier: FxHashMap<_, Vec<(i64, &Sent<'_>)>> = FxHashMap::default();
        for sent @ Sent { sender, key, offset, .. } in &self.sends {
            let Some(offset) = *offset else { continue };
            let earlier = earlier.entry((&sender.1.process, key)).or_default();
            // A transaction without an answer may take effect after the next one of its process.
            let is_open =
                |other: IndexedOperation<'_>| other.0 != sender.0 && other.1.returned.is_none();
            while earlier.pop_if(|(_, other)| is_open(other.sender)).is_some() {}
            if let Some((last, other)) = earlier.last().filter(|(last, _)| *last > offset) {
                let who = self.checker.describe(*sender);
                let reason =
                    format!("{who} gives offset {offset} of key {key} after offset {last}");
                let shown = sent.shown_with(&other.shown_with(&[]));
                return violated(Kind::NonmonotonicSend, reason, &shown);
            }
            earlier.push((offset, sent));
        }
        Ok(())
    }

    /// Checks that no offset returned by `list-committed-offsets` lies beyond a message that was
    /// not committed by then, which a consumer would skip.
    fn check_commits(&self) -> Finding {
        let mut requests: Vec<_> = self.requests.iter().collect();
        requests.sort_by_key(|((_, one), request)| match request {
            Request::ListCommitted(_) => one.returned,
            _ => Some(one.invoked),
        });
        let mut uncommitted: FxHashMap<&str, i128> = FxHashMap::default();
        for (one, request) in requests {
            let (Request::Commit(offsets) | Request::ListCommitted(offsets)) = request else {
                continue;
            };
            for (key, &offset) in offsets {
                let from = uncommitted.entry(key).or_insert(i64::MIN.into());
                if matches!(request, Request::Commit(_)) {
                    *from = (i128::from(offset) + 1).max(*from);
                } else if let Some(open) = self.first_between(key, *from, offset) {
                    let reason = format!(
                        "offset {offset} is listed as committed, but nobody committed {open}"
                    );
                    return violated(Kind::UncommittedOffset, reason, &open.shown_with(&[*one]));
                }
            }
        }
        Ok(())
    }
}
