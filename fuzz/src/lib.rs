//! What the fuzz targets share. The tests of `mvcc`, `transport` and `etcd-api` include the modules
//! `store`, `wire` and `service`, and replay their seeds without libFuzzer.

use std::panic::{self, AssertUnwindSafe};
use std::sync::Once;

mod corpus;
pub mod group;
#[allow(dead_code)]
#[path = "../../crates/store/mvcc/tests/suite/request_generator.rs"]
mod request_generator;
pub mod service;
pub mod store;
pub mod wire;

pub use corpus::{neighbours, parts, write_seeds};
pub use store::{check, drawn};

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
