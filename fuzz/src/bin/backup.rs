//! Fuzzes the loading of etcd backups (bbolt files), with their checksums repaired.
#![no_main]

use std::io::{Cursor, Read, Seek};

use quorate_etcd_api::backup::{SnapshotHasher, load, save};
use quorate_fuzz::{check, drawn, write_seeds};

/// The offsets of the checksummed bytes in the two meta pages; `META_BYTES` is their length.
const METAS: [usize; 2] = [16, 4_096 + 16];
const META_BYTES: usize = 56;

fn seed(seed: u64) -> Vec<Vec<u8>> {
    let (_, store) = drawn(seed, 15 * seed as usize);
    let (mut file, mut bytes) = (tempfile::tempfile().expect("a file can be made"), Vec::new());
    save(&file, &store).expect("there is room");
    file.rewind().and_then(|()| file.read_to_end(&mut bytes)).expect("the file can be read");
    assert!(load(Cursor::new(repaired(&bytes))).is_ok(), "the repair keeps a backup valid");
    vec![bytes]
}

/// Sets the FNV-1a hash of each meta page, and appends the hash of the file.
fn repaired(input: &[u8]) -> Vec<u8> {
    let mut bytes = input.to_vec();
    for at in METAS {
        if let Some(meta) = bytes.get_mut(at..at + META_BYTES + 8) {
            let step =
                |hash: u64, byte: &u8| (hash ^ u64::from(*byte)).wrapping_mul(0x100_0000_01b3);
            let hash = meta[..META_BYTES].iter().fold(0xcbf2_9ce4_8422_2325, step);
            meta[META_BYTES..].copy_from_slice(&hash.to_le_bytes());
        }
    }
    let mut hashed = SnapshotHasher::default();
    hashed.update(&bytes);
    bytes.extend(hashed.finish());
    bytes
}

libfuzzer_sys::fuzz_target!(init: write_seeds((0..16).map(seed)), |input: &[u8]| {
    if let Ok(store) = load(Cursor::new(repaired(input))) {
        check(&store);
    }
});
