//! The TCP transport between the hosts of a distributed model-checking run, built on the
//! communication layer of timely dataflow, with heartbeat failure detection (decision 0036).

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

#[derive(Clone, Debug)]
struct Outbox(Sender<OutgoingMessage>, Thread);

impl Outbox {
    fn put(&self, outgoing: OutgoingMessage) {
        let _ = self.0.send(outgoing);
        self.1.unpark();
    }
}

impl Drop for ClusterConnection {
    fn drop(&mut self) {
        self.outbox.put(None);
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
        let ((sender, outgoing), (alive, flushed), (handles_tx, handles_rx)) =
            (channel(), channel(), channel());
        let transport =
            start_transport(sockets, index, handles_rx).map_err(ClusterConnectError::Threads)?;
        let outbox = Outbox(sender, transport);
        let post = outbox.clone();
        let send = move |to, bytes| post.put(Some((to, bytes)));
        let hosts = Arc::new(DistributedSearchEndpoint::new(index, addresses.len(), send));
        let _ = handles_tx.send((Arc::clone(&hosts), outgoing, alive));
        Ok(Self { hosts, outbox, flushed, _listener: listener })
    }
}

/// Connects to each host with a lower index, and then accepts each host with a higher one.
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
        // A lower-numbered host answers only after it has connected to all hosts before it.
        let (socket, timeout) = match next < index {
            true => (TcpStream::connect_timeout(&addresses[next], 2 * HEARTBEAT), JOIN_TIMEOUT),
            false => (
                listener.set_nonblocking(true).and_then(|()| Ok(listener.accept()?.0)),
                FAILURE_TIMEOUT,
            ),
        };
        match socket.and_then(|socket| handshake(socket, hello, timeout)) {
            Ok((socket, theirs)) if theirs.starts_with(MAGIC) => {
                let slot = sockets.get_mut(usize::from(theirs[8]));
                *slot
                    .filter(|_| theirs[9..] == hello[9..] && theirs != hello)
                    .ok_or(ClusterConnectError::ConfigMismatch)? = Some(socket);
            }
            _ => thread::sleep(Duration::from_millis(20)),
        }
    }
    Ok(sockets)
}

fn handshake(
    mut socket: TcpStream,
    own: &[u8],
    timeout: Duration,
) -> io::Result<(TcpStream, Vec<u8>)> {
    let mut theirs = vec![0; own.len()];
    socket.set_nonblocking(false)?;
    socket.set_nodelay(true)?;
    socket.set_read_timeout(Some(timeout))?;
    socket.write_all(own)?;
    socket.read_exact(&mut theirs)?;
    socket.set_read_timeout(None)?;
    Ok((socket, theirs))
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
    let own = ProcessBuilder::new_typed_vector(1, hooks.refill.clone(), None);
    let (builders, links) = initialize_networking_from_sockets(own, sockets, index, 1, hooks)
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
    let me = channels.index() as u8;
    // A connected host may still be waiting for others, and sends nothing until they have joined.
    let (mut deadlines, mut next_heartbeat) =
        (vec![Instant::now() + JOIN_TIMEOUT; senders.len()], Instant::now());
    loop {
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
            senders.iter_mut().for_each(|sender| sender.send(TransportPacket(vec![me])));
        }
        for next in outgoing.try_iter() {
            let Some((to, mut bytes)) = next else {
                channels.release();
                return Some(());
            };
            bytes.push(me);
            senders[to].send(TransportPacket(bytes));
        }
        channels.release();
        channels.await_events(Some(HEARTBEAT));
    }
}
