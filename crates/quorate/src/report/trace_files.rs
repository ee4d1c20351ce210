//! Reads and writes trace files, and writes diagrams of runs.

use std::io::{BufRead, BufReader, Read};
use std::path::{Path, PathBuf};

pub(crate) use quorate_cli::file_io::{check_output, check_outputs, write};
use quorate_trace::{Event, Footer, Header, SCHEMA, Trace, VERSION};

use crate::input::scenario_file::to_toml;
use crate::report::VerificationReport;
use crate::report::process_names::ProcessNames;
use quorate_cli::command_error::CommandError;
use quorate_cli::output::OutputArgs;

/// Writes the requested SVG, HTML and trace files and returns their paths. A search without a
/// violation may have no run to write.
pub(crate) fn write_outputs<'a>(
    report: &VerificationReport,
    output: &'a OutputArgs,
    names: &ProcessNames,
) -> Result<Vec<&'a Path>, CommandError> {
    let wanted = [&output.svg, &output.html, &output.trace].into_iter().flatten();
    let wanted: Vec<&Path> = wanted.map(PathBuf::as_path).collect();
    if wanted.is_empty() {
        return Ok(wanted);
    }
    let Some(trace) = &report.trace else {
        if report.command != "run" && report.decisive_violation().is_none() {
            return Ok(Vec::new());
        }
        return Err(CommandError::usage(
            "the run is too long for a picture or a trace: take fewer processes or rounds",
        ));
    };
    if let Some(path) = &output.svg {
        write(path, names.in_svg(&quorate_diagram::svg(trace)).as_bytes())?;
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

/// Returns true if `path` ends in `.toml`, so that the run is written as an editable scenario file
/// instead of a trace.
pub(crate) fn is_scenario(path: &Path) -> bool {
    path.extension().is_some_and(|end| end == "toml")
}

/// Serialises the report's run as an editable scenario file.
fn scenario(report: &VerificationReport) -> Result<String, CommandError> {
    let run = report.this_run.as_ref().unwrap_or(&report.reproduce);
    match &report.scenario {
        Some(question) => Ok(to_toml(question)),
        None if !report.is_timed => Err(CommandError::usage(format!(
            "a run in rounds is written as a command, not as a scenario: {run}"
        ))),
        None => Err(CommandError::usage(
            "a scenario cannot express this run: save it as a trace, --trace run.json",
        )),
    }
}

/// The suffixes of export formats that cannot be replayed as traces.
const EXPORT_SUFFIXES: [&str; 4] = [".itf.json", ".shiviz", ".mmd", ".toml"];

/// Returns true unless the file name selects an export format, which lacks the data needed for a
/// replay.
pub(crate) fn can_be_replayed(path: &Path) -> bool {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    !EXPORT_SUFFIXES.iter().any(|ending| name.ends_with(ending))
}

/// Encodes a trace in the format that the file's suffix selects.
fn encoded(path: &Path, trace: &Trace) -> Result<Vec<u8>, CommandError> {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    let converted = match &*name {
        name if name.ends_with(".itf.json") => quorate_diagram::itf(trace),
        name if name.ends_with(".shiviz") => quorate_diagram::shiviz(trace),
        name if name.ends_with(".mmd") => quorate_diagram::mermaid(trace),
        _ => return to_json_lines(trace),
    };
    Ok(converted.into_bytes())
}

/// Encodes a trace as JSON Lines: the header, the events and the footer.
pub(crate) fn to_json_lines(trace: &Trace) -> Result<Vec<u8>, CommandError> {
    let mut out = Vec::new();
    let failed = |error| CommandError::internal(format!("the trace cannot be written: {error}"));
    serde_json::to_writer(&mut out, &trace.header).map_err(failed)?;
    for event in &trace.events {
        out.push(b'\n');
        serde_json::to_writer(&mut out, event).map_err(failed)?;
    }
    out.push(b'\n');
    serde_json::to_writer(&mut out, &trace.footer).map_err(failed)?;
    out.push(b'\n');
    Ok(out)
}

/// The maximum size of a trace file that is read, in bytes.
const TRACE_BYTES_MAX: u64 = 1 << 30;

/// Reads the trace of a whole run from a JSON Lines file. Its events must be numbered consecutively
/// from 0.
pub(crate) fn read_trace(path: &Path) -> Result<Trace, CommandError> {
    read_events(path, |index, next_index| index == next_index)
}

/// Reads the trace that one node wrote. Its event indices increase but may have gaps.
#[cfg(feature = "sockets")]
pub(crate) fn read_node_trace(path: &Path) -> Result<Trace, CommandError> {
    read_events(path, |index, next_index| index >= next_index)
}

/// Returns the non-empty lines of a file with their zero-based line numbers.
fn read_lines(path: &Path) -> Result<Vec<(usize, Vec<u8>)>, CommandError> {
    let name = path.display();
    let failed = |error| CommandError::file(format!("{name} cannot be read: {error}"));
    let file = std::fs::File::open(path).map_err(failed)?;
    if file.metadata().is_ok_and(|data| data.len() > TRACE_BYTES_MAX) {
        return Err(CommandError::file(format!("{name} is too large to be a trace")));
    }
    let mut all = Vec::new();
    for (number, line) in BufReader::new(file.take(TRACE_BYTES_MAX)).split(b'\n').enumerate() {
        let line = line.map_err(failed)?;
        if !line.trim_ascii().is_empty() {
            all.push((number, line));
        }
    }
    Ok(all)
}

/// Reads a trace from a JSON Lines file. `is_valid_index` checks each event's index against the
/// successor of the previous one.
fn read_events(
    path: &Path,
    is_valid_index: impl Fn(u32, u32) -> bool,
) -> Result<Trace, CommandError> {
    let name = path.display();
    let lines = read_lines(path)?;
    let bad = |at: usize, what: String| CommandError::file(format!("{name}:{}: {what}", at + 1));
    let Some(((first, text), rest)) = lines.split_first() else {
        return Err(CommandError::file(format!("{name} is empty: it is not a trace")));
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
    let Ok(footer) = serde_json::from_slice::<Footer>(text) else {
        let what = "the trace is truncated: its last line is not the verdict";
        return Err(bad(*last, what.into()));
    };
    let mut events: Vec<Event> = Vec::new();
    for (at, line) in &rest[..rest.len().saturating_sub(1)] {
        let event: Event = serde_json::from_slice(line)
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
