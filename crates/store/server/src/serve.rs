//! A process of a group that keeps the store, from the moment it is started until it is to end.

use std::net::{SocketAddr, TcpListener};
use std::path::PathBuf;
use std::sync::atomic::Ordering;
use std::sync::{Arc, OnceLock};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use quorate_etcd_api::{Listener, Member, Replica};
use quorate_kernel::Process;
use quorate_mvcc::{RECENT_BYTES, Store};
use quorate_replication::{Log, Pulse, STORES, StoreVisitor, visit_store};
use quorate_runtime::{Event, ProcessSetup, Stopped, known_logs};
use quorate_transport::protocol::hello::Refusal;
use quorate_transport::{Arrival, Delivery};
use tokio::sync::{Semaphore, mpsc, oneshot};
use tokio::time::{sleep, timeout};

use crate::admission::{admitted, refused};
use crate::archive::ArchiveFile;
use crate::certs::certificates;
use crate::data;
use crate::gatekeeper::Gatekeeper;
use crate::kv::Ask;
use crate::metrics::Counted;
use crate::owner::{Go, own};
use crate::peers;
use crate::replica::{Handle, PROPOSED_BYTES};
use crate::service::{monitoring, within_file_limit};
use crate::settings::{Failure, Settings, member_id};
use crate::shared::Shared;

/// The number of events that may wait for the owner of the node.
const EVENTS: usize = 1 << 13;
/// The number of clients that may wait for the next barrier.
const READERS: usize = 1 << 16;
/// The number of messages that may wait until they become events.
const ARRIVALS: usize = 1 << 8;
/// The number of comparisons with the states of others in the least time of an election.
const COMPARISONS: u32 = 4;
/// How often the time of leases is looked at.
const LEASES: Duration = Duration::from_millis(250);
/// How long a client waits for an answer besides two elections, as in etcd.
const ANSWER: Duration = Duration::from_secs(5);
/// How long another may take until it leads, and clients and the log until their last is done, once
/// this process is to end; and how often that is looked at.
const HANDS_OVER: Duration = Duration::from_secs(1);
const ENDS: Duration = Duration::from_secs(3);
const LOOK: Duration = Duration::from_millis(5);

/// A process that runs.
#[derive(Debug)]
pub struct Keeper {
    handle: Handle,
    owner: JoinHandle<Result<Stopped, Failure>>,
    stopped: oneshot::Receiver<()>,
    clients: tokio::task::JoinHandle<()>,
    stop_clients: oneshot::Sender<()>,
    admission: tokio::task::JoinHandle<()>,
    /// The reason for which the others refuse this process, if they do.
    forgot: Arc<OnceLock<Refusal>>,
    data: PathBuf,
}

impl Keeper {
    /// The node, as those who answer clients see it.
    pub fn handle(&self) -> &Handle {
        &self.handle
    }

    /// Waits until the node ends by itself: if its disk fails, or the others refuse it.
    pub async fn ended(&mut self) {
        let _ = (&mut self.stopped).await;
    }

    /// Lets another lead if this one does, and waits until it does, or for as long as that may take
    /// where nothing fails.
    async fn hand_over(&self) {
        let leads = self.handle.shared.known().leader == Some(self.handle.me);
        if !leads || self.handle.shared.known().voters.count_ones() < 2 {
            return;
        }
        let _ = timeout(HANDS_OVER, self.handle.hand_over_to(None)).await;
    }

    /// Ends the process: another leads if this one did, everything that can be said is said.
    ///
    /// # Errors
    /// If it had ended before, since its disk failed or the others refused it; or if its log waits
    /// for room on the disk.
    pub async fn stop(self) -> Result<(), Failure> {
        self.hand_over().await;
        self.admission.abort();
        let _ = self.stop_clients.send(());
        let _ = timeout(ENDS, self.clients).await;
        // An owner that waits for room takes nothing more, and would wait on.
        let owner = async {
            let _ = self.handle.events.send(Event::Stop).await;
            while !self.owner.is_finished() {
                sleep(LOOK).await;
            }
        };
        timeout(ENDS, owner).await.map_err(|_| Failure::NoRoom)?;
        match (self.owner.join(), self.forgot.get()) {
            (Ok(Ok(Stopped::Disk(error))), _) => Err(Failure::Disk(error)),
            (Ok(Err(failure)), _) => Err(failure),
            (_, Some(Refusal::Removed { .. })) => Ok(()),
            (_, Some(why)) => Err(Failure::Forgot(self.data, *why)),
            (Ok(Ok(Stopped::Asked)), None) => Ok(()),
            (Err(_), None) => Err(Failure::Defect("the owner of the node")),
        }
    }
}

/// What a process is started with.
struct Start<'s> {
    settings: &'s Settings,
    peers: TcpListener,
    clients: TcpListener,
}

impl StoreVisitor for Start<'_> {
    type Out = Result<Keeper, Failure>;

    fn visit<L: Log>(self) -> Self::Out {
        serve_store::<L>(self.settings, self.peers, self.clients)
    }
}

/// Starts a process of a group that keeps the store, with the protocol that it is told.
///
/// # Errors
/// As [`serve_store`], and if the protocol has no log that could drive it.
pub fn keep_store(
    settings: &Settings,
    peers: TcpListener,
    clients: TcpListener,
) -> Result<Keeper, Failure> {
    let start = Start { settings, peers, clients };
    visit_store(&settings.protocol, start).unwrap_or_else(|| {
        Err(Failure::Settings(format!(
            "the protocol {:?} cannot drive a store; these can: {}",
            settings.protocol,
            STORES.join(", ")
        )))
    })
}

/// Starts a process of a group that keeps the store, with a protocol that has a log.
///
/// It answers clients at once. It takes part once the others have said that its log is the one that
/// it had (`docs/decisions/0024-identity-of-data.md`); nothing is written before.
///
/// # Errors
/// If what it was told does not fit together, its log is damaged or another's, or a socket is
/// refused.
pub fn serve_store<L: Log>(
    settings: &Settings,
    peers: TcpListener,
    clients: TcpListener,
) -> Result<Keeper, Failure> {
    let config = data::config::<L>(settings)?;
    let options = within_file_limit(settings.options, settings.group.n)?;
    let probes =
        settings.listen_metrics.as_deref().map(|at| monitoring(listen(at)?.0)).transpose()?;
    if !data::has_log(settings) {
        return Err(Failure::NoLog(settings.data.clone(), settings.me));
    }
    let (events, heard) = mpsc::channel(EVENTS);
    let archive = Arc::new(ArchiveFile::new(settings.data.clone()));
    let shared = Arc::new(Shared::of(Store::with_archive(archive, RECENT_BYTES)));
    let place = ProcessSetup { me: Process(settings.me), group: settings.group, config };
    let (ends, stopped) = oneshot::channel();
    let (owner, logs) = own::<L>(settings, place, shared.clone(), (heard, ends))?;
    let (arrivals, arrived) = mpsc::channel(ARRIVALS);
    let (n, logs) = (settings.group.n, known_logs(logs));
    let gate = Arc::new(Gatekeeper::new(logs, shared.clone(), n, settings.version));
    let links = {
        let _on_the_owners_thread = owner.runtime.enter();
        Arc::new(link(settings, peers, arrivals, gate.clone())?)
    };
    let cut = Cut { file: settings.cut.clone(), from: Vec::new(), read_at: None };
    owner.runtime.spawn(pass_on(arrived, events.clone(), cut));
    let handle = handle(settings, events, shared, (&links, &gate));
    let forgot = Arc::new(OnceLock::new());
    let admission =
        admit(handle.clone(), (links.clone(), settings.pulse), owner.go, forgot.clone());
    let admission = tokio::spawn(admission);
    tokio::spawn(stay_in_touch(handle.clone(), settings.pulse.election));
    tokio::spawn(count_leases(handle.clone()));
    tokio::spawn(watch_owner(handle.clone()));
    let every = settings.pulse.election / COMPARISONS;
    tokio::spawn(compare(handle.clone(), every, settings.spoil.clone()));
    let followed = (links.clone(), gate);
    let data = settings.data.clone();
    tokio::spawn(peers::follow(handle.clone(), followed, data, forgot.clone()));
    let (stop_clients, stops) = oneshot::channel::<()>();
    clients.set_nonblocking(true).map_err(Failure::System)?;
    let listener = tokio::net::TcpListener::from_std(clients).map_err(Failure::System)?;
    let listener = match &settings.client_files {
        None => Listener::plain(listener),
        Some(files) => Listener::tls(listener, certificates(files)?),
    };
    let replica = Arc::new(Handle { options, ..handle.clone() });
    let listeners = probes.into_iter().chain([listener]).collect();
    let shutdown = async { drop(stops.await) };
    let clients = tokio::spawn(quorate_etcd_api::serve(replica, listeners, shutdown));
    let (owner, data) = (owner.thread, settings.data.clone());
    Ok(Keeper { handle, owner, stopped, clients, stop_clients, admission, forgot, data })
}

/// Lets the owner begin once the others have nothing against it, and ends it if somebody who was
/// away knows better.
async fn admit(
    handle: Handle,
    (links, pulse): (Arc<quorate_transport::Links>, Pulse),
    go: Go,
    forgot: Arc<OnceLock<Refusal>>,
) {
    let mut waiting = None;
    let why = match admitted(&links, handle.me, pulse.election).await {
        Ok(()) => {
            let _ = go.send(links.clone());
            refused(&links).await
        }
        Err(why) => {
            waiting = Some(go);
            why
        }
    };
    if let Refusal::Removed { .. } = why {
        tracing::warn!("{why}");
    }
    let _ = forgot.set(why);
    // An owner that has not begun ends now, and the reason is known by then.
    drop(waiting);
    let _ = handle.events.send(Event::Stop).await;
}

fn link(
    settings: &Settings,
    listener: TcpListener,
    arrivals: mpsc::Sender<Arrival>,
    gate: Arc<Gatekeeper>,
) -> Result<quorate_transport::Links, Failure> {
    let (me, peers) = (settings.me, peers::known(settings));
    let wire = quorate_transport::Settings {
        cluster: settings.cluster,
        fingerprint: fingerprint(settings),
        logs: Some(gate),
        ..quorate_transport::Settings::new(me, peers, Delivery::Lossy, settings.security.clone())
    };
    quorate_transport::Links::start(wire, listener, arrivals).map_err(Failure::Links)
}

/// What all processes of a group have to agree on before they speak.
fn fingerprint(settings: &Settings) -> u64 {
    let Settings { protocol, parameters, group, .. } = settings;
    let text = format!("{protocol} {} {} {parameters:?}", group.n, group.f);
    text.bytes().fold(0xcbf2_9ce4_8422_2325, |sum, byte| {
        (sum ^ u64::from(byte)).wrapping_mul(0x0100_0000_01b3)
    })
}

/// The links that are cut on purpose, by a file with the names of those at their other ends.
struct Cut {
    file: Option<PathBuf>,
    from: Vec<u16>,
    read_at: Option<Instant>,
}

impl Cut {
    /// True if nothing is to arrive from a process. The file is read now and then.
    fn has(&mut self, from: u16) -> bool {
        let Some(file) = &self.file else { return false };
        if self.read_at.is_none_or(|at| at.elapsed() > LOOK) {
            let text = std::fs::read_to_string(file).unwrap_or_default();
            let names = text.split_whitespace().filter_map(|name| name.strip_prefix('p'));
            self.from = names.filter_map(|number| number.parse().ok()).collect();
            self.read_at = Some(Instant::now());
        }
        self.from.contains(&from)
    }
}

async fn pass_on(
    mut arrived: mpsc::Receiver<Arrival>,
    events: mpsc::Sender<Event<Ask>>,
    mut cut: Cut,
) {
    while let Some((from, message)) = arrived.recv().await {
        if cut.has(from) {
            continue;
        }
        if events.send(Event::Heard(Process(from), message)).await.is_err() {
            return;
        }
    }
}

/// A leader that has nothing to do is silent, and nobody would miss it: asking where to read now
/// and then keeps an idle group from finding out only when a client comes. Without that no
/// lease would expire. With Multi-Paxos each such read is an entry of the log.
async fn stay_in_touch(handle: Handle, every: Duration) {
    while !handle.events.is_closed() {
        sleep(every).await;
        let _ = handle.barrier().await;
    }
}

/// Compares the state with that of the others, a part at a time. By that they also hear how far
/// this process's log has come.
async fn compare(handle: Handle, every: Duration, spoil: Option<PathBuf>) {
    let mut commits = 0;
    while !handle.events.is_closed() {
        sleep(every).await;
        if cfg!(debug_assertions) && spoil.iter().any(|file| std::fs::remove_file(file).is_ok()) {
            handle.shared.spoil();
        }
        // Whoever has not taken the last one is busy, or waits until it may begin.
        if std::mem::replace(&mut commits, handle.shared.known().commits) != commits {
            let _ = handle.events.try_send(Event::Ask(Ask::Compare));
        }
    }
}

/// Tells the node how late it is, for the leases.
async fn count_leases(handle: Handle) {
    let began = Instant::now();
    while !handle.events.is_closed() {
        sleep(LEASES).await;
        // The time is that at which it can be heard: what is asked before is not later.
        if let Ok(room) = handle.events.reserve().await {
            room.send(Event::Ask(Ask::Tick(began.elapsed())));
        }
    }
}

/// Logs stalls of the owner, and gives the memory that it has freed back to the system.
async fn watch_owner(handle: Handle) {
    while !handle.events.is_closed() {
        sleep(LEASES).await;
        handle.shared.stalls.watch(Instant::now());
        if handle.shared.freed_memory.swap(false, Ordering::Relaxed) {
            let _ = tokio::task::spawn_blocking(crate::memory::release).await;
        }
    }
}

/// As in etcd: one and a half times as long as a leader is waited for, in whole seconds.
fn lease_seconds_min(election: Duration) -> i64 {
    i64::try_from(election.mul_f64(1.5).as_millis().div_ceil(1000)).unwrap_or(i64::MAX)
}

fn handle(
    settings: &Settings,
    events: mpsc::Sender<Event<Ask>>,
    shared: Arc<Shared>,
    (links, gate): (&Arc<quorate_transport::Links>, &Arc<Gatekeeper>),
) -> Handle {
    let members = (0..settings.clients.len() as u16).map(|at| {
        let scheme = if settings.client_files.is_some() { "https" } else { "http" };
        let url =
            |all: &[String], scheme| all.get(usize::from(at)).map(|to| format!("{scheme}://{to}"));
        Member {
            id: member_id(settings.cluster, at),
            name: format!("p{at}"),
            peer_urls: url(&settings.peers, "http").into_iter().collect(),
            client_urls: url(&settings.clients, scheme).into_iter().collect(),
            learner: false,
        }
    });
    let (n, (readers, waiting)) = (settings.group.n, mpsc::channel(READERS));
    let handle = Handle {
        events,
        readers,
        room: Arc::new(Semaphore::new(PROPOSED_BYTES)),
        cluster: settings.cluster,
        me: settings.me,
        members: Arc::new(members.collect()),
        patience: ANSWER + 2 * settings.pulse.election,
        can_change: settings.founders.is_some(),
        lease_seconds_min: lease_seconds_min(settings.pulse.election),
        options: settings.options,
        metrics: Arc::new(Counted {
            shared: shared.clone(),
            links: links.clone(),
            gate: gate.clone(),
            n,
            me: settings.me,
            ids: (0..n).map(|at| member_id(settings.cluster, at)).collect(),
        }),
        folder: settings.data.clone(),
        shared,
    };
    tokio::spawn(handle.clone().serve_readers(waiting));
    handle
}

/// A listener on a free port of this machine, or on a given one.
///
/// # Errors
/// If the address is taken.
pub fn listen(address: &str) -> Result<(TcpListener, SocketAddr), Failure> {
    let listener = TcpListener::bind(address).map_err(|error| {
        Failure::Settings(format!("cannot listen at {address}: {error}; name a free address"))
    })?;
    let bound = listener.local_addr().map_err(Failure::System)?;
    Ok((listener, bound))
}
