//! Runs the program in a folder, as a user does, and with the nodes of `exercises.py`.

use std::path::Path;
use std::process::{Command, Stdio};

use crate::program::{ProgramOutput, split, temp_folder};

pub(crate) const EXERCISES: &str =
    concat!(env!("CARGO_MANIFEST_DIR"), "/../maelstrom/tests/nodes/exercises.py");

/// Runs a command line in `folder`. The word `NODE` stands for Python with `exercises.py`.
pub(crate) fn run_in(folder: &Path, line: &str) -> ProgramOutput {
    let mut command = Command::new(crate::PROGRAM);
    for word in split(line) {
        match word.as_str() {
            "NODE" => command.args(["python3", "-BS", EXERCISES]),
            _ => command.arg(word),
        };
    }
    let output = command.current_dir(folder).stdin(Stdio::null()).output().expect("it starts");
    let text = |bytes| String::from_utf8(bytes).expect("the program prints UTF-8");
    let code = output.status.code().expect("the program ends by itself");
    ProgramOutput { code, out: text(output.stdout), err: text(output.stderr) }
}

/// Runs a command line in an empty folder.
pub(crate) fn run_alone(line: &str) -> ProgramOutput {
    run_in(&temp_folder("empty"), line)
}

/// Asserts the exit code, and a phrase of the output, wherever its lines are broken.
#[track_caller]
pub(crate) fn assert_says(output: &ProgramOutput, code: i32, phrase: &str) {
    let words = Vec::from_iter(output.out.split_whitespace().chain(output.err.split_whitespace()));
    assert!(output.code == code && words.join(" ").contains(phrase), "{phrase}: {output:#?}");
}

pub(crate) fn read(path: impl AsRef<Path>) -> String {
    std::fs::read_to_string(path).expect("the file is there")
}
