//! Repeats one failure-free run, as a workload for an instruction-counting profiler.
//!
//! ```text
//! profile_round_engine PROTOCOL N F [TIMES] [bare]
//! ```
//!
//! prints how many messages went between different processes. With `bare` the same exchange is
//! made by a loop over flat arrays: `phase-king`, `flood-set` and `om` have one.
#![allow(clippy::print_stdout)]

#[path = "../benches/bare/mod.rs"]
mod bare;

use std::time::Instant;

use bare::engine::{run_baseline, run_engine};

fn main() {
    let args: Vec<String> = std::env::args().skip(1).collect();
    let usage = "profile_round_engine PROTOCOL N F [TIMES] [bare]";
    let number = |at: usize| args.get(at).and_then(|arg| arg.parse::<u16>().ok());
    let (Some(protocol), Some(n), Some(f)) = (args.first(), number(1), number(2)) else {
        return println!("{usage}");
    };
    let times = number(3).unwrap_or(1);
    let is_bare = args.iter().any(|arg| arg == "bare");
    let start = Instant::now();
    let one = || {
        if is_bare {
            run_baseline(protocol, n, f).messages
        } else {
            run_engine(protocol, n, f).messages
        }
    };
    let messages: u64 = (0..times).map(|_| one()).sum();
    let seconds = start.elapsed().as_secs_f64();
    println!("{messages} messages, {:.0} a second", messages as f64 / seconds);
}
