//! Grades the links that students copied from the lab.

use std::collections::BTreeMap;
use std::fmt::Write;
use std::io::Read;
use std::path::Path;

use quorate::{Catalogue, Error, Result};
use quorate_files::{ReadError, excerpt};
use serde::Serialize;

use super::files::{printable, quoted};
use super::{Exercise, Grade, student_key};

/// The largest file of links, in bytes.
const FILE_BYTES_MAX: u64 = 16 << 20;

/// The longest link, in bytes.
const LINK_BYTES_MAX: usize = 64 << 10;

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
        let is_link = given.contains('#') && !Path::new(given).is_file();
        let (file, text) = if is_link { ("-", given.clone()) } else { (&**given, read(given)?) };

        // Links come in HTML, in Markdown, at the end of sentences, and in UTF-16 without its mark.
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
            rows.push(Row {
                file: printable(file),
                student: first_line(student.as_deref().unwrap_or("-")),
                points: most * u32::from(solved),
                text: first_line(&text),
            });
        }
    }
    Ok(rows)
}

/// Reads a file of links. A link is ASCII, so the mail around it may be in any encoding.
fn read(file: &str) -> Result<String> {
    let path = Path::new(file);
    if path.is_dir() {
        let files = Path::new(&*quoted(file)).join("*");
        let text = format!("{file} is a folder: name its files, as in {}", files.display());
        return Err(Error::question(text));
    }

    let failed = |error: ReadError| Error::File(error.to_string());
    let mut bytes = Vec::new();
    let text = quorate_files::open_text(path).map_err(failed)?;
    text.take(FILE_BYTES_MAX + 1).read_to_end(&mut bytes).map_err(Error::reading(file))?;
    if bytes.len() as u64 > FILE_BYTES_MAX {
        return Err(failed(ReadError::TooLarge(path.into(), FILE_BYTES_MAX)));
    }
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}

fn check_link(
    catalogue: &Catalogue,
    assignment: &str,
    link: &str,
    student: Option<&str>,
) -> Result<Grade> {
    if link.len() > LINK_BYTES_MAX {
        let limit = LINK_BYTES_MAX >> 10;
        return Ok(Grade::new(false, format!("the link is too long: the limit is {limit} KiB")));
    }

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

/// Returns what the table shows of a text that a student has chosen.
fn first_line(text: &str) -> String {
    printable(&excerpt(text.lines().next().unwrap_or_default()))
}

/// Lays out the points, of which an answer can get `most`.
pub fn table(rows: &[Row], most: u32) -> String {
    let width = |of: fn(&Row) -> &String| rows.iter().map(|row| of(row).chars().count()).max();
    let files = width(|row| &row.file).unwrap_or(0).max("file".len());
    let students = width(|row| &row.student).unwrap_or(0).max("student".len());

    let mut links_of: BTreeMap<String, usize> = BTreeMap::new();
    for row in rows {
        *links_of.entry(student_key(&row.student)).or_default() += 1;
    }

    let mut out = format!("{:<files$}  {:<students$}  points\n", "file", "student");
    for Row { file, student, points, text } in rows {
        let is_repeated = student != "-" && links_of[&student_key(student)] > 1;
        let twice = if is_repeated { " (handed in twice)" } else { "" };
        let points = format!("{points} of {most}");
        let _ = writeln!(out, "{file:<files$}  {student:<students$}  {points:<6}  {text}{twice}");
    }
    out
}
