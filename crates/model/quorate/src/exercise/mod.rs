//! `exercise`: something to find by hand. The program says what is to be done, checks the answer,
//! and where there is none shows the proof.

mod answer;
mod changes;
mod file;
mod judged;
mod sheet;
mod solution;
mod suspects;

use std::path::{Path, PathBuf};

use clap::Args;
use quorate_catalogue::Catalogue;
use quorate_trace::{Header, Trace};
use serde_json::{Value as Json, json};

use self::file::Exercise;
use self::judged::Outcome;
use crate::report::files;
use quorate_cli::failure::{Failure, exit};
use quorate_cli::output::Format;
use quorate_cli::output::print;

/// The largest picture that fits a page, in bytes.
const PICTURE_MAX: usize = 70_000;

/// How the list of written exercises begins.
const INDEX: &str = "# Stories and exercises\n\nWritten by `quorate exercise --write FOLDER`. \
    `quorate lab` has the same stories to step through.\n\n";

/// The options of `exercise`.
#[derive(Args, Debug)]
pub(crate) struct ExerciseArgs {
    /// A built-in exercise, or a file [default: list all]
    #[arg(value_name = "NAME|FILE")]
    subject: Option<String>,
    /// Check an answer: the words of a run, the names of processes, or impossible
    #[arg(long, value_name = "ANSWER", allow_hyphen_values = true)]
    answer: Option<String>,
    /// Print the solution too
    #[arg(long, conflicts_with = "answer")]
    solution: bool,
    /// Write the exercises into this folder: each as Markdown, and its runs as SVG
    #[arg(long, value_name = "FOLDER", conflicts_with_all = ["answer", "solution"])]
    write: Option<PathBuf>,
    /// Form of the result
    #[arg(long, value_enum, default_value_t = Format::Text)]
    format: Format,
}

/// Lists exercises, prints one, or checks an answer: the exit code is 1 if it is wrong.
pub(crate) fn exercise(catalogue: &Catalogue, args: &ExerciseArgs) -> Result<u8, Failure> {
    if let Some(folder) = &args.write {
        print(&write(catalogue, args.subject.as_deref(), folder)?)?;
        return Ok(exit::AS_EXPECTED);
    }
    let Some(subject) = &args.subject else {
        print(&list(args.format)?)?;
        return Ok(exit::AS_EXPECTED);
    };
    let exercise = file::read(subject)?;
    if let Some(answer) = &args.answer {
        let Outcome { solved, text } = answer::check(catalogue, &exercise.task, answer)?;
        print(&match args.format {
            Format::Text => format!("{}: {text}\n", if solved { "solved" } else { "not solved" }),
            Format::Json => format!("{}\n", json!({"solved": solved, "text": text})),
        })?;
        return Ok(if solved { exit::AS_EXPECTED } else { exit::NOT_AS_EXPECTED });
    }
    print(&match (args.format, args.solution) {
        (Format::Text, solved) => sheet(catalogue, subject, solved)?,
        (Format::Json, false) => format!("{}\n", sheet::json(catalogue, subject, &exercise)?),
        (Format::Json, true) => {
            format!("{}\n", solution::solve(catalogue, &exercise.task)?.json()?)
        }
    })?;
    Ok(exit::AS_EXPECTED)
}

/// The file of an exercise.
#[cfg(feature = "lab")]
pub(crate) fn text(subject: &str) -> Result<String, Failure> {
    file::read(subject)?;
    file::text(subject)
}

/// An exercise in Markdown, with its solution if that is wanted.
pub(crate) fn sheet(catalogue: &Catalogue, subject: &str, solved: bool) -> Result<String, Failure> {
    let exercise = file::read(subject)?;
    let draw = &mut |trace: &Trace| Ok(sheet::diagram(trace));
    let mut text = sheet::markdown(catalogue, subject, &exercise, draw)?;
    if solved {
        let solution = solution::solve(catalogue, &exercise.task)?;
        text.push_str(&solution.markdown(&exercise.task.lesson));
    }
    Ok(text)
}

/// Writes one exercise or all as Markdown with pictures, and says how many files that took.
fn write(catalogue: &Catalogue, subject: Option<&str>, folder: &Path) -> Result<String, Failure> {
    let shown = folder.display();
    std::fs::create_dir_all(folder)
        .map_err(|error| Failure::file(format!("{shown} cannot be created: {error}")))?;
    let all = match subject {
        Some(subject) => vec![(subject, file::read(subject)?)],
        None => file::all()?,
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
            files::write(&folder.join(&file), picture.as_bytes())?;
            let Header { protocol, n, .. } = &trace.header;
            Ok(format!("![A run of {protocol} with {n} processes]({file})\n"))
        };
        let text = sheet::markdown(catalogue, subject, exercise, draw)?;
        files::write(&folder.join(format!("{name}.md")), text.as_bytes())?;
        index += &format!("- [{}]({name}.md)\n", exercise.title);
        count += 1 + pictures;
    }
    if subject.is_none() {
        files::write(&folder.join("README.md"), index.as_bytes())?;
        count += 1;
    }
    Ok(format!("wrote {count} files to {shown}\n"))
}

fn list(format: Format) -> Result<String, Failure> {
    let all = file::all()?;
    let entry = |(name, Exercise { title, story, .. }): &(&str, Exercise)| {
        let scenes = story.len();
        json!({"name": name, "title": title, "scenes": scenes})
    };
    let width = all.iter().map(|(name, _)| name.len()).max().unwrap_or(0);
    Ok(match format {
        Format::Json => {
            let entries: Vec<Json> = all.iter().map(entry).collect();
            let all = json!({"schema": "quorate/exercises", "version": 1, "exercises": entries});
            format!("{all}\n")
        }
        Format::Text => {
            let line = |(name, one): &(&str, Exercise)| format!("{name:<width$}  {}\n", one.title);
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

    use super::answer::check;
    use super::changes::{make, split};
    use super::file::{Goal, all};
    use super::judged::judged;
    use super::solution::solve;

    #[test]
    fn every_exercise_has_the_solution_that_it_asks_for() {
        let catalogue = Catalogue::known();
        for (name, exercise) in all().expect("the exercises can be read") {
            let task = &exercise.task;
            let goal = task.goal().expect("there is one goal");
            let solution = solve(catalogue, task).expect(name);
            if let Goal::Traitor(_) = goal {
                assert!(!solution.runs.is_empty(), "{name} has no traitor");
                continue;
            }
            let given = make(catalogue, &split(&task.run).expect(name)).expect(name);
            assert!(!judged(goal, &given.trace).solved, "{name} is solved before it begins");
            for run in &solution.runs {
                let outcome = judged(goal, &run.trace);
                assert!(outcome.solved, "{name}: {}", outcome.text);
            }
            assert_ne!(solution.is_proof, !solution.runs.is_empty(), "{name}");
            let impossible = check(catalogue, task, "impossible").expect(name);
            assert_eq!(impossible.solved, solution.is_proof, "{name}: {}", impossible.text);
        }
    }

    #[test]
    fn only_what_is_allowed_may_be_added() {
        let catalogue = Catalogue::known();
        let exercise = super::file::read("three-generals").expect("it is built in");
        let said = |answer: &str| check(catalogue, &exercise.task, answer).expect(answer);
        let given = "quorate run om -n 3 -f 1 --inputs attack";
        assert!(said(&format!("{given} --lie p2@2:p1=retreat")).solved);
        for (more, why) in [
            ("", "ic2 holds"),
            ("--lie p2@2:p1=retreat --lie p2@1:p1=", "2 changes"),
            ("--crash p0@2", "may not be used here"),
            ("--commander p1 --lie p2@2:p0=retreat", "only --lie may be added"),
        ] {
            let outcome = said(&format!("{given} {more}"));
            assert!(!outcome.solved && outcome.text.contains(why), "{more}: {}", outcome.text);
        }
    }
}
