//! The `course` command: a first course on agreement, for the terminal and for the book.

mod chapter;

use std::fmt::Write;
use std::path::{Path, PathBuf};

use clap::Args;
use quorate_catalogue::Catalogue;
use quorate_cli::command_error::{CommandError, exit, hint};
use quorate_cli::output::{OutputFormat, colour, print};
use quorate_cli::text::{hanging, wrapped};
use quorate_diagram::TextOptions;
use quorate_trace::Trace;
use serde_json::json;

pub(crate) use self::chapter::Chapter;
use crate::exercise;
use crate::report::process_names::ProcessNames;
use crate::report::trace_files;

/// The options of the `course` command.
#[derive(Args, Debug)]
pub(crate) struct CourseArgs {
    /// A chapter, by its number or by a word of its topic [default: list all]
    chapter: Option<String>,
    /// Write the chapters into this folder, as Markdown with SVG pictures
    #[arg(long, value_name = "FOLDER", conflicts_with = "chapter")]
    write: Option<PathBuf>,
    /// Output format
    #[arg(long, value_enum, default_value_t = OutputFormat::Text)]
    format: OutputFormat,
}

/// How a chapter is laid out.
#[derive(Clone, Copy)]
enum Medium<'a> {
    Terminal,
    /// Markdown, with its pictures as files in this folder.
    Book(&'a Path),
}

/// Lists the chapters, prints one, or writes all.
pub(crate) fn course(catalogue: &Catalogue, args: &CourseArgs) -> Result<u8, CommandError> {
    let all = Chapter::all()?;
    let find = |word: &String| {
        let found = all.iter().find(|it| it.name == word || word.parse() == Ok(it.number));
        found.ok_or_else(|| {
            let near = hint(word, all.iter().flat_map(Chapter::words));
            CommandError::usage(format!(
                "no chapter is {word:?}{near} (`quorate course` lists all)"
            ))
        })
    };
    print(&match (&args.write, args.chapter.as_ref().map(find).transpose()?, args.format) {
        (Some(folder), ..) => write_book(catalogue, &all, folder)?,
        (None, None, OutputFormat::Text) => contents(&all),
        (None, None, OutputFormat::Json) => {
            let chapters = all.iter().map(Chapter::json).collect::<Result<Vec<_>, _>>()?;
            format!("{}\n", json!({"schema": "quorate/course", "version": 1, "chapters": chapters}))
        }
        (None, Some(chapter), OutputFormat::Json) => format!("{}\n", chapter.json()?),
        (None, Some(chapter), OutputFormat::Text) => {
            let next =
                all.get(chapter.number).map(|it| format!("Next: quorate course {}\n", it.name));
            let text = render(catalogue, chapter, Medium::Terminal)?;
            format!("{text}\nIn motion: quorate lab {}\n{}", chapter.name, next.unwrap_or_default())
        }
    })?;
    Ok(exit::AS_EXPECTED)
}

fn contents(all: &[Chapter]) -> String {
    let width = all.iter().map(|it| it.name.len()).max().unwrap_or(0);
    let line = |it: &Chapter| format!("{:>3}  {:<width$}  {}\n", it.number, it.name, it.title);
    format!(
        "A first course on agreement\n\n{}\n`quorate course 1` prints a chapter. `quorate lab` \
         shows all in motion.\n",
        all.iter().map(line).collect::<String>()
    )
}

/// Writes each chapter and an index. Returns a summary line.
fn write_book(
    catalogue: &Catalogue,
    all: &[Chapter],
    folder: &Path,
) -> Result<String, CommandError> {
    let path = folder.display();
    std::fs::create_dir_all(folder)
        .map_err(|error| CommandError::file(format!("{path} cannot be created: {error}")))?;
    let mut index = String::from(
        "# A first course on agreement\n\nEvery picture is a real run. `quorate lab` shows the \
         same chapters in motion, and lets you change\nthe runs. `quorate course --write \
         FOLDER` wrote these pages.\n\n",
    );
    for chapter in all {
        let Chapter { name, number, title, question, .. } = chapter;
        let text = render(catalogue, chapter, Medium::Book(folder))?;
        trace_files::write(&folder.join(format!("{name}.md")), text.as_bytes())?;
        let _ = writeln!(index, "{number}. [{title}]({name}.md): {question}");
    }
    trace_files::write(&folder.join("README.md"), index.as_bytes())?;
    Ok(format!("wrote {} chapters to {path}\n", all.len()))
}

impl Medium<'_> {
    fn heading(self, level: usize, text: &str) -> String {
        let rule = if level == 1 { "=" } else { "-" };
        match self {
            Self::Terminal => format!("{text}\n{}\n", rule.repeat(text.chars().count())),
            Self::Book(_) => format!("{} {text}\n", "#".repeat(level)),
        }
    }

    fn code(self, lines: &str) -> String {
        match self {
            Self::Terminal => lines.lines().map(|line| format!("  {line}\n")).collect(),
            Self::Book(_) => format!("```text\n{}\n```\n", lines.trim_end()),
        }
    }

    /// Returns a run's diagram. In the book it is a link to the picture `file`, which is written.
    fn picture(
        self,
        trace: &Trace,
        names: &ProcessNames,
        file: &str,
    ) -> Result<String, CommandError> {
        let Self::Book(folder) = self else {
            let options = TextOptions { colour: colour(), framed: false, ..TextOptions::default() };
            return Ok(names.in_text(quorate_diagram::text(trace, &options).trim_end()) + "\n");
        };
        let picture = names.in_svg(&quorate_diagram::svg(trace));
        trace_files::write(&folder.join(file), picture.as_bytes())?;
        Ok(format!("![The space-time diagram of this run of {}]({file})\n", trace.header.protocol))
    }
}

/// Lays out a chapter: question, scenes, idea of the proof, exercises and homework.
fn render(
    catalogue: &Catalogue,
    chapter: &Chapter,
    medium: Medium<'_>,
) -> Result<String, CommandError> {
    let paragraph = |text: &str| wrapped(text, "") + "\n";
    let title = format!("{}. {}", chapter.number, chapter.title);
    let mut parts = vec![medium.heading(1, &title), paragraph(&chapter.question)];
    let (names, mut shown) = (ProcessNames(chapter.names.clone()), Vec::new());
    for scene in &chapter.scenes {
        parts.push(paragraph(&scene.text));
        for (index, trace) in scene.traces(catalogue)?.into_iter().enumerate() {
            // A page keeps the earlier pictures in sight, so none is drawn twice.
            if !shown.contains(&trace) {
                parts.extend(scene.captions.get(index).map(|it| format!("Where {it}:\n")));
                let file = format!("{}-{}.svg", chapter.name, shown.len() + 1);
                parts.push(medium.picture(&trace, &names, &file)?);
                shown.push(trace);
            }
        }
    }
    parts.push(medium.heading(2, "Why"));
    let steps = chapter.proof.steps.iter().zip(1..);
    parts.push(steps.map(|(step, number)| hanging(&format!("{number}. "), step) + "\n").collect());
    let evidence = chapter.proof.evidence.iter();
    let lines: String =
        evidence.map(|it| format!("$ quorate {}\n{}\n", it.command, it.verdict)).collect();
    parts.extend((!lines.is_empty()).then(|| medium.code(&lines)));
    parts.extend((!chapter.exercises.is_empty()).then(|| medium.heading(2, "Try it")));
    for name in &chapter.exercises {
        parts.push(paragraph(&exercise::read(name, None)?.task.text));
        parts.push(medium.code(&format!("quorate exercise {name}")));
    }
    if let Some(homework) = &chapter.homework {
        parts.extend([medium.heading(2, "Homework"), paragraph(homework)]);
    }
    Ok(parts.join("\n"))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::{Catalogue, Chapter, exercise};

    #[test]
    fn every_scene_states_facts_and_they_are_true() {
        let mut wrong = Vec::new();
        for chapter in Chapter::all().expect("the chapters can be read") {
            assert!(chapter.cover < chapter.scenes.len(), "{}", chapter.name);
            for scene in &chapter.scenes {
                assert!(!scene.facts.is_empty(), "{}", scene.text);
                assert_eq!(scene.captions.len(), 2 * usize::from(scene.beside.is_some()));
                wrong.extend(scene.traces(Catalogue::known()).err().map(|error| error.text));
            }
        }
        assert!(wrong.is_empty(), "{wrong:#?}");
    }

    #[test]
    fn every_exercise_is_in_one_chapter() {
        let chapters = Chapter::all().expect("the chapters can be read");
        let mut used: Vec<&str> =
            chapters.iter().flat_map(|it| &it.exercises).map(|it| &**it).collect();
        used.sort_unstable();
        assert_eq!(used, Vec::from_iter(exercise::names().collect::<BTreeSet<_>>()));
    }
}
