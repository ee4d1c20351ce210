//! The send queue for one peer, with sequence numbers.
//!
//! Sequence numbers start at 1, and again when the peer restarts. A reliable outbox keeps a message
//! until it is acknowledged, a lossy one until it is passed to a connection.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use bytes::Bytes;
use tokio::sync::Notify;

use crate::counters::PeerCounters;
use crate::protocol::error::{DisconnectReason, Error};
use crate::protocol::handshake::DeliveryGuarantee;
use crate::settings::Settings;

/// The queue of messages to one peer.
#[derive(Debug)]
pub(crate) struct PeerOutbox {
    to: u16,
    delivery: DeliveryGuarantee,
    bytes_max: usize,
    messages_max: usize,
    message_max: usize,
    counters: Arc<PeerCounters>,
    state: Mutex<PeerOutboxState>,
    /// Wakes the task that writes to the peer when a message is queued or its connection has become
    /// stale.
    pub(crate) wake: Notify,
    /// Signalled when messages leave the send queue, to wake those who wait for it to drain.
    pub(crate) drained: Notify,
    /// Signalled when the peer has dialled this process or its address has changed, to cut the
    /// reconnect backoff short.
    pub(crate) redial: Notify,
}

#[derive(Debug)]
struct PeerOutboxState {
    queue: VecDeque<Bytes>,
    bytes: usize,
    /// The sequence number of the first message in the send queue.
    first: u64,
    /// The number of queued messages passed to the current connection.
    written: usize,
    /// The number of queued messages passed to any connection to the peer's current incarnation.
    ever_written: usize,
    /// The id of the current outgoing connection, the only one that may take messages from the send
    /// queue.
    connection: u64,
    connected: bool,
    /// The peer's incarnation, a random number that changes on restart; `None` until it is known.
    incarnation: Option<u64>,
}

impl PeerOutbox {
    pub(crate) fn new(to: u16, settings: &Settings, counters: Arc<PeerCounters>) -> Self {
        Self {
            to,
            delivery: settings.delivery,
            bytes_max: settings.queue_bytes,
            messages_max: settings.queue_messages,
            message_max: settings.message_max,
            counters,
            state: Mutex::new(PeerOutboxState {
                queue: VecDeque::new(),
                bytes: 0,
                first: settings.age + 1,
                written: 0,
                ever_written: 0,
                connection: 0,
                connected: false,
                incarnation: None,
            }),
            wake: Notify::new(),
            drained: Notify::new(),
            redial: Notify::new(),
        }
    }

    /// Appends a message to the peer's send queue. If the queue is full, a lossy link drops the
    /// message and a reliable one fails. A lossy link also drops it while the peer is disconnected.
    /// A message that is too long is an error on both.
    pub(crate) fn put(&self, message: Bytes) -> Result<(), Error> {
        let bytes = message.len();
        if bytes > self.message_max {
            return Err(Error::TooLong { bytes, max: self.message_max });
        }
        let mut state = self.state();
        let lossy = self.delivery == DeliveryGuarantee::Lossy;
        if (lossy && !state.connected) || !self.has_room(&state, bytes) {
            if lossy {
                self.counters.dropped_messages.add(1);
                return Ok(());
            }
            return Err(Error::Full {
                to: self.to,
                messages: state.queue.len(),
                bytes: state.bytes,
            });
        }
        state.bytes += bytes;
        state.queue.push_back(message);
        self.update_gauges(&state);
        drop(state);
        self.wake.notify_one();
        Ok(())
    }

    /// Returns whether the send queue holds no unsent or unacknowledged message.
    pub(crate) fn is_empty(&self) -> bool {
        self.state().queue.is_empty()
    }

    /// Returns the sequence number at the front of the queue, which advances as messages leave it.
    pub(crate) fn first(&self) -> u64 {
        self.state().first
    }

    /// Records the peer's incarnation. If it changed, messages in flight and the connection are
    /// dropped; unsent messages go to the new incarnation.
    pub(crate) fn observe_incarnation(&self, incarnation: u64) {
        let mut state = self.state();
        if state.incarnation.replace(incarnation).is_some_and(|before| before != incarnation) {
            let lost = state.ever_written;
            self.remove(&mut state, lost);
            self.counters.dropped_messages.add(lost as u64);
            (state.first, state.written, state.ever_written) = (1, 0, 0);
            state.connection += 1;
            drop(state);
            self.wake.notify_one();
            self.drained.notify_waiters();
        }
    }

    /// Registers a new outgoing connection to the peer's `incarnation`, which has received all
    /// messages up to sequence number `through`. Returns the connection's id.
    pub(crate) fn open(&self, incarnation: u64, through: u64) -> Result<u64, DisconnectReason> {
        let mut state = self.state();
        if state.incarnation != Some(incarnation) {
            return Err(DisconnectReason::PeerRestarted);
        }
        state.connection += 1;
        let connection = state.connection;
        if self.delivery == DeliveryGuarantee::Reliable {
            self.remove_acknowledged(&mut state, through)?;
        }
        (state.written, state.connected) = (0, true);
        drop(state);
        self.drained.notify_waiters();
        Ok(connection)
    }

    /// Adds unsent messages to `into`, until they total at least `most` bytes or none is left. A
    /// reliable outbox also keeps them until they are acknowledged.
    pub(crate) fn take(
        &self,
        connection: u64,
        most: usize,
        into: &mut Vec<(u64, Bytes)>,
    ) -> Result<(), DisconnectReason> {
        let mut state = self.state();
        if state.connection != connection {
            return Err(DisconnectReason::PeerRestarted);
        }
        let mut bytes = 0;
        while bytes < most {
            let next = match self.delivery {
                DeliveryGuarantee::Lossy => state.queue.pop_front(),
                DeliveryGuarantee::Reliable => state.queue.get(state.written).cloned(),
            };
            let Some(message) = next else { break };
            bytes += message.len();
            into.push((state.first + state.written as u64, message));
            match self.delivery {
                DeliveryGuarantee::Lossy => state.first += 1,
                DeliveryGuarantee::Reliable => {
                    self.counters
                        .resent_messages
                        .add(u64::from(state.written < state.ever_written));
                    state.written += 1;
                    state.ever_written = state.ever_written.max(state.written);
                }
            }
        }
        self.counters.sent_messages.add(into.len() as u64);
        self.counters.sent_bytes.add(bytes as u64);
        if self.delivery == DeliveryGuarantee::Lossy && !into.is_empty() {
            state.bytes -= bytes;
            self.update_gauges(&state);
            drop(state);
            self.drained.notify_waiters();
        }
        Ok(())
    }

    /// Handles a cumulative acknowledgement of all messages up to `through`.
    pub(crate) fn acknowledge(
        &self,
        connection: u64,
        through: u64,
    ) -> Result<(), DisconnectReason> {
        let mut state = self.state();
        if state.connection != connection {
            return Err(DisconnectReason::PeerRestarted);
        }
        self.remove_acknowledged(&mut state, through)?;
        drop(state);
        self.drained.notify_waiters();
        Ok(())
    }

    /// Marks the peer as disconnected. A lossy outbox drops its queue.
    pub(crate) fn close(&self) {
        let mut state = self.state();
        (state.connected, state.written) = (false, 0);
        if self.delivery == DeliveryGuarantee::Lossy {
            let lost = state.queue.len();
            self.remove(&mut state, lost);
            self.counters.dropped_messages.add(lost as u64);
            drop(state);
            self.drained.notify_waiters();
        }
    }

    /// Removes the queued messages up to the acknowledged sequence number `through`. Fails if that
    /// was never sent or is below an earlier acknowledgement.
    fn remove_acknowledged(
        &self,
        state: &mut PeerOutboxState,
        through: u64,
    ) -> Result<(), DisconnectReason> {
        let most = state.first + state.ever_written as u64;
        if through >= most || through + 1 < state.first {
            return Err(DisconnectReason::InvalidAck {
                through,
                first: state.first,
                max: most - 1,
            });
        }
        let received = (through + 1 - state.first) as usize;
        self.remove(state, received);
        state.written = state.written.saturating_sub(received);
        state.ever_written -= received;
        Ok(())
    }

    fn remove(&self, state: &mut PeerOutboxState, count: usize) {
        let bytes: usize = state.queue.drain(..count).map(|message| message.len()).sum();
        state.bytes -= bytes;
        state.first += count as u64;
        self.update_gauges(state);
    }

    /// Returns whether a message of `bytes` bytes fits into the send queue. A message larger than
    /// the queue's capacity counts as zero bytes: if it needed an empty queue, it would starve on a
    /// busy link.
    fn has_room(&self, state: &PeerOutboxState, bytes: usize) -> bool {
        let counted = if bytes > self.bytes_max { 0 } else { bytes };
        let fits = state.bytes + counted <= self.bytes_max && state.queue.len() < self.messages_max;
        fits || state.queue.is_empty()
    }

    fn update_gauges(&self, state: &PeerOutboxState) {
        self.counters.queued_messages.set(state.queue.len() as u64);
        self.counters.queued_bytes.set(state.bytes as u64);
    }

    fn state(&self) -> MutexGuard<'_, PeerOutboxState> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::peer_authentication::PeerSecurity;

    /// A snapshot for a lagging follower is sent between heartbeats, so it cannot wait for an empty
    /// queue.
    #[test]
    fn oversized_message_is_queued_behind_others() {
        let mut settings =
            Settings::new(0, Vec::new(), DeliveryGuarantee::Reliable, PeerSecurity::Plain);
        settings.queue_bytes = 100;
        let outbox = PeerOutbox::new(1, &settings, Arc::default());
        let taken = [10, 1_000, 1_000, 10].map(|bytes| outbox.put(vec![0; bytes].into()).is_ok());
        assert_eq!(taken, [true, true, false, false]);
    }
}
