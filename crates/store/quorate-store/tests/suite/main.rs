//! End-to-end tests of `quorate-store`: they pass arguments and check the output and exit code.

mod auth;
mod backups;
mod cluster_end_to_end;
mod members;
mod open_file_limit;
#[allow(dead_code)]
#[path = "../../../../quorate/tests/suite/program.rs"]
mod program;
mod traitors;

const PROGRAM: &str = env!("CARGO_BIN_EXE_quorate-store");

#[test]
fn the_short_help_of_every_command_fits_one_screen() {
    program::commands().iter().for_each(|command| program::check_help(command));
}
