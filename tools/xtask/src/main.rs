//! The project's development tasks: lint rules beyond the compiler's, checking the guides, building
//! the lab, and scaffolding a protocol.
#![allow(clippy::print_stdout, clippy::print_stderr)]

mod cycles;
mod files;
mod finding;
mod guide;
mod lab;
mod new_protocol;
mod source;
mod text_lints;

use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode};

use files::{check, project_files};
use finding::LintFinding;

const USAGE: &str = "\
usage: cargo xtask tidy [--sources]   formatting, clippy, the project's own rules (or these alone)
       cargo xtask guide              every command of the guides in docs/ and README.md
       cargo xtask lab                the program for a browser
       cargo xtask new-protocol NAME  a program with a protocol of your own, in examples/NAME;
                                      with a path as NAME, a crate outside this repository";

fn main() -> ExitCode {
    let args: Vec<String> = std::env::args().skip(1).collect();
    let args: Vec<&str> = args.iter().map(String::as_str).collect();
    let passed = match args[..] {
        ["tidy"] => [check_formatting(), run_clippy(), tidy(&root())].iter().all(|passed| *passed),
        ["tidy", "--sources"] => tidy(&root()),
        ["guide"] => guide::check_guides(&root()),
        ["lab"] => report(lab::build(&root())),
        ["new-protocol", name] => match new_protocol::write(&root(), name) {
            Ok(folder) => {
                let folder = folder.canonicalize().unwrap_or(folder);
                println!(
                    "wrote {}: change src/main.rs, and try cargo run -- list",
                    folder.display()
                );
                true
            }
            Err(error) => {
                eprintln!("{error}");
                return ExitCode::from(2);
            }
        },
        _ => {
            eprintln!("{USAGE}");
            return ExitCode::from(2);
        }
    };
    if passed { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}

/// Prints the result or the error of a task. Returns whether it succeeded.
fn report(result: Result<String, String>) -> bool {
    match &result {
        Ok(message) => println!("{message}"),
        Err(error) => eprintln!("{error}"),
    }
    result.is_ok()
}

/// Returns the workspace root, regardless of the current directory.
fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..")
}

fn check_formatting() -> bool {
    succeeds(cargo().args(["fmt", "--all", "--check"]))
}

/// Runs Clippy, which also reports undocumented public items: every crate enables `missing_docs`.
fn run_clippy() -> bool {
    succeeds(cargo().args(["clippy", "--workspace", "--all-targets", "--", "-D", "warnings"]))
}

fn cargo() -> Command {
    Command::new(std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into()))
}

fn succeeds(command: &mut Command) -> bool {
    match command.current_dir(root()).status() {
        Ok(status) => status.success(),
        Err(error) => {
            eprintln!("{}: {error}", command.get_program().to_string_lossy());
            false
        }
    }
}

/// Lints every file of the project and prints the findings. Returns whether there were none.
fn tidy(root: &Path) -> bool {
    let files = match project_files(root) {
        Ok(files) => files,
        Err(error) => {
            eprintln!("cannot read the project: {error}");
            return false;
        }
    };
    let mut findings: Vec<LintFinding> =
        files.iter().flat_map(|(path, text)| check(path, text)).collect();
    findings.extend(cycles::import_cycles(&files));
    for finding in &findings {
        println!("{finding}");
    }
    match findings.len() {
        0 => println!("tidy: {} files, nothing to object to", files.len()),
        found => println!("tidy: {} files, {found} findings", files.len()),
    }
    findings.is_empty()
}
