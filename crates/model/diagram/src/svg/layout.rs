//! Where everything is: lanes from top to bottom, rounds from left to right.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;

use quorate_trace::What;

use super::Room;
use super::lanes::Lanes;
use super::shapes::{LABEL_MAX, lines};
use crate::fit::longest;
use crate::pen::width;
use crate::scene::{Group, Scene, groups};

pub(super) const TOP: i32 = 112;

/// A round of the picture.
pub(super) struct Band<'a> {
    pub(super) round: u16,
    pub(super) x: i32,
    pub(super) width: i32,
    /// The position at which messages start.
    pub(super) send: i32,
    /// The position at which the first of them arrives.
    pub(super) receive: i32,
    /// The middle of what is concluded.
    pub(super) outcome: i32,
    pub(super) groups: Vec<Group<'a>>,
    /// The number of different things that a process says in the round.
    pub(super) voices: BTreeMap<u16, usize>,
}

/// The measures of the picture.
pub(super) struct Layout<'a> {
    pub(super) lanes: Lanes,
    pub(super) bands: Vec<Band<'a>>,
    pub(super) width: i32,
    /// The rounds that are not drawn.
    pub(super) left_out: Vec<u16>,
}

impl<'a> Layout<'a> {
    pub(super) fn new(scene: &Scene<'a>, room: Room) -> Self {
        let lanes = Lanes::new(scene, TOP, [76, 52]);
        let mut layout =
            Self { width: lanes.start, lanes, bands: Vec::new(), left_out: Vec::new() };
        layout.lay(scene, room);
        layout
    }

    fn lay(&mut self, scene: &Scene<'a>, room: Room) {
        let mut arrows = 0;
        for &round in &scene.rounds {
            let mut messages = scene.messages(round);
            messages.retain(|one| one.from < self.lanes.shown && one.to < self.lanes.shown);
            arrows += messages.len();
            let full = arrows > room.messages || self.bands.len() >= room.rounds;
            if full && !self.bands.is_empty() {
                self.left_out.push(round);
                continue;
            }
            messages.truncate(room.messages);
            let band = Band::new(scene, round, self.width, groups(messages), self.lanes.shown);
            self.width += band.width;
            self.bands.push(band);
        }
        self.width = (self.width + 24).max(760);
    }

    /// The right end of the lifelines.
    pub(super) fn end(&self) -> i32 {
        self.bands.last().map_or(self.width - 24, |band| band.x + band.width)
    }
}

impl<'a> Band<'a> {
    fn new(scene: &Scene<'_>, round: u16, x: i32, groups: Vec<Group<'a>>, shown: u16) -> Self {
        let mut voices: BTreeMap<u16, usize> = BTreeMap::new();
        for group in &groups {
            *voices.entry(group[0].from).or_default() += 1;
        }
        let says = groups.iter().map(|group| longest(&lines(&group[0]))).max().unwrap_or(0);
        let split = voices.values().any(|&voices| voices > 1);
        let outcomes = scene.events(round).filter_map(|(_, event)| match &event.what {
            What::Decide { value } => Some(8 + value.chars().count().min(LABEL_MAX)),
            What::Expose { .. } => Some(13),
            _ => None,
        });
        let outcome = outcomes.max().map_or(20, |longest| width(longest) + 36);
        let flips = scene.events(round).any(|(_, event)| matches!(event.what, What::Flip { .. }));
        let lead = width(says) / 2 + 18 + if flips { 40 } else { 0 };
        let send = x + lead;
        let fan = i32::from(shown.saturating_sub(2)) * 9;
        let label = width(says) + 20;
        let room =
            if groups.is_empty() { 60 } else { if split { 170 + label } else { 130 + label / 2 } };
        let receive = send + room;
        let width = receive + fan + 14 + outcome - x;
        let outcome = x + width - outcome / 2;
        Self { round, x, width, send, receive, outcome, groups, voices }
    }
}
