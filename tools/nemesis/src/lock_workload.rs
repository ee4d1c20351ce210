//! The lock workload: clients acquire a lock, hold it briefly, and unlock it or let their lease
//! expire. The history is checked for mutual exclusion and increasing fencing tokens.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use quorate_etcd_api::proto::etcdserverpb::lease_client::LeaseClient;
use quorate_etcd_api::proto::etcdserverpb::{LeaseGrantRequest, LeaseKeepAliveRequest};
use quorate_etcd_api::proto::v3lockpb::lock_client::LockClient;
use quorate_etcd_api::proto::v3lockpb::{LockRequest, UnlockRequest};
use quorate_history::{
    History, Limits, ObjectType, Operation, OperationCall, Value, Verdict, check_linearizability,
};
use rand_core::{Rng, SeedableRng};
use rand_pcg::Pcg32;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};
use tonic::transport::Channel;

use crate::client::EtcdNodeClient;
use crate::register_workload::CLIENT_TIMEOUT;

/// The number of clients that compete for the lock.
const CLIENTS: u32 = 5;
const NAME: &str = "lock";
/// The time-to-live of a client's lease.
const LEASE_TTL_SECONDS: i64 = 3;
const RENEW_INTERVAL: Duration = Duration::from_millis(700);
/// The maximum time that a client waits for the lock.
const ACQUIRE_TIMEOUT: Duration = Duration::from_secs(8);
/// The maximum time that a client holds the lock, in milliseconds.
const HOLD_MS: u32 = 150;
/// The time limit for checking the history.
const CHECK_TIMEOUT: Duration = Duration::from_secs(60);

/// One successful acquisition of the lock.
#[derive(Clone, Debug)]
pub(crate) struct LockHold {
    /// The times of the lock request and of its response.
    pub(crate) requested: Instant,
    pub(crate) acquired: Instant,
    /// The fencing token: the creation revision of the holder's key.
    pub(crate) token: i64,
    /// The earliest time at which the lock may have been lost, by unlocking or by lease expiry.
    pub(crate) may_lose_at: Instant,
    /// The time at which the unlock was acknowledged, if it was.
    pub(crate) released: Option<Instant>,
}

/// The running clients of the lock workload.
pub(crate) struct LockWorkload {
    stop: Arc<AtomicBool>,
    clients: JoinSet<(Vec<LockHold>, Vec<String>)>,
}

impl LockWorkload {
    /// Starts the clients of the lock workload, which compete for one lock through the given nodes.
    pub(crate) fn start(endpoints: &[String], seed: u64) -> Self {
        let (stop, mut clients) = (Arc::<AtomicBool>::default(), JoinSet::new());
        for number in 0..CLIENTS {
            let client = LockClientTask {
                endpoints: endpoints.to_vec(),
                rng: Pcg32::seed_from_u64(seed.wrapping_mul(57) ^ u64::from(number)),
                holds: Vec::new(),
                violations: Vec::new(),
            };
            clients.spawn(client.work(stop.clone()));
        }
        Self { stop, clients }
    }

    /// Stops the clients and checks their history. Returns the violations and a summary.
    ///
    /// # Errors
    /// If a task failed or the check was inconclusive.
    pub(crate) async fn end(mut self) -> Result<(Vec<String>, Option<String>), String> {
        self.stop.store(true, Ordering::SeqCst);
        let (mut holds, mut violations) = (Vec::new(), Vec::new());
        while let Some(ended) = self.clients.join_next().await {
            let (some, bad) = ended.map_err(|_| "a task stopped")?;
            holds.extend(some);
            violations.extend(bad);
        }
        if holds.len() < 2 {
            violations.push("the lock never changed hands, so nothing was tested".into());
        }
        violations.extend(check_mutual_exclusion(&holds)?);
        let ended = holds.iter().filter(|one| one.released.is_none()).count();
        let count = holds.len();
        let note =
            format!("the lock was held {count} times, and {ended} times until a lease ended");
        Ok((violations, Some(note)))
    }
}

/// Returns a violation if two clients held the lock at once, or fencing tokens did not increase.
fn check_mutual_exclusion(holds: &[LockHold]) -> Result<Option<String>, String> {
    let history = history(holds);
    let deadline = Instant::now().checked_add(CHECK_TIMEOUT);
    let found = check_linearizability(&history, Limits { deadline, ..Limits::NONE }).verdict;
    match found {
        Verdict::Holds => Ok(None),
        Verdict::Inconclusive(spent) => {
            Err(format!("the check of the lock's history was inconclusive: {spent:?}"))
        }
        Verdict::Violated(witness) => {
            let all = witness.operations.iter().filter_map(|at| history.operations.get(*at));
            let all: Vec<String> = all.map(|one| format!("{} {}", one.process, one.call)).collect();
            Ok(Some(format!("two had the lock at once: {}", all.join("; "))))
        }
    }
}

/// Builds the history of a fenced lock from the successful acquisitions.
fn history(holds: &[LockHold]) -> History {
    let times = holds.iter().flat_map(|one| {
        [one.requested, one.acquired, one.may_lose_at].into_iter().chain(one.released)
    });
    let positions: BTreeMap<Instant, u32> = times.map(|at| (at, 0)).collect();
    let positions: BTreeMap<Instant, u32> = positions.into_keys().zip(0..).collect();
    let operation = |number: usize, call, from: Instant, to: Option<Instant>| Operation {
        process: Value::Symbol(format!("h{number}")),
        key: None,
        call,
        invoked: positions[&from],
        returned: to.map(|to| positions[&to]),
        line: positions[&from] + 1,
    };
    let mut operations = Vec::new();
    for (number, one) in holds.iter().enumerate() {
        let acquire = OperationCall {
            output: Some(Value::Int(one.token)),
            ..OperationCall::new("acquire", Value::Nil)
        };
        operations.push(operation(number, acquire, one.requested, Some(one.acquired)));
        let release = OperationCall {
            output: one.released.map(|_| Value::Nil),
            ..OperationCall::new("release", Value::Nil)
        };
        operations.push(operation(number, release, one.may_lose_at, one.released));
    }
    operations.sort_by_key(|one| one.invoked);
    History { object: ObjectType::FencedLock, operations, failed: Vec::new() }
}

struct LockClientTask {
    endpoints: Vec<String>,
    rng: Pcg32,
    holds: Vec<LockHold>,
    violations: Vec<String>,
}

impl LockClientTask {
    async fn work(mut self, stop: Arc<AtomicBool>) -> (Vec<LockHold>, Vec<String>) {
        while !stop.load(Ordering::SeqCst) {
            if self.attempt().await.is_none() {
                sleep(Duration::from_millis(50)).await;
            }
        }
        (self.holds, self.violations)
    }

    /// Tries once to acquire the lock and hold it briefly.
    async fn attempt(&mut self) -> Option<()> {
        let at = self.rng.next_u32() as usize % self.endpoints.len();
        let node = EtcdNodeClient::connect(&self.endpoints[at], CLIENT_TIMEOUT).await.ok()?;
        let requested = Instant::now();
        let grant = LeaseGrantRequest { ttl: LEASE_TTL_SECONDS, id: 0 };
        let granted = node.wait(LeaseClient::new(node.channel()).lease_grant(grant)).await.ok()?;
        let lasts = Duration::from_secs(granted.ttl.try_into().ok()?);
        // One client in four does not renew its lease, and must not get the lock after it expires.
        let renews = !self.rng.next_u32().is_multiple_of(4);
        let (to, ends) = watch::channel(requested + lasts);
        let endpoints = if renews { self.endpoints.clone() } else { Vec::new() };
        let renewing = tokio::spawn(renew(endpoints, granted.id, lasts, to));
        let held = self.hold(&node, granted.id, &ends).await;
        renewing.abort();
        held
    }

    async fn hold(
        &mut self,
        node: &EtcdNodeClient,
        lease: i64,
        ends: &watch::Receiver<Instant>,
    ) -> Option<()> {
        let mut client = LockClient::new(node.channel());
        let requested = Instant::now();
        let lock = client.lock(LockRequest { name: NAME.into(), lease });
        let locked = timeout(ACQUIRE_TIMEOUT, lock).await.ok()?.ok()?.into_inner();
        let acquired = Instant::now();
        let revision = locked.header?.revision;
        // Check that this client headed the lock queue at the response's revision.
        let key = String::from_utf8_lossy(&locked.key).into_owned();
        let all = node.all_at(&[revision]).await.ok()?.pop()?;
        let queue = all.iter().filter(|one| one.key.starts_with(b"lock/"));
        let first = queue.min_by_key(|one| one.create_revision);
        let token = all.iter().find(|one| one.key == locked.key).map(|one| one.create_revision);
        let Some(token) = token.filter(|own| first.is_some_and(|one| one.create_revision == *own))
        else {
            let first = first.map(|one| String::from_utf8_lossy(&one.key));
            self.violations.push(format!(
                "{key} was told at revision {revision} that it has the lock, and {first:?} had it"
            ));
            return None;
        };
        sleep(Duration::from_millis((self.rng.next_u32() % HOLD_MS).into())).await;
        // One client in eight never unlocks, so others must wait for its lease to expire.
        let unlocks = !self.rng.next_u32().is_multiple_of(8);
        let may_lose_at = Instant::now();
        let released = match unlocks {
            true => node.wait(client.unlock(UnlockRequest { key: locked.key })).await.is_ok(),
            false => false,
        };
        let lost = *ends.borrow();
        let may_lose_at = if unlocks { may_lose_at.min(lost) } else { lost };
        self.holds.push(LockHold {
            requested,
            acquired,
            token,
            may_lose_at,
            released: released.then(Instant::now),
        });
        Some(())
    }
}

/// Keeps renewing a lease through any node that responds, and publishes its guaranteed expiry time.
async fn renew(endpoints: Vec<String>, id: i64, lasts: Duration, ends: watch::Sender<Instant>) {
    for endpoint in endpoints.iter().cycle() {
        let Ok(node) = EtcdNodeClient::connect(endpoint, CLIENT_TIMEOUT).await else { continue };
        while let Some(renewed) = renew_once(node.channel(), id).await {
            ends.send_replace(renewed + lasts);
            sleep(RENEW_INTERVAL).await;
        }
    }
}

/// Renews a lease once. On success, returns the time at which the request was sent.
async fn renew_once(channel: Channel, id: i64) -> Option<Instant> {
    let requested = Instant::now();
    let asks = tokio_stream::once(LeaseKeepAliveRequest { id });
    let mut client = LeaseClient::new(channel);
    let answer =
        async { client.lease_keep_alive(asks).await.ok()?.into_inner().message().await.ok()? };
    let answer = timeout(CLIENT_TIMEOUT, answer).await.ok()??;
    (answer.ttl > 0).then_some(requested)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Builds the record of one lock acquisition from its request, acquisition and release times,
    /// in seconds after `from`.
    fn hold(from: Instant, times: [u64; 3], token: i64, released: bool) -> LockHold {
        let at = |seconds| from + Duration::from_secs(seconds);
        let [requested, acquired, may_lose_at] = times.map(at);
        LockHold {
            requested,
            acquired,
            token,
            may_lose_at,
            released: released.then(|| may_lose_at + Duration::from_millis(1)),
        }
    }

    fn found(holds: &[LockHold]) -> Option<String> {
        check_mutual_exclusion(holds).expect("it is judged at once")
    }

    #[test]
    fn overlapping_holds_and_stale_tokens_are_violations() {
        let from = Instant::now();
        let first = hold(from, [0, 1, 5], 7, true);
        assert_eq!(found(&[first.clone(), hold(from, [2, 6, 8], 9, true)]), None);
        assert!(found(&[first.clone(), hold(from, [2, 4, 8], 9, true)]).is_some());
        assert!(found(&[first, hold(from, [6, 7, 8], 5, true)]).is_some(), "an older token");
    }

    #[test]
    fn a_lock_is_free_once_a_lease_has_ended_and_not_before() {
        let from = Instant::now();
        let first = hold(from, [0, 1, 5], 7, false);
        assert_eq!(found(&[first.clone(), hold(from, [2, 6, 8], 9, true)]), None);
        assert!(found(&[first, hold(from, [2, 4, 8], 9, true)]).is_some());
    }
}
