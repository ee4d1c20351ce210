//! What the fuzz targets share. An input is a list of parts with a separator between them, so that
//! a mutation that changes the length of one part leaves the others as they are.

use std::panic::{self, AssertUnwindSafe};
use std::path::Path;
use std::sync::Once;

use quorate_mvcc::{Range, Store, Wanted, Watched};

#[allow(dead_code)]
#[path = "../../crates/store/mvcc/tests/suite/draw.rs"]
mod draw;
pub mod group;

const SEPARATOR: &[u8] = b"\xfe\xed\xfa\xce";

/// The parts of an input. There is at least one.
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

/// Some drawn commands, encoded, and the store that they make.
pub fn drawn(seed: u64, count: usize) -> (Vec<Vec<u8>>, Store) {
    let (mut draw, mut store) = (draw::Draw::new(seed), Store::default());
    (draw.leases, draw.users) = (true, seed.is_multiple_of(3));
    let commands = (0..count).map(|_| {
        let command = draw.command();
        let _ = store.apply(&command);
        (draw.revision, draw.compacted) = (store.revision(), store.compacted().unwrap_or(0));
        command.encode()
    });
    (commands.collect(), store)
}

/// A store that was accepted must answer, and must come back the same from what it saves.
pub fn check(store: &Store) {
    let again = Store::load(&store.save()).expect("what was saved can be loaded");
    let oldest = store.compacted().unwrap_or(1);
    for revision in [0, oldest] {
        let all = Range { wanted: Wanted::all(), revision, ..Range::default() };
        assert_eq!(store.range(&all), again.range(&all));
    }
    let all = Watched { wanted: Wanted::all(), previous: true, ..Watched::default() };
    assert_eq!(store.events(&all, oldest), again.events(&all, oldest));
    assert_eq!(store.hash(0), again.hash(0));
    let mut loading = store.loading();
    store.save().chunks(7).for_each(|part| loading.push(part).expect("it was saved"));
    assert_eq!(loading.finish().as_ref(), Ok(store));
}

/// Runs a member. It stops on purpose at a committed command that it cannot decode, and that alone
/// is no failure.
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
