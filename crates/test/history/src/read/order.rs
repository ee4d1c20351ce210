//! The order of events: that of the file, or that of the indexes or times that the events carry.

use std::cmp::Reverse;
use std::collections::{BinaryHeap, HashMap};

use rustc_hash::FxBuildHasher;

use crate::event::{BadHistory, Event, Kind, Recording};
use crate::read::fields::Said;
use crate::read::time::Moment;
use crate::value::Value;

/// Events as they stand in a file, and what they say of their order.
#[derive(Default)]
pub(super) struct Unordered {
    events: Vec<Event>,
    indexes: Vec<i64>,
    times: Vec<Moment>,
    /// The time of the invocation and of the answer, where one record has both.
    spans: Vec<(Moment, Moment)>,
    others: u32,
}

/// What takes the records of a text as they are read.
pub(super) trait Sink {
    /// Adds what a record says.
    fn add(&mut self, said: Said) -> Result<(), BadHistory>;

    /// The number of events that were added.
    fn len(&self) -> usize;
}

/// One end of an operation.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct End {
    time: Moment,
    /// Its place among the ends at the same time: see [`rank_touching`].
    rank: u32,
    is_answer: bool,
    /// The place of the event in the file.
    event: usize,
    operation: usize,
}

/// The rank of an answer that nothing at the same time is known to follow.
const LAST: u32 = u32::MAX;

fn bad(line: u32, what: impl Into<String>) -> BadHistory {
    BadHistory { line, column: None, what: what.into() }
}

impl Sink for Unordered {
    fn add(&mut self, said: Said) -> Result<(), BadHistory> {
        let whole = matches!(said, Said::Operation { .. });
        match said {
            Said::Event { event, .. } | Said::Operation { asked: event, .. }
                if !self.events.is_empty() && whole == self.spans.is_empty() =>
            {
                let first = self.events[0].line;
                let what = format!(
                    "some records are an event each and others a whole operation, as that in line \
                     {first}: a history has one kind"
                );
                return Err(bad(event.line, what));
            }
            Said::Event { event, index, time } => {
                self.events.push(event);
                self.indexes.extend(index);
                self.times.extend(time);
            }
            Said::Operation { asked, called, answered, returned } => {
                // An answer that never came may stand anywhere: it says nothing.
                self.spans.push((called, returned.unwrap_or(called)));
                self.events.extend([asked, answered]);
            }
            Said::Other => self.others += 1,
        }
        Ok(())
    }

    fn len(&self) -> usize {
        self.events.len() + self.others as usize
    }
}

impl Unordered {
    /// Puts the events in order.
    pub(super) fn ordered(mut self) -> Result<Recording, BadHistory> {
        let mut ends = Vec::new();
        if !self.spans.is_empty() {
            ends = self.ends_of_operations();
        } else if self.indexes.len() == self.events.len() {
            self.sort_by_index()?;
        } else if let Some(at) = self.times.windows(2).position(|two| two[0] > two[1]) {
            if self.times.len() < self.events.len() {
                let what = "the times of events are not in order, and some events have none: \
                            put the events in order, or give each a time";
                return Err(bad(self.events[at + 1].line, what));
            }
            ends = self.ends_of_events()?;
        }
        let Self { mut events, others, .. } = self;
        let (mut notes, mut in_sessions) = (Vec::new(), None);
        if !ends.is_empty() {
            let mut ranked = ends.clone();
            if rank_touching(&events, &mut ranked) {
                in_sessions = Some(scheduled(events.clone(), ranked, &mut Vec::new()));
            } else {
                ends = ranked;
            }
            events = scheduled(events, ends, &mut notes);
        }
        Ok(Recording { events, others, notes, in_sessions, ..Recording::default() })
    }

    fn sort_by_index(&mut self) -> Result<(), BadHistory> {
        if self.indexes.is_sorted_by(|one, next| one < next) {
            return Ok(());
        }
        let events = std::mem::take(&mut self.events);
        let mut all: Vec<(i64, Event)> = self.indexes.drain(..).zip(events).collect();
        all.sort_by_key(|(index, _)| *index);
        if let Some(two) = all.windows(2).find(|two| two[0].0 == two[1].0) {
            let what = format!(
                "the index {} is that of the event in line {} too: each event has its own",
                two[1].0, two[0].1.line
            );
            return Err(bad(two[1].1.line, what));
        }
        self.events = all.into_iter().map(|(_, event)| event).collect();
        Ok(())
    }

    fn ends_of_operations(&self) -> Vec<End> {
        let ends = |(operation, (called, returned)): (usize, &(Moment, Moment))| {
            let event = 2 * operation;
            [
                End { time: *called, rank: 0, is_answer: false, event, operation },
                End { time: *returned, rank: LAST, is_answer: true, event: event + 1, operation },
            ]
        };
        self.spans.iter().enumerate().flat_map(ends).collect()
    }

    /// Finds which answer belongs to which invocation, in the order of times.
    fn ends_of_events(&self) -> Result<Vec<End>, BadHistory> {
        let mut places: Vec<usize> = (0..self.events.len()).collect();
        places.sort_by_key(|place| self.times[*place]);
        let mut open: HashMap<&Value, usize, FxBuildHasher> = HashMap::default();
        let mut ends = Vec::with_capacity(places.len());
        for place in places {
            let event = &self.events[place];
            let is_answer = event.kind != Kind::Invoke;
            let known = open.remove(&event.process);
            if is_answer != known.is_some() {
                let what = format!(
                    "the events are not in the order of their times, and in that order process {} \
                     {}: put them in the order in which they happened, or give each an index",
                    event.process,
                    if is_answer { "is answered before it asks" } else { "asks twice at once" }
                );
                return Err(bad(event.line, what));
            }
            let operation = known.unwrap_or(place);
            if !is_answer {
                open.insert(&event.process, operation);
            }
            let rank = if is_answer { LAST } else { 0 };
            ends.push(End { time: self.times[place], rank, is_answer, event: place, operation });
        }
        Ok(ends)
    }
}

/// Puts an answer before the invocation that the same process makes at the same time, unless that
/// process has operations that truly overlap. True if two processes do so at one time: then any
/// order of the events says more about real time than is known.
fn rank_touching(events: &[Event], ends: &mut [End]) -> bool {
    let mut operations: HashMap<usize, [Option<usize>; 2], FxBuildHasher> = HashMap::default();
    for (at, end) in ends.iter().enumerate() {
        operations.entry(end.operation).or_default()[usize::from(end.is_answer)] = Some(at);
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

/// The operations of one client that go on at once: each has a place.
#[derive(Default)]
struct Places {
    used: usize,
    free: BinaryHeap<Reverse<usize>>,
}

impl Places {
    fn first(&mut self) -> usize {
        if let Some(Reverse(place)) = self.free.pop() {
            return place;
        }
        self.used += 1;
        self.used - 1
    }
}

/// Puts events in the order of their times. At equal times invocations go first, since the
/// operations may have been concurrent. An operation that a client begins while another of its own
/// goes on gets a process of its own.
fn scheduled(events: Vec<Event>, mut ends: Vec<End>, notes: &mut Vec<String>) -> Vec<Event> {
    ends.sort_unstable();
    let mut places = vec![0; events.len()];
    let mut events: Vec<Option<Event>> = events.into_iter().map(Some).collect();
    let mut clients: HashMap<Value, Places, FxBuildHasher> = HashMap::default();
    let mut ordered = Vec::with_capacity(events.len());
    for end in ends {
        let Some(mut event) = events[end.event].take() else { continue };
        if !clients.contains_key(&event.process) {
            clients.insert(event.process.clone(), Places::default());
        }
        let Some(client) = clients.get_mut(&event.process) else { continue };
        let place = if end.is_answer {
            client.free.push(Reverse(places[end.operation]));
            places[end.operation]
        } else {
            client.first()
        };
        places[end.operation] = place;
        if place > 0 {
            let process = format!("{}/{}", event.process, place + 1);
            if notes.is_empty() {
                notes.push(format!(
                    "process {} has several operations at once, as in line {}: the second is shown \
                     as that of process {process}",
                    event.process, event.line
                ));
            }
            event.process = Value::Word(process);
        }
        ordered.push(event);
    }
    ordered
}
