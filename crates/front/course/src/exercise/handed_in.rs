//! Grades the links that students copied from the lab.

use std::fmt::Write;
use std::path::Path;

use quorate::{Catalogue, Error, Result};
use serde::Serialize;

use super::{Exercise, Grade, student_key};

/// The grade of one link.
#[derive(Debug, Serialize)]
pub struct Row {
    file: String,
    student: String,
    points: u32,
    text: String,
}

/// Grades links, or the files that hold them. One that cannot be read or run gets no points.
///
/// # Errors
/// If the assignment or a file cannot be read.
pub fn grade(catalogue: &Catalogue, assignment: &str, files: &[String]) -> Result<Vec<Row>> {
    let most = Exercise::open(assignment, None)?.task.points;
    let mut rows = Vec::new();
    for given in files {
        let (file, text) = match given.contains('#') && !Path::new(given).is_file() {
            true => ("-", given.clone()),
            false if Path::new(given).is_dir() => {
                let files = Path::new(given).join("*");
                let text =
                    format!("{given} is a folder: name its files, as in {}", files.display());
                return Err(Error::question(text));
            }
            false => match std::fs::read(given) {
                Ok(bytes) => (given.as_str(), String::from_utf8_lossy(&bytes).into_owned()),
                Err(error) => {
                    return Err(Error::reading(given)(error));
                }
            },
        };
        // Links come in UTF-16, in HTML, in Markdown and at the end of sentences.
        let text = text.replace('\0', "").replace("&amp;", "&");
        let words = text.split(|symbol: char| symbol.is_whitespace() || "<>\"".contains(symbol));
        let links = words.filter(|word| word.contains('#'));
        let mut links: Vec<&str> =
            links.map(|link| link.trim_end_matches(['.', ',', ';', ')'])).collect();
        links.extend(links.is_empty().then_some(""));
        for link in links {
            let student = field(link, "student");
            let Grade { solved, text } =
                check_link(catalogue, assignment, link, student.as_deref())
                    .unwrap_or_else(|error| Grade::new(false, error.text().for_command_line()));
            let (student, text) = (one_line(student.as_deref().unwrap_or("-")), one_line(&text));
            rows.push(Row { file: file.into(), student, points: most * u32::from(solved), text });
        }
    }
    Ok(rows)
}

fn check_link(
    catalogue: &Catalogue,
    assignment: &str,
    link: &str,
    student: Option<&str>,
) -> Result<Grade> {
    let exercise = Exercise::open(assignment, student)?;
    let Some(answer) = field(link, "answer") else {
        return Ok(Grade::new(false, "there is no link with an answer"));
    };
    if student.is_none() && !exercise.variants.is_empty() {
        return Ok(Grade::new(false, "the link names no student, so its variant is unknown"));
    }
    exercise.task.check(catalogue, &answer)
}

/// Returns a field of a link's fragment, percent-decoded. A `+` stands for a space.
fn field(link: &str, key: &str) -> Option<String> {
    let mut fields = link.split_once('#')?.1.split('&');
    let value = fields.find_map(|field| field.strip_prefix(key)?.strip_prefix('='))?;
    let value = value.replace('+', " ");
    let decoded = percent_encoding::percent_decode_str(&value).decode_utf8_lossy();
    Some(decoded.trim().to_owned()).filter(|value| !value.is_empty())
}

/// Replaces control characters, so that a student's text cannot add a row to the table.
fn one_line(text: &str) -> String {
    text.lines().next().unwrap_or_default().replace(char::is_control, " ")
}

/// Lays out the points, of which an answer can get `most`.
pub fn table(rows: &[Row], most: u32) -> String {
    let width = |of: fn(&Row) -> &String| rows.iter().map(|row| of(row).chars().count()).max();
    let files = width(|row| &row.file).unwrap_or(0).max("file".len());
    let students = width(|row| &row.student).unwrap_or(0).max("student".len());
    let mut out = format!("{:<files$}  {:<students$}  points\n", "file", "student");
    for Row { file, student, points, text } in rows {
        let same = rows.iter().filter(|row| student_key(&row.student) == student_key(student));
        let twice = if student != "-" && same.count() > 1 { " (handed in twice)" } else { "" };
        let points = format!("{points} of {most}");
        let _ = writeln!(out, "{file:<files$}  {student:<students$}  {points:<6}  {text}{twice}");
    }
    out
}
