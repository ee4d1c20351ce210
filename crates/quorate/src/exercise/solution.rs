//! Computes the solution of an exercise with the model checker.

use std::fmt::Write;

use quorate_catalogue::Catalogue;
use quorate_trace::{EventKind, Trace};
use serde_json::{Value as Json, json};

use super::base_run::base_run;
use super::grading::grade;
use super::possible_traitors::suspects;
use super::run_diff::{TraceWithArguments, execute, parse_processes, split};
use super::toml_format::{ExerciseGoal, ExerciseTask, IMPOSSIBLE};
use super::worksheet::{diagram, fenced};
use crate::commands;
use crate::input::args::{CheckArgs, read_options};
use crate::input::scenario_file::to_toml;
use crate::report::{Verdict, VerificationReport};
use crate::run::to_scenario::to_scenario;
use quorate_cli::command_error::CommandError;
use quorate_cli::output::OutputArgs;
use quorate_cli::text::{quoted, wrapped};

/// A run shown in the solution of an exercise, with the arguments or scenario file that reproduce
/// it.
pub(super) struct ExerciseSolutionRun {
    pub(super) trace: Trace,
    pub(super) arguments: Vec<String>,
    /// The run as a scenario file, if command-line arguments cannot express it.
    scenario: Option<String>,
}

/// The solution of an exercise.
pub(super) struct ExerciseSolution {
    /// True if the task has no solution: by an exhaustive search, or by its author's word.
    pub(super) is_impossible: bool,
    /// A summary of the exercise's solution, such as the model checker's verdict, shown above its
    /// runs.
    pub(super) headline: String,
    pub(super) runs: Vec<ExerciseSolutionRun>,
    /// The `quorate` command line that finds the exercise's solution. It is empty if the task is to
    /// name the possible traitors.
    command: String,
}

/// Computes the solution of an exercise: a run that meets its goal, the result of an exhaustive
/// search that finds none, or the possible traitors.
pub(super) fn solve(
    catalogue: &Catalogue,
    task: &ExerciseTask,
) -> Result<ExerciseSolution, CommandError> {
    let more = match task.goal()? {
        ExerciseGoal::Traitor(observers) => return solve_traitor(catalogue, task, observers),
        ExerciseGoal::Violate(name) => ["--require".to_owned(), name.to_owned()],
        ExerciseGoal::Undecided(steps) => ["--undecided".to_owned(), steps.to_string()],
    };
    if let Some(run) = &task.solution {
        return scripted_solution(catalogue, task, run);
    }
    let faults = faults_to_search(task, &base_run(catalogue, task)?.trace);
    let model = faults.into_iter().flat_map(|faults| ["--faults".to_owned(), faults.to_owned()]);
    let mut arguments = split(&task.run)?;
    let has_model = arguments.iter().any(|argument| argument.starts_with("--faults"));
    arguments.extend(more.into_iter().chain(model.filter(|_| !has_model)));
    let line = ["check"].into_iter().chain(arguments.iter().map(String::as_str));
    let args =
        read_options::<CheckArgs>(line).map_err(|error| CommandError::file(error.to_string()))?;
    let report = commands::check(catalogue, &args)?.report;
    let quoted: Vec<String> = arguments.iter().map(|argument| quoted(argument)).collect();
    let mut command = format!("quorate check {}", quoted.join(" "));
    let brief = OutputArgs { quiet: true, ..OutputArgs::default() };
    let mut headline = match task.undecided {
        Some(_) => report.notes.join("\n"),
        None => report.text(&brief, false).trim_end().to_owned(),
    };
    let is_proved = report.verdict == Verdict::Proved;
    let is_impossible = is_proved && faults.is_some() && !has_model;
    if is_proved && !is_impossible {
        headline += "\nThat search may lack faults that the task allows, so it does not settle it.";
    }
    let runs: Vec<ExerciseSolutionRun> =
        run_of_report(catalogue, &report).transpose()?.into_iter().filter(|_| !is_proved).collect();
    // A solution is given as the run that `--answer` accepts, where arguments can express it.
    if let Some(line) = report.this_run.filter(|_| runs.iter().any(|it| !it.arguments.is_empty())) {
        command = line;
    }
    Ok(ExerciseSolution { is_impossible, headline, runs, command })
}

/// Returns the kind of faults whose exhaustive search covers all that a student may add to the run.
/// There is one only for faults of processes, in rounds.
fn faults_to_search(task: &ExerciseTask, base: &Trace) -> Option<&'static str> {
    const KINDS: [(&str, &str); 5] = [
        ("crash", "crash"),
        ("omit", "omission"),
        ("omit-receive", "general-omission"),
        ("lie", "byzantine"),
        ("traitor", "byzantine"),
    ];
    let position = |option: &String| KINDS.iter().position(|(name, _)| name == option);
    let all: Vec<usize> = task.options.iter().map(position).collect::<Option<_>>()?;
    all.into_iter().max().filter(|_| base.header.time.is_none()).map(|at| KINDS[at].1)
}

/// Returns the solution given in the exercise file.
fn scripted_solution(
    catalogue: &Catalogue,
    task: &ExerciseTask,
    run: &str,
) -> Result<ExerciseSolution, CommandError> {
    if run == IMPOSSIBLE {
        let (headline, command) = ("The author of the exercise says so.".into(), String::new());
        return Ok(ExerciseSolution { is_impossible: true, headline, runs: Vec::new(), command });
    }
    let executed = execute(catalogue, &split(run)?)?;
    let headline = grade(task.goal()?, &executed.trace).text;
    let runs = vec![ExerciseSolutionRun::of(executed)];
    Ok(ExerciseSolution {
        is_impossible: false,
        headline,
        runs,
        command: format!("quorate run {run}"),
    })
}

impl ExerciseSolutionRun {
    /// Converts an executed run into one that an exercise's solution shows, with the arguments that
    /// reproduce it.
    fn of(run: TraceWithArguments) -> Self {
        let arguments = ["run".into()].into_iter().chain(run.arguments).collect();
        Self { trace: run.trace, arguments, scenario: None }
    }
}

/// Extracts the run of a model-checking report, if it has one, for showing as an exercise's
/// solution.
fn run_of_report(
    catalogue: &Catalogue,
    report: &VerificationReport,
) -> Option<Result<ExerciseSolutionRun, CommandError>> {
    let trace = report.trace.clone()?;
    let line = report.this_run.as_ref().filter(|_| !report.is_timed).cloned().unwrap_or_default();
    let mut scenario = report.is_timed.then(|| to_scenario(catalogue, report)).flatten();
    if !trace.events.iter().any(|event| matches!(event.kind, EventKind::Lost { .. })) {
        // Messages still in flight when the run ends are not lost.
        let outcomes = scenario.iter_mut().flat_map(|arguments| &mut arguments.message);
        outcomes.for_each(|outcome| *outcome = outcome.replace("=lost", "=never"));
    }
    let text = scenario.as_ref().map(to_toml);
    Some(split(&line).map(|arguments| {
        let arguments = arguments.into_iter().skip(1).collect();
        ExerciseSolutionRun { trace, arguments, scenario: text }
    }))
}

fn solve_traitor(
    catalogue: &Catalogue,
    task: &ExerciseTask,
    observers: &[String],
) -> Result<ExerciseSolution, CommandError> {
    let found = suspects(catalogue, &task.run, &parse_processes(observers)?)?;
    let names: Vec<String> = found.iter().map(|(who, _)| format!("p{who}")).collect();
    let (by, all) = (observers.join(" and "), names.join(" and "));
    let see = if observers.len() == 1 { "sees" } else { "see" };
    let headline = match &*names {
        [one] => format!("Only {one} can have lied: {by} {see} this in no other run."),
        _ => format!("Each of {all} can have lied: {by} {see} the same in all these runs."),
    };
    let runs = found.into_iter().map(|(_, run)| ExerciseSolutionRun::of(run)).collect();
    Ok(ExerciseSolution { is_impossible: false, headline, runs, command: String::new() })
}

impl ExerciseSolution {
    pub(super) fn markdown(&self, lesson: &str) -> String {
        let mut out = format!("\n## Solution\n\n{}\n", fenced(&self.headline));
        for run in &self.runs {
            let _ = write!(out, "\n{}", diagram(&run.trace));
        }
        if !self.command.is_empty() {
            let _ = write!(out, "\n`{}` shows it.\n", self.command);
        }
        let _ = write!(out, "\n{}\n", wrapped(lesson, ""));
        out
    }

    pub(super) fn json(&self) -> Result<Json, CommandError> {
        let run = |run: &ExerciseSolutionRun| {
            // A run that neither arguments nor a scenario can express is sent as a rendered HTML
            // page.
            let is_reproducible = run.scenario.is_some() || !run.arguments.is_empty();
            let page = (!is_reproducible).then(|| quorate_diagram::html(&run.trace));
            json!({"run": run.arguments, "scenario": run.scenario, "page": page})
        };
        let runs: Vec<Json> = self.runs.iter().map(run).collect();
        // The author's word comes without a command that checks it.
        let is_proved = self.is_impossible && !self.command.is_empty();
        Ok(json!({
            "proof": is_proved, "text": self.headline, "runs": runs,
            "command": self.command,
        }))
    }
}
