//! The consensus thread: reads the log, waits for admission, and runs the node's event loop.
//!
//! The peer links run on this thread too, so their messages need no thread switch and no client
//! request delays a heartbeat.

mod instrumented_disk;

use std::sync::Arc;
use std::sync::mpsc::sync_channel;
use std::thread::JoinHandle;
use std::time::Duration;

use bytes::Bytes;
use quorate_kernel::{Process, Randomness};
use quorate_mvcc::Quota;
use quorate_runtime::{
    Envelope, MessageSink, Node, NodeEvent, PeerLogRegistry, ProcessSetup, RecoveryError,
    RuntimeRandomness, ScannedStorage, StopReason, Storage, TickClock, run,
};
use quorate_wal::LockedDirectory;
use tokio::runtime::Handle;
use tokio::sync::{mpsc, oneshot};
use tokio::time::{Instant, sleep, timeout};

use self::instrumented_disk::InstrumentedDisk;
use crate::commit_hint::{COMMIT_HINT_FILE, CommitHint};
use crate::data_dir;
use crate::evidence_files::stored_evidence;
use crate::kv::{InitialMembers, KvRequest, KvSetup, KvStateMachine};
use crate::peer_rate_limit::PeerRateLimit;
use crate::replication::{LogProtocol, TICK};
use crate::retransmission_filter::RetransmissionFilter;
use crate::settings::{ServerError, Settings, member_id};
use crate::shared_state::MemberSharedState;
use crate::traitor::Traitor;
use crate::value_file::{VALUES_FILE, store_on};

/// The name of the consensus thread.
pub(crate) const CONSENSUS_THREAD: &str = "consensus";

/// Time allowed for sending queued messages after the node has stopped.
const FLUSH_TIMEOUT: Duration = Duration::from_millis(200);

/// The minimum log growth in bytes before a snapshot is written.
const LOG_GROWTH_MIN: usize = 32 << 20;

/// Sends the node's messages over the transport's links, or a traitor's lies in their place.
struct TransportSink {
    links: Arc<quorate_transport::PeerLinks>,
    traitor: Option<Traitor>,
    limit: PeerRateLimit,
    /// Only Simplex has this. The leaders of the other protocols know what is in flight.
    filter: Option<RetransmissionFilter>,
}

impl TransportSink {
    fn new(
        links: Arc<quorate_transport::PeerLinks>,
        settings: &Settings,
    ) -> Result<Self, ServerError> {
        let voters = settings.keys.as_ref().map(|keys| keys.public.voters());
        Ok(Self {
            links,
            traitor: traitor(settings)?,
            limit: PeerRateLimit::new(voters.map_or(0, |voters| voters.f)),
            filter: voters.map(|_| RetransmissionFilter::default()),
        })
    }
}

impl MessageSink for TransportSink {
    fn send(&mut self, to: Process, message: Bytes) {
        if let Some(filter) = &mut self.filter
            && let Some(Envelope { is_protocol: true, payload, .. }) = Envelope::read(&message)
            && let Some(link) = self.links.counters(to.0)
            && !filter.passes(to, payload, link.queued_bytes.get(), Instant::now())
        {
            return;
        }
        // The protocols tolerate message loss, so an unsendable message is dropped.
        let send = |message| drop(self.links.send(to.0, message));
        match &mut self.traitor {
            None => send(message),
            Some(traitor) => traitor.tamper(to, &message).into_iter().for_each(send),
        }
    }

    /// A message takes room in its sender's receive window until it is dropped. So keeping it slows
    /// down that peer alone, and loses nothing.
    fn handled(&mut self, from: Process, message: Bytes, cost: Duration) {
        let wait = self.limit.charge(from, cost, Instant::now());
        if !wait.is_zero() {
            tokio::spawn(async move {
                sleep(wait).await;
                drop(message);
            });
        }
    }
}

/// The one-shot sender that starts the consensus thread's event loop by giving it the peer links.
/// Dropping it instead ends the thread before any write.
pub(crate) type ConsensusStartSignal = oneshot::Sender<Arc<quorate_transport::PeerLinks>>;

/// A handle to the thread that runs the node's event loop.
pub(crate) struct ConsensusThread {
    pub(crate) thread: JoinHandle<Result<StopReason, ServerError>>,
    pub(crate) start: ConsensusStartSignal,
    /// The thread's tokio runtime, on which the links run.
    pub(crate) runtime: Handle,
    pub(crate) clock: TickClock,
}

/// Spawns the consensus thread and waits until it has read the log. Returns the thread with the
/// registry of each process's log id and length.
pub(crate) fn spawn_consensus<L: LogProtocol>(
    settings: &Settings,
    setup: ProcessSetup<L>,
    shared: Arc<MemberSharedState>,
    (mut events, exit_signal): (mpsc::Receiver<NodeEvent<KvRequest>>, oneshot::Sender<()>),
) -> Result<(ConsensusThread, Arc<PeerLogRegistry>), ServerError> {
    let settings = settings.clone();
    let (ready, is_ready) = sync_channel(1);
    let (start, started) = oneshot::channel::<Arc<quorate_transport::PeerLinks>>();
    let (token, clock) = (first_token(&settings)?, TickClock::from_system_time(TICK));
    let body = move || {
        // Dropping this sender signals the thread's exit, even after a panic.
        let _exit_signal = exit_signal;
        let mut kv = KvStateMachine::<L>::new(kv_setup(&settings, token), shared.clone());
        let read = read_log(&settings, &setup, &mut kv).and_then(|read| {
            let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
            Ok((read, runtime.map_err(ServerError::System)?))
        });
        let (read, runtime) = match read {
            Ok(read) => read,
            Err(failure) => {
                let _ = ready.send(Err(failure));
                return Ok(StopReason::Requested);
            }
        };
        let _ = ready.send(Ok((read.logs().clone(), runtime.handle().clone())));
        let Ok(links) = runtime.block_on(started) else { return Ok(StopReason::Requested) };
        let mut found =
            read.open(quorate_wal::Settings::default()).map_err(|damage| match damage {
                RecoveryError::Log(error) => ServerError::Disk(error),
                other => ServerError::Recovery(data_dir::log_dir(&settings), other),
            })?;
        // An explicit snapshot interval overrides the minimum log growth.
        if !settings.parameters.iter().any(|(key, _)| key == "snapshot") {
            found.storage.set_min_log_growth(LOG_GROWTH_MIN);
        }
        let sink = &mut TransportSink::new(links, &settings)?;
        let randomness =
            RuntimeRandomness::from_entropy(settings.cluster).map_err(ServerError::System)?;
        let mut node = Node::new(setup, found, randomness, kv);
        let ended = runtime.block_on(async {
            let ended =
                run(&mut node, &mut events, sink, clock, |node, _| publish_status(node, &shared));
            let ended = ended.await;
            if let StopReason::Requested = ended {
                // If this fails, the next start learns from its peers what is committed.
                node.fire(L::STORE_COMMIT, clock.now());
                let _ = node.commit(clock.now(), |_, _| {});
            }
            let _ = timeout(FLUSH_TIMEOUT, sink.links.flushed()).await;
            ended
        });
        Ok(ended)
    };
    let thread = std::thread::Builder::new().name(CONSENSUS_THREAD.into()).spawn(body);
    let thread = thread.map_err(ServerError::System)?;
    let (logs, runtime) =
        is_ready.recv().map_err(|_| ServerError::Panicked("the event loop"))??;
    Ok((ConsensusThread { thread, start, runtime, clock }, logs))
}

/// Reads the member's log without opening it for writing, and rebuilds the store in `kv`.
fn read_log<L: LogProtocol>(
    settings: &Settings,
    setup: &ProcessSetup<L>,
    kv: &mut KvStateMachine<L>,
) -> Result<ScannedStorage<L, InstrumentedDisk<LockedDirectory>>, ServerError> {
    let (folder, shared) = (data_dir::log_dir(settings), kv.shared().clone());
    let (disk, owner) = (data_dir::open(settings)?, data_dir::owner(settings)?);
    shared.replace(store_on(&folder.join(VALUES_FILE)).map_err(ServerError::System)?);
    let disk = InstrumentedDisk { disk, marker: settings.fail_sync.clone(), shared };
    let mut read = Storage::read(disk, Some(owner), (&setup.config, setup.group.n), kv)
        .map_err(|damage| ServerError::Recovery(folder.clone(), damage))?;
    // A member also runs without the hint, as when its disk is full.
    if let Ok(hint) = CommitHint::open(&folder.join(COMMIT_HINT_FILE)) {
        kv.use_commit_hint(hint, &setup.config, &mut read.stable);
    }
    Ok(read)
}

/// Returns the state machine's part of the settings.
fn kv_setup(settings: &Settings, token: u64) -> KvSetup {
    if settings.quota_bytes > Quota::BYTES_MAX {
        tracing::warn!("the quota is taken as 8 GiB: no store can be larger");
    }
    let evidence = settings.keys.iter().flat_map(|it| stored_evidence(&settings.data, &it.public));
    KvSetup {
        quota: Quota {
            bytes: settings.quota_bytes,
            member: member_id(settings.cluster, settings.me),
        },
        initial_members: initial_members(settings),
        keys: settings.keys.clone(),
        evidence: evidence.collect(),
        age: settings.age,
        ..KvSetup::new(Process(settings.me), settings.group.n, token)
    }
}

/// Returns the traitor that this member is configured to be, if any.
pub(crate) fn traitor(settings: &Settings) -> Result<Option<Traitor>, ServerError> {
    let (Some(strategy), Some(keys)) = (settings.traitor, &settings.keys) else { return Ok(None) };
    let random = RuntimeRandomness::from_entropy(settings.cluster).map_err(ServerError::System)?;
    Ok(Some(Traitor::new(strategy, keys.clone(), random)))
}

/// Returns the initial member list, if membership can change.
fn initial_members(settings: &Settings) -> Option<InitialMembers> {
    let member = |at: u16| {
        let url =
            |all: &[String], scheme| all.get(usize::from(at)).map(|to| format!("{scheme}://{to}"));
        let scheme = if settings.client_files.is_some() { "https" } else { "http" };
        quorate_mvcc::Member {
            name: format!("p{at}"),
            peers: url(&settings.peers, "http").into_iter().collect(),
            clients: url(&settings.clients, scheme).into_iter().collect(),
            learner: false,
        }
    };
    let own = member(settings.me);
    Some(InitialMembers {
        members: (0..settings.initial_members?).map(member).collect(),
        slots: settings.group.n,
        own: (own.name, own.clients),
    })
}

/// Draws a random first token for this incarnation. Tokens are the sequence numbers that identify
/// the member's proposed commands.
fn first_token(settings: &Settings) -> Result<u64, ServerError> {
    let mut random =
        RuntimeRandomness::from_entropy(settings.cluster).map_err(ServerError::System)?;
    Ok((0..2).fold(0, |all, _| all << 32 | u64::from(random.choose(u32::MAX))))
}

fn publish_status<L: LogProtocol>(
    node: &mut Node<L, KvStateMachine<L>, InstrumentedDisk<LockedDirectory>>,
    shared: &MemberSharedState,
) {
    let (undecodable, batches) = (node.undecodable(), node.logs().own().batches);
    let mut known = shared.lock();
    (known.undecodable, known.batches, known.disk_bytes) =
        (undecodable, batches, node.disk_bytes());
}
