//! Records a run in synchronous rounds as trace events.

use quorate_kernel::{
    Accusation, Annotations, Fields, Message, Process, ProcessSet, Reflect, Rule, Value,
    marked_text,
};
use quorate_trace::{Event, EventKind, LossCause, MessageFlip, RuleText, UnsentCause};

use crate::semantics::drawing::{self, fields_of};
use crate::semantics::message_faults::{MessageFault, MessageInTransit};
use crate::semantics::names::Names;

/// The maximum number of bytes of text in the states and messages of a recorded trace. The number
/// of events does not bound it: a state can grow in every round, and so can a message of EIG.
pub(crate) const TEXT_BYTES_MAX: usize = 64 << 20;

/// Returns the number of bytes that an event counts towards [`TEXT_BYTES_MAX`].
pub(crate) fn text_bytes(event: &EventKind) -> usize {
    match event {
        EventKind::State { fields, .. } => fields.iter().map(|(_, text)| text.len()).sum(),
        EventKind::Send { message, .. } => message.len(),
        _ => 0,
    }
}

/// Converts the ids and texts of a protocol's pseudocode rules to the form used in a trace header.
pub fn header_rules(rules: &[Rule]) -> Vec<RuleText> {
    rules.iter().map(|rule| RuleText { id: rule.id.into(), text: rule.text.into() }).collect()
}

/// Collects the trace events of a run in synchronous rounds.
#[derive(Debug)]
pub struct RoundTraceRecorder {
    names: Names,
    rules: Vec<&'static str>,
    events: Vec<Event>,
    /// The sum of [`text_bytes`] over those events.
    text_bytes: usize,
    /// For each process, the bit set of the protocol rules that fired in its `send` of this round.
    send_rules: Vec<u64>,
    /// The messages in transit to each process, as (sender, index of the send event, outcome).
    arrivals: Vec<Vec<(Process, u32, MessageArrival)>>,
}

/// The outcome of a sent message at its receiver.
#[derive(Clone, Copy, Debug)]
enum MessageArrival {
    Received,
    /// The receiver omits to receive the message, or a lossy link loses it.
    Missed,
    /// The receiver detects flipped bits in the message and drops it.
    Damaged,
}

impl RoundTraceRecorder {
    /// Creates a trace recorder for a synchronous run of `n` processes.
    pub fn new(n: u16, names: Names, rules: &[Rule]) -> Self {
        let rules = rules.iter().map(|rule| rule.id).collect();
        let arrivals = vec![Vec::new(); usize::from(n)];
        Self { names, rules, events: Vec::new(), text_bytes: 0, send_rules: Vec::new(), arrivals }
    }

    /// Returns the trace events recorded so far.
    pub fn into_events(self) -> Vec<Event> {
        self.events
    }

    /// Returns true if the run is too long to be recorded.
    pub(crate) fn is_full(&self) -> bool {
        self.text_bytes > TEXT_BYTES_MAX
    }

    fn ids(&self, cited: u64) -> Vec<String> {
        let fired = self.rules.iter().enumerate().filter(|(at, _)| cited >> at & 1 == 1);
        fired.map(|(_, id)| id.to_string()).collect()
    }

    fn push(&mut self, round: u16, process: Process, cited: u64, kind: EventKind) -> u32 {
        let i = self.events.len() as u32;
        self.text_bytes += text_bytes(&kind);
        let rules = self.ids(cited);
        self.events.push(Event {
            i,
            round,
            at: None,
            clock: None,
            process: process.0,
            copy: 0,
            kind,
            rules,
            drawing: Default::default(),
        });
        i
    }

    /// Gives the last event its label, from a text with marked values.
    fn set_label(&mut self, marked: &str) {
        if let Some(event) = self.events.last_mut() {
            event.drawing.label = drawing::label(marked, &self.names);
        }
    }

    pub(crate) fn input(&mut self, who: Process, value: &dyn Reflect) {
        let marked = marked_text(value);
        let value = self.names.text(&marked);
        self.push(0, who, 0, EventKind::Input { value });
        self.set_label(&marked);
    }

    pub(crate) fn record_send_rules(&mut self, cited: u64) {
        if self.send_rules.len() == self.arrivals.len() {
            self.send_rules.clear();
        }
        self.send_rules.push(cited);
    }

    pub(crate) fn crashed(&mut self, round: u16, who: Process, reached: &ProcessSet) {
        let reached = reached.iter().filter(|p| *p != who).map(|p| p.0).collect();
        self.push(round, who, 0, EventKind::Crash { reached, within: None, forgotten: 0 });
    }

    pub(crate) fn flipped<R: Fields>(
        &mut self,
        round: u16,
        who: Process,
        flipped: &[u32],
        before: &R,
        after: Option<&R>,
    ) {
        let changed = after.and_then(|after| changed_field(before, after, &self.names));
        for kind in flip_events(flipped, changed) {
            self.push(round, who, 0, kind);
        }
        if after.is_none() {
            self.crashed(round, who, &ProcessSet::new());
        }
    }

    pub(crate) fn record_message<M: Message>(
        &mut self,
        round: u16,
        transit: &MessageInTransit<'_, M>,
        sent: Option<&M>,
        missed: bool,
    ) {
        let names = self.names.clone();
        let label = |message: Option<&M>| {
            message.map(|message| names.text(&message.label(&Value::marked))).unwrap_or_default()
        };
        let (from, to) = (transit.from, transit.to);
        let cited = self.send_rules.get(from.index()).copied().unwrap_or(0);
        let Some(message) = sent else {
            let cause = match transit.edit {
                _ if transit.sender_crashed => UnsentCause::Crash,
                Some(MessageFault::Lie(..)) => UnsentCause::Silence,
                _ => UnsentCause::Omission,
            };
            if let Some(honest) = transit.honest.filter(|honest| honest.messages(to) > 0) {
                let kind = EventKind::Unsent { to: to.0, message: label(transit.honest), cause };
                self.push(round, from, 0, kind);
                self.set_label(&honest.label(&Value::marked));
            }
            return;
        };
        let (mut honest_label, mut lie_index, mut flipped) = (None, None, None);
        match transit.edit {
            Some(MessageFault::Lie(_, index)) if Some(message) != transit.honest => {
                honest_label = Some(label(transit.honest));
                lie_index = index.map(<[u32]>::to_vec);
            }
            Some(MessageFault::Flip(bits)) => {
                let (bit, also) = (bits[0], bits[1..].to_vec());
                flipped = Some(MessageFlip { bit, also, before: label(transit.honest) });
            }
            _ => {}
        }
        let marked = message.label(&Value::marked);
        let (message, count) = (names.text(&marked), message.messages(to));
        let rules = if honest_label.is_some() { 0 } else { cited };
        let kind = EventKind::Send {
            to: to.0,
            message,
            honest: honest_label,
            lie_index,
            flipped,
            count,
            spontaneous: false,
        };
        let sent = self.push(round, from, rules, kind);
        self.set_label(&marked);
        let arrival = match transit.edit {
            Some(MessageFault::Flip(_)) if missed => MessageArrival::Damaged,
            _ if missed => MessageArrival::Missed,
            _ => MessageArrival::Received,
        };
        self.arrivals[to.index()].push((from, sent, arrival));
    }

    /// Records the end of a round. A decision comes as a text with marked values.
    pub(crate) fn received<R: Fields>(
        &mut self,
        round: u16,
        who: Process,
        cited: u64,
        decided: Option<String>,
        annotations: &Annotations,
        state: &R,
    ) {
        for (from, sent, arrival) in std::mem::take(&mut self.arrivals[who.index()]) {
            let from = from.0;
            let kind = match arrival {
                MessageArrival::Received => EventKind::Receive { from, sent },
                MessageArrival::Missed => EventKind::Missed { from, sent },
                MessageArrival::Damaged => EventKind::Lost { from, sent, cause: LossCause::Damage },
            };
            self.push(round, who, 0, kind);
        }
        for Accusation { liar, evidence } in annotations.take_accusations() {
            let evidence = self.names.text(&evidence);
            self.push(round, who, cited, EventKind::Expose { liar: liar.0, evidence });
        }
        if let Some(marked) = decided {
            self.push(round, who, cited, EventKind::Decide { value: self.names.text(&marked) });
            self.set_label(&marked);
        }
        let fields = fields_of(state, &self.names);
        let computed = intermediate_results(annotations, &self.names);
        let at = self.push(round, who, cited, EventKind::State { fields, computed });
        self.events[at as usize].drawing.figures =
            [drawing::fields(state, &self.names), drawing::figures(annotations, &self.names)]
                .concat();
    }
}

/// Returns one event for each of several simultaneous bit flips in a state. The last event carries
/// the changed field.
pub fn flip_events(
    flipped: &[u32],
    changed: Option<(String, String)>,
) -> impl Iterator<Item = EventKind> {
    let (last, (before, after)) = (flipped.len(), changed.unwrap_or_default());
    (1..).zip(flipped).map(move |(at, bit)| match at == last {
        true => EventKind::Flip { bit: *bit, before: before.clone(), after: after.clone() },
        false => EventKind::Flip { bit: *bit, before: String::new(), after: String::new() },
    })
}

/// Returns the first field in which two states differ, formatted as `name = value` before and
/// after.
pub fn changed_field<S: Fields>(before: &S, after: &S, names: &Names) -> Option<(String, String)> {
    let (old, new) = (fields_of(before, names), fields_of(after, names));
    let changed = old.iter().zip(&new).find(|(b, a)| b != a);
    changed.map(|((field, b), (_, a))| (format!("{field} = {b}"), format!("{field} = {a}")))
}

/// Takes the intermediate values that a handler noted for the trace during a step, as (name,
/// display text).
pub fn intermediate_results(annotations: &Annotations, names: &Names) -> Vec<(String, String)> {
    let all = annotations.take_computed().into_iter();
    all.map(|(field, text)| (field.to_string(), names.text(&text))).collect()
}
