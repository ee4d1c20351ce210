//! Traces and pictures on disk.

use std::io::{BufRead, BufReader, Read};
use std::path::{Path, PathBuf};

pub(crate) use quorate_cli::files::{check_output, check_outputs, write};
use quorate_trace::{Closing, Event, Header, SCHEMA, Trace, VERSION};

use crate::input::scenario::written;
use crate::report::Report;
use quorate_cli::failure::Failure;
use quorate_cli::output::OutputArgs;

/// Writes what was asked for besides the text; says which files these are. A search that finds no
/// violation may have no run to write.
pub(crate) fn write_outputs<'a>(
    report: &Report,
    output: &'a OutputArgs,
) -> Result<Vec<&'a Path>, Failure> {
    let wanted = [&output.svg, &output.html, &output.trace].into_iter().flatten();
    let wanted: Vec<&Path> = wanted.map(PathBuf::as_path).collect();
    if wanted.is_empty() {
        return Ok(wanted);
    }
    let Some(trace) = &report.trace else {
        if report.command != "run" && report.decisive().is_none() {
            return Ok(Vec::new());
        }
        return Err(Failure::usage(
            "the run is too long for a picture or a trace: take fewer processes or rounds",
        ));
    };
    if let Some(path) = &output.svg {
        write(path, quorate_diagram::svg(trace).as_bytes())?;
    }
    if let Some(path) = &output.html {
        write(path, quorate_diagram::html(trace).as_bytes())?;
    }
    if let Some(path) = &output.trace {
        let bytes = match is_scenario(path) {
            true => scenario(report)?.into_bytes(),
            false => encoded(path, trace)?,
        };
        write(path, &bytes)?;
    }
    Ok(wanted)
}

/// True if a run is to be written to this file as a scenario.
pub(crate) fn is_scenario(path: &Path) -> bool {
    path.extension().is_some_and(|end| end == "toml")
}

/// The run of a report as a scenario to change.
fn scenario(report: &Report) -> Result<String, Failure> {
    let run = report.this_run.as_ref().unwrap_or(&report.reproduce);
    match &report.scenario {
        Some(words) => Ok(written(words)),
        None if !report.in_time => Err(Failure::usage(format!(
            "a run in rounds is written as a command, not as a scenario: {run}"
        ))),
        None => Err(Failure::usage(
            "a scenario has no words for this run: save it as a trace, --trace run.json",
        )),
    }
}

/// The endings of files that cannot be replayed as traces.
const CONVERTED: [&str; 4] = [".itf.json", ".shiviz", ".mmd", ".toml"];

/// True if a trace can be replayed from a file of this name: the formats of other programs do not
/// hold what a run is made again from.
pub(crate) fn can_be_replayed(path: &Path) -> bool {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    !CONVERTED.iter().any(|ending| name.ends_with(ending))
}

/// A trace in the format that the ending of its file asks for.
fn encoded(path: &Path, trace: &Trace) -> Result<Vec<u8>, Failure> {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    let converted = match &*name {
        name if name.ends_with(".itf.json") => quorate_diagram::itf(trace),
        name if name.ends_with(".shiviz") => quorate_diagram::shiviz(trace),
        name if name.ends_with(".mmd") => quorate_diagram::mermaid(trace),
        _ => return lines(trace),
    };
    Ok(converted.into_bytes())
}

/// A trace as one JSON object a line.
pub(crate) fn lines(trace: &Trace) -> Result<Vec<u8>, Failure> {
    let mut out = Vec::new();
    let failed = |error| Failure::internal(format!("the trace cannot be written: {error}"));
    serde_json::to_writer(&mut out, &trace.header).map_err(failed)?;
    for event in &trace.events {
        out.push(b'\n');
        serde_json::to_writer(&mut out, event).map_err(failed)?;
    }
    out.push(b'\n');
    serde_json::to_writer(&mut out, &trace.closing).map_err(failed)?;
    out.push(b'\n');
    Ok(out)
}

/// The largest trace that is read, in bytes.
const TRACE_MAX: u64 = 1 << 30;

/// Reads a trace.
pub(crate) fn read_trace(path: &Path) -> Result<Trace, Failure> {
    read_events(path, |index, place| index == place)
}

/// Reads the part of a trace that one node wrote: its indices grow.
pub(crate) fn read_part(path: &Path) -> Result<Trace, Failure> {
    read_events(path, |index, place| index >= place)
}

/// The lines of a file that are not empty, each with its number from 0.
fn read_lines(path: &Path) -> Result<Vec<(usize, Vec<u8>)>, Failure> {
    let shown = path.display();
    let failed = |error| Failure::file(format!("{shown} cannot be read: {error}"));
    let file = std::fs::File::open(path).map_err(failed)?;
    if file.metadata().is_ok_and(|data| data.len() > TRACE_MAX) {
        return Err(Failure::file(format!("{shown} is too large to be a trace")));
    }
    let mut all = Vec::new();
    for (number, line) in BufReader::new(file.take(TRACE_MAX)).split(b'\n').enumerate() {
        let line = line.map_err(failed)?;
        if !line.trim_ascii().is_empty() {
            all.push((number, line));
        }
    }
    Ok(all)
}

/// Reads a trace. `good` judges the index of each event, given the least one that is still free.
fn read_events(path: &Path, good: impl Fn(u32, u32) -> bool) -> Result<Trace, Failure> {
    let shown = path.display();
    let lines = read_lines(path)?;
    let bad = |at: usize, what: String| Failure::file(format!("{shown}:{}: {what}", at + 1));
    let Some(((first, text), rest)) = lines.split_first() else {
        return Err(Failure::file(format!("{shown} is empty: it is not a trace")));
    };
    let header: Header = serde_json::from_slice(text)
        .map_err(|error| bad(*first, format!("this is not the header of a trace: {error}")))?;
    if header.schema != SCHEMA || header.version != VERSION {
        let what = format!(
            "this is {} version {}, and {SCHEMA} version {VERSION} is what can be read",
            header.schema, header.version
        );
        return Err(bad(*first, what));
    }
    let (last, text) = rest.last().unwrap_or(&lines[0]);
    let Ok(closing) = serde_json::from_slice::<Closing>(text) else {
        let what = "the trace is truncated: its last line is not the verdict";
        return Err(bad(*last, what.into()));
    };
    let mut events: Vec<Event> = Vec::new();
    for (at, line) in &rest[..rest.len().saturating_sub(1)] {
        let event: Event = serde_json::from_slice(line)
            .map_err(|error| bad(*at, format!("this is not an event: {error}")))?;
        let place = events.last().map_or(0, |last| last.i.saturating_add(1));
        if !good(event.i, place) {
            let what = format!("event {} stands where event {place} should", event.i);
            return Err(bad(*at, what));
        }
        events.push(event);
    }
    Ok(Trace { header, events, closing })
}
