//! `run --next`: what can come next at a time of a run, and how it is made to come first.

use std::fmt::Write;

use serde_json::{Value as Json, json};

use crate::engine::network;
use crate::engine::place::Coming;
use crate::input::experiment::Experiment;
use crate::input::reading::read_ticks;
use quorate_cli::failure::Failure;
use quorate_cli::output::Format;
use quorate_cli::text::{TICKS_PER_MS, ms_text, quoted};

/// The list, in the order in which everything comes if nobody changes the run.
pub(crate) fn next(experiment: &Experiment, at: &str, format: Format) -> Result<String, Failure> {
    let at = read_ticks(at)?;
    if experiment.timed.is_none() {
        return Err(Failure::usage(
            "in synchronous rounds all messages of a round arrive together: leave out --next, or \
             choose a network with --timing",
        ));
    }
    let all = network::pending(experiment, at)?;
    Ok(match format {
        Format::Text => text(&all, at),
        Format::Json => format!("{}\n", json(&all, at)),
    })
}

fn text(all: &[Coming], at: u64) -> String {
    if all.is_empty() {
        return format!("Nothing can come after {}.\n", ms_text(at));
    }
    let mut out =
        format!("What can come next after {}, and what lets it come first:\n", ms_text(at));
    let width = all.iter().map(|one| one.text.chars().count()).max().unwrap_or(0);
    for Coming { text, option, value, .. } in all {
        let _ = writeln!(out, "  {text:<width$}  {option} {}", quoted(value));
    }
    out
}

fn json(all: &[Coming], at: u64) -> Json {
    let ms = |ticks: u64| ticks as f64 / TICKS_PER_MS as f64;
    let one = |Coming { due, text, option, value }: &Coming| {
        let due = ms(*due);
        json!({"text": text, "option": option, "value": value, "due": due})
    };
    let next: Vec<Json> = all.iter().map(one).collect();
    json!({"schema": "quorate/next", "version": 1, "at": ms(at), "next": next})
}
