//! The program `quorate`.

use std::process::ExitCode;

fn main() -> ExitCode {
    quorate::Program::new().run()
}
