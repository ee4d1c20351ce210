//! The `course` command: a first course on agreement, for the terminal and for the book.

use std::fmt::Write;
use std::path::{Path, PathBuf};

use clap::Args;
use quorate_catalogue::Catalogue;
use quorate_course::chapter::Chapter;
use quorate_course::exercise::Exercise;
use quorate_diagram::TextOptions;
use quorate_terminal::command_error::exit;
use quorate_terminal::file_io::write;
use quorate_terminal::output::{OutputFormat, colour, print};
use quorate_trace::Trace;
use quorate_trace::text::{hanging, wrapped};
use serde_json::json;

use crate::failure::Failure;
use crate::report::ProcessNames;

/// The options of the `course` command.
#[derive(Args, Debug)]
pub(crate) struct CourseArgs {
    /// A chapter, by its number or by a word of its topic [default: list all]
    chapter: Vec<String>,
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
pub(crate) fn course(catalogue: &Catalogue, args: &CourseArgs) -> Result<u8, Failure> {
    let all = Chapter::all();
    let chapter = super::name(catalogue, &args.chapter).map(|it| it.for_course()).transpose()?;
    print(&match (&args.write, chapter, args.format) {
        (Some(folder), ..) => write_book(catalogue, all, folder)?,
        (None, None, OutputFormat::Text) => contents(all),
        (None, None, OutputFormat::Json) => {
            let chapters = all.iter().map(Chapter::json).collect::<Vec<_>>();
            format!("{}\n", json!({"schema": "quorate/course", "version": 1, "chapters": chapters}))
        }
        (None, Some(chapter), OutputFormat::Json) => format!("{}\n", chapter.json()),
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
fn write_book(catalogue: &Catalogue, all: &[Chapter], folder: &Path) -> Result<String, Failure> {
    let path = folder.display();
    std::fs::create_dir_all(folder)
        .map_err(|error| Failure::file(format!("{path} cannot be created: {error}")))?;
    let mut index = String::from(
        "# A first course on agreement\n\nEvery picture is a real run. `quorate lab` shows the \
         same chapters in motion, and lets you change\nthe runs. `quorate course --write \
         FOLDER` wrote these pages.\n\n",
    );
    for chapter in all {
        let Chapter { name, number, title, question, .. } = chapter;
        let text = render(catalogue, chapter, Medium::Book(folder))?;
        write(&folder.join(format!("{name}.md")), text.as_bytes())?;
        let _ = writeln!(index, "{number}. [{title}]({name}.md): {question}");
    }
    write(&folder.join("README.md"), index.as_bytes())?;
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
    fn picture(self, trace: &Trace, names: &ProcessNames, file: &str) -> Result<String, Failure> {
        let Self::Book(folder) = self else {
            let options = TextOptions { colour: colour(), framed: false, ..TextOptions::default() };
            return Ok(names.in_text(quorate_diagram::text(trace, &options).trim_end()) + "\n");
        };
        let picture = names.in_svg(&quorate_diagram::svg(trace));
        write(&folder.join(file), picture.as_bytes())?;
        Ok(format!("![The space-time diagram of this run of {}]({file})\n", trace.header.protocol))
    }
}

/// Lays out a chapter: question, scenes, idea of the proof, exercises and homework.
fn render(catalogue: &Catalogue, chapter: &Chapter, medium: Medium<'_>) -> Result<String, Failure> {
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
        evidence.map(|it| format!("$ quorate {}\n{}\n", it.command(), it.verdict)).collect();
    parts.extend((!lines.is_empty()).then(|| medium.code(&lines)));
    parts.extend((!chapter.exercises.is_empty()).then(|| medium.heading(2, "Try it")));
    for name in &chapter.exercises {
        parts.push(paragraph(&Exercise::open(name, None)?.task.text));
        parts.push(medium.code(&format!("quorate exercise {name}")));
    }
    if let Some(homework) = &chapter.homework {
        parts.extend([medium.heading(2, "Homework"), paragraph(homework)]);
    }
    Ok(parts.join("\n"))
}
