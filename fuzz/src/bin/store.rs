//! Fuzzes the store: loads the first part as a snapshot, or starts empty, and applies the other
//! parts as commands.
#![no_main]

use quorate_fuzz::{check, drawn, parts, write_seeds};
use quorate_mvcc::{Command, Store};

fn seed(seed: u64) -> Vec<Vec<u8>> {
    let saved = if seed % 2 == 0 { drawn(seed, seed as usize).1.save() } else { Vec::new() };
    [vec![saved], drawn(seed, 20).0].concat()
}

/// Repairs the length field in a snapshot's header, which excludes the header and the final
/// checksum.
fn with_length(saved: &[u8]) -> Vec<u8> {
    let mut saved = saved.to_vec();
    if let Some(length) = saved.len().checked_sub(20) {
        saved[8..16].copy_from_slice(&(length as u64).to_le_bytes());
    }
    saved
}

libfuzzer_sys::fuzz_target!(init: write_seeds((0..60).map(seed)), |input: &[u8]| {
    let parts = parts(input);
    let loaded = Store::load(parts[0]).or_else(|_| Store::load(&with_length(parts[0])));
    let mut store = loaded.unwrap_or_default();
    for command in parts[1..].iter().filter_map(|bytes| Command::decode(bytes).ok()) {
        assert_eq!(Command::decode(&command.encode()).as_ref(), Ok(&command));
        let _ = store.apply(&command);
    }
    check(&store);
});
