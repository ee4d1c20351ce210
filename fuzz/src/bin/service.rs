//! Fuzzes the client API of a fresh single-member server.
#![no_main]

#[allow(dead_code)]
#[path = "../../../crates/store/etcd-api/tests/suite/local.rs"]
mod local;

use std::time::Duration;

use quorate_fuzz::service::{REQUESTS, forms, requests, send};
use quorate_fuzz::{check, parts, write_seeds};
use tokio::io::AsyncReadExt;

/// The maximum number of connections per input.
const CONNECTIONS: usize = 12;

fn seeds() -> Vec<Vec<Vec<u8>>> {
    let (grant, put) = (forms(&REQUESTS[0]), forms(&REQUESTS[1]));
    for put in &put {
        assert_eq!(serve(&[&grant[0], put]), 2, "a put in each form reaches the store");
    }
    requests().map(|last| vec![grant[0].clone(), put[0].clone(), last]).collect()
}

/// Sends the parts to a new server, and returns the store's final revision.
fn serve(parts: &[&[u8]]) -> i64 {
    // The clock is virtual, so that a timeout ends as soon as the server has nothing left to do.
    let runtime =
        tokio::runtime::Builder::new_current_thread().enable_all().start_paused(true).build();
    runtime.expect("a runtime can be made").block_on(async {
        let server = local::TestServer::start(local::InjectedReplicaFaults::default()).await;
        for part in parts.iter().take(CONNECTIONS) {
            let mut stream = send(&server.url, part).await;
            // The paused clock also advances while socket data is pending, so wait several times.
            for _ in 0..4 {
                let mut answer = Vec::new();
                let read = stream.read_to_end(&mut answer);
                let _ = tokio::time::timeout(Duration::from_millis(1), read).await;
            }
        }
        let store = server.store();
        check(&store);
        store.revision()
    })
}

libfuzzer_sys::fuzz_target!(init: write_seeds(seeds()), |input: &[u8]| {
    serve(&parts(input));
});
