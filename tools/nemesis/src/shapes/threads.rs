//! The probes that measure progress, and the busy neighbours. Each has a thread of its own, so that
//! the work of other clients does not count as the store's delay.

use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::sync::{Arc, Mutex};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use tokio::time::sleep;

use super::round::{REQUEST_TIMEOUT, Round, lock};
use crate::ask::Node;
use crate::stage::LOOK;

/// What the probes saw.
#[derive(Clone, Default, Debug)]
pub(super) struct Probed {
    /// The slowest request, and the phase of the round in which it began.
    pub(super) slowest: (Duration, &'static str),
    pub(super) failures: u64,
}

/// The threads, which end when this is dropped.
pub(super) struct Threads {
    stop: Arc<AtomicBool>,
    probes: Vec<JoinHandle<()>>,
    probed: Arc<Mutex<Probed>>,
}

/// Puts and reads a small key at one member, until it is told to stop.
async fn probe(round: &Round, url: &str, stop: &AtomicBool, probed: &Mutex<Probed>) {
    let mut node = None;
    for is_put in [true, false].into_iter().cycle().take_while(|_| !stop.load(Relaxed)) {
        if node.is_none() {
            node = Node::connect(url, REQUEST_TIMEOUT).await.ok();
        }
        let (began, phase) = (Instant::now(), *lock(&round.phase));
        let answered = match &node {
            Some(node) if is_put => node.put("small", "value").await.is_ok(),
            Some(node) => node.get("small").await.is_ok(),
            None => false,
        };
        {
            let mut probed = lock(probed);
            probed.slowest = probed.slowest.max((began.elapsed(), phase));
            probed.failures += u64::from(!answered);
        }
        round.count("probes", 1);
        sleep(LOOK / 2).await;
    }
}

impl Threads {
    pub(super) fn start(round: &Arc<Round>, urls: Vec<String>) -> Self {
        let (stop, probed) = (Arc::new(AtomicBool::new(false)), Arc::default());
        for _ in 0..round.shape.busy_threads {
            let stop = stop.clone();
            thread::spawn(move || {
                while !stop.load(Relaxed) {
                    std::hint::spin_loop();
                }
            });
        }
        let start = |url: String| {
            let (round, stop, probed) = (round.clone(), stop.clone(), Arc::clone(&probed));
            thread::spawn(move || {
                let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
                runtime
                    .expect("a runtime can be made")
                    .block_on(probe(&round, &url, &stop, &probed));
            })
        };
        let probes = urls.into_iter().map(start).collect();
        Self { stop, probes, probed }
    }

    /// Waits for the last request of each probe.
    pub(super) async fn end(self) -> Probed {
        self.stop.store(true, Relaxed);
        while !self.probes.iter().all(JoinHandle::is_finished) {
            sleep(LOOK).await;
        }
        lock(&self.probed).clone()
    }
}

impl Drop for Threads {
    fn drop(&mut self) {
        self.stop.store(true, Relaxed);
    }
}
