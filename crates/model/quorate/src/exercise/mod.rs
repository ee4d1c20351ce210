//! The `exercise` command: poses a task to solve by hand, checks the student's answer, and shows
//! the verdict of an exhaustive search if the task is impossible.

mod check_answer;
mod grading;
mod possible_traitors;
mod run_diff;
mod solution;
mod toml_format;
mod worksheet;

use std::path::{Path, PathBuf};

use clap::Args;
use quorate_catalogue::Catalogue;
use quorate_trace::{Header, Trace};
use serde_json::{Value as Json, json};

use self::grading::ExerciseGrade;
use self::toml_format::StudentExercise;
use crate::report::trace_files;
use quorate_cli::command_error::{CommandError, exit};
use quorate_cli::output::OutputFormat;
use quorate_cli::output::print;

/// The maximum size, in bytes, of an SVG diagram in an exported exercise page. A larger one is
/// replaced by a pointer to `quorate lab`.
const PICTURE_MAX: usize = 70_000;

/// The heading of the index page that `exercise --write` generates.
const INDEX: &str = "# Stories and exercises\n\nWritten by `quorate exercise --write FOLDER`. \
    `quorate lab` has the same stories to step through.\n\n";

/// The options of the `exercise` command, which poses tasks to students and checks their answers.
#[derive(Args, Debug)]
pub(crate) struct ExerciseArgs {
    /// A built-in exercise, or a file [default: list all]
    #[arg(value_name = "NAME|FILE")]
    subject: Option<String>,
    /// Check an answer: the arguments of a run, the names of processes, or `impossible`
    #[arg(long, value_name = "ANSWER", allow_hyphen_values = true)]
    answer: Option<String>,
    /// Print the solution too
    #[arg(long, conflicts_with = "answer")]
    solution: bool,
    /// Write the exercises into this folder: each as Markdown, and its runs as SVG
    #[arg(long, value_name = "FOLDER", conflicts_with_all = ["answer", "solution"])]
    write: Option<PathBuf>,
    /// Output format
    #[arg(long, value_enum, default_value_t = OutputFormat::Text)]
    format: OutputFormat,
}

/// Lists exercises, prints one, or checks an answer: the exit code is 1 if it is wrong.
pub(crate) fn exercise(catalogue: &Catalogue, args: &ExerciseArgs) -> Result<u8, CommandError> {
    if let Some(folder) = &args.write {
        print(&write(catalogue, args.subject.as_deref(), folder)?)?;
        return Ok(exit::AS_EXPECTED);
    }
    let Some(subject) = &args.subject else {
        print(&list(args.format)?)?;
        return Ok(exit::AS_EXPECTED);
    };
    let exercise = toml_format::read(subject)?;
    if let Some(answer) = &args.answer {
        let ExerciseGrade { solved, text } =
            check_answer::check(catalogue, &exercise.task, answer)?;
        print(&match args.format {
            OutputFormat::Text => {
                format!("{}: {text}\n", if solved { "solved" } else { "not solved" })
            }
            OutputFormat::Json => format!("{}\n", json!({"solved": solved, "text": text})),
        })?;
        return Ok(if solved { exit::AS_EXPECTED } else { exit::NOT_AS_EXPECTED });
    }
    print(&match (args.format, args.solution) {
        (OutputFormat::Text, solved) => sheet(catalogue, subject, solved)?,
        (OutputFormat::Json, false) => {
            format!("{}\n", worksheet::json(catalogue, subject, &exercise)?)
        }
        (OutputFormat::Json, true) => {
            format!("{}\n", solution::solve(catalogue, &exercise.task)?.json()?)
        }
    })?;
    Ok(exit::AS_EXPECTED)
}

/// Returns the TOML source of an exercise, after validating it.
#[cfg(feature = "lab")]
pub(crate) fn text(subject: &str) -> Result<String, CommandError> {
    toml_format::read(subject)?;
    toml_format::text(subject)
}

/// Renders an exercise as Markdown, with its solution if `solved`.
pub(crate) fn sheet(
    catalogue: &Catalogue,
    subject: &str,
    solved: bool,
) -> Result<String, CommandError> {
    let exercise = toml_format::read(subject)?;
    let draw = &mut |trace: &Trace| Ok(worksheet::diagram(trace));
    let mut text = worksheet::markdown(catalogue, subject, &exercise, draw)?;
    if solved {
        let solution = solution::solve(catalogue, &exercise.task)?;
        text.push_str(&solution.markdown(&exercise.task.lesson));
    }
    Ok(text)
}

/// Writes one exercise, or all, as Markdown and SVG files. Returns a summary line.
fn write(
    catalogue: &Catalogue,
    subject: Option<&str>,
    folder: &Path,
) -> Result<String, CommandError> {
    let path = folder.display();
    std::fs::create_dir_all(folder)
        .map_err(|error| CommandError::file(format!("{path} cannot be created: {error}")))?;
    let all = match subject {
        Some(subject) => vec![(subject, toml_format::read(subject)?)],
        None => toml_format::all()?,
    };
    let (mut index, mut count) = (String::from(INDEX), 0);
    for (subject, exercise) in &all {
        let name = Path::new(subject).file_stem().unwrap_or_default().to_string_lossy();
        let mut pictures = 0;
        let draw = &mut |trace: &Trace| {
            let picture = quorate_diagram::svg(trace);
            if picture.len() > PICTURE_MAX {
                return Ok(format!("This run is long: see it with `quorate lab {subject}`.\n"));
            }
            pictures += 1;
            let file = format!("{name}-{pictures}.svg");
            trace_files::write(&folder.join(&file), picture.as_bytes())?;
            let Header { protocol, n, .. } = &trace.header;
            Ok(format!("![A run of {protocol} with {n} processes]({file})\n"))
        };
        let text = worksheet::markdown(catalogue, subject, exercise, draw)?;
        trace_files::write(&folder.join(format!("{name}.md")), text.as_bytes())?;
        index += &format!("- [{}]({name}.md)\n", exercise.title);
        count += 1 + pictures;
    }
    if subject.is_none() {
        trace_files::write(&folder.join("README.md"), index.as_bytes())?;
        count += 1;
    }
    Ok(format!("wrote {count} files to {path}\n"))
}

fn list(format: OutputFormat) -> Result<String, CommandError> {
    let all = toml_format::all()?;
    let entry = |(name, StudentExercise { title, story, .. }): &(&str, StudentExercise)| {
        let scenes = story.len();
        json!({"name": name, "title": title, "scenes": scenes})
    };
    let width = all.iter().map(|(name, _)| name.len()).max().unwrap_or(0);
    Ok(match format {
        OutputFormat::Json => {
            let entries: Vec<Json> = all.iter().map(entry).collect();
            let all = json!({"schema": "quorate/exercises", "version": 1, "exercises": entries});
            format!("{all}\n")
        }
        OutputFormat::Text => {
            let line =
                |(name, one): &(&str, StudentExercise)| format!("{name:<width$}  {}\n", one.title);
            let lines: String = all.iter().map(line).collect();
            format!(
                "{lines}\n`quorate exercise NAME` prints one, and `quorate lab NAME` opens it.\n"
            )
        }
    })
}

#[cfg(test)]
mod tests {
    use quorate_catalogue::Catalogue;

    use super::check_answer::check;
    use super::grading::grade;
    use super::run_diff::{execute, split};
    use super::solution::solve;
    use super::toml_format::{ExerciseGoal, all};

    #[test]
    fn every_exercise_has_a_valid_solution() {
        let catalogue = Catalogue::known();
        for (name, exercise) in all().expect("the exercises can be read") {
            let task = &exercise.task;
            let goal = task.goal().expect("there is one goal");
            let solution = solve(catalogue, task).expect(name);
            if let ExerciseGoal::Traitor(_) = goal {
                assert!(!solution.runs.is_empty(), "{name} has no traitor");
                continue;
            }
            let given = execute(catalogue, &split(&task.run).expect(name)).expect(name);
            assert!(!grade(goal, &given.trace).solved, "{name} is solved before it begins");
            for run in &solution.runs {
                let outcome = grade(goal, &run.trace);
                assert!(outcome.solved, "{name}: {}", outcome.text);
            }
            assert_ne!(solution.is_proof, !solution.runs.is_empty(), "{name}");
            let impossible = check(catalogue, task, "impossible").expect(name);
            assert_eq!(impossible.solved, solution.is_proof, "{name}: {}", impossible.text);
        }
    }

    #[test]
    fn answer_may_add_only_permitted_options() {
        let catalogue = Catalogue::known();
        let exercise = super::toml_format::read("three-generals").expect("it is built in");
        let submit = |answer: &str| check(catalogue, &exercise.task, answer).expect(answer);
        let given = "quorate run om -n 3 -f 1 --inputs attack";
        assert!(submit(&format!("{given} --lie p2@2:p1=retreat")).solved);
        for (more, why) in [
            ("", "ic2 holds"),
            ("--lie p2@2:p1=retreat --lie p2@1:p1=", "2 changes"),
            ("--crash p0@2", "may not be used here"),
            ("--commander p1 --lie p2@2:p0=retreat", "only --lie may be added"),
        ] {
            let outcome = submit(&format!("{given} {more}"));
            assert!(!outcome.solved && outcome.text.contains(why), "{more}: {}", outcome.text);
        }
    }
}
