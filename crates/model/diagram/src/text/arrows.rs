//! The rows of arrows.

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;

use super::{Drawing, marks};
use crate::canvas::{Ink, Line};
use crate::scene::{Fate, Message};
use crate::words;

impl<'a> Drawing<'a, '_> {
    /// A row of arrows: one message, or one that goes to several.
    pub(super) fn arrows(&mut self, group: &[Message<'a>], crashes: bool) {
        let first = &group[0];
        let style = self.style(first);
        let mut line = self.lifelines();
        let origin = if crashes { marks::CRASH } else { marks::ORIGIN };
        if crashes {
            self.used.insert(4, (origin.to_string(), "crashes"));
        }
        let targets = group.iter().map(|one| (one.to, self.is_lost(one))).collect();
        // What is not said has no label.
        let room = if first.cause == Some("silence") { 0 } else { self.lanes.gap - 1 };
        let fits = self.shafts(&mut line, first, &targets, &style, |_| room);
        let ink = if crashes { Ink::Fault } else { style.ink };
        line.mark(self.lanes.column(first.from), origin, ink);
        let note = note(group, fits);
        self.push(line, &note, style.ink);
    }

    /// True if the arrow of a message ends in a cross.
    fn is_lost(&mut self, message: &Message<'_>) -> bool {
        let is_lost = !matches!(message.fate, Fate::Received(_) | Fate::Down);
        if is_lost && message.fate != Fate::Unsent {
            self.used.insert(3, (marks::LOST.to_string(), "is not received"));
        }
        is_lost
    }

    pub(super) fn style(&mut self, message: &Message<'_>) -> marks::Shaft {
        let cross = |mark: char| [mark, mark, marks::LOST].iter().collect::<String>();
        let arrow = |mark: char| [mark, mark, marks::RIGHT].iter().collect::<String>();
        let (order, entry, shaft) = if message.cause == Some("silence") {
            (1, (cross(marks::UNSENT.line), "a lie by silence"), marks::SILENT)
        } else if message.cause.is_some() {
            (2, (cross(marks::UNSENT.line), "is not sent"), marks::UNSENT)
        } else if message.is_lie() {
            (0, (arrow(marks::LIE.line), "a lie"), marks::LIE)
        } else if message.flipped.is_some() {
            (8, (arrow(marks::FLIPPED.line), "a bit flips on the way"), marks::FLIPPED)
        } else {
            return marks::HONEST;
        };
        self.used.insert(order, entry);
        shaft
    }

    /// Draws the arrows of a message to its targets; a target with `true` gets a cross. `room` maps
    /// the distance to the nearest target to the columns for the label. True if the label fits.
    pub(super) fn shafts(
        &self,
        line: &mut Line,
        message: &Message<'_>,
        targets: &BTreeMap<u16, bool>,
        style: &marks::Shaft,
        room: impl Fn(usize) -> usize,
    ) -> bool {
        let (from, label) = (message.from, format!(" {} ", words::said(message.label)));
        let (origin, size) = (self.lanes.column(from), label.chars().count());
        let mut fits = true;
        for rightwards in [true, false] {
            let side = targets.keys().copied().filter(|&to| (to > from) == rightwards);
            let (Some(least), Some(most)) = (side.clone().min(), side.max()) else { continue };
            let (low, high, nearest, head, branch) = match rightwards {
                true => (from, most, least, marks::RIGHT, style.branch_right),
                false => (least, from, most, marks::LEFT, style.branch_left),
            };
            for column in self.lanes.column(low) + 1..self.lanes.column(high) {
                line.mark(column, style.line, style.ink);
            }
            for process in low..=high {
                let column = self.lanes.column(process);
                let target = targets.get(&process).filter(|_| (process > from) == rightwards);
                if let Some(&is_lost) = target {
                    let before = if rightwards { column - 1 } else { column + 1 };
                    line.mark(before, if is_lost { marks::LOST } else { head }, style.ink);
                    if process != low && process != high {
                        line.mark(column, branch, style.ink);
                    }
                } else if !self.gone.contains(&process) {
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

/// What is said at the right of a row of arrows.
fn note(group: &[Message<'_>], fits: bool) -> String {
    let first = &group[0];
    let mut parts = Vec::new();
    let odd = words::oddity(first);
    if !odd.is_empty() {
        parts.push(format!("p{} {odd}", first.from));
    } else if !fits {
        parts.push(format!("p{} says {}", first.from, words::said(first.label)));
    }
    let missed = |wanted: fn(&Fate) -> bool| {
        words::names(group.iter().filter(|one| wanted(&one.fate)).map(|one| one.to))
    };
    let omitted = missed(|fate| matches!(fate, Fate::Missed(_)));
    let lost = missed(|fate| matches!(fate, Fate::Lost));
    if !omitted.is_empty() {
        parts.push(format!("receive omission at {omitted}"));
    }
    if !lost.is_empty() {
        parts.push(format!("not received by {lost}"));
    }
    parts.join("; ")
}
