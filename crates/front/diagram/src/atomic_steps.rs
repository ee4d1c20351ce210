//! Groups the events of a timed run into atomic steps: a trigger and the actions it causes.

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;

use quorate_trace::{Event, EventKind, LossCause, Timing};

use crate::canvas::TextStyle;
use crate::describe;
use crate::text_fit;
use crate::time_format::TimeFormat;
use crate::trace_index::{Multicast, TraceIndex, TracedMessage, multicasts};

/// The maximum number of characters shown of a stable-storage record.
const RECORD_MAX: usize = 36;

/// An atomic step of a process: a triggering event and the resulting actions.
#[derive(Clone, Debug)]
pub(crate) struct AtomicStep<'a> {
    pub(crate) time: u64,
    pub(crate) process: u16,
    /// The events of this atomic step, with their positions in the trace. Never empty.
    pub(crate) events: Vec<(usize, &'a Event)>,
}

impl<'a> AtomicStep<'a> {
    /// Returns the event that triggers the step, if the trace has it.
    pub(crate) fn trigger(&self) -> Option<(usize, &'a Event)> {
        self.events.first().copied().filter(|(_, event)| starts_step(&event.kind))
    }

    /// Returns the display name of the process.
    pub(crate) fn name(&self, scene: &TraceIndex<'a>) -> String {
        self.events.first().map_or_else(String::new, |(_, event)| describe::name(scene, event))
    }

    /// Returns what the clock of the process shows, if the run has clocks.
    pub(crate) fn reading(&self, scene: &TraceIndex<'a>) -> Option<i64> {
        scene.reading(self.events.first()?.1)
    }

    /// Describes how the step changes the attributes that are drawn as bars.
    pub(crate) fn describe_bars(&self, scene: &TraceIndex<'a>) -> Vec<String> {
        let changes = self.events.iter().filter_map(|(at, _)| scene.bars.changes.get(at)).flatten();
        let describe = |(_, attribute, value): &(_, &str, &str)| {
            format!("{attribute} = {}", text_fit::truncate(value, RECORD_MAX))
        };
        changes.map(describe).collect()
    }

    /// Returns whether the step belongs to an additional copy (twin) of a Byzantine process.
    fn is_twin(&self) -> bool {
        self.events.first().is_some_and(|(_, event)| event.copy > 0)
    }

    /// Describes the triggering event without naming the process.
    pub(crate) fn describe_trigger(&self, scene: &TraceIndex<'a>) -> String {
        let Some((_, event)) = self.trigger() else { return String::new() };
        let all = || self.events.iter().map(|(_, event)| *event).collect::<Vec<&Event>>();
        match event.kind {
            EventKind::Cut { .. } => format!("links are cut {}", describe::links(scene, &all())),
            EventKind::Heal { .. } => {
                format!("links are restored {}", describe::links(scene, &all()))
            }
            _ => describe::predicate(scene, event),
        }
    }

    /// Returns the sent and withheld messages to other processes, grouped into multicasts.
    pub(crate) fn sends(&self, scene: &TraceIndex<'a>) -> Vec<Multicast<'a>> {
        let all = self.events.iter().filter_map(|&(at, event)| scene.message(at, event));
        multicasts(all.filter(|one| one.from != one.to).collect())
    }

    /// Describes the actions of the step without naming the process.
    pub(crate) fn describe_actions(&self, scene: &TraceIndex<'a>) -> Vec<(TextStyle, String)> {
        let mut actions = Vec::new();
        if self.is_twin() {
            actions.push((TextStyle::Plain, format!("this is {}", self.name(scene))));
        }
        let mut stored: Vec<String> = Vec::new();
        for &(_, event) in self.events.iter().skip(usize::from(self.trigger().is_some())) {
            let ink = match &event.kind {
                EventKind::Send { .. } | EventKind::Unsent { .. } | EventKind::State { .. } => {
                    continue;
                }
                EventKind::Decide { .. } | EventKind::Output { .. } => continue,
                EventKind::Cut { .. } | EventKind::Heal { .. } | EventKind::Lost { .. } => continue,
                EventKind::Store { records } => {
                    let short =
                        |record: &String| text_fit::truncate(describe::payload(record), RECORD_MAX);
                    // A record of a Python class is empty if it has only the package's own data.
                    stored.extend(records.iter().filter(|record| *record != "{}").map(short));
                    continue;
                }
                // Random timeouts are too frequent to show. Binary choices are shown.
                EventKind::Choose { options, .. } if *options > 2 => continue,
                EventKind::Broken { .. } => TextStyle::Bad,
                EventKind::Expose { .. } => TextStyle::Strong,
                _ => TextStyle::Plain,
            };
            actions.push((ink, describe::predicate(scene, event)));
        }
        if !stored.is_empty() {
            actions.push((TextStyle::Plain, format!("stores {}", stored.join(", "))));
        }
        actions.extend(self.sends(scene).iter().map(|group| describe_send(scene, group)));
        actions
    }

    /// Describes the messages that are lost at the moment of sending, grouped by content and cause.
    pub(crate) fn describe_losses(&self, scene: &TraceIndex<'a>) -> Vec<(TextStyle, String)> {
        let mut lost: Vec<(&str, LossCause, Vec<u16>)> = Vec::new();
        for (message, cause) in
            self.events.iter().skip(1).filter_map(|event| lost_message(scene, event.1))
        {
            match lost.iter_mut().find(|one| one.0 == message.label && one.1 == cause) {
                Some((.., to)) => to.push(message.to),
                None => lost.push((message.label, cause, alloc::vec![message.to])),
            }
        }
        let text = lost.into_iter().map(|(label, cause, to)| {
            let (payload, to) = (describe::payload(label), describe::names(scene, to));
            match cause {
                LossCause::Link => format!("✗ {payload} to {to} is lost"),
                _ => format!("✗ {payload} to {to}: {}", describe::loss_reason(cause, "it")),
            }
        });
        text.map(|text| (TextStyle::Fault, text)).collect()
    }

    /// Returns whether the step has nothing to show except its resulting state.
    pub(crate) fn is_silent(&self, scene: &TraceIndex<'a>) -> bool {
        self.trigger().is_none()
            && self.describe_actions(scene).is_empty()
            && self.describe_losses(scene).is_empty()
            && self.outputs().next().is_none()
    }

    /// Returns whether an event with the same process and time belongs to this step.
    fn includes(&self, event: &Event) -> bool {
        if self.events.first().is_some_and(|(_, first)| first.copy != event.copy) {
            return false;
        }
        match (self.trigger().map(|(_, trigger)| &trigger.kind), &event.kind) {
            (Some(EventKind::Cut { .. }), EventKind::Cut { .. }) => true,
            (Some(EventKind::Heal { .. }), EventKind::Heal { .. }) => true,
            (Some(trigger), what) => !starts_step(what) && !is_link_event(trigger),
            (None, what) => !starts_step(what),
        }
    }

    /// Returns the decisions and outputs of the step, in order.
    pub(crate) fn outputs(&self) -> impl Iterator<Item = (usize, &'a Event)> + '_ {
        let outcome =
            |what: &EventKind| matches!(what, EventKind::Decide { .. } | EventKind::Output { .. });
        self.events.iter().copied().filter(move |(_, event)| outcome(&event.kind))
    }
}

/// Describes a multicast.
fn describe_send(scene: &TraceIndex<'_>, group: &[TracedMessage<'_>]) -> (TextStyle, String) {
    let others = usize::from(scene.trace.header.n.saturating_sub(1));
    let first = &group[0];
    let to = match group.len() {
        all if all == others && all > 1 => "all".to_string(),
        _ => describe::names(scene, group.iter().map(|one| one.to)),
    };
    let anomaly = describe::anomaly(first);
    let payload = describe::payload(first.label);
    match first.cause {
        None if anomaly.is_empty() => (TextStyle::Plain, format!("sends {payload} to {to}")),
        Some(_) if !first.is_lie() => (TextStyle::Fault, format!("{anomaly} to {to}")),
        _ if first.is_lie() => (TextStyle::Lie, format!("{anomaly} to {to}")),
        _ => (TextStyle::Fault, format!("sends {payload} to {to} ({anomaly})")),
    }
}

/// Returns whether an event triggers a step or comes from the environment.
fn starts_step(what: &EventKind) -> bool {
    !matches!(
        what,
        EventKind::Send { .. }
            | EventKind::Unsent { .. }
            | EventKind::Store { .. }
            | EventKind::Choose { .. }
            | EventKind::Toss { .. }
            | EventKind::Output { .. }
            | EventKind::Decide { .. }
            | EventKind::Expose { .. }
            | EventKind::State { .. }
            | EventKind::Broken { .. }
    )
}

fn is_link_event(what: &EventKind) -> bool {
    matches!(what, EventKind::Cut { .. } | EventKind::Heal { .. })
}

/// Returns whether an event is a fault that occurs without the process taking a step.
fn is_external_fault(what: &EventKind) -> bool {
    matches!(
        what,
        EventKind::Lost { .. }
            | EventKind::Missed { .. }
            | EventKind::Cut { .. }
            | EventKind::Heal { .. }
            | EventKind::Pause { .. }
            | EventKind::Step { .. }
            | EventKind::Drift { .. }
            | EventKind::Flip { .. }
            | EventKind::FlipRecord { .. }
    )
}

/// Returns the message and the cause of a `Lost` event.
fn lost_message<'a>(
    scene: &TraceIndex<'a>,
    event: &'a Event,
) -> Option<(TracedMessage<'a>, LossCause)> {
    let EventKind::Lost { cause, .. } = &event.kind else { return None };
    Some((scene.arriving(event)?, *cause))
}

/// Splits a timed run into its steps, in order.
pub(crate) fn steps<'a>(scene: &TraceIndex<'a>) -> Vec<AtomicStep<'a>> {
    let mut steps: Vec<AtomicStep<'a>> = Vec::new();
    // The latest step of each process. Events of other processes may interleave with its own.
    let mut last: BTreeMap<u16, usize> = BTreeMap::new();
    let events = scene.trace.events.iter().enumerate();
    for (at, event) in events.filter(|(_, event)| scene.is_valid(event)) {
        if scene.is_initial_input(at, event) {
            continue;
        }
        let time = scene.when(at);
        // A message lost at the moment of sending belongs to the sender's step.
        let actor = match lost_message(scene, event) {
            Some((message, _)) if scene.when(message.at) == time => message.from,
            _ => event.process,
        };
        let gone = actor != event.process;
        let known = last.get(&actor).copied().filter(|&known| {
            let step = &steps[known];
            step.time == time && (gone || step.includes(event))
        });
        match known {
            Some(known) => steps[known].events.push((at, event)),
            None => {
                if !is_external_fault(&event.kind) || is_link_event(&event.kind) {
                    last.insert(event.process, steps.len());
                }
                let (process, events) = (event.process, alloc::vec![(at, event)]);
                steps.push(AtomicStep { time, process, events });
            }
        }
    }
    steps
}

/// Returns the times and captions of GST and of the start of a lasso's cycle.
pub(crate) fn phase_changes(scene: &TraceIndex<'_>) -> Vec<(u64, String)> {
    let cycle = scene.cycle_start().map(|at| (at, "from here on, the run repeats".to_string()));
    gst_marker(scene).into_iter().chain(cycle).collect()
}

/// Returns the time and caption of GST, after which faults cease or the delay bound holds.
fn gst_marker(scene: &TraceIndex<'_>) -> Option<(u64, String)> {
    let time = scene.time?;
    if time.gst == 0 || time.gst > scene.last_event_time() {
        return None;
    }
    let text = match scene.trace.header.model.timing {
        Timing::Partial => {
            let bound = TimeFormat::from_header(&scene.trace.header).duration(time.delay_ticks);
            format!("from here on, messages take at most {bound}")
        }
        _ => "from here on, nothing fails".to_string(),
    };
    Some((time.gst, text))
}

/// A labelled time at which a round begins or the assumptions change.
pub(crate) struct TimeMarker {
    pub(crate) at: u64,
    pub(crate) text: String,
    pub(crate) is_round: bool,
}

/// Returns the labelled times (start of the current round, GST, start of a lasso's cycle) that lie
/// after `last` and no later than `time`.
pub(crate) fn time_markers(
    scene: &TraceIndex<'_>,
    last: Option<u64>,
    time: u64,
) -> Vec<TimeMarker> {
    let round = |(round, at)| TimeMarker { at, text: format!("round {round}"), is_round: true };
    let turn = |(at, text)| TimeMarker { at, text, is_round: false };
    let all = round_at(scene, time)
        .map(round)
        .into_iter()
        .chain(phase_changes(scene).into_iter().map(turn));
    all.filter(|border| last < Some(border.at) && border.at <= time).collect()
}

/// Returns the number and start time of the round that contains `time`, for a protocol with timed
/// rounds. No round starts at the very end of the run.
fn round_at(scene: &TraceIndex<'_>, time: u64) -> Option<(u64, u64)> {
    let length = scene.time?.round_ticks.filter(|&length| length > 0)?;
    let mut round = time / length;
    if round > 0 && round * length >= scene.last_event_time() {
        round -= 1;
    }
    Some((round + 1, round * length))
}
