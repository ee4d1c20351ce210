//! The target `store`: loads the first part as a snapshot, or starts empty, and applies the other
//! parts as commands.

use quorate_mvcc::{Command, KeyRange, Range, Store, WatchFilter};

use crate::request_generator::RequestGenerator;

/// Generates `count` random commands. Returns them encoded, with the store that results from them.
pub fn drawn(seed: u64, count: usize) -> (Vec<Vec<u8>>, Store) {
    let (mut draw, mut store) = (RequestGenerator::new(seed), Store::default());
    (draw.leases, draw.users) = (true, seed.is_multiple_of(3));
    let commands = (0..count).map(|_| {
        let command = draw.command();
        let _ = store.apply(&command);
        (draw.revision, draw.compacted) = (store.revision(), store.compacted().unwrap_or(0));
        command.encode()
    });
    (commands.collect(), store)
}

/// Asserts that a store answers queries and survives a round trip through its snapshot.
pub fn check(store: &Store) {
    let again = Store::load(&store.save()).expect("what was saved can be loaded");
    let oldest = store.compacted().unwrap_or(1);
    for revision in [0, oldest] {
        let all = Range { key_range: KeyRange::all(), revision, ..Range::default() };
        assert_eq!(store.range(&all), again.range(&all));
    }
    let all = WatchFilter { key_range: KeyRange::all(), previous: true, ..WatchFilter::default() };
    assert_eq!(store.events(&all, oldest), again.events(&all, oldest));
    assert_eq!(store.hash(0), again.hash(0));
    let mut loading = store.snapshot_decoder();
    store.save().chunks(7).for_each(|part| loading.push(part).expect("it was saved"));
    assert_eq!(loading.finish().as_ref(), Ok(store));
}

/// Returns the parts of a valid input. With an even `seed` it has a snapshot.
pub fn seed(seed: u64) -> Vec<Vec<u8>> {
    let saved = seed.is_multiple_of(2).then(|| drawn(seed, seed as usize).1.save());
    [vec![saved.unwrap_or_default()], drawn(seed, 20).0].concat()
}

/// Repairs a snapshot's length and checksum, so that the decoder gets to parse its body.
fn repaired(saved: &[u8]) -> Vec<u8> {
    let mut saved = saved.to_vec();
    if let Some(length) = saved.len().checked_sub(20) {
        saved[8..16].copy_from_slice(&(length as u64).to_le_bytes());
        let (checked, checksum) = saved.split_at_mut(length + 16);
        checksum.copy_from_slice(&crc32c::crc32c(checked).to_le_bytes());
    }
    saved
}

/// Runs one input, and returns how many of its parts are valid. Each of those must be canonical.
pub fn run(parts: &[&[u8]]) -> usize {
    let load = |bytes: &[u8]| Store::load(bytes).inspect(|store| assert_eq!(store.save(), bytes));
    let loaded = load(parts[0]).or_else(|_| load(&repaired(parts[0])));
    let (mut valid, mut store) = (usize::from(loaded.is_ok()), loaded.unwrap_or_default());
    for bytes in &parts[1..] {
        let Ok(command) = Command::decode(bytes) else { continue };
        assert_eq!(command.encode(), *bytes);
        let _ = store.apply(&command);
        valid += 1;
    }
    if valid > 0 {
        check(&store);
        let _ = store.compact(store.revision());
    }
    valid
}
