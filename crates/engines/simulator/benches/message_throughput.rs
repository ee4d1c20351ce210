//! Benchmarks the simulator's message throughput against a baseline loop over a binary heap.
//!
//! `cargo bench -p quorate-simulator`

#[path = "bare/mod.rs"]
mod bare;

use bare::TrafficPattern;
use divan::counter::ItemsCount;
use divan::{AllocProfiler, Bencher};

#[global_allocator]
static ALLOCATIONS: AllocProfiler = AllocProfiler::system();

fn main() {
    divan::main();
}

/// The benchmark cases, as (pattern, n, ticks); each sends about 200,000 messages.
const RUNS: [(TrafficPattern, u16, u64); 4] = [
    (TrafficPattern::Relay, 5, 220_000_000),
    (TrafficPattern::Relay, 50, 22_000_000),
    (TrafficPattern::Rounds, 5, 80_000_000),
    (TrafficPattern::Rounds, 50, 800_000),
];

#[divan::bench(args = RUNS, sample_count = 20, max_time = 3)]
fn simulator(bencher: Bencher<'_, '_>, (shape, n, ticks): (TrafficPattern, u16, u64)) {
    let sent = bare::simulated(shape, n, ticks);
    bencher.counter(ItemsCount::new(sent)).bench_local(|| bare::simulated(shape, n, ticks));
}

#[divan::bench(args = RUNS, sample_count = 20, max_time = 3)]
fn bare_heap(bencher: Bencher<'_, '_>, (shape, n, ticks): (TrafficPattern, u16, u64)) {
    let sent = bare::bare(shape, n, ticks);
    bencher.counter(ItemsCount::new(sent)).bench_local(|| bare::bare(shape, n, ticks));
}
