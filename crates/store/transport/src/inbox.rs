//! The receiving side of a link: sequence numbers, deduplication, and the current connection.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use bytes::Bytes;
use tokio::sync::Notify;
use tokio::sync::mpsc::Permit;

use crate::counters::PeerCounters;
use crate::protocol::error::DisconnectReason;
use crate::protocol::frame::FrameError;
use crate::protocol::handshake::DeliveryGuarantee;

/// A delivered message: the sender's process number and the payload.
pub type ReceivedMessage = (u16, Bytes);

/// The state of receiving from one peer, which discards duplicates and messages from stale
/// connections.
#[derive(Debug)]
pub(crate) struct PeerInbox {
    from: u16,
    delivery: DeliveryGuarantee,
    counters: Arc<PeerCounters>,
    state: Mutex<PeerDeliveryProgress>,
}

#[derive(Debug, Default)]
struct PeerDeliveryProgress {
    incarnation: Option<u64>,
    /// The sequence number of the last message of the peer's current incarnation that was delivered
    /// to the application; 0 if there is none.
    delivered_through: u64,
    /// The id of the peer's current incoming connection, the only one that may deliver messages.
    connection: u64,
    replaced: Arc<Notify>,
}

/// The right of one incoming connection to deliver the peer's messages, until a newer one replaces
/// it.
pub(crate) struct ReceiveSession {
    connection: u64,
    /// Signalled when a newer connection replaces this one.
    pub(crate) replaced: Arc<Notify>,
}

impl PeerInbox {
    pub(crate) fn new(from: u16, delivery: DeliveryGuarantee, counters: Arc<PeerCounters>) -> Self {
        Self { from, delivery, counters, state: Mutex::default() }
    }

    /// Registers a new connection from `incarnation` of the peer, replacing the previous one.
    pub(crate) fn open(&self, incarnation: u64) -> ReceiveSession {
        let mut state = self.state();
        if state.incarnation.replace(incarnation) != Some(incarnation) {
            state.delivered_through = 0;
        }
        state.connection += 1;
        state.replaced.notify_one();
        state.replaced = Arc::default();
        ReceiveSession { connection: state.connection, replaced: state.replaced.clone() }
    }

    /// Invalidates the peer's current incoming connection, so that it delivers no more messages.
    pub(crate) fn close(&self) {
        let mut state = self.state();
        state.connection += 1;
        state.replaced.notify_one();
    }

    /// Returns the sequence number of the last delivered message of the peer's current incarnation,
    /// or 0 if there is none.
    pub(crate) fn delivered_through(&self) -> u64 {
        self.state().delivered_through
    }

    /// Returns whether `session` still belongs to the peer's newest incoming connection.
    pub(crate) fn is_current(&self, session: &ReceiveSession) -> bool {
        self.state().connection == session.connection
    }

    /// Delivers a message unless it is a duplicate. A gap in the sequence is an error on a reliable
    /// link.
    pub(crate) fn deliver(
        &self,
        session: &ReceiveSession,
        (sequence, message): (u64, Bytes),
        permit: Permit<'_, ReceivedMessage>,
    ) -> Result<(), DisconnectReason> {
        let mut state = self.state();
        if state.connection != session.connection {
            return Err(DisconnectReason::Replaced);
        }
        if sequence <= state.delivered_through {
            self.counters.duplicate_messages.add(1);
            return Ok(());
        }
        let expected = state.delivered_through + 1;
        if self.delivery == DeliveryGuarantee::Reliable && sequence != expected {
            return Err(FrameError::Sequence { expected, received: sequence }.into());
        }
        state.delivered_through = sequence;
        self.counters.received_messages.add(1);
        self.counters.received_bytes.add(message.len() as u64);
        permit.send((self.from, message));
        Ok(())
    }

    fn state(&self) -> MutexGuard<'_, PeerDeliveryProgress> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
