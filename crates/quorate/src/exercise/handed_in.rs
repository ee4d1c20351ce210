//! `quorate grade` for an exercise: checks the links that students copied from the lab.

use std::fmt::Write;
use std::path::Path;

use clap::Args;
use quorate_catalogue::Catalogue;
use quorate_cli::command_error::{CommandError, exit};
use quorate_cli::output::{OutputFormat, print};
use serde::Serialize;
use serde_json::json;

use super::check_answer::check;
use super::toml_format::{self, student_key};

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

/// The grade of one link.
#[derive(Serialize)]
struct Row {
    file: String,
    student: String,
    points: u32,
    text: String,
}

/// Returns true if `argument` names a built-in exercise or an exercise file.
pub(crate) fn is_exercise(argument: &str) -> bool {
    let table = toml_format::text(argument).ok().and_then(|text| text.parse::<toml::Table>().ok());
    table.is_some_and(|table| table.contains_key("task"))
}

/// Prints a table of points. A link that cannot be read or run gets none, and the reason.
pub(crate) fn grade(catalogue: &Catalogue, args: &GradeArgs) -> Result<u8, CommandError> {
    let most = toml_format::read(&args.assignment, None)?.task.points;
    let mut rows = Vec::new();
    for given in &args.files {
        let (file, text) = match given.contains('#') && !Path::new(given).is_file() {
            true => ("-", given.clone()),
            false => match std::fs::read(given) {
                Ok(bytes) => (given.as_str(), String::from_utf8_lossy(&bytes).into_owned()),
                Err(error) => {
                    return Err(CommandError::file(format!("{given} cannot be read: {error}")));
                }
            },
        };
        // Links come in UTF-16, in HTML, in Markdown and at the end of sentences.
        let text = text.replace('\0', "").replace("&amp;", "&");
        let words = text.split(|it: char| it.is_whitespace() || "<>\"".contains(it));
        let links = words.filter(|it| it.contains('#'));
        let mut links: Vec<&str> =
            links.map(|it| it.trim_end_matches(['.', ',', ';', ')'])).collect();
        links.extend(links.is_empty().then_some(""));
        for link in links {
            let student = field(link, "student");
            let (solved, text) = check_link(catalogue, &args.assignment, link, student.as_deref())
                .unwrap_or_else(|error| (false, error.text));
            let (student, text) = (one_line(student.as_deref().unwrap_or("-")), one_line(&text));
            rows.push(Row { file: file.into(), student, points: most * u32::from(solved), text });
        }
    }
    print(&match args.format {
        OutputFormat::Text => table(&rows, most),
        OutputFormat::Json => {
            let all = json!({"schema": "quorate/points", "version": 1, "of": most, "links": rows});
            format!("{all}\n")
        }
    })?;
    Ok(exit::AS_EXPECTED)
}

fn check_link(
    catalogue: &Catalogue,
    assignment: &str,
    link: &str,
    student: Option<&str>,
) -> Result<(bool, String), CommandError> {
    let exercise = toml_format::read(assignment, student)?;
    let Some(answer) = field(link, "answer") else {
        return Ok((false, "there is no link with an answer".into()));
    };
    if student.is_none() && !exercise.variants.is_empty() {
        return Ok((false, "the link names no student, so its variant is unknown".into()));
    }
    check(catalogue, &exercise.task, &answer).map(|grade| (grade.solved, grade.text))
}

/// Returns a field of a link's fragment, percent-decoded.
fn field(link: &str, key: &str) -> Option<String> {
    let mut fields = link.split_once('#')?.1.split('&');
    let value = fields.find_map(|it| it.strip_prefix(key)?.strip_prefix('='))?;
    let decoded = percent_encoding::percent_decode_str(value).decode_utf8_lossy();
    Some(decoded.trim().to_owned()).filter(|it| !it.is_empty())
}

/// Replaces control characters, so that a student's text cannot add a row to the table.
fn one_line(text: &str) -> String {
    text.lines().next().unwrap_or_default().replace(char::is_control, " ")
}

fn table(rows: &[Row], most: u32) -> String {
    let width = |of: fn(&Row) -> &String| rows.iter().map(|it| of(it).chars().count()).max();
    let files = width(|row| &row.file).unwrap_or(0).max("file".len());
    let students = width(|row| &row.student).unwrap_or(0).max("student".len());
    let mut out = format!("{:<files$}  {:<students$}  points\n", "file", "student");
    for Row { file, student, points, text } in rows {
        let same = rows.iter().filter(|it| student_key(&it.student) == student_key(student));
        let twice = if student != "-" && same.count() > 1 { " (handed in twice)" } else { "" };
        let points = format!("{points} of {most}");
        let _ = writeln!(out, "{file:<files$}  {student:<students$}  {points:<6}  {text}{twice}");
    }
    out
}
