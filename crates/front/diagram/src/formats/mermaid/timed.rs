//! Renders a timed run as a Mermaid sequence diagram, with its steps in the order of time.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use quorate_trace::{Event, EventKind};

use super::{LABEL_MAX, MermaidWriter, NETWORK, escape, note_over};
use crate::atomic_steps::{AtomicStep, TimeMarker, steps, time_markers};
use crate::canvas::TextStyle;
use crate::describe;
use crate::text_fit;
use crate::time_format::TimeFormat;
use crate::trace_index::{DeliveryOutcome, TraceIndex};

/// Returns the positions of the messages that one arrow cannot show: those whose sender takes
/// another step before they arrive, and those that are still under way at the end.
pub(super) fn delayed_messages(scene: &TraceIndex<'_>) -> BTreeSet<usize> {
    let mut delayed = BTreeSet::new();
    if scene.time.is_none() {
        return delayed;
    }

    let mut last_steps: BTreeMap<u16, usize> = BTreeMap::new();
    for step in steps(scene) {
        for &(at, event) in &step.events {
            if let Some(message) = scene.arriving(event)
                && message.from != message.to
                && last_steps.get(&message.from).is_some_and(|last| *last > message.at)
            {
                delayed.insert(message.at);
            }
            if let Some(message) = scene.message(at, event)
                && message.from != message.to
                && message.delivery == DeliveryOutcome::InFlight
            {
                delayed.insert(at);
            }
        }
        last_steps.insert(step.process, step.events[0].0);
    }
    delayed
}

impl<'a> MermaidWriter<'a, '_> {
    /// Appends every step of a timed run as an arrow or a note.
    pub(super) fn timed(&mut self) {
        let mut last = None;
        for (_, event, value) in self.scene.inputs() {
            self.line(&note_over(event.process, &format!("is given {value}")));
        }
        for step in steps(self.scene) {
            if self.is_full() {
                self.omitted += 1;
                continue;
            }
            for TimeMarker { at, text, is_round } in time_markers(self.scene, last, step.time) {
                let time = self.clock().duration(at);
                self.note_across(&[if is_round { text } else { format!("{time}: {text}") }]);
            }
            last = Some(step.time);
            if let Some((_, event)) = step.trigger() {
                self.cause(&step, event);
            }
            self.departures(&step);
            for (_, event) in step.events.iter().skip(1) {
                if let EventKind::Lost { .. } = event.kind {
                    let time = self.clock().duration(step.time);
                    self.message_arrow(&step, event, &time);
                }
            }
            self.notable_effects(&step);
        }
        let in_flight = self.scene.in_flight();
        if in_flight > 0 && !self.is_full() {
            let messages = describe::counted(in_flight as u64, "message");
            self.note_across(&[format!("{messages} still on the way at the end")]);
        }
    }

    fn clock(&self) -> TimeFormat {
        TimeFormat::from_header(&self.scene.trace.header)
    }

    fn cause(&mut self, step: &AtomicStep<'a>, event: &'a Event) {
        let time = self.clock().moment(step.time, step.reading(self.scene));
        match &event.kind {
            EventKind::Receive { .. }
            | EventKind::Duplicate { .. }
            | EventKind::Missed { .. }
            | EventKind::Lost { .. } => self.message_arrow(step, event, &time),
            EventKind::Cut { .. } | EventKind::Heal { .. } => {
                self.note_across(&[format!("{time}: {}", step.describe_trigger(self.scene))]);
            }
            _ => {
                let text = format!("{time}: {}", describe::predicate(self.scene, event));
                self.line(&note_over(step.process, &text));
            }
        }
    }

    /// Appends an arrow to the network for each delayed message that a step sends.
    fn departures(&mut self, step: &AtomicStep<'a>) {
        for &(at, event) in &step.events {
            let message = self.scene.message(at, event).filter(|_| self.delayed.contains(&at));
            let Some(message) = message else { continue };
            let payload = text_fit::truncate(&self.payload_label(&message), LABEL_MAX);
            let (to, time) = (self.scene.name(message.to), self.clock().duration(step.time));
            let label = escape(&format!("{payload} to {to} ({time})"));
            self.line(&format!("    p{}-){NETWORK}: {label}", message.from));
        }
    }

    /// Appends the arrow of a message that is delivered, duplicated or lost.
    fn message_arrow(&mut self, step: &AtomicStep<'a>, event: &'a Event, time: &str) {
        let Some(message) = self.scene.arriving(event) else {
            let text = format!("{time}: {}", describe::predicate(self.scene, event));
            return self.line(&note_over(step.process, &text));
        };
        if message.from == message.to {
            return;
        }
        let (arrow, remark) = match &event.kind {
            EventKind::Lost { cause, .. } => ("--x", describe::loss_reason(*cause, "it")),
            EventKind::Missed { .. } => ("--x", String::from("a receive omission")),
            EventKind::Duplicate { .. } => ("--)", String::from("duplicate")),
            _ => ("-)", String::new()),
        };
        let mut label = text_fit::truncate(&self.payload_label(&message), LABEL_MAX);
        let start = self.clock().duration(self.scene.when(message.at));
        let mut from = format!("p{}", message.from);
        if self.delayed.contains(&message.at) {
            label = format!("{label} from {}", self.scene.name(message.from));
            from = NETWORK.into();
        }
        describe::append_remark(&mut label, &remark);
        let label = escape(&format!("{label} ({start} → {time})"));
        self.line(&format!("    {from}{arrow}p{}: {label}", message.to));
    }

    /// Appends notes for the outputs, decisions and faults of a step. Ordinary sends, writes to
    /// stable storage and random choices are omitted.
    fn notable_effects(&mut self, step: &AtomicStep<'a>) {
        let mut lines: Vec<String> = step
            .describe_actions(self.scene)
            .into_iter()
            .filter(|(ink, _)| !matches!(ink, TextStyle::Plain))
            .map(|(_, text)| text)
            .collect();
        lines.extend(step.outputs().map(|(_, event)| describe::predicate(self.scene, event)));
        lines.extend(step.describe_bars(self.scene));
        for line in lines {
            self.line(&note_over(step.process, &line));
        }
    }
}
