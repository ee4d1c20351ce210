//! Renders an exercise: as Markdown for print, and as JSON for the interactive web page (`quorate
//! lab`).

use std::fmt::Write;

use quorate_catalogue::Catalogue;
use quorate_diagram::TextOptions;
use quorate_trace::Trace;
use serde_json::{Value as Json, json};

use super::base_run::base_run;
use super::possible_traitors::{ReceivedMessage, received_by};
use super::run_diff::{parse_processes, split};
use super::scene::Scene;
use super::toml_format::{ExerciseGoal, ExerciseTask, StudentExercise};
use quorate_cli::command_error::CommandError;
use quorate_cli::text::wrapped;

/// Renders an exercise's introductory story and task as Markdown.
pub(super) fn markdown(
    catalogue: &Catalogue,
    name: &str,
    exercise: &StudentExercise,
) -> Result<String, CommandError> {
    let mut out = format!("# {}\n", exercise.title);
    for scene in &exercise.story {
        let picture: String = scene.traces(catalogue)?.iter().map(diagram).collect();
        let _ = write!(out, "\n{}\n\n{picture}", wrapped(&scene.text, ""));
    }
    let task = &exercise.task;
    let base = base_run(catalogue, task)?;
    let _ = write!(out, "\n## Exercise\n\n{}\n\n", wrapped(&task.text, ""));
    match task.goal()? {
        ExerciseGoal::Traitor(observers) => {
            out.push_str(&table(&messages(catalogue, task, observers)?, observers))
        }
        // The story's last scene already shows this run.
        _ if exercise.story.last().is_some_and(|last| last.run == task.run) => {}
        _ => out.push_str(&diagram(&base.trace)),
    }
    let _ = write!(out, "\n{}\n", answer_instructions(name, task)?);
    Ok(out)
}

/// Returns the instructions that tell a student how to submit an answer to an exercise.
fn answer_instructions(name: &str, task: &ExerciseTask) -> Result<String, CommandError> {
    if let ExerciseGoal::Traitor(_) = task.goal()? {
        let text = "Name everybody who can have lied. Check it:";
        return Ok(format!(
            "{text}\n\n{}",
            fenced(&format!("quorate exercise {name} --answer NAME,..."))
        ));
    }
    let options: Vec<String> = task.options.iter().map(|name| format!("`--{name}`")).collect();
    let most = task.changes.map_or_else(String::new, |most| format!(", at most {most} in all"));
    let begin = format!("Begin with this run, and add {}{most}:", options.join(", "));
    let end = format!(
        "Check the run with `quorate exercise {name} --answer '...'`. If there is no such run, the \
         answer is `impossible`."
    );
    let run = fenced(&format!("quorate run {}", task.run));
    Ok(format!("{}\n\n{run}\n\n{}", wrapped(&begin, ""), wrapped(&end, "")))
}

/// Renders the space-time diagram of a run as a fenced text block.
pub(super) fn diagram(trace: &Trace) -> String {
    let options = TextOptions { width: 96, framed: false, ..TextOptions::default() };
    fenced(&quorate_diagram::text(trace, &options)) + "\n"
}

fn messages(
    catalogue: &Catalogue,
    task: &ExerciseTask,
    observers: &[String],
) -> Result<Vec<ReceivedMessage>, CommandError> {
    let run = base_run(catalogue, task)?;
    Ok(received_by(&run.trace, &parse_processes(observers)?).into_iter().collect())
}

/// Renders the messages that the observers received as a table, one row per sender and round.
fn table(all: &[ReceivedMessage], observers: &[String]) -> String {
    let mut rows: Vec<(u16, u16)> = all.iter().map(|one| (one.round, one.from)).collect();
    rows.sort_unstable();
    rows.dedup();
    let mut out = format!("| round | from | {} |\n", observers.join(" receives | ") + " receives");
    let _ = writeln!(out, "|{}", " - |".repeat(observers.len() + 2));
    for (round, from) in rows {
        let _ = write!(out, "| {round} | p{from} |");
        for name in observers {
            let is_match = |one: &&ReceivedMessage| {
                (one.round, one.from) == (round, from) && *name == format!("p{}", one.receiver)
            };
            let received = all.iter().find(is_match).map_or("-", |one| &one.message);
            let _ = write!(out, " {received} |");
        }
        out.push('\n');
    }
    out
}

/// Renders an exercise's story and task as JSON for the interactive web page, omitting a run that
/// would reveal the answer.
pub(crate) fn json(
    catalogue: &Catalogue,
    name: &str,
    exercise: &StudentExercise,
) -> Result<Json, CommandError> {
    let story = exercise.story.iter().map(Scene::json).collect::<Result<Vec<_>, _>>()?;
    let task = &exercise.task;
    let run = base_run(catalogue, task)?;
    let mut task_json = json!({
        "text": task.text.trim(), "lesson": task.lesson.trim(), "options": task.options,
        "changes": task.changes, "has_variants": !exercise.variants.is_empty(),
    });
    match task.goal()? {
        ExerciseGoal::Traitor(observers) => {
            let others = (0..run.trace.header.n).map(|who| format!("p{who}"));
            let suspects: Vec<String> = others.filter(|who| !observers.contains(who)).collect();
            let of = |one: ReceivedMessage| {
                json!({
                    "at": format!("p{}", one.receiver), "round": one.round,
                    "from": format!("p{}", one.from), "message": one.message,
                })
            };
            let seen: Vec<Json> =
                messages(catalogue, task, observers)?.into_iter().map(of).collect();
            (task_json["suspects"], task_json["seen"], task_json["by"]) =
                (json!(suspects), json!(seen), json!(observers));
        }
        _ => task_json["run"] = json!(split(&task.run)?),
    }
    Ok(json!({"name": name, "title": exercise.title, "story": story, "task": task_json}))
}

/// Wraps text in a Markdown code fence.
pub(super) fn fenced(text: &str) -> String {
    format!("```text\n{}\n```", text.trim_end())
}
