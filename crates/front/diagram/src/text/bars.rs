//! Draws the pauses and leases of a run with clocks on the lifelines of the terminal diagram.

use alloc::format;
use alloc::vec::Vec;

use super::{TextDiagram, symbols};
use crate::atomic_steps::AtomicStep;
use crate::bars::BarKind;
use crate::canvas::{StyledLine, TextStyle};
use crate::text_fit;

/// The most characters of the names of attributes in the legend.
const NAMES_MAX: usize = 48;

impl TextDiagram<'_, '_> {
    /// Draws the bars that last beyond the current event. A flag covers a deadline. A pause is left
    /// of the lifeline, so that a paused holder shows both.
    pub(super) fn draw_bars(&self, line: &mut StyledLine) {
        let Some(position) = self.position else { return };
        let mut bars = Vec::from_iter(self.scene.bars.after(position));
        bars.sort_by_key(|bar| bar.kind == BarKind::Flag);

        for bar in bars {
            let column = self.lanes.column(bar.process);
            match bar.kind {
                BarKind::Pause => line.mark(column - 1, symbols::PAUSE_BAR, TextStyle::Fault),
                BarKind::Deadline => line.mark(column, symbols::DEADLINE_BAR, TextStyle::Plain),
                BarKind::Flag => line.mark(column, symbols::FLAG_BAR, TextStyle::Good),
            }
        }
    }

    /// Returns true if the bar of the flag that is drawn begins in a step.
    pub(super) fn begins_flag(&self, step: &AtomicStep<'_>) -> bool {
        step.events.iter().any(|(at, _)| {
            self.scene.bars.after(*at).any(|bar| bar.kind == BarKind::Flag && bar.start == *at)
        })
    }

    /// Lets an arrow pass behind the bars that it crosses, so that they stay in one piece.
    pub(super) fn restore_bars(&self, line: &mut StyledLine, arrow: &symbols::ArrowStyle) {
        let mut bars = StyledLine::default();
        self.draw_bars(&mut bars);
        line.overlay(&bars, &[arrow.line, arrow.crossing]);
    }

    /// Adds the bars of the run to the legend.
    pub(super) fn explain_bars(&mut self) {
        let bars = &self.scene.bars;
        if bars.has_pause() {
            self.legend_entries.insert(16, (symbols::PAUSE_BAR.into(), "paused"));
        }
        if let Some(flag) = bars.flag() {
            let symbol = format!("{} '{}'", symbols::FLAG_BAR, text_fit::truncate(flag, NAMES_MAX));
            self.legend_entries.insert(17, (symbol, "is true"));
        }

        let deadlines = bars.attributes.iter().filter(|(kind, _)| *kind == BarKind::Deadline);
        let names = Vec::from_iter(deadlines.map(|(_, name)| format!("'{name}'"))).join(" or ");
        if !names.is_empty() {
            let names = text_fit::truncate(&names, NAMES_MAX);
            let symbol = format!("{} {names}", symbols::DEADLINE_BAR);
            self.legend_entries.insert(18, (symbol, "is still ahead on the clock of its process"));
        }
    }
}
