//! The program `quorate-store`.

use quorate_terminal::executables::STORE;

fn main() -> std::process::ExitCode {
    STORE.main(quorate_store::run)
}
