//! Tests of links over loopback, with all endpoints in one OS process.

mod certs;
mod connection_faults;
mod delivery_without_tls;
mod frame_decoding;
#[allow(dead_code, unreachable_pub)]
#[path = "../../../../../fuzz/src/corpus.rs"]
mod fuzz_corpus;
#[allow(dead_code, unreachable_pub)]
#[path = "../../../../../fuzz/src/wire.rs"]
mod fuzz_wire;
mod handshake_refusals;
mod harness;
mod malicious_peers;

/// Returns the size of a test: `long` if `QUORATE_LONG` is set, and otherwise `short`.
fn size<T>(short: T, long: T) -> T {
    if std::env::var_os("QUORATE_LONG").is_some() { long } else { short }
}
