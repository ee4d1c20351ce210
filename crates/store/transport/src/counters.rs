//! Counters and gauges of the transport, for export as metrics.

use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

/// An atomic metric: a monotonic counter or a gauge.
#[derive(Default, Debug)]
pub struct Counter(AtomicU64);

impl Counter {
    /// Returns the current value of the counter or gauge.
    pub fn get(&self) -> u64 {
        self.0.load(Relaxed)
    }

    pub(crate) fn add(&self, more: u64) {
        self.0.fetch_add(more, Relaxed);
    }

    pub(crate) fn set(&self, level: u64) {
        self.0.store(level, Relaxed);
    }
}

/// Metrics for one peer. Byte counts cover message payloads, without framing.
#[derive(Default, Debug)]
pub struct PeerCounters {
    /// Messages written to a connection to the peer, including retransmissions.
    pub sent_messages: Counter,
    /// Total payload size, in bytes, of the messages sent to the peer.
    pub sent_bytes: Counter,
    /// The number of messages retransmitted to the peer after a reconnection.
    pub resent_messages: Counter,
    /// Messages dropped because the peer was disconnected, its queue was full, or it restarted.
    pub dropped_messages: Counter,
    /// Messages from the peer that were delivered to the application.
    pub received_messages: Counter,
    /// Total payload size, in bytes, of the messages from the peer that were delivered.
    pub received_bytes: Counter,
    /// Duplicate messages received from the peer.
    pub duplicate_messages: Counter,
    /// Messages currently in the send queue, including unacknowledged ones.
    pub queued_messages: Counter,
    /// Total payload size, in bytes, of the messages now in the send queue for the peer.
    pub queued_bytes: Counter,
    /// Outgoing connections established to the peer.
    pub dialled: Counter,
    /// Failed attempts to connect to the peer.
    pub failed: Counter,
    /// Incoming connections accepted from the peer.
    pub accepted: Counter,
    /// Incoming connections closed because the peer sent malformed data.
    pub malformed: Counter,
}

/// Metrics for incoming connections that have not completed the handshake.
#[derive(Default, Debug)]
pub struct ListenerCounters {
    /// The number of TCP connections that the peer listener has accepted.
    pub incoming: Counter,
    /// Connections that were refused in the handshake or sent malformed data.
    pub refused: Counter,
    /// The number of incoming connections that did not complete the handshake in time.
    pub timed_out: Counter,
    /// Unauthenticated connections closed to make room for a new one.
    pub evicted: Counter,
}
