//! The TCP transport between the hosts of a distributed model-checking run, built on the
//! communication layer of timely dataflow, with heartbeat failure detection (decision 0036).
//!
//! A *host* is one process of the search, and its *index* is its place in the list of addresses
//! that all hosts share. Every pair of hosts has one connection. On each host, one transport thread
//! carries all messages. If a host fails, that thread marks the search as *lost*, so that the
//! search does not wait for that host.

use std::fmt;
use std::io::{self, Read, Write};
use std::mem::ManuallyDrop;
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::mpsc::{Receiver, Sender, channel};
use std::sync::{Arc, Mutex};
use std::thread::{self, Thread};
use std::time::{Duration, Instant};

use quorate_checker::network::DistributedSearchEndpoint;
use timely_communication::allocator::ProcessBuilder;
use timely_communication::allocator::zero_copy::initialize::initialize_networking_from_sockets;
use timely_communication::{Allocator, AllocatorBuilder, Bytesable, Hooks, initialize_from};

/// The time within which all hosts of a distributed search must start and connect to each other.
const JOIN_TIMEOUT: Duration = Duration::from_secs(120);
/// The interval between the heartbeats that each host of a distributed search sends to all hosts.
const HEARTBEAT: Duration = Duration::from_secs(1);
/// The time without any message after which a host is considered failed. Until a host's first
/// message, `JOIN_TIMEOUT` applies instead.
const FAILURE_TIMEOUT: Duration = Duration::from_secs(20);
/// The first bytes of the handshake between two hosts. The sender's index and a hash of what it is
/// asked to model-check follow.
const MAGIC: &[u8; 8] = b"quorate?";
/// The position of the sender's index in the handshake.
const INDEX_AT: usize = MAGIC.len();

/// An error in connecting the hosts of a distributed search.
#[derive(Debug)]
pub(crate) enum ClusterConnectError {
    /// The host at this address did not join in time.
    JoinTimeout(SocketAddr),
    /// Another host of the distributed search was started with a different model-checking task,
    /// program version or host list.
    ConfigMismatch,
    /// Timely's communication threads could not be started, for the given reason.
    Threads(String),
}

impl fmt::Display for ClusterConnectError {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::JoinTimeout(host) => {
                write!(out, "{host} did not join within two minutes: start the same command there")
            }
            Self::ConfigMismatch => {
                out.write_str("another host uses a different command, version or hosts file")
            }
            Self::Threads(why) => out.write_str(why),
        }
    }
}

impl std::error::Error for ClusterConnectError {}

/// This host's connections to all hosts of a distributed search. Dropping it closes them.
#[derive(Debug)]
pub(crate) struct ClusterConnection {
    /// The endpoint through which the model checker exchanges messages with the hosts of the
    /// distributed search.
    pub(crate) hosts: Arc<DistributedSearchEndpoint>,
    outbox: Outbox,
    /// A channel that closes when all outgoing messages have been sent.
    flushed: Receiver<()>,
    /// Keeps the address bound, so that another process on this machine picks a different one.
    _listener: TcpListener,
}

/// An item of the send queue: the index of the receiving host and the message's bytes, or `None` to
/// close the connections.
type OutgoingMessage = Option<(usize, Vec<u8>)>;

/// The send queue, with the transport thread that empties it.
#[derive(Clone, Debug)]
struct Outbox {
    queue: Sender<OutgoingMessage>,
    transport: Thread,
}

impl Outbox {
    /// Queues an item and wakes the transport thread.
    fn put(&self, outgoing: OutgoingMessage) {
        // This fails only if the thread has ended, because the connections are closed or lost.
        let _ = self.queue.send(outgoing);
        self.transport.unpark();
    }
}

impl Drop for ClusterConnection {
    fn drop(&mut self) {
        self.outbox.put(None);

        // The other hosts may still need our last messages, so the process must not exit yet.
        if !self.hosts.is_lost() {
            let _ = self.flushed.recv_timeout(FAILURE_TIMEOUT);
        }
    }
}

impl ClusterConnection {
    /// Connects to all hosts, at most 256. This host is `addresses[index]`, where `listener` must
    /// be bound. All hosts must pass the same `question` digest.
    ///
    /// # Errors
    /// Fails if a host does not join within two minutes or has a different question, or if the
    /// transport threads cannot be started.
    pub(crate) fn connect(
        addresses: &[SocketAddr],
        (index, listener): (usize, TcpListener),
        question: &[u8; 32],
    ) -> Result<Self, ClusterConnectError> {
        let hello = [MAGIC, &[index as u8][..], question].concat();
        let sockets = connect_mesh(addresses, (index, &listener), &hello)?;

        // The endpoint needs the transport thread, and that thread needs the endpoint. So the
        // thread starts first, and waits for its handles.
        let (handles_sender, handles_receiver) = channel();
        let transport = start_transport(sockets, index, handles_receiver)
            .map_err(ClusterConnectError::Threads)?;

        let (queue, outgoing) = channel();
        let outbox = Outbox { queue, transport };
        let endpoint_outbox = outbox.clone();
        let send = move |to, bytes| endpoint_outbox.put(Some((to, bytes)));
        let hosts = Arc::new(DistributedSearchEndpoint::new(index, addresses.len(), send));

        let (alive, flushed) = channel();
        let _ = handles_sender.send((Arc::clone(&hosts), outgoing, alive));
        Ok(Self { hosts, outbox, flushed, _listener: listener })
    }
}

/// Connects to each host with a lower index, and then accepts each host with a higher index.
/// Returns the sockets by index, with `None` for this host.
fn connect_mesh(
    addresses: &[SocketAddr],
    (index, listener): (usize, &TcpListener),
    hello: &[u8],
) -> Result<Vec<Option<TcpStream>>, ClusterConnectError> {
    let mut sockets: Vec<Option<TcpStream>> = addresses.iter().map(|_| None).collect();
    let began = Instant::now();
    while let Some(next) = (0..sockets.len()).find(|at| *at != index && sockets[*at].is_none()) {
        if began.elapsed() > JOIN_TIMEOUT {
            return Err(ClusterConnectError::JoinTimeout(addresses[next]));
        }

        let greeted = if next < index {
            // A lower-numbered host answers only after it has connected to all hosts before it.
            TcpStream::connect_timeout(&addresses[next], 2 * HEARTBEAT)
                .and_then(|socket| handshake(socket, hello, JOIN_TIMEOUT))
        } else {
            listener
                .set_nonblocking(true)
                .and_then(|()| listener.accept())
                .and_then(|(socket, _)| handshake(socket, hello, FAILURE_TIMEOUT))
        };

        match greeted {
            Ok((socket, reply)) if reply.starts_with(MAGIC) => {
                let peer = usize::from(reply[INDEX_AT]);
                let has_same_question = reply[INDEX_AT + 1..] == hello[INDEX_AT + 1..];
                let claims_our_index = reply[INDEX_AT] == hello[INDEX_AT];
                if !has_same_question || claims_our_index || peer >= sockets.len() {
                    return Err(ClusterConnectError::ConfigMismatch);
                }
                sockets[peer] = Some(socket);
            }
            // The host has not started yet, or the peer is some other program.
            _ => thread::sleep(Duration::from_millis(20)),
        }
    }
    Ok(sockets)
}

/// Sends `hello`, and returns the socket with the peer's reply of the same length.
fn handshake(
    mut socket: TcpStream,
    hello: &[u8],
    timeout: Duration,
) -> io::Result<(TcpStream, Vec<u8>)> {
    socket.set_nonblocking(false)?;
    socket.set_nodelay(true)?;
    socket.set_read_timeout(Some(timeout))?;

    let mut reply = vec![0; hello.len()];
    socket.write_all(hello)?;
    socket.read_exact(&mut reply)?;

    // From now on, heartbeats detect a silent peer.
    socket.set_read_timeout(None)?;
    Ok((socket, reply))
}

/// A packet between two hosts of a distributed search: a payload followed by one byte for the
/// sender's index. An empty payload is a heartbeat.
struct TransportPacket(Vec<u8>);

impl Bytesable for TransportPacket {
    fn from_bytes(bytes: timely_bytes::arc::Bytes) -> Self {
        Self(bytes.to_vec())
    }

    fn length_in_bytes(&self) -> usize {
        self.0.len()
    }

    fn into_bytes<W: Write>(&self, writer: &mut W) {
        // The writer is a memory buffer of exactly this length, so the write cannot fail.
        let _ = writer.write_all(&self.0);
    }
}

/// The handles passed to the transport thread: the search endpoint, the outgoing queue, and the
/// sender for [`ClusterConnection::flushed`].
type TransportHandles = (Arc<DistributedSearchEndpoint>, Receiver<OutgoingMessage>, Sender<()>);

/// Starts the timely worker thread that sends and receives all messages.
fn start_transport(
    sockets: Vec<Option<TcpStream>>,
    index: usize,
    handles: Receiver<TransportHandles>,
) -> Result<Thread, String> {
    let hooks = Hooks::default();
    let local_worker = ProcessBuilder::new_typed_vector(1, hooks.refill.clone(), None);
    let (builders, links) =
        initialize_networking_from_sockets(local_worker, sockets, index, 1, hooks)
            .map_err(|error| error.to_string())?;

    // Dropping the links blocks on the other hosts, so it is done only after a clean shutdown.
    let startup = Mutex::new(Some((handles, ManuallyDrop::new(links))));
    let carry = move |channels| {
        let (handles, links) = startup.lock().ok()?.take()?;
        let (hosts, outgoing, _alive) = handles.recv().ok()?;
        // Timely reports a lost connection by a panic. `Program::run` does not print it.
        match catch_unwind(AssertUnwindSafe(|| exchange(channels, &hosts, &outgoing))) {
            Ok(Some(())) => drop(ManuallyDrop::into_inner(links)),
            _ => hosts.mark_lost(),
        }
        Some(())
    };

    let builders = builders.into_iter().map(AllocatorBuilder::Tcp).collect();
    let workers = ManuallyDrop::new(initialize_from(builders, Box::new(()), carry)?);
    Ok(workers.guards().first().ok_or("timely has started no worker")?.thread().clone())
}

/// Relays messages and heartbeats until the links are closed. Returns `None` if a host is lost.
fn exchange(
    mut channels: Allocator,
    hosts: &DistributedSearchEndpoint,
    outgoing: &Receiver<OutgoingMessage>,
) -> Option<()> {
    let (mut senders, mut receiver) = channels.allocate::<TransportPacket>(0);
    let our_index = channels.index() as u8;

    // A connected host may still be waiting for others, and sends nothing until they have joined.
    let mut deadlines = vec![Instant::now() + JOIN_TIMEOUT; senders.len()];
    let mut next_heartbeat = Instant::now();

    loop {
        // Any packet shows that its sender is alive. A packet without a valid sender is a failure.
        channels.receive();
        channels.events().borrow_mut().clear();
        while let Some(TransportPacket(mut bytes)) = receiver.recv() {
            let from = usize::from(bytes.pop()?);
            *deadlines.get_mut(from)? = Instant::now() + FAILURE_TIMEOUT;
            if !bytes.is_empty() {
                hosts.receive(from, bytes);
            }
        }

        let now = Instant::now();
        if hosts.is_lost() || deadlines.iter().any(|deadline| *deadline < now) {
            return None;
        }

        if now >= next_heartbeat {
            next_heartbeat = now + HEARTBEAT;
            for sender in &mut senders {
                sender.send(TransportPacket(vec![our_index]));
            }
        }

        for item in outgoing.try_iter() {
            let Some((to, mut bytes)) = item else {
                channels.release();
                return Some(());
            };
            bytes.push(our_index);
            senders[to].send(TransportPacket(bytes));
        }

        // `Outbox::put` ends this wait early.
        channels.release();
        channels.await_events(Some(HEARTBEAT));
    }
}
