//! Latency probes and CPU hogs. Each has its own thread, so that other clients' work is not
//! measured as the store's latency.

use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::sync::{Arc, Mutex};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use tokio::time::sleep;

use super::shared_round_state::{REQUEST_TIMEOUT, SharedWorkloadState, lock};
use crate::client::EtcdNodeClient;
use crate::nemesis::POLL_INTERVAL;

/// The worst latency and the number of failures of the small requests that measure the store's
/// responsiveness.
#[derive(Clone, Default, Debug)]
pub(super) struct LatencyProbeResults {
    /// The latency of the slowest probe request, and the name of the test phase in which it began.
    pub(super) slowest: (Duration, &'static str),
    pub(super) failures: u64,
}

/// The latency probe and CPU hog threads of a test round, which stop when this is dropped.
pub(super) struct LatencyProbeThreads {
    stop: Arc<AtomicBool>,
    probes: Vec<JoinHandle<()>>,
    results: Arc<Mutex<LatencyProbeResults>>,
}

/// Alternately writes and reads a small key at one member until `stop` is set.
async fn probe(
    round: &SharedWorkloadState,
    url: &str,
    stop: &AtomicBool,
    results: &Mutex<LatencyProbeResults>,
) {
    let mut node = None;
    for is_put in [true, false].into_iter().cycle().take_while(|_| !stop.load(Relaxed)) {
        if node.is_none() {
            node = EtcdNodeClient::connect(url, REQUEST_TIMEOUT).await.ok();
        }
        let (began, phase) = (Instant::now(), *lock(&round.phase));
        let answered = match &node {
            Some(node) if is_put => node.put("small", "value").await.is_ok(),
            Some(node) => node.get("small").await.is_ok(),
            None => false,
        };
        {
            let mut results = lock(results);
            results.slowest = results.slowest.max((began.elapsed(), phase));
            results.failures += u64::from(!answered);
        }
        round.count("probes", 1);
        sleep(POLL_INTERVAL / 2).await;
    }
}

impl LatencyProbeThreads {
    pub(super) fn start(round: &Arc<SharedWorkloadState>, urls: Vec<String>) -> Self {
        let (stop, results) = (Arc::new(AtomicBool::new(false)), Arc::default());
        for _ in 0..round.spec.busy_threads {
            let stop = stop.clone();
            thread::spawn(move || {
                while !stop.load(Relaxed) {
                    std::hint::spin_loop();
                }
            });
        }
        let start = |url: String| {
            let (round, stop, results) = (round.clone(), stop.clone(), Arc::clone(&results));
            thread::spawn(move || {
                let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
                runtime
                    .expect("a runtime can be made")
                    .block_on(probe(&round, &url, &stop, &results));
            })
        };
        let probes = urls.into_iter().map(start).collect();
        Self { stop, probes, results }
    }

    /// Stops the latency probe and CPU hog threads, waits for each probe's last request, and
    /// returns the worst latency and the failure count.
    pub(super) async fn end(self) -> LatencyProbeResults {
        self.stop.store(true, Relaxed);
        while !self.probes.iter().all(JoinHandle::is_finished) {
            sleep(POLL_INTERVAL).await;
        }
        lock(&self.results).clone()
    }
}

impl Drop for LatencyProbeThreads {
    fn drop(&mut self) {
        self.stop.store(true, Relaxed);
    }
}
