//! Indexes a trace for drawing: matches each message with its outcome and filters out invalid
//! events.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::string::String;
use alloc::vec::Vec;

use quorate_trace::{
    ClockModel, Event, EventKind, LossCause, MessageFlip, Outcome, TimingAssumptions, Trace,
    UnsentCause,
};

use crate::bars::{Bars, is_activity};

/// What became of a message in a traced run: delivered, lost, still in transit or never sent.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum DeliveryOutcome {
    /// The message was delivered, by the event at this position in the trace.
    Received(usize),
    /// The message was dropped by a receive omission, the event at this position in the trace.
    Missed(usize),
    /// The message was not delivered because its receiver had crashed.
    Down,
    /// The message was sent in a synchronous run to a live process, but the trace records no
    /// delivery.
    Lost,
    /// The message was lost in transit in a timed run. Holds the trace position of the loss event,
    /// and the cause.
    Dropped(usize, LossCause),
    /// The message is still in transit at the end of a timed run.
    InFlight,
    /// The message was never sent, because its sender crashed, omitted it or withheld it.
    Unsent,
}

/// A message of a traced run, prepared for drawing: one that was sent, or that a faulty process
/// should have sent.
#[derive(Clone, Debug)]
pub(crate) struct TracedMessage<'a> {
    /// The position in the trace of the event that sends, or fails to send, the message.
    pub(crate) at: usize,
    pub(crate) event: &'a Event,
    pub(crate) from: u16,
    pub(crate) to: u16,
    pub(crate) label: &'a str,
    /// For a lie, the message that a correct process would have sent.
    pub(crate) honest_label: Option<&'a str>,
    pub(crate) flipped: Option<&'a MessageFlip>,
    /// The reason why the message was not sent, if it was not.
    pub(crate) cause: Option<UnsentCause>,
    pub(crate) count: u64,
    /// Whether a Byzantine process sent the message where a correct process sends none.
    pub(crate) unsolicited: bool,
    pub(crate) delivery: DeliveryOutcome,
}

impl TracedMessage<'_> {
    /// Returns whether the message is a Byzantine deviation: altered, unsolicited or withheld.
    pub(crate) fn is_lie(&self) -> bool {
        self.honest_label.is_some() || self.unsolicited || self.cause == Some(UnsentCause::Silence)
    }

    /// Returns whether the message is a lie, is damaged, or is omitted at either end.
    pub(crate) fn is_faulty(&self) -> bool {
        use DeliveryOutcome::{Lost, Missed, Unsent};
        self.is_lie()
            || self.flipped.is_some()
            || matches!(self.delivery, Lost | Missed(_) | Unsent)
    }

    pub(crate) fn same_but_receiver(&self, other: &Self) -> bool {
        self.from == other.from
            && self.label == other.label
            && self.honest_label == other.honest_label
            && self.flipped == other.flipped
            && self.cause == other.cause
            && self.count == other.count
            && self.unsolicited == other.unsolicited
    }
}

/// A trace with the lookup tables that the renderers need: events by round, crashes, message
/// deliveries and the events that show a violation.
pub(crate) struct TraceIndex<'a> {
    pub(crate) trace: &'a Trace,
    /// The rounds that have events, excluding round 0.
    pub(crate) rounds: Vec<u16>,
    /// For each process that crashes at some point of the run, the round of its first crash.
    pub(crate) crashed: BTreeMap<u16, u16>,
    /// The number of events in the trace that are not drawn because they name a nonexistent
    /// process.
    pub(crate) invalid_events: usize,
    /// The positions of the events that show a violation.
    pub(crate) witnesses: BTreeSet<usize>,
    /// The timing assumptions (delay bound, GST, tick length) of a timed run; `None` for a
    /// round-based run.
    pub(crate) time: Option<&'a TimingAssumptions>,
    /// In a timed run, the time of each event, adjusted to be non-decreasing.
    pub(crate) when: Vec<u64>,
    /// The number of events whose timestamp is missing or earlier than the previous one.
    pub(crate) out_of_order: usize,
    /// The pauses and leases of a run with clocks.
    pub(crate) bars: Bars<'a>,
    /// The indices of the events that begin a step with a pause inside, and of those pauses.
    interrupted: BTreeSet<u32>,
    by_round: BTreeMap<u16, Vec<usize>>,
    by_index: BTreeMap<u32, usize>,
    deliveries: BTreeMap<usize, DeliveryOutcome>,
}

impl<'a> TraceIndex<'a> {
    pub(crate) fn new(trace: &'a Trace) -> Self {
        let mut scene = Self {
            trace,
            rounds: Vec::new(),
            crashed: BTreeMap::new(),
            invalid_events: 0,
            witnesses: BTreeSet::new(),
            time: trace.header.time.as_ref(),
            when: Vec::new(),
            out_of_order: 0,
            bars: Bars::default(),
            interrupted: BTreeSet::new(),
            by_round: BTreeMap::new(),
            by_index: BTreeMap::new(),
            deliveries: BTreeMap::new(),
        };
        for (at, event) in trace.events.iter().enumerate() {
            scene.index_event(at, event);
        }
        if scene.time.is_some() {
            scene.assign_times();
        }
        if scene.clocks().is_some() {
            scene.bars = Bars::of(trace, &scene.when);
            scene.find_interrupted_steps();
        }
        scene.rounds = scene.by_round.keys().copied().filter(|&round| round > 0).collect();
        scene.link_events();
        scene
    }

    fn index_event(&mut self, at: usize, event: &Event) {
        if !self.is_valid(event) {
            self.invalid_events += 1;
            return;
        }
        self.by_round.entry(event.round).or_default().push(at);
        self.by_index.entry(event.i).or_insert(at);
        if let EventKind::Crash { .. } = event.kind {
            self.crashed.entry(event.process).or_insert(event.round);
        }
    }

    /// Assigns a non-decreasing time to every event of a timed run.
    fn assign_times(&mut self) {
        let mut last = 0;
        for event in &self.trace.events {
            self.out_of_order += usize::from(event.at.is_none_or(|at| at < last));
            last = event.at.unwrap_or(last).max(last);
            self.when.push(last);
        }
    }

    fn find_interrupted_steps(&mut self) {
        // For each process, its last activity and the pauses since then.
        let mut begun: BTreeMap<u16, Vec<u32>> = BTreeMap::new();
        for event in &self.trace.events {
            let events = begun.entry(event.process).or_default();
            match event.kind {
                EventKind::Resume => self.interrupted.extend(events.drain(..)),
                EventKind::Pause { .. } => events.push(event.i),
                _ if is_activity(event) => *events = alloc::vec![event.i],
                _ => {}
            }
        }
    }

    /// Returns true for the event that begins a step with a pause inside, and for that pause.
    pub(crate) fn is_interrupted(&self, event: &Event) -> bool {
        self.interrupted.contains(&event.i)
    }

    /// Returns the bounds on drift, pauses and skew, if the model of the run has clocks.
    pub(crate) fn clocks(&self) -> Option<ClockModel> {
        self.time?.clocks
    }

    /// Returns what the clock of its process shows at an event. An event of links has no process.
    pub(crate) fn reading(&self, event: &Event) -> Option<i64> {
        self.clocks()?;
        event.clock.filter(|_| is_activity(event) || matches!(event.kind, EventKind::Pause { .. }))
    }

    /// Returns whether every process that the event names is in the group.
    pub(crate) fn is_valid(&self, event: &Event) -> bool {
        let n = self.trace.header.n;
        let other = match &event.kind {
            EventKind::Send { to, .. } | EventKind::Unsent { to, .. } => Some(*to),
            EventKind::Receive { from, .. } | EventKind::Missed { from, .. } => Some(*from),
            EventKind::Lost { from, .. } | EventKind::Duplicate { from, .. } => Some(*from),
            EventKind::Expose { liar, .. } => Some(*liar),
            EventKind::Cut { from, to } | EventKind::Heal { from, to } => {
                from.iter().chain(to).max().copied()
            }
            _ => None,
        };
        event.process < n && other.is_none_or(|other| other < n)
    }

    /// Matches receipts and losses with their sends, and violations with their witness events.
    fn link_events(&mut self) {
        for positions in self.by_round.values() {
            for &at in positions {
                let (sent, delivery) = match &self.trace.events[at].kind {
                    EventKind::Receive { sent, .. } => (*sent, DeliveryOutcome::Received(at)),
                    EventKind::Missed { sent, .. } => (*sent, DeliveryOutcome::Missed(at)),
                    EventKind::Lost { sent, cause, .. } => {
                        (*sent, DeliveryOutcome::Dropped(at, *cause))
                    }
                    _ => continue,
                };
                // In a timed run, ignore an arrival without a matching send. Rounds are drawn as
                // given.
                if self.time.is_some() && self.send_position(&self.trace.events[at]).is_none() {
                    continue;
                }
                if let Some(&from) = self.by_index.get(&sent) {
                    self.deliveries.entry(from).or_insert(delivery);
                }
            }
        }
        let violated = self.trace.footer.requirements.iter().filter(|one| is_violated(one));
        let witnesses = violated.flat_map(|one| &one.events);
        self.witnesses = witnesses.filter_map(|i| self.by_index.get(i)).copied().collect();
    }

    /// Returns the event with index `i`, if it exists and is valid.
    pub(crate) fn by_index(&self, i: u32) -> Option<&'a Event> {
        self.by_index.get(&i).map(|&at| &self.trace.events[at])
    }

    /// Returns the position of the send event that matches a receipt, duplicate or loss, if its
    /// sender and receiver agree.
    pub(crate) fn send_position(&self, event: &Event) -> Option<usize> {
        let (from, sent) = match event.kind {
            EventKind::Receive { from, sent } | EventKind::Missed { from, sent } => (from, sent),
            EventKind::Lost { from, sent, .. } | EventKind::Duplicate { from, sent } => {
                (from, sent)
            }
            _ => return None,
        };
        let position = *self.by_index.get(&sent)?;
        let sender = &self.trace.events[position];
        let matches = match sender.kind {
            EventKind::Send { to, .. } => to == event.process && sender.process == from,
            _ => false,
        };
        matches.then_some(position)
    }

    /// Returns the message that an event receives, misses or loses.
    pub(crate) fn arriving(&self, event: &Event) -> Option<TracedMessage<'a>> {
        self.send_position(event).and_then(|at| self.message(at, &self.trace.events[at]))
    }

    pub(crate) fn is_initial_input(&self, at: usize, event: &Event) -> bool {
        let is_first = if self.time.is_some() { self.when(at) == 0 } else { event.round == 0 };
        is_first && matches!(event.kind, EventKind::Input { .. }) && self.is_valid(event)
    }

    /// Returns the initial inputs as `(position, event, value)`.
    pub(crate) fn inputs(&self) -> impl Iterator<Item = (usize, &'a Event, &'a str)> + '_ {
        self.trace.events.iter().enumerate().filter_map(|(at, event)| match &event.kind {
            EventKind::Input { value } if self.is_initial_input(at, event) => {
                Some((at, event, value.as_str()))
            }
            _ => None,
        })
    }

    /// Returns the time in ticks at which the event at trace position `at` is drawn; 0 in a
    /// round-based run.
    pub(crate) fn when(&self, at: usize) -> u64 {
        self.when.get(at).copied().unwrap_or(0)
    }

    /// Returns the number of messages between different processes that are in transit at the end.
    pub(crate) fn in_flight(&self) -> usize {
        let all = self.trace.events.iter().enumerate();
        let sends = all.filter(|(_, event)| self.is_valid(event));
        let messages = sends.filter_map(|(at, event)| self.message(at, event));
        messages
            .filter(|one| one.from != one.to && one.delivery == DeliveryOutcome::InFlight)
            .count()
    }

    pub(crate) fn last_event_time(&self) -> u64 {
        self.when.last().copied().unwrap_or(0)
    }

    /// Returns the time at which the cycle of an infinite run (lasso) begins, or `None` if the run
    /// has no cycle.
    pub(crate) fn cycle_start(&self) -> Option<u64> {
        self.time.and_then(|time| time.plan.cycle_start).filter(|at| *at <= self.end_time())
    }

    /// Returns the time at which a timed run ends.
    pub(crate) fn end_time(&self) -> u64 {
        self.last_event_time().max(self.time.map_or(0, |time| time.end_time))
    }

    /// Returns the valid events of a round in order, with their positions.
    pub(crate) fn events(&self, round: u16) -> impl Iterator<Item = (usize, &'a Event)> + '_ {
        let positions = self.by_round.get(&round).into_iter().flatten();
        positions.map(|&at| (at, &self.trace.events[at]))
    }

    /// Returns the messages of a round, except those that a process sends to itself.
    pub(crate) fn messages(&self, round: u16) -> Vec<TracedMessage<'a>> {
        let all = self.events(round).filter_map(|(at, event)| self.message(at, event));
        all.filter(|one| one.from != one.to).collect()
    }

    /// Returns the message of a `Send` or `Unsent` event.
    pub(crate) fn message(&self, at: usize, event: &'a Event) -> Option<TracedMessage<'a>> {
        let blank = TracedMessage {
            at,
            event,
            from: event.process,
            to: 0,
            label: "",
            honest_label: None,
            flipped: None,
            cause: None,
            count: 1,
            unsolicited: false,
            delivery: DeliveryOutcome::Unsent,
        };
        match &event.kind {
            EventKind::Send {
                to,
                message,
                honest: honest_label,
                flipped,
                count,
                spontaneous: unsolicited,
                ..
            } => Some(TracedMessage {
                to: *to,
                unsolicited: *unsolicited,
                label: message,
                honest_label: honest_label.as_deref(),
                flipped: flipped.as_ref(),
                count: *count,
                delivery: self.delivery(at, *to, event.round),
                ..blank
            }),
            EventKind::Unsent { to, message, cause } => {
                Some(TracedMessage { to: *to, label: message, cause: Some(*cause), ..blank })
            }
            _ => None,
        }
    }

    fn delivery(&self, at: usize, to: u16, round: u16) -> DeliveryOutcome {
        let down = self.crashed.get(&to).is_some_and(|&when| when <= round);
        let otherwise = match (self.time, down) {
            (Some(_), _) => DeliveryOutcome::InFlight,
            (None, true) => DeliveryOutcome::Down,
            (None, false) => DeliveryOutcome::Lost,
        };
        self.deliveries.get(&at).copied().unwrap_or(otherwise)
    }

    /// Returns the name of a process.
    pub(crate) fn name(&self, process: u16) -> String {
        self.trace.header.name(process)
    }

    /// Returns the special role of a process, such as commander, or an empty string.
    pub(crate) fn role(&self, process: u16) -> &'a str {
        let special =
            self.trace.header.special.as_ref().filter(|special| special.process == process);
        special.map_or("", |special| special.part.as_str())
    }

    /// Returns the kind of fault of a process, or an empty string if it is correct.
    pub(crate) fn fault(&self, process: u16) -> &'a str {
        let faulty = self.trace.header.faulty.iter().find(|faulty| faulty.process == process);
        faulty.map_or("", |faulty| faulty.kind.name())
    }
}

/// Messages of one sender that differ only in their receiver.
pub(crate) type Multicast<'a> = Vec<TracedMessage<'a>>;

/// Groups messages that differ only in their receiver, in order of first occurrence.
pub(crate) fn multicasts<'a>(messages: Vec<TracedMessage<'a>>) -> Vec<Multicast<'a>> {
    let mut multicasts: Vec<Multicast<'a>> = Vec::new();
    let mut of_sender: BTreeMap<u16, Vec<usize>> = BTreeMap::new();
    for message in messages {
        let known = of_sender.entry(message.from).or_default();
        match known.iter().find(|&&at| multicasts[at][0].same_but_receiver(&message)) {
            Some(&at) => multicasts[at].push(message),
            None => {
                known.push(multicasts.len());
                multicasts.push(alloc::vec![message]);
            }
        }
    }
    multicasts
}

pub(crate) fn is_violated(result: &quorate_trace::RequirementVerdict) -> bool {
    result.verdict == Outcome::Violated
}
