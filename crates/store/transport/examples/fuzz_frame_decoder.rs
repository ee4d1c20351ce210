//! Fuzzes the frame decoder with corrupted streams, for any number of seeds.
//!
//! ```text
//! fuzz_frame_decoder [--runs N] [--seed S]
//! ```
#![allow(clippy::print_stdout)]

#[path = "../tests/suite/stream_fuzzing.rs"]
mod trial;

use trial::FuzzCoverageCounts;

/// Returns the number that follows `option` on the command line.
fn option_value(option: &str) -> Option<u64> {
    std::env::args().skip_while(|other| other != option).nth(1)?.parse().ok()
}

fn main() {
    let (runs, from) =
        (option_value("--runs").unwrap_or(100_000), option_value("--seed").unwrap_or(0));
    let mut tally = FuzzCoverageCounts::default();
    for seed in from..from.saturating_add(runs) {
        trial::chunked(seed, &mut tally);
        trial::mutated(seed, &mut tally);
        trial::hellos(seed, &mut tally);
    }
    println!("{runs} seeds from {from}: {tally:?}");
    println!("no frame invented, none lost before a fault, no memory without bound");
}
