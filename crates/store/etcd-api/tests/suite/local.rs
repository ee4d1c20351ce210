//! A group of one that forgets everything when it ends: it applies at once what it is asked.

use std::net::SocketAddr;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, RwLock, Weak};
use std::time::{Duration, Instant};

use quorate_etcd_api::{
    LeaseTime, Listener, Member, Options, Outcome, Replica, Status, Unavailable, VERSION, serve,
};
use quorate_mvcc::{Command, Done, Lessor, SESSION_TTL, Store};
use tokio::net::TcpListener;
use tokio::sync::{oneshot, watch};
use tokio::task::JoinHandle;
use tokio::time::sleep;

pub(crate) const CLUSTER: u64 = 17;
pub(crate) const MEMBER: u64 = 23;

/// What goes wrong.
#[derive(Clone, Copy, Default, Debug)]
pub(crate) struct Trouble {
    /// Nobody leads.
    pub(crate) leaderless: bool,
    /// It has no vote.
    pub(crate) learner: bool,
    /// Its state differs from that of the others.
    pub(crate) corrupt: bool,
    /// It has heard of no leader yet.
    pub(crate) waits: bool,
    /// It refuses what it is asked to replicate.
    pub(crate) refuses: Option<Unavailable>,
    /// It does not get to where a read would be up to date.
    pub(crate) stale: Option<Unavailable>,
}

pub(crate) struct Local {
    store: RwLock<Store>,
    revisions: watch::Sender<i64>,
    lessor: Mutex<Lessor>,
    began: Instant,
    applied: AtomicU64,
    /// How often it was to replicate something.
    asked: AtomicU64,
    url: String,
    trouble: Trouble,
    options: Options,
}

impl Local {
    /// One that clients reach there.
    pub(crate) fn new(url: String, trouble: Trouble) -> Self {
        let (applied, asked) = (AtomicU64::default(), AtomicU64::default());
        Self {
            store: RwLock::default(),
            revisions: watch::Sender::new(1),
            lessor: Mutex::default(),
            began: Instant::now(),
            applied,
            asked,
            url,
            trouble,
            options: Options::default(),
        }
    }

    fn lessor(&self) -> MutexGuard<'_, Lessor> {
        self.lessor.lock().expect("nobody panics")
    }

    fn apply(&self, command: &Command) -> Outcome {
        self.applied.fetch_add(1, Ordering::Relaxed);
        let mut store = self.store.write().expect("nobody panics");
        let answer = store.apply(command);
        match (command.inner(), &answer) {
            (Command::Grant { id, ttl }, Ok(_)) => {
                self.lessor().renew(*id, *ttl);
            }
            (Command::Revoke(id), Ok(_)) => self.lessor().ended(*id),
            (_, Ok(Done::Login(number))) => drop(self.lessor().renew(-number, SESSION_TTL)),
            _ => {}
        }
        let revision = store.revision();
        self.revisions.send_if_modified(|last| std::mem::replace(last, revision) != revision);
        Outcome { answer, revision, term: 2 }
    }

    /// Ends leases whose time is over, for as long as somebody has this.
    async fn count(local: Weak<Self>) {
        while let Some(local) = local.upgrade() {
            let over = local.lessor().tick(local.began.elapsed(), usize::MAX);
            if !over.is_empty() {
                let term = local.read(|store| store.lessor());
                local.apply(&Command::Expire { ids: over, term });
            }
            drop(local);
            sleep(Duration::from_millis(50)).await;
        }
    }
}

impl Replica for Local {
    fn read<T>(&self, read: impl FnOnce(&Store) -> T) -> T {
        read(&self.store.read().expect("nobody panics"))
    }

    async fn propose(&self, command: Vec<u8>) -> Result<Outcome, Unavailable> {
        self.asked.fetch_add(1, Ordering::Relaxed);
        if let Some(why) = self.trouble.refuses {
            return Err(why);
        }
        let command = Command::decode(&command).map_err(|_| Unavailable::Corrupt)?;
        Ok(self.apply(&command))
    }

    fn revisions(&self) -> watch::Receiver<i64> {
        self.revisions.subscribe()
    }

    async fn lease(&self, id: i64, renew: bool) -> Result<Option<LeaseTime>, Unavailable> {
        let granted = self.read(|store| store.granted(id));
        let Some(granted) = granted else { return Ok(None) };
        let mut lessor = self.lessor();
        if renew && !lessor.renew(id, granted) {
            return Ok(None);
        }
        Ok(Some(LeaseTime { granted, left: lessor.left(id) }))
    }

    /// There is nobody else.
    async fn hand_over(&self, _: u64) -> Result<(), Unavailable> {
        Ok(())
    }

    fn lease_seconds_min(&self) -> i64 {
        1
    }

    async fn barrier(&self) -> Result<(), Unavailable> {
        self.trouble.stale.map_or(Ok(()), Err)
    }

    fn status(&self) -> Status {
        let applied = self.applied.load(Ordering::Relaxed);
        Status {
            cluster: CLUSTER,
            member: MEMBER,
            leader: if self.trouble.leaderless { 0 } else { MEMBER },
            term: 2,
            committed: applied,
            applied,
            size: 4096,
            size_used: 512,
            version: VERSION,
            learner: self.trouble.learner,
            corrupt: self.trouble.corrupt,
            waits: self.trouble.waits,
        }
    }

    fn alarmed(&self) -> Vec<u64> {
        if self.trouble.corrupt { vec![MEMBER] } else { Vec::new() }
    }

    fn members(&self) -> Vec<Member> {
        vec![Member {
            id: MEMBER,
            name: "local".into(),
            peer_urls: vec!["http://127.0.0.1:1".into()],
            client_urls: vec![self.url.clone()],
            learner: self.trouble.learner,
        }]
    }

    fn options(&self) -> Options {
        self.options
    }

    fn metrics(&self) -> String {
        format!("applied {}\n", self.applied.load(Ordering::Relaxed))
    }
}

/// A server with such a replica, on a free port of this machine.
pub(crate) struct Running {
    pub(crate) url: String,
    local: Arc<Local>,
    stop: oneshot::Sender<()>,
    server: JoinHandle<()>,
}

impl Running {
    pub(crate) async fn start(trouble: Trouble) -> Self {
        let free = SocketAddr::from(([127, 0, 0, 1], 0));
        Self::start_at(free, trouble).await.expect("a port is free")
    }

    pub(crate) async fn start_at(address: SocketAddr, trouble: Trouble) -> std::io::Result<Self> {
        let listener = TcpListener::bind(address).await?;
        let url = format!("http://{}", listener.local_addr().expect("it is bound"));
        Ok(Self::start_on(Listener::plain(listener), url, trouble))
    }

    pub(crate) fn start_on(listener: Listener, url: String, trouble: Trouble) -> Self {
        Self::serve(vec![listener], Local::new(url, trouble))
    }

    /// One with these settings, and with further listeners.
    pub(crate) async fn start_with(options: Options, mut listeners: Vec<Listener>) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port is free");
        let url = format!("http://{}", listener.local_addr().expect("it is bound"));
        listeners.push(Listener::plain(listener));
        Self::serve(listeners, Local { options, ..Local::new(url, Trouble::default()) })
    }

    fn serve(listeners: Vec<Listener>, local: Local) -> Self {
        let (url, local) = (local.url.clone(), Arc::new(local));
        tokio::spawn(Local::count(Arc::downgrade(&local)));
        let (stop, stopped) = oneshot::channel();
        let until = async move {
            let _ = stopped.await;
        };
        let server = tokio::spawn(serve(Arc::clone(&local), listeners, until));
        Self { url, local, stop, server }
    }

    /// The store as it is.
    pub(crate) fn store(&self) -> Store {
        self.local.read(Store::clone)
    }

    /// How often it was to replicate something.
    pub(crate) fn asked(&self) -> u64 {
        self.local.asked.load(Ordering::Relaxed)
    }

    /// Ends it, and sees that it ends well.
    pub(crate) async fn stop(self) {
        self.stop.send(()).expect("it runs");
        self.server.await.expect("it does not panic");
    }
}
