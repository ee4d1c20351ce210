//! Replays the seeds of the fuzz target `service`, and the inputs near them.

use std::sync::atomic::{AtomicUsize, Ordering};

use quorate_seeds::size;

use crate::differential::ComparedServerClient;
use crate::fuzz_corpus::neighbours;
use crate::fuzz_service::{GRPC, requests, send};
use crate::grpc_reflection_client::{calls, filled};
use crate::local::{InjectedReplicaFaults, TestServer};

/// The number of panics on the thread of the test, which also runs the server.
static PANICS: AtomicUsize = AtomicUsize::new(0);
/// The number of bytes by which the process may grow during the test.
const MEMORY_GROWTH_MAX: usize = 256 << 20;

/// Returns the resident memory of this process in bytes, or 0 if `/proc` does not report it.
fn resident() -> usize {
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let line = status.lines().find_map(|line| line.strip_prefix("VmRSS:"));
    let kilobytes = line.and_then(|line| line.trim().strip_suffix(" kB")?.parse::<usize>().ok());
    kilobytes.unwrap_or(0) << 10
}

/// The server must not panic or leak memory, and must still serve valid requests afterwards.
#[tokio::test]
async fn corrupted_requests_do_not_harm_the_server() {
    let (before, thread) = (std::panic::take_hook(), std::thread::current().id());
    std::panic::set_hook(Box::new(move |info| {
        PANICS.fetch_add(usize::from(std::thread::current().id() == thread), Ordering::Relaxed);
        before(info);
    }));
    let running = TestServer::start(InjectedReplicaFaults::default()).await;
    let mut client = ComparedServerClient::connect(&running.url).await.expect("it listens");
    let stride = size(67, 11);
    let full = (0..).zip(calls()).map(|(at, call)| [vec![GRPC, at], filled(&call, "a")].concat());
    let begun = resident();
    for seed in requests().chain(full) {
        // Some calls block by design, so no answer is awaited but that to a valid request.
        let mut open = vec![send(&running.url, &seed).await];
        for damaged in neighbours(&seed, stride.min(seed.len() / 2 + 1)) {
            open.push(send(&running.url, &damaged).await);
        }
        assert!(client.revision().await > 0, "it serves no read after {seed:?}");
    }
    let growth = resident().saturating_sub(begun);
    assert!(growth < MEMORY_GROWTH_MAX, "{growth} bytes more");
    assert!(client.revision().await > 1 && running.proposals() > 100, "few requests were valid");
    assert_eq!(PANICS.load(Ordering::Relaxed), 0);
}
