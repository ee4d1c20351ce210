//! End-to-end tests of `quorate-test`: arguments in, output and exit codes out.

mod drive_command;
mod drive_files;
mod drive_like_maelstrom;
mod judge_command;
mod judge_inputs;
mod limits;
#[allow(dead_code)]
#[path = "../../../../front/cli/tests/suite/program.rs"]
mod program;
mod stored_files;
mod support;
mod versioned_puts;

const PROGRAM: &str = env!("CARGO_BIN_EXE_quorate-test");

#[test]
fn the_short_help_of_every_command_fits_one_screen() {
    program::commands().iter().for_each(|command| program::check_help(command));
}

#[test]
fn transcripts() {
    let cases = trycmd::TestCases::new();
    cases.register_bin("quorate-test", std::path::Path::new(PROGRAM)).case("tests/*.trycmd");
}
