//! Lays out the diagram of a synchronous run: lanes from top to bottom, rounds from left to right.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;

use quorate_trace::EventKind;

use super::DiagramSizeLimits;
use super::lanes::ProcessLanes;
use super::shapes::{LABEL_MAX, lines};
use crate::svg_writer::width;
use crate::text_fit::longest;
use crate::trace_index::{Multicast, TraceIndex, multicasts};

pub(super) const TOP: i32 = 112;

/// The vertical band of the diagram that shows one round.
pub(super) struct RoundColumn<'a> {
    pub(super) round: u16,
    pub(super) x: i32,
    pub(super) width: i32,
    /// The x coordinate at which messages are sent.
    pub(super) send: i32,
    /// The x coordinate at which the first message arrives.
    pub(super) receive: i32,
    /// The x coordinate of the centre of the decision labels.
    pub(super) outcome: i32,
    pub(super) groups: Vec<Multicast<'a>>,
    /// For each process that is the sender of a message in the round, the number of its different
    /// messages, unsent ones included.
    pub(super) distinct_messages: BTreeMap<u16, usize>,
}

/// The geometry of the diagram of a synchronous run.
pub(super) struct RoundLayout<'a> {
    pub(super) lanes: ProcessLanes,
    pub(super) bands: Vec<RoundColumn<'a>>,
    pub(super) width: i32,
    /// The rounds omitted because of the size limits.
    pub(super) omitted_rounds: Vec<u16>,
}

impl<'a> RoundLayout<'a> {
    pub(super) fn new(scene: &TraceIndex<'a>, room: DiagramSizeLimits) -> Self {
        let lanes = ProcessLanes::new(scene, TOP, [76, 52]);
        let mut layout =
            Self { width: lanes.start, lanes, bands: Vec::new(), omitted_rounds: Vec::new() };
        layout.place_rounds(scene, room);
        layout
    }

    fn place_rounds(&mut self, scene: &TraceIndex<'a>, room: DiagramSizeLimits) {
        let mut arrows = 0;
        for &round in &scene.rounds {
            let mut messages = scene.messages(round);
            messages.retain(|one| one.from < self.lanes.shown && one.to < self.lanes.shown);
            arrows += messages.len();
            let full = arrows > room.messages || self.bands.len() >= room.rounds;
            if full && !self.bands.is_empty() {
                self.omitted_rounds.push(round);
                continue;
            }
            messages.truncate(room.messages);
            let band =
                RoundColumn::new(scene, round, self.width, multicasts(messages), self.lanes.shown);
            self.width += band.width;
            self.bands.push(band);
        }
        self.width = (self.width + 24).max(760);
    }

    /// Returns the right end of the lifelines.
    pub(super) fn end(&self) -> i32 {
        self.bands.last().map_or(self.width - 24, |band| band.x + band.width)
    }
}

impl<'a> RoundColumn<'a> {
    fn new(
        scene: &TraceIndex<'_>,
        round: u16,
        x: i32,
        groups: Vec<Multicast<'a>>,
        shown: u16,
    ) -> Self {
        let mut distinct_messages: BTreeMap<u16, usize> = BTreeMap::new();
        for group in &groups {
            *distinct_messages.entry(group[0].from).or_default() += 1;
        }
        let label_len = groups.iter().map(|group| longest(&lines(&group[0]))).max().unwrap_or(0);
        let split = distinct_messages.values().any(|&distinct_messages| distinct_messages > 1);
        let outcomes = scene.events(round).filter_map(|(_, event)| match &event.kind {
            EventKind::Decide { value } => Some(8 + value.chars().count().min(LABEL_MAX)),
            EventKind::Expose { .. } => Some(13),
            _ => None,
        });
        let outcome = outcomes.max().map_or(20, |longest| width(longest) + 36);
        let flips =
            scene.events(round).any(|(_, event)| matches!(event.kind, EventKind::Flip { .. }));
        let lead = width(label_len) / 2 + 18 + if flips { 40 } else { 0 };
        let send = x + lead;
        let fan = i32::from(shown.saturating_sub(2)) * 9;
        let label = width(label_len) + 20;
        let room =
            if groups.is_empty() { 60 } else { if split { 170 + label } else { 130 + label / 2 } };
        let receive = send + room;
        let width = receive + fan + 14 + outcome - x;
        let outcome = x + width - outcome / 2;
        Self { round, x, width, send, receive, outcome, groups, distinct_messages }
    }
}
