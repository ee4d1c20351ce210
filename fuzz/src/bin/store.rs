//! Fuzzes the snapshots and commands of the store.
#![no_main]

use quorate_fuzz::{parts, store, write_seeds};

libfuzzer_sys::fuzz_target!(init: write_seeds((0..60).map(store::seed)), |input: &[u8]| {
    store::run(&parts(input));
});
