//! The inputs of the fuzz targets. An input is a list of parts joined by a separator, so that a
//! mutation that resizes one part leaves the others intact.

use std::path::Path;

const SEPARATOR: &[u8] = b"\xfe\xed\xfa\xce";

/// Splits an input into its parts, of which there is at least one.
pub fn parts(mut input: &[u8]) -> Vec<&[u8]> {
    let mut parts = Vec::new();
    while let Some(at) = input.windows(SEPARATOR.len()).position(|bytes| bytes == SEPARATOR) {
        parts.push(&input[..at]);
        input = &input[at + SEPARATOR.len()..];
    }
    parts.push(input);
    parts
}

/// Writes valid inputs, each given as its parts, to the folder that `FUZZ_CORPUS` names.
pub fn write_seeds(seeds: impl IntoIterator<Item = Vec<Vec<u8>>>) {
    let Some(folder) = std::env::var_os("FUZZ_CORPUS") else { return };
    for (number, parts) in seeds.into_iter().enumerate() {
        let file = Path::new(&folder).join(format!("seed-{number}"));
        std::fs::write(file, parts.join(SEPARATOR)).expect("the corpus can be written");
    }
}

/// Returns the inputs near a seed that `cargo test` replays. At every `stride`th byte, the seed is
/// cut off, and the byte is dropped, doubled and changed in four ways.
pub fn neighbours(seed: &[u8], stride: usize) -> impl Iterator<Item = Vec<u8>> {
    (seed.len() % stride..seed.len()).step_by(stride).flat_map(|at| {
        let with = |bytes: &[u8]| [&seed[..at], bytes, &seed[at + 1..]].concat();
        let changed = [seed[at] ^ 1, seed[at] ^ 0x80, 0, 0xff].map(|byte| with(&[byte]));
        changed.into_iter().chain([seed[..at].into(), with(&[]), with(&[seed[at]; 2])])
    })
}
