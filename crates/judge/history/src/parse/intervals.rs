//! Orders the invocations and completions of records by their times.

use std::collections::{BTreeMap, BTreeSet};

use super::timestamps::Time;
use super::{Sink, Source};
use crate::event::{EventType, HistoryError, HistoryEvent, ReadError};
use crate::history::Operation;
use crate::value::Value;

/// A whole operation. One that never ended has the largest time.
pub(super) struct Interval {
    pub(super) start: Time,
    pub(super) end: Time,
    pub(super) argument: Value,
    pub(super) completion: HistoryEvent,
}

/// Passes on the events of all records. Unless a client `may_overlap`, it does one thing at a time.
///
/// At equal times invocations come first, since the operations may have been concurrent. But a
/// client's completion comes before its next invocation. If two clients have such a pair at one
/// instant, no order of events says just that, and `source` gets the instant as a tie.
pub(super) fn emit(
    mut all: Vec<Interval>,
    may_overlap: bool,
    source: &mut Source,
    sink: Sink<'_>,
) -> Result<(), ReadError> {
    all.sort_by(|a, b| {
        (&a.completion.process, a.start, a.end).cmp(&(&b.completion.process, b.start, b.end))
    });
    // Without an answer, the client may have gone on at any time.
    for one in
        all.iter_mut().filter(|it| it.completion.kind == EventType::Info || it.end == Time::MAX)
    {
        one.end = one.start;
    }
    let pairs = Vec::from_iter(
        (1..all.len()).filter(|at| all[at - 1].completion.process == all[*at].completion.process),
    );
    if let Some(&at) =
        pairs.iter().find(|at| !source.lacks_sessions && all[*at - 1].end > all[**at].start)
    {
        let (HistoryEvent { process, line, .. }, before) =
            (&all[at].completion, all[at - 1].completion.line);
        if !may_overlap {
            let message = format!(
                "client {process} starts this operation before that of line {before} has ended: \
                    give each thread a name, or leave out sessions with --map client="
            );
            return Err(HistoryError::new(*line, message).into());
        }
        source.lacks_sessions = true;
        source.unread.insert("ClientId".into());
    }
    // The second field orders the events of one instant.
    let ends = |(at, one): (usize, &Interval)| {
        [(one.start, 0, at, true), (one.end, usize::MAX, at, false)]
    };
    let mut events: Vec<_> = all.iter().enumerate().flat_map(ends).collect();
    for at in
        pairs.into_iter().filter(|at| !source.lacks_sessions && all[at - 1].end == all[*at].start)
    {
        (events[2 * at - 1].1, events[2 * at].1) = (2 * at - 1, 2 * at);
    }
    events.sort_unstable();
    for (position, (time, rank, at, is_start)) in (0..).zip(events) {
        source.ties.extend((1..usize::MAX).contains(&rank).then_some((position, time)));
        let Interval { argument, completion, .. } = &mut all[at];
        if source.lacks_sessions {
            completion.process = Value::Symbol(format!("?{at}"));
        }
        let (kind, value) = if is_start {
            (EventType::Invoke, argument)
        } else {
            (completion.kind, &mut completion.value)
        };
        let value = std::mem::replace(value, Value::Nil);
        sink(HistoryEvent { kind, value, ..completion.clone() })?;
    }
    Ok(())
}

impl Source {
    /// Returns the indices of the events that are tied with one of another client.
    pub(crate) fn shared_ties(&self, all: &[Operation]) -> BTreeSet<u32> {
        let mut clients: BTreeMap<_, BTreeSet<_>> = BTreeMap::new();
        for one in all {
            for time in one.returned.iter().chain([&one.invoked]).filter_map(|at| self.ties.get(at))
            {
                clients.entry(time).or_default().insert(&one.process);
            }
        }
        let is_shared = |time| clients.get(time).is_some_and(|it| it.len() > 1);
        self.ties.iter().filter(|(_, time)| is_shared(*time)).map(|(at, _)| *at).collect()
    }

    /// Returns true if one of these operations seems to precede that of another client, although
    /// their times are equal. Each has its process, its invocation and its completion.
    pub(crate) fn has_tie<'v>(
        &self,
        all: impl Iterator<Item = (&'v Value, u32, Option<u32>)>,
    ) -> bool {
        let events = all.flat_map(|(process, invoked, returned)| {
            [(Some(invoked), true, process), (returned, false, process)]
        });
        let tied = events.filter_map(|(at, is_start, process)| {
            Some((at?, (self.ties.get(&at?)?, is_start, process)))
        });
        let mut first_to_end = BTreeMap::new();
        BTreeMap::from_iter(tied).into_values().any(|(time, is_start, process)| {
            if !is_start {
                first_to_end.entry(time).or_insert(process);
            }
            is_start && first_to_end.get(time).is_some_and(|other| *other != process)
        })
    }
}
