//! The program as its users meet it: words in, text and exit codes out.

mod backups;
mod groups;
mod limits;
mod members;
#[allow(dead_code)]
#[path = "../../../../model/quorate/tests/suite/program.rs"]
mod program;
mod upgrades;
mod users;

const PROGRAM: &str = env!("CARGO_BIN_EXE_quorate-store");

#[test]
fn the_short_help_of_every_command_fits_one_screen() {
    program::commands().iter().for_each(|command| program::check_help(command));
}
