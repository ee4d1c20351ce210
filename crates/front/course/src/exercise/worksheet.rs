//! An exercise as Markdown for print, and as JSON for the lab.

use std::collections::BTreeSet;
use std::fmt::Write;

use quorate::{Catalogue, Result};
use quorate_diagram::TextOptions;
use quorate_trace::Trace;
use serde_json::{Value as Json, json};

use super::{Exercise, Goal, Task};
use crate::exercise::traitors::{Received, received_by};
use crate::input;
use crate::scene::Scene;
use quorate_trace::text::wrapped;

impl Exercise {
    /// Returns the story and the task as Markdown, with the solution if `solved`.
    ///
    /// # Errors
    /// If a run is invalid, or a fact is false.
    pub fn sheet(&self, catalogue: &Catalogue, name: &str, solved: bool) -> Result<String> {
        let (task, mut out) = (&self.task, format!("# {}\n", self.title));
        for scene in &self.story {
            let picture: String = scene.traces(catalogue)?.iter().map(diagram).collect();
            let _ = write!(out, "\n{}\n\n{picture}", wrapped(&scene.text, ""));
        }
        let base = task.make(catalogue, &task.run)?.trace;
        let _ = write!(out, "\n## Exercise\n\n{}\n\n", wrapped(&task.text, ""));
        match task.goal()? {
            Goal::Traitor(observers) => out += &table(&received_by(&base, &observers), &observers),
            // The story's last scene already shows this run.
            _ if self.story.last().is_some_and(|last| last.run == task.run) => {}
            _ => out += &diagram(&base),
        }
        let _ = write!(out, "\n{}\n", answer_instructions(name, task)?);
        if solved {
            let solution = task.solve(catalogue)?;
            let _ = write!(out, "\n## Solution\n\n{}\n", fenced(&solution.headline));
            out.extend(solution.runs.iter().map(|run| format!("\n{}", diagram(&run.trace))));
            out.extend(solution.question.map(|it| format!("\n`{}` shows it.\n", it.command())));
            let _ = write!(out, "\n{}\n", wrapped(&task.lesson, ""));
        }
        Ok(out)
    }

    /// Returns the story and the task as JSON, without a run that would give the answer away.
    ///
    /// # Errors
    /// If the task is invalid.
    pub fn json(&self, catalogue: &Catalogue, name: &str) -> Result<Json> {
        let (task, story) = (&self.task, Json::from_iter(self.story.iter().map(Scene::json)));
        let base = task.make(catalogue, &task.run)?.trace;
        let mut shown = json!({
            "text": task.text.trim(), "lesson": task.lesson.trim(), "options": task.options,
            "changes": task.changes, "has_variants": !self.variants.is_empty(),
        });
        if let Goal::Traitor(observers) = task.goal()? {
            let id = |who| format!("p{who}");
            let of = |Received { receiver, round, from, message }| {
                json!({"at": id(receiver),
                "round": round, "from": id(from), "message": message})
            };
            shown["suspects"] =
                (0..base.header.n).filter(|it| !observers.contains(it)).map(id).collect();
            shown["seen"] = received_by(&base, &observers).into_iter().map(of).collect();
            shown["by"] = json!(task.seen);
        } else {
            shown["run"] = json!(task.run);
        }
        Ok(json!({"name": name, "title": self.title, "story": story, "task": shown}))
    }
}

/// Lays out what the observers received, with a row for each round and sender.
fn table(all: &BTreeSet<Received>, observers: &[u16]) -> String {
    let mut out = String::from("| round | from |");
    out.extend(observers.iter().map(|who| format!(" p{who} receives |")));
    let _ = writeln!(out, "\n|{}", " - |".repeat(observers.len() + 2));
    for (round, from) in BTreeSet::from_iter(all.iter().map(|it| (it.round, it.from))) {
        let _ = write!(out, "| {round} | p{from} |");
        for who in observers {
            let one = all.iter().find(|it| (it.round, it.from, it.receiver) == (round, from, *who));
            let _ = write!(out, " {} |", one.map_or("-", |it| &it.message));
        }
        out.push('\n');
    }
    out
}

/// Returns the instructions that tell a student how to submit an answer to an exercise.
fn answer_instructions(name: &str, task: &Task) -> Result<String> {
    if let Goal::Traitor(_) = task.goal()? {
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
    let run = fenced(&input::brief(&task.run).command());
    Ok(format!("{}\n\n{run}\n\n{}", wrapped(&begin, ""), wrapped(&end, "")))
}

/// Renders the space-time diagram of a run as a fenced text block.
fn diagram(trace: &Trace) -> String {
    let options = TextOptions { width: 96, framed: false, ..TextOptions::default() };
    fenced(&quorate_diagram::text(trace, &options)) + "\n"
}

/// Wraps text in a Markdown code fence.
fn fenced(text: &str) -> String {
    format!("```text\n{}\n```", text.trim_end())
}
