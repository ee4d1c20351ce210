//! The program as its users meet it: words in, text and exit codes out.

mod drives;
mod histories;
#[allow(dead_code)]
#[path = "../../../../model/quorate/tests/suite/program.rs"]
mod program;
mod raft_logs;

const PROGRAM: &str = env!("CARGO_BIN_EXE_quorate-test");

#[test]
fn the_short_help_of_every_command_fits_one_screen() {
    program::commands().iter().for_each(|command| program::check_help(command));
}
