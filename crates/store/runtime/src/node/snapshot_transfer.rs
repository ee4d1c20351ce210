//! Chunked transfer of snapshots to other processes.
//!
//! Serialising a large snapshot takes seconds, and a leader that did it at once would miss its
//! heartbeats. So each commit serialises a few pieces while other messages continue. Chunks are
//! sent under a sliding window, and the protocol's message travels with the last one. If a chunk is
//! lost, so is the whole message, and the protocol retries.

use std::collections::BTreeMap;

use bytes::Bytes;
use quorate_kernel::{DecodeError, Process, Protocol};
use quorate_wal::Disk;

use super::{CHUNK, CHUNK_ACK, HEADER_BYTES, LAST_CHUNK, MessageHeader, Node, OutgoingMessage};
use crate::application::{Application, SnapshotStream};

/// The maximum number of snapshot pieces that one commit measures or serialises.
const PIECES_PER_COMMIT: usize = 4;
/// The maximum number of unacknowledged chunks in one snapshot transfer.
const WINDOW: u64 = 8;
/// The number of ticks without progress after which a snapshot transfer is given up: 10 s.
const TIMEOUT: u64 = 10_000_000;
/// The assumed rate at which a receiver installs a snapshot: 64 MB a second.
const BYTES_PER_TICK: u64 = 64;
/// The sentinel chunk count with which an acknowledgement reports a missing snapshot chunk and
/// aborts the transfer.
const MISSING: u64 = u64::MAX;

/// Encodes the header of a snapshot chunk or acknowledgement: its tag, the transfer id and the
/// chunk number.
fn chunk_header(kind: u8, transfer: u64, number: u64) -> Vec<u8> {
    [&[0; HEADER_BYTES][..], &[kind], &transfer.to_le_bytes(), &number.to_le_bytes()].concat()
}

/// A snapshot that is being sent.
#[derive(Debug)]
struct OutgoingSnapshot {
    /// The id of this snapshot transfer, which is its start time in ticks.
    id: u64,
    message: Vec<u8>,
    snapshot: Box<dyn SnapshotStream>,
    /// The size of the snapshot, once it is measured.
    bytes: Option<usize>,
    /// The snapshot chunk being filled; it is sent when it reaches `chunk_bytes`.
    chunk: Vec<u8>,
    chunk_bytes: usize,
    /// The number of snapshot chunks sent so far.
    sent: u64,
    acknowledged: u64,
    /// The time of the snapshot transfer's last progress, in ticks.
    progressed: u64,
}

impl OutgoingSnapshot {
    fn can_advance(&self) -> bool {
        self.sent - self.acknowledged < WINDOW
    }

    /// Serialises the next pieces of the snapshot and sends full chunks. Returns true when the
    /// transfer is complete.
    fn advance(&mut self, now: u64, send: &mut impl FnMut(Vec<u8>)) -> bool {
        for _ in 0..PIECES_PER_COMMIT {
            if !self.can_advance() {
                break;
            }
            self.progressed = now;
            if self.bytes.is_none() {
                self.bytes = self.snapshot.measure();
            } else if !self.snapshot.write(&mut self.chunk) {
                let mut last = std::mem::take(&mut self.message);
                if self.sent > 0 {
                    last.splice(..HEADER_BYTES, chunk_header(LAST_CHUNK, self.id, self.sent));
                }
                last.append(&mut self.chunk);
                send(last);
                return true;
            } else if self.chunk.len() >= self.chunk_bytes {
                let mut chunk = chunk_header(CHUNK, self.id, self.sent);
                chunk.append(&mut self.chunk);
                send(chunk);
                self.sent += 1;
            }
        }
        false
    }
}

/// A snapshot being received: the transfer id, the number of the next chunk expected, and the time
/// at which the latest chunk was accepted.
#[derive(Clone, Copy, Debug)]
struct IncomingSnapshot {
    id: u64,
    next: u64,
    progressed: u64,
}

/// The snapshot transfers of one process: at most one to and one from each peer.
#[derive(Debug, Default)]
pub(super) struct SnapshotTransfers {
    outgoing: BTreeMap<Process, OutgoingSnapshot>,
    incoming: BTreeMap<Process, IncomingSnapshot>,
    /// The time until which each receiver is assumed to be installing a snapshot, and gets no
    /// other.
    busy_until: BTreeMap<Process, u64>,
}

impl SnapshotTransfers {
    /// Starts sending a message with a snapshot, in chunks of about `chunk_bytes`.
    ///
    /// If the receiver is already getting or installing a snapshot, the message is dropped, as on a
    /// lossy link.
    fn begin(
        &mut self,
        (to, message): (Process, Vec<u8>),
        (snapshot, chunk_bytes): (&dyn SnapshotStream, usize),
        now: u64,
        send: &mut impl FnMut(Process, Vec<u8>),
    ) {
        if self.outgoing.contains_key(&to) || self.busy_until.get(&to).is_some_and(|end| now < *end)
        {
            return;
        }
        let (snapshot, (bytes, chunk, sent, acknowledged)) =
            (snapshot.rewound(), Default::default());
        let (id, progressed) = (now, now);
        let mut transfer = OutgoingSnapshot {
            id,
            message,
            snapshot,
            bytes,
            chunk,
            chunk_bytes,
            sent,
            acknowledged,
            progressed,
        };
        if !transfer.advance(now, &mut |bytes| send(to, bytes)) {
            self.outgoing.insert(to, transfer);
        }
    }

    fn advance(&mut self, now: u64, send: &mut impl FnMut(Process, Vec<u8>)) {
        self.outgoing.retain(|to, transfer| {
            let has_ended = transfer.advance(now, &mut |bytes| send(*to, bytes));
            if let Some(bytes) = transfer.bytes.filter(|_| has_ended) {
                self.busy_until.insert(*to, now + bytes as u64 / BYTES_PER_TICK);
            }
            !has_ended && now < transfer.progressed + TIMEOUT
        });
    }

    /// Handles a receiver's acknowledgement of `chunks` snapshot chunks. The sentinel `MISSING`
    /// aborts the transfer.
    fn acknowledge(&mut self, by: Process, id: u64, chunks: u64) {
        match self.outgoing.get_mut(&by).filter(|transfer| transfer.id == id) {
            Some(_) if chunks == MISSING => drop(self.outgoing.remove(&by)),
            Some(one) => one.acknowledged = one.acknowledged.max(chunks.min(one.sent)),
            None => {}
        }
    }

    /// Returns whether an outgoing snapshot transfer can proceed without waiting for an
    /// acknowledgement.
    pub(super) fn can_advance(&self) -> bool {
        self.outgoing.values().any(OutgoingSnapshot::can_advance)
    }
}

impl<P: Protocol, A: Application<P>, D: Disk> Node<P, A, D> {
    /// Handles a chunk or an acknowledgement. For the last chunk of a complete snapshot, returns
    /// the message that it carries.
    pub(super) fn receive_transfer(
        &mut self,
        from: Process,
        bytes: &Bytes,
        now: u64,
    ) -> Result<Option<Bytes>, DecodeError> {
        let (&kind, rest) = bytes.split_first().ok_or(DecodeError)?;
        let (id, rest) = rest.split_first_chunk().ok_or(DecodeError)?;
        let (number, rest) = rest.split_first_chunk().ok_or(DecodeError)?;
        let (id, number) = (u64::from_le_bytes(*id), u64::from_le_bytes(*number));
        if kind == CHUNK_ACK {
            self.transfers.acknowledge(from, id, number);
            return Ok(None);
        }
        let open = self.transfers.incoming.get(&from).filter(|open| open.id == id);
        let next = open.map_or(0, |open| open.next);
        if number < next {
            return Ok(None);
        }
        if number == 0 {
            self.abandon_snapshot(from);
        }
        if number == next && kind == LAST_CHUNK {
            self.transfers.incoming.remove(&from);
            return Ok(Some(bytes.slice_ref(rest)));
        }
        let is_taken = number == next && self.application.load_chunk(from, rest);
        if is_taken {
            self.transfers
                .incoming
                .insert(from, IncomingSnapshot { id, next: next + 1, progressed: now });
        }
        let ack = chunk_header(CHUNK_ACK, id, if is_taken { next + 1 } else { MISSING });
        self.sends.push(OutgoingMessage { to: from, bytes: ack, snapshot: None });
        if number == next && !is_taken {
            self.abandon_snapshot(from);
            return Err(DecodeError);
        }
        Ok(None)
    }

    /// Discards the snapshot chunks received from `from`.
    pub(super) fn abandon_snapshot(&mut self, from: Process) {
        self.transfers.incoming.remove(&from);
        self.application.abandon_snapshot(from);
    }

    /// Sends the messages held until the commit, and advances the snapshot transfers. Drops a
    /// message whose snapshot is unavailable.
    pub(super) fn flush_messages(&mut self, now: u64, send: &mut impl FnMut(Process, Bytes)) {
        let (logs, clocks) = (self.storage.logs(), &self.peer_clocks);
        let send = &mut |to, mut bytes: Vec<u8>| {
            let header = MessageHeader::new(logs, clocks, to, now);
            bytes[..HEADER_BYTES].copy_from_slice(header.fields().as_flattened());
            send(to, bytes.into());
        };
        self.transfers.advance(now, send);
        for OutgoingMessage { to, bytes, snapshot: with } in self.sends.drain(..) {
            match (with, self.checkpoints.latest()) {
                (None, _) => send(to, bytes),
                (Some(which), Some(snapshot))
                    if which == self.compactions && self.application.may_send_snapshot() =>
                {
                    let snapshot = (snapshot, self.application.chunk_bytes());
                    self.transfers.begin((to, bytes), snapshot, now, send);
                }
                _ => {}
            }
        }
        let is_stale = |(_, open): &(&Process, &IncomingSnapshot)| now >= open.progressed + TIMEOUT;
        if let Some((&from, _)) = self.transfers.incoming.iter().find(is_stale) {
            self.abandon_snapshot(from);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TO: Process = Process(2);

    /// A snapshot of 6,400-byte pieces: their number, and how many have been written.
    #[derive(Debug)]
    struct FakeSnapshot(usize, usize);

    impl SnapshotStream for FakeSnapshot {
        fn measure(&mut self) -> Option<usize> {
            Some(self.0 * 6_400)
        }

        fn write(&mut self, out: &mut Vec<u8>) -> bool {
            self.1 += 1;
            out.extend(vec![self.1 as u8; if self.1 <= self.0 { 6_400 } else { 0 }]);
            self.1 <= self.0
        }

        fn rewound(&self) -> Box<dyn SnapshotStream> {
            Box::new(Self(self.0, 0))
        }
    }

    /// Requests a transfer at each of `times`. Returns the time and size of everything sent.
    fn request_transfers(
        transfers: &mut SnapshotTransfers,
        snapshot: (&dyn SnapshotStream, usize),
        times: impl IntoIterator<Item = u64>,
    ) -> Vec<(u64, usize)> {
        let mut sent = Vec::new();
        for now in times {
            let send = &mut |_, bytes: Vec<u8>| sent.push((now, bytes.len()));
            transfers.advance(now, send);
            transfers.begin((TO, vec![9; HEADER_BYTES]), snapshot, now, send);
        }
        sent
    }

    /// A large snapshot is serialised over many commits and sent only once, although the leader
    /// retries at each heartbeat. Serialising a 2 GiB store each time would cost it the leadership,
    /// and the follower would never catch up.
    #[test]
    fn large_snapshot_is_sent_once_over_many_commits() {
        let (transfers, snapshot) = (&mut SnapshotTransfers::default(), FakeSnapshot(100, 0));
        assert_eq!(
            request_transfers(transfers, (&snapshot, usize::MAX), 0..10_025),
            [(25, 640_000 + HEADER_BYTES)]
        );
        // The snapshot may have been lost, so it is resent after the estimated install time.
        assert_eq!(request_transfers(transfers, (&snapshot, usize::MAX), [10_025]), []);
        assert!(transfers.can_advance());
    }

    #[test]
    fn small_snapshot_is_sent_at_once_on_every_request() {
        let sent = request_transfers(
            &mut SnapshotTransfers::default(),
            (&FakeSnapshot(2, 0), 1 << 20),
            [0, 0],
        );
        assert_eq!(sent, [(0, 12_800 + HEADER_BYTES); 2]);
    }

    #[test]
    fn chunks_wait_for_acks_and_restart_after_a_loss() {
        let (transfers, snapshot) = (&mut SnapshotTransfers::default(), FakeSnapshot(100, 0));
        assert_eq!(request_transfers(transfers, (&snapshot, 1), 0..100).len(), 8);
        assert!(!transfers.can_advance());
        transfers.acknowledge(TO, 0, 3);
        assert_eq!(request_transfers(transfers, (&snapshot, 1), 100..200).len(), 3);
        transfers.acknowledge(TO, 0, MISSING);
        assert_eq!(request_transfers(transfers, (&snapshot, 1), 200..300).len(), 8);
        assert_eq!(request_transfers(transfers, (&snapshot, 1), TIMEOUT..TIMEOUT + 300).len(), 8);
    }
}
