//! Runs the log's randomised disk fault tests for any number of seeds.
//!
//! ```text
//! disk_fault_injection [SEEDS [FROM]]
//! ```
#![allow(clippy::print_stdout)]

#[path = "../tests/suite/fault_injection.rs"]
mod trial;

use trial::FaultCounts;

fn main() {
    let number = |at: usize| std::env::args().nth(at).and_then(|arg| arg.parse().ok());
    let (seeds, from) = (number(1).unwrap_or(100_000), number(2).unwrap_or(0));
    let mut tally = FaultCounts::default();
    for seed in from..from + seeds {
        trial::crashes(seed, 8, &mut tally);
        trial::bit_flips(seed, &mut tally);
        trial::lost_writes(seed, &mut tally);
        trial::io_errors(seed, &mut tally);
        trial::arbitrary_corruption(seed);
    }
    println!("{seeds} seeds from {from}: {tally:?}");
    println!("no record lost, none invented");
}
