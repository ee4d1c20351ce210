//! Holds back the repetitions of large messages. Simplex repeats what is not answered at a fixed
//! interval. If one copy takes longer than that, the copies would crowd out all votes.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use quorate_kernel::Process;
use tokio::time::Instant;

/// Shorter messages always pass.
const LARGE_BYTES: usize = 32 << 10;
/// A batch or a block is known by this many bytes at each end, which hold its number and signature.
const END_BYTES: usize = 128;
/// The number of large messages that are remembered for each peer.
const REMEMBERED_MAX: usize = 64;

/// The ends of the large messages that each peer was last sent, with their times.
#[derive(Debug, Default)]
pub(crate) struct RetransmissionFilter(BTreeMap<Process, VecDeque<(Vec<u8>, Instant)>>);

impl RetransmissionFilter {
    /// Returns whether to send `message` on a link on which `queued` bytes wait. A large one passes
    /// again only after a second for each MB, and only if no copy can be in the queue.
    pub(crate) fn passes(
        &mut self,
        to: Process,
        message: &[u8],
        queued: u64,
        now: Instant,
    ) -> bool {
        if message.len() < LARGE_BYTES {
            return true;
        }
        let ends = [&message[..END_BYTES], &message[message.len() - END_BYTES..]].concat();
        let (sent, bytes) = (self.0.entry(to).or_default(), message.len() as u64);
        let last = sent.iter().find(|(known, _)| *known == ends).map(|(_, at)| *at);
        if last.is_some_and(|at| now < at + Duration::from_micros(bytes) || queued >= bytes) {
            return false;
        }
        sent.push_front((ends, now));
        sent.truncate(REMEMBERED_MAX);
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A batch of 2 MB waits on a slow link, and the protocol repeats it.
    #[test]
    fn a_large_message_is_repeated_only_after_its_copy_can_have_arrived() {
        let (mut filter, began) = (RetransmissionFilter::default(), Instant::now());
        let (batch, next, vote) = (vec![1; 2_000_000], vec![2; 2_000_000], vec![3; 100]);
        for (ms, to, message, queued, passes) in [
            (0, 1, &batch, 0, true),
            (0, 2, &batch, 0, true),
            (0, 1, &next, 2_000_000, true),
            (0, 1, &vote, 4_000_000, true),
            (200, 1, &vote, 2_000_000, true),
            (200, 2, &batch, 0, false),
            (2_000, 1, &batch, 2_000_000, false),
            (2_200, 1, &batch, 100, true),
            (2_400, 1, &batch, 0, false),
        ] {
            let now = began + Duration::from_millis(ms);
            assert_eq!(filter.passes(Process(to), message, queued, now), passes, "at {ms} ms");
        }
    }
}
