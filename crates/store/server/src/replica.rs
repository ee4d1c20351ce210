//! A node, as those who answer clients see it.

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use quorate_etcd_api::{
    ChangeRefused, ClusterChange, LeaseTime, Member, Options, Outcome, Replica, Status,
    Unavailable, VERSION,
};
use quorate_kernel::Process;
use quorate_mvcc::Store;
use quorate_runtime::Event;
use tokio::sync::mpsc::error::TrySendError;
use tokio::sync::{Semaphore, mpsc, oneshot, watch};
use tokio::time::{Instant, sleep, timeout};

use crate::kv::Ask;
use crate::settings::member_id;
use crate::shared::Shared;

/// How long the leader may take to say how long a lease lives, until it is asked again; and how
/// long to wait where no leader is known.
const ASKS_AGAIN: Duration = Duration::from_millis(500);
const LEADERLESS: Duration = Duration::from_millis(50);
/// How often it is looked whether another leads.
const LOOK: Duration = Duration::from_millis(5);

/// The bytes of large commands that a member proposes at a time; further ones wait. Commands up to
/// the second size pass them.
pub(crate) const PROPOSED_BYTES: usize = 8 << 20;
const SMALL_BYTES: usize = 16 << 10;

/// A client that waits for a barrier.
pub(crate) type Reader = oneshot::Sender<Result<(), Unavailable>>;

/// A node, as those who answer clients see it. A clone is of the same.
#[derive(Clone, Debug)]
pub struct Handle {
    pub(crate) events: mpsc::Sender<Event<Ask>>,
    /// The clients that wait for the next barrier: see [`Handle::serve_readers`].
    pub(crate) readers: mpsc::Sender<Reader>,
    /// A permit for each byte of [`PROPOSED_BYTES`].
    pub(crate) room: Arc<Semaphore>,
    pub(crate) shared: Arc<Shared>,
    pub(crate) cluster: u64,
    pub(crate) me: u16,
    pub(crate) members: Arc<Vec<Member>>,
    pub(crate) patience: Duration,
    /// True if members may come and go.
    pub(crate) can_change: bool,
    pub(crate) lease_seconds_min: i64,
    pub(crate) options: Options,
    pub(crate) metrics: Arc<dyn Metrics>,
    /// The folder of the process, for files that are there for a moment.
    pub(crate) folder: PathBuf,
}

/// What else there is to count.
pub(crate) trait Metrics: Send + Sync + std::fmt::Debug {
    /// All of it, as text for Prometheus.
    fn text(&self) -> String;
}

impl Handle {
    async fn ask<T>(
        &self,
        ask: impl FnOnce(oneshot::Sender<Result<T, Unavailable>>) -> Ask,
    ) -> Result<T, Unavailable> {
        let (to, answer) = oneshot::channel();
        let asked = async {
            self.events.send(Event::Ask(ask(to))).await.map_err(|_| Unavailable::Stopped)?;
            answer.await.unwrap_or(Err(Unavailable::Stopped))
        };
        timeout(self.patience, asked).await.unwrap_or_else(|_| Err(self.why_not()))
    }

    /// Asks for one barrier at a time, for all readers that came before it, as etcd does. So the
    /// owner is woken once for all of them.
    pub(crate) async fn serve_readers(self, mut readers: mpsc::Receiver<Reader>) {
        let mut waiting = Vec::new();
        while !self.events.is_closed() && readers.recv_many(&mut waiting, usize::MAX).await > 0 {
            let passed = self.ask(Ask::Barrier).await;
            waiting.drain(..).for_each(|reader| _ = reader.send(passed));
        }
    }

    fn why_not(&self) -> Unavailable {
        match self.shared.known().leader {
            Some(_) => Unavailable::TimedOut,
            None => Unavailable::LeaderFailed,
        }
    }

    /// Lets a process lead, or whoever comes next, and waits until this one does not any more.
    pub(crate) async fn hand_over_to(&self, to: Option<Process>) -> Result<(), Unavailable> {
        let handed_over = async {
            loop {
                self.ask(|answer| Ask::HandOver(to, answer)).await?;
                let asked = Instant::now();
                while asked.elapsed() < ASKS_AGAIN {
                    let leader = self.shared.known().leader;
                    let leads = to.map_or(leader != Some(self.me), |to| leader == Some(to.0));
                    if leads {
                        return Ok(());
                    }
                    sleep(LOOK).await;
                }
            }
        };
        timeout(self.patience, handed_over).await.unwrap_or(Err(Unavailable::TimedOut))
    }

    fn id(&self, at: u16) -> u64 {
        member_id(self.cluster, at)
    }
}

impl Replica for Handle {
    fn read<T>(&self, read: impl FnOnce(&Store) -> T) -> T {
        read(&self.shared.store())
    }

    async fn propose(&self, command: Vec<u8>) -> Result<Outcome, Unavailable> {
        let _pending = self.shared.wait();
        let _room = match command.len() {
            ..=SMALL_BYTES => None,
            bytes => {
                let room = self.room.acquire_many(bytes.min(PROPOSED_BYTES) as u32);
                Some(timeout(self.patience, room).await.map_err(|_| Unavailable::TooManyRequests)?)
            }
        };
        let outcome = self.ask(|to| Ask::Propose(command, to)).await;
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
        let answer = timeout(self.patience, answer).await.map_err(|_| self.why_not())?;
        answer.unwrap_or(Err(Unavailable::Stopped))
    }

    fn revisions(&self) -> watch::Receiver<i64> {
        self.shared.revisions()
    }

    /// Asks the leader, again and again: it may change, and messages may be lost.
    async fn lease(&self, id: i64, renew: bool) -> Result<Option<LeaseTime>, Unavailable> {
        let asked = async {
            loop {
                let (to, answer) = oneshot::channel();
                let ask = Event::Ask(Ask::Lease(id, renew, to));
                self.events.send(ask).await.map_err(|_| Unavailable::Stopped)?;
                match timeout(ASKS_AGAIN, answer).await {
                    Ok(Ok(time)) => return Ok(time),
                    // It was dropped at once: no leader is known.
                    Ok(Err(_)) => sleep(LEADERLESS).await,
                    Err(_) => {}
                }
            }
        };
        timeout(self.patience, asked).await.unwrap_or_else(|_| Err(self.why_not()))
    }

    async fn hand_over(&self, member: u64) -> Result<(), Unavailable> {
        let to = (0..u64::BITS as u16).find(|at| self.id(*at) == member);
        self.hand_over_to(to.map(Process)).await
    }

    fn lease_seconds_min(&self) -> i64 {
        self.lease_seconds_min
    }

    fn status(&self) -> Status {
        let known = self.shared.known();
        Status {
            cluster: self.cluster,
            member: self.id(self.me),
            leader: known.leader.map_or(0, |leader| self.id(leader)),
            term: known.term,
            committed: known.commit,
            applied: known.applied,
            size: known.bytes,
            size_used: known.bytes,
            version: VERSION,
            learner: known.voters >> self.me & 1 == 0 && known.commits > 0,
            corrupt: known.corrupt,
            waits: known.leadership.leaders == 0,
        }
    }

    fn alarmed(&self) -> Vec<u64> {
        let alarmed = self.shared.known().alarmed;
        let all = (0..u64::BITS as u16).filter(|at| alarmed >> at & 1 == 1);
        all.map(|at| self.id(at)).collect()
    }

    /// Those of the store's list; before there is one, those that this process was told.
    fn members(&self) -> Vec<Member> {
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

    async fn change_members(&self, change: ClusterChange) -> Result<u64, ChangeRefused> {
        self.make(change).await
    }

    fn warnings(&self) -> Vec<String> {
        self.shared.stalls.warnings(Instant::now().into_std())
    }

    fn folder(&self) -> PathBuf {
        self.folder.clone()
    }

    fn options(&self) -> Options {
        self.options
    }

    fn metrics(&self) -> String {
        self.metrics.text()
    }
}
