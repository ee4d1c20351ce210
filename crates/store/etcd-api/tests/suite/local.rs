//! An in-memory, single-member `Replica` for tests, which applies each command immediately.

use std::net::SocketAddr;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, RwLock, Weak};
use std::time::{Duration, Instant};

use quorate_etcd_api::{
    LeaseTtl, Listener, Member, Options, ProposalOutcome, Replica, ReplicaStatus, Unavailable,
    VERSION, serve,
};
use quorate_mvcc::{Command, CommandResult, Expirable, Lessor, SESSION_TTL, Store};
use tokio::net::TcpListener;
use tokio::sync::{oneshot, watch};
use tokio::task::JoinHandle;
use tokio::time::sleep;

pub(crate) const CLUSTER: u64 = 17;
pub(crate) const MEMBER: u64 = 23;

/// The faults that the test replica simulates.
#[derive(Clone, Copy, Default, Debug)]
pub(crate) struct InjectedReplicaFaults {
    /// If true, the test replica reports that it knows no leader.
    pub(crate) leaderless: bool,
    /// If true, the test replica reports that it is a non-voting learner.
    pub(crate) learner: bool,
    /// If true, the test replica reports that its state has diverged from the cluster's.
    pub(crate) corrupt: bool,
    /// If true, the test replica reports that it has not yet heard from a leader.
    pub(crate) awaits_leader: bool,
    /// The error with which every proposal fails, if any.
    pub(crate) propose_error: Option<Unavailable>,
    /// The error with which every read barrier fails, if any.
    pub(crate) barrier_error: Option<Unavailable>,
}

pub(crate) struct InMemoryReplica {
    store: RwLock<Store>,
    revisions: watch::Sender<i64>,
    lessor: Mutex<Lessor>,
    began: Instant,
    applied: AtomicU64,
    /// The number of commands that have been proposed to the test replica, including rejected ones.
    proposals: AtomicU64,
    url: String,
    faults: InjectedReplicaFaults,
    options: Options,
}

impl InMemoryReplica {
    /// Creates a replica that advertises `url` to clients.
    pub(crate) fn new(url: String, faults: InjectedReplicaFaults) -> Self {
        let (applied, proposals) = (AtomicU64::default(), AtomicU64::default());
        Self {
            store: RwLock::default(),
            revisions: watch::Sender::new(1),
            lessor: Mutex::default(),
            began: Instant::now(),
            applied,
            proposals,
            url,
            faults,
            options: Options::default(),
        }
    }

    fn lessor(&self) -> MutexGuard<'_, Lessor> {
        self.lessor.lock().expect("nobody panics")
    }

    fn apply(&self, command: &Command) -> ProposalOutcome {
        self.applied.fetch_add(1, Ordering::Relaxed);
        let mut store = self.store.write().expect("nobody panics");
        let result = store.apply(command);
        match (command.inner(), &result) {
            (Command::Grant { id, ttl }, Ok(_)) => {
                self.lessor().start(Expirable::Lease(*id), *ttl);
            }
            (Command::Revoke(id), Ok(_)) => self.lessor().remove(Expirable::Lease(*id)),
            (_, Ok(CommandResult::Login(number))) => {
                self.lessor().start(Expirable::Session(*number), SESSION_TTL);
            }
            _ => {}
        }
        let revision = store.revision();
        self.revisions.send_if_modified(|last| std::mem::replace(last, revision) != revision);
        ProposalOutcome { result, revision, term: 2 }
    }

    /// Expires leases periodically until the replica is dropped.
    async fn expire_leases(local: Weak<Self>) {
        while let Some(local) = local.upgrade() {
            let expired = local.lessor().tick(local.began.elapsed());
            if !expired.is_empty() {
                local.apply(&Command::Expire(expired));
            }
            drop(local);
            sleep(Duration::from_millis(50)).await;
        }
    }
}

impl Replica for InMemoryReplica {
    fn read<T>(&self, read: impl FnOnce(&Store) -> T) -> T {
        read(&self.store.read().expect("nobody panics"))
    }

    async fn propose(
        &self,
        command: Vec<u8>,
        _: Option<tokio::time::Instant>,
    ) -> Result<ProposalOutcome, Unavailable> {
        self.proposals.fetch_add(1, Ordering::Relaxed);
        if let Some(reason) = self.faults.propose_error {
            return Err(reason);
        }
        let command = Command::decode(&command).map_err(|_| Unavailable::Corrupt)?;
        Ok(self.apply(&command))
    }

    fn revisions(&self) -> watch::Receiver<i64> {
        self.revisions.subscribe()
    }

    async fn lease(&self, id: Expirable, renew: bool) -> Result<Option<LeaseTtl>, Unavailable> {
        let granted = self.read(|store| store.granted_ttl(id));
        let Some(granted) = granted else { return Ok(None) };
        let mut lessor = self.lessor();
        if renew && !lessor.renew(id, granted) {
            return Ok(None);
        }
        Ok(Some(LeaseTtl { granted, remaining: lessor.remaining(id) }))
    }

    /// Succeeds without transferring leadership, because the test replica is the only member.
    async fn transfer_leadership(&self, _: u64) -> Result<(), Unavailable> {
        Ok(())
    }

    fn lease_seconds_min(&self) -> i64 {
        1
    }

    async fn barrier(&self) -> Result<(), Unavailable> {
        self.faults.barrier_error.map_or(Ok(()), Err)
    }

    fn status(&self) -> ReplicaStatus {
        let applied = self.applied.load(Ordering::Relaxed);
        ReplicaStatus {
            cluster: CLUSTER,
            member: MEMBER,
            leader: if self.faults.leaderless { 0 } else { MEMBER },
            term: 2,
            committed: applied,
            applied,
            size: 4096,
            size_used: 512,
            version: VERSION,
            learner: self.faults.learner,
            corrupt: self.faults.corrupt,
            awaits_leader: self.faults.awaits_leader,
            awaits_data: self.faults.awaits_leader,
        }
    }

    fn corrupt_members(&self) -> Vec<u64> {
        if self.faults.corrupt { vec![MEMBER] } else { Vec::new() }
    }

    fn members(&self) -> Vec<Member> {
        vec![Member {
            id: MEMBER,
            name: "local".into(),
            peer_urls: vec!["http://127.0.0.1:1".into()],
            client_urls: vec![self.url.clone()],
            learner: self.faults.learner,
        }]
    }

    fn options(&self) -> Options {
        self.options.clone()
    }

    fn metrics(&self) -> String {
        format!("applied {}\n", self.applied.load(Ordering::Relaxed))
    }
}

/// An etcd API server for tests, backed by an in-memory single-member replica. By default it
/// listens on a free local port.
pub(crate) struct TestServer {
    pub(crate) url: String,
    local: Arc<InMemoryReplica>,
    stop: oneshot::Sender<()>,
    server: JoinHandle<()>,
}

impl TestServer {
    pub(crate) async fn start(faults: InjectedReplicaFaults) -> Self {
        let free = SocketAddr::from(([127, 0, 0, 1], 0));
        Self::start_at(free, faults).await.expect("a port is free")
    }

    pub(crate) async fn start_at(
        address: SocketAddr,
        faults: InjectedReplicaFaults,
    ) -> std::io::Result<Self> {
        let listener = TcpListener::bind(address).await?;
        let url = format!("http://{}", listener.local_addr().expect("it is bound"));
        Ok(Self::start_on(Listener::plain(listener), url, faults))
    }

    pub(crate) fn start_on(listener: Listener, url: String, faults: InjectedReplicaFaults) -> Self {
        Self::serve(vec![listener], InMemoryReplica::new(url, faults))
    }

    /// Starts a server with the given options and additional listeners.
    pub(crate) async fn start_with(options: Options, mut listeners: Vec<Listener>) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port is free");
        let url = format!("http://{}", listener.local_addr().expect("it is bound"));
        listeners.push(Listener::plain(listener));
        Self::serve(
            listeners,
            InMemoryReplica {
                options,
                ..InMemoryReplica::new(url, InjectedReplicaFaults::default())
            },
        )
    }

    fn serve(listeners: Vec<Listener>, local: InMemoryReplica) -> Self {
        let (url, local) = (local.url.clone(), Arc::new(local));
        tokio::spawn(InMemoryReplica::expire_leases(Arc::downgrade(&local)));
        let (stop, stopped) = oneshot::channel();
        let until = async move {
            let _ = stopped.await;
        };
        let server = tokio::spawn(serve(Arc::clone(&local), listeners, until));
        Self { url, local, stop, server }
    }

    /// Returns a copy of the store.
    pub(crate) fn store(&self) -> Store {
        self.local.read(Store::clone)
    }

    /// Returns the number of commands that have been proposed to the test server's replica,
    /// including rejected ones.
    pub(crate) fn proposals(&self) -> u64 {
        self.local.proposals.load(Ordering::Relaxed)
    }

    /// Shuts the server down and asserts that it did not panic.
    pub(crate) async fn stop(self) {
        self.stop.send(()).expect("it runs");
        self.server.await.expect("it does not panic");
    }
}
