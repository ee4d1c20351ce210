//! End-to-end tests of `quorate-store`: they pass arguments and check the output and exit code.

mod auth;
mod backups;
mod closed_by_default;
mod cluster_end_to_end;
mod disasters;
mod members;
mod one_decision;
mod open_file_limit;
mod packaging;
mod program;
mod stored_data;
mod traitors;
mod users_files;

const PROGRAM: &str = env!("CARGO_BIN_EXE_quorate-store");

#[test]
fn the_short_help_of_every_command_fits_one_screen() {
    let names = quorate_terminal::executables::STORE.commands.iter().map(|(name, _)| *name);
    for command in names.chain(["completions", "man"]) {
        let short = program::run_args(&[command, "-h"]).out;
        assert!(short.lines().count() <= 45 && short.contains("Examples:"), "{short}");
        assert!(program::run_args(&[command, "--help"]).out.contains("Exit codes:"), "{command}");
    }
}

#[test]
fn transcripts() {
    let cases = trycmd::TestCases::new();
    cases.register_bin("quorate-store", std::path::Path::new(PROGRAM)).case("tests/*.trycmd");
}
