//! Abridges the terminal diagram to about a screen, and says what it leaves out.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use quorate_trace::{EventKind, Trace};

use super::excerpt::{CAUSAL_PAST_LINES, Excerpt, SCREEN_LINES};
use super::{LifelineColumns, TextDiagram, framed, symbols, text};
use crate::canvas::{StyledLine, TextStyle, paragraph};
use crate::relevance::{Rank, Violation, is_output, rank};
use crate::time_format::TimeFormat;
use crate::trace_index::{TraceIndex, TracedMessage, is_violated, multicasts};
use crate::{TextOptions, describe};

/// Draws what leads to the violation of `requirement`, and marks no other.
///
/// That is the causal past of the decisions that conflict, or else of all outputs, with the faults
/// and requests before them. If a process waits for ever, it is the run without its retries.
/// A long diagram loses its least telling steps.
/// If the run does not violate the requirement, this is its [`overview`].
pub fn counterexample(trace: &Trace, requirement: &str, options: &TextOptions) -> String {
    let mut own = trace.clone();
    own.footer.requirements.retain(|one| one.name == requirement && is_violated(one));
    let Some(verdict) = own.footer.requirements.first() else { return overview(trace, options) };
    framed(&own, options, |scene, width| {
        abridge(scene, Some(&Violation::new(scene, verdict)), width)
    })
}

/// Draws a run on one screen: as [`text`] does if it is short, and otherwise its requests, faults
/// and outputs, with the states of the processes at a few moments.
pub fn overview(trace: &Trace, options: &TextOptions) -> String {
    if text(trace, &TextOptions { framed: false, ..*options }).lines().count() <= SCREEN_LINES {
        return text(trace, options);
    }
    framed(trace, options, |scene, width| abridge(scene, None, width))
}

fn abridge(
    scene: &TraceIndex<'_>,
    violation: Option<&Violation<'_>>,
    width: usize,
) -> Vec<StyledLine> {
    let drawn = LifelineColumns::fit(scene, width).and_then(|lanes| {
        if scene.time.is_some() {
            return Some(Excerpt::new(scene, violation).fit(lanes, width));
        }
        let limit = if violation.is_some() { CAUSAL_PAST_LINES } else { SCREEN_LINES };
        let draw = |first| TextDiagram::new(scene, lanes, width).draw_rounds(violation, first);
        let first_rounds = scene.rounds.len().saturating_sub(limit)..=scene.rounds.len();
        first_rounds.map(draw).find(|lines| lines.len() <= limit)
    });
    drawn.unwrap_or_else(|| list(scene, width))
}

/// Lists the most telling events of a run that is too wide or too long for lifelines.
fn list(scene: &TraceIndex<'_>, width: usize) -> Vec<StyledLine> {
    let all = scene.trace.events.iter().enumerate().filter(|(_, event)| scene.is_valid(event));
    // Processes that do the same in one round, or one after another, share a line.
    let mut rows: Vec<(Rank, usize, String, Vec<u16>)> = Vec::new();
    for (at, event) in all {
        let rank = rank(scene, (at, event));
        if rank > Rank::MessageFault && !is_output(event) {
            continue;
        }
        let text = describe::predicate(scene, event);
        let near = rows.iter_mut().rev().take(4);
        let mut near = near.filter(|row| scene.trace.events[row.1].round == event.round);
        // With clocks, each line has the times of its own event.
        let may_share = !text.is_empty() && scene.clocks().is_none();
        match near.find(|row| row.0 == rank && row.2 == text && may_share) {
            Some(row) if !row.3.contains(&event.process) => row.3.push(event.process),
            _ => rows.push((rank, at, text, alloc::vec![event.process])),
        }
    }
    rows.sort();
    rows.truncate(SCREEN_LINES - 2);
    rows.sort_by_key(|row| row.1);
    let (mut lines, mut shown) = (Vec::new(), 0);
    for (rank, at, _, mut who) in rows {
        let event = &scene.trace.events[at];
        let moment = match event.round {
            _ if scene.clocks().is_some() => {
                let clock = TimeFormat::from_header(&scene.trace.header);
                format!("{}: ", clock.moment(scene.when(at), scene.reading(event)))
            }
            0 => String::new(),
            round => format!("round {round}: "),
        };
        let mut text = moment + &describe::event(scene, at, event);
        if scene.arriving(event).is_some_and(|message| message.is_lie()) {
            text.push_str(" (a lie)");
        }
        shown += who.len();
        if who.len() > 1 {
            who[1..].sort_unstable();
            text.push_str(&format!("; likewise {}", describe::names(scene, who.drain(1..))));
        }
        let ink = if rank == Rank::Witness { TextStyle::Bad } else { TextStyle::Plain };
        lines.push(StyledLine::from_text(&crate::text_fit::truncate(&text, width), ink));
    }
    lines.extend(left_out(shown, scene.trace.events.len(), "event", width));
    lines
}

/// Says how many of all things are not shown, if any.
fn left_out(shown: usize, all: usize, noun: &str, width: usize) -> Vec<StyledLine> {
    let text = format!(
        "Left out: {} of {}; -v shows all.",
        all - shown,
        describe::counted(all as u64, noun)
    );
    if shown == all { Vec::new() } else { paragraph(&text, 0, width, TextStyle::Faint) }
}

impl TextDiagram<'_, '_> {
    /// Draws a run in rounds. Before the round with the index `first`, only faulty messages are
    /// drawn.
    fn draw_rounds(mut self, violation: Option<&Violation<'_>>, first: usize) -> Vec<StyledLine> {
        let scene = self.scene;
        let witnesses = violation.map_or(&[][..], |violation| &violation.verdict.witnesses);
        let (mut shown, mut all) = (0, 0);
        self.header_rows();
        for (index, &round) in scene.rounds.iter().enumerate() {
            let is_in_past = |at: usize| violation.is_none_or(|violation| violation.is_in_past[at]);
            let causes = scene.events(round).filter(|(at, _)| index >= first && is_in_past(*at));
            let causes: Vec<usize> =
                causes.filter_map(|(_, event)| scene.send_position(event)).collect();
            let messages = scene.messages(round);
            all += messages.len();
            if !scene.events(round).any(|(at, _)| is_in_past(at)) {
                continue;
            }
            let misled = messages.iter().filter(|one| one.is_faulty()).map(|one| one.to);
            let misled: Vec<u16> = misled.filter(|who| witnesses.contains(who)).collect();
            let mut rows = multicasts(messages);
            let matters = |one: &TracedMessage<'_>| one.is_faulty() || causes.contains(&one.at);
            rows.retain(|row| row.iter().any(matters));
            shown += rows.iter().map(Vec::len).sum::<usize>();
            let only = if index < first { " (only its faults)" } else { "" };
            self.lines.push(self.rule(&format!("round {round}{only}")));
            let drawn = self.lines.len();
            self.round(round, rows);
            self.state_rows(round, &misled);
            self.decision_rows(round);
            if self.lines.len() == drawn && index < first {
                self.lines.pop();
            }
        }
        if let Some(violation) = violation.filter(|_| !self.has_witnessing_output()) {
            self.violation_row(violation, "");
        }
        self.finish(shown, all, "message")
    }

    /// Appends what these processes have computed in a round, where that fits one line.
    fn state_rows(&mut self, round: u16, processes: &[u16]) {
        for (_, event) in
            self.scene.events(round).filter(|(_, event)| processes.contains(&event.process))
        {
            let EventKind::State { fields, computed } = &event.kind else { continue };
            if computed.is_empty() {
                continue;
            }
            let room = self.width.saturating_sub(self.lanes.end() + 2);
            let states = [describe::state(computed, fields), describe::state(computed, &[])];
            if let Some(state) =
                states.iter().find(|state| (1..=room).contains(&state.chars().count()))
            {
                self.mark_row(event.process, symbols::ORIGIN, TextStyle::Plain, state);
            }
        }
    }

    pub(super) fn has_witnessing_output(&self) -> bool {
        self.scene.witnesses.iter().any(|at| is_output(&self.scene.trace.events[*at]))
    }

    /// Appends a row that marks the witnesses of a violation, with a note that begins with `lead`.
    pub(super) fn violation_row(&mut self, violation: &Violation<'_>, lead: &str) {
        let (verdict, mut line) = (violation.verdict, self.lifelines());
        let witnesses = (0..self.lanes.n).filter(|who| verdict.witnesses.contains(who));
        for who in witnesses {
            line.mark(self.lanes.column(who), symbols::EXPOSE, TextStyle::Bad);
        }
        self.push(line, &format!("{lead}{} violated", verdict.name), TextStyle::Bad);
    }

    /// Ends an abridged diagram with its legend, and with the number of things that it leaves out.
    pub(super) fn finish(mut self, shown: usize, all: usize, noun: &str) -> Vec<StyledLine> {
        if !self.legend_entries.is_empty() {
            self.legend();
            // No blank line follows it here.
            self.lines.pop();
        }
        self.lines.extend(left_out(shown, all, noun, self.width));
        self.lines
    }
}
