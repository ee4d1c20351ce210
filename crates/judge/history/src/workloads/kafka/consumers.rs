//! Follows each consumer through the logs, and finds the messages that are skipped or lost.

use rustc_hash::FxHashMap;

use super::request::{Offsets, Record, Request, Step};
use super::{Logs, Sent};
use crate::workloads::{
    Finding, IndexedOperation, Kind, is_final, precedes, undecided, violated, worst,
};

/// Where a consumer is in one log.
#[derive(Clone, Copy, Default)]
struct Position<'h> {
    /// The lowest offset that the next poll may return, and the operation that set it. If there is
    /// none, the store chooses where the consumer begins.
    next: Option<(i128, IndexedOperation<'h>)>,
    /// Whether an `assign` has kept the key since then. It may seek to the beginning.
    may_rewind: bool,
    /// Whether the consumer itself chose to leave out some offsets.
    has_jumped: bool,
}

#[derive(Default)]
struct Consumer<'h> {
    /// The positions in the logs that the consumer is known to read.
    positions: FxHashMap<&'h str, Position<'h>>,
    is_subscribed: bool,
    /// Whether an operation without an answer may have consumed messages.
    may_have_polled: bool,
}

/// The polls that can show that a message is lost, by key.
#[derive(Default)]
struct Coverage<'h> {
    /// The highest offset at which the store let a consumer begin.
    beginnings: FxHashMap<&'h str, (i64, IndexedOperation<'h>)>,
    /// The final polls that returned nothing, and so were at the end of the log.
    ends: FxHashMap<&'h str, Vec<(Position<'h>, IndexedOperation<'h>)>>,
}

impl<'h> Consumer<'h> {
    /// Applies what an operation does to the assignment of keys.
    fn reassign(&mut self, one: IndexedOperation<'h>, request: &'h Request<'h>) {
        let is_answered = one.1.returned.is_some();
        self.may_have_polled |=
            !is_answered && request.steps().iter().any(|step| matches!(step, Step::Poll { .. }));
        self.is_subscribed |= matches!(request, Request::Subscribe);
        // The store may move the keys of a subscriber between any two operations.
        if self.is_subscribed || !is_answered || matches!(request, Request::Crash) {
            self.positions.clear();
        }
        if is_answered && let Request::Assign(keys) = request {
            self.is_subscribed = false;
            self.positions.retain(|key, _| keys.contains(*key));
            for key in keys {
                self.positions.entry(key).or_default().may_rewind = true;
            }
        }
    }

    /// Moves to the offsets that a poll names.
    fn seek(&mut self, poll: IndexedOperation<'h>, from: &'h Offsets) {
        for (key, &from) in from {
            let (position, from) = (self.positions.entry(key).or_default(), i128::from(from));
            let is_ahead = position.next.is_none_or(|(next, _)| from > next);
            let has_jumped = from > 0 && (position.has_jumped || is_ahead);
            *position = Position { next: Some((from, poll)), may_rewind: false, has_jumped };
        }
    }
}

impl<'h> Logs<'h> {
    pub(super) fn check_consumers(&self) -> Finding {
        let mut consumers: FxHashMap<_, Consumer<'_>> = FxHashMap::default();
        let mut coverage = Coverage::default();
        for &(one, ref request) in self.requests {
            let consumer = consumers.entry(&one.1.process).or_default();
            consumer.reassign(one, request);
            for step in request.steps().iter().filter(|_| one.1.returned.is_some()) {
                let Step::Poll { from, records } = step else { continue };
                consumer.seek(one, from);
                for record @ Record { key, offset, .. } in records {
                    let position = consumer.positions.entry(key).or_default();
                    let highest = coverage.beginnings.get(&**key).map(|(highest, _)| highest);
                    if position.next.is_none()
                        && !consumer.may_have_polled
                        && highest < Some(offset)
                    {
                        coverage.beginnings.insert(key, (*offset, one));
                    }
                    self.check_next(*position, one, record)?;
                    position.next = Some((i128::from(*offset) + 1, one));
                    position.may_rewind = false;
                }
                if is_final(one.1) && records.is_empty() {
                    for (key, position) in &consumer.positions {
                        if from.is_empty() || from.contains_key(*key) {
                            coverage.ends.entry(key).or_default().push((*position, one));
                        }
                    }
                }
            }
        }
        let transactions = self.sends.chunk_by(|one, next| one.sender.0 == next.sender.0);
        worst(transactions.map(|sends| self.check_delivery(sends, &coverage)))
    }

    /// Checks that a polled message is the next one for a consumer at `position`.
    fn check_next(
        &self,
        position: Position<'h>,
        poll: IndexedOperation<'h>,
        record: &'h Record<'h>,
    ) -> Finding {
        let Some((next, before)) = position.next else { return Ok(()) };
        let (key, offset, who) = (&record.key, record.offset, || self.checker.describe(poll));
        let is_first = || self.first_between(key, i64::MIN.into(), offset).is_none();
        if i128::from(offset) < next && !(position.may_rewind && is_first()) {
            let reason = format!("a poll of {} goes back to offset {offset} of key {key}", who());
            return violated(Kind::NonmonotonicPoll, reason, &[before, poll]);
        }
        let Some(skipped) = self.first_between(key, next, offset) else { return Ok(()) };
        let reason = format!("a poll of {} skips {skipped}", who());
        violated(Kind::Skip, reason, &skipped.shown_with(&[before, poll]))
    }

    /// Checks that all sends of a transaction are polled, if it was acknowledged or one of them is.
    fn check_delivery(&self, sends: &[Sent<'h>], coverage: &Coverage<'h>) -> Finding {
        let sender = sends[0].sender;
        let polled = sends.iter().filter_map(|sent| Some((sent.poll?, sent)));
        let (kind, proof, did) = match polled.min_by_key(|(poll, _)| poll.1.returned) {
            _ if sender.1.returned.is_some() => (Kind::LostWrite, sender, "acknowledged".into()),
            Some((poll, seen)) => (Kind::TornSend, poll, format!("sent the polled {seen} with")),
            None => return Ok(()),
        };
        worst(sends.iter().filter(|sent| sent.poll.is_none()).map(|sent| {
            let lost = format!("{} {did} {sent}", self.checker.describe(sender));
            if let Some(&(at, poll)) = coverage.beginnings.get(sent.key)
                && sent.offset.is_some_and(|offset| offset < at)
            {
                let reason = format!("{lost}, and polls return offset {at} but never that one");
                return violated(kind, reason, &[sender, poll]);
            }
            let covers = |position: &Position<'_>| match sent.offset {
                Some(offset) => position.next.is_none_or(|(next, _)| next <= offset.into()),
                None => !position.has_jumped,
            };
            let mut ends = coverage.ends.get(sent.key).into_iter().flatten();
            match ends.find(|(position, end)| precedes(proof.1, end.1) && covers(position)) {
                Some(&(_, end)) => {
                    let reason = format!("{lost}, and no poll ever returns it");
                    violated(kind, reason, &[sender, proof, end])
                }
                None => undecided(format!(
                    "{lost}, and no poll has returned it; assign that key, poll until nothing \
                     comes, and mark those polls with :final? true"
                )),
            }
        }))
    }
}
