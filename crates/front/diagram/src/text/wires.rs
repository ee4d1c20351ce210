//! Draws the way of a call that is overtaken, from the row where it is made to its arrival.
//!
//! An arrow takes one row, which is that of its arrival. If the caller has gone on meanwhile, the
//! arrow alone would suggest that it made the call later than it did, for example after the call's
//! own timeout. So such a message leaves on a *wire*, a dotted line beside its sender's lifeline.

use alloc::format;
use alloc::vec::Vec;

use super::timed::DiagramRow;
use super::{TextDiagram, symbols};
use crate::canvas::{StyledLine, TextStyle};
use crate::describe;
use crate::trace_index::TracedMessage;

/// The distances from a lifeline at which wires run. The column between is that of a pause.
const DISTANCES: [usize; 2] = [2, 3];

impl<'a> TextDiagram<'a, '_> {
    /// Finds the messages that arrive in one of `rows` after their sender has had another row.
    ///
    /// Only a run with roles gets wires. In a protocol of equals nearly every broadcast is
    /// overtaken, and the wires would hide the lifelines.
    pub(super) fn plan_wires(&mut self, rows: &[DiagramRow<'a>]) {
        if self.scene.trace.header.roles.is_empty() {
            return;
        }

        for (index, row) in rows.iter().enumerate() {
            let [step] = &row.steps[..] else { continue };
            let Some(message) = self.scene.arriving(step.events[0].1) else { continue };
            let earlier = rows[..index].iter().rev().flat_map(|row| &row.steps);
            let mut meanwhile = earlier.take_while(|step| step.events[0].0 > message.at);
            if message.from != message.to && meanwhile.any(|step| step.process == message.from) {
                self.overtaken.insert(message.at);
            }
        }
    }

    /// Appends a row for each overtaken message that was sent before `row`, and begins its wire.
    pub(super) fn begin_wires(&mut self, row: &DiagramRow<'a>) {
        let sent = Vec::from_iter(self.overtaken.range(..row.steps[0].events[0].0).copied());
        for at in sent {
            self.overtaken.remove(&at);
            let Some(message) = self.scene.message(at, &self.scene.trace.events[at]) else {
                continue;
            };

            // The wire is on the far side from the receiver, where the arrow has no label.
            let (lifeline, is_left) = (self.lanes.column(message.from), message.to > message.from);
            let mut columns = DISTANCES
                .into_iter()
                .map(|distance| if is_left { lifeline - distance } else { lifeline + distance });
            // Without a free column, a note at the arrival says when the message was sent.
            let Some(column) = columns.find(|new| self.wires.values().all(|used| used != new))
            else {
                continue;
            };

            let mut line = self.lifelines();
            let (corner, joint) = if is_left { ('╭', '┤') } else { ('╮', '├') };
            join(&mut line, (column, corner), (lifeline, joint));
            self.wires.insert(at, column);
            let (payload, to) = (describe::payload(message.label), self.scene.name(message.to));
            self.push(line, &format!("{payload} leaves for {to}"), TextStyle::Plain);
        }
    }

    /// Draws the wires that are under way.
    pub(super) fn draw_wires(&self, line: &mut StyledLine) {
        for column in self.wires.values() {
            line.mark(*column, symbols::WIRE, TextStyle::Plain);
        }
    }

    /// Joins the wire of a message to the arrow in `line`. Returns false if it has no wire.
    pub(super) fn end_wire(&mut self, line: &mut StyledLine, message: &TracedMessage<'_>) -> bool {
        let Some(column) = self.wires.remove(&message.at) else { return false };
        let lifeline = self.lanes.column(message.from);
        let corner = if column < lifeline { '╰' } else { '╯' };
        let arrow = symbols::HONEST;
        let joint = if self.crashed.contains(&message.from) { arrow.line } else { arrow.crossing };
        join(line, (column, corner), (lifeline, joint));
        true
    }
}

/// Draws a horizontal line between two columns, each with its own symbol.
fn join(line: &mut StyledLine, one: (usize, char), other: (usize, char)) {
    for column in one.0.min(other.0)..one.0.max(other.0) {
        line.mark(column, symbols::HONEST.line, TextStyle::Plain);
    }
    line.mark(one.0, one.1, TextStyle::Plain);
    line.mark(other.0, other.1, TextStyle::Plain);
}
