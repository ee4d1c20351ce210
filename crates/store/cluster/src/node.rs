//! One real process of a cluster started by `up`: runs any catalogue protocol over TCP until its
//! liveness obligations are due, and records a trace.

use std::fs::File;
use std::io::{BufWriter, Write};
use std::ops::Range;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use bytes::Bytes;
use quorate::internal::NetworkRunner;
use quorate::script::Strategy;
use quorate::{Experiment, Outcome, Question};
use quorate_catalogue::{Catalogue, ConfiguredProtocol};
use quorate_kernel::any::{AnyData, AnyProtocol};
use quorate_kernel::{Process, Request};
use quorate_report::failure::Failure;
use quorate_runtime::{
    LogOwner, MessageSink, Node, NodeEvent, PassThroughApplication, ProcessSetup, RecoveredStorage,
    RuntimeRandomness, StopReason, Storage, TickClock, TraceRecording, handshake_hooks, run,
};
use quorate_simulator::RunPlan;
use quorate_terminal::command_error::{CommandError, exit};
use quorate_terminal::file_io::read_text;
use quorate_terminal::text::TICKS_PER_MS;
use quorate_trace::{Footer, TimingAssumptions, Trace};
use quorate_transport::{DeliveryGuarantee, PeerSecurity, ReceivedMessage};
use quorate_wal::private_files;
use serde::{Deserialize, Serialize};
use serde_json::json;
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::mpsc;
use tokio::time::{sleep, timeout};

use crate::processes::{init_logging, network_runtime, random_id, system_error};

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

/// The configuration file of one node. Its log and its trace are beside it, with the same stem.
#[derive(Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Config {
    pub(crate) process: u16,
    /// The random id of the cluster.
    pub(crate) cluster: u64,
    /// The listening address of each node of the cluster, indexed by process.
    pub(crate) peers: Vec<String>,
    pub(crate) question: Question,
}

/// Runs the node configured in `path` until its protocol must have finished.
///
/// # Errors
/// If the file is no configuration that `up` has written, or a socket or the disk fails.
pub fn serve(catalogue: &Catalogue, path: &Path) -> Result<u8, Failure> {
    init_logging();
    let bad = |why: String| Failure::file(format!("{}: {why}", path.display()));
    let config: Config =
        serde_json::from_str(&read_text(path)?).map_err(|it| bad(it.to_string()))?;
    let experiment = Experiment::new(catalogue, &config.question)?;
    let (me, n, addresses) = (Process(config.process), experiment.group.n, config.peers.len());
    if me.0 >= n || addresses != usize::from(n) {
        return Err(bad(format!("{me} is not one of {n} processes with {addresses} addresses")));
    }
    let runner = NetworkRunner::new(&experiment)?;
    let protocol = &*runner.protocol;
    let requests = protocol.requests(&experiment.setup(), &experiment.run_inputs());
    let last = requests.iter().map(|one| one.at_ticks).max().unwrap_or(0);
    let over_at = last + protocol.recovery_ticks(experiment.group);
    let own = requests.into_iter().filter(|one| one.process == me).collect();
    let recording = recording(&runner, me, &path.with_extension("jsonl"), last..over_at)?;
    let recovered = open_storage(protocol, &path.with_extension(""), &config)?;
    let node = new_node(&experiment, protocol, me, config.cluster, recovered);
    let node = node.with_recording(Some(recording));
    network_runtime()?.block_on(run_node(node, own, over_at, &path.with_extension("idle"), &config))
}

/// Creates process `me`. Its random choices and lies follow from the cluster's random id, so that
/// the launcher can repeat them.
pub(crate) fn new_node<D: quorate_wal::Disk>(
    experiment: &Experiment,
    protocol: &dyn ConfiguredProtocol,
    me: Process,
    cluster: u64,
    storage: RecoveredStorage<AnyProtocol, D>,
) -> AnyNode<D> {
    let traitor = experiment.traitors.iter().find(|(who, _)| *who == me);
    let strategy = traitor.map(|&(_, strategy)| match strategy {
        Strategy::Worst => Strategy::Equivocate.into(),
        _ => strategy.into(),
    });
    let randomness = RuntimeRandomness::seeded(cluster.wrapping_add(me.0.into()), cluster);
    let setup = ProcessSetup { me, group: experiment.group, config: protocol.config().clone() };
    let node = Node::new(setup, storage, randomness, PassThroughApplication::default());
    node.with_strategy(strategy)
}

/// Opens the node's stable storage and recovers its contents, if the protocol stores anything.
fn open_storage(
    protocol: &dyn ConfiguredProtocol,
    data: &Path,
    node: &Config,
) -> Result<RecoveredStorage<AnyProtocol, quorate_wal::LockedDirectory>, Failure> {
    let (config, me, n) = (protocol.config(), Process(node.process), node.peers.len() as u16);
    if !protocol.uses_storage() {
        return Ok(RecoveredStorage::volatile(config, me, n));
    }
    let disk = quorate_wal::LockedDirectory::open(data)
        .map_err(|error| Failure::file(error.to_string()))?;
    let owner = LogOwner { cluster: node.cluster, process: me, log: random_id()?.max(1) };
    Storage::open::<AnyProtocol>(disk, quorate_wal::Settings::default(), owner, (config, n))
        .map_err(|damage| Failure::file(format!("{}: {damage}", data.display())))
}

/// Creates the recorder that writes this node's trace file. `settled` lasts from GST to the end.
fn recording(
    runner: &NetworkRunner<'_>,
    me: Process,
    path: &Path,
    settled: Range<u64>,
) -> Result<TraceRecording, Failure> {
    let template = runner.record(&RunPlan { end_time: 0, ..runner.plan()? }).trace;
    let Trace { mut header, mut footer, .. } =
        template.ok_or_else(|| Failure::usage("the run is too long: take fewer processes"))?;
    let (gst, end_time) = (settled.start, settled.end);
    header.time =
        header.time.map(|time| TimingAssumptions { gst, end_time, complete: true, ..time });
    header.observed = true;
    // One node alone can judge nothing.
    footer.verdict = Outcome::Inconclusive;
    footer.requirements.clear();
    let failed = |error| Failure::file(format!("{} cannot be written: {error}", path.display()));
    // The launcher reads the trace while it grows, so it is written in place.
    let file = private_files::writing().truncate(true).open(path).map_err(failed)?;
    let mut to = BufWriter::new(file);
    writeln!(to, "{}", json!(header)).map_err(failed)?;
    Ok(TraceRecording::new(
        me,
        header.n,
        runner.recorder(),
        Box::new(NodeTraceWriter { to, footer }),
    ))
}

/// A writer for one node's trace file. It writes the footer on drop.
struct NodeTraceWriter {
    to: BufWriter<File>,
    footer: Footer,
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
pub(crate) type AnyNode<D = quorate_wal::LockedDirectory> =
    Node<AnyProtocol, PassThroughApplication<AnyProtocol>, D>;

/// Connects to the peers, starts in step with them, and runs until all liveness obligations are
/// due.
async fn run_node(
    mut node: AnyNode,
    own: Vec<Request<AnyData>>,
    over_at: u64,
    idle: &Path,
    config: &Config,
) -> Result<u8, Failure> {
    let (me, cluster) = (Process(config.process), config.cluster);
    let mut term = signal(SignalKind::terminate()).map_err(system_error)?;
    let listener = std::net::TcpListener::bind(&config.peers[me.index()]).map_err(system_error)?;
    let (arrivals, mut arrived) = mpsc::channel(1 << 10);
    let settings = quorate_transport::Settings {
        cluster,
        hooks: Some(handshake_hooks(node.logs().clone())),
        ..quorate_transport::Settings::new(
            me.0,
            config.peers.clone(),
            DeliveryGuarantee::Reliable,
            PeerSecurity::Plain,
        )
    };
    let links = quorate_transport::PeerLinks::start(settings, listener, arrivals);
    let links = Arc::new(links.map_err(|error| Failure::usage(error.to_string()))?);
    let gathered = timeout(CONNECT_TIMEOUT, links.all_connected()).await;
    gathered.map_err(|_| CommandError {
        code: exit::TERMINATION,
        text: format!("the peers did not connect within {} s", CONNECT_TIMEOUT.as_secs()),
    })?;
    let early = synchronise_start(&links, &mut arrived, me, config.peers.len()).await?;
    let clock = TickClock::new(ticks_to_duration(1));
    let (events, mut inbox) = mpsc::channel(1 << 12);
    for request in own {
        schedule_request(request.at_ticks, request.input, &events).await;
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
            // It is written in place, because a sync would delay the protocol's steps.
            let file = private_files::writing().truncate(true).open(idle);
            let _ = file.and_then(|mut file| file.write_all(if now { b"no" } else { b"yes" }));
        }
    });
    let stopped = stopped.await;
    // Flush the messages that peers still need before exiting.
    let _ = timeout(Duration::from_secs(1), links.flushed()).await;
    exit_code(&node, stopped)
}

/// Returns the node's exit code, and reports late messages and trace or disk errors.
fn exit_code(node: &AnyNode, stopped: StopReason) -> Result<u8, Failure> {
    let late = node.late_messages();
    if late > 0 {
        tracing::warn!(late, "messages came after their rounds: the bound on delays did not hold");
    }
    if let Some(error) = node.recording().and_then(TraceRecording::failed) {
        return Err(Failure::file(format!("the trace is incomplete: {error}")));
    }
    match stopped {
        StopReason::Requested => Ok(exit::AS_EXPECTED),
        StopReason::Disk(error) => Err(CommandError { code: 1, text: error.to_string() }.into()),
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
) -> Result<Vec<ReceivedMessage>, Failure> {
    let gone = || Failure::internal("the links between processes have ended");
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
