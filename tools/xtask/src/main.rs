//! The project's own tools: rules that the compiler leaves out, the guide, a new protocol.
#![allow(clippy::print_stdout, clippy::print_stderr)]

mod circles;
mod files;
mod finding;
mod guide;
mod lab;
mod new_protocol;
mod source;
mod text;

use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode};

use files::{check, project_files};
use finding::Finding;

const USAGE: &str = "\
usage: cargo xtask tidy [--sources]   formatting, clippy, the project's own rules (or these alone)
       cargo xtask guide              every command of the guides in docs/ and README.md
       cargo xtask lab                the program for a browser
       cargo xtask new-protocol NAME  a program with a protocol of your own, in examples/NAME;
                                      with a path as NAME, a crate outside this repository";

fn main() -> ExitCode {
    let words: Vec<String> = std::env::args().skip(1).collect();
    let words: Vec<&str> = words.iter().map(String::as_str).collect();
    let passed = match words[..] {
        ["tidy"] => [formatted(), linted(), tidy(&root())].iter().all(|passed| *passed),
        ["tidy", "--sources"] => tidy(&root()),
        ["guide"] => guide::follow(&root()),
        ["lab"] => told(lab::build(&root())),
        ["new-protocol", name] => match new_protocol::write(&root(), name) {
            Ok(folder) => {
                let folder = folder.canonicalize().unwrap_or(folder);
                println!(
                    "wrote {}: change src/main.rs, and try cargo run -- list",
                    folder.display()
                );
                true
            }
            Err(why) => {
                eprintln!("{why}");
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

/// Prints what was done or why it was not; true if it was.
fn told(done: Result<String, String>) -> bool {
    match &done {
        Ok(what) => println!("{what}"),
        Err(why) => eprintln!("{why}"),
    }
    done.is_ok()
}

/// The root of the workspace, wherever the command was given.
fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..")
}

fn formatted() -> bool {
    runs(cargo().args(["fmt", "--all", "--check"]))
}

/// Clippy also knows of public items without a comment: `missing_docs` is on in every crate.
fn linted() -> bool {
    runs(cargo().args(["clippy", "--workspace", "--all-targets", "--", "-D", "warnings"]))
}

fn cargo() -> Command {
    Command::new(std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into()))
}

fn runs(command: &mut Command) -> bool {
    match command.current_dir(root()).status() {
        Ok(status) => status.success(),
        Err(error) => {
            eprintln!("{}: {error}", command.get_program().to_string_lossy());
            false
        }
    }
}

/// Checks every file of the project and prints what is wrong; true if nothing is.
fn tidy(root: &Path) -> bool {
    let files = match project_files(root) {
        Ok(files) => files,
        Err(error) => {
            eprintln!("cannot read the project: {error}");
            return false;
        }
    };
    let mut findings: Vec<Finding> =
        files.iter().flat_map(|(path, text)| check(path, text)).collect();
    findings.extend(circles::circles(&files));
    for finding in &findings {
        println!("{finding}");
    }
    match findings.len() {
        0 => println!("tidy: {} files, nothing to object to", files.len()),
        found => println!("tidy: {} files, {found} findings", files.len()),
    }
    findings.is_empty()
}
