//! The project's development tasks: the rules that no other tool checks, soak runs, and the lab.
#![allow(clippy::print_stdout, clippy::print_stderr)]

mod cycles;
mod lab;
mod soak;
mod tidy;

use std::env;
use std::ffi::OsStr;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode};

use clap::Parser;

/// The development tasks of Quorate
#[derive(Parser)]
#[command(name = "cargo xtask", bin_name = "cargo xtask")]
enum Task {
    /// Check the project's rules beyond those of rustfmt and Clippy
    Tidy,
    /// Run the tests at full size, as units with new seeds, and record the seeds that fail
    Soak(soak::Args),
    /// Build the lab's static page, in target/lab
    Lab,
}

fn main() -> ExitCode {
    let passed = match Task::parse() {
        Task::Tidy => report(tidy::check_project(&root())),
        Task::Lab => report(lab::build(&root())),
        Task::Soak(args) => match soak::run(&args) {
            Ok(passed) => passed,
            Err(error) => {
                eprintln!("error: {error:#}");
                return ExitCode::from(2);
            }
        },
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
    command(env::var_os("CARGO").unwrap_or_else(|| "cargo".into()))
}

/// Returns a command without the variables by which `cargo run` describes this package. Some build
/// scripts watch them, and would run again whenever a build is started in another way.
fn command(program: impl AsRef<OsStr>) -> Command {
    let mut command = Command::new(program);
    let is_ours =
        |name: &str| name.starts_with("CARGO_PKG_") || name.starts_with("CARGO_MANIFEST_");
    for (name, _) in env::vars_os().filter(|(name, _)| is_ours(&name.to_string_lossy())) {
        command.env_remove(name);
    }
    command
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
