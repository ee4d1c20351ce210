//! One named test for each transcript, and for each protocol, erratum, chapter and command.

mod catalogue;
mod options;
#[expect(dead_code, reason = "several suites share these helpers")]
#[path = "../suite/program.rs"]
mod program;
mod regressions;
mod schema;
mod short_verdicts;
mod transcript;

use std::process::ExitCode;

use libtest_mimic::{Arguments, Trial};

const PROGRAM: &str = env!("CARGO_BIN_EXE_quorate");

/// Returns a test that passes unless `test` panics.
fn trial(name: String, test: impl FnOnce() + Send + 'static) -> Trial {
    Trial::test(name, || {
        test();
        Ok(())
    })
}

/// Under three other names, this executable is a program that the tests start.
fn main() -> ExitCode {
    let called_as = std::env::args().next().unwrap_or_default();
    match called_as.rsplit('/').next() {
        Some("regressions") => regressions::main(),
        Some("users-program") => regressions::main_without_built_in(),
        Some("trycmd") => transcript::compare(),
        _ => {
            let mut trials = transcript::trials();
            trials.extend(catalogue::trials());
            trials.extend(options::trials());
            trials.extend(short_verdicts::trials());
            libtest_mimic::run(&Arguments::from_args(), trials).exit_code()
        }
    }
}
