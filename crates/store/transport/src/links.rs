//! The public handle to a process's links.

use std::net::{SocketAddr, TcpListener};
use std::sync::{Arc, RwLock};

use bytes::Bytes;
use tokio::runtime::Handle;
use tokio::sync::{mpsc, watch};
use tokio::task::JoinSet;

use crate::counters::{ListenerCounters, PeerCounters};
use crate::dial;
use crate::inbox::ReceivedMessage;
use crate::listener;
use crate::log_limit::LogLimit;
use crate::protocol::error::Error;
use crate::protocol::handshake::{Hello, LogIdAndLength};
use crate::settings::Settings;
use crate::shared_link_state::{
    ConnectionState, DialOutcome, LastConnectionError, PeerState, SharedLinkState,
};
use crate::unauthenticated_connection_limit::UnauthenticatedConnections;

/// The links from one process to all others in its group. Dropping it closes them.
#[derive(Debug)]
pub struct PeerLinks {
    shared: Arc<SharedLinkState>,
    tasks: JoinSet<()>,
}

impl PeerLinks {
    /// Starts accepting connections and dialling the other processes. Received messages go to
    /// `arrivals` with their sender. Reading pauses while that channel is full, so it buffers at
    /// most its capacity times `message_max` bytes.
    ///
    /// # Errors
    /// If called outside a tokio runtime, an address is not allowed, or the settings are
    /// inconsistent.
    pub fn start(
        settings: Settings,
        listener: TcpListener,
        arrivals: mpsc::Sender<ReceivedMessage>,
    ) -> Result<Self, Error> {
        let runtime = Handle::try_current().map_err(|_| Error::NoRuntime)?;
        check(&settings)?;
        settings.check()?;
        let address = listener.local_addr().map_err(Error::Listener)?;
        settings.security.check_address(address)?;
        listener.set_nonblocking(true).map_err(Error::Listener)?;
        let listener = tokio::net::TcpListener::from_std(listener).map_err(Error::Listener)?;
        let own = Hello {
            cluster: settings.cluster,
            fingerprint: settings.fingerprint,
            incarnation: getrandom::u64().map_err(Error::Random)?,
            from: settings.me,
            to: settings.me,
            delivery: settings.delivery,
            log: LogIdAndLength::default(),
        };
        let n = settings.peers.len() as u16;
        let answer = |address: &String| match address.is_empty() {
            true => DialOutcome::NoAddress,
            false => DialOutcome::None,
        };
        let shared = Arc::new(SharedLinkState {
            own,
            peers: (0..n).map(|number| PeerState::new(number, &settings)).collect(),
            arrivals,
            connected: watch::Sender::new(vec![ConnectionState::default(); settings.peers.len()]),
            answers: watch::Sender::new(settings.peers.iter().map(answer).collect()),
            addresses: RwLock::new(settings.peers.clone()),
            unauthenticated: UnauthenticatedConnections::default(),
            listener_counters: ListenerCounters::default(),
            last_listener_error: LastConnectionError::default(),
            listener_log: LogLimit::new(),
            settings,
        });
        let mut tasks = JoinSet::new();
        tasks.spawn_on(listener::accept_loop(shared.clone(), listener), &runtime);
        for to in (0..n).filter(|to| *to != own.from) {
            tasks.spawn_on(dial::maintain_connection(shared.clone(), to), &runtime);
        }
        Ok(Self { shared, tasks })
    }

    /// Queues a message for peer `to` without blocking; any thread may call this. Lossy links drop
    /// and count it if the peer is disconnected or its queue is full.
    ///
    /// # Errors
    /// If the message is too long, the peer does not exist, or a reliable link's queue is full. The
    /// message is then not sent.
    pub fn send(&self, to: u16, message: Bytes) -> Result<(), Error> {
        let peer = self.peer(to).filter(|_| to != self.shared.own.from);
        let peer = peer.ok_or(Error::NoPeer { to, n: self.shared.peers.len() })?;
        peer.outbox.put(message)
    }

    /// Sets a peer's address (`host:port`). It takes effect at the next reconnect.
    pub fn set_address(&self, to: u16, address: &str) {
        if let Some(peer) = self.peer(to).filter(|_| self.shared.set_address(to, address)) {
            peer.outbox.redial.notify_one();
        }
    }

    /// Subscribes to the state of the connections to and from each peer, indexed by process id.
    /// This process's own entry is meaningless.
    pub fn connected(&self) -> watch::Receiver<Vec<ConnectionState>> {
        self.shared.connected.subscribe()
    }

    /// Subscribes to the outcome of the latest attempt to dial each peer, indexed by process id.
    pub fn dial_outcomes(&self) -> watch::Receiver<Vec<DialOutcome>> {
        self.shared.answers.subscribe()
    }

    /// Waits until this process has connections to and from all its peers.
    pub async fn all_connected(&self) {
        let me = usize::from(self.shared.own.from);
        let all = |connected: &Vec<ConnectionState>| {
            let both = |at: usize, one: &ConnectionState| at == me || one.to && one.from;
            connected.iter().enumerate().all(|(at, one)| both(at, one))
        };
        // The watch channel's sender lives as long as `self`.
        let _ = self.connected().wait_for(all).await;
    }

    /// Waits until all send queues are empty: reliable links have had every message acknowledged,
    /// and lossy links have passed every message to a connection.
    pub async fn flushed(&self) {
        for peer in &self.shared.peers {
            loop {
                let drained = peer.outbox.drained.notified();
                if peer.outbox.is_empty() {
                    break;
                }
                drained.await;
            }
        }
    }

    /// Returns the metrics for a peer.
    pub fn counters(&self, peer: u16) -> Option<&PeerCounters> {
        self.peer(peer).map(|peer| &*peer.counters)
    }

    /// Returns the metrics for incoming connections that have not completed the handshake.
    pub fn listener_counters(&self) -> &ListenerCounters {
        &self.shared.listener_counters
    }

    /// Returns the reason why there is no connection to a peer, if it is known.
    pub fn last_error(&self, peer: u16) -> Option<String> {
        self.peer(peer)?.last_error()
    }

    /// Returns the reason why the last unauthenticated connection was rejected.
    pub fn last_listener_error(&self) -> Option<String> {
        self.shared.last_listener_error.get()
    }

    /// Returns this process's incarnation, a random number that changes on restart.
    pub fn incarnation(&self) -> u64 {
        self.shared.own.incarnation
    }

    /// Closes all connections, and returns once no more messages can arrive. Queued messages are
    /// lost.
    pub async fn close(mut self) {
        self.tasks.shutdown().await;
        self.shared.peers.iter().for_each(|peer| peer.inbox.close());
    }

    fn peer(&self, number: u16) -> Option<&PeerState> {
        self.shared.peers.get(usize::from(number))
    }
}

/// Validates the transport's process id, timeouts and peer addresses as far as is possible before
/// dialling.
fn check(settings: &Settings) -> Result<(), Error> {
    let n = settings.peers.len();
    if n > usize::from(u16::MAX) || usize::from(settings.me) >= n {
        return Err(Error::Settings(
            "this process's number is out of range: give the addresses of all processes, by number",
        ));
    }
    if settings.keepalive.is_zero() || settings.idle_timeout <= settings.keepalive {
        return Err(Error::Settings(
            "the idle timeout must be longer than the keepalive interval, which must not be zero",
        ));
    }
    if settings.handshake_timeout.is_zero() {
        return Err(Error::Settings("the handshake timeout is zero: set it to a few seconds"));
    }
    for (at, peer) in settings.peers.iter().enumerate() {
        if at != usize::from(settings.me)
            && let Ok(address) = peer.parse::<SocketAddr>()
        {
            settings.security.check_address(address)?;
        }
    }
    Ok(())
}
