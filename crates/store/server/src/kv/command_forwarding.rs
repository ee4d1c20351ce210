//! Forwarding of clients' commands from a follower to the leader, with deduplication.

use std::collections::BTreeMap;

use bytes::Bytes;
use quorate_kernel::Process;

use crate::replication::LogCommand;

/// Size of a forwarded batch's header: the leader's term and the sender's incarnation.
const HEADER_BYTES: usize = 16;

/// Length-prefixed commands waiting to be forwarded to the leader.
#[derive(Debug, Default)]
pub(crate) struct ForwardBuffer(Vec<u8>);

impl ForwardBuffer {
    pub(crate) fn push(&mut self, item: &LogCommand) {
        self.0.extend((item.0.len() as u32).to_le_bytes());
        self.0.extend(&*item.0);
    }

    /// Drains the buffer into a message with `tag` for the leader of `term`. Returns `None` if it
    /// is empty.
    pub(crate) fn take(&mut self, tag: u8, term: u64, incarnation: u64) -> Option<Bytes> {
        if self.0.is_empty() {
            return None;
        }
        let payload =
            [&[tag][..], &term.to_le_bytes(), &incarnation.to_le_bytes(), &self.0].concat();
        self.0.clear();
        Some(payload.into())
    }
}

/// Ensures that a leader proposes each forwarded command at most once. The state can be volatile,
/// because a leader holds a term within one incarnation.
#[derive(Debug, Default)]
pub(crate) struct ForwardDeduplicator {
    term: u64,
    /// The highest token (sequence number) of a forwarded command accepted from each incarnation of
    /// each process, relative to that incarnation's first.
    last: BTreeMap<(Process, u64), u64>,
}

impl ForwardDeduplicator {
    /// Returns the commands that follower `from` has forwarded in `payload` and that were not seen
    /// before, or none if they are addressed to another term.
    pub(crate) fn accept(&mut self, from: Process, payload: &[u8], term: u64) -> Vec<LogCommand> {
        let Some((head, mut rest)) = payload.split_first_chunk::<HEADER_BYTES>() else {
            return Vec::new();
        };
        let head = u128::from_le_bytes(*head);
        let (addressed_term, incarnation) = (head as u64, (head >> 64) as u64);
        if addressed_term != term {
            return Vec::new();
        }
        if self.term != term {
            (self.term, self.last) = (term, BTreeMap::new());
        }
        let mut new = Vec::new();
        while let Some((length, after)) = rest.split_first_chunk::<4>()
            && let Some((item, after)) =
                after.split_at_checked(u32::from_le_bytes(*length) as usize)
        {
            rest = after;
            let item = LogCommand(item.into());
            let Some((origin, token, _)) = item.parts() else { continue };
            let token = token.wrapping_sub(incarnation);
            let last = self.last.get(&(from, incarnation));
            if origin == from && last.is_none_or(|last| *last < token) {
                self.last.insert((from, incarnation), token);
                new.push(item);
            }
        }
        new
    }
}

#[cfg(test)]
mod tests {
    use crate::kv::command_forwarding::*;

    /// The leader accepts each forwarded command at most once: it drops duplicates, reordered
    /// commands and commands for another term.
    #[test]
    fn each_command_is_taken_once() {
        let (me, incarnation) = (Process(1), u64::MAX - 1);
        let payload = |tokens: &[u64], term| {
            let mut forwarding = ForwardBuffer::default();
            for token in tokens {
                forwarding.push(&LogCommand::with_origin(
                    me,
                    incarnation.wrapping_add(*token),
                    b"x",
                ));
            }
            forwarding
                .take(2, term, incarnation)
                .map_or(Vec::new(), |payload| payload[1..].to_vec())
        };
        let mut forwarded = ForwardDeduplicator::default();
        for (tokens, addressed_term, term, taken) in [
            (&[0, 1][..], 3, 3, 2),
            (&[0, 1], 3, 3, 0),
            (&[1, 2, 4], 3, 3, 2),
            (&[3], 3, 3, 0),
            (&[5], 3, 4, 0),
            (&[5], 4, 4, 1),
            (&[5], 4, 4, 0),
        ] {
            let new = forwarded.accept(me, &payload(tokens, addressed_term), term);
            assert_eq!(new.len(), taken, "{tokens:?} for {addressed_term} in {term}");
        }
        assert!(
            forwarded.accept(Process(0), &payload(&[7], 4), 4).is_empty(),
            "of another process"
        );
        let all = payload(&[8, 9], 4);
        for length in 0..all.len() {
            let mut forwarded = ForwardDeduplicator::default();
            assert!(forwarded.accept(me, &all[..length], 4).len() < 2, "{length} bytes");
        }
    }
}
