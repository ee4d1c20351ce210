//! A lock under faults. Clients want it, hold it for a while, and let it go, or let their lease
//! end. The judge of histories says whether two of them ever had it at once.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use quorate_etcd_api::proto::etcdserverpb::lease_client::LeaseClient;
use quorate_etcd_api::proto::etcdserverpb::{LeaseGrantRequest, LeaseKeepAliveRequest};
use quorate_etcd_api::proto::v3lockpb::lock_client::LockClient;
use quorate_etcd_api::proto::v3lockpb::{LockRequest, UnlockRequest};
use quorate_history::{Call, History, Limits, Object, Operation, Value, Verdict, judge};
use rand_core::{Rng, SeedableRng};
use rand_pcg::Pcg32;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};
use tonic::transport::Channel;

use crate::ask::Node;
use crate::load::PATIENCE;

/// The number of clients that want the lock.
const CLIENTS: u32 = 5;
const NAME: &str = "lock";
/// The duration of a lease in seconds, and the time between two renewals.
const LEASE: i64 = 3;
const RENEW: Duration = Duration::from_millis(700);
/// The longest time that somebody waits for the lock.
const WAIT: Duration = Duration::from_secs(8);
/// The longest time that somebody holds it, in milliseconds.
const HOLD_MS: u32 = 150;
/// The limits for judging the history.
const JUDGING: Duration = Duration::from_secs(60);

/// One client that was told that it has the lock.
#[derive(Clone, Debug)]
pub(crate) struct Hold {
    /// The times of the question for the lock, and of the answer.
    pub(crate) asked: Instant,
    pub(crate) told: Instant,
    /// The revision at which its key was made: the fencing token.
    pub(crate) token: i64,
    /// From when on it may have lost it: it let it go, or its lease may have ended.
    pub(crate) leaves: Instant,
    /// The time at which it was told that it has the lock no more, if it was.
    pub(crate) left: Option<Instant>,
}

/// Clients that want a lock, until they are told to end.
pub(crate) struct Locking {
    stop: Arc<AtomicBool>,
    clients: JoinSet<(Vec<Hold>, Vec<String>)>,
}

impl Locking {
    /// Starts them.
    pub(crate) fn start(endpoints: &[String], seed: u64) -> Self {
        let (stop, mut clients) = (Arc::<AtomicBool>::default(), JoinSet::new());
        for number in 0..CLIENTS {
            let client = Client {
                endpoints: endpoints.to_vec(),
                chance: Pcg32::seed_from_u64(seed.wrapping_mul(57) ^ u64::from(number)),
                holds: Vec::new(),
                wrong: Vec::new(),
            };
            clients.spawn(client.work(stop.clone()));
        }
        Self { stop, clients }
    }

    /// Ends them. What is wrong with what they were told, and how much that was.
    ///
    /// # Errors
    /// If that cannot be found out.
    pub(crate) async fn end(mut self) -> Result<(Vec<String>, Option<String>), String> {
        self.stop.store(true, Ordering::SeqCst);
        let (mut holds, mut wrong) = (Vec::new(), Vec::new());
        while let Some(ended) = self.clients.join_next().await {
            let (some, bad) = ended.map_err(|_| "a task stopped")?;
            holds.extend(some);
            wrong.extend(bad);
        }
        if holds.len() < 2 {
            wrong.push("the lock did not go from one to another: nothing was tried".into());
        }
        wrong.extend(never_two(&holds)?);
        let ended = holds.iter().filter(|one| one.left.is_none()).count();
        let many = holds.len();
        let note = format!("the lock was held {many} times, and {ended} times until a lease ended");
        Ok((wrong, Some(note)))
    }
}

/// An objection if two had the lock at once, or tokens do not grow.
fn never_two(holds: &[Hold]) -> Result<Option<String>, String> {
    let history = history(holds);
    let deadline = Instant::now().checked_add(JUDGING);
    let found = judge(&history, Limits { deadline, ..Limits::NONE }).verdict;
    match found {
        Verdict::Holds => Ok(None),
        Verdict::Inconclusive(spent) => {
            Err(format!("the judge of the lock was stopped: {spent:?}"))
        }
        Verdict::Violated(witness) => {
            let all = witness.operations.iter().filter_map(|at| history.operations.get(*at));
            let all: Vec<String> = all.map(|one| format!("{} {}", one.process, one.call)).collect();
            Ok(Some(format!("two had the lock at once: {}", all.join("; "))))
        }
    }
}

/// The history of a lock that gives out tokens. Who was not told that it has the lock is not in it.
fn history(holds: &[Hold]) -> History {
    let times =
        holds.iter().flat_map(|one| [one.asked, one.told, one.leaves].into_iter().chain(one.left));
    let places: BTreeMap<Instant, u32> = times.map(|at| (at, 0)).collect();
    let places: BTreeMap<Instant, u32> = places.into_keys().zip(0..).collect();
    let operation = |number: usize, call, from: Instant, to: Option<Instant>| Operation {
        process: Value::Word(format!("h{number}")),
        key: None,
        call,
        invoked: places[&from],
        returned: to.map(|to| places[&to]),
        line: places[&from] + 1,
    };
    let mut operations = Vec::new();
    for (number, one) in holds.iter().enumerate() {
        let acquire =
            Call { output: Some(Value::Int(one.token)), ..Call::new("acquire", Value::Nil) };
        operations.push(operation(number, acquire, one.asked, Some(one.told)));
        let release =
            Call { output: one.left.map(|_| Value::Nil), ..Call::new("release", Value::Nil) };
        operations.push(operation(number, release, one.leaves, one.left));
    }
    operations.sort_by_key(|one| one.invoked);
    History { object: Object::FencedLock, operations, failed: Vec::new() }
}

struct Client {
    endpoints: Vec<String>,
    chance: Pcg32,
    holds: Vec<Hold>,
    wrong: Vec<String>,
}

impl Client {
    async fn work(mut self, stop: Arc<AtomicBool>) -> (Vec<Hold>, Vec<String>) {
        while !stop.load(Ordering::SeqCst) {
            if self.attempt().await.is_none() {
                sleep(Duration::from_millis(50)).await;
            }
        }
        (self.holds, self.wrong)
    }

    /// Wants the lock once, and holds it for a while.
    async fn attempt(&mut self) -> Option<()> {
        let at = self.chance.next_u32() as usize % self.endpoints.len();
        let node = Node::connect(&self.endpoints[at], PATIENCE).await.ok()?;
        let asked = Instant::now();
        let grant = LeaseGrantRequest { ttl: LEASE, id: 0 };
        let granted = node.wait(LeaseClient::new(node.channel()).lease_grant(grant)).await.ok()?;
        let lasts = Duration::from_secs(granted.ttl.try_into().ok()?);
        // One in four does not renew its lease: it may not get the lock once that has ended.
        let renews = !self.chance.next_u32().is_multiple_of(4);
        let (to, ends) = watch::channel(asked + lasts);
        let endpoints = if renews { self.endpoints.clone() } else { Vec::new() };
        let renewing = tokio::spawn(renew(endpoints, granted.id, lasts, to));
        let held = self.hold(&node, granted.id, &ends).await;
        renewing.abort();
        held
    }

    async fn hold(
        &mut self,
        node: &Node,
        lease: i64,
        ends: &watch::Receiver<Instant>,
    ) -> Option<()> {
        let mut client = LockClient::new(node.channel());
        let asked = Instant::now();
        let lock = client.lock(LockRequest { name: NAME.into(), lease });
        let locked = timeout(WAIT, lock).await.ok()?.ok()?.into_inner();
        let told = Instant::now();
        let revision = locked.header?.revision;
        // What was so when it was told that it has the lock.
        let key = String::from_utf8_lossy(&locked.key).into_owned();
        let all = node.all_at(&[revision]).await.ok()?.pop()?;
        let rivals = all.iter().filter(|one| one.key.starts_with(b"lock/"));
        let first = rivals.min_by_key(|one| one.create_revision);
        let token = all.iter().find(|one| one.key == locked.key).map(|one| one.create_revision);
        let Some(token) = token.filter(|own| first.is_some_and(|one| one.create_revision == *own))
        else {
            let first = first.map(|one| String::from_utf8_lossy(&one.key));
            self.wrong.push(format!(
                "{key} was told at revision {revision} that it has the lock, and {first:?} had it"
            ));
            return None;
        };
        sleep(Duration::from_millis((self.chance.next_u32() % HOLD_MS).into())).await;
        // One in eight does not let it go: others get it once the lease has ended.
        let lets_go = !self.chance.next_u32().is_multiple_of(8);
        let leaves = Instant::now();
        let left = match lets_go {
            true => node.wait(client.unlock(UnlockRequest { key: locked.key })).await.is_ok(),
            false => false,
        };
        let lost = *ends.borrow();
        let leaves = if lets_go { leaves.min(lost) } else { lost };
        self.holds.push(Hold { asked, told, token, leaves, left: left.then(Instant::now) });
        Some(())
    }
}

/// Renews a lease by whichever node answers, and tells until when it lasts at least.
async fn renew(endpoints: Vec<String>, id: i64, lasts: Duration, ends: watch::Sender<Instant>) {
    for endpoint in endpoints.iter().cycle() {
        let Ok(node) = Node::connect(endpoint, PATIENCE).await else { continue };
        while let Some(renewed) = renew_once(node.channel(), id).await {
            ends.send_replace(renewed + lasts);
            sleep(RENEW).await;
        }
    }
}

/// The time of the question for the last renewal that was granted.
async fn renew_once(channel: Channel, id: i64) -> Option<Instant> {
    let asked = Instant::now();
    let asks = tokio_stream::once(LeaseKeepAliveRequest { id });
    let mut client = LeaseClient::new(channel);
    let answer =
        async { client.lease_keep_alive(asks).await.ok()?.into_inner().message().await.ok()? };
    let answer = timeout(PATIENCE, answer).await.ok()??;
    (answer.ttl > 0).then_some(asked)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Asked, told, left: seconds after some moment.
    fn hold(from: Instant, times: [u64; 3], token: i64, left: bool) -> Hold {
        let at = |seconds| from + Duration::from_secs(seconds);
        let [asked, told, leaves] = times.map(at);
        Hold { asked, told, token, leaves, left: left.then(|| leaves + Duration::from_millis(1)) }
    }

    fn found(holds: &[Hold]) -> Option<String> {
        never_two(holds).expect("it is judged at once")
    }

    #[test]
    fn one_after_the_other_has_a_lock() {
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
