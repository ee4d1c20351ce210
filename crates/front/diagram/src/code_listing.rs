//! Lists the steps of a timed run with the lines of code that each has run, and the fields that it
//! has changed.

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use quorate_trace::drawing::{CODE, Figure, Span};
use quorate_trace::{EventKind, Trace};

use crate::atomic_steps::{AtomicStep, steps};
use crate::relevance::is_of_pause;
use crate::text_fit::{longest, one_line, wrap};
use crate::time_columns::TimeColumns;
use crate::time_format::TimeFormat;
use crate::trace_index::TraceIndex;

/// The most steps that are listed, and the most processes whose fields end the list.
const STEPS_MAX: usize = 50;
const PROCESSES_MAX: usize = 12;

/// The fields of each process that is up, as pairs of a name and a value.
type States<'t> = BTreeMap<u16, &'t [(String, String)]>;

/// A predicate whose values end a [`code_listing`].
#[derive(Clone, Copy, Debug)]
pub struct ShownPredicate<'p> {
    /// The sentence that introduces the values.
    pub caption: &'p str,
    /// The fields that it reads, or `None` for all.
    pub fields: Option<&'p [String]>,
    /// The processes that it reads. If the list is empty, it reads all.
    pub processes: &'p [u16],
}

/// One step of the list.
struct Row {
    time: u64,
    /// What the clock of the process shows, if the run has clocks.
    reading: Option<i64>,
    name: String,
    /// The lines of code with their numbers, or words for what else happens.
    code: Vec<String>,
    changes: Vec<String>,
}

/// Lists the steps of a timed run that run code or change a field, in at most `width` columns. The
/// values that `predicate` reads at the end of the run follow.
pub fn code_listing(trace: &Trace, predicate: Option<ShownPredicate<'_>>, width: usize) -> String {
    let (scene, mut states) = (TraceIndex::new(trace), States::new());
    let mut rows = Vec::from_iter(steps(&scene).iter().map(|step| row(&scene, step, &mut states)));
    rows.retain(|row| !(row.code.is_empty() && row.changes.is_empty()));
    if rows.is_empty() {
        return String::new();
    }
    let left_out = rows.drain(..rows.len().saturating_sub(STEPS_MAX)).count();
    let mut lines = alloc::vec![match left_out {
        0 => "What each step runs and changes:".into(),
        _ => format!("What the last {STEPS_MAX} steps run and change:"),
    }];
    let clock = TimeFormat::from_header(&trace.header).for_run_length(scene.last_event_time());
    let time_width = clock.axis_label(scene.last_event_time()).chars().count();
    let name_width = longest(&Vec::from_iter(rows.iter().map(|row| row.name.clone())));
    let columns = TimeColumns::of(&scene);
    lines.extend(columns.map(|columns| format!("  {}", columns.titles())));
    let mut cycle_start = scene.cycle_start();
    for row in &rows {
        if cycle_start.take_if(|start| *start <= row.time).is_some() {
            lines.push("  The loop:".into());
        }
        let time = match columns {
            Some(columns) => columns.cells(row.time, row.reading),
            None => format!("{:>time_width$}", clock.axis_label(row.time).trim()),
        };
        let head = format!("  {time}  {:name_width$}  ", row.name);
        let changes = (!row.changes.is_empty()).then(|| format!("→ {}", row.changes.join(", ")));
        lines.extend(beside(&head, row.code.iter().chain(&changes), width));
    }
    if let Some(ShownPredicate { caption, fields, processes }) = predicate {
        let is_read = |name: &String| fields.is_none_or(|all| all.contains(name));
        let shown = states.iter().filter(|(id, _)| processes.is_empty() || processes.contains(id));
        let values = shown.filter_map(|(id, all)| {
            let read = Vec::from_iter(all.iter().filter(|(name, _)| is_read(name)).map(assignment));
            (!read.is_empty()).then(|| (scene.name(*id), read.join(", ")))
        });
        lines.push(String::new());
        lines.extend(wrap(caption, width));
        for (name, text) in values.take(PROCESSES_MAX) {
            lines.extend(beside(&format!("  {name:name_width$}  "), [&text].into_iter(), width));
        }
    }
    lines.join("\n") + "\n"
}

fn assignment((name, value): &(String, String)) -> String {
    format!("{name} = {value}")
}

/// Puts texts below each other, to the right of `head`. A text that is too long is wrapped.
fn beside<'t>(head: &str, texts: impl Iterator<Item = &'t String>, width: usize) -> Vec<String> {
    let (indent, mut lines) = (head.chars().count(), Vec::new());
    let room = width.saturating_sub(indent);
    for text in texts.map(|text| one_line(text)) {
        let fits = text.chars().count() <= room;
        let parts = if fits { alloc::vec![text] } else { wrap(&text, room.saturating_sub(2)) };
        for (at, part) in parts.iter().enumerate() {
            let (head, hang) = (if lines.is_empty() { head } else { "" }, 2 * at.min(1));
            lines.push(format!("{head:indent$}{:hang$}{part}", ""));
        }
    }
    lines
}

/// Describes a step, and applies it to `states`.
fn row<'t>(scene: &TraceIndex<'t>, step: &AtomicStep<'t>, states: &mut States<'t>) -> Row {
    let (mut code, mut changes) = (Vec::new(), Vec::new());
    // A step with a pause inside has three rows, of which the last has its code and its changes.
    let first = step.events[0].1;
    if scene.is_interrupted(first) || is_of_pause(scene, first) {
        code.push(step.describe_trigger(scene));
    }

    for (_, event) in &step.events {
        match &event.kind {
            EventKind::Boot if code.is_empty() => code.push("boots".into()),
            EventKind::Restart { .. } if code.is_empty() => code.push("restarts".into()),
            EventKind::State { fields, .. } => {
                let before = states.insert(step.process, fields).unwrap_or_default();
                changes.extend(fields.iter().filter(|one| !before.contains(one)).map(assignment));

                // A process whose handler has failed has no state left, and has deleted nothing.
                let has_failed = fields.is_empty() && before.len() > 1;
                let is_gone =
                    |name: &&String| !has_failed && fields.iter().all(|field| field.0 != **name);
                let gone = before.iter().map(|field| &field.0).filter(is_gone);
                changes.extend(gone.map(|name| format!("del {name}")));
            }
            _ => {}
        }
        for (name, figure) in &event.drawing.figures {
            if let (CODE, Figure::Text { label }) = (name.as_str(), figure) {
                let words = label.iter().filter_map(|span| match span {
                    Span::Text(words) => Some(words.as_str()),
                    Span::Value(_) => None,
                });
                code.extend(String::from_iter(words).lines().map(String::from));
            }
        }
        if let EventKind::Crash { .. } = event.kind {
            states.remove(&step.process);
            code.push("crashes".into());
        }
    }
    // The first boot only gives the fields their values.
    code.retain(|_| step.trigger().is_some());
    Row { time: step.time, reading: step.reading(scene), name: step.name(scene), code, changes }
}
