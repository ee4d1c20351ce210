//! Draws the SVG diagram of a synchronous run: lifelines, labelled arrows and local events.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use quorate_trace::{Event, EventKind, UnsentCause};

use super::footer;
use super::round_layout::{RoundColumn, RoundLayout, TOP};
use super::shapes::{
    self, MessageArrow, in_paint_order, label_class, lines, point, short_label, tooltip,
};
use crate::describe;
use crate::svg_writer::{Rect, SvgWriter, width};
use crate::trace_index::{DeliveryOutcome, TraceIndex, TracedMessage};

/// Candidate positions of a label along its arrow, in per cent, in order of preference.
const LABEL_POSITIONS: [i32; 11] = [60, 66, 54, 72, 48, 78, 42, 36, 84, 30, 24];
/// The length of the arrow of an unsent message, in per cent of a full arrow.
const UNSENT_LENGTH: i32 = 44;

/// Draws the space-time diagram of a synchronous run, without the verdict, and returns the y
/// coordinate of its lower edge.
pub(super) fn diagram(
    pen: &mut SvgWriter,
    scene: &TraceIndex<'_>,
    layout: &RoundLayout<'_>,
) -> i32 {
    for (at, band) in layout.bands.iter().enumerate() {
        let class = if at % 2 == 0 { "band" } else { "band-odd" };
        let (y, height) = (TOP - 30, layout.lanes.bottom() - TOP + 34);
        pen.rect(class, Rect { x: band.x, y, width: band.width, height }, 0);
        pen.text("round", band.x + 12, TOP - 12, &format!("round {}", band.round));
    }
    for process in 0..layout.lanes.shown {
        lifeline(pen, scene, layout, process);
    }
    layout.lanes.paint(pen, scene);
    for band in &layout.bands {
        RoundPainter { pen, scene, layout, band, occupied: Vec::new() }.paint();
    }
    let messages =
        in_paint_order(layout.bands.iter().flat_map(|band| band.groups.iter().flatten()));
    let events: Vec<&Event> = scene.trace.events.iter().collect();
    let end = footer::legend(pen, scene, &messages, &events, layout.lanes.bottom() + 30);
    let rounds =
        layout.omitted_rounds.first().zip(layout.omitted_rounds.last()).map(|(first, last)| {
            format!("Rounds {first} to {last} are left out: the picture would be too large.")
        });
    footer::omission_notes(pen, scene, layout.lanes.shown, rounds, end)
}

fn lifeline(pen: &mut SvgWriter, scene: &TraceIndex<'_>, layout: &RoundLayout<'_>, process: u16) {
    let y = layout.lanes.y(process);
    let when = scene.crashed.get(&process);
    let gone = layout.bands.iter().find(|band| Some(&band.round) == when);
    let alive = gone.map_or(layout.end(), |band| crash_x(band));
    pen.line("life", [layout.lanes.gutter, y, alive, y]);
    if alive < layout.end() {
        pen.line("dead", [alive, y, layout.end(), y]);
    }
}

/// Returns the x coordinate of a crash in this round, just after the process's last sends.
fn crash_x(band: &RoundColumn<'_>) -> i32 {
    band.send + (band.send - band.x) / 2 + 22
}

/// Draws the messages and events of one round.
struct RoundPainter<'p, 'a> {
    pen: &'p mut SvgWriter,
    scene: &'p TraceIndex<'a>,
    layout: &'p RoundLayout<'a>,
    band: &'p RoundColumn<'a>,
    /// The areas that labels already occupy.
    occupied: Vec<Rect>,
}

impl<'p, 'a> RoundPainter<'p, 'a> {
    fn paint(mut self) {
        let band = self.band;
        // Marks on lifelines have fixed positions. Arrow labels are placed around them.
        let marks: Vec<(usize, &Event)> = self
            .scene
            .events(band.round)
            .filter(|(_, event)| event.process < self.layout.lanes.shown)
            .collect();
        self.reserve(&marks);
        for message in in_paint_order(band.groups.iter().flatten()) {
            let title = tooltip(self.scene, message);
            self.arrow_of(message).paint(self.pen, message, self.layout.lanes.shown, &title);
        }
        for group in &band.groups {
            let first = &group[0];
            if band.distinct_messages.get(&first.from) == Some(&1) {
                self.multicast_label(group);
            } else {
                // Label only the first of the messages that a crash prevented.
                let once = first.cause == Some(UnsentCause::Crash);
                for message in group.iter().take(if once { 1 } else { group.len() }) {
                    self.label(message);
                }
            }
        }
        for (at, event) in marks {
            self.mark(at, event);
        }
    }

    fn reserve(&mut self, marks: &[(usize, &Event)]) {
        for group in &self.band.groups {
            let first = &group[0];
            let lines = self.sender_label_lines(first);
            self.occupied.push(Rect::around(
                self.band.send,
                self.layout.lanes.y(first.from),
                &lines,
            ));
            let split = self.band.distinct_messages.get(&first.from) != Some(&1);
            for message in group.iter().filter(|_| split) {
                let part =
                    if message.delivery == DeliveryOutcome::Unsent { UNSENT_LENGTH } else { 100 };
                let (x, y) = point(self.ends(message), part);
                self.occupied.push(Rect { x: x - 8, y: y - 8, width: 16, height: 16 });
            }
        }
        for (_, event) in marks {
            let y = self.layout.lanes.y(event.process);
            match &event.kind {
                EventKind::Decide { value } => {
                    let lines = [decision(value)];
                    self.occupied.push(Rect::around(self.band.outcome, y, &lines));
                }
                EventKind::Crash { .. } => {
                    let x = crash_x(self.band);
                    self.occupied.push(Rect { x: x - 10, y: y - 12, width: 66, height: 24 });
                }
                _ => {}
            }
        }
    }

    /// Returns the label at the sender: its message if all receivers get the same one, otherwise
    /// blank.
    fn sender_label_lines(&self, message: &TracedMessage<'_>) -> Vec<String> {
        let alone = self.band.distinct_messages.get(&message.from) == Some(&1);
        if alone { lines(message) } else { alloc::vec![String::new()] }
    }

    /// Returns the end points of a message's arrow as `[x1, y1, x2, y2]`.
    fn ends(&self, message: &TracedMessage<'_>) -> [i32; 4] {
        let (from, to) = (self.layout.lanes.y(message.from), self.layout.lanes.y(message.to));
        let distance = i32::from(message.from.abs_diff(message.to));
        // Offset the arrivals by distance and direction so that arrowheads do not overlap.
        let below = if message.from > message.to { 4 } else { 0 };
        [self.band.send, from, self.band.receive + (distance - 1) * 9 + below, to]
    }

    fn arrow_of(&self, message: &TracedMessage<'_>) -> MessageArrow {
        let part = match message.delivery {
            DeliveryOutcome::Received(_) | DeliveryOutcome::Down => 100,
            DeliveryOutcome::Missed(_)
            | DeliveryOutcome::Lost
            | DeliveryOutcome::Dropped(..)
            | DeliveryOutcome::InFlight => 88,
            DeliveryOutcome::Unsent => UNSENT_LENGTH,
        };
        MessageArrow { full_path: self.ends(message), drawn_percent: part, arrives: true }
    }

    /// Draws one label at the sender for a multicast that is the sender's only one in the round.
    fn multicast_label(&mut self, group: &[TracedMessage<'a>]) {
        let first = &group[0];
        let lines = lines(first);
        let area = Rect::around(self.band.send, self.layout.lanes.y(first.from), &lines);
        shapes::open_all(self.pen, group.iter().map(|one| one.at), &tooltip(self.scene, first));
        self.pen.pill(label_class(first), area, &lines);
        self.pen.close_group();
    }

    /// Draws the label of a single message at the position with the least overlap.
    fn label(&mut self, message: &TracedMessage<'a>) {
        let lines = lines(message);
        let ends = self.ends(message);
        let mut places: Vec<(i32, i32)> = Vec::new();
        if message.delivery == DeliveryOutcome::Unsent {
            let (x, y) = point(ends, UNSENT_LENGTH);
            let aside = Rect::around(x, y, &lines).width / 2 + 12;
            let steps = [0, 8, -8, 16, -16, 24, -24, 36, -36, 52, -52];
            places.extend(steps.map(|step| (x + aside, y + step)));
            places.extend(steps.map(|step| (x - aside, y + step)));
        }
        places.extend(LABEL_POSITIONS.map(|part| point(ends, part)));
        let areas = places.into_iter().map(|(x, y)| Rect::around(x, y, &lines));
        let clash = |area: &Rect| {
            let covered: i32 = self.occupied.iter().map(|one| one.overlap(area)).sum();
            covered + self.overlap_with_siblings(area, message)
        };
        let Some(area) = areas.min_by_key(clash) else { return };
        self.occupied.push(area);
        shapes::open(self.pen, message.at, &tooltip(self.scene, message));
        self.pen.circle("node", ends[0], ends[1], 4);
        self.pen.pill(label_class(message), area, &lines);
        self.pen.close_group();
    }

    /// Returns a penalty for covering the sender's other arrows, which would make the label
    /// ambiguous.
    fn overlap_with_siblings(&self, area: &Rect, message: &TracedMessage<'a>) -> i32 {
        let all = self.band.groups.iter().filter(|group| group[0].from == message.from).flatten();
        let others = all.filter(|one| one.at != message.at);
        let points = others.flat_map(|one| (5..=20).map(|part| point(self.ends(one), 5 * part)));
        points.filter(|&(x, y)| area.contains(x, y)).count() as i32 * 40
    }

    /// Draws a local event: a decision, bit flip, accusation, crash or state.
    fn mark(&mut self, at: usize, event: &Event) {
        let (band, y) = (self.band, self.layout.lanes.y(event.process));
        let open =
            |pen: &mut SvgWriter| shapes::open(pen, at, &describe::event(self.scene, at, event));
        let label = |pen: &mut SvgWriter, class, x, y, text| {
            let lines = [text];
            open(pen);
            pen.pill(class, Rect::around(x, y, &lines), &lines);
        };
        match &event.kind {
            EventKind::Decide { value } => {
                let class = if self.scene.witnesses.contains(&at) { "guilty" } else { "decision" };
                label(self.pen, class, band.outcome, y, decision(value));
            }
            EventKind::Flip { bit, before, after } => {
                let text = match before == after {
                    true => format!("bit {bit}"),
                    false => format!("{} → {}", short_label(before), short_label(after)),
                };
                shapes::bolt(self.pen, band.x + 14, y);
                label(self.pen, "odd", band.x + 20 + width(text.chars().count()) / 2, y - 24, text);
            }
            EventKind::Expose { liar, .. } => {
                label(
                    self.pen,
                    "odd",
                    band.outcome,
                    y + 24,
                    format!("! {} lied", self.scene.name(*liar)),
                );
            }
            EventKind::Crash { .. } => {
                open(self.pen);
                self.pen.cross("crash", crash_x(band), y, 7);
                self.pen.text("crash-text", crash_x(band) + 12, y + 4, "crashes");
            }
            EventKind::State { .. } => {
                open(self.pen);
                self.pen.circle("tick", band.x + band.width - 2, y, 4);
            }
            _ => return,
        }
        self.pen.close_group();
    }
}

fn decision(value: &str) -> String {
    format!("decides {}", short_label(value))
}
