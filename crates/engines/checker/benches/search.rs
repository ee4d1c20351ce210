//! Benchmarks the synchronous model checker against executing the same runs one at a time.
//!
//! `cargo bench -p quorate-checker`

// Shared with the example `profile_rounds_search`.
#[path = "naive/mod.rs"]
mod naive;

use divan::Bencher;
use divan::counter::ItemsCount;
use naive::{enumerate_runs, exhaustive};

fn main() {
    divan::main();
}

/// The exhaustive searches that are benchmarked, as (protocol name, n, f).
const SEARCHES: [(&str, u16, u16); 5] = [
    ("flood-set", 4, 2),
    ("flood-set", 5, 3),
    ("om", 7, 2),
    ("phase-king-3f", 4, 1),
    ("phase-king-3f", 7, 2),
];

/// Measures throughput in transitions between global states per second.
#[divan::bench(args = SEARCHES, sample_count = 10, max_time = 5)]
fn transitions(bencher: Bencher<'_, '_>, (protocol, n, f): (&str, u16, u16)) {
    let work = exhaustive(protocol, n, f);
    bencher
        .counter(ItemsCount::new(work.transitions))
        .bench_local(|| exhaustive(protocol, n, f).transitions);
}

/// Measures throughput in covered runs per second. FloodSet with n = 4, f = 2 has 24,592 runs.
#[divan::bench(args = [(4, 2)], sample_count = 5, max_time = 5)]
fn runs_by_search(bencher: Bencher<'_, '_>, (n, f): (u16, u16)) {
    let runs = exhaustive("flood-set", n, f).runs;
    assert_eq!(runs, u128::from(enumerate_runs(n, f)));
    bencher
        .counter(ItemsCount::new(runs as u64))
        .bench_local(|| exhaustive("flood-set", n, f).runs);
}

/// Measures the baseline: each run is simulated and checked separately.
#[divan::bench(args = [(4, 2)], sample_count = 5, max_time = 5)]
fn runs_one_by_one(bencher: Bencher<'_, '_>, (n, f): (u16, u16)) {
    let runs = enumerate_runs(n, f);
    bencher.counter(ItemsCount::new(runs)).bench_local(|| enumerate_runs(n, f));
}
