//! The solution of an exercise, as the program finds it.

use std::fmt::Write;

use quorate_catalogue::Catalogue;
use quorate_trace::{Trace, What};
use serde_json::{Value as Json, json};

use super::changes::{Made, make, split};
use super::file::{Goal, Task};
use super::judged::{judged, processes};
use super::suspects::suspects;
use crate::ask;
use crate::input::args::{CheckArgs, read_options};
use crate::input::scenario::written;
use crate::report::{Report, Verdict};
use crate::run::scenario::scenario;
use quorate_cli::failure::Failure;
use quorate_cli::output::OutputArgs;
use quorate_cli::text::{quoted, wrapped};

/// A run that is shown, and what makes it again.
pub(super) struct Shown {
    pub(super) trace: Trace,
    pub(super) words: Vec<String>,
    /// The scenario that it is, if its words cannot say it.
    scenario: Option<String>,
}

/// The solution of an exercise.
pub(super) struct Solution {
    /// True if it is that there is none.
    pub(super) is_proof: bool,
    /// What was found, in a line.
    pub(super) headline: String,
    pub(super) runs: Vec<Shown>,
    /// The command that finds it.
    command: String,
}

/// Solves an exercise.
pub(super) fn solve(catalogue: &Catalogue, task: &Task) -> Result<Solution, Failure> {
    let more = match task.goal()? {
        Goal::Traitor(seen) => return traitor(catalogue, task, seen),
        Goal::Break(name) => ["--require".to_owned(), name.to_owned()],
        Goal::Undecided(steps) => ["--undecided".to_owned(), steps.to_string()],
    };
    if let Some(run) = &task.solution {
        return told(catalogue, task, run);
    }
    let words: Vec<String> = split(&task.run)?.into_iter().chain(more).collect();
    let line = ["check"].into_iter().chain(words.iter().map(String::as_str));
    let args = read_options::<CheckArgs>(line).map_err(|error| Failure::file(error.to_string()))?;
    let report = ask::check(catalogue, &args)?.report;
    let quoted: Vec<String> = words.iter().map(|word| quoted(word)).collect();
    let command = format!("quorate check {}", quoted.join(" "));
    let brief = OutputArgs { quiet: true, ..OutputArgs::default() };
    let headline = match task.undecided {
        Some(_) => report.notes.join("\n"),
        None => report.text(&brief, false).trim_end().to_owned(),
    };
    let is_proof = report.verdict == Verdict::Proved;
    let runs = shown(catalogue, &report).transpose()?.into_iter().filter(|_| !is_proof).collect();
    Ok(Solution { is_proof, headline, runs, command })
}

/// The solution that the exercise itself has.
fn told(catalogue: &Catalogue, task: &Task, run: &str) -> Result<Solution, Failure> {
    let made = make(catalogue, &split(run)?)?;
    let headline = judged(task.goal()?, &made.trace).text;
    let runs = vec![Shown::of(made)];
    Ok(Solution { is_proof: false, headline, runs, command: format!("quorate run {run}") })
}

impl Shown {
    /// A run with its words.
    fn of(run: Made) -> Self {
        let words = ["run".into()].into_iter().chain(run.words).collect();
        Self { trace: run.trace, words, scenario: None }
    }
}

/// The run of a report.
fn shown(catalogue: &Catalogue, report: &Report) -> Option<Result<Shown, Failure>> {
    let trace = report.trace.clone()?;
    let line = report.this_run.as_ref().filter(|_| !report.in_time).cloned().unwrap_or_default();
    let mut scenario = report.in_time.then(|| scenario(catalogue, report)).flatten();
    if !trace.events.iter().any(|event| matches!(event.what, What::Lost { .. })) {
        // What is on its way when the run ends is not lost.
        let fates = scenario.iter_mut().flat_map(|words| &mut words.message);
        fates.for_each(|fate| *fate = fate.replace("=lost", "=never"));
    }
    let text = scenario.as_ref().map(written);
    Some(split(&line).map(|words| {
        let words = words.into_iter().skip(1).collect();
        Shown { trace, words, scenario: text }
    }))
}

fn traitor(catalogue: &Catalogue, task: &Task, seen: &[String]) -> Result<Solution, Failure> {
    let found = suspects(catalogue, &task.run, &processes(seen)?)?;
    let names: Vec<String> = found.iter().map(|(who, _)| format!("p{who}")).collect();
    let (by, all) = (seen.join(" and "), names.join(" and "));
    let see = if seen.len() == 1 { "sees" } else { "see" };
    let headline = match &*names {
        [one] => format!("Only {one} can have lied: {by} {see} this in no other run."),
        _ => format!("Each of {all} can have lied: {by} {see} the same in all these runs."),
    };
    let runs = found.into_iter().map(|(_, run)| Shown::of(run)).collect();
    Ok(Solution { is_proof: false, headline, runs, command: String::new() })
}

impl Solution {
    pub(super) fn markdown(&self, lesson: &str) -> String {
        let mut out = format!("\n## Solution\n\n{}\n", fenced(&self.headline));
        for run in &self.runs {
            let _ = write!(out, "\n{}", super::sheet::diagram(&run.trace));
        }
        if !self.command.is_empty() {
            let _ = write!(out, "\n`{}` shows it.\n", self.command);
        }
        let _ = write!(out, "\n{}\n", wrapped(lesson, ""));
        out
    }

    pub(super) fn json(&self) -> Result<Json, Failure> {
        let run = |run: &Shown| {
            // A run that neither words nor a scenario can say is there as its page alone.
            let is_said = run.scenario.is_some() || !run.words.is_empty();
            let page = (!is_said).then(|| quorate_diagram::html(&run.trace));
            json!({"run": run.words, "scenario": run.scenario, "page": page})
        };
        let runs: Vec<Json> = self.runs.iter().map(run).collect();
        Ok(json!({
            "proof": self.is_proof, "text": self.headline, "runs": runs, "command": self.command,
        }))
    }
}

/// Text as it is, in Markdown.
pub(super) fn fenced(text: &str) -> String {
    format!("```text\n{}\n```", text.trim_end())
}
