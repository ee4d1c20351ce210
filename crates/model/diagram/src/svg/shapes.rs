//! The arrows, labels and symbols that runs in rounds and runs in time both have.

use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;

use crate::pen::Pen;
use crate::scene::{Fate, Message, Scene};
use crate::{fit, words};

/// The characters of a label that are shown; its tooltip holds all.
pub(super) const LABEL_MAX: usize = 24;

/// Begins the group of shapes for an event. A page finds the event by its position.
pub(super) fn open(pen: &mut Pen, at: usize, title: &str) {
    pen.open("event", &format!(" data-at=\"{at}\""), title);
}

/// Begins a group of shapes that stands for one event or more.
pub(super) fn open_all(pen: &mut Pen, events: impl Iterator<Item = usize>, title: &str) {
    let all: Vec<String> = events.map(|at| at.to_string()).collect();
    pen.open("event", &format!(" data-at=\"{}\" data-all=\"{}\"", all[0], all.join(" ")), title);
}

/// The point that lies so many per cent along a line.
pub(super) fn point([x1, y1, x2, y2]: [i32; 4], part: i32) -> (i32, i32) {
    (x1 + (x2 - x1) * part / 100, y1 + (y2 - y1) * part / 100)
}

/// The course of a message's arrow.
pub(super) struct Flight {
    /// The whole way from the sender to the receiver.
    pub(super) way: [i32; 4],
    /// The part of the way that is drawn, in per cent. Less than all ends in a cross.
    pub(super) part: i32,
    /// True if the whole way ends in a tip.
    pub(super) arrives: bool,
}

impl Flight {
    /// Both ends of what is drawn.
    pub(super) fn ends(&self) -> [i32; 4] {
        let (x, y) = point(self.way, self.part);
        [self.way[0], self.way[1], x, y]
    }

    /// Draws the arrow, in a picture of so many processes.
    pub(super) fn paint(&self, pen: &mut Pen, message: &Message<'_>, shown: u16, title: &str) {
        let (class, tip, cross) = style(message);
        let end = match message.fate {
            Fate::Received(at) | Fate::Missed(at) | Fate::Dropped(at, _) => {
                format!(" data-to=\"{at}\"")
            }
            // It was sent and never arrives: no event is its end.
            Fate::Down | Fate::Lost | Fate::Flying => String::from(" data-lost=\"\""),
            Fate::Unsent => String::new(),
        };
        let fate = match message.fate {
            Fate::Flying => " flying",
            Fate::Dropped(..) => " lost",
            _ => "",
        };
        let group = if shown > 5 { "event message crowd" } else { "event message" };
        let (ends, is_whole) = (self.ends(), self.part == 100);
        pen.open(group, &format!(" data-at=\"{}\"{end}", message.at), title);
        pen.line("hit", ends);
        pen.arrow(&format!("{class}{fate}"), ends, (is_whole && self.arrives).then_some(tip));
        if !is_whole {
            pen.cross(cross, ends[2], ends[3], 5);
        }
        pen.close();
    }
}

/// Puts honest messages first, so that their arrows cover no lie.
pub(super) fn layered<'m, 'a>(all: impl Iterator<Item = &'m Message<'a>>) -> Vec<&'m Message<'a>> {
    let mut all: Vec<_> = all.collect();
    all.sort_by_key(|message| style(message).0 != "arrow");
    all
}

/// Draws the bolt that stands for a flipped bit.
pub(super) fn bolt(pen: &mut Pen, x: i32, y: i32) {
    pen.path("tip-flip", &format!("M{},{} l-8,12 h6 l-4,10 l11,-14 h-6 l4,-8 z", x + 2, y - 11));
}

/// Draws the diamond that stands for a timer.
pub(super) fn timer(pen: &mut Pen, x: i32, y: i32) {
    pen.path("timer", &format!("M{x},{} l6,6 l-6,6 l-6,-6 z", y - 6));
}

/// What stands on an arrow: what is said and, for a lie, what should have been.
pub(super) fn lines(message: &Message<'_>) -> Vec<String> {
    let label = short(words::said(message.label));
    if let Some(truth) = message.should {
        let truth = short(words::should(truth));
        return alloc::vec![format!("says {label}"), format!("should say {truth}")];
    }
    if let Some(flip) = message.flipped.filter(|flip| flip.before != message.label) {
        let before = short(words::said(&flip.before));
        return alloc::vec![format!("flips to {label}"), format!("sent as {before}")];
    }
    match message.cause {
        _ if message.unasked => alloc::vec![format!("says {label}"), String::from("unasked")],
        Some("silence") => alloc::vec![String::from("silent"), format!("should say {label}")],
        Some(_) => alloc::vec![format!("not sent: {label}")],
        None => alloc::vec![label],
    }
}

/// What stands in a small box, cut where it is long.
pub(super) fn short(text: &str) -> String {
    fit::cut(text, LABEL_MAX)
}

/// The class of an arrow, its tip, and the cross that it may end in.
fn style(message: &Message<'_>) -> (&'static str, &'static str, &'static str) {
    match message.cause {
        Some("silence") => ("silence", "tip-lie", "cross-lie"),
        Some(_) => ("unsent", "tip", "cross"),
        None if message.is_lie() => ("lie", "tip-lie", "cross-lie"),
        None if message.flipped.is_some() => ("flip", "tip-flip", "cross"),
        None => ("arrow", "tip", "cross"),
    }
}

/// The class of a message's label.
pub(super) fn pill(message: &Message<'_>) -> &'static str {
    match message.cause {
        _ if message.is_lie() => "told",
        Some(_) => "note",
        None if message.flipped.is_some() => "odd",
        None => "says",
    }
}

/// What the pointer is told about a message: the event, its fate, and the rule behind it.
pub(super) fn tooltip(scene: &Scene<'_>, message: &Message<'_>) -> String {
    let mut parts = alloc::vec![words::event(scene, message.at, message.event)];
    let fate = words::fate(message);
    if !fate.is_empty() {
        parts.push(fate);
    }
    parts.push(format!("event {}", message.event.i));
    parts.extend(words::rules(&scene.trace.header, &message.event.rules));
    parts.join("\n")
}
