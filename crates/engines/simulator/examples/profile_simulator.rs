//! Runs one benchmark workload, in the simulator or as a baseline loop, for instruction counting.
//!
//! `valgrind --tool=callgrind target/release/examples/profile_simulator simulated relay 5`

#[path = "../benches/bare/mod.rs"]
mod bare;

use bare::TrafficPattern;

fn main() {
    let args: Vec<String> = std::env::args().collect();
    let arg = |at: usize| args.get(at).map(String::as_str).unwrap_or_default();
    let (shape, ticks) = match arg(2) {
        "rounds" => (TrafficPattern::Rounds, 40_000_000),
        _ => (TrafficPattern::Relay, 110_000_000),
    };
    let n: u16 = arg(3).parse().unwrap_or(5);
    let ticks = ticks * 5 / u64::from(n);
    let sent = match arg(1) {
        "bare" => bare::bare(shape, n, ticks),
        _ => bare::simulated(shape, n, ticks),
    };
    assert!(sent > 0, "nothing was sent");
    #[allow(clippy::print_stdout)]
    {
        println!("{sent} messages");
    }
}
