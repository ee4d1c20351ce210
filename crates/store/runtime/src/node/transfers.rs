//! States of the application on their way to other processes.
//!
//! A large state takes seconds to be read. A leader that did so at once would miss its heartbeats.
//! So each commit reads a few pieces, and all other messages go on meanwhile. The state is sent in
//! parts under a sliding window, and the message that it belongs to comes with the last part. If a
//! part is lost, the whole message is, and the protocol asks again.

use std::collections::BTreeMap;

use bytes::Bytes;
use quorate_kernel::{Garbled, Process, Protocol};
use quorate_wal::Disk;

use super::{BATCHES_BYTES, LAST_PART, Node, PART, RECEIPT, Said};
use crate::application::{Application, Sealed};

/// The number of pieces of a state that one commit measures or reads at most.
const PIECES: usize = 4;
/// The number of parts that may be sent before the first of them is acknowledged.
const WINDOW: u64 = 8;
/// The number of ticks without progress after which a transfer is given up: 10 s.
const TIMEOUT: u64 = 10_000_000;
/// The number of bytes that a receiver is expected to install in a tick: 64 MB a second.
const BYTES_PER_TICK: u64 = 64;
/// The number in a receipt which says that a part is missing.
const MISSING: u64 = u64::MAX;

/// The head of a part or of a receipt: its kind, the transfer, and the number of the part.
fn head(kind: u8, transfer: u64, number: u64) -> Vec<u8> {
    [&[0; BATCHES_BYTES][..], &[kind], &transfer.to_le_bytes(), &number.to_le_bytes()].concat()
}

/// A state that is being sent.
#[derive(Debug)]
struct Outgoing {
    /// Its number: the time at which it began, in ticks.
    id: u64,
    message: Vec<u8>,
    state: Box<dyn Sealed>,
    /// The size of the state, once it is measured.
    bytes: Option<usize>,
    /// The next part, and the size at which it is sent.
    part: Vec<u8>,
    part_bytes: usize,
    /// The numbers of parts that were sent and acknowledged, and the time of the last progress.
    sent: u64,
    acknowledged: u64,
    progressed: u64,
}

impl Outgoing {
    fn can_advance(&self) -> bool {
        self.sent - self.acknowledged < WINDOW
    }

    /// Reads the next pieces and sends what is ready. True if that was all.
    fn advance(&mut self, now: u64, send: &mut impl FnMut(Vec<u8>)) -> bool {
        for _ in 0..PIECES {
            if !self.can_advance() {
                break;
            }
            self.progressed = now;
            if self.bytes.is_none() {
                self.bytes = self.state.measure();
            } else if !self.state.write(&mut self.part) {
                let mut last = std::mem::take(&mut self.message);
                if self.sent > 0 {
                    last.splice(..BATCHES_BYTES, head(LAST_PART, self.id, self.sent));
                }
                last.append(&mut self.part);
                send(last);
                return true;
            } else if self.part.len() >= self.part_bytes {
                let mut part = head(PART, self.id, self.sent);
                part.append(&mut self.part);
                send(part);
                self.sent += 1;
            }
        }
        false
    }
}

/// A state that is being received: its transfer, the next part, and the time of the last one.
#[derive(Clone, Copy, Debug)]
struct Incoming {
    id: u64,
    next: u64,
    progressed: u64,
}

/// The transfers of one process: at most one to and one from each other.
#[derive(Debug, Default)]
pub(super) struct Transfers {
    outgoing: BTreeMap<Process, Outgoing>,
    incoming: BTreeMap<Process, Incoming>,
    /// The time before which a receiver gets no further state, since it installs the last one.
    busy_until: BTreeMap<Process, u64>,
}

impl Transfers {
    /// Begins to send a message with a state, in parts from a size on.
    ///
    /// If the receiver is getting a state already, the message is lost, as on a link.
    fn begin(
        &mut self,
        (to, message): (Process, Vec<u8>),
        (state, part_bytes): (&dyn Sealed, usize),
        now: u64,
        send: &mut impl FnMut(Process, Vec<u8>),
    ) {
        if self.outgoing.contains_key(&to) || self.busy_until.get(&to).is_some_and(|end| now < *end)
        {
            return;
        }
        let (state, (bytes, part, sent, acknowledged)) = (state.rewound(), Default::default());
        let (id, progressed) = (now, now);
        let mut transfer = Outgoing {
            id,
            message,
            state,
            bytes,
            part,
            part_bytes,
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

    /// A receiver has so many parts of a transfer, or lacks one.
    fn acknowledge(&mut self, by: Process, id: u64, parts: u64) {
        match self.outgoing.get_mut(&by).filter(|transfer| transfer.id == id) {
            Some(_) if parts == MISSING => drop(self.outgoing.remove(&by)),
            Some(one) => one.acknowledged = one.acknowledged.max(parts.min(one.sent)),
            None => {}
        }
    }

    /// True if a transfer can go on without a receipt.
    pub(super) fn can_advance(&self) -> bool {
        self.outgoing.values().any(Outgoing::can_advance)
    }
}

impl<P: Protocol, A: Application<P>, D: Disk> Node<P, A, D> {
    /// Takes a part or a receipt. For the last part of a whole state, returns the message with it.
    pub(super) fn hear_transfer(
        &mut self,
        from: Process,
        heard: &Bytes,
        now: u64,
    ) -> Result<Option<Bytes>, Garbled> {
        let (&kind, rest) = heard.split_first().ok_or(Garbled)?;
        let (id, rest) = rest.split_first_chunk().ok_or(Garbled)?;
        let (number, rest) = rest.split_first_chunk().ok_or(Garbled)?;
        let (id, number) = (u64::from_le_bytes(*id), u64::from_le_bytes(*number));
        if kind == RECEIPT {
            self.transfers.acknowledge(from, id, number);
            return Ok(None);
        }
        let open = self.transfers.incoming.get(&from).filter(|open| open.id == id);
        let next = open.map_or(0, |open| open.next);
        if number < next {
            return Ok(None);
        }
        if number == 0 {
            self.abandon_state(from);
        }
        if number == next && kind == LAST_PART {
            self.transfers.incoming.remove(&from);
            return Ok(Some(heard.slice_ref(rest)));
        }
        let is_taken = number == next && self.application.load(from, rest);
        if is_taken {
            self.transfers.incoming.insert(from, Incoming { id, next: next + 1, progressed: now });
        }
        let receipt = head(RECEIPT, id, if is_taken { next + 1 } else { MISSING });
        self.sends.push(Said { to: from, bytes: receipt, with: None });
        if number == next && !is_taken {
            self.abandon_state(from);
            return Err(Garbled);
        }
        Ok(None)
    }

    /// Forgets the parts that have come from a process.
    pub(super) fn abandon_state(&mut self, from: Process) {
        self.transfers.incoming.remove(&from);
        self.application.abandon(from);
    }

    /// Sends what was kept back. A message whose state is not there is lost.
    pub(super) fn say(&mut self, now: u64, send: &mut impl FnMut(Process, Bytes)) {
        let batches = self.storage.logs().own().batches.to_le_bytes();
        let send = &mut |to, mut bytes: Vec<u8>| {
            bytes[..BATCHES_BYTES].copy_from_slice(&batches);
            send(to, bytes.into());
        };
        self.transfers.advance(now, send);
        for Said { to, bytes, with } in self.sends.drain(..) {
            match (with, self.checkpoints.latest()) {
                (None, _) => send(to, bytes),
                (Some(which), Some(state))
                    if which == self.drops && self.application.gives_state() =>
                {
                    let state = (state, self.application.part_bytes());
                    self.transfers.begin((to, bytes), state, now, send);
                }
                _ => {}
            }
        }
        let is_stale = |(_, open): &(&Process, &Incoming)| now >= open.progressed + TIMEOUT;
        if let Some((&from, _)) = self.transfers.incoming.iter().find(is_stale) {
            self.abandon_state(from);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TO: Process = Process(2);

    /// A state of so many pieces of 6,400 bytes, of which so many are written.
    #[derive(Debug)]
    struct Pieces(usize, usize);

    impl Sealed for Pieces {
        fn measure(&mut self) -> Option<usize> {
            Some(self.0 * 6_400)
        }

        fn write(&mut self, out: &mut Vec<u8>) -> bool {
            self.1 += 1;
            out.extend(vec![self.1 as u8; if self.1 <= self.0 { 6_400 } else { 0 }]);
            self.1 <= self.0
        }

        fn rewound(&self) -> Box<dyn Sealed> {
            Box::new(Self(self.0, 0))
        }
    }

    /// Asks for a transfer at each of some times. Returns the times and the sizes of what is sent.
    fn ask(
        transfers: &mut Transfers,
        state: (&dyn Sealed, usize),
        times: impl IntoIterator<Item = u64>,
    ) -> Vec<(u64, usize)> {
        let mut sent = Vec::new();
        for now in times {
            let send = &mut |_, bytes: Vec<u8>| sent.push((now, bytes.len()));
            transfers.advance(now, send);
            transfers.begin((TO, vec![9; BATCHES_BYTES]), state, now, send);
        }
        sent
    }

    /// A leader asks again at each heartbeat. With a store of 2 GiB it once made the whole message
    /// each time, lost its lead over that, and the follower never caught up.
    #[test]
    fn a_large_state_is_sent_once_and_in_many_turns() {
        let (transfers, state) = (&mut Transfers::default(), Pieces(100, 0));
        assert_eq!(ask(transfers, (&state, usize::MAX), 0..10_025), [(25, 640_008)]);
        // It may have been lost, so that it is sent again once it could have been installed.
        assert_eq!(ask(transfers, (&state, usize::MAX), [10_025]), []);
        assert!(transfers.can_advance());
    }

    #[test]
    fn a_small_state_is_sent_at_once_and_as_often_as_asked() {
        let sent = ask(&mut Transfers::default(), (&Pieces(2, 0), 1 << 20), [0, 0]);
        assert_eq!(sent, [(0, 12_808); 2]);
    }

    #[test]
    fn parts_wait_for_receipts_and_begin_again_after_a_loss() {
        let (transfers, state) = (&mut Transfers::default(), Pieces(100, 0));
        assert_eq!(ask(transfers, (&state, 1), 0..100).len(), 8);
        assert!(!transfers.can_advance());
        transfers.acknowledge(TO, 0, 3);
        assert_eq!(ask(transfers, (&state, 1), 100..200).len(), 3);
        transfers.acknowledge(TO, 0, MISSING);
        assert_eq!(ask(transfers, (&state, 1), 200..300).len(), 8);
        assert_eq!(ask(transfers, (&state, 1), TIMEOUT..TIMEOUT + 300).len(), 8);
    }
}
