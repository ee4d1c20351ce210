//! Encoding and decoding of the messages between nodes.

use bytes::Bytes;
use quorate_kernel::engine::{HandlerEvent, decode_for, encode};
use quorate_kernel::{DecodeError, Process, Protocol};
use quorate_wal::Disk;

use super::{
    APPLICATION, CHUNK, CHUNK_ACK, HEADER_BYTES, LAST_CHUNK, MESSAGE, Node, TRACED, WITH_SNAPSHOT,
};
use crate::application::Application;
use crate::peer_log_registry::PeerLogRegistry;

/// While the application is congested, protocol messages above this size in bytes are dropped.
const SMALL_BYTES: usize = 1 << 10;

/// The prefix of every message between nodes.
///
/// Its two clock readings let the receiver tell whether a deadline of the sender has passed,
/// however long the message was delayed. The clocks need not agree (decision 0058).
#[derive(Clone, Copy, Default, Debug)]
pub struct MessageHeader {
    /// The number of batches in the sender's log.
    batches: u64,
    /// The sender's time, in ticks.
    sender_time: u64,
    /// A lower bound on the receiver's time at that moment, or 0 if the sender has not heard it.
    receiver_time: u64,
}

impl MessageHeader {
    /// Returns the header of a message that is sent to `to` at time `now`.
    pub(super) fn new(
        logs: &PeerLogRegistry,
        clocks: &[(u64, u64)],
        to: Process,
        now: u64,
    ) -> Self {
        let (reading, arrival) = clocks.get(to.index()).copied().unwrap_or_default();
        let receiver_time = reading.saturating_add(now.saturating_sub(arrival));
        Self { batches: logs.own().batches, sender_time: now, receiver_time }
    }

    /// Returns an upper bound on the sender's time, when the receiver's is `now`.
    fn sender_time_at(self, now: u64) -> u64 {
        self.sender_time.saturating_add(now.saturating_sub(self.receiver_time))
    }

    fn read(bytes: &[u8]) -> Option<(Self, &[u8])> {
        let (header, rest) = bytes.split_first_chunk::<HEADER_BYTES>()?;
        let field = |at: usize| u64::from_le_bytes(header.as_chunks().0[at]);
        Some((Self { batches: field(0), sender_time: field(1), receiver_time: field(2) }, rest))
    }

    pub(super) fn fields(self) -> [[u8; 8]; 3] {
        [self.batches, self.sender_time, self.receiver_time].map(u64::to_le_bytes)
    }
}

/// A message between nodes that is not traced and carries no snapshot.
#[derive(Clone, Copy, Debug)]
pub struct Envelope<'a> {
    /// The length of the sender's log, and the readings of the clocks.
    pub header: MessageHeader,
    /// True if the payload is a message of the protocol, false if it is one of the application.
    pub is_protocol: bool,
    /// The encoded message.
    pub payload: &'a [u8],
}

impl<'a> Envelope<'a> {
    /// Splits the bytes that a node has sent. Returns `None` for any other kind of message.
    pub fn read(bytes: &'a [u8]) -> Option<Self> {
        let (header, rest) = MessageHeader::read(bytes)?;
        let (&tag @ (MESSAGE | APPLICATION), payload) = rest.split_first()? else { return None };
        Some(Self { header, is_protocol: tag == MESSAGE, payload })
    }

    /// Returns the bytes to send.
    pub fn bytes(&self) -> Bytes {
        let tag = if self.is_protocol { MESSAGE } else { APPLICATION };
        [self.header.fields().as_flattened(), &[tag], self.payload].concat().into()
    }
}

impl<P: Protocol, A: Application<P>, D: Disk> Node<P, A, D> {
    /// Handles bytes from a peer: a protocol message, an application message or a snapshot chunk.
    ///
    /// # Errors
    /// If the bytes cannot be decoded; the protocol's state is then unchanged.
    pub fn receive(&mut self, from: Process, bytes: &Bytes, now: u64) -> Result<(), DecodeError> {
        if from.0 >= self.setup.group.n {
            self.undecodable += 1;
            return Err(DecodeError);
        }
        let Some((header, _)) = MessageHeader::read(bytes) else {
            self.undecodable += 1;
            return Err(DecodeError);
        };
        self.storage.logs().observe_length(from, header.batches);
        self.peer_clocks[from.index()] = (header.sender_time, now);
        let bytes = &bytes.slice(HEADER_BYTES..);
        let read = match bytes.split_first() {
            Some((&APPLICATION, payload)) => {
                self.application.on_message(from, payload);
                while let Some((from, message)) = self.application.poll_released() {
                    self.step(HandlerEvent::Message(from, message), now);
                }
                self.drain_inputs(now);
                return Ok(());
            }
            Some((&MESSAGE, _)) if bytes.len() > SMALL_BYTES && self.application.is_congested() => {
                return Ok(());
            }
            Some((&(CHUNK | LAST_CHUNK | CHUNK_ACK), _)) => {
                match self.receive_transfer(from, bytes, now) {
                    Ok(None) => return Ok(()),
                    Ok(Some(last)) => self.decode_traced(from, &last, true),
                    Err(error) => Err(error),
                }
            }
            _ => self.decode_traced(from, bytes, false),
        };
        let (mut message, sent) = read.inspect_err(|_| self.undecodable += 1)?;
        if !self.application.admits(from, &mut message, header.sender_time_at(now)) {
            return Ok(());
        }
        if let Some(recording) = &mut self.recording {
            recording.received(now, from, sent.unwrap_or(0));
        }
        if self.strategy.is_some() && P::is_signed(&self.setup.config) {
            self.received.push(message.clone());
        }
        self.step(HandlerEvent::Message(from, message), now);
        Ok(())
    }

    /// Decodes a message and, while tracing, the index of its send event. `has_chunks` is true if
    /// earlier chunks of its snapshot have arrived.
    fn decode_traced(
        &mut self,
        from: Process,
        bytes: &Bytes,
        has_chunks: bool,
    ) -> Result<(P::Message, Option<u32>), DecodeError> {
        if self.recording.is_none() {
            return Ok((self.decode_message(from, bytes, has_chunks)?, None));
        }
        let traced = bytes.strip_prefix(&[TRACED]).ok_or(DecodeError)?;
        let (sent, _) = traced.split_first_chunk::<4>().ok_or(DecodeError)?;
        let message = self.decode_message(from, &bytes.slice(5..), has_chunks)?;
        Ok((message, Some(u32::from_le_bytes(*sent))))
    }

    /// Decodes a message, and passes its snapshot, if any, to the application.
    fn decode_message(
        &mut self,
        from: Process,
        bytes: &Bytes,
        has_chunks: bool,
    ) -> Result<P::Message, DecodeError> {
        let (n, config) = (self.setup.group.n, &self.setup.config);
        let (tag, rest) = bytes.split_first().ok_or(DecodeError)?;
        if *tag == MESSAGE {
            let message = decode_for::<P, _>(config, rest, n, None)?;
            let lacks_snapshot = self.application.needs_snapshot(&message);
            return if lacks_snapshot { Err(DecodeError) } else { Ok(message) };
        }
        let (length, rest) = rest.split_first_chunk::<4>().ok_or(DecodeError)?;
        let length = u32::from_le_bytes(*length) as usize;
        let message = rest.get(..length).ok_or(DecodeError)?;
        let message = decode_for::<P, _>(config, message, n, None)?;
        let snapshot = bytes.slice(1 + 4 + length..);
        let fits = *tag == WITH_SNAPSHOT && self.application.needs_snapshot(&message);
        if !has_chunks {
            self.abandon_snapshot(from);
        }
        let fits = fits && self.application.accept_snapshot(from, &message, snapshot);
        if fits { Ok(message) } else { Err(DecodeError) }
    }

    /// Encodes a message without its snapshot, and returns whether one must be attached.
    pub(super) fn encode_message(
        application: &A,
        message: &P::Message,
        sent: Option<u32>,
    ) -> (Vec<u8>, bool) {
        let mut bytes = vec![0; HEADER_BYTES];
        if let Some(sent) = sent {
            bytes.push(TRACED);
            bytes.extend(sent.to_le_bytes());
        }
        if !application.needs_snapshot(message) {
            bytes.push(MESSAGE);
            encode(message, &mut bytes, None);
            return (bytes, false);
        }
        bytes.extend([WITH_SNAPSHOT, 0, 0, 0, 0]);
        let start = bytes.len();
        encode(message, &mut bytes, None);
        let length = (bytes.len() - start) as u32;
        bytes[start - 4..start].copy_from_slice(&length.to_le_bytes());
        (bytes, true)
    }
}
