//! States of the application on their way to other processes.
//!
//! A large state takes seconds to be put together. A leader that did so at once would miss its
//! heartbeats, and the next leader would begin the same again. So each commit adds a few parts to
//! the message, and all other messages go on meanwhile.

use std::collections::BTreeMap;

use bytes::Bytes;
use quorate_kernel::{Deceit, Process};
use quorate_wal::Disk;

use super::{BATCHES_BYTES, Node, Said};
use crate::application::{Application, Sealed};

/// The number of parts of a state that one commit measures or writes at most.
const PARTS: usize = 8;
/// The number of bytes that a receiver is expected to install in a tick: 64 MB a second.
const BYTES_PER_TICK: u64 = 64;

/// A message with a state, which is being put together.
#[derive(Debug)]
struct Transfer {
    bytes: Vec<u8>,
    state: Box<dyn Sealed>,
    is_measured: bool,
}

impl Transfer {
    /// Takes the next parts; true if the message is whole.
    fn advance(&mut self) -> bool {
        (0..PARTS).any(|_| {
            if self.is_measured {
                return !self.state.write(&mut self.bytes);
            }
            if let Some(bytes) = self.state.measure() {
                self.bytes.reserve_exact(bytes);
                self.is_measured = true;
            }
            false
        })
    }
}

/// The transfers of one process: at most one for each receiver.
#[derive(Debug, Default)]
pub(super) struct Transfers {
    open: BTreeMap<Process, Transfer>,
    /// The time before which a receiver gets no further state, since it installs the last one.
    busy_until: BTreeMap<Process, u64>,
}

impl Transfers {
    /// Begins to append a state to a message, and returns the message if it is whole at once.
    ///
    /// If the receiver is getting a state already, the message is lost, as on a link.
    pub(super) fn begin(
        &mut self,
        (to, bytes): (Process, Vec<u8>),
        state: &dyn Sealed,
        now: u64,
    ) -> Option<Vec<u8>> {
        if self.open.contains_key(&to) || self.busy_until.get(&to).is_some_and(|end| now < *end) {
            return None;
        }
        let mut transfer = Transfer { bytes, state: state.rewound(), is_measured: false };
        if transfer.advance() {
            return Some(transfer.bytes);
        }
        self.open.insert(to, transfer);
        None
    }

    /// Advances all transfers, and returns the messages that are whole.
    pub(super) fn advance(&mut self, now: u64) -> Vec<(Process, Vec<u8>)> {
        let mut whole = Vec::new();
        self.open.retain(|to, transfer| {
            let is_whole = transfer.advance();
            if is_whole {
                self.busy_until.insert(*to, now + transfer.bytes.len() as u64 / BYTES_PER_TICK);
                whole.push((*to, std::mem::take(&mut transfer.bytes)));
            }
            !is_whole
        });
        whole
    }

    /// True if no message is being put together.
    pub(super) fn is_empty(&self) -> bool {
        self.open.is_empty()
    }
}

impl<P: Deceit, A: Application<P>, D: Disk> Node<P, A, D> {
    /// Sends what was kept back. A message whose state has been replaced since is lost.
    pub(super) fn say(&mut self, now: u64, send: &mut impl FnMut(Process, Bytes)) {
        let batches = self.storage.logs().own().batches.to_le_bytes();
        let mut send = |to, mut bytes: Vec<u8>| {
            bytes[..BATCHES_BYTES].copy_from_slice(&batches);
            send(to, bytes.into());
        };
        for (to, bytes) in self.transfers.advance(now) {
            send(to, bytes);
        }
        for Said { to, bytes, with } in self.sends.drain(..) {
            let whole = match (with, self.checkpoints.latest()) {
                (Some(which), _) if which != self.drops || !self.application.gives_state() => None,
                (Some(_), Some(state)) => self.transfers.begin((to, bytes), state, now),
                _ => Some(bytes),
            };
            whole.into_iter().for_each(|bytes| send(to, bytes));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A state of so many parts of 6,400 bytes, of which so many are written.
    #[derive(Debug)]
    struct Parts(usize, usize);

    impl Sealed for Parts {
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

    /// A leader asks again at each heartbeat. With a store of 2 GiB it once made the whole message
    /// each time, lost its lead over that, and the follower never caught up.
    #[test]
    fn a_large_state_is_sent_once_and_in_many_turns() {
        let (mut transfers, state, to) = (Transfers::default(), Parts(100, 0), Process(2));
        let mut sent = Vec::new();
        for now in 0..10_000 {
            sent.extend(transfers.advance(now).into_iter().map(|(_, bytes)| (now, bytes)));
            assert_eq!(transfers.begin((to, vec![9]), &state, now), None);
        }
        let mut whole = vec![9];
        state.write_all(&mut whole);
        assert!(sent == [(12, whole)], "{} messages", sent.len());
        // It may have been lost, so that it is sent again once it could have been installed.
        assert_eq!(transfers.begin((to, vec![9]), &state, 10_012), None);
        assert!(!transfers.is_empty());
    }

    #[test]
    fn a_small_state_is_sent_at_once_and_as_often_as_asked() {
        let mut transfers = Transfers::default();
        for _ in 0..2 {
            let sent = transfers.begin((Process(1), vec![9]), &Parts(2, 0), 0);
            assert_eq!(sent.map(|bytes| bytes.len()), Some(12_801));
        }
    }
}
