//! `run --next`: lists the events pending at a time of a run, and the option that schedules each
//! first.

use std::fmt::Write;

use serde_json::{Value as Json, json};

use crate::engine::network_runner;
use crate::engine::protocol_runner::PendingEvent;
use crate::input::experiment::ExperimentConfig;
use crate::input::option_parsers::read_ticks;
use quorate_cli::command_error::CommandError;
use quorate_cli::output::OutputFormat;
use quorate_cli::text::{TICKS_PER_MS, ms_text, quoted};

/// Formats the events pending at time `at`, in the order in which they would occur.
pub(crate) fn list_pending(
    experiment: &ExperimentConfig,
    at: &str,
    format: OutputFormat,
) -> Result<String, CommandError> {
    let at = read_ticks(at)?;
    if experiment.timed.is_none() {
        return Err(CommandError::usage(
            "in synchronous rounds all messages of a round arrive together: leave out --next, or \
             choose a network with --timing",
        ));
    }
    let all = network_runner::pending(experiment, at)?;
    Ok(match format {
        OutputFormat::Text => text(&all, at),
        OutputFormat::Json => format!("{}\n", json(&all, at)),
    })
}

fn text(all: &[PendingEvent], at: u64) -> String {
    if all.is_empty() {
        return format!("No event is pending after {}.\n", ms_text(at));
    }
    let mut out =
        format!("Pending after {}, with the option that schedules each first:\n", ms_text(at));
    let width = all.iter().map(|one| one.text.chars().count()).max().unwrap_or(0);
    for PendingEvent { text, option, value, .. } in all {
        let _ = writeln!(out, "  {text:<width$}  {option} {}", quoted(value));
    }
    out
}

fn json(all: &[PendingEvent], at: u64) -> Json {
    let ms = |ticks: u64| ticks as f64 / TICKS_PER_MS as f64;
    let one = |PendingEvent { due, text, option, value }: &PendingEvent| {
        let due = ms(*due);
        json!({"text": text, "option": option, "value": value, "due": due})
    };
    let next: Vec<Json> = all.iter().map(one).collect();
    json!({"schema": "quorate/next", "version": 1, "at": ms(at), "next": next})
}
