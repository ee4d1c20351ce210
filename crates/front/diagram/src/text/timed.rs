//! Draws the terminal diagram of a timed run, with one row per step and the time at the left.
//!
//! A message appears twice: as an annotation on the row of the step that sends it, and as an arrow
//! between the two lifelines on the row where it arrives. A wire may join the two rows.

use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;

use quorate_trace::{Event, EventKind};

use super::{ROWS_MAX, TextDiagram, symbols};
use crate::atomic_steps::{AtomicStep, TimeMarker, steps, time_markers};
use crate::canvas::{StyledLine, TextStyle, paragraph};
use crate::describe;
use crate::text_fit;
use crate::time_columns::TimeColumns;
use crate::time_format::TimeFormat;
use crate::trace_index::{TraceIndex, TracedMessage};

/// The number of final rows of a terminal diagram that are drawn even if the run is abridged.
const LAST_ROWS: usize = 60;
/// The number of rows that an abridged diagram keeps before the first event that shows a violation,
/// unless the diagram would then exceed `ROWS_MAX` rows.
const ROWS_BEFORE: usize = 5;
/// The number of rows that a very long violating run keeps after its last fault or witness.
const ROWS_AFTER: usize = 18;
const PARTITION_CAPTION_MAX: usize = 240;

/// One row of the diagram: simultaneous steps that have the same description.
pub(super) struct DiagramRow<'a> {
    pub(super) steps: Vec<AtomicStep<'a>>,
    pub(super) actions: Vec<(TextStyle, String)>,
    /// Whether to say when the arriving message was sent, since its sender has moved on.
    pub(super) is_overtaken: bool,
}

pub(super) fn time_column_width(scene: &TraceIndex<'_>) -> usize {
    if let Some(columns) = TimeColumns::of(scene) {
        return columns.width() + 1;
    }
    let clock =
        TimeFormat::from_header(&scene.trace.header).for_run_length(scene.last_event_time());
    clock.axis_label(scene.end_time()).chars().count().max(4) + 1
}

/// Groups the steps into rows, merging simultaneous arrivals of one multicast.
pub(super) fn rows<'a>(scene: &TraceIndex<'a>, steps: Vec<AtomicStep<'a>>) -> Vec<DiagramRow<'a>> {
    let mut rows: Vec<DiagramRow<'a>> = Vec::new();
    for step in steps {
        let changes = step.describe_bars(scene);
        if step.is_silent(scene) && changes.is_empty() {
            continue;
        }
        let mut actions = Vec::from_iter(changes.into_iter().map(|text| (TextStyle::Good, text)));
        actions.extend(step.describe_actions(scene));
        actions.extend(step.describe_losses(scene));
        match rows.last_mut() {
            Some(row) if row.actions == actions && can_share_row(scene, &row.steps, &step) => {
                row.steps.push(step);
            }
            _ => rows.push(DiagramRow { steps: alloc::vec![step], actions, is_overtaken: false }),
        }
    }
    rows
}

/// Returns whether a step can join a row: both receive the same multicast at the same time.
fn can_share_row<'a>(
    scene: &TraceIndex<'a>,
    row: &[AtomicStep<'a>],
    step: &AtomicStep<'a>,
) -> bool {
    let (first, last) = (&row[0], &row[row.len() - 1]);
    let (Some((_, one)), Some((_, other))) = (first.trigger(), step.trigger()) else {
        return false;
    };
    // A row has room for the clock of only one process.
    if first.time != step.time || last.outputs().next().is_some() || scene.clocks().is_some() {
        return false;
    }
    match (&one.kind, &other.kind) {
        (EventKind::Receive { .. }, EventKind::Receive { .. }) => {
            let known = row.iter().any(|one| one.process == step.process);
            let (Some(one), Some(other)) = (scene.arriving(one), scene.arriving(other)) else {
                return false;
            };
            !known && one.same_but_receiver(&other) && scene.when(one.at) == scene.when(other.at)
        }
        _ => false,
    }
}

impl<'a> TextDiagram<'a, '_> {
    /// Draws the complete diagram of a timed run.
    pub(super) fn draw_timed(mut self) -> Vec<StyledLine> {
        if self.time_columns.is_none() {
            self.time_label = "ms".to_string();
        }
        self.header_rows();
        self.lines.push(self.lifelines());
        let mut rows = rows(self.scene, steps(self.scene));
        let rest = rows.split_off(self.rows_that_matter(&rows));
        let clock = TimeFormat::from_header(&self.scene.trace.header)
            .for_run_length(self.scene.last_event_time());
        let omitted_rows = self.omitted_rows(&rows);
        self.plan_wires(&rows);
        let mut last = None;
        for (at, row) in rows.iter().enumerate() {
            let time = row.steps[0].time;
            let drawn = self.lines.len();
            self.begin_wires(row);
            self.marker_rows(last, time, clock);
            self.begin_row(row, last, clock);
            last = Some(time);
            self.resume_paused(time);
            self.row(row);
            if omitted_rows.contains(&at) {
                self.lines.truncate(drawn);
            }
            if at + 1 == omitted_rows.end {
                self.note_omitted("Left out", &rows[omitted_rows.clone()], clock);
                last = None;
            }
        }
        self.note_omitted("And so on", &rest, clock);
        self.final_row(clock);
        self.lines.push(StyledLine::default());
        self.explain_bars();
        self.legend();
        self.lines
    }

    /// Returns the number of rows to draw. A very long violating run, such as a livelock, ends soon
    /// after its last witness, crash or restart.
    fn rows_that_matter(&self, rows: &[DiagramRow<'a>]) -> usize {
        let matters = |row: &DiagramRow<'a>| {
            row.steps.iter().flat_map(|step| &step.events).any(|(at, event)| {
                let is_fault =
                    matches!(event.kind, EventKind::Crash { .. } | EventKind::Restart { .. });
                is_fault || self.scene.witnesses.contains(at)
            })
        };
        let is_long = rows.len() > ROWS_MAX && !self.scene.witnesses.is_empty();
        let last = rows.iter().rposition(matters).filter(|_| is_long);
        last.map_or(rows.len(), |last| rows.len().min(last + 1 + ROWS_AFTER))
    }

    /// Returns the range of rows to omit: the beginning of a violating run, or a part before the
    /// end of any other run that is too long.
    fn omitted_rows(&self, rows: &[DiagramRow<'a>]) -> core::ops::Range<usize> {
        let is_witness = |row: &DiagramRow<'a>| {
            let mut events = row.steps.iter().flat_map(|step| &step.events);
            events.any(|(at, _)| self.scene.witnesses.contains(at))
        };
        let last = rows.len().saturating_sub(LAST_ROWS);
        match rows.iter().position(is_witness) {
            Some(first) if last > ROWS_BEFORE => {
                let first = first.saturating_sub(ROWS_BEFORE).min(last);
                0..first.max(rows.len().saturating_sub(ROWS_MAX))
            }
            None if rows.len() > ROWS_MAX => ROWS_MAX - LAST_ROWS..last,
            _ => 0..0,
        }
    }

    /// Sets the times and the bars for a row. Without clocks, the `last` time is not repeated.
    pub(super) fn begin_row(&mut self, row: &DiagramRow<'a>, last: Option<u64>, clock: TimeFormat) {
        let step = &row.steps[0];
        self.position = step.events.last().map(|(at, _)| *at);
        self.time_label = match self.time_columns {
            Some(columns) => columns.cells(step.time, step.reading(self.scene)),
            None if last == Some(step.time) => String::new(),
            None => self.time_cell(clock, step.time),
        };
    }

    /// Formats a time, right-aligned in the time column.
    pub(super) fn time_cell(&self, clock: TimeFormat, time: u64) -> String {
        if let Some(columns) = self.time_columns {
            return columns.cells(time, None);
        }
        format!("{:>width$}", clock.axis_label(time), width = self.lanes.left - 1)
    }

    /// Appends the horizontal lines that mark the start of a round, GST or the start of a lasso's
    /// cycle, if these fall after `last` and no later than `time`.
    pub(super) fn marker_rows(&mut self, last: Option<u64>, time: u64, clock: TimeFormat) {
        for TimeMarker { at, text: caption, is_round } in time_markers(self.scene, last, time) {
            if is_round {
                let mut line = self.rule(&caption);
                line.put(0, &self.time_cell(clock, at), TextStyle::Faint);
                self.lines.push(line);
            } else {
                self.time_label = self.time_cell(clock, at);
                self.bar(&caption, symbols::RULE, TextStyle::Good);
            }
        }
    }

    /// Removes the processes whose pause has ended by `time` from the paused set.
    pub(super) fn resume_paused(&mut self, time: u64) {
        self.paused.retain(|_, until| *until > time);
    }

    pub(super) fn row(&mut self, row: &DiagramRow<'a>) {
        let step = &row.steps[0];
        let (actions, first_line) = (row.actions.clone(), self.lines.len());
        match step.trigger() {
            Some((_, event)) => match &event.kind {
                EventKind::Cut { .. } | EventKind::Heal { .. } => return self.partition_bar(row),
                EventKind::Receive { .. }
                | EventKind::Duplicate { .. }
                | EventKind::Missed { .. } => {
                    self.arrival(row, event, actions);
                }
                EventKind::Lost { .. } => self.arrival(row, event, actions),
                _ => self.fault_event(step, event, actions),
            },
            None => self.symbol_row(step, symbols::ORIGIN, actions),
        }
        self.outputs(&row.steps);

        // The symbol of a step covers the bar that it begins, and the next step may end that bar.
        if self.lines.len() == first_line + 1 && self.begins_flag(step) {
            self.lines.push(self.lifelines());
        }
    }

    /// Appends the row of a step that is not triggered by a message, such as a crash or timeout.
    fn fault_event(
        &mut self,
        step: &AtomicStep<'a>,
        event: &'a Event,
        mut actions: Vec<(TextStyle, String)>,
    ) {
        let (mark, ink, meaning, order) = match &event.kind {
            EventKind::Crash { .. } => (symbols::CRASH, TextStyle::Fault, "crashes", 4),
            EventKind::Boot => (symbols::RESTART, TextStyle::Good, "boots", 9),
            EventKind::Restart { .. } => (symbols::RESTART, TextStyle::Good, "restarts", 9),
            // With clocks, a pause is a bar beside the lifeline.
            EventKind::Pause { .. } if self.time_columns.is_some() => {
                actions.insert(0, (TextStyle::Fault, describe::predicate(self.scene, event)));
                return self.push_notes(self.lifelines(), &actions);
            }
            EventKind::Pause { .. } => (symbols::PAUSE, TextStyle::Fault, "is paused", 10),
            EventKind::Step { .. } | EventKind::Drift { .. } => {
                (symbols::CLOCK, TextStyle::Fault, "clock skew", 11)
            }
            EventKind::Timer { .. } => (symbols::TIMER, TextStyle::Plain, "timer", 12),
            EventKind::Flip { .. } | EventKind::FlipRecord { .. } => {
                (symbols::FLIP, TextStyle::Fault, "a bit flips", 5)
            }
            _ => (symbols::ORIGIN, TextStyle::Strong, "", 0),
        };
        if !meaning.is_empty() {
            self.legend_entries.insert(order, (mark.to_string(), meaning));
        }
        actions.insert(0, (ink, describe::predicate(self.scene, event)));
        if let EventKind::Restart { .. } = event.kind {
            self.crashed.remove(&step.process);
        }
        self.symbol_row(step, mark, actions);
        match event.kind {
            EventKind::Crash { .. } => {
                self.crashed.insert(step.process);
                self.paused.remove(&step.process);
            }
            EventKind::Pause { ticks } => {
                self.paused.insert(step.process, step.time.saturating_add(ticks));
            }
            _ => {}
        }
    }

    /// Appends a row with one symbol on the lifeline of the step's process.
    fn symbol_row(&mut self, step: &AtomicStep<'a>, mark: char, notes: Vec<(TextStyle, String)>) {
        let mut line = self.lifelines();
        let ink = notes.first().map_or(TextStyle::Plain, |(ink, _)| *ink);
        line.mark(self.lanes.column(step.process), mark, ink);
        self.push_notes(line, &notes);
    }

    /// Appends a row with the arrow of a message that is delivered or lost.
    fn arrival(
        &mut self,
        row: &DiagramRow<'a>,
        event: &'a Event,
        mut notes: Vec<(TextStyle, String)>,
    ) {
        let Some(message) = self.scene.arriving(event) else {
            notes.insert(0, (TextStyle::Fault, describe::predicate(self.scene, event)));
            return self.symbol_row(&row.steps[0], symbols::ORIGIN, notes);
        };
        let (style, lost, remark) = self.arrival_style(&message, event);
        let mut line = self.lifelines();
        let targets = row.steps.iter().map(|step| (step.process, lost)).collect();
        // The label may cover intermediate lifelines, but not the branch to another receiver.
        let fits = self.draw_arrows(&mut line, &message, &targets, &style, |distance| distance);
        let has_wire = self.end_wire(&mut line, &message);
        self.restore_bars(&mut line, &style);
        for step in row.steps.iter().filter(|_| !lost && !notes.is_empty()) {
            let has_violation = notes.iter().any(|(ink, _)| *ink == TextStyle::Bad);
            let (mark, ink) = match has_violation {
                true => (symbols::EXPOSE, TextStyle::Bad),
                false => (symbols::ORIGIN, style.ink),
            };
            line.mark(self.lanes.column(step.process), mark, ink);
        }
        let mut head: Vec<(TextStyle, String)> = Vec::new();
        if !fits {
            let verb = if lost { "" } else { "receives " };
            head.push((style.ink, format!("{verb}{}", describe::payload(message.label))));
        }
        head.extend(remark);
        if message.is_lie() && !lost {
            let truth = match message.honest_label {
                Some(truth) => format!("should say {}", describe::honest_payload(truth)),
                None => "unsolicited".to_string(),
            };
            head.push((TextStyle::Lie, format!("a lie: {truth}")));
        }
        let long = self.scene.time.map_or(0, |time| time.delay_ticks.saturating_mul(2));
        let took =
            self.scene.when(row.steps[0].events[0].0).saturating_sub(self.scene.when(message.at));
        if took > long && !lost {
            let clock = TimeFormat::from_header(&self.scene.trace.header);
            head.push((TextStyle::Faint, format!("sent {} earlier", clock.duration(took))));
        } else if row.is_overtaken && !has_wire {
            let clock = TimeFormat::from_header(&self.scene.trace.header);
            head.push((
                TextStyle::Faint,
                format!("sent at {}", clock.duration(self.scene.when(message.at))),
            ));
        }
        if let (true, Some((_, first))) = (row.steps.len() > 1, notes.first_mut()) {
            *first = format!("each {first}");
        }
        head.append(&mut notes);
        self.push_notes(line, &head);
    }

    /// Returns the style of an arrival's arrow, whether it ends in a cross, and any annotation.
    fn arrival_style(
        &mut self,
        message: &TracedMessage<'a>,
        event: &Event,
    ) -> (symbols::ArrowStyle, bool, Option<(TextStyle, String)>) {
        let style = self.style(message);
        let lost = symbols::LOST;
        match &event.kind {
            EventKind::Lost { cause, .. } => {
                self.legend_entries.insert(3, (lost.to_string(), "is lost"));
                let why = describe::loss_reason(*cause, &self.scene.name(message.to));
                (style, true, Some((TextStyle::Fault, format!("lost: {why}"))))
            }
            EventKind::Missed { .. } => {
                self.legend_entries.insert(3, (lost.to_string(), "is lost"));
                (style, true, Some((TextStyle::Fault, "omits to receive it".to_string())))
            }
            EventKind::Duplicate { .. } => {
                let shaft = symbols::DUPLICATE;
                let mark = [shaft.line, shaft.line, symbols::RIGHT].iter().collect();
                self.legend_entries.insert(13, (mark, "duplicate"));
                (shaft, false, Some((TextStyle::Plain, "duplicate".to_string())))
            }
            _ => (style, false, None),
        }
    }

    /// Appends the decisions and outputs of the steps, each in a box on its lifeline.
    pub(super) fn outputs(&mut self, steps: &[AtomicStep<'a>]) {
        for step in steps {
            for (at, event) in step.outputs() {
                let is_witness = self.marks_outputs && self.scene.witnesses.contains(&at);
                let ink = if is_witness { TextStyle::Bad } else { TextStyle::Decision };
                let (label, note) = match &event.kind {
                    EventKind::Decide { value } => {
                        let label = self.decision(value);
                        let hidden = !label.contains(value.as_str());
                        (label, hidden.then(|| format!("decides {value}")))
                    }
                    EventKind::Output { value } => {
                        let room = (self.lanes.gap + self.lanes.gap / 2).saturating_sub(5);
                        let label = format!("‹{}›", text_fit::truncate(value, room));
                        self.legend_entries.insert(14, ("‹v›".to_string(), "an output"));
                        (label, (value.chars().count() > room).then(|| value.clone()))
                    }
                    _ => continue,
                };
                let mut line = self.lifelines();
                let size = label.chars().count();
                let middle = self.lanes.column(event.process);
                let latest = (self.lanes.end() + 1).saturating_sub(size);
                let column = middle.saturating_sub(size / 2).min(latest).max(self.lanes.left);
                line.put(column, &label, ink);
                let mut notes: Vec<(TextStyle, String)> =
                    note.into_iter().map(|line| (ink, line)).collect();
                let shown = self.violations_witnessed(&[(at, event)]);
                notes.extend(shown.into_iter().map(|line| (TextStyle::Bad, line)));
                self.push_notes(line, &notes);
            }
        }
    }

    /// Appends a full-width bar where a partition begins or heals.
    fn partition_bar(&mut self, row: &DiagramRow<'a>) {
        let cut = matches!(row.steps[0].events[0].1.kind, EventKind::Cut { .. });
        let (mark, ink) =
            if cut { (symbols::CUT, TextStyle::Fault) } else { (symbols::RULE, TextStyle::Good) };
        let caption =
            text_fit::truncate(&row.steps[0].describe_trigger(self.scene), PARTITION_CAPTION_MAX);
        self.bar(&caption, mark, ink);
    }

    /// Appends to the diagram a horizontal line of the character `mark` across its full width, with
    /// a caption.
    fn bar(&mut self, caption: &str, mark: char, ink: TextStyle) {
        let room = self.width.saturating_sub(self.lanes.left + 8);
        for part in text_fit::wrap(caption, room) {
            let mut line = StyledLine::default();
            for column in self.lanes.left..self.width {
                line.mark(column, mark, ink);
            }
            line.put(0, &core::mem::take(&mut self.time_label), TextStyle::Faint);
            line.put(self.lanes.left + 4, &format!(" {part} "), ink);
            self.lines.push(line);
        }
    }

    /// Appends a row with its annotations, wrapped at the right and each in its own style.
    fn push_notes(&mut self, mut line: StyledLine, notes: &[(TextStyle, String)]) {
        let start = self.lanes.end() + 2;
        let room = self.width.saturating_sub(start).max(8);
        line.put(0, &core::mem::take(&mut self.time_label), TextStyle::Faint);
        let mut column = 0;
        for (at, (ink, note)) in notes.iter().enumerate() {
            let end = if at + 1 < notes.len() { ";" } else { "" };
            let mut note = note.clone();
            note.push_str(end);
            // An attribute is easier to read beside its value, so such a note is not split.
            let size = note.chars().count();
            let is_of_bar = self.time_columns.is_some() && *ink == TextStyle::Good;
            if is_of_bar && column > 0 && size <= room && column + 1 + size > room {
                self.lines.push(core::mem::replace(&mut line, self.lifelines()));
                column = 0;
            }
            for word in note.split_whitespace().flat_map(|word| text_fit::wrap(word, room)) {
                let size = word.chars().count();
                if column > 0 && column + 1 + size > room {
                    self.lines.push(core::mem::replace(&mut line, self.lifelines()));
                    column = 0;
                }
                column += usize::from(column > 0);
                line.put(start + column, &word, *ink);
                column += size;
            }
        }
        self.lines.push(line);
    }

    /// Appends a summary of the rows omitted from a long run.
    fn note_omitted(&mut self, opening: &str, rows: &[DiagramRow<'a>], clock: TimeFormat) {
        let steps = rows.iter().flat_map(|row| &row.steps);
        let sends = |what: &EventKind| matches!(what, EventKind::Send { .. });
        let events = || steps.clone().flat_map(|step| &step.events).map(|(_, event)| event);
        let messages = events().filter(|event| sends(&event.kind)).count();
        let outputs = steps.clone().flat_map(AtomicStep::outputs).count();
        let (Some(first), Some(last)) = (rows.first(), rows.last()) else { return };
        let mut what = format!(
            "{opening}, from {} to {}: {}, {} sent",
            clock.duration(first.steps[0].time),
            clock.duration(last.steps[0].time),
            describe::counted(steps.clone().count() as u64, "step"),
            describe::counted(messages as u64, "message"),
        );
        if outputs > 0 {
            what.push_str(&format!(", {}", describe::counted(outputs as u64, "output")));
        }
        let pauses = events().filter(|event| matches!(event.kind, EventKind::Pause { .. })).count();
        if pauses > 0 && self.time_columns.is_some() {
            what.push_str(&format!(", {}", describe::counted(pauses as u64, "pause")));
        }
        what.push('.');
        self.lines.push(self.lifelines());
        self.lines.extend(paragraph(&what, self.lanes.left, self.width, TextStyle::Strong));
        self.lines.push(self.lifelines());
    }

    /// Appends the last row: the end of the run and the number of messages still in transit.
    fn final_row(&mut self, clock: TimeFormat) {
        let final_row = self.scene.end_time();
        self.resume_paused(final_row);
        self.position = self.scene.trace.events.len().checked_sub(1);
        self.time_label = self.time_cell(clock, final_row);
        let in_flight = self.scene.in_flight();
        let last = match self.scene.cycle_start() {
            Some(from) => (
                TextStyle::Fault,
                format!("and so on for ever, repeating from {} ms", clock.axis_label(from).trim()),
            ),
            None => (TextStyle::Faint, "the run ends".to_string()),
        };
        let mut notes = alloc::vec![last];
        if in_flight > 0 {
            let messages = describe::counted(in_flight as u64, "message");
            notes.push((TextStyle::Faint, format!("{messages} still on the way")));
        }
        let line = self.lifelines();
        self.push_notes(line, &notes);
    }
}
