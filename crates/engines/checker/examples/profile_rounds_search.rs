//! Runs one exhaustive synchronous search, for use under an instruction-counting profiler.
//!
//! ```text
//! profile_rounds_search PROTOCOL N F [TIMES] [naive]
//! ```
//!
//! Prints the numbers of runs, states and transitions, and the time taken on one thread. With
//! `naive`, every run of FloodSet is executed separately instead.
#![allow(clippy::print_stdout)]

#[path = "../benches/naive/mod.rs"]
mod naive;

use std::time::Instant;

use naive::{enumerate_runs, exhaustive};

fn main() {
    let args: Vec<String> = std::env::args().skip(1).collect();
    let number = |at: usize| args.get(at).and_then(|arg| arg.parse::<u16>().ok());
    let (Some(protocol), Some(n), Some(f)) = (args.first(), number(1), number(2)) else {
        return println!("profile_rounds_search PROTOCOL N F [TIMES] [naive]");
    };
    let times = number(3).unwrap_or(1).max(1);
    let is_naive = args.iter().any(|arg| arg == "naive");
    let start = Instant::now();
    for at in 1..=times {
        let summary = if is_naive {
            format!("{} runs", enumerate_runs(n, f))
        } else {
            let work = exhaustive(protocol, n, f);
            let (runs, states, transitions) = (work.runs, work.states, work.transitions);
            format!("{runs} runs, {states} states, {transitions} transitions")
        };
        if at == times {
            let micros = start.elapsed().as_secs_f64() * 1e6 / f64::from(times);
            println!("{summary}, {micros:.0} microseconds");
        }
    }
}
