//! The program `quorate`.

use std::process::ExitCode;

fn main() -> ExitCode {
    quorate_cli::program().run()
}
