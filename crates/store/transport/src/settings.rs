//! Configuration of the network links between peers.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use crate::peer_authentication::PeerSecurity;
use crate::protocol::error::Error;
use crate::protocol::handshake::{DeliveryGuarantee, HandshakeRefusal, LogIdAndLength};

/// Callbacks through which each handshake exchanges and checks log identities.
pub trait HandshakeHooks: fmt::Debug + Send + Sync {
    /// Returns the identity and length of this process's log.
    fn own_log(&self) -> LogIdAndLength;

    /// Checks the log that peer `from` announces against what is known of it.
    ///
    /// # Errors
    /// If the log was replaced or rolled back, or the peer is refused for another reason.
    fn check_peer_log(&self, from: u16, log: LogIdAndLength) -> Result<(), HandshakeRefusal>;

    /// Callback that is given the measured round-trip time of a ping to peer `by`.
    fn on_round_trip(&self, by: u16, took: Duration) {
        let _ = (by, took);
    }
}

/// Configuration of a process's network links to its peers. [`Settings::new`] supplies defaults.
#[derive(Clone, Debug)]
pub struct Settings {
    /// The id of this process, from 0, which is its index in the list of peer addresses.
    pub me: u16,
    /// The listening address (`host:port`) of each process, by number; empty for an unused member
    /// slot. This process's entry is ignored.
    pub peers: Vec<String>,
    /// The id of this process's cluster; peers with another id are refused in the handshake.
    pub cluster: u64,
    /// A hash of the protocol and its parameters, which must be equal in all processes.
    pub fingerprint: u64,
    /// Whether the links are lossy or reliable, which must be the same in all processes.
    pub delivery: DeliveryGuarantee,
    /// The authentication of peers: none or mutual TLS.
    pub security: PeerSecurity,
    /// Callbacks that check logs in the handshake and receive round-trip times; `None`
    /// if the processes have no logs.
    pub hooks: Option<Arc<dyn HandshakeHooks>>,
    /// Capacity of each peer's send queue in bytes. One larger message may be queued in addition.
    pub queue_bytes: usize,
    /// Capacity of each peer's send queue in messages.
    pub queue_messages: usize,
    /// Maximum size of a sent or received message in bytes.
    pub message_max: usize,
    /// The number of one peer's messages that the receiver may hold before reading from that peer
    /// pauses. Each 256 KiB of a message count as one more, and a larger message comes alone. Set
    /// it if a peer may flood the receiver, and must not crowd out the others.
    pub receive_window: Option<u32>,
    /// Idle time after which a keepalive frame is sent.
    pub keepalive: Duration,
    /// Time without any received frame after which a connection is closed. Must exceed `keepalive`.
    pub idle_timeout: Duration,
    /// Time limit for connecting and completing the handshake, on either side.
    pub handshake_timeout: Duration,
    /// Maximum number of accepted connections that have not completed the handshake. A new one
    /// evicts the oldest.
    pub unauthenticated_max: usize,
    /// The number after which the messages of a lossy link count. Only tests raise it.
    pub age: u64,
}

impl Settings {
    /// Checks that the certificates are those of this process and cluster.
    pub(crate) fn check(&self) -> Result<(), Error> {
        match &self.security {
            PeerSecurity::Tls(own) if (own.me, own.cluster) != (self.me, self.cluster) => {
                Err(Error::Settings(
                    "the certificates are those of another process or of another cluster: load \
                     those of this one",
                ))
            }
            _ => Ok(()),
        }
    }

    /// Creates settings with these defaults: queues of 64 MiB and 65,536 messages, messages of up
    /// to 3 GiB, a keepalive every second, idle and handshake timeouts of 5 s, and 64
    /// unauthenticated connections.
    pub fn new(
        me: u16,
        peers: Vec<String>,
        delivery: DeliveryGuarantee,
        security: PeerSecurity,
    ) -> Self {
        Self {
            me,
            peers,
            cluster: 0,
            fingerprint: 0,
            delivery,
            security,
            hooks: None,
            queue_bytes: 64 << 20,
            queue_messages: 1 << 16,
            message_max: 3 << 30,
            receive_window: None,
            keepalive: Duration::from_secs(1),
            idle_timeout: Duration::from_secs(5),
            handshake_timeout: Duration::from_secs(5),
            unauthenticated_max: 64,
            age: 0,
        }
    }
}
