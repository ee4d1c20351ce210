//! An exercise for people: on paper as Markdown, and in the lab as JSON.

use std::fmt::Write;

use quorate_catalogue::Catalogue;
use quorate_diagram::TextOptions;
use quorate_trace::Trace;
use serde_json::{Value as Json, json};

use super::changes::{make, split};
use super::file::{Exercise, Goal, Task};
use super::judged::processes;
use super::solution::fenced;
use super::suspects::{Seen, seen};
use quorate_cli::failure::Failure;
use quorate_cli::text::{TICKS_PER_MS, wrapped};

/// The story and the task in Markdown; `draw` puts a run into it.
pub(super) fn markdown(
    catalogue: &Catalogue,
    name: &str,
    exercise: &Exercise,
    draw: &mut dyn FnMut(&Trace) -> Result<String, Failure>,
) -> Result<String, Failure> {
    let mut out = format!("# {}\n", exercise.title);
    for scene in &exercise.story {
        let run = make(catalogue, &split(&scene.run)?)?;
        let picture = draw(&up_to(run.trace, scene.at))?;
        let _ = write!(out, "\n{}\n\n{picture}", wrapped(&scene.text, ""));
    }
    let task = &exercise.task;
    let _ = write!(out, "\n## Exercise\n\n{}\n\n", wrapped(&task.text, ""));
    match task.goal()? {
        Goal::Traitor(by) => out.push_str(&table(&messages(catalogue, task, by)?, by)),
        // What the story ends with is there already.
        _ if exercise.story.last().is_some_and(|last| last.run == task.run) => {}
        _ => out.push_str(&draw(&make(catalogue, &split(&task.run)?)?.trace)?),
    }
    let _ = write!(out, "\n{}\n", how(name, task)?);
    Ok(out)
}

/// How an answer is given.
fn how(name: &str, task: &Task) -> Result<String, Failure> {
    if let Goal::Traitor(_) = task.goal()? {
        let text = "Name everybody who can have lied. Check it:";
        return Ok(format!(
            "{text}\n\n{}",
            fenced(&format!("quorate exercise {name} --answer p2"))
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

/// A run up to a round or a number of milliseconds.
fn up_to(mut trace: Trace, until: Option<f64>) -> Trace {
    let Some(until) = until else { return trace };
    let ticks = (until * TICKS_PER_MS as f64) as u64;
    trace.events.retain(|event| match event.at {
        Some(at) => at <= ticks,
        None => f64::from(event.round) <= until,
    });
    if let Some(time) = &mut trace.header.time {
        time.over_at = time.over_at.min(ticks);
    }
    // What the run came to is not known yet.
    trace.closing.requirements.clear();
    trace
}

/// The diagram of a run as text.
pub(super) fn diagram(trace: &Trace) -> String {
    let options = TextOptions { width: 96, framed: false, ..TextOptions::default() };
    fenced(&quorate_diagram::text(trace, &options)) + "\n"
}

fn messages(catalogue: &Catalogue, task: &Task, by: &[String]) -> Result<Vec<Seen>, Failure> {
    let run = make(catalogue, &split(&task.run)?)?;
    Ok(seen(&run.trace, &processes(by)?).into_iter().collect())
}

/// What some processes saw: a row for each sender in each round.
fn table(all: &[Seen], by: &[String]) -> String {
    let mut rows: Vec<(u16, u16)> = all.iter().map(|one| (one.round, one.from)).collect();
    rows.sort_unstable();
    rows.dedup();
    let mut out = format!("| round | from | {} |\n", by.join(" receives | ") + " receives");
    let _ = writeln!(out, "|{}", " - |".repeat(by.len() + 2));
    for (round, from) in rows {
        let _ = write!(out, "| {round} | p{from} |");
        for name in by {
            let is_it = |one: &&Seen| {
                (one.round, one.from) == (round, from) && *name == format!("p{}", one.at)
            };
            let said = all.iter().find(is_it).map_or("-", |one| &one.message);
            let _ = write!(out, " {said} |");
        }
        out.push('\n');
    }
    out
}

/// The same for the lab. A run that the reader must not see is left out.
pub(super) fn json(
    catalogue: &Catalogue,
    name: &str,
    exercise: &Exercise,
) -> Result<Json, Failure> {
    let mut story = Vec::new();
    for scene in &exercise.story {
        story.push(json!({"run": split(&scene.run)?, "at": scene.at, "text": scene.text.trim()}));
    }
    let task = &exercise.task;
    let mut told = json!({
        "text": task.text.trim(), "lesson": task.lesson.trim(), "options": task.options,
        "changes": task.changes,
    });
    match task.goal()? {
        Goal::Traitor(by) => {
            let run = make(catalogue, &split(&task.run)?)?;
            let others = (0..run.trace.header.n).map(|who| format!("p{who}"));
            let suspects: Vec<String> = others.filter(|who| !by.contains(who)).collect();
            let of = |one: Seen| {
                json!({
                    "at": format!("p{}", one.at), "round": one.round,
                    "from": format!("p{}", one.from), "message": one.message,
                })
            };
            let seen: Vec<Json> = messages(catalogue, task, by)?.into_iter().map(of).collect();
            (told["suspects"], told["seen"], told["by"]) =
                (json!(suspects), json!(seen), json!(by));
        }
        _ => told["run"] = json!(split(&task.run)?),
    }
    Ok(json!({"name": name, "title": exercise.title, "story": story, "task": told}))
}
