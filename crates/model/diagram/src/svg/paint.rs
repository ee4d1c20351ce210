//! The picture itself: lanes, arrows with their labels, and what happens at the processes.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use quorate_trace::{Event, What};

use super::layout::{Band, Layout, TOP};
use super::panel;
use super::shapes::{self, Flight, layered, lines, pill, point, short, tooltip};
use crate::pen::{Area, Pen, width};
use crate::scene::{Fate, Message, Scene};
use crate::words;

/// The positions of a label along its arrow, in hundredths, best first.
const PLACES: [i32; 11] = [60, 66, 54, 72, 48, 78, 42, 36, 84, 30, 24];
/// The length of an arrow that never leaves its sender, in hundredths.
const STUB: i32 = 44;

/// Paint everything but the verdict. Says where the picture ends.
pub(super) fn diagram(pen: &mut Pen, scene: &Scene<'_>, layout: &Layout<'_>) -> i32 {
    for (at, band) in layout.bands.iter().enumerate() {
        let class = if at % 2 == 0 { "band" } else { "band-odd" };
        let (y, height) = (TOP - 30, layout.lanes.bottom() - TOP + 34);
        pen.rect(class, Area { x: band.x, y, width: band.width, height }, 0);
        pen.text("round", band.x + 12, TOP - 12, &format!("round {}", band.round));
    }
    for process in 0..layout.lanes.shown {
        lifeline(pen, scene, layout, process);
    }
    layout.lanes.paint(pen, scene);
    for band in &layout.bands {
        Painter { pen, scene, layout, band, taken: Vec::new() }.paint();
    }
    let messages = layered(layout.bands.iter().flat_map(|band| band.groups.iter().flatten()));
    let events: Vec<&Event> = scene.trace.events.iter().collect();
    let end = panel::legend(pen, scene, &messages, &events, layout.lanes.bottom() + 30);
    let rounds = layout.left_out.first().zip(layout.left_out.last()).map(|(first, last)| {
        format!("Rounds {first} to {last} are left out: the picture would be too large.")
    });
    panel::left_out(pen, scene, layout.lanes.shown, rounds, end)
}

fn lifeline(pen: &mut Pen, scene: &Scene<'_>, layout: &Layout<'_>, process: u16) {
    let y = layout.lanes.y(process);
    let when = scene.crashed.get(&process);
    let gone = layout.bands.iter().find(|band| Some(&band.round) == when);
    let alive = gone.map_or(layout.end(), |band| crash_at(band));
    pen.line("life", [layout.lanes.gutter, y, alive, y]);
    if alive < layout.end() {
        pen.line("dead", [alive, y, layout.end(), y]);
    }
}

/// Where in its last round a process ends: after what it still sends.
fn crash_at(band: &Band<'_>) -> i32 {
    band.send + (band.send - band.x) / 2 + 22
}

/// The painter of one round.
struct Painter<'p, 'a> {
    pen: &'p mut Pen,
    scene: &'p Scene<'a>,
    layout: &'p Layout<'a>,
    band: &'p Band<'a>,
    /// The areas that labels already take.
    taken: Vec<Area>,
}

impl<'p, 'a> Painter<'p, 'a> {
    fn paint(mut self) {
        let band = self.band;
        // What stands on the lifelines keeps its place; labels on arrows move out of its way.
        let marks: Vec<(usize, &Event)> = self
            .scene
            .events(band.round)
            .filter(|(_, event)| event.process < self.layout.lanes.shown)
            .collect();
        self.reserve(&marks);
        for message in layered(band.groups.iter().flatten()) {
            let title = tooltip(self.scene, message);
            self.flight(message).paint(self.pen, message, self.layout.lanes.shown, &title);
        }
        for group in &band.groups {
            let first = &group[0];
            if band.voices.get(&first.from) == Some(&1) {
                self.voice(group);
            } else {
                // Who crashes says why it is silent; to say it once is enough.
                let once = first.cause == Some("crash");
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
            let lines = self.spoken(first);
            self.taken.push(Area::around(self.band.send, self.layout.lanes.y(first.from), &lines));
            let split = self.band.voices.get(&first.from) != Some(&1);
            for message in group.iter().filter(|_| split) {
                let part = if message.fate == Fate::Unsent { STUB } else { 100 };
                let (x, y) = point(self.ends(message), part);
                self.taken.push(Area { x: x - 8, y: y - 8, width: 16, height: 16 });
            }
        }
        for (_, event) in marks {
            let y = self.layout.lanes.y(event.process);
            match &event.what {
                What::Decide { value } => {
                    let lines = [decision(value)];
                    self.taken.push(Area::around(self.band.outcome, y, &lines));
                }
                What::Crash { .. } => {
                    let x = crash_at(self.band);
                    self.taken.push(Area { x: x - 10, y: y - 12, width: 66, height: 24 });
                }
                _ => {}
            }
        }
    }

    /// What stands at the sender itself: what it says to all alike, or a mere point.
    fn spoken(&self, message: &Message<'_>) -> Vec<String> {
        let alone = self.band.voices.get(&message.from) == Some(&1);
        if alone { lines(message) } else { alloc::vec![String::new()] }
    }

    /// Both ends of an arrow.
    fn ends(&self, message: &Message<'_>) -> [i32; 4] {
        let (from, to) = (self.layout.lanes.y(message.from), self.layout.lanes.y(message.to));
        let distance = i32::from(message.from.abs_diff(message.to));
        // Near senders arrive first and those from below a little later, so that tips stay apart.
        let below = if message.from > message.to { 4 } else { 0 };
        [self.band.send, from, self.band.receive + (distance - 1) * 9 + below, to]
    }

    fn flight(&self, message: &Message<'_>) -> Flight {
        let part = match message.fate {
            Fate::Received(_) | Fate::Down => 100,
            Fate::Missed(_) | Fate::Lost | Fate::Dropped(..) | Fate::Flying => 88,
            Fate::Unsent => STUB,
        };
        Flight { way: self.ends(message), part, arrives: true }
    }

    /// One label at the sender for all who are told the same.
    fn voice(&mut self, group: &[Message<'a>]) {
        let first = &group[0];
        let lines = lines(first);
        let area = Area::around(self.band.send, self.layout.lanes.y(first.from), &lines);
        shapes::open_all(self.pen, group.iter().map(|one| one.at), &tooltip(self.scene, first));
        self.pen.pill(pill(first), area, &lines);
        self.pen.close();
    }

    /// A label of its own for a message, where the least is in its way.
    fn label(&mut self, message: &Message<'a>) {
        let lines = lines(message);
        let ends = self.ends(message);
        let mut places: Vec<(i32, i32)> = Vec::new();
        if message.fate == Fate::Unsent {
            let (x, y) = point(ends, STUB);
            let aside = Area::around(x, y, &lines).width / 2 + 12;
            let steps = [0, 8, -8, 16, -16, 24, -24, 36, -36, 52, -52];
            places.extend(steps.map(|step| (x + aside, y + step)));
            places.extend(steps.map(|step| (x - aside, y + step)));
        }
        places.extend(PLACES.map(|part| point(ends, part)));
        let areas = places.into_iter().map(|(x, y)| Area::around(x, y, &lines));
        let clash = |area: &Area| {
            let covered: i32 = self.taken.iter().map(|one| one.overlap(area)).sum();
            covered + self.crossed(area, message)
        };
        let Some(area) = areas.min_by_key(clash) else { return };
        self.taken.push(area);
        shapes::open(self.pen, message.at, &tooltip(self.scene, message));
        self.pen.circle("node", ends[0], ends[1], 4);
        self.pen.pill(pill(message), area, &lines);
        self.pen.close();
    }

    /// How much of its sender's other arrows a label would cover: it would seem to be theirs.
    fn crossed(&self, area: &Area, message: &Message<'a>) -> i32 {
        let all = self.band.groups.iter().filter(|group| group[0].from == message.from).flatten();
        let others = all.filter(|one| one.at != message.at);
        let points = others.flat_map(|one| (5..=20).map(|part| point(self.ends(one), 5 * part)));
        points.filter(|&(x, y)| area.holds(x, y)).count() as i32 * 40
    }

    /// What happens at one process.
    fn mark(&mut self, at: usize, event: &Event) {
        let (band, y) = (self.band, self.layout.lanes.y(event.process));
        let open = |pen: &mut Pen| shapes::open(pen, at, &words::event(self.scene, at, event));
        let label = |pen: &mut Pen, class, x, y, text| {
            let lines = [text];
            open(pen);
            pen.pill(class, Area::around(x, y, &lines), &lines);
        };
        match &event.what {
            What::Decide { value } => {
                let class = if self.scene.guilty.contains(&at) { "guilty" } else { "decision" };
                label(self.pen, class, band.outcome, y, decision(value));
            }
            What::Flip { bit, before, after } => {
                let text = match before == after {
                    true => format!("bit {bit}"),
                    false => format!("{} → {}", short(before), short(after)),
                };
                shapes::bolt(self.pen, band.x + 14, y);
                label(self.pen, "odd", band.x + 20 + width(text.chars().count()) / 2, y - 24, text);
            }
            What::Expose { liar, .. } => {
                label(self.pen, "odd", band.outcome, y + 24, format!("! p{liar} lied"));
            }
            What::Crash { .. } => {
                open(self.pen);
                self.pen.cross("crash", crash_at(band), y, 7);
                self.pen.text("crash-text", crash_at(band) + 12, y + 4, "crashes");
            }
            What::State { .. } => {
                open(self.pen);
                self.pen.circle("tick", band.x + band.width - 2, y, 4);
            }
            _ => return,
        }
        self.pen.close();
    }
}

fn decision(value: &str) -> String {
    format!("decides {}", short(value))
}
