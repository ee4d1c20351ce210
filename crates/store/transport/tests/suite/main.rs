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
