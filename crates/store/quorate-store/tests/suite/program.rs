//! Runs the program and captures its output.

use std::process::{Command, Stdio};

/// The exit code, standard output and standard error of one invocation.
#[derive(Debug)]
pub(crate) struct ProgramOutput {
    pub(crate) code: i32,
    pub(crate) out: String,
    pub(crate) err: String,
}

impl ProgramOutput {
    /// Parses standard output, which must consist of one JSON value.
    pub(crate) fn json(&self) -> serde_json::Value {
        serde_json::from_str(&self.out).unwrap_or_else(|error| panic!("{error} in {self:#?}"))
    }
}

/// Runs the program as on a terminal of 80 columns.
pub(crate) fn run_args(args: &[&str]) -> ProgramOutput {
    let mut command = Command::new(crate::PROGRAM);
    let out = command.args(args).env("COLUMNS", "80").stdin(Stdio::null()).output();
    let out = out.expect("the program starts");
    let text = |bytes| String::from_utf8(bytes).expect("the program prints UTF-8");
    let code = out.status.code().expect("the program ends by itself");
    ProgramOutput { code, out: text(out.stdout), err: text(out.stderr) }
}
