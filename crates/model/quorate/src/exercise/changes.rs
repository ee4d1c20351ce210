//! What one run has beside another: the options that a student has added.

use std::mem;

use quorate_catalogue::Catalogue;
use quorate_trace::Trace;

use crate::ask;
use crate::input::args::{RunArgs, read_options};
use crate::input::question::Question;
use quorate_cli::failure::Failure;

/// A run, and the options with which the program makes it again.
pub(super) struct Made {
    pub(super) trace: Trace,
    pub(super) words: Vec<String>,
    args: Question,
}

/// Splits a line as a shell does.
pub(super) fn split(line: &str) -> Result<Vec<String>, Failure> {
    let open = || Failure::usage(format!("a quotation mark is not closed: {line}"));
    shlex::split(line).ok_or_else(open)
}

/// Makes a run from the words after `quorate run`.
pub(super) fn make(catalogue: &Catalogue, words: &[String]) -> Result<Made, Failure> {
    let read = |words: &[String]| {
        let line = ["run"].into_iter().chain(words.iter().map(String::as_str));
        read_options::<RunArgs>(line).map_err(|error| Failure::usage(error.to_string()))
    };
    let report = ask::run(catalogue, &read(words)?)?.report;
    let all = split(&report.reproduce)?;
    let words: Vec<String> = all.into_iter().skip(2).collect();
    let long = || Failure::usage("the run is too long for an exercise");
    let trace = report.trace.ok_or_else(long)?;
    // What is judged is no part of a run, and the kind of faults follows from them.
    let args = Question { require: None, faults: None, ..read(&words)?.question };
    Ok(Made { trace, args, words })
}

/// The options that `changed` has beside those of `base`, as words: `--lie p0@1:p1=retreat`. `None`
/// if more is different than what may be added to a run.
pub(super) fn added(base: &Made, changed: &Made) -> Option<Vec<(&'static str, String)>> {
    let (mut before, mut after) = (base.args.clone(), changed.args.clone());
    let mut added = Vec::new();
    for ((name, old), (_, new)) in taken(&mut before).into_iter().zip(taken(&mut after)) {
        if old.iter().any(|one| !new.contains(one)) {
            return None;
        }
        added.extend(new.into_iter().filter(|one| !old.contains(one)).map(|one| (name, one)));
    }
    (before == after).then_some(added)
}

/// Takes the options that change what happens in a run.
fn taken(args: &mut Question) -> Vec<(&'static str, Vec<String>)> {
    [
        ("lie", &mut args.lie),
        ("crash", &mut args.crash),
        ("omit", &mut args.omit),
        ("miss", &mut args.miss),
        ("flip", &mut args.flip),
        ("traitor", &mut args.traitor),
        ("restart", &mut args.restart),
        ("partition", &mut args.partition),
        ("pause", &mut args.pause),
        ("message", &mut args.message),
        ("timeout", &mut args.timeout),
        ("lots", &mut args.lots),
    ]
    .into_iter()
    .map(|(name, all)| (name, mem::take(all)))
    .collect()
}
