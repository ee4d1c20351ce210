//! Executes a student's run and determines which options it adds to the exercise's base run.

use std::mem;

use quorate_catalogue::Catalogue;
use quorate_trace::Trace;

use crate::commands;
use crate::input::args::{RunArgs, read_options};
use crate::input::question::Question;
use quorate_cli::command_error::CommandError;

/// The trace of a run, and the arguments that reproduce it.
pub(super) struct TraceWithArguments {
    pub(super) trace: Trace,
    pub(super) arguments: Vec<String>,
    args: Question,
}

/// Splits a line as a shell does.
pub(super) fn split(line: &str) -> Result<Vec<String>, CommandError> {
    let open = || CommandError::usage(format!("a quotation mark is not closed: {line}"));
    shlex::split(line).ok_or_else(open)
}

fn read(arguments: &[String]) -> Result<RunArgs, CommandError> {
    let line = ["run"].into_iter().chain(arguments.iter().map(String::as_str));
    read_options(line).map_err(|error| CommandError::usage(error.to_string()))
}

/// Returns true unless the arguments ask for another group or length than `base` has.
pub(super) fn is_same_size(
    base: &TraceWithArguments,
    arguments: &[String],
) -> Result<bool, CommandError> {
    let (asked, header) = (read(arguments)?.question, &base.trace.header);
    Ok(asked.n.is_none_or(|n| n == i64::from(header.n))
        && asked.f.is_none_or(|f| f == i64::from(header.f))
        && asked.rounds.is_none_or(|rounds| rounds == header.rounds)
        && (asked.until.is_none() || base.args.until.is_some()))
}

/// Executes the run given by the arguments that follow `quorate run`.
pub(super) fn execute(
    catalogue: &Catalogue,
    arguments: &[String],
) -> Result<TraceWithArguments, CommandError> {
    let report = commands::run(catalogue, &read(arguments)?)?.report;
    let all = split(&report.reproduce)?;
    let arguments: Vec<String> = all.into_iter().skip(2).collect();
    let long = || CommandError::usage("the run is too long for an exercise");
    let trace = report.trace.ok_or_else(long)?;
    // The checked requirements are not part of a run, and the fault model follows from the scripted
    // faults.
    let args = Question { require: None, faults: None, ..read(&arguments)?.question };
    Ok(TraceWithArguments { trace, args, arguments })
}

/// Returns the (name, value) of each option that `changed` adds to `base`, such as `lie` and
/// `p0@1:p1=retreat`. Returns `None` if the runs differ in any other way.
pub(super) fn added_options(
    base: &TraceWithArguments,
    changed: &TraceWithArguments,
) -> Option<Vec<(&'static str, String)>> {
    let (mut before, mut after) = (base.args.clone(), changed.args.clone());
    let mut added = Vec::new();
    for ((name, old), (_, new)) in
        take_fault_options(&mut before).into_iter().zip(take_fault_options(&mut after))
    {
        if old.iter().any(|one| !new.contains(one)) {
            return None;
        }
        added.extend(new.into_iter().filter(|one| !old.contains(one)).map(|one| (name, one)));
    }
    (before == after).then_some(added)
}

/// Removes and returns the options that script faults and choices in a run.
fn take_fault_options(args: &mut Question) -> Vec<(&'static str, Vec<String>)> {
    [
        ("lie", &mut args.lie),
        ("crash", &mut args.crash),
        ("omit", &mut args.omit),
        ("omit-receive", &mut args.omit_receive),
        ("flip", &mut args.flip),
        ("traitor", &mut args.traitor),
        ("restart", &mut args.restart),
        ("partition", &mut args.partition),
        ("pause", &mut args.pause),
        ("message", &mut args.message),
        ("timeout", &mut args.timeout),
        ("choices", &mut args.choices),
    ]
    .into_iter()
    .map(|(name, all)| (name, mem::take(all)))
    .collect()
}

/// Parses process names such as `p1` into their numbers.
pub(super) fn parse_processes(names: &[String]) -> Result<Vec<u16>, CommandError> {
    let read = |name: &String| {
        let number = name.trim().strip_prefix('p').and_then(|number| number.parse::<u16>().ok());
        number.ok_or_else(|| CommandError::file(format!("{name:?} is not a process: write p1")))
    };
    names.iter().map(read).collect()
}
