//! Helpers for the fuzz targets. An input is a list of parts joined by a separator, so that a
//! mutation that resizes one part leaves the others intact.

use std::panic::{self, AssertUnwindSafe};
use std::path::Path;
use std::sync::Once;

use quorate_mvcc::{KeyRange, Range, Store, WatchFilter};

pub mod group;
#[allow(dead_code)]
#[path = "../../crates/store/mvcc/tests/suite/request_generator.rs"]
mod request_generator;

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

/// Generates `count` random commands. Returns them encoded, with the store that results from them.
pub fn drawn(seed: u64, count: usize) -> (Vec<Vec<u8>>, Store) {
    let (mut draw, mut store) = (request_generator::RequestGenerator::new(seed), Store::default());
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

/// Runs a member, tolerating only its deliberate panic at a committed command that it cannot
/// decode.
pub fn run_until_stopped(member: impl FnOnce()) {
    static HOOK: Once = Once::new();
    HOOK.call_once(|| {
        let abort = panic::take_hook();
        panic::set_hook(Box::new(move |why| {
            if !why.to_string().contains("of the log cannot be decoded") {
                abort(why);
            }
        }));
    });
    let _ = panic::catch_unwind(AssertUnwindSafe(member));
}
