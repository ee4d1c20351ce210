//! Draws the message arrows of the terminal diagram.

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;

use super::{TextDiagram, symbols};
use crate::canvas::{StyledLine, TextStyle};
use crate::describe;
use crate::trace_index::{DeliveryOutcome, TraceIndex, TracedMessage};
use quorate_trace::UnsentCause;

impl<'a> TextDiagram<'a, '_> {
    /// Appends a diagram row with the arrows of one message or multicast. If `crashes` is set, the
    /// sender is marked as crashing.
    pub(super) fn arrows(&mut self, group: &[TracedMessage<'a>], crashes: bool) {
        let first = &group[0];
        let style = self.style(first);
        let mut line = self.lifelines();
        let origin = if crashes { symbols::CRASH } else { symbols::ORIGIN };
        if crashes {
            self.legend_entries.insert(4, (origin.to_string(), "crashes"));
        }
        let targets = group.iter().map(|one| (one.to, self.is_lost(one))).collect();
        // A withheld message has no label.
        let room = if first.cause == Some(UnsentCause::Silence) { 0 } else { self.lanes.gap - 1 };
        let fits = self.draw_arrows(&mut line, first, &targets, &style, |_| room);
        let ink = if crashes { TextStyle::Fault } else { style.ink };
        line.mark(self.lanes.column(first.from), origin, ink);
        let annotation = annotation(self.scene, group, fits);
        self.push(line, &annotation, style.ink);
    }

    /// Returns whether the arrow of a message ends in a cross. If it does although the message was
    /// sent, adds the cross to the legend.
    fn is_lost(&mut self, message: &TracedMessage<'_>) -> bool {
        let is_lost =
            !matches!(message.delivery, DeliveryOutcome::Received(_) | DeliveryOutcome::Down);
        if is_lost && message.delivery != DeliveryOutcome::Unsent {
            self.legend_entries.insert(3, (symbols::LOST.to_string(), "is not received"));
        }
        is_lost
    }

    pub(super) fn style(&mut self, message: &TracedMessage<'_>) -> symbols::ArrowStyle {
        let cross = |mark: char| [mark, mark, symbols::LOST].iter().collect::<String>();
        let arrow = |mark: char| [mark, mark, symbols::RIGHT].iter().collect::<String>();
        let (order, entry, shaft) = if message.cause == Some(UnsentCause::Silence) {
            (1, (cross(symbols::UNSENT.line), "a lie by silence"), symbols::SILENT)
        } else if message.cause.is_some() {
            (2, (cross(symbols::UNSENT.line), "is not sent"), symbols::UNSENT)
        } else if message.is_lie() {
            (0, (arrow(symbols::LIE.line), "a lie"), symbols::LIE)
        } else if message.flipped.is_some() {
            (8, (arrow(symbols::FLIPPED.line), "a bit flips on the way"), symbols::FLIPPED)
        } else {
            return symbols::HONEST;
        };
        self.legend_entries.insert(order, entry);
        shaft
    }

    /// Draws the arrows of a message to its targets; a target mapped to `true` gets a cross. `room`
    /// maps the distance to the nearest target to the width available for the label. Returns
    /// whether the label fits.
    pub(super) fn draw_arrows(
        &self,
        line: &mut StyledLine,
        message: &TracedMessage<'_>,
        targets: &BTreeMap<u16, bool>,
        style: &symbols::ArrowStyle,
        room: impl Fn(usize) -> usize,
    ) -> bool {
        let (from, label) = (message.from, format!(" {} ", describe::payload(message.label)));
        let (origin, size) = (self.lanes.column(from), label.chars().count());
        let mut fits = true;
        for rightwards in [true, false] {
            let side = targets.keys().copied().filter(|&to| (to > from) == rightwards);
            let (Some(least), Some(most)) = (side.clone().min(), side.max()) else { continue };
            let (low, high, nearest, head, branch) = match rightwards {
                true => (from, most, least, symbols::RIGHT, style.branch_right),
                false => (least, from, most, symbols::LEFT, style.branch_left),
            };
            for column in self.lanes.column(low) + 1..self.lanes.column(high) {
                line.mark(column, style.line, style.ink);
            }
            for process in low..=high {
                let column = self.lanes.column(process);
                let target = targets.get(&process).filter(|_| (process > from) == rightwards);
                if let Some(&is_lost) = target {
                    let before = if rightwards { column - 1 } else { column + 1 };
                    line.mark(before, if is_lost { symbols::LOST } else { head }, style.ink);
                    if process != low && process != high {
                        line.mark(column, branch, style.ink);
                    }
                } else if !self.crashed.contains(&process) {
                    let mark = if process == from { branch } else { style.crossing };
                    line.mark(column, mark, style.ink);
                }
            }
            if size + 3 <= room(origin.abs_diff(self.lanes.column(nearest))) {
                line.put(
                    if rightwards { origin + 2 } else { origin - 1 - size },
                    &label,
                    style.ink,
                );
            } else {
                fits = false;
            }
        }
        fits
    }
}

/// Returns the annotation to the right of a row of arrows: any lie, omission or fault, and the
/// message's label unless it `fits` on the arrow.
fn annotation(scene: &TraceIndex<'_>, group: &[TracedMessage<'_>], fits: bool) -> String {
    let first = &group[0];
    let (from, mut parts) = (scene.name(first.from), Vec::new());
    let odd = describe::anomaly(first);
    if first.is_lie() {
        parts.push(format!("{from} {odd}"));
    } else if first.cause.is_some() {
        let receivers = describe::names(scene, group.iter().map(|one| one.to));
        parts.push(format!("{from} {odd} to {receivers}"));
    } else if !odd.is_empty() {
        parts.push(format!("{from} sends {} ({odd})", describe::payload(first.label)));
    } else if !fits {
        parts.push(format!("{from} says {}", describe::payload(first.label)));
    }
    let missed = |wanted: fn(&DeliveryOutcome) -> bool| {
        describe::names(scene, group.iter().filter(|one| wanted(&one.delivery)).map(|one| one.to))
    };
    let omitted = missed(|outcome| matches!(outcome, DeliveryOutcome::Missed(_)));
    let lost = missed(|outcome| matches!(outcome, DeliveryOutcome::Lost));
    if !omitted.is_empty() {
        parts.push(format!("receive omission at {omitted}"));
    }
    if !lost.is_empty() {
        parts.push(format!("not received by {lost}"));
    }
    parts.join("; ")
}
