//! Arrows, labels and symbols shared by the SVG diagrams of synchronous and timed runs.

use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;

use crate::svg_writer::SvgWriter;
use crate::trace_index::{DeliveryOutcome, TraceIndex, TracedMessage};
use crate::{describe, text_fit};
use quorate_trace::UnsentCause;

/// The maximum number of characters in a label. The tooltip has the full text.
pub(super) const LABEL_MAX: usize = 24;

/// Opens the SVG group of an event, tagged with its position so that the page's script can find it.
pub(super) fn open(pen: &mut SvgWriter, at: usize, title: &str) {
    pen.open_group("event", &format!(" data-at=\"{at}\""), title);
}

/// Opens an SVG group that represents one or more events.
pub(super) fn open_all(pen: &mut SvgWriter, events: impl Iterator<Item = usize>, title: &str) {
    let all: Vec<String> = events.map(|at| at.to_string()).collect();
    pen.open_group(
        "event",
        &format!(" data-at=\"{}\" data-all=\"{}\"", all[0], all.join(" ")),
        title,
    );
}

/// Returns the point at the given percentage along a line.
pub(super) fn point([x1, y1, x2, y2]: [i32; 4], drawn_percent: i32) -> (i32, i32) {
    (x1 + (x2 - x1) * drawn_percent / 100, y1 + (y2 - y1) * drawn_percent / 100)
}

/// The geometry of a message's arrow.
pub(super) struct MessageArrow {
    /// The line from the sender to the receiver, as `[x1, y1, x2, y2]`.
    pub(super) full_path: [i32; 4],
    /// The percentage of the line from sender to receiver that is drawn. A partial line ends in a
    /// cross.
    pub(super) drawn_percent: i32,
    /// Whether the message's line, if drawn in full, ends in an arrowhead.
    pub(super) arrives: bool,
}

impl MessageArrow {
    /// Returns the end points of the drawn part.
    pub(super) fn ends(&self) -> [i32; 4] {
        let (x, y) = point(self.full_path, self.drawn_percent);
        [self.full_path[0], self.full_path[1], x, y]
    }

    /// Draws the arrow. `shown` is the number of processes in the diagram.
    pub(super) fn paint(
        &self,
        pen: &mut SvgWriter,
        message: &TracedMessage<'_>,
        shown: u16,
        title: &str,
    ) {
        let (class, tip, cross) = style(message);
        let end = match message.delivery {
            DeliveryOutcome::Received(at)
            | DeliveryOutcome::Missed(at)
            | DeliveryOutcome::Dropped(at, _) => {
                format!(" data-to=\"{at}\"")
            }
            // The message was sent, but no event marks its arrival or loss.
            DeliveryOutcome::Down | DeliveryOutcome::Lost | DeliveryOutcome::InFlight => {
                String::from(" data-lost=\"\"")
            }
            DeliveryOutcome::Unsent => String::new(),
        };
        let outcome = match message.delivery {
            DeliveryOutcome::InFlight => " flying",
            DeliveryOutcome::Dropped(..) => " lost",
            _ => "",
        };
        let group = if shown > 5 { "event message crowd" } else { "event message" };
        let (ends, is_whole) = (self.ends(), self.drawn_percent == 100);
        pen.open_group(group, &format!(" data-at=\"{}\"{end}", message.at), title);
        pen.line("hit", ends);
        pen.arrow(&format!("{class}{outcome}"), ends, (is_whole && self.arrives).then_some(tip));
        if !is_whole {
            pen.cross(cross, ends[2], ends[3], 5);
        }
        pen.close_group();
    }
}

/// Sorts ordinary messages first, so that their arrows do not cover lies and faults.
pub(super) fn in_paint_order<'m, 'a>(
    all: impl Iterator<Item = &'m TracedMessage<'a>>,
) -> Vec<&'m TracedMessage<'a>> {
    let mut all: Vec<_> = all.collect();
    all.sort_by_key(|message| style(message).0 != "arrow");
    all
}

/// Draws the lightning bolt that marks a bit flip.
pub(super) fn bolt(pen: &mut SvgWriter, x: i32, y: i32) {
    pen.path("tip-flip", &format!("M{},{} l-8,12 h6 l-4,10 l11,-14 h-6 l4,-8 z", x + 2, y - 11));
}

/// Draws the diamond that marks a timeout.
pub(super) fn timer(pen: &mut SvgWriter, x: i32, y: i32) {
    pen.path("timer", &format!("M{x},{} l6,6 l-6,6 l-6,-6 z", y - 6));
}

/// Returns the lines of an arrow's label: the message and, for a lie or bit flip, the original.
pub(super) fn lines(message: &TracedMessage<'_>) -> Vec<String> {
    let label = short_label(describe::payload(message.label));
    if let Some(truth) = message.honest_label {
        let truth = short_label(describe::honest_payload(truth));
        return alloc::vec![format!("says {label}"), format!("should say {truth}")];
    }
    if let Some(flip) = message.flipped.filter(|flip| flip.before != message.label) {
        let before = short_label(describe::payload(&flip.before));
        return alloc::vec![format!("flips to {label}"), format!("sent as {before}")];
    }
    match message.cause {
        _ if message.unsolicited => alloc::vec![format!("says {label}"), "unsolicited".into()],
        Some(UnsentCause::Silence) => {
            alloc::vec![String::from("silent"), format!("should say {label}")]
        }
        Some(_) => alloc::vec![format!("not sent: {label}")],
        None => alloc::vec![label],
    }
}

/// Truncates `text` to the length of a label.
pub(super) fn short_label(text: &str) -> String {
    text_fit::truncate(text, LABEL_MAX)
}

/// Returns the CSS class of a message's arrow, the id of its arrowhead and the class of its cross.
fn style(message: &TracedMessage<'_>) -> (&'static str, &'static str, &'static str) {
    match message.cause {
        Some(UnsentCause::Silence) => ("silence", "tip-lie", "cross-lie"),
        Some(_) => ("unsent", "tip", "cross"),
        None if message.is_lie() => ("lie", "tip-lie", "cross-lie"),
        None if message.flipped.is_some() => ("flip", "tip-flip", "cross"),
        None => ("arrow", "tip", "cross"),
    }
}

/// Returns the CSS class of a message's label.
pub(super) fn label_class(message: &TracedMessage<'_>) -> &'static str {
    match message.cause {
        _ if message.is_lie() => "told",
        Some(_) => "note",
        None if message.flipped.is_some() => "odd",
        None => "says",
    }
}

/// Returns the tooltip of a message: the send event, its outcome and the protocol rules that fired.
pub(super) fn tooltip(scene: &TraceIndex<'_>, message: &TracedMessage<'_>) -> String {
    let mut parts = alloc::vec![describe::event(scene, message.at, message.event)];
    let outcome = describe::outcome(scene, message);
    if !outcome.is_empty() {
        parts.push(outcome);
    }
    parts.push(format!("event {}", message.event.i));
    parts.extend(describe::rules(&scene.trace.header, &message.event.rules));
    parts.join("\n")
}
