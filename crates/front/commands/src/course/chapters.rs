//! The `course` command: a first course on agreement, in the terminal.

use clap::Args;
use quorate_catalogue::Catalogue;
use quorate_course::chapter::Chapter;
use quorate_course::exercise::Exercise;
use quorate_course::scene::Scene;
use quorate_diagram::TextOptions;
use quorate_terminal::command_error::exit;
use quorate_terminal::output::{OutputFormat, colour, print};
use quorate_trace::Trace;
use quorate_trace::text::{hanging, wrapped};
use serde_json::json;

use crate::failure::Failure;

/// The options of the `course` command.
#[derive(Args, Debug)]
pub(crate) struct CourseArgs {
    /// A chapter, by its number or by a word of its topic [default: list all]
    chapter: Vec<String>,

    /// Output format
    #[arg(long, value_enum, default_value_t = OutputFormat::Text)]
    format: OutputFormat,
}

/// Lists the chapters, or prints one.
pub(crate) fn course(catalogue: &Catalogue, args: &CourseArgs) -> Result<u8, Failure> {
    let all = Chapter::all();
    let chapter =
        super::name(catalogue, &args.chapter).map(|name| name.for_course()).transpose()?;
    print(&match (chapter, args.format) {
        (None, OutputFormat::Text) => contents(all),
        (None, OutputFormat::Json) => {
            format!("{}\n", json!({"schema": "quorate/course", "version": 2, "chapters": all}))
        }
        (Some(chapter), OutputFormat::Json) => format!("{}\n", json!(chapter)),
        (Some(chapter), OutputFormat::Text) => {
            let next =
                all.get(chapter.number).map(|next| format!("Next: quorate course {}\n", next.name));
            let text = render(catalogue, chapter)?;
            format!("{text}\nIn motion: quorate lab {}\n{}", chapter.name, next.unwrap_or_default())
        }
    })?;
    Ok(exit::AS_EXPECTED)
}

fn contents(all: &[Chapter]) -> String {
    let width = all.iter().map(|chapter| chapter.name.len()).max().unwrap_or(0);
    let line = |chapter: &Chapter| {
        format!("{:>3}  {:<width$}  {}\n", chapter.number, chapter.name, chapter.title)
    };
    format!(
        "A first course on agreement\n\n{}\n`quorate course 1` prints a chapter. `quorate lab` \
         shows all in motion.\n",
        all.iter().map(line).collect::<String>()
    )
}

fn heading(text: &str, rule: &str) -> String {
    format!("{text}\n{}\n", rule.repeat(text.chars().count()))
}

/// Lays out a scene's table, with a paragraph for each row.
fn table(scene: &Scene) -> String {
    let Some((head, rows)) = scene.table.split_first() else { return String::new() };
    let row = |row: &Vec<String>| {
        let cells =
            head.iter().zip(row).skip(1).map(|(key, cell)| hanging(&format!("    {key}: "), cell));
        format!("\n  {}\n{}\n", row[0], Vec::from_iter(cells).join("\n"))
    };
    rows.iter().map(row).collect()
}

/// Lays out a chapter: question, scenes, idea of the proof, exercises and homework.
fn render(catalogue: &Catalogue, chapter: &Chapter) -> Result<String, Failure> {
    let paragraph = |text: &str| wrapped(text, "") + "\n";
    let title = format!("{}. {}", chapter.number, chapter.title);
    let mut parts = vec![heading(&title, "="), paragraph(&chapter.question)];
    let mut shown = Vec::<Trace>::new();
    let options = TextOptions { colour: colour(), framed: false, ..TextOptions::default() };
    for scene in &chapter.scenes {
        parts.push(paragraph(&scene.text) + &table(scene));
        for (index, trace) in scene.named_traces(catalogue, &chapter.names)?.into_iter().enumerate()
        {
            // A page keeps the earlier pictures in sight, so none is drawn twice.
            if !shown.contains(&trace) {
                parts
                    .extend(scene.captions.get(index).map(|caption| format!("Where {caption}:\n")));
                parts.push(format!("{}\n", quorate_diagram::text(&trace, &options).trim_end()));
                shown.push(trace);
            }
        }
    }
    parts.push(heading("Why", "-"));
    let step = |(scene, number): (&Scene, u32)| {
        hanging(&format!("{number}. "), &scene.text) + "\n" + &table(scene)
    };
    parts.extend(chapter.proof.steps.iter().zip(1..).map(step));
    for evidence in &chapter.proof.evidence {
        let scope = evidence.scope.as_ref().map_or(String::new(), |scope| format!(", {scope}"));
        parts.push(format!("  $ quorate {}\n  {}{scope}\n", evidence.command, evidence.verdict));
    }
    let tasks = chapter.exercises.len() + chapter.experiments.len();
    parts.extend((tasks > 0).then(|| heading("Try it", "-")));
    for name in &chapter.exercises {
        parts.push(paragraph(&Exercise::open(name, None)?.task.text));
        parts.push(format!("  quorate exercise {name}\n"));
    }
    for scene in &chapter.experiments {
        parts.push(paragraph(&scene.text));
        parts.extend(scene.check(catalogue)?.map(|check| format!("  {}\n", check.command())));
    }
    if let Some(homework) = &chapter.homework {
        parts.extend([heading("Homework", "-"), paragraph(homework)]);
    }
    Ok(parts.join("\n"))
}
