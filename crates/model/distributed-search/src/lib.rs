//! The links between the hosts of a search, on the channels of timely (decision 0036).

use std::fmt;
use std::io::{self, Read, Write};
use std::mem::ManuallyDrop;
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::mpsc::{Receiver, Sender, channel};
use std::sync::{Arc, Mutex};
use std::thread::{self, Thread};
use std::time::{Duration, Instant};

use quorate_checker::network::Hosts;
use timely_communication::allocator::ProcessBuilder;
use timely_communication::allocator::zero_copy::initialize::initialize_networking_from_sockets;
use timely_communication::{Allocator, AllocatorBuilder, Bytesable, Hooks, initialize_from};

/// The time within which all hosts must be started.
const STARTING: Duration = Duration::from_secs(120);
/// The time between two signs of life.
const HEARTBEAT: Duration = Duration::from_secs(1);
/// The silence after which a host counts as lost.
const SILENCE: Duration = Duration::from_secs(20);
/// The first bytes on a connection. The number of the host and a hash of its question follow.
const MAGIC: &[u8; 8] = b"quorate?";

/// The reason why hosts are not connected.
#[derive(Debug)]
pub enum Error {
    /// The host at this address did not join in time.
    Absent(SocketAddr),
    /// A host asks something else.
    OtherQuestion,
    /// The threads of timely cannot be started, for this reason.
    Threads(String),
}

impl fmt::Display for Error {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Absent(host) => {
                write!(out, "{host} did not join within two minutes: start the same command there")
            }
            Self::OtherQuestion => {
                out.write_str("another host has another command, version or file of hosts")
            }
            Self::Threads(why) => out.write_str(why),
        }
    }
}

impl std::error::Error for Error {}

/// The links of this host. They are closed when this is dropped.
#[derive(Debug)]
pub struct Link {
    /// The hosts, as a search sees them.
    pub hosts: Arc<Hosts>,
    outbox: Outbox,
    /// A channel that closes when all messages have left.
    ended: Receiver<()>,
    /// The address stays taken, so that the next process on this machine takes another.
    _listener: TcpListener,
}

/// A message with its receiver; `None` closes the links.
type Outgoing = Option<(usize, Vec<u8>)>;

#[derive(Clone, Debug)]
struct Outbox(Sender<Outgoing>, Thread);

impl Outbox {
    fn put(&self, outgoing: Outgoing) {
        let _ = self.0.send(outgoing);
        self.1.unpark();
    }
}

impl Drop for Link {
    fn drop(&mut self) {
        self.outbox.put(None);
        if !self.hosts.is_lost() {
            let _ = self.ended.recv_timeout(SILENCE);
        }
    }
}

impl Link {
    /// Connects to all hosts, of which there are at most 256. This one has an index among the
    /// addresses, and listens there. All must have the same digest of their `question`.
    ///
    /// # Errors
    /// If a host does not join within two minutes, or asks something else.
    pub fn connect(
        addresses: &[SocketAddr],
        (index, listener): (usize, TcpListener),
        question: &[u8; 32],
    ) -> Result<Self, Error> {
        let greeting = [MAGIC, &[index as u8][..], question].concat();
        let sockets = meet(addresses, (index, &listener), &greeting)?;
        let ((sender, outgoing), (alive, ended), (give, given)) = (channel(), channel(), channel());
        let carrier = start_carrier(sockets, index, given).map_err(Error::Threads)?;
        let outbox = Outbox(sender, carrier);
        let post = outbox.clone();
        let send = move |to, bytes| post.put(Some((to, bytes)));
        let hosts = Arc::new(Hosts::new(index, addresses.len(), send));
        let _ = give.send((Arc::clone(&hosts), outgoing, alive));
        Ok(Self { hosts, outbox, ended, _listener: listener })
    }
}

/// Connects to each earlier host, and then accepts each later one.
fn meet(
    addresses: &[SocketAddr],
    (index, listener): (usize, &TcpListener),
    greeting: &[u8],
) -> Result<Vec<Option<TcpStream>>, Error> {
    let mut sockets: Vec<Option<TcpStream>> = addresses.iter().map(|_| None).collect();
    let began = Instant::now();
    while let Some(next) = (0..sockets.len()).find(|at| *at != index && sockets[*at].is_none()) {
        if began.elapsed() > STARTING {
            return Err(Error::Absent(addresses[next]));
        }
        // An earlier host answers only after it has reached those before it.
        let (socket, patience) = match next < index {
            true => (TcpStream::connect_timeout(&addresses[next], 2 * HEARTBEAT), STARTING),
            false => {
                (listener.set_nonblocking(true).and_then(|()| Ok(listener.accept()?.0)), SILENCE)
            }
        };
        match socket.and_then(|socket| greet(socket, greeting, patience)) {
            Ok((socket, theirs)) if theirs.starts_with(MAGIC) => {
                let place = sockets.get_mut(usize::from(theirs[8]));
                *place
                    .filter(|_| theirs[9..] == greeting[9..] && theirs != greeting)
                    .ok_or(Error::OtherQuestion)? = Some(socket);
            }
            _ => thread::sleep(Duration::from_millis(20)),
        }
    }
    Ok(sockets)
}

fn greet(
    mut socket: TcpStream,
    own: &[u8],
    patience: Duration,
) -> io::Result<(TcpStream, Vec<u8>)> {
    let mut theirs = vec![0; own.len()];
    socket.set_nonblocking(false)?;
    socket.set_nodelay(true)?;
    socket.set_read_timeout(Some(patience))?;
    socket.write_all(own)?;
    socket.read_exact(&mut theirs)?;
    socket.set_read_timeout(None)?;
    Ok((socket, theirs))
}

/// A message, whose last byte is its sender. Without other bytes it is a sign of life.
struct Packet(Vec<u8>);

impl Bytesable for Packet {
    fn from_bytes(bytes: timely_bytes::arc::Bytes) -> Self {
        Self(bytes.to_vec())
    }

    fn length_in_bytes(&self) -> usize {
        self.0.len()
    }

    fn into_bytes<W: Write>(&self, writer: &mut W) {
        // The writer is memory of this length.
        let _ = writer.write_all(&self.0);
    }
}

/// The ends that the carrier holds: of the search, of its outbox, and of [`Link::ended`].
type Ends = (Arc<Hosts>, Receiver<Outgoing>, Sender<()>);

/// Starts the worker of timely that carries all messages.
fn start_carrier(
    sockets: Vec<Option<TcpStream>>,
    index: usize,
    ends: Receiver<Ends>,
) -> Result<Thread, String> {
    let hooks = Hooks::default();
    let own = ProcessBuilder::new_typed_vector(1, hooks.refill.clone(), None);
    let (builders, links) = initialize_networking_from_sockets(own, sockets, index, 1, hooks)
        .map_err(|error| error.to_string())?;
    // To drop the links waits for the other hosts.
    let given = Mutex::new(Some((ends, ManuallyDrop::new(links))));
    let carry = move |channels| {
        let (ends, links) = given.lock().ok()?.take()?;
        let (hosts, outgoing, _alive) = ends.recv().ok()?;
        // Timely reports a lost connection by a panic. `Program::run` does not print it.
        match catch_unwind(AssertUnwindSafe(|| exchange(channels, &hosts, &outgoing))) {
            Ok(Some(())) => drop(ManuallyDrop::into_inner(links)),
            _ => hosts.lose(),
        }
        Some(())
    };
    let builders = builders.into_iter().map(AllocatorBuilder::Tcp).collect();
    let workers = ManuallyDrop::new(initialize_from(builders, Box::new(()), carry)?);
    Ok(workers.guards().first().ok_or("timely has started no worker")?.thread().clone())
}

/// Carries messages until the links are closed; `None` if a host is lost.
fn exchange(mut channels: Allocator, hosts: &Hosts, outgoing: &Receiver<Outgoing>) -> Option<()> {
    let (mut senders, mut receiver) = channels.allocate::<Packet>(0);
    let me = channels.index() as u8;
    // A host that this one has met may still wait for others, and is silent until it has them.
    let (mut deadlines, mut beat) =
        (vec![Instant::now() + STARTING; senders.len()], Instant::now());
    loop {
        channels.receive();
        channels.events().borrow_mut().clear();
        while let Some(Packet(mut bytes)) = receiver.recv() {
            let from = usize::from(bytes.pop()?);
            *deadlines.get_mut(from)? = Instant::now() + SILENCE;
            if !bytes.is_empty() {
                hosts.receive(from, bytes);
            }
        }
        let now = Instant::now();
        if hosts.is_lost() || deadlines.iter().any(|deadline| *deadline < now) {
            return None;
        }
        if now >= beat {
            beat = now + HEARTBEAT;
            senders.iter_mut().for_each(|sender| sender.send(Packet(vec![me])));
        }
        for next in outgoing.try_iter() {
            let Some((to, mut bytes)) = next else {
                channels.release();
                return Some(());
            };
            bytes.push(me);
            senders[to].send(Packet(bytes));
        }
        channels.release();
        channels.await_events(Some(HEARTBEAT));
    }
}
