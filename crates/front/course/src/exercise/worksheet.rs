//! An exercise as Markdown for print, and as JSON for the lab.

use std::collections::BTreeSet;
use std::fmt::Write;

use quorate::{Catalogue, Question, Result};
use quorate_diagram::TextOptions;
use quorate_trace::Trace;
use serde::Serialize;

use super::files::quoted;
use super::{Exercise, Goal, Task};
use crate::exercise::traitors::{Received, received_by};
use crate::input;
use crate::scene::Scene;
use crate::timeline::Timeline;
use quorate_trace::text::wrapped;

/// An exercise as a student gets it.
#[derive(Debug, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub struct Posed {
    name: String,
    title: String,
    story: Vec<Scene>,
    pub(crate) task: PosedTask,
}

#[derive(Debug, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct PosedTask {
    text: String,
    pub(crate) lesson: String,
    /// The kinds of event that may be added, and how many.
    options: Vec<String>,
    changes: Option<usize>,
    has_variants: bool,
    /// The run to change, unless the task is to name the traitor.
    run: Option<Question>,
    /// What the observers have received of such a run, and who else there is.
    seen: Option<Timeline>,
    suspects: Vec<u16>,
}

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
            _ if self.story.last().is_some_and(|last| last.run.as_ref() == Some(&task.run)) => {}
            _ => out += &diagram(&base),
        }
        let _ = write!(out, "\n{}\n", answer_instructions(name, task)?);
        if solved {
            let solution = task.solve(catalogue)?;
            let _ = write!(out, "\n## Solution\n\n{}\n", fenced(&solution.headline));
            out.extend(solution.runs.iter().map(|run| format!("\n{}", diagram(&run.trace))));
            out.extend(
                solution.question.map(|question| format!("\n`{}` shows it.\n", question.command())),
            );
            let _ = write!(out, "\n{}\n", wrapped(&task.lesson, ""));
        }
        Ok(out)
    }

    /// Returns the story and the task, without a run that would give the answer away.
    ///
    /// # Errors
    /// If the task is invalid.
    pub fn pose(&self, catalogue: &Catalogue, name: &str) -> Result<Posed> {
        let (own, base) = (&self.task, self.task.make(catalogue, &self.task.run)?);
        self.story.iter().try_for_each(|scene| scene.traces(catalogue).map(drop))?;
        let mut task = PosedTask {
            text: own.text.trim().into(),
            lesson: own.lesson.trim().into(),
            options: own.options.clone(),
            changes: own.changes,
            has_variants: !self.variants.is_empty(),
            run: None,
            seen: None,
            suspects: Vec::new(),
        };
        if let Goal::Traitor(observers) = own.goal()? {
            task.suspects
                .extend((0..base.trace.header.n).filter(|process| !observers.contains(process)));
            task.seen = Some(Timeline::new(&base).seen_by(&observers));
        } else {
            task.run = Some(Question { labels: own.run.labels.clone(), ..base.question });
        }
        Ok(Posed { name: name.into(), title: self.title.clone(), story: self.story.clone(), task })
    }
}

/// Lays out what the observers received, with a row for each round and sender.
fn table(all: &BTreeSet<Received>, observers: &[u16]) -> String {
    let mut out = String::from("| round | from |");
    out.extend(observers.iter().map(|who| format!(" p{who} receives |")));
    let _ = writeln!(out, "\n|{}", " - |".repeat(observers.len() + 2));
    for (round, from) in BTreeSet::from_iter(all.iter().map(|sent| (sent.round, sent.from))) {
        let _ = write!(out, "| {round} | p{from} |");
        for who in observers {
            let one = all
                .iter()
                .find(|sent| (sent.round, sent.from, sent.receiver) == (round, from, *who));
            let _ = write!(out, " {} |", one.map_or("-", |sent| &sent.message));
        }
        out.push('\n');
    }
    out
}

/// Returns the instructions that tell a student how to submit an answer to an exercise.
fn answer_instructions(name: &str, task: &Task) -> Result<String> {
    let name = quoted(name);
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
