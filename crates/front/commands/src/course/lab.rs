//! `quorate lab`: serves the lab's page on this machine, or writes it to a file.

use std::net::TcpListener;
use std::path::{Path, PathBuf};

use clap::Args;
use quorate_course::exercise::Exercise;
use quorate_course::lab::page::{Audience, PORT, Page};
use quorate_terminal::command_error::exit;
use quorate_terminal::file_io;
use quorate_terminal::output::print;

use super::http_server::LabHttpServer;
use super::lab_worker::{self, Workers};
use crate::failure::Failure;
use crate::interpreter::Protocols;

/// The options of the `lab` command, which serves or exports a web page for exploring runs.
#[derive(Args, Debug)]
pub(crate) struct LabArgs {
    /// What to open: a chapter, an exercise, an exercise file, or a link from another lab
    /// [default: the course]
    #[arg(value_name = "NAME|FILE|LINK")]
    subject: Vec<String>,
    /// The port on this machine [default: 7867, or any free one if that is taken]
    #[arg(long, value_name = "PORT", conflicts_with_all = ["out", "exercise", "solution"])]
    port: Option<u16>,
    /// Show the chapters as slides, without their exercises
    #[arg(long, conflicts_with_all = ["exercise", "solution"])]
    slides: bool,
    /// Show only the variant of the exercise that this student gets, without its solution
    #[arg(long, value_name = "NAME", requires = "subject")]
    student: Option<String>,
    /// Write the page to this file, or to index.html in this folder, instead of serving it
    ///
    /// The page opens from disk and needs no network. It contains the checker as WebAssembly. A
    /// release has that built in; otherwise QUORATE_LAB_WASM names what `cargo xtask lab` builds.
    /// Slides need neither: without the checker they play their runs, but cannot change them.
    #[arg(long, value_name = "FILE|FOLDER")]
    out: Option<PathBuf>,
    /// Write the exercise for students: lab.html is a page, sheet.md is text to print
    #[arg(long, value_name = "FILE", requires = "subject")]
    exercise: Option<PathBuf>,
    /// Write the exercise with its solution, as a page or as text
    #[arg(long, value_name = "FILE", requires = "subject")]
    solution: Option<PathBuf>,
    /// Answer the call of the page that is on standard input
    #[arg(long, hide = true, exclusive = true)]
    call: bool,
}

/// Serves the page until Ctrl-C, or writes it to files.
pub(crate) fn lab(protocols: &Protocols<'_>, args: &LabArgs) -> Result<u8, Failure> {
    let catalogue = &protocols.catalogue;
    if args.call {
        return lab_worker::answer_call(catalogue);
    }
    let (subject, fragment) = without_link(&args.subject);
    if !fragment.is_empty() && [&args.out, &args.exercise, &args.solution] != [&None; 3] {
        return Err(Failure::usage("a link can only be opened, and not written to a file"));
    }

    let (name, student) = (super::name(catalogue, subject), args.student.as_deref());
    // A sheet is made of an exercise, which may have the name of its chapter.
    let is_for_student = student.is_some() && !args.slides;
    let is_sheet = args.exercise.is_some() || args.solution.is_some() || is_for_student;
    let chapter = name.as_ref().filter(|_| !is_sheet).and_then(|it| Some(it.for_lab()?.name));
    let exercise = name.as_ref().filter(|_| chapter.is_none()).map(|it| it.for_exercise());
    let page = Page { chapter, exercise: exercise.transpose()?, student, slides: args.slides };
    // No file is written unless all can be made.
    let mut files = Vec::new();
    for (file, audience) in
        [(&args.exercise, Audience::Student), (&args.solution, Audience::Teacher)]
    {
        let (Some(file), Some(name)) = (file, page.exercise) else { continue };
        let shown = file.display().to_string();
        let ending = file.extension().unwrap_or_default().to_ascii_lowercase();
        let text = match ending.to_str() {
            Some("html") => page.standalone(catalogue, audience)?,
            Some("md") => Exercise::open(name, student)?.sheet(
                catalogue,
                name,
                audience == Audience::Teacher,
            )?,
            _ => {
                return Err(Failure::usage(format!(
                    "{shown} is neither a page nor text: end its name in .html or .md"
                )));
            }
        };
        files.push((file.clone(), text));
    }
    if let Some(out) = &args.out {
        let text = page.standalone(catalogue, page.audience())?;
        files.push((page_file(out)?, text));
    }
    let paths: Vec<&Path> = files.iter().map(|(file, _)| file.as_path()).collect();
    for (at, path) in paths.iter().enumerate() {
        let mut others = paths[..at].to_vec();
        others.extend(page.exercise.map(Path::new));
        file_io::check_output(path, &others)?;
    }
    files.iter().try_for_each(|(file, text)| file_io::write(file, text.as_bytes()))?;
    let wrote: Vec<String> = paths.iter().map(|path| path.display().to_string()).collect();
    match wrote.is_empty() {
        true => {
            let workers = Workers::new(protocols.python.is_some())?;
            serve(page.served(catalogue)?, workers, args.port, fragment)?;
        }
        false => print(&format!("wrote {}\n", wrote.join(", ")))?,
    }
    Ok(exit::AS_EXPECTED)
}

/// Splits off a link at the end of the words. Only its fragment matters, which begins with `#`,
/// because the rest is the address of somebody else's lab.
fn without_link(words: &[String]) -> (&[String], &str) {
    if let [others @ .., last] = words
        && let Some(start) = last.find('#')
        && (start == 0 || last.contains("://"))
    {
        return (others, &last[start..]);
    }
    (words, "")
}

/// Returns `out` if it names a page. Otherwise it is made as a folder, and gets `index.html`.
fn page_file(out: &Path) -> Result<PathBuf, Failure> {
    let end = out.extension().unwrap_or_default().to_ascii_lowercase();
    if end == "html" || end == "htm" {
        return Ok(out.to_owned());
    }
    std::fs::create_dir_all(out)
        .map_err(|error| Failure::file(format!("{} cannot be created: {error}", out.display())))?;
    Ok(out.join("index.html"))
}

fn serve(page: String, workers: Workers, port: Option<u16>, fragment: &str) -> Result<(), Failure> {
    let failed = |error| match port {
        Some(port) => Failure::file(format!("port {port} cannot be used: {error}; take another")),
        None => Failure::file(format!("no port on this machine can be used: {error}")),
    };
    let bind = |port: u16| TcpListener::bind(("127.0.0.1", port));
    let listener = port.map_or_else(|| bind(PORT).or_else(|_| bind(0)), bind).map_err(failed)?;
    let address = listener.local_addr().map_err(failed)?.to_string();
    let server = LabHttpServer::new(address, page, workers)?;
    print(&format!("the lab is at {}{fragment} until Ctrl-C\n", server.url()))?;
    server.serve(&listener);
    Ok(())
}
