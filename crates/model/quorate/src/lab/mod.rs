//! `quorate lab`: the page in this folder, from a local server or as a file.
//!
//! The page asks this program itself, built as WebAssembly, so it needs no other server. It is one
//! file, which opens from disk and from any web server. The answers to its first questions are in
//! it, so that a run is shown before the program has started.

mod group;
mod page;
mod server;

use std::net::TcpListener;
use std::path::{Path, PathBuf};

use clap::Args;
use quorate_catalogue::Catalogue;
use serde_json::{Value as Json, json};

use self::group::{Attached, Group};
use crate::ask;
use crate::exercise;
use crate::explain::{catalog, museum};
use crate::input::args::RunArgs;
use crate::input::question::Question;
use crate::report::files;
use quorate_cli::failure::{Failure, exit};
use quorate_cli::output::print;

/// The options of `lab`.
#[derive(Args, Debug)]
pub(crate) struct LabArgs {
    /// An exercise to open: a name from `quorate exercise`, or a file
    #[arg(value_name = "EXERCISE|FILE")]
    subject: Option<String>,
    /// Write the page to this file, and serve nothing; to a folder, as its index.html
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
    /// Show the running group that `quorate up PROTOCOL --keep FOLDER` started
    #[arg(long, value_name = "FOLDER", conflicts_with_all = ["out", "exercise", "solution"])]
    attach: Option<PathBuf>,
}

/// The program that the page runs: WebAssembly, compressed, as `cargo xtask lab` makes it.
const PROGRAM: &[u8] = include_bytes!("quorate.wasm.gz");

/// The run that is there first.
const FIRST: [&str; 6] = ["run", "om", "-n", "3", "-f", "1"];
/// Where the page lets runs be written, for itself.
const RUN: &str = "/run.html";
/// Where the page has the exercise that was read from a file.
const EXERCISE: &str = "/exercise.toml";

/// Serves the page until Ctrl-C, or writes it.
pub(crate) fn lab(catalogue: &Catalogue, args: &LabArgs) -> Result<u8, Failure> {
    if PROGRAM.is_empty() {
        return Err(Failure::usage(
            "this build lacks the program for the page: run `cargo xtask lab`, and build again",
        ));
    }
    let subject = args.subject.as_deref();
    let page = |solved| Ok(page::page(PROGRAM, &first(catalogue, subject, solved)?));
    let written = [(&args.exercise, false), (&args.solution, true)];
    let written = written.into_iter().filter_map(|(file, solved)| Some((file.as_ref()?, solved)));
    let mut wrote = Vec::new();
    for (file, solved) in written {
        let text = match (file.extension().and_then(|end| end.to_str()), subject) {
            (Some("html"), _) => page(solved)?,
            (Some("md"), Some(subject)) => exercise::sheet(catalogue, subject, solved)?,
            _ => {
                let shown = file.display();
                return Err(Failure::usage(format!(
                    "{shown} is neither a page nor text: end its name in .html or .md"
                )));
            }
        };
        files::write(file, text.as_bytes())?;
        wrote.push(file.display().to_string());
    }
    if let Some(out) = &args.out {
        wrote.push(write(out, &page(false)?)?);
    }
    if !wrote.is_empty() {
        print(&format!("wrote {}\n", wrote.join(", ")))?;
        return Ok(exit::AS_EXPECTED);
    }
    if let Some(folder) = &args.attach {
        let group = Attached::new(folder)?;
        let page = page::page(PROGRAM, &json!({"attached": true, "answers": []}));
        serve(page, Some(&group))?;
        return Ok(exit::AS_EXPECTED);
    }
    serve(page(false)?, None)?;
    Ok(exit::AS_EXPECTED)
}

/// What the page reads at its start: what to show, and the answers to its first questions.
fn first(catalogue: &Catalogue, subject: Option<&str>, solved: bool) -> Result<Json, Failure> {
    let args = RunArgs { question: Question::new(3, 1).protocol("om"), ..RunArgs::default() };
    let trace = ask::run(catalogue, &args)?.report.trace;
    let picture = trace.map(|trace| quorate_diagram::html(&trace)).unwrap_or_default();
    let answer = |words: &[&str], out: String, files: Json| {
        let answer = json!({"code": 0, "out": out, "err": "", "files": files});
        json!({"words": words, "answer": answer})
    };
    let run: Vec<&str> = FIRST.into_iter().chain(["--html", RUN, "-q"]).collect();
    let (all, mistakes) = (catalog::list_json(catalogue), museum::list_json(catalogue));
    let answers = [
        answer(&["list", "--format", "json"], all.to_string(), json!({})),
        answer(&["list", "--museum", "--format", "json"], mistakes.to_string(), json!({})),
        answer(&run, String::new(), json!({RUN: picture})),
    ];
    let (name, files) = match subject {
        Some(subject) if Path::new(subject).extension().is_some() => {
            let text = exercise::text(subject)?;
            (Some(EXERCISE), json!({EXERCISE: text}))
        }
        Some(subject) => {
            exercise::text(subject)?;
            (Some(subject), json!({}))
        }
        None => (None, json!({})),
    };
    Ok(json!({
        "run": FIRST, "answers": answers, "exercise": name, "files": files, "solved": solved,
    }))
}

/// Writes the page, and returns where it is.
fn write(out: &Path, page: &str) -> Result<String, Failure> {
    let is_file = out.extension().is_some_and(|end| end == "html");
    let file = if is_file { out.to_owned() } else { out.join("index.html") };
    if !is_file {
        std::fs::create_dir_all(out).map_err(|error| {
            Failure::file(format!("{} cannot be created: {error}", out.display()))
        })?;
    }
    files::write(&file, page.as_bytes())?;
    Ok(file.display().to_string())
}

fn serve(page: String, group: Option<&dyn Group>) -> Result<(), Failure> {
    let failed = |error| Failure::file(format!("no port on this machine can be used: {error}"));
    let listener = TcpListener::bind("127.0.0.1:0").map_err(failed)?;
    let address = listener.local_addr().map_err(failed)?.to_string();
    print(&format!("the lab is at http://{address}/ until Ctrl-C\n"))?;
    server::Site { address, page, group }.serve(&listener);
    Ok(())
}
