//! The program as its users meet it: words in, text and exit codes out.

mod bad_files;
mod bad_input;
mod coverage;
mod defaults;
mod early_coins;
mod errata;
mod exports;
mod firsts;
mod fuzz;
mod hardens;
mod help;
mod hosts;
mod json;
mod judges;
mod kept;
mod library;
mod museum;
mod network_checks;
mod odds;
mod outputs;
mod partitions;
mod program;
mod proofs;
mod properties;
mod readable;
mod replays;
mod reports;
mod scenarios;
mod senders;
mod siblings;
mod sockets;
mod sweeps;
mod verdicts;

const PROGRAM: &str = env!("CARGO_BIN_EXE_quorate");
