//! Fuzzes the decoders: corrupts encoded commands and snapshots at random, and checks that each is
//! either rejected or the canonical encoding of another value.
//!
//! ```text
//! fuzz_decoders --runs N --seed S
//! ```
#![allow(clippy::print_stderr, clippy::print_stdout)]

#[path = "../tests/suite/decoder_fuzzing.rs"]
mod decoder_fuzzing;
#[path = "../tests/suite/request_generator.rs"]
mod request_generator;

use decoder_fuzzing::CorruptionCounts;
use request_generator::RequestGenerator;

/// Returns the value of the command-line option `name`, or `default` if it is absent.
fn numeric_option(name: &str, default: u64) -> u64 {
    let args: Vec<String> = std::env::args().collect();
    let Some(at) = args.iter().position(|arg| arg == name) else { return default };
    let number = args.get(at + 1).and_then(|arg| arg.parse().ok());
    number.unwrap_or_else(|| {
        eprintln!("{name} needs a whole number after it");
        std::process::exit(2)
    })
}

fn main() {
    let (runs, seed) = (numeric_option("--runs", 10_000), numeric_option("--seed", 1));
    let (mut commands, mut snapshots) = (CorruptionCounts::default(), CorruptionCounts::default());
    for run in 0..runs {
        let mut generator =
            RequestGenerator::new(seed.wrapping_mul(0x1_0000_0001).wrapping_add(run));
        generator.leases = run % 2 == 1;
        let mut store = decoder_fuzzing::random_store(&mut generator, 10);
        for _ in 0..25 {
            commands += decoder_fuzzing::fuzz_command(&mut generator, &mut store);
        }
        let requests = generator.below(80);
        snapshots += decoder_fuzzing::fuzz_snapshot(&mut generator, requests);
    }
    for (name, tally) in [("commands", commands), ("snapshots", snapshots)] {
        let CorruptionCounts { changed, read } = tally;
        println!("{changed} corrupted {name}: {} rejected, {read} still valid", changed - read);
    }
}
