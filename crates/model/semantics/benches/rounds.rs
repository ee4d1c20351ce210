//! Benchmarks large runs in the round engine against bare loops that exchange the same messages.
//!
//! `cargo bench -p quorate-semantics`

// The loops and the runs are shared with the example `profile_round_engine`.
#[path = "bare/mod.rs"]
mod bare;

use bare::engine::{run_baseline, run_engine};
use divan::counter::ItemsCount;
use divan::{AllocProfiler, Bencher, black_box};

#[global_allocator]
static ALLOCATIONS: AllocProfiler = AllocProfiler::system();

fn main() {
    divan::main();
}

/// The benchmark cases, as (protocol, n, f).
const RUNS: [(&str, u16, u16); 5] =
    [("phase-king", 401, 100), ("flood-set", 1000, 1), ("om", 7, 2), ("om", 10, 3), ("om", 13, 4)];

#[divan::bench(args = RUNS, sample_count = 20, max_time = 3)]
fn world(bencher: Bencher<'_, '_>, (protocol, n, f): (&str, u16, u16)) {
    let cost = run_engine(protocol, n, f);
    let baseline = run_baseline(protocol, n, f);
    assert_eq!((cost.messages, cost.bits), (baseline.messages, baseline.bits));
    bencher.counter(ItemsCount::new(cost.messages)).bench_local(|| run_engine(protocol, n, f));
}

#[divan::bench(args = RUNS, sample_count = 20, max_time = 3)]
fn bare_loop(bencher: Bencher<'_, '_>, (protocol, n, f): (&str, u16, u16)) {
    let messages = run_baseline(protocol, n, f).messages;
    let run = || run_baseline(black_box(protocol), black_box(n), black_box(f));
    bencher.counter(ItemsCount::new(messages)).bench_local(run);
}
