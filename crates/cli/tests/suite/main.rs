//! The program as its users meet it: words in, text and exit codes out.

mod backups;
mod bad_files;
mod bad_input;
mod coverage;
mod defaults;
mod drives;
mod early_coins;
mod errata;
mod exports;
mod firsts;
mod fuzz;
mod groups;
mod hardens;
mod help;
mod histories;
mod hosts;
mod json;
mod judges;
mod kept;
mod members;
mod museum;
mod network_checks;
mod odds;
mod outputs;
mod partitions;
mod program;
mod proofs;
mod raft_logs;
mod readable;
mod replays;
mod reports;
mod scenarios;
mod senders;
mod sweeps;
mod traced;
mod upgrades;
mod users;
mod verdicts;

/// Says something in the output of the tests.
#[allow(clippy::print_stdout)]
fn say(text: &str) {
    println!("{text}");
}
