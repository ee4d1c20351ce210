//! The commands `exercise` and `grade`.

use clap::Args;
use quorate::Catalogue;
use quorate_course::exercise::{Exercise, all, handed_in, list_json};
use quorate_terminal::command_error::exit;
use quorate_terminal::output::OutputFormat;
use quorate_terminal::output::print;
use serde_json::json;

use super::show;
use crate::failure::Failure;

/// The options of the `exercise` command, which poses tasks to students and checks their answers.
#[derive(Args, Debug)]
pub(crate) struct ExerciseArgs {
    /// A built-in exercise, or a file [default: list all]
    #[arg(value_name = "NAME|FILE")]
    subject: Vec<String>,
    /// Check an answer: the options to add, a whole run, the names of processes, or `impossible`
    #[arg(long, value_name = "ANSWER", allow_hyphen_values = true)]
    answer: Option<String>,
    /// Print the solution too
    #[arg(long, conflicts_with = "answer")]
    solution: bool,
    /// The name of the student, which selects the variant of the task
    #[arg(long, value_name = "NAME")]
    student: Option<String>,
    /// Output format
    #[arg(long, value_enum, default_value_t = OutputFormat::Text)]
    format: OutputFormat,
}

/// The options of the `grade` command.
#[derive(Args, Debug)]
pub(crate) struct GradeArgs {
    /// The exercise: a file, or a name from `quorate exercise`
    #[arg(value_name = "ASSIGNMENT")]
    assignment: String,
    /// Text files with one link from the lab on each line, or the links themselves
    #[arg(value_name = "FILES", required = true)]
    files: Vec<String>,
    /// Output format
    #[arg(long, value_enum, default_value_t = OutputFormat::Text)]
    format: OutputFormat,
}

/// Lists exercises, prints one, or checks an answer: the exit code is 1 if it is wrong.
pub(crate) fn exercise(catalogue: &Catalogue, args: &ExerciseArgs) -> Result<u8, Failure> {
    let Some(name) = super::name(catalogue, &args.subject) else {
        let width = all().iter().map(|(name, _)| name.len()).max().unwrap_or(0);
        let mut text = String::new();
        text.extend(all().iter().map(|(name, it)| format!("{name:<width$}  {}\n", it.title)));
        text += "\n`quorate exercise NAME` prints one, and `quorate lab NAME` opens it.\n";
        return show(args.format, &text, &list_json());
    };
    let name = name.for_exercise()?;
    let exercise = Exercise::open(name, args.student.as_deref())?;
    if let Some(answer) = &args.answer {
        let grade = exercise.task.check(catalogue, answer)?;
        let word = if grade.solved { "solved" } else { "not solved" };
        show(args.format, &format!("{word}: {}\n", grade.text), &json!(grade))?;
        return Ok(if grade.solved { exit::AS_EXPECTED } else { exit::NOT_AS_EXPECTED });
    }
    print(&match (args.format, args.solution) {
        (OutputFormat::Text, solved) => exercise.sheet(catalogue, name, solved)?,
        (OutputFormat::Json, false) => format!("{}\n", json!(exercise.pose(catalogue, name)?)),
        (OutputFormat::Json, true) => format!("{}\n", exercise.task.solve(catalogue)?.json()),
    })?;
    Ok(exit::AS_EXPECTED)
}

/// Prints a table of points.
pub(crate) fn grade(catalogue: &Catalogue, args: &GradeArgs) -> Result<u8, Failure> {
    let most = Exercise::open(&args.assignment, None)?.task.points;
    let rows = handed_in::grade(catalogue, &args.assignment, &args.files)?;
    let all = json!({"schema": "quorate/points", "version": 1, "of": most, "links": rows});
    show(args.format, &handed_in::table(&rows, most), &all)
}
