//! State shared by the listener and dialler tasks of a process's peer links.

use std::net::SocketAddr;
use std::sync::{Arc, Mutex, PoisonError, RwLock};

use tokio::sync::{Semaphore, mpsc, watch};

use crate::counters::{ListenerCounters, PeerCounters};
use crate::inbox::{PeerInbox, ReceivedMessage};
use crate::log_limit::LogLimit;
use crate::outbox::PeerOutbox;
use crate::protocol::error::DisconnectReason;
use crate::protocol::handshake::{HandshakeRefusal, Hello};
use crate::settings::Settings;
use crate::unauthenticated_connection_limit::UnauthenticatedConnections;

/// The state of the two connections between this process and a peer.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct ConnectionState {
    /// True if the outgoing connection to the peer is established.
    pub to: bool,
    /// True if the incoming connection from the peer is established.
    pub from: bool,
}

/// The outcome of the latest attempt to dial a peer.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub enum DialOutcome {
    /// No attempt to dial the peer has finished yet.
    #[default]
    None,
    /// The peer accepted the handshake.
    Accepted,
    /// The peer refused the handshake.
    Refused(HandshakeRefusal),
    /// The peer could not be reached, or did not complete the handshake.
    Unreachable,
    /// The peer has no known address: its member slot is unused.
    NoAddress,
}

/// The queues, metrics and last error for one peer.
#[derive(Debug)]
pub(crate) struct PeerState {
    pub(crate) outbox: PeerOutbox,
    pub(crate) inbox: PeerInbox,
    /// What is left of the receive window, if there is one.
    pub(crate) window: Arc<Semaphore>,
    pub(crate) counters: Arc<PeerCounters>,
    pub(crate) log: LogLimit,
    last_error: LastConnectionError,
}

/// The reason why the last connection was not made, or ended.
#[derive(Default, Debug)]
pub(crate) struct LastConnectionError(Mutex<Option<String>>);

impl LastConnectionError {
    pub(crate) fn get(&self) -> Option<String> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// Stores the latest connection error, and returns whether it differs from the previous one.
    fn set(&self, last_error: Option<String>) -> bool {
        let mut own = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let is_new = *own != last_error;
        *own = last_error;
        is_new
    }
}

impl PeerState {
    pub(crate) fn new(number: u16, settings: &Settings) -> Self {
        let counters = Arc::new(PeerCounters::default());
        Self {
            outbox: PeerOutbox::new(number, settings, counters.clone()),
            inbox: PeerInbox::new(number, settings.delivery, counters.clone()),
            window: Semaphore::new(settings.receive_window.unwrap_or(0) as usize).into(),
            counters,
            log: LogLimit::new(),
            last_error: LastConnectionError::default(),
        }
    }

    pub(crate) fn last_error(&self) -> Option<String> {
        self.last_error.get()
    }

    pub(crate) fn set_last_error(&self, last_error: Option<String>) -> bool {
        self.last_error.set(last_error)
    }
}

/// State shared by the listener and dialler tasks.
#[derive(Debug)]
pub(crate) struct SharedLinkState {
    pub(crate) settings: Settings,
    /// The template of this process's `Hello`; `to` is filled in for each peer.
    pub(crate) own: Hello,
    /// The queues and metrics of each peer, indexed by process id. This process's own entry is
    /// unused.
    pub(crate) peers: Vec<PeerState>,
    /// The address of each process; empty for an unused member slot.
    pub(crate) addresses: RwLock<Vec<String>>,
    pub(crate) arrivals: mpsc::Sender<ReceivedMessage>,
    pub(crate) connected: watch::Sender<Vec<ConnectionState>>,
    pub(crate) answers: watch::Sender<Vec<DialOutcome>>,
    pub(crate) unauthenticated: UnauthenticatedConnections,
    pub(crate) listener_counters: ListenerCounters,
    pub(crate) last_listener_error: LastConnectionError,
    pub(crate) listener_log: LogLimit,
}

impl SharedLinkState {
    /// Returns the number of processes in the group, including this one.
    pub(crate) fn n(&self) -> u16 {
        self.peers.len() as u16
    }

    pub(crate) fn peer(&self, number: u16) -> &PeerState {
        &self.peers[usize::from(number)]
    }

    /// Returns the address of a peer, if it is known.
    pub(crate) fn address(&self, number: u16) -> Option<String> {
        let all = self.addresses.read().unwrap_or_else(PoisonError::into_inner);
        all.get(usize::from(number)).filter(|address| !address.is_empty()).cloned()
    }

    /// Sets the address of a peer, and returns whether it changed.
    pub(crate) fn set_address(&self, number: u16, address: &str) -> bool {
        let mut all = self.addresses.write().unwrap_or_else(PoisonError::into_inner);
        let known = all.get_mut(usize::from(number)).filter(|known| *known != address);
        known.map(|known| *known = address.into()).is_some()
    }

    /// Builds this process's `Hello` for peer `to`.
    pub(crate) fn hello(&self, to: u16) -> Hello {
        let logs = self.settings.hooks.as_ref();
        let log = logs.map(|logs| logs.own_log()).unwrap_or_default();
        Hello { to, log, ..self.own }
    }

    /// Checks that a dialling peer is compatible, and that the hooks accept its log.
    pub(crate) fn admits(&self, hello: &Hello) -> Result<(), HandshakeRefusal> {
        hello.check_compatible(&self.own, self.n())?;
        let Some(logs) = &self.settings.hooks else { return Ok(()) };
        logs.check_peer_log(hello.from, hello.log)
    }

    pub(crate) fn set_dial_outcome(&self, to: u16, answer: DialOutcome) {
        self.answers.send_if_modified(|answers| {
            let before = std::mem::replace(&mut answers[usize::from(to)], answer);
            before != answer
        });
    }

    /// Updates the connection states under a lock, and notifies their watchers.
    pub(crate) fn set_connected<T>(
        &self,
        change: impl FnOnce(&mut Vec<ConnectionState>) -> T,
    ) -> T {
        let mut result = None;
        self.connected.send_modify(|connected| result = Some(change(connected)));
        result.expect("it is called once")
    }

    /// Logs that an outgoing connection failed or ended. A repeated reason is logged only at debug
    /// level.
    pub(crate) fn log_outgoing_closed(&self, to: u16, reason: &DisconnectReason) {
        let (me, why) = (self.own.from, reason.to_string());
        if self.peer(to).set_last_error(Some(why.clone())) && self.peer(to).log.allows() {
            tracing::warn!("p{me} is not connected to p{to}: {why}");
        } else {
            tracing::debug!("p{me} is not connected to p{to}: {why}");
        }
    }

    /// Logs that an incoming connection has ended.
    pub(crate) fn log_incoming_closed(&self, from: u16, reason: &DisconnectReason) {
        let me = self.own.from;
        if reason.is_malformed() {
            tracing::warn!("p{me} closed the connection from p{from}: {reason}");
        } else {
            tracing::info!("p{from} is not connected to p{me}: {reason}");
        }
    }

    /// Counts and logs an incoming connection that ended before completing the handshake.
    pub(crate) fn record_rejection(&self, address: SocketAddr, reason: &DisconnectReason) {
        match reason {
            DisconnectReason::HandshakeTimeout(_) => self.listener_counters.timed_out.add(1),
            DisconnectReason::Evicted => self.listener_counters.evicted.add(1),
            _ => self.listener_counters.refused.add(1),
        }
        let me = self.own.from;
        let why = reason.to_string();
        if self.last_listener_error.set(Some(why.clone())) && self.listener_log.allows() {
            tracing::warn!("p{me} rejected a connection from {address}: {why}");
        } else {
            tracing::debug!("p{me} rejected a connection from {address}: {why}");
        }
    }
}
