//! Orders events by their indices or timestamps, or else by their position in the file.

use std::cmp::Reverse;
use std::collections::{BinaryHeap, HashMap};

use rustc_hash::FxBuildHasher;

use crate::event::{EventType, HistoryError, HistoryEvent, ParsedEvents};
use crate::parse::record_fields::ParsedHistoryRecord;
use crate::parse::timestamps::Timestamp;
use crate::value::Value;

/// Events in file order, with the indices and timestamps that determine their real order.
#[derive(Default)]
pub(super) struct UnorderedEvents {
    events: Vec<HistoryEvent>,
    indexes: Vec<i64>,
    times: Vec<Timestamp>,
    /// The invocation and completion times, for records that hold a whole operation.
    spans: Vec<(Timestamp, Timestamp)>,
    non_client_events: u32,
}

/// A consumer of the records of a history as they are parsed.
pub(super) trait HistoryRecordSink {
    /// Consumes one parsed record.
    fn add(&mut self, record: ParsedHistoryRecord) -> Result<(), HistoryError>;

    /// Returns the number of events added so far.
    fn len(&self) -> usize;
}

/// The invocation or the completion of an operation, as a point in time.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct OperationEndpoint {
    time: Timestamp,
    /// The tie-breaker among invocations and completions with equal timestamps, which keeps a
    /// process's completion before its next invocation; set by [`rank_simultaneous`].
    rank: u32,
    is_completion: bool,
    /// The index of the event in file order.
    event: usize,
    operation: usize,
}

/// The tie-breaking rank that sorts a completion last among events with the same timestamp, used if
/// none is known to follow it.
const LAST_RANK: u32 = u32::MAX;

fn error_at(line: u32, message: impl Into<String>) -> HistoryError {
    HistoryError { line, column: None, message: message.into() }
}

impl HistoryRecordSink for UnorderedEvents {
    fn add(&mut self, record: ParsedHistoryRecord) -> Result<(), HistoryError> {
        let whole = matches!(record, ParsedHistoryRecord::Operation { .. });
        match record {
            ParsedHistoryRecord::Event { event, .. }
            | ParsedHistoryRecord::Operation { invocation: event, .. }
                if !self.events.is_empty() && whole == self.spans.is_empty() =>
            {
                let first = self.events[0].line;
                let message = format!(
                    "records of single events and of whole operations are mixed (compare line \
                     {first}): use one kind"
                );
                return Err(error_at(event.line, message));
            }
            ParsedHistoryRecord::Event { event, index, time } => {
                self.events.push(event);
                self.indexes.extend(index);
                self.times.extend(time);
            }
            ParsedHistoryRecord::Operation { invocation, called, completion, returned } => {
                // The completion of an operation that never returned constrains nothing, so any
                // time will do.
                self.spans.push((called, returned.unwrap_or(called)));
                self.events.extend([invocation, completion]);
            }
            ParsedHistoryRecord::NonClient => self.non_client_events += 1,
        }
        Ok(())
    }

    fn len(&self) -> usize {
        self.events.len() + self.non_client_events as usize
    }
}

impl UnorderedEvents {
    /// Sorts the events into real-time order.
    pub(super) fn into_ordered(mut self) -> Result<ParsedEvents, HistoryError> {
        let mut ends = Vec::new();
        if !self.spans.is_empty() {
            ends = self.ends_of_operations();
        } else if self.indexes.len() == self.events.len() {
            self.sort_by_index()?;
        } else if let Some(at) = self.times.windows(2).position(|two| two[0] > two[1]) {
            if self.times.len() < self.events.len() {
                let message = "the times of events are not in order, and some events have none: \
                            put the events in order, or give each a time";
                return Err(error_at(self.events[at + 1].line, message));
            }
            ends = self.ends_of_events()?;
        }
        let Self { mut events, non_client_events, .. } = self;
        let (mut notes, mut session_order) = (Vec::new(), None);
        if !ends.is_empty() {
            let mut ranked = ends.clone();
            if rank_simultaneous(&events, &mut ranked) {
                session_order = Some(sort_by_time(events.clone(), ranked, &mut Vec::new()));
            } else {
                ends = ranked;
            }
            events = sort_by_time(events, ends, &mut notes);
        }
        Ok(ParsedEvents {
            events,
            non_client_events,
            notes,
            session_order,
            ..ParsedEvents::default()
        })
    }

    fn sort_by_index(&mut self) -> Result<(), HistoryError> {
        if self.indexes.is_sorted_by(|one, next| one < next) {
            return Ok(());
        }
        let events = std::mem::take(&mut self.events);
        let mut all: Vec<(i64, HistoryEvent)> = self.indexes.drain(..).zip(events).collect();
        all.sort_by_key(|(index, _)| *index);
        if let Some(two) = all.windows(2).find(|two| two[0].0 == two[1].0) {
            let message = format!(
                "the index {} is also used in line {}: give each event a unique index",
                two[1].0, two[0].1.line
            );
            return Err(error_at(two[1].1.line, message));
        }
        self.events = all.into_iter().map(|(_, event)| event).collect();
        Ok(())
    }

    fn ends_of_operations(&self) -> Vec<OperationEndpoint> {
        let ends = |(operation, (called, returned)): (usize, &(Timestamp, Timestamp))| {
            let event = 2 * operation;
            [
                OperationEndpoint {
                    time: *called,
                    rank: 0,
                    is_completion: false,
                    event,
                    operation,
                },
                OperationEndpoint {
                    time: *returned,
                    rank: LAST_RANK,
                    is_completion: true,
                    event: event + 1,
                    operation,
                },
            ]
        };
        self.spans.iter().enumerate().flat_map(ends).collect()
    }

    /// Pairs invocations with completions in timestamp order, and returns their endpoints.
    fn ends_of_events(&self) -> Result<Vec<OperationEndpoint>, HistoryError> {
        let mut indices: Vec<usize> = (0..self.events.len()).collect();
        indices.sort_by_key(|index| self.times[*index]);
        let mut open: HashMap<&Value, usize, FxBuildHasher> = HashMap::default();
        let mut ends = Vec::with_capacity(indices.len());
        for index in indices {
            let event = &self.events[index];
            let is_completion = event.kind != EventType::Invoke;
            let known = open.remove(&event.process);
            if is_completion != known.is_some() {
                let message = format!(
                    "the events are not in the order of their times, and in that order process {} \
                     {}: put them in the order in which they happened, or give each an index",
                    event.process,
                    if is_completion { "completes before invoking" } else { "invokes twice" }
                );
                return Err(error_at(event.line, message));
            }
            let operation = known.unwrap_or(index);
            if !is_completion {
                open.insert(&event.process, operation);
            }
            let rank = if is_completion { LAST_RANK } else { 0 };
            ends.push(OperationEndpoint {
                time: self.times[index],
                rank,
                is_completion,
                event: index,
                operation,
            });
        }
        Ok(ends)
    }
}

/// Ranks a completion before the next invocation of the same process at the same timestamp, unless
/// that process has truly overlapping operations. Returns true if two processes do this at one
/// timestamp: any such order then implies real-time precedence that is not known.
fn rank_simultaneous(events: &[HistoryEvent], ends: &mut [OperationEndpoint]) -> bool {
    let mut operations: HashMap<usize, [Option<usize>; 2], FxBuildHasher> = HashMap::default();
    for (at, end) in ends.iter().enumerate() {
        operations.entry(end.operation).or_default()[usize::from(end.is_completion)] = Some(at);
    }
    let mut sessions: HashMap<&Value, Vec<_>, FxBuildHasher> = HashMap::default();
    for [invoked, returned] in operations.into_values() {
        let Some(invoked) = invoked else { continue };
        let times = (ends[invoked].time, ends[returned.unwrap_or(invoked)].time);
        let session = sessions.entry(&events[ends[invoked].event].process).or_default();
        session.push((times, ends[invoked].event, invoked, returned));
    }
    let mut touches = Vec::new();
    for session in sessions.values_mut() {
        session.sort_unstable();
        if session.windows(2).any(|two| two[0].0.1 > two[1].0.0) {
            continue;
        }
        for two in session.windows(2) {
            let (((begin, end), _, invoked, returned), ((next, _), _, follows, _)) =
                (two[0], two[1]);
            let Some(returned) = returned.filter(|_| end == next) else { continue };
            let rank = if begin == end { ends[invoked].rank } else { 0 };
            (ends[returned].rank, ends[follows].rank) = (rank + 1, rank + 2);
            touches.extend((rank == 0).then_some(end));
        }
    }
    touches.sort_unstable();
    touches.windows(2).any(|two| two[0] == two[1])
}

/// An allocator of slot numbers for the overlapping operations of one client, each slot of which is
/// treated as a separate process.
#[derive(Default)]
struct ClientConcurrencySlots {
    used: usize,
    free: BinaryHeap<Reverse<usize>>,
}

impl ClientConcurrencySlots {
    fn allocate(&mut self) -> usize {
        if let Some(Reverse(index)) = self.free.pop() {
            return index;
        }
        self.used += 1;
        self.used - 1
    }
}

/// Sorts events by time. At equal times invocations come first, since the operations may have been
/// concurrent. An operation that overlaps another of the same client is assigned a separate
/// process.
fn sort_by_time(
    events: Vec<HistoryEvent>,
    mut ends: Vec<OperationEndpoint>,
    notes: &mut Vec<String>,
) -> Vec<HistoryEvent> {
    ends.sort_unstable();
    let mut indices = vec![0; events.len()];
    let mut events: Vec<Option<HistoryEvent>> = events.into_iter().map(Some).collect();
    let mut clients: HashMap<Value, ClientConcurrencySlots, FxBuildHasher> = HashMap::default();
    let mut sorted = Vec::with_capacity(events.len());
    for end in ends {
        let Some(mut event) = events[end.event].take() else { continue };
        if !clients.contains_key(&event.process) {
            clients.insert(event.process.clone(), ClientConcurrencySlots::default());
        }
        let Some(client) = clients.get_mut(&event.process) else { continue };
        let index = if end.is_completion {
            client.free.push(Reverse(indices[end.operation]));
            indices[end.operation]
        } else {
            client.allocate()
        };
        indices[end.operation] = index;
        if index > 0 {
            let process = format!("{}/{}", event.process, index + 1);
            if notes.is_empty() {
                notes.push(format!(
                    "process {} has several operations at once, as in line {}: the second is shown \
                     as that of process {process}",
                    event.process, event.line
                ));
            }
            event.process = Value::Symbol(process);
        }
        sorted.push(event);
    }
    sorted
}
