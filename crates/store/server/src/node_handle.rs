//! Implements the etcd API's `Replica` trait with a handle that reads the store and sends requests
//! to the node's event loop.

use std::future::poll_fn;
use std::path::PathBuf;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::task::Poll;
use std::time::Duration;

use quorate_etcd_api::{
    ClusterChange, LeaseTtl, Member, MemberChangeError, Options, ProposalOutcome, Replica,
    ReplicaStatus, Unavailable, VERSION,
};
use quorate_kernel::Process;
use quorate_mvcc::{Expirable, Lessor, Store};
use quorate_runtime::{NodeEvent, TickClock};
use tokio::sync::mpsc::error::TrySendError;
use tokio::sync::{Semaphore, mpsc, oneshot, watch};
use tokio::time::{Instant, sleep, timeout};

use crate::kv::KvRequest;
use crate::replication::SigningKeys;
use crate::settings::member_id;
use crate::shared_state::MemberSharedState;

/// Delay before a request to the leader is repeated. `NO_LEADER_DELAY` applies while no leader is
/// known.
const RETRY_INTERVAL: Duration = Duration::from_millis(500);
const NO_LEADER_DELAY: Duration = Duration::from_millis(50);
/// Interval between checks whether a leadership transfer has completed.
const POLL_INTERVAL: Duration = Duration::from_millis(5);

/// The total size of large commands that a member has in flight; further ones wait. Commands of up
/// to `SMALL_BYTES` are exempt.
pub(crate) const PROPOSED_BYTES: usize = 8 << 20;
const SMALL_BYTES: usize = 16 << 10;

/// The reply channel of a client that waits for a read barrier.
pub(crate) type BarrierReply = oneshot::Sender<Result<(), Unavailable>>;

/// A cloneable handle through which the client API reads the store and sends requests to the event
/// loop.
#[derive(Clone, Debug)]
pub struct NodeHandle {
    pub(crate) events: mpsc::Sender<NodeEvent<KvRequest>>,
    /// The queue of clients for the next read barrier; see [`NodeHandle::serve_readers`].
    pub(crate) readers: mpsc::Sender<BarrierReply>,
    /// The semaphore that limits the large commands in flight, with one permit for each byte of
    /// [`PROPOSED_BYTES`].
    pub(crate) permits: Arc<Semaphore>,
    pub(crate) shared: Arc<MemberSharedState>,
    pub(crate) cluster: u64,
    pub(crate) me: u16,
    pub(crate) members: Arc<Vec<Member>>,
    pub(crate) request_timeout: Duration,
    /// The clock of the event loop, in which deadlines are given.
    pub(crate) clock: TickClock,
    /// True if membership changes are enabled.
    pub(crate) can_change: bool,
    /// The keys of this process, if members may lie.
    pub(crate) keys: Option<Arc<SigningKeys>>,
    pub(crate) lease_seconds_min: i64,
    pub(crate) options: Options,
    pub(crate) metrics: Arc<dyn MetricsSource>,
    /// The data directory, used for temporary files.
    pub(crate) folder: PathBuf,
}

/// A source of additional metrics.
pub(crate) trait MetricsSource: Send + Sync + std::fmt::Debug {
    /// Returns the metrics in Prometheus text format.
    fn text(&self) -> String;
}

impl NodeHandle {
    async fn request<T>(
        &self,
        request: impl FnOnce(oneshot::Sender<Result<T, Unavailable>>) -> KvRequest,
    ) -> Result<T, Unavailable> {
        let (to, answer) = oneshot::channel();
        let asked = async {
            self.events
                .send(NodeEvent::Request(request(to)))
                .await
                .map_err(|_| Unavailable::Stopped)?;
            answer.await.unwrap_or(Err(Unavailable::Stopped))
        };
        timeout(self.request_timeout, asked).await.unwrap_or_else(|_| Err(self.timeout_reason()))
    }

    /// Requests one read barrier at a time for all readers queued before it, as etcd does, so that
    /// the event loop wakes once per batch.
    pub(crate) async fn serve_readers(self, mut readers: mpsc::Receiver<BarrierReply>) {
        let mut waiting = Vec::new();
        while !self.events.is_closed() && readers.recv_many(&mut waiting, usize::MAX).await > 0 {
            let passed = self.request(KvRequest::Barrier).await;
            waiting.drain(..).for_each(|reader| _ = reader.send(passed));
        }
    }

    fn timeout_reason(&self) -> Unavailable {
        match self.shared.status().leader {
            Some(_) => Unavailable::TimedOut,
            None => Unavailable::LeaderFailed,
        }
    }

    /// Transfers leadership to `to`, or to the next voter, and waits until the transfer has
    /// happened.
    pub(crate) async fn transfer_leadership(&self, to: Option<Process>) -> Result<(), Unavailable> {
        let transferred = async {
            loop {
                self.request(|answer| KvRequest::TransferLeadership(to, answer)).await?;
                let asked = Instant::now();
                while asked.elapsed() < RETRY_INTERVAL {
                    let leader = self.shared.status().leader;
                    let leads = to.map_or(leader != Some(self.me), |to| leader == Some(to.0));
                    if leads {
                        return Ok(());
                    }
                    sleep(POLL_INTERVAL).await;
                }
            }
        };
        timeout(self.request_timeout, transferred).await.unwrap_or(Err(Unavailable::TimedOut))
    }

    fn id(&self, at: u16) -> u64 {
        member_id(self.cluster, at)
    }
}

/// Waits until one of the attempts has ended, the latest first, and removes it.
async fn first_answer<F: Future + Unpin>(attempts: &mut Vec<(Instant, F)>) -> (Instant, F::Output) {
    poll_fn(|cx| {
        for at in (0..attempts.len()).rev() {
            if let Poll::Ready(answer) = Pin::new(&mut attempts[at].1).poll(cx) {
                return Poll::Ready((attempts.remove(at).0, answer));
            }
        }
        Poll::Pending
    })
    .await
}

/// Returns what can be promised of a renewal that has taken `delay`, if anything. Timers may run
/// from the request, and clients count from the answer.
fn after_delay(time: LeaseTtl, delay: Duration) -> Option<LeaseTtl> {
    let granted = time.granted - delay.saturating_sub(Lessor::GRACE).as_secs_f64().ceil() as i64;
    (granted > 0).then_some(LeaseTtl { granted, ..time })
}

impl Replica for NodeHandle {
    fn read<T>(&self, read: impl FnOnce(&Store) -> T) -> T {
        read(&self.shared.store())
    }

    fn before_compaction(&self, revision: i64) -> Option<Arc<Store>> {
        self.shared.store_with(revision)
    }

    async fn propose(
        &self,
        command: Vec<u8>,
        deadline: Option<Instant>,
    ) -> Result<ProposalOutcome, Unavailable> {
        let _pending = self.shared.track_proposal();
        let _permits = match command.len() {
            ..=SMALL_BYTES => None,
            bytes => {
                let permits = self.permits.acquire_many(bytes.min(PROPOSED_BYTES) as u32);
                Some(
                    timeout(self.request_timeout, permits)
                        .await
                        .map_err(|_| Unavailable::TooManyRequests)?,
                )
            }
        };
        let latest = Instant::now() + self.request_timeout;
        let deadline =
            self.clock.ticks_at(deadline.map_or(latest, |deadline| deadline.min(latest)));
        let outcome = self.request(|to| KvRequest::Propose(command, deadline, to)).await;
        if outcome.is_err() {
            self.shared.failed.fetch_add(1, Ordering::Relaxed);
        }
        outcome
    }

    async fn barrier(&self) -> Result<(), Unavailable> {
        let (to, answer) = oneshot::channel();
        self.readers.try_send(to).map_err(|why| match why {
            TrySendError::Full(_) => Unavailable::TooManyRequests,
            TrySendError::Closed(_) => Unavailable::Stopped,
        })?;
        let answer =
            timeout(self.request_timeout, answer).await.map_err(|_| self.timeout_reason())?;
        answer.unwrap_or(Err(Unavailable::Stopped))
    }

    fn revisions(&self) -> watch::Receiver<i64> {
        self.shared.revisions()
    }

    /// Asks the leader for a lease's TTL, renewing it if `renew` is set. Retries until the timeout,
    /// since the leader may change and messages may be lost. An earlier attempt can still succeed.
    async fn lease(&self, id: Expirable, renew: bool) -> Result<Option<LeaseTtl>, Unavailable> {
        let retry_interval = match &self.keys {
            // Its votes to end leases would wait behind the queries.
            Some(keys) if keys.public.is_member(keys.me) => return Err(Unavailable::NotGateway),
            Some(_) if self.shared.status().corrupt => return Err(Unavailable::Corrupt),
            // The query is a command, which the protocol itself repeats.
            Some(_) => self.request_timeout,
            None => RETRY_INTERVAL,
        };
        let asked = async {
            let mut attempts = Vec::new();
            loop {
                let (to, answer) = oneshot::channel();
                attempts.push((Instant::now(), answer));
                let request = NodeEvent::Request(KvRequest::Lease(id, renew, to));
                self.events.send(request).await.map_err(|_| Unavailable::Stopped)?;
                match timeout(retry_interval, first_answer(&mut attempts)).await {
                    Ok((sent, Ok(Some(time)))) if renew => {
                        if let Some(time) = after_delay(time, sent.elapsed()) {
                            return Ok(Some(time));
                        }
                    }
                    Ok((_, Ok(time))) => return Ok(time),
                    // The query was dropped, as when no leader is known.
                    Ok((_, Err(_))) => sleep(NO_LEADER_DELAY).await,
                    Err(_) => {}
                }
            }
        };
        timeout(self.request_timeout, asked).await.unwrap_or_else(|_| Err(self.timeout_reason()))
    }

    async fn transfer_leadership(&self, member: u64) -> Result<(), Unavailable> {
        let to = (0..u64::BITS as u16).find(|at| self.id(*at) == member);
        self.transfer_leadership(to.map(Process)).await
    }

    fn lease_seconds_min(&self) -> i64 {
        self.lease_seconds_min
    }

    fn status(&self) -> ReplicaStatus {
        let known = self.shared.status();
        ReplicaStatus {
            cluster: self.cluster,
            member: self.id(self.me),
            leader: known.leader.map_or(0, |leader| self.id(leader)),
            term: known.term,
            committed: known.commit,
            applied: known.applied,
            size: known.bytes,
            size_used: known.bytes,
            version: VERSION,
            learner: known.voters >> self.me & 1 == 0 && known.commits > 0 && self.keys.is_none(),
            corrupt: known.corrupt,
            awaits_leader: known.leadership.leaders == 0,
            awaits_data: known.commands == 0 && known.leadership.leaders == 0,
        }
    }

    fn corrupt_members(&self) -> Vec<u64> {
        let alarmed = self.shared.status().alarmed;
        let all = (0..u64::BITS as u16).filter(|at| alarmed >> at & 1 == 1);
        all.map(|at| self.id(at)).collect()
    }

    /// Returns the store's member list, or the configured members until that exists.
    fn members(&self) -> Vec<Member> {
        // Clients find further endpoints in this list, and must not be led to a traitor.
        if self.keys.is_some() {
            return self.members.get(usize::from(self.me)).into_iter().cloned().collect();
        }
        let store = self.shared.store();
        if store.members().is_empty() {
            return self.members.to_vec();
        }
        let member = |(at, member): (u16, &quorate_mvcc::Member)| Member {
            id: self.id(at),
            name: member.name.clone(),
            peer_urls: member.peers.clone(),
            client_urls: member.clients.clone(),
            learner: member.learner,
        };
        store.members().iter().map(member).collect()
    }

    async fn change_members(&self, change: ClusterChange) -> Result<u64, MemberChangeError> {
        self.change_membership(change).await
    }

    fn warnings(&self) -> Vec<String> {
        let mut all = self.shared.stalls.warnings(Instant::now().into_std());
        all.extend(self.shared.evidence().iter().map(ToString::to_string));
        all
    }

    fn temp_dir(&self) -> PathBuf {
        self.folder.clone()
    }

    fn options(&self) -> Options {
        self.options.clone()
    }

    fn metrics(&self) -> String {
        self.metrics.text()
    }
}
