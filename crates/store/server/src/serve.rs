//! Starts, supervises and stops one member of the store.

use std::net::{SocketAddr, TcpListener};
use std::path::PathBuf;
use std::sync::atomic::Ordering;
use std::sync::{Arc, OnceLock};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use quorate_etcd_api::{Listener, Member, Replica};
use quorate_kernel::Process;
use quorate_runtime::{NodeEvent, ProcessSetup, StopReason, handshake_hooks};
use quorate_transport::protocol::handshake::HandshakeRefusal;
use quorate_transport::{DeliveryGuarantee, ReceivedMessage};
use tokio::sync::{Semaphore, mpsc, oneshot};
use tokio::time::{sleep, timeout};

use crate::certs::certificates;
use crate::consensus_thread::{ConsensusStartSignal, spawn_consensus, traitor};
use crate::data_dir;
use crate::evidence_files::store_evidence;
use crate::kv::KvRequest;
use crate::member_list_sync::{self, ToldAddresses};
use crate::metrics::MemberMetrics;
use crate::node_handle::{NodeHandle, PROPOSED_BYTES};
use crate::peer_admission::PeerAdmission;
use crate::replication::{
    ElectionTiming, LogProtocol, STORE_PROTOCOLS, StoreProtocolVisitor, visit_store,
};
use crate::service_config::{monitoring, within_file_limit};
use crate::settings::{ServerError, Settings, member_id};
use crate::shared_state::MemberSharedState;
use crate::startup_admission::{admitted, refused};
use crate::traitor::Traitor;

/// Capacity of the event loop's input channel.
const EVENT_CAPACITY: usize = 1 << 13;
/// The maximum number of clients waiting for the next read barrier.
const READER_CAPACITY: usize = 1 << 16;
/// Capacity of the channel that carries received peer messages from the transport to the event
/// loop.
const ARRIVAL_CAPACITY: usize = 1 << 8;
/// Where members may lie: the largest message in bytes, which is a block with its signatures, and
/// the number of one peer's messages that may wait for the event loop.
const SIGNED_MESSAGE_MAX: usize = 9 << 20;
const RECEIVE_WINDOW: u32 = 16;
/// The number of corruption check rounds per minimum election timeout.
const CHECKS_PER_ELECTION: u32 = 4;
/// Interval between checks for expired leases.
const LEASE_TICK: Duration = Duration::from_millis(250);
/// A request times out after this plus two election timeouts, as in etcd.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);
/// Time allowed at shutdown for the leadership transfer. Clients and the log then get
/// `SHUTDOWN_TIMEOUT` each.
const TRANSFER_TIMEOUT: Duration = Duration::from_secs(1);
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(3);
const POLL_INTERVAL: Duration = Duration::from_millis(5);

/// A running member of the store, with its threads and tasks.
#[derive(Debug)]
pub struct RunningMember {
    handle: NodeHandle,
    consensus: JoinHandle<Result<StopReason, ServerError>>,
    stopped: oneshot::Receiver<()>,
    clients: tokio::task::JoinHandle<()>,
    stop_clients: oneshot::Sender<()>,
    admission: tokio::task::JoinHandle<()>,
    /// The reason why the peers refuse this member, if they do. It must then stop.
    refusal: Arc<OnceLock<HandshakeRefusal>>,
    data: PathBuf,
}

impl RunningMember {
    /// Returns the handle through which the client API reaches the node.
    pub fn handle(&self) -> &NodeHandle {
        &self.handle
    }

    /// Waits until the member stops by itself, for example because its disk failed, it was removed
    /// or its peers refuse it.
    pub async fn ended(&mut self) {
        let _ = (&mut self.stopped).await;
    }

    /// Transfers leadership if this member leads, waiting at most `TRANSFER_TIMEOUT`.
    async fn step_down(&self) {
        let leads = self.handle.shared.status().leader == Some(self.handle.me);
        if !leads
            || self.handle.keys.is_some()
            || self.handle.shared.status().voters.count_ones() < 2
        {
            return;
        }
        let _ = timeout(TRANSFER_TIMEOUT, self.handle.transfer_leadership(None)).await;
    }

    /// Shuts down gracefully: transfers leadership, finishes clients' requests, and makes a final
    /// commit.
    ///
    /// # Errors
    /// If the member had already stopped because its disk failed or its peers refused it, or if its
    /// log is waiting for disk space. Removal from the group is not an error.
    pub async fn stop(self) -> Result<(), ServerError> {
        self.step_down().await;
        self.admission.abort();
        let _ = self.stop_clients.send(());
        let _ = timeout(SHUTDOWN_TIMEOUT, self.clients).await;
        // An event loop that waits for disk space takes no events, and would never stop.
        let consensus = async {
            let _ = self.handle.events.send(NodeEvent::Stop).await;
            while !self.consensus.is_finished() {
                sleep(POLL_INTERVAL).await;
            }
        };
        timeout(SHUTDOWN_TIMEOUT, consensus).await.map_err(|_| ServerError::DiskFull)?;
        match (self.consensus.join(), self.refusal.get()) {
            (Ok(Ok(StopReason::Disk(error))), _) => Err(ServerError::Disk(error)),
            (Ok(Err(failure)), _) => Err(failure),
            (_, Some(HandshakeRefusal::Removed { .. })) => Ok(()),
            (_, Some(why)) => Err(ServerError::Refused(self.data, *why)),
            (Ok(Ok(StopReason::Requested)), None) => Ok(()),
            (Err(_), None) => Err(ServerError::Panicked("the event loop")),
        }
    }
}

/// The arguments for starting a member with any log protocol.
struct StartMemberVisitor<'s> {
    settings: &'s Settings,
    peers: TcpListener,
    clients: TcpListener,
}

impl StoreProtocolVisitor for StartMemberVisitor<'_> {
    type Out = Result<RunningMember, ServerError>;

    fn visit<L: LogProtocol>(self) -> Self::Out {
        serve_store::<L>(self.settings, self.peers, self.clients)
    }
}

/// Starts a member of the store with the protocol named in `settings`.
///
/// # Errors
/// If the protocol cannot drive a store, or the settings, log or sockets are unusable
/// ([`serve_store`]).
pub fn start_member(
    settings: &Settings,
    peers: TcpListener,
    clients: TcpListener,
) -> Result<RunningMember, ServerError> {
    let start = StartMemberVisitor { settings, peers, clients };
    visit_store(&settings.protocol, start).unwrap_or_else(|| {
        Err(ServerError::Settings(format!(
            "the protocol {:?} cannot drive a store; these can: {}",
            settings.protocol,
            STORE_PROTOCOLS.join(", ")
        )))
    })
}

/// Starts a member of the store with the log protocol `L`.
///
/// It accepts clients at once. It joins the protocol, and first writes to its log, only after its
/// peers have confirmed the log's identity (`docs/decisions/0024-identity-of-data.md`).
///
/// # Errors
/// If the settings are invalid, the log is missing, corrupted or another member's, or a socket
/// cannot be used.
pub fn serve_store<L: LogProtocol>(
    settings: &Settings,
    peers: TcpListener,
    clients: TcpListener,
) -> Result<RunningMember, ServerError> {
    let config = data_dir::config::<L>(settings)?;
    let options = within_file_limit(settings.options.clone(), settings.group.n)?;
    let probes =
        settings.listen_metrics.as_deref().map(|at| monitoring(listen(at)?.0)).transpose()?;
    if !data_dir::has_log(settings) {
        return Err(ServerError::NoLog(settings.data.clone(), settings.me));
    }
    let (events, inbox) = mpsc::channel(EVENT_CAPACITY);
    let shared = Arc::new(MemberSharedState::default());
    let setup = ProcessSetup { me: Process(settings.me), group: settings.group, config };
    let (ends, stopped) = oneshot::channel();
    let (consensus, logs) = spawn_consensus::<L>(settings, setup, shared.clone(), (inbox, ends))?;
    // A full disk must not keep a member from serving reads.
    if let Err(error) = data_dir::record_protection(settings) {
        tracing::warn!(%error, "the data folder cannot record whether clients use TLS");
    }
    let (arrivals, arrived) = mpsc::channel(ARRIVAL_CAPACITY);
    let (n, logs) = (settings.group.n, handshake_hooks(logs));
    let mut hooks = PeerAdmission::new(logs, shared.clone(), n);
    hooks.voters = settings.keys.as_ref().map(|keys| keys.public.voters().n);
    let hooks = Arc::new(hooks);
    let links = {
        let _on_consensus_thread = consensus.runtime.enter();
        Arc::new(start_links(settings, peers, arrivals, hooks.clone())?)
    };
    let told = settings.initial_members.map(|_| ToldAddresses::default());
    consensus.runtime.spawn(forward_messages(arrived, events.clone(), told.clone()));
    let handle = handle(settings, (events, consensus.clock), shared, (&links, &hooks));
    let refusal = Arc::new(OnceLock::new());
    let admission =
        admit(handle.clone(), (links.clone(), settings.timing), consensus.start, refusal.clone());
    let admission = tokio::spawn(admission);
    spawn_periodic_tasks(&handle, settings)?;
    if let Some(told) = told {
        tokio::spawn(member_list_sync::follow_member_list(handle.clone(), links, told));
    }
    let (stop_clients, stops) = oneshot::channel::<()>();
    clients.set_nonblocking(true).map_err(ServerError::System)?;
    let listener = tokio::net::TcpListener::from_std(clients).map_err(ServerError::System)?;
    let listener = match &settings.client_files {
        None => Listener::plain(listener),
        Some(files) => Listener::tls(listener, certificates(files)?),
    };
    let replica = Arc::new(NodeHandle { options, ..handle.clone() });
    let listeners = probes.into_iter().chain([listener]).collect();
    let shutdown = async { drop(stops.await) };
    let clients = tokio::spawn(quorate_etcd_api::serve(replica, listeners, shutdown));
    let (consensus, data) = (consensus.thread, settings.data.clone());
    Ok(RunningMember {
        handle,
        consensus,
        stopped,
        clients,
        stop_clients,
        admission,
        refusal,
        data,
    })
}

fn spawn_periodic_tasks(handle: &NodeHandle, settings: &Settings) -> Result<(), ServerError> {
    match &settings.keys {
        Some(keys) => tokio::spawn(store_evidence(handle.clone(), keys.clone())),
        None => tokio::spawn(probe_leader(handle.clone(), settings.timing.election)),
    };
    tokio::spawn(tick_leases(handle.clone()));
    tokio::spawn(watch_event_loop(handle.clone()));
    let every = settings.timing.election / CHECKS_PER_ELECTION;
    tokio::spawn(check_corruption(handle.clone(), every, settings.corrupt_state.clone()));
    if let Some(traitor) = traitor(settings)? {
        tokio::spawn(tick_traitor(handle.clone(), traitor));
    }
    Ok(())
}

/// Lets a traitor act of its own accord.
async fn tick_traitor(handle: NodeHandle, mut traitor: Traitor) {
    while !handle.events.is_closed() {
        sleep(LEASE_TICK).await;
        if let Some(entry) = traitor.tick(&handle.shared) {
            let _ = handle.events.send(NodeEvent::Request(KvRequest::Submit(entry))).await;
        }
    }
}

/// Starts the event loop once the peers admit this member, and stops it if one refuses it later.
async fn admit(
    handle: NodeHandle,
    (links, timing): (Arc<quorate_transport::PeerLinks>, ElectionTiming),
    start: ConsensusStartSignal,
    refusal: Arc<OnceLock<HandshakeRefusal>>,
) {
    let mut waiting = None;
    let voters = handle.keys.as_ref().map(|keys| keys.public.voters());
    let is_sole_voter = handle.shared.status().voters == 1 << handle.me;
    let why = match admitted(&links, handle.me, voters, (timing.election, is_sole_voter)).await {
        Ok(()) => {
            let _ = start.send(links.clone());
            refused(&links, voters).await
        }
        Err(why) => {
            waiting = Some(start);
            why
        }
    };
    if let HandshakeRefusal::Removed { .. } = why {
        tracing::warn!("{why}");
    }
    let _ = refusal.set(why);
    // This ends a consensus thread that has not started, after the reason is recorded.
    drop(waiting);
    let _ = handle.events.send(NodeEvent::Stop).await;
}

fn start_links(
    settings: &Settings,
    listener: TcpListener,
    arrivals: mpsc::Sender<ReceivedMessage>,
    hooks: Arc<PeerAdmission>,
) -> Result<quorate_transport::PeerLinks, ServerError> {
    let (me, peers) = (settings.me, member_list_sync::known_addresses(settings));
    let mut wire = quorate_transport::Settings {
        cluster: settings.cluster,
        fingerprint: fingerprint(settings),
        hooks: Some(hooks),
        age: settings.age,
        ..quorate_transport::Settings::new(
            me,
            peers,
            DeliveryGuarantee::Lossy,
            settings.security.clone(),
        )
    };
    if settings.keys.is_some() {
        (wire.message_max, wire.receive_window) = (SIGNED_MESSAGE_MAX, Some(RECEIVE_WINDOW));
    }
    quorate_transport::PeerLinks::start(wire, listener, arrivals).map_err(ServerError::Links)
}

/// Hashes (FNV-1a) the settings that all members must share in order to connect.
fn fingerprint(settings: &Settings) -> u64 {
    let Settings { protocol, parameters, group, .. } = settings;
    let mut text = format!("{protocol} {} {} {parameters:?}", group.n, group.f);
    if let Some(keys) = &settings.keys {
        text += &toml::to_string(&keys.public).unwrap_or_default();
    }
    text.bytes().fold(0xcbf2_9ce4_8422_2325, |sum, byte| {
        (sum ^ u64::from(byte)).wrapping_mul(0x0100_0000_01b3)
    })
}

async fn forward_messages(
    mut arrived: mpsc::Receiver<ReceivedMessage>,
    events: mpsc::Sender<NodeEvent<KvRequest>>,
    told: Option<ToldAddresses>,
) {
    while let Some((from, message)) = arrived.recv().await {
        if told.as_ref().and_then(|told| told.take(&message)).is_some() {
            continue;
        }
        if events.send(NodeEvent::Message(Process(from), message)).await.is_err() {
            return;
        }
    }
}

/// Requests a read barrier periodically, so that an idle group detects a failed leader, which sends
/// no heartbeats when idle. Otherwise no lease would expire.
async fn probe_leader(handle: NodeHandle, every: Duration) {
    while !handle.events.is_closed() {
        sleep(every).await;
        let _ = handle.barrier().await;
    }
}

/// Triggers the corruption check periodically. Its messages also tell peers the length of this
/// member's log.
async fn check_corruption(handle: NodeHandle, every: Duration, trigger: Option<PathBuf>) {
    let mut commits = 0;
    while !handle.events.is_closed() {
        sleep(every).await;
        if cfg!(debug_assertions) && trigger.iter().any(|file| std::fs::remove_file(file).is_ok()) {
            handle.shared.inject_corruption();
        }
        // Skip the round if nothing was committed: the event loop is busy or has not started.
        if std::mem::replace(&mut commits, handle.shared.status().commits) != commits {
            let _ = handle.events.try_send(NodeEvent::Request(KvRequest::Compare));
        }
    }
}

/// Lets the state machine do its periodic work.
async fn tick_leases(handle: NodeHandle) {
    while !handle.events.is_closed() {
        sleep(LEASE_TICK).await;
        let _ = handle.events.send(NodeEvent::Request(KvRequest::Tick)).await;
    }
}

/// Logs stalls of the event loop, and returns the memory that it has freed to the system.
async fn watch_event_loop(handle: NodeHandle) {
    while !handle.events.is_closed() {
        sleep(LEASE_TICK).await;
        handle.shared.stalls.watch(Instant::now());
        if handle.shared.freed_memory.swap(false, Ordering::Relaxed) {
            let _ = tokio::task::spawn_blocking(crate::heap_trim::release).await;
        }
    }
}

/// Returns the minimum lease time-to-live as in etcd: 1.5 election timeouts, rounded up to seconds.
fn lease_seconds_min(election: Duration) -> i64 {
    i64::try_from(election.mul_f64(1.5).as_millis().div_ceil(1000)).unwrap_or(i64::MAX)
}

fn handle(
    settings: &Settings,
    (events, clock): (mpsc::Sender<NodeEvent<KvRequest>>, quorate_runtime::TickClock),
    shared: Arc<MemberSharedState>,
    (links, hooks): (&Arc<quorate_transport::PeerLinks>, &Arc<PeerAdmission>),
) -> NodeHandle {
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
    let (n, (readers, waiting)) = (settings.group.n, mpsc::channel(READER_CAPACITY));
    let handle = NodeHandle {
        events,
        clock,
        readers,
        permits: Arc::new(Semaphore::new(PROPOSED_BYTES)),
        cluster: settings.cluster,
        me: settings.me,
        members: Arc::new(members.collect()),
        request_timeout: REQUEST_TIMEOUT + 2 * settings.timing.election,
        keys: settings.keys.clone(),
        can_change: settings.initial_members.is_some(),
        lease_seconds_min: lease_seconds_min(settings.timing.election),
        options: quorate_etcd_api::Options {
            // Where members may lie, only a gateway may ask for a compaction.
            retention: settings
                .options
                .retention
                .filter(|_| settings.keys.is_none() || settings.is_gateway()),
            ..settings.options.clone()
        },
        metrics: Arc::new(MemberMetrics {
            shared: shared.clone(),
            links: links.clone(),
            admission: hooks.clone(),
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

/// Binds a listener to `address`, where port 0 picks a free port, and returns the bound address.
///
/// # Errors
/// If the address cannot be bound.
pub fn listen(address: &str) -> Result<(TcpListener, SocketAddr), ServerError> {
    let listener = TcpListener::bind(address).map_err(|error| {
        ServerError::Settings(format!("cannot listen at {address}: {error}; name a free address"))
    })?;
    let bound = listener.local_addr().map_err(ServerError::System)?;
    Ok((listener, bound))
}
