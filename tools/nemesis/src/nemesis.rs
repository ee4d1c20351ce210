//! The nemesis: injects faults into a running cluster, heals them, and measures recovery.

use std::sync::Arc;
use std::time::{Duration, Instant};

use quorate_history::OperationCall;
use rand_core::{Rng, SeedableRng};
use rand_pcg::Pcg32;
use rustix::process::Signal;
use tokio::time::sleep;

use crate::client::{EtcdNodeClient, MemberStatus, RequestFailure, all_statuses};
use crate::cluster::{ELECTION_MS, TestCluster};
use crate::history::{HistoryRecorder, RecordedOp, history_value};
use crate::net::NodeConnectivity;

/// Interval between polls of the cluster.
pub(crate) const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// The time within which every node must respond once there are no faults.
const READY_TIMEOUT: Duration = Duration::from_secs(60);
/// The timeout of a probe, a write that tests whether the cluster has a leader.
const PROBE_TIMEOUT: Duration = Duration::from_secs(4);
/// The key written by probes, the requests that test whether the cluster has recovered and accepts
/// writes.
pub(crate) const PROBE_KEY: &str = "probe";
const FIRST_PROBE_CLIENT: u32 = 1_000;

/// A cluster under load, with the state of its fault injection.
pub(crate) struct Nemesis {
    pub(crate) cluster: TestCluster,
    pub(crate) history: Arc<HistoryRecorder>,
    pub(crate) rng: Pcg32,
    /// The time after which the nemesis injects no more faults.
    pub(crate) until: Instant,
    /// The number of faults injected.
    pub(crate) faults: u32,
    /// For each partition whose recovery was measured, the time until a write was acknowledged;
    /// `None` if none was.
    pub(crate) recoveries: Vec<Option<Duration>>,
    /// The number of network partitions not injected because the cluster did not reach the state
    /// that the scenario requires.
    pub(crate) skipped: u32,
    /// Remarks on the fault injection, such as a node's error message, to be printed in the
    /// scenario's report.
    pub(crate) notes: Vec<String>,
    pub(crate) probes: u32,
}

impl Nemesis {
    /// Creates a nemesis that has injected no fault yet.
    pub(crate) fn new(cluster: TestCluster, seed: u64) -> Self {
        Self {
            cluster,
            history: Arc::default(),
            rng: Pcg32::seed_from_u64(seed),
            until: Instant::now(),
            faults: 0,
            recoveries: Vec::new(),
            skipped: 0,
            notes: Vec::new(),
            probes: 0,
        }
    }

    /// Returns the number of nodes.
    pub(crate) fn n(&self) -> u16 {
        self.cluster.spec.n
    }

    /// Returns a random number less than `below`.
    pub(crate) fn random_below(&mut self, below: u16) -> u16 {
        ((u64::from(self.rng.next_u32()) * u64::from(below)) >> 32) as u16
    }

    /// Returns a random duration from `min` to `max` milliseconds.
    pub(crate) fn random_duration(&mut self, min: u16, max: u16) -> Duration {
        Duration::from_millis((min + self.random_below(max - min + 1)).into())
    }

    /// True if there is time left for more faults.
    pub(crate) fn has_time_left(&self) -> bool {
        Instant::now() < self.until
    }

    /// Sleeps for a random time from `least_ms` to `most_ms` milliseconds.
    pub(crate) async fn sleep_between(&mut self, least_ms: u16, most_ms: u16) {
        let time = self.random_duration(least_ms, most_ms);
        sleep(time).await;
    }

    /// Returns the status of each node, or `None` where it does not respond.
    pub(crate) async fn statuses(&self) -> Vec<Option<MemberStatus>> {
        all_statuses(&self.cluster.endpoints()).await
    }

    /// Waits for a leader, and returns it with its term. Where all lead in turn, returns any node.
    pub(crate) async fn leader(&self) -> Result<(u16, u64), String> {
        if self.cluster.spec.is_byzantine() {
            return Ok((self.faults as u16 % self.n(), 1));
        }
        let until = Instant::now() + READY_TIMEOUT;
        while Instant::now() < until {
            let statuses = (0..).zip(self.statuses().await);
            let leads = statuses.filter_map(|(node, statuses)| {
                let statuses = statuses.filter(|statuses| statuses.leads)?;
                Some((statuses.term, node))
            });
            if let Some((term, node)) = leads.max() {
                return Ok((node, term));
            }
            sleep(POLL_INTERVAL).await;
        }
        Err(format!("no leader after {} s without faults", READY_TIMEOUT.as_secs()))
    }

    /// Waits until each of `nodes` serves a linearizable read.
    pub(crate) async fn wait_until_serving(&mut self, nodes: &[u16]) -> Result<(), String> {
        let until = Instant::now() + READY_TIMEOUT;
        for node in nodes {
            if self.cluster.spec.lies(*node) {
                continue;
            }
            let endpoint = &self.cluster.endpoints()[usize::from(*node)];
            loop {
                if let Some(status) = self.cluster.ended(*node) {
                    let output = self.cluster.output(*node);
                    let last = output.lines().last().unwrap_or("nothing").to_string();
                    return Err(format!("p{node} has ended ({status}): {last}"));
                }
                if let Ok(known) = EtcdNodeClient::connect(endpoint, PROBE_TIMEOUT).await
                    && known.get(PROBE_KEY).await.is_ok()
                {
                    break;
                }
                if Instant::now() > until {
                    return Err(format!(
                        "p{node} does not respond after {} s",
                        READY_TIMEOUT.as_secs()
                    ));
                }
                sleep(POLL_INTERVAL).await;
            }
        }
        Ok(())
    }

    /// Applies a partition, and returns the time at which it took effect.
    pub(crate) fn partition(&mut self, connectivity: &NodeConnectivity) -> Result<Instant, String> {
        self.cluster.net().apply(connectivity)?;
        self.faults += 1;
        Ok(Instant::now())
    }

    /// Heals the network, resumes paused nodes, and restarts killed ones except `but`. Fails if a
    /// node other than `but` exited by itself.
    pub(crate) fn heal(&mut self, but: Option<u16>) -> Result<(), String> {
        self.cluster.net().apply(&NodeConnectivity::full(self.n()))?;
        for node in 0..self.n() {
            self.cluster.signal(node, Signal::CONT);
        }
        for (node, status) in self.cluster.all_ended() {
            if but != Some(node) {
                return Err(format!("p{node} has ended by itself: {status}"));
            }
        }
        (0..self.n())
            .filter(|node| but != Some(*node))
            .try_for_each(|node| self.cluster.start(node))
    }

    /// Sends probe writes to `node` until one is acknowledged. Returns the time from `since`, or
    /// `None` if `until` passes first.
    pub(crate) async fn measure_recovery(
        &mut self,
        node: u16,
        since: Instant,
        until: Instant,
    ) -> Option<Duration> {
        let endpoint = self.cluster.endpoints()[usize::from(node)].clone();
        let mut all = tokio::task::JoinSet::new();
        let mut next = Instant::now();
        let mut first: Option<Instant> = None;
        while Instant::now() < until {
            if Instant::now() >= next {
                next += 2 * POLL_INTERVAL;
                self.probes += 1;
                all.spawn(probe(
                    endpoint.clone(),
                    FIRST_PROBE_CLIENT + self.probes,
                    self.history.clone(),
                ));
            }
            while let Some(ended) = all.try_join_next() {
                first = first.or(ended.ok().flatten());
            }
            if first.is_some() {
                break;
            }
            sleep(POLL_INTERVAL / 10).await;
        }
        // Wait for the remaining probes, so that the history includes them all.
        while all.join_next().await.is_some() {}
        let took = first.map(|at| at - since);
        self.recoveries.push(took);
        took
    }
}

/// Converts a duration to election timeouts.
pub(crate) fn in_election_timeouts(time: Duration) -> f64 {
    time.as_secs_f64() * 1_000.0 / ELECTION_MS as f64
}

/// Tests whether the cluster accepts writes by writing one key through `endpoint`, and records the
/// operation. Returns the time of the acknowledgement, if any.
async fn probe(endpoint: String, client: u32, history: Arc<HistoryRecorder>) -> Option<Instant> {
    let node = EtcdNodeClient::connect(&endpoint, PROBE_TIMEOUT).await.ok()?;
    let value = format!("c{client}");
    let invoked = history.now();
    let result = node.put(PROBE_KEY, &value).await;
    let ended = Instant::now();
    if let Err(RequestFailure::Refused(_)) = result {
        history.count_refused();
        return None;
    }
    let revision = result.ok();
    history.record(RecordedOp {
        client,
        key: PROBE_KEY.into(),
        call: OperationCall::write(history_value(Some(&value))),
        invoked,
        returned: revision.map(|_| history.now()),
        revision: revision.unwrap_or(0),
        wrote: revision.is_some(),
        ended,
    });
    revision.map(|_| ended)
}
