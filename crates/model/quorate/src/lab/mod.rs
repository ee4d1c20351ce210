//! `quorate lab`: serves the interactive web page in this folder locally, or writes it to a file.
//!
//! The page runs this program compiled to WebAssembly, so it needs no backend. It is a single file
//! that opens from disk or from any web server. The output of its first commands is embedded, so
//! that a run is shown before the WebAssembly module has started.

mod cluster_control;
mod html_bundle;
mod http_server;

use std::net::TcpListener;
use std::path::{Path, PathBuf};

use clap::Args;
use quorate_catalogue::Catalogue;
use serde_json::{Value as Json, json};

use self::cluster_control::{AttachedCluster, ClusterControl};
use crate::commands;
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
    /// An exercise to open: a name from `quorate exercise`, or a file
    #[arg(value_name = "EXERCISE|FILE")]
    subject: Option<String>,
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
    /// Show the running group that `quorate up PROTOCOL --keep FOLDER` started
    #[arg(long, value_name = "FOLDER", conflicts_with_all = ["out", "exercise", "solution"])]
    attach: Option<PathBuf>,
}

/// This program as gzipped WebAssembly, built by `cargo xtask lab`.
const WASM_PROGRAM: &[u8] = include_bytes!("quorate.wasm.gz");

/// The command whose run the interactive web page shows on opening.
const INITIAL_RUN: [&str; 6] = ["run", "om", "-n", "3", "-f", "1"];
/// The path, in the web page's virtual file system, to which the HTML diagram of a run is written.
const RUN_PAGE_PATH: &str = "/run.html";
/// The path, in the web page's virtual file system, of an exercise that was read from a file.
const EXERCISE_PATH: &str = "/exercise.toml";

/// Serves the interactive web page until Ctrl-C, or writes it to a file. Returns the exit code.
pub(crate) fn lab(catalogue: &Catalogue, args: &LabArgs) -> Result<u8, CommandError> {
    if WASM_PROGRAM.is_empty() {
        return Err(CommandError::usage(
            "this build lacks the program for the page: run `cargo xtask lab`, and build again",
        ));
    }
    let subject = args.subject.as_deref();
    let page =
        |solved| Ok(html_bundle::page(WASM_PROGRAM, &initial_data(catalogue, subject, solved)?));
    let outputs = [(&args.exercise, false), (&args.solution, true)];
    let outputs = outputs.into_iter().filter_map(|(file, solved)| Some((file.as_ref()?, solved)));
    let mut wrote = Vec::new();
    for (file, solved) in outputs {
        let text = match (file.extension().and_then(|end| end.to_str()), subject) {
            (Some("html"), _) => page(solved)?,
            (Some("md"), Some(subject)) => exercise::sheet(catalogue, subject, solved)?,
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
        wrote.push(write(out, &page(false)?)?);
    }
    if !wrote.is_empty() {
        print(&format!("wrote {}\n", wrote.join(", ")))?;
        return Ok(exit::AS_EXPECTED);
    }
    if let Some(folder) = &args.attach {
        let group = AttachedCluster::new(folder)?;
        let page = html_bundle::page(WASM_PROGRAM, &json!({"attached": true, "answers": []}));
        serve(page, Some(&group))?;
        return Ok(exit::AS_EXPECTED);
    }
    serve(page(false)?, None)?;
    Ok(exit::AS_EXPECTED)
}

/// Returns the start-up data of the interactive web page: what to show, and the precomputed output
/// of its first commands.
fn initial_data(
    catalogue: &Catalogue,
    subject: Option<&str>,
    solved: bool,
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
    let answers = [
        answer(&["list", "--format", "json"], all.to_string(), json!({})),
        answer(&["list", "--museum", "--format", "json"], mutants.to_string(), json!({})),
        answer(&run, String::new(), json!({RUN_PAGE_PATH: picture})),
    ];
    let (name, files) = match subject {
        Some(subject) if Path::new(subject).extension().is_some() => {
            let text = exercise::text(subject)?;
            (Some(EXERCISE_PATH), json!({EXERCISE_PATH: text}))
        }
        Some(subject) => {
            exercise::text(subject)?;
            (Some(subject), json!({}))
        }
        None => (None, json!({})),
    };
    Ok(json!({
        "run": INITIAL_RUN, "answers": answers, "exercise": name, "files": files, "solved": solved,
    }))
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

fn serve(page: String, group: Option<&dyn ClusterControl>) -> Result<(), CommandError> {
    let failed =
        |error| CommandError::file(format!("no port on this machine can be used: {error}"));
    let listener = TcpListener::bind("127.0.0.1:0").map_err(failed)?;
    let address = listener.local_addr().map_err(failed)?.to_string();
    print(&format!("the lab is at http://{address}/ until Ctrl-C\n"))?;
    http_server::LabHttpServer { address, page, group }.serve(&listener);
    Ok(())
}
