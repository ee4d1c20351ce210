//! Clients that renew leases at any node and then abandon them, beside the faults of each scenario.
//!
//! An acknowledged grant or renewal promises its TTL. No node may say earlier that the lease has
//! ended, none may say later that it lives again, and after the faults it must end.

use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use quorate_etcd_api::proto::etcdserverpb::lease_client::LeaseClient;
use quorate_etcd_api::proto::etcdserverpb::{
    LeaseGrantRequest, LeaseKeepAliveRequest, LeaseTimeToLiveRequest,
};
use rand_core::{Rng, SeedableRng};
use rand_pcg::Pcg32;
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};
use tonic::transport::Channel;

use crate::client::EtcdNodeClient;

/// Longer than a pause, so that the answer of a leader that wakes up is heard.
const PATIENCE: Duration = Duration::from_secs(8);

/// The time between two requests about one lease. They do not wait for each other.
const INTERVAL: Duration = Duration::from_millis(250);

/// The time after the faults within which each lease must have ended, with its TTL.
const END_BOUND: Duration = Duration::from_secs(20);

/// One answer about a lease.
#[derive(Clone, Copy, Debug)]
struct Answer {
    sent: Instant,
    received: Instant,
    /// The seconds that it promises: 0 if it only says that the lease lives, `None` if it has
    /// ended.
    ttl: Option<u64>,
}

/// Returns what is wrong with the answers about one lease.
fn violation(answers: &[Answer]) -> Option<String> {
    let ended = answers.iter().filter(|it| it.ttl.is_none()).map(|it| it.received).min();
    let Some(ended) = ended else { return Some("lives on, although nobody renews it".into()) };
    let promised =
        answers.iter().filter_map(|it| Some(it.sent + Duration::from_secs(it.ttl?))).max()?;
    (ended < promised).then(|| format!("was said to have ended {:.1?} too early", promised - ended))
}

/// The running clients.
pub(crate) struct LeaseWorkload {
    stopped: Arc<OnceLock<Instant>>,
    clients: JoinSet<Vec<Vec<Answer>>>,
}

impl LeaseWorkload {
    /// Starts one client for each of `ttls`, in seconds.
    pub(crate) fn start(endpoints: &[String], seed: u64, ttls: &[i64]) -> Self {
        let (stopped, mut clients) = (Arc::<OnceLock<_>>::default(), JoinSet::new());
        for (number, &ttl) in (0..).zip(ttls) {
            let (endpoints, rng) = (endpoints.to_vec(), Pcg32::seed_from_u64(seed << 8 | number));
            let mut client = Client { endpoints, rng, stopped: stopped.clone() };
            clients.spawn(async move {
                let mut leases = Vec::new();
                while client.stopped.get().is_none() {
                    leases.extend(client.follow_lease(ttl).await);
                    sleep(INTERVAL).await;
                }
                leases
            });
        }
        Self { stopped, clients }
    }

    /// Ends all renewals. The faults must be over.
    pub(crate) fn stop(&self) {
        self.stopped.get_or_init(Instant::now);
    }

    /// Waits for the end of all leases. Returns the violations, and a note on what was checked.
    pub(crate) async fn end(self) -> (Vec<String>, String) {
        let leases = self.clients.join_all().await.concat();
        let promises = leases.iter().flatten().filter(|it| it.ttl > Some(0)).count();
        let wrong = leases.iter().filter_map(|it| Some(format!("a lease {}", violation(it)?)));
        (
            wrong.collect(),
            format!("{} renewals of {} leases", promises - leases.len(), leases.len()),
        )
    }
}

struct Client {
    endpoints: Vec<String>,
    rng: Pcg32,
    stopped: Arc<OnceLock<Instant>>,
}

async fn connect(endpoint: String) -> Option<LeaseClient<Channel>> {
    Some(LeaseClient::new(EtcdNodeClient::connect(&endpoint, PATIENCE).await.ok()?.channel()))
}

async fn ask(endpoint: String, id: i64, renews: bool) -> Option<Answer> {
    let (mut client, sent) = (connect(endpoint).await?, Instant::now());
    let ttl = if renews {
        let answers =
            client.lease_keep_alive(tokio_stream::once(LeaseKeepAliveRequest { id })).await;
        let ttl = answers.ok()?.into_inner().message().await.ok()??.ttl;
        (ttl > 0).then_some(ttl.unsigned_abs())
    } else {
        let answer = client.lease_time_to_live(LeaseTimeToLiveRequest { id, keys: false }).await;
        (answer.ok()?.into_inner().ttl >= 0).then_some(0)
    };
    Some(Answer { sent, received: Instant::now(), ttl })
}

impl Client {
    fn endpoint(&mut self) -> String {
        self.endpoints[self.rng.next_u32() as usize % self.endpoints.len()].clone()
    }

    /// Gets a lease, renews it for a while, and asks for it until two answers say that it has
    /// ended.
    async fn follow_lease(&mut self, ttl: i64) -> Option<Vec<Answer>> {
        // Half of the leases are renewed at one node only, so that no other covers up its mistake.
        let (home, id) = (self.endpoint(), self.rng.next_u64() as i64);
        let (mut client, sent) = (connect(home.clone()).await?, Instant::now());
        timeout(PATIENCE, client.lease_grant(LeaseGrantRequest { ttl, id })).await.ok()?.ok()?;
        let mut answers =
            vec![Answer { sent, received: Instant::now(), ttl: Some(ttl.unsigned_abs()) }];
        let (abandoned, mut asked) =
            (Instant::now() + INTERVAL * (self.rng.next_u32() % 32), JoinSet::new());
        while answers.iter().filter(|it| it.ttl.is_none()).count() < 2
            && self.stopped.get().is_none_or(|at| at.elapsed() < END_BOUND)
        {
            let renews = Instant::now() < abandoned && self.stopped.get().is_none();
            let endpoint = if renews && id < 0 { home.clone() } else { self.endpoint() };
            asked.spawn(timeout(PATIENCE, ask(endpoint, id, renews)));
            sleep(INTERVAL).await;
            answers
                .extend(std::iter::from_fn(|| asked.try_join_next()).flatten().flatten().flatten());
        }
        answers.extend(asked.join_all().await.into_iter().flatten().flatten());
        Some(answers)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_early_end_a_false_end_and_no_end_are_violations() {
        let now = Instant::now();
        let is_wrong = |answers: &[(u64, Option<u64>)]| {
            let at = |second| now + Duration::from_secs(second);
            let answers = answers.iter().map(|&(second, ttl)| Answer {
                sent: at(second),
                received: at(second + 1),
                ttl,
            });
            violation(&Vec::from_iter(answers)).is_some()
        };
        assert!(!is_wrong(&[(0, Some(5)), (3, Some(5)), (7, None)]));
        assert!(is_wrong(&[(0, Some(5)), (3, Some(5)), (6, None)]));
        assert!(is_wrong(&[(0, Some(5)), (7, None), (9, Some(0))]));
        assert!(is_wrong(&[(0, Some(5)), (60, Some(0))]));
    }
}
