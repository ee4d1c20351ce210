//! The project's development tasks: the rules that no other tool checks, and building the lab.
#![allow(clippy::print_stdout, clippy::print_stderr)]

mod lab;
mod tidy;

use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode};

const USAGE: &str = "\
usage: cargo xtask tidy   the project's rules beyond those of rustfmt and Clippy
       cargo xtask lab    the program for a browser";

fn main() -> ExitCode {
    let args: Vec<String> = std::env::args().skip(1).collect();
    let args: Vec<&str> = args.iter().map(String::as_str).collect();
    let passed = match args[..] {
        ["tidy"] => report(tidy::check_project(&root())),
        ["lab"] => report(lab::build(&root())),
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
