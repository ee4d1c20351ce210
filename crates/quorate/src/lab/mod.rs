//! `quorate lab`: serves the interactive web page in this folder locally, or writes it to a file.
//!
//! The page runs this program compiled to WebAssembly, so it needs no backend. It is a single file
//! that opens from disk or from any web server. The output of its first commands is embedded, so
//! that a run is shown before the WebAssembly module has started.

mod html_bundle;
mod http_server;

use std::net::TcpListener;
use std::path::{Path, PathBuf};

use clap::Args;
use quorate_catalogue::Catalogue;
use serde_json::{Value as Json, json};

use crate::commands;
use crate::course::Chapter;
use crate::exercise;
use crate::explain::{describe_catalogue, museum};
use crate::input::args::RunArgs;
use crate::input::question::Question;
use crate::report::trace_files;
use quorate_cli::command_error::{CommandError, exit};
use quorate_cli::output::print;

/// The options of the `lab` command, which serves or exports a web page for exploring runs.
#[derive(Args, Debug)]
pub(crate) struct LabArgs {
    /// What to open: a chapter, an exercise, or an exercise file [default: the course]
    #[arg(value_name = "NAME|FILE")]
    subject: Option<String>,
    /// The port on this machine [default: any free one]
    #[arg(long, value_name = "PORT", conflicts_with_all = ["out", "exercise", "solution"])]
    port: Option<u16>,
    /// Show the chapters as slides: large type, no tools, and the arrow keys to go on
    #[arg(long, conflicts_with_all = ["exercise", "solution"])]
    slides: bool,
    /// Write the variant of the exercise that this student gets
    #[arg(long, value_name = "NAME", requires = "subject")]
    student: Option<String>,
    /// Write the page to this file, or to index.html in this folder, instead of serving it
    ///
    /// The page opens from disk and needs no network.
    #[arg(long, value_name = "FILE|FOLDER")]
    out: Option<PathBuf>,
    /// Write the exercise for students: lab.html is a page, sheet.md is text to print
    #[arg(long, value_name = "FILE", requires = "subject")]
    exercise: Option<PathBuf>,
    /// Write the exercise with its solution, as a page or as text
    #[arg(long, value_name = "FILE", requires = "subject")]
    solution: Option<PathBuf>,
}

/// This program as gzipped WebAssembly, built by `cargo xtask lab`.
const WASM_PROGRAM: &[u8] = include_bytes!("quorate.wasm.gz");

/// The command whose run the interactive web page shows on opening.
const INITIAL_RUN: [&str; 6] = ["run", "om", "-n", "3", "-f", "1"];
/// The path, in the web page's virtual file system, to which the HTML diagram of a run is written.
const RUN_PAGE_PATH: &str = "/run.html";
/// The path, in the web page's virtual file system, of an exercise that was read from a file.
const EXERCISE_PATH: &str = "/exercise.toml";

/// Who a page is for.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Audience {
    /// A solution is shown on request.
    Anybody,
    /// The page has one exercise, without its solution.
    Student,
    /// The page has one exercise, and opens with its solution.
    Teacher,
}

/// Serves the interactive web page until Ctrl-C, or writes it to a file. Returns the exit code.
pub(crate) fn lab(catalogue: &Catalogue, args: &LabArgs) -> Result<u8, CommandError> {
    if WASM_PROGRAM.is_empty() {
        return Err(CommandError::usage(
            "this build lacks the program for the page: run `cargo xtask lab`, and build again",
        ));
    }
    let subject = args.subject.as_deref();
    let page =
        |audience| Ok(html_bundle::page(WASM_PROGRAM, &initial_data(catalogue, args, audience)?));
    let outputs = [(&args.exercise, Audience::Student), (&args.solution, Audience::Teacher)];
    let outputs =
        outputs.into_iter().filter_map(|(file, audience)| Some((file.as_ref()?, audience)));
    let mut wrote = Vec::new();
    for (file, audience) in outputs {
        let text = match (file.extension().and_then(|end| end.to_str()), subject) {
            (Some("html"), _) => page(audience)?,
            (Some("md"), Some(subject)) => {
                let read = exercise::read(subject, args.student.as_deref())?;
                exercise::sheet(catalogue, subject, &read, audience == Audience::Teacher)?
            }
            _ => {
                let shown = file.display();
                return Err(CommandError::usage(format!(
                    "{shown} is neither a page nor text: end its name in .html or .md"
                )));
            }
        };
        trace_files::write(file, text.as_bytes())?;
        wrote.push(file.display().to_string());
    }
    if let Some(out) = &args.out {
        wrote.push(write(out, &page(Audience::Anybody)?)?);
    }
    if !wrote.is_empty() {
        print(&format!("wrote {}\n", wrote.join(", ")))?;
        return Ok(exit::AS_EXPECTED);
    }
    serve(page(Audience::Anybody)?, args.port)?;
    Ok(exit::AS_EXPECTED)
}

/// Returns the start-up data of the interactive web page: what to show, and the precomputed output
/// of its first commands.
fn initial_data(
    catalogue: &Catalogue,
    lab: &LabArgs,
    audience: Audience,
) -> Result<Json, CommandError> {
    let args = RunArgs { question: Question::new(3, 1).protocol("om"), ..RunArgs::default() };
    let trace = commands::run(catalogue, &args)?.report.trace;
    let picture = trace.map(|trace| quorate_diagram::html(&trace)).unwrap_or_default();
    let answer = |arguments: &[&str], out: String, files: Json| {
        let answer = json!({"code": 0, "out": out, "err": "", "files": files});
        json!({"words": arguments, "answer": answer})
    };
    let run: Vec<&str> = INITIAL_RUN.into_iter().chain(["--html", RUN_PAGE_PATH, "-q"]).collect();
    let (all, mutants) = (describe_catalogue::list_json(catalogue), museum::list_json(catalogue));
    let mut answers = vec![
        answer(&["list", "--format", "json"], all.to_string(), json!({})),
        answer(&["list", "--museum", "--format", "json"], mutants.to_string(), json!({})),
        answer(&run, String::new(), json!({RUN_PAGE_PATH: picture})),
    ];
    let (chapters, student) = (Chapter::all()?, lab.student.as_deref());
    let is_chapter =
        |it: &&str| audience == Audience::Anybody && chapters.iter().any(|one| one.name == *it);
    let mut data = json!({
        "run": INITIAL_RUN, "chapter": lab.subject.as_deref().filter(is_chapter), "files": {},
        "course": course_json(catalogue, &chapters)?, "student": student, "slides": lab.slides,
        "solved": audience == Audience::Teacher, "sheet": audience == Audience::Student,
    });
    if let Some(subject) = lab.subject.as_deref().filter(|it| !is_chapter(it)) {
        let read = exercise::read(subject, student)?;
        data["exercise"] = EXERCISE_PATH.into();
        match exercise::source(subject, audience != Audience::Student)? {
            Some(text) => data["files"][EXERCISE_PATH] = text.into(),
            None if student.is_none() && !read.variants.is_empty() => {
                return Err(CommandError::usage(
                    "a page with all variants would contain the answers: add --student NAME",
                ));
            }
            None => {
                let mut task = exercise::lab_json(catalogue, EXERCISE_PATH, &read)?;
                task["task"]["lesson"] = "".into();
                let mut line = vec!["exercise", EXERCISE_PATH, "--format", "json"];
                line.extend(student.into_iter().flat_map(|it| ["--student", it]));
                answers.push(answer(&line, task.to_string(), json!({})));
            }
        }
    }
    data["answers"] = answers.into();
    Ok(data)
}

/// Returns the chapters, each with the runs of its card, so that these need no WebAssembly.
fn course_json(catalogue: &Catalogue, chapters: &[Chapter]) -> Result<Json, CommandError> {
    let with_cover = |chapter: &Chapter| {
        let mut json = chapter.json()?;
        let traces = chapter.scenes[chapter.cover].traces(catalogue)?;
        json["picture"] = json!(traces.last());
        Ok(json)
    };
    chapters.iter().map(with_cover).collect()
}

/// Writes the interactive web page to the file `out`, or to `index.html` in that folder, and
/// returns its path.
fn write(out: &Path, page: &str) -> Result<String, CommandError> {
    let is_file = out.extension().is_some_and(|end| end == "html");
    let file = if is_file { out.to_owned() } else { out.join("index.html") };
    if !is_file {
        std::fs::create_dir_all(out).map_err(|error| {
            CommandError::file(format!("{} cannot be created: {error}", out.display()))
        })?;
    }
    trace_files::write(&file, page.as_bytes())?;
    Ok(file.display().to_string())
}

fn serve(page: String, port: Option<u16>) -> Result<(), CommandError> {
    let failed = |error| match port {
        Some(port) => {
            CommandError::file(format!("port {port} cannot be used: {error}; take another"))
        }
        None => CommandError::file(format!("no port on this machine can be used: {error}")),
    };
    let listener = TcpListener::bind(("127.0.0.1", port.unwrap_or(0))).map_err(failed)?;
    let address = listener.local_addr().map_err(failed)?.to_string();
    print(&format!("the lab is at http://{address}/ until Ctrl-C\n"))?;
    http_server::LabHttpServer { address, page }.serve(&listener);
    Ok(())
}
