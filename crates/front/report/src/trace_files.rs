//! Reads and writes trace files, and writes diagrams of runs.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use quorate::internal::{Format, Resources, watched};
use quorate::question::Files;
use quorate::{Question, Verdict};
use quorate_files::{has_ending, read_text};
use quorate_terminal::file_io::{check_output, check_outputs, write};
use quorate_terminal::output::OutputArgs;
use quorate_trace::{Event, EventKind, Footer, Header, SCHEMA, Trace, VERSION};

use crate::failure::Failure;
use crate::{is_of_library, plot};

/// Checks that the answer to a question can be shown, and overwrites neither its own inputs nor
/// further `inputs`.
///
/// # Errors
/// If a file cannot be written or is named twice, or a name of a process is invalid.
pub fn check_files(
    question: &Question,
    output: &OutputArgs,
    inputs: &[&Path],
) -> Result<(), Failure> {
    let Files { checkpoint, hosts, certificate, smtlib, plot, results, merge } = &question.files;
    let scenario = question.origin.iter().map(|origin| Path::new(&origin.name));
    let read = hosts.iter().chain(merge);
    let mut taken: Vec<&Path> = read.map(PathBuf::as_path).chain(scenario).collect();
    taken.extend(inputs);
    for path in [checkpoint, certificate, smtlib, plot, results].into_iter().flatten() {
        check_output(path, &taken)?;
        taken.push(path);
    }
    check_outputs(output, &taken)?;
    Ok(())
}

/// Returns true if a file is named as one with lines of the line protocol.
pub fn holds_lines(path: &Path) -> bool {
    has_ending(path, ".lines")
}

/// Writes the pictures, the trace and the plot that are asked for.
///
/// # Errors
/// If a file cannot be written, would be too large, or cannot be made within the `resources`.
pub fn write_outputs(
    verdict: &Verdict,
    output: &OutputArgs,
    resources: &Resources,
) -> Result<(), Failure> {
    let wanted = [&output.svg, &output.html, &output.trace, &verdict.asked.question.files.plot];
    if wanted.iter().all(|file| file.is_none()) {
        return Ok(());
    }

    // The work gets copies, because a thread that is given up outlives this call.
    let (verdict, output) = (verdict.clone(), output.clone());
    let files = watched(resources, move || Ok(outputs(&verdict, &output)))??;
    Ok(files.iter().try_for_each(|(path, bytes)| write(path, bytes))?)
}

/// Returns the files that are asked for, with their contents. A verdict without a violation may
/// have no run to write, and a run may be too long to have a trace.
pub(crate) fn outputs(
    verdict: &Verdict,
    output: &OutputArgs,
) -> Result<Vec<(PathBuf, Vec<u8>)>, Failure> {
    let mut files = Vec::new();
    if let Some(path) = &verdict.asked.question.files.plot
        && let Some(svg) = plot(verdict)
    {
        files.push((path.clone(), svg.into_bytes()));
    }

    let Some(run) = &verdict.run else { return Ok(files) };
    if let Some(trace) = &run.trace {
        files.extend(pictures(trace, is_of_library(verdict), output));
    }
    if let Some(path) = output.trace.as_deref() {
        if has_ending(path, ".toml") {
            let mut question = run.question()?;
            question.labels.names.clone_from(&run.experiment.names.processes);
            files.push((path.into(), question.to_toml().into_bytes()));
        } else if holds_lines(path) && run.trace.is_some() {
            files.push((path.into(), run.protocol_lines()?.into_bytes()));
        } else if let Some(trace) = &run.trace {
            files.push((path.into(), encoded(path, trace)?));
        }
    }
    Ok(files)
}

/// Returns the picture and the page of a run, as far as they are asked for.
pub(crate) fn pictures(
    trace: &Trace,
    is_of_library: bool,
    output: &OutputArgs,
) -> Vec<(PathBuf, Vec<u8>)> {
    let draw = if is_of_library { quorate_diagram::listing_svg } else { quorate_diagram::svg };
    let mut files = Vec::new();
    files.extend(output.svg.clone().map(|path| (path, draw(trace).into())));
    files.extend(output.html.clone().map(|path| (path, quorate_diagram::html(trace).into())));
    files
}

/// Encodes a trace in the format that the file's suffix selects.
pub(crate) fn encoded(path: &Path, trace: &Trace) -> Result<Vec<u8>, Failure> {
    let converted = if has_ending(path, ".itf.json") {
        if itf_bytes(trace) > ITF_BYTES_MAX {
            return Err(Failure::usage(format!(
                "{} would be too large, since ITF repeats all states at each event: end its name \
                 in .jsonl, or take a shorter run",
                path.file_name().unwrap_or_default().display()
            )));
        }
        quorate_diagram::itf(trace)
    } else if has_ending(path, ".shiviz") {
        quorate_diagram::shiviz(trace)
    } else if has_ending(path, ".mmd") {
        quorate_diagram::mermaid(trace)
    } else {
        quorate_diagram::json_lines(trace)
    };
    Ok(converted.into_bytes())
}

/// The maximum size of the states in a file in ITF, which is put together in memory.
const ITF_BYTES_MAX: usize = 100 << 20;

/// Returns about how many bytes the states of a trace take in ITF.
fn itf_bytes(trace: &Trace) -> usize {
    let (mut by_process, mut now) = (BTreeMap::new(), 0);
    let sizes = trace.events.iter().map(|event| {
        if let EventKind::State { fields, .. } = &event.kind {
            let bytes: usize = fields.iter().map(|(name, text)| name.len() + text.len()).sum();
            now = now + bytes - by_process.insert(event.process, bytes).unwrap_or(0);
        }
        now
    });
    sizes.sum()
}

/// The maximum size of a trace file that is read, in bytes.
const TRACE_BYTES_MAX: u64 = 1 << 30;

/// Reads the trace of a whole run from a JSON Lines file. Its events must be numbered consecutively
/// from 0.
///
/// # Errors
/// If it cannot be read, or is damaged.
pub fn read_trace(path: &Path) -> Result<Trace, Failure> {
    read_events(path, |index, next_index| index == next_index)
}

/// Reads the trace that one node wrote. Its event indices increase but may have gaps.
///
/// # Errors
/// If it cannot be read, or is damaged.
pub fn read_node_trace(path: &Path) -> Result<Trace, Failure> {
    read_events(path, |index, next_index| index >= next_index)
}

/// Reads a trace from a JSON Lines file. `is_valid_index` checks each event's index against the
/// successor of the previous one.
fn read_events(path: &Path, is_valid_index: impl Fn(u32, u32) -> bool) -> Result<Trace, Failure> {
    let name = path.display();
    if holds_lines(path) {
        return Err(Failure::file(format!(
            "{name} is for the function `play` of an adapter's kit: to replay a run here, save it \
             with a name that ends in .jsonl"
        )));
    }

    let whole = read_text(path, TRACE_BYTES_MAX).map_err(quorate::Error::from)?;
    let lines =
        Vec::from_iter(whole.lines().enumerate().filter(|(_, line)| !line.trim().is_empty()));
    let bad = |at: usize, what: String| Failure::file(format!("{name}:{}: {what}", at + 1));
    let Some(((first, text), rest)) = lines.split_first() else {
        return Err(Failure::file(format!("{name} is empty: it is not a trace")));
    };
    let no_header = |error| bad(*first, format!("this is not the header of a trace: {error}"));
    Format::of(text).map_err(no_header)?.check(path, SCHEMA, VERSION)?;
    let header: Header = serde_json::from_str(text).map_err(no_header)?;

    let (last, text) = rest.last().unwrap_or(&lines[0]);
    let Ok(footer) = serde_json::from_str::<Footer>(text) else {
        let what = "the trace is truncated: its last line is not the verdict";
        return Err(bad(*last, what.into()));
    };
    let mut events: Vec<Event> = Vec::new();
    for (at, line) in &rest[..rest.len().saturating_sub(1)] {
        let event: Event = serde_json::from_str(line)
            .map_err(|error| bad(*at, format!("this is not an event: {error}")))?;
        let next_index = events.last().map_or(0, |last| last.i.saturating_add(1));
        if !is_valid_index(event.i, next_index) {
            let what = format!("event {} stands where event {next_index} should", event.i);
            return Err(bad(*at, what));
        }
        events.push(event);
    }
    Ok(Trace { header, events, footer })
}
