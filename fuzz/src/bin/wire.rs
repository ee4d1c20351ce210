//! Fuzzes the protocol between peers.
#![no_main]

use quorate_fuzz::{parts, wire, write_seeds};

libfuzzer_sys::fuzz_target!(init: write_seeds((0..5).map(wire::seed)), |input: &[u8]| {
    let _ = wire::run(&parts(input));
});
