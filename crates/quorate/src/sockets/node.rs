//! One real process of a cluster started by `up`: runs any catalogue protocol over TCP until its
//! liveness obligations are due, and records a trace.

use std::fs::File;
use std::io::{BufWriter, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use bytes::Bytes;
use quorate_catalogue::{Catalogue, ConfiguredProtocol};
use quorate_kernel::Process;
use quorate_kernel::any::{AnyData, AnyProtocol};
use quorate_runtime::{
    LogOwner, MessageSink, Node, NodeEvent, PassThroughApplication, ProcessSetup, RecoveredStorage,
    RuntimeRandomness, StopReason, Storage, TickClock, TraceRecording, handshake_hooks, run,
};
use quorate_trace::{Footer, Header, RunPlanRecord, TimingAssumptions};
use quorate_transport::{DeliveryGuarantee, PeerSecurity, ReceivedMessage};
use serde::Deserialize;
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::mpsc;
use tokio::time::{sleep, timeout};

use crate::engine::network_runner::NetworkRunner;
use crate::engine::protocol_runner;
use crate::input::experiment::ExperimentConfig;
use crate::input::question::Question;
use crate::input::scripted_fault::TraitorBehaviour;
use quorate_cli::command_error::{CommandError, exit};
use quorate_cli::local_cluster_processes::{
    init_logging, network_runtime, random_id, system_error,
};
use quorate_cli::text::TICKS_PER_MS;

/// How long a node waits for all peers to connect.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(30);
/// The delay between all nodes being ready and their common start time.
const START_DELAY: Duration = Duration::from_millis(250);
/// The extra time a node runs after its deadline, since timers due at that moment fire slightly
/// late.
const SHUTDOWN_GRACE: Duration = Duration::from_millis(100);
/// The start-up handshake message by which a node tells p0 that it is connected to all peers.
const READY: &[u8] = b"ready";
/// The prefix of the start-up handshake message by which p0 announces the common start time.
const START: &[u8] = b"start";

/// The configuration file of one node.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct NodeConfigFile {
    /// The node's name: p0, p1, ...
    process: String,
    /// The cluster id, in hexadecimal.
    cluster: String,
    /// The listening address of each node of the cluster, indexed by process.
    peers: Vec<String>,
    /// The directory of the write-ahead log, if the protocol uses stable storage.
    data: PathBuf,
    /// The file to which the node writes its trace.
    trace: PathBuf,
    /// The protocol, group size and inputs that the node runs, with the keys of a scenario file.
    scenario: Question,
}

/// Runs the node configured in `path` until its protocol must have finished.
pub(crate) fn serve(catalogue: &Catalogue, path: &Path) -> Result<u8, CommandError> {
    init_logging();
    let text = &quorate_cli::file_io::read_text(path)?;
    let path_text = path.display();
    let node_config: NodeConfigFile = toml::from_str(text)
        .map_err(|error| CommandError::file(format!("{path_text}: {error}")))?;
    let experiment = ExperimentConfig::read_as(catalogue, node_config.scenario.clone(), true)?;
    let n = experiment.group.n;
    let me = node_config.process.strip_prefix('p').and_then(|digits| digits.parse::<u16>().ok());
    let Some(me) = me.filter(|me| *me < n && node_config.peers.len() == usize::from(n)) else {
        return Err(CommandError::file(format!(
            "{path_text}: {} is not a process of a group of {n} with {} addresses",
            node_config.process,
            node_config.peers.len()
        )));
    };
    let cluster = u64::from_str_radix(&node_config.cluster, 16).map_err(|_| {
        CommandError::file(format!(
            "{path_text}: cluster is {:?}, which is not a hexadecimal number",
            node_config.cluster
        ))
    })?;
    let folder = path.parent().unwrap_or(Path::new("."));
    let me = Process(me);
    let group = experiment.group;
    let protocol = (experiment.code.configure)(&experiment.setup()).map_err(CommandError::usage)?;
    let requests = protocol.requests(&experiment.setup(), &protocol_runner::inputs(&experiment));
    let last = requests.iter().map(|one| one.at_ticks).max().unwrap_or(0);
    let over_at = last + protocol.recovery_ticks(group);
    let own = requests.into_iter().filter(|one| one.process == me);
    let own: Vec<(u64, AnyData)> = own.map(|one| (one.at_ticks, one.input)).collect();
    let recording = recording(&experiment, me, &folder.join(&node_config.trace), (last, over_at))?;
    let recovered =
        open_storage(&*protocol, &folder.join(&node_config.data), (me, group.n), cluster)?;
    let node = new_node(&experiment, &*protocol, me, cluster, recovered)?;
    let node = node.with_recording(Some(recording));
    let idle = folder.join(format!("{}.idle", node_config.process));
    network_runtime()?.block_on(run_node(node, own, (over_at, idle), (&node_config, me, cluster)))
}

/// Creates process `me`. Its random choices and lies follow from the cluster's random id, so that
/// the launcher can repeat them.
pub(super) fn new_node<D: quorate_wal::Disk>(
    experiment: &ExperimentConfig,
    protocol: &dyn ConfiguredProtocol,
    me: Process,
    cluster: u64,
    storage: RecoveredStorage<AnyProtocol, D>,
) -> Result<TypeErasedRuntimeNode<D>, CommandError> {
    let traitor = experiment.traitors.iter().find(|(who, _)| *who == me);
    let strategy = traitor.map(|(_, behaviour)| match behaviour {
        TraitorBehaviour::Strategy(strategy) => *strategy,
        TraitorBehaviour::Worst => quorate_simulator::semantics::ByzantineStrategy::Equivocate,
    });
    let randomness = RuntimeRandomness::seeded(cluster.wrapping_add(me.0.into()), cluster);
    let setup = ProcessSetup { me, group: experiment.group, config: protocol.config().clone() };
    let node = Node::new(setup, storage, randomness, PassThroughApplication::default());
    Ok(node.map_err(|damage| CommandError::file(damage.to_string()))?.with_strategy(strategy))
}

/// Opens the node's stable storage and recovers its contents, if the protocol stores anything.
fn open_storage(
    protocol: &dyn ConfiguredProtocol,
    data: &Path,
    (me, n): (Process, u16),
    cluster: u64,
) -> Result<RecoveredStorage<AnyProtocol, quorate_wal::LockedDirectory>, CommandError> {
    let config = protocol.config();
    if !protocol.uses_storage() {
        return Ok(RecoveredStorage::volatile(config, me, n));
    }
    let disk = quorate_wal::LockedDirectory::open(data)
        .map_err(|error| CommandError::file(error.to_string()))?;
    let owner = LogOwner { cluster, process: me, log: random_id()?.max(1) };
    Storage::open::<AnyProtocol>(disk, quorate_wal::Settings::default(), owner, (config, n))
        .map_err(|damage| CommandError::file(format!("{}: {damage}", data.display())))
}

/// Creates the recorder that writes this node's trace file.
fn recording(
    experiment: &ExperimentConfig,
    me: Process,
    at: &Path,
    (gst, over_at): (u64, u64),
) -> Result<TraceRecording, CommandError> {
    let runner = NetworkRunner::new(experiment)?;
    let (mut header, footer) = runner.node_trace_template()?;
    header.time = header.time.take().map(|time| TimingAssumptions {
        gst,
        end_time: over_at,
        complete: true,
        plan: RunPlanRecord { inputs: time.plan.inputs, ..RunPlanRecord::default() },
        ..time
    });
    let to = NodeTraceWriter::create(at, &header, footer)?;
    Ok(TraceRecording::new(me, header.n, runner.recorder(), Box::new(to)))
}

/// A writer for one node's trace file. It writes the header on creation and the footer on drop.
struct NodeTraceWriter {
    to: BufWriter<File>,
    footer: Footer,
}

impl NodeTraceWriter {
    /// Creates a node's trace file and writes the trace header to it.
    fn create(at: &Path, header: &Header, footer: Footer) -> Result<Self, CommandError> {
        let open = || -> std::io::Result<Self> {
            let mut to = BufWriter::new(File::create(at)?);
            writeln!(to, "{}", serde_json::to_string(header)?)?;
            Ok(Self { to, footer })
        };
        open().map_err(|error| write_error(at, &error))
    }
}

fn write_error(at: &Path, error: &std::io::Error) -> CommandError {
    CommandError::file(format!("{} cannot be written: {error}", at.display()))
}

impl Write for NodeTraceWriter {
    fn write(&mut self, bytes: &[u8]) -> std::io::Result<usize> {
        self.to.write(bytes)
    }

    fn flush(&mut self) -> std::io::Result<()> {
        self.to.flush()
    }
}

impl Drop for NodeTraceWriter {
    fn drop(&mut self) {
        if let Ok(line) = serde_json::to_string(&self.footer) {
            let _ = writeln!(self.to, "{line}").and_then(|()| self.to.flush());
        }
    }
}

/// Sends a node's messages over the TCP transport.
struct TcpMessageSink(Arc<quorate_transport::PeerLinks>);

impl MessageSink for TcpMessageSink {
    fn send(&mut self, to: Process, message: Bytes) {
        // The send queue overflows only if the peer has been gone for a long time.
        if let Err(error) = self.0.send(to.0, message) {
            tracing::warn!(%to, %error, "a message is not sent");
        }
    }
}

/// A runtime node for any type-erased protocol.
pub(super) type TypeErasedRuntimeNode<D = quorate_wal::LockedDirectory> =
    Node<AnyProtocol, PassThroughApplication<AnyProtocol>, D>;

/// Connects to the peers, starts in step with them, and runs until all liveness obligations are
/// due.
async fn run_node(
    mut node: TypeErasedRuntimeNode,
    own: Vec<(u64, AnyData)>,
    (over_at, idle): (u64, PathBuf),
    (node_config, me, cluster): (&NodeConfigFile, Process, u64),
) -> Result<u8, CommandError> {
    let mut term = signal(SignalKind::terminate()).map_err(system_error)?;
    let listener =
        std::net::TcpListener::bind(&node_config.peers[me.index()]).map_err(system_error)?;
    let (arrivals, mut arrived) = mpsc::channel(1 << 10);
    let settings = quorate_transport::Settings {
        cluster,
        hooks: Some(handshake_hooks(node.logs().clone())),
        ..quorate_transport::Settings::new(
            me.0,
            node_config.peers.clone(),
            DeliveryGuarantee::Reliable,
            PeerSecurity::Plain,
        )
    };
    let links = quorate_transport::PeerLinks::start(settings, listener, arrivals);
    let links = Arc::new(links.map_err(|error| CommandError::usage(error.to_string()))?);
    let gathered = timeout(CONNECT_TIMEOUT, links.all_connected()).await;
    gathered.map_err(|_| CommandError {
        code: exit::TERMINATION,
        text: format!("the peers did not connect within {} s", CONNECT_TIMEOUT.as_secs()),
    })?;
    let early = synchronise_start(&links, &mut arrived, me, node_config.peers.len()).await?;
    let clock = TickClock::new(ticks_to_duration(1));
    let (events, mut inbox) = mpsc::channel(1 << 12);
    for (at, input) in own {
        schedule_request(at, input, &events).await;
    }
    for (from, message) in early {
        let _ = events.send(NodeEvent::Message(Process(from), message)).await;
    }
    tokio::spawn(async move {
        let over = sleep(ticks_to_duration(over_at) + SHUTDOWN_GRACE);
        tokio::pin!(over);
        loop {
            tokio::select! {
                Some((from, message)) = arrived.recv() => {
                    if events.send(NodeEvent::Message(Process(from), message)).await.is_err() {
                        return;
                    }
                }
                () = &mut over => break,
                _ = term.recv() => break,
            }
        }
        let _ = events.send(NodeEvent::Stop).await;
    });
    let mut wire = TcpMessageSink(links.clone());
    let mut waits = None;
    let stopped = run(&mut node, &mut inbox, &mut wire, clock, |node, _| {
        // Publish whether the node is idle. The launcher in `launch_cluster.rs` polls this file.
        let now = node.next_deadline().is_some();
        if waits != Some(now) && !node.is_pending() {
            waits = Some(now);
            let _ = std::fs::write(&idle, if now { "no" } else { "yes" });
        }
    });
    let stopped = stopped.await;
    // Flush the messages that peers still need before exiting.
    let _ = timeout(Duration::from_secs(1), links.flushed()).await;
    exit_code(&node, stopped)
}

/// Returns the node's exit code, and reports late messages and trace or disk errors.
fn exit_code(node: &TypeErasedRuntimeNode, stopped: StopReason) -> Result<u8, CommandError> {
    let late = node.late_messages();
    if late > 0 {
        tracing::warn!(late, "messages came after their rounds: the bound on delays did not hold");
    }
    if let Some(error) = node.recording().and_then(TraceRecording::failed) {
        return Err(CommandError::file(format!("the trace is incomplete: {error}")));
    }
    match stopped {
        StopReason::Requested => Ok(exit::AS_EXPECTED),
        StopReason::Disk(error) => Err(CommandError { code: 1, text: error.to_string() }),
    }
}

fn ticks_to_duration(count: u64) -> Duration {
    Duration::from_micros(count.saturating_mul(1_000 / TICKS_PER_MS))
}

/// Submits a request to the node at time `at`. Requests at time 0 are queued before any other
/// event.
async fn schedule_request<A: Send + 'static>(
    at: u64,
    input: A,
    events: &mpsc::Sender<NodeEvent<A>>,
) {
    let events = events.clone();
    if at == 0 {
        let _ = events.send(NodeEvent::Request(input)).await;
        return;
    }
    tokio::spawn(async move {
        sleep(ticks_to_duration(at)).await;
        let _ = events.send(NodeEvent::Request(input)).await;
    });
}

/// Waits for the common start time, which p0 announces once all nodes are ready. Returns the
/// protocol messages that arrived early.
async fn synchronise_start(
    links: &quorate_transport::PeerLinks,
    arrived: &mut mpsc::Receiver<ReceivedMessage>,
    me: Process,
    n: usize,
) -> Result<Vec<ReceivedMessage>, CommandError> {
    let gone = || CommandError::internal("the links between processes have ended");
    let now = || SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    let mut early = Vec::new();
    let start = if me == Process(0) {
        let mut ready = 1;
        while ready < n {
            let (_, payload) = arrived.recv().await.ok_or_else(gone)?;
            ready += usize::from(payload == READY);
        }
        let start = now() + START_DELAY;
        let micros = u64::try_from(start.as_micros()).unwrap_or(u64::MAX);
        let payload = Bytes::from([START, &micros.to_le_bytes()].concat());
        for to in 1..n {
            let _ = links.send(to as u16, payload.clone());
        }
        start
    } else {
        let _ = links.send(0, Bytes::from_static(READY));
        loop {
            let (from, payload) = arrived.recv().await.ok_or_else(gone)?;
            let named = payload.strip_prefix(START).and_then(|micros| micros.try_into().ok());
            match named {
                Some(micros) if from == 0 => {
                    break Duration::from_micros(u64::from_le_bytes(micros));
                }
                _ => early.push((from, payload)),
            }
        }
    };
    sleep(start.saturating_sub(now())).await;
    Ok(early)
}
