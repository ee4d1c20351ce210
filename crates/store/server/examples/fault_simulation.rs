//! Runs the server's deterministic simulation test, with network, machine and disk faults, for any
//! number of seeds.
//!
//! ```text
//! fault_simulation [--protocol raft|raft-members|multi-paxos] [--runs N] [--seed S]
//! ```
#![allow(clippy::print_stdout)]

#[path = "../tests/suite/cluster_simulation/mod.rs"]
mod cluster_simulation;

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::process::ExitCode;

use cluster_simulation::{MEMBERS, PROTOCOLS, Tally};

const HELP: &str = "fault_simulation [--protocol raft|raft-members|multi-paxos] [--runs N] \
    [--seed S]: simulates all protocols, or one, starting at a seed";

/// Parses the protocols, the number of runs and the first seed from the command line.
fn parse_args() -> Option<(Vec<String>, u64, u64)> {
    let mut args = std::env::args().skip(1);
    let (mut protocols, mut runs, mut seed) = (Vec::new(), 1_000, 0);
    while let Some(option) = args.next() {
        let value = args.next()?;
        match option.as_str() {
            "--protocol" if PROTOCOLS.contains(&value.as_str()) || value == MEMBERS => {
                protocols.push(value)
            }
            "--runs" => runs = value.parse().ok()?,
            "--seed" => seed = value.parse().ok()?,
            _ => return None,
        }
    }
    if protocols.is_empty() {
        protocols = PROTOCOLS.iter().map(ToString::to_string).collect();
    }
    Some((protocols, runs, seed))
}

fn main() -> ExitCode {
    let Some((protocols, runs, from)) = parse_args() else {
        println!("{HELP}");
        return ExitCode::from(2);
    };
    let mut failed = 0;
    for protocol in &protocols {
        let mut tally = Tally::default();
        for seed in from..from + runs {
            let result =
                catch_unwind(AssertUnwindSafe(|| cluster_simulation::simulate(protocol, seed)));
            match result.unwrap_or_else(|_| Err("it panics".into())) {
                Ok(one) => tally.add(&one),
                Err(error) => {
                    failed += 1;
                    println!("{protocol}, seed {seed}, {error}");
                    println!(
                        "  reproduce: fault_simulation --protocol {protocol} --runs 1 --seed {seed}"
                    );
                }
            }
        }
        println!("{protocol}, {runs} seeds from {from}:\n{tally}");
    }
    match failed {
        0 => {
            println!("nothing acknowledged was lost, and every history is linearizable");
            ExitCode::SUCCESS
        }
        _ => {
            println!("{failed} runs went wrong");
            ExitCode::FAILURE
        }
    }
}
