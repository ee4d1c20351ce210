//! The program `quorate-store`, with the built-in protocols.

use quorate::Catalogue;
use quorate_terminal::executables::STORE;

fn main() -> std::process::ExitCode {
    STORE.main(|| quorate_store::run(&|| Catalogue::known().clone()))
}
