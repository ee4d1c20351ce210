//! The trace of a correct run, simulated or recorded.

use std::io::Read;

use flate2::read::GzDecoder;

/// A trace in the format of etcd-io/raft.
pub(crate) struct EtcdRaftTrace {
    /// The name of the trace, shown when a test fails on it.
    pub(crate) name: String,
    /// The raw contents of the trace file, which may be compressed.
    pub(crate) bytes: Vec<u8>,
    pub(crate) text: String,
}

impl EtcdRaftTrace {
    pub(crate) fn new(name: String, bytes: Vec<u8>) -> Self {
        let mut text = String::new();
        let read = match name.ends_with(".gz") {
            true => GzDecoder::new(&bytes[..]).read_to_string(&mut text),
            false => (&bytes[..]).read_to_string(&mut text),
        };
        read.expect("it can be read");
        Self { name, bytes, text }
    }
}
