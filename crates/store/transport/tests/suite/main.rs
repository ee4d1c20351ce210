//! Tests of links over loopback, with all endpoints in one OS process.

mod certs;
mod connection_faults;
mod delivery_without_tls;
mod frame_decoding;
mod handshake_refusals;
mod harness;
mod malicious_peers;
mod stream_fuzzing;
