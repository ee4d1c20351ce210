//! Draws the most telling steps of a timed run, with each message once.

use alloc::collections::BTreeSet;
use alloc::format;
use alloc::vec::Vec;

use quorate_trace::{Event, EventKind};

use super::snapshots::Snapshots;
use super::timed::{DiagramRow, rows};
use super::{LifelineColumns, TIMED_NOTE_COLUMNS, TextDiagram, symbols};
use crate::atomic_steps::{AtomicStep, steps};
use crate::canvas::{StyledLine, TextStyle};
use crate::relevance::{Violation, is_implied_loss, is_output, milestones};
use crate::time_format::TimeFormat;
use crate::trace_index::{DeliveryOutcome, TraceIndex, TracedMessage};

/// The lines that fit a screen.
pub(super) const SCREEN_LINES: usize = 45;
/// The lines that the causal past of a violation may take, since all of it is needed.
pub(super) const CAUSAL_PAST_LINES: usize = 76;

/// The width outside the outer lifelines, which is enough for half a decision on each side.
const MARGINS: usize = 12;

/// The steps of a timed run, in the order in which they deserve a row.
pub(super) struct Excerpt<'a, 'b> {
    scene: &'b TraceIndex<'a>,
    violation: Option<&'b Violation<'b>>,
    clock: TimeFormat,
    /// The position of the first event of each step of the run.
    starts: Vec<usize>,
    /// The steps, or in an overview the parts of them that are milestones.
    steps: Vec<AtomicStep<'a>>,
    /// Indices of `steps`, the most telling first. Those of one group are all drawn, or none.
    ranked: Vec<Vec<usize>>,
    /// The crashes and restarts. They end and begin lifelines even if they get no row.
    outages: Vec<(usize, &'a Event)>,
    snapshots: Snapshots<'a>,
}

impl<'a, 'b> Excerpt<'a, 'b> {
    pub(super) fn new(scene: &'b TraceIndex<'a>, violation: Option<&'b Violation<'b>>) -> Self {
        let mut steps = steps(scene);
        steps.retain(|step| !step.is_silent(scene) && !is_implied_loss(step.events[0].1));
        let starts = steps.iter().map(|step| step.events[0].0).collect();
        let is_outage = |(_, event): &(usize, &Event)| {
            matches!(event.kind, EventKind::Crash { .. } | EventKind::Restart { .. })
        };
        let outages = steps.iter().filter_map(AtomicStep::trigger).filter(is_outage).collect();
        let snapshots =
            if violation.is_none() { Snapshots::of(scene) } else { Snapshots::default() };
        let ranked;
        match violation {
            Some(violation) => {
                ranked = violation.steps(scene, &steps).chunks(1).map(Vec::from).collect()
            }
            None => (steps, ranked) = milestones(scene, &steps),
        }
        let clock =
            TimeFormat::from_header(&scene.trace.header).for_run_length(scene.last_event_time());
        Self { scene, violation, clock, starts, steps, ranked, outages, snapshots }
    }

    /// Draws as many steps as fit, with the distance of lifelines that wraps the fewest notes.
    pub(super) fn fit(&self, usual: LifelineColumns, width: usize) -> Vec<StyledLine> {
        let narrow = LifelineColumns { margins: usual.margins.min(MARGINS), ..usual };
        let wider =
            (usual.gap..2 * usual.gap).step_by(2).map(|gap| LifelineColumns { gap, ..narrow });
        let mut layouts: Vec<_> =
            wider.filter(|layout| layout.end() + TIMED_NOTE_COLUMNS <= width).collect();
        if self.violation.is_none() {
            layouts = alloc::vec![usual];
        }
        let draw = |count: usize| {
            let all = layouts
                .iter()
                .map(|layout| self.draw(TextDiagram::new(self.scene, *layout, width), count));
            all.min_by_key(Vec::len).unwrap_or_default()
        };
        let limit = self.lines_max();
        // Several steps may share a row.
        let counts = Vec::from_iter(1..=self.ranked.len().min(2 * limit));
        Some(draw(counts.len()))
            .filter(|all| all.len() <= limit)
            .unwrap_or_else(|| draw(counts.partition_point(|count| draw(*count).len() <= limit)))
    }

    /// The way to an output may take more than a screen.
    fn lines_max(&self) -> usize {
        let (scene, Some(violation)) = (self.scene, self.violation) else { return SCREEN_LINES };
        let outputs = scene.witnesses.iter().filter(|at| is_output(&scene.trace.events[**at]));
        let only_waits = violation.is_of_progress && outputs.count() == 0;
        if only_waits { SCREEN_LINES } else { CAUSAL_PAST_LINES }
    }

    /// Draws the `count` most telling groups of steps.
    fn draw(&self, mut diagram: TextDiagram<'a, 'b>, count: usize) -> Vec<StyledLine> {
        let chosen = BTreeSet::from_iter(self.ranked[..count].concat());
        let is_open = self.violation.is_some_and(|violation| violation.is_of_progress);
        // Steps outside the causal past leave no gap in it.
        let dropped = BTreeSet::from_iter(self.ranked[count..].concat());
        let is_gap = |index: &usize| is_open || self.violation.is_some() && dropped.contains(index);
        let (mut next, mut after_gaps) = (0, Vec::new());
        for &index in &chosen {
            after_gaps.extend((next..index).find(is_gap).map(|_| self.steps[index].time));
            next = index + 1;
        }
        diagram.marks_outputs = !is_open;
        diagram.header_rows();
        let (mut last, mut drawn_to, mut acted) = (None, 0, Vec::new());
        let rows = rows(self.scene, self.without_repeated_messages(&chosen));
        diagram.plan_wires(&rows);
        for mut row in rows {
            let (time, at) = (row.steps[0].time, row.steps[0].events[0].0.max(drawn_to));
            diagram.begin_wires(&row);
            self.catch_up(&mut diagram, drawn_to..at);
            diagram.marker_rows(last, time, self.clock);
            diagram.begin_row(&row, last, self.clock);
            if last != Some(time) && after_gaps.contains(&time) {
                diagram.time_label.push(symbols::GAP);
                diagram
                    .legend_entries
                    .insert(15, (symbols::GAP.into(), "after steps that are left out"));
            }
            diagram.resume_paused(time);
            self.annotate(&mut row, &mut acted);
            if row.steps[0].events.iter().all(|(_, event)| is_output(event))
                && row.actions.is_empty()
            {
                diagram.outputs(&row.steps);
            } else {
                diagram.row(&row);
            }
            (last, drawn_to) = (Some(time), at);
        }
        self.end(&mut diagram, drawn_to);
        // The notes explain the other symbols where they occur.
        diagram
            .legend_entries
            .retain(|_, (symbol, _)| symbol.starts_with(['[', '‹', symbols::GAP]));
        diagram.explain_bars();
        let step_of =
            |index: &usize| self.starts.partition_point(|at| *at <= self.steps[*index].events[0].0);
        diagram.finish(
            BTreeSet::from_iter(chosen.iter().map(step_of)).len(),
            self.starts.len(),
            "step",
        )
    }

    /// Returns the chosen steps without the sending of a message that has an arrow, or that does
    /// not matter. Where a process may wait for ever, one that nobody receives does matter.
    fn without_repeated_messages(&self, chosen: &BTreeSet<usize>) -> Vec<AtomicStep<'a>> {
        let scene = self.scene;
        let mut steps: Vec<_> = chosen.iter().map(|index| self.steps[*index].clone()).collect();
        let events = steps.iter().flat_map(|step| &step.events);
        let drawn: BTreeSet<usize> =
            events.filter_map(|(_, event)| scene.send_position(event)).collect();
        let is_open = self.violation.is_some_and(|violation| violation.is_of_progress);
        let is_told = |one: &TracedMessage<'_>| {
            drawn.contains(&one.at) || matches!(one.delivery, DeliveryOutcome::Received(_))
        };
        for step in &mut steps {
            // What a process sends after a pause is the point of that pause.
            if step.events[0].1.kind == EventKind::Resume {
                continue;
            }
            let mut hidden = step.sends(scene);
            hidden.retain(|all| all[0].cause.is_none() && (!is_open || all.iter().any(is_told)));
            step.events.retain(|(at, _)| hidden.iter().flatten().all(|one| one.at != *at));
        }
        steps.retain(|step| !step.events.is_empty());
        steps
    }

    /// Says when a message was sent if its sender has moved on since, and moves the outputs that
    /// get no row of their own into the notes. `acted` has the process and time of each action.
    fn annotate(&self, row: &mut DiagramRow<'a>, acted: &mut Vec<(u16, u64)>) {
        let scene = self.scene;
        if let [step] = &mut row.steps[..]
            && step.trigger().is_some()
        {
            step.events.retain(|(at, event)| match &event.kind {
                EventKind::Output { value } if !scene.witnesses.contains(at) => {
                    row.actions.push((TextStyle::Decision, format!("‹{value}›")));
                    false
                }
                _ => true,
            });
        }
        let time = row.steps[0].time;
        if let Some(message) = scene.arriving(row.steps[0].events[0].1) {
            let sent = scene.when(message.at);
            let since = acted.iter().filter(|(who, at)| *who == message.from && sent < *at);
            row.is_overtaken = since.count() > 1;
        }
        if !row.actions.is_empty() {
            acted.extend(row.steps.iter().map(|step| (step.process, time)));
        }
    }

    /// Applies the crashes and restarts among these events, and draws the states that follow them.
    fn catch_up(&self, diagram: &mut TextDiagram<'a, 'b>, events: core::ops::Range<usize>) {
        for (_, event) in self.outages.iter().filter(|(at, _)| events.contains(at)) {
            match event.kind {
                EventKind::Crash { .. } => diagram.crashed.insert(event.process),
                _ => diagram.crashed.remove(&event.process),
            };
        }
        self.snapshots.draw(diagram, events, self.clock);
    }

    /// Appends the last states, or the violation unless an output has shown it.
    fn end(&self, diagram: &mut TextDiagram<'a, 'b>, drawn_to: usize) {
        self.catch_up(diagram, drawn_to..self.scene.trace.events.len());
        diagram.position = self.scene.trace.events.len().checked_sub(1);
        let Some(violation) = self.violation else { return };
        if self.scene.cycle_start().is_some() {
            diagram.violation_row(violation, "and so on for ever: ");
        } else if violation.is_of_progress {
            diagram.violation_row(violation, "at the end: ");
        } else if !diagram.has_witnessing_output() {
            diagram.violation_row(violation, "");
        }
    }
}
