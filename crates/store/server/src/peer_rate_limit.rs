//! Limits the time that the messages of one peer may take on the consensus thread. A short message
//! can cost many checks of signatures, or a whole block in answer.

use std::collections::BTreeMap;
use std::time::Duration;

use quorate_kernel::Process;
use tokio::time::Instant;

/// All traitors together get one part in this many of the thread's time.
const PARTS: u32 = 5;
/// A peer may use its share of this much time in advance.
const BURST: Duration = Duration::from_millis(500);
/// No message counts for more. The rest was a pause of this process, and not the sender's fault.
const COST_MAX: Duration = Duration::from_millis(50);

/// A leaky bucket for each peer.
#[derive(Debug)]
pub(crate) struct PeerRateLimit {
    traitors: u32,
    /// For each peer, the time up to which it has used its share.
    used_until: BTreeMap<Process, Instant>,
}

impl PeerRateLimit {
    /// Creates the limit for a group in which `traitors` members may lie. With none, it has no
    /// effect.
    pub(crate) fn new(traitors: u16) -> Self {
        Self { traitors: traitors.into(), used_until: BTreeMap::new() }
    }

    /// Counts the time that a message has taken. Returns how long its sender is over its share.
    pub(crate) fn charge(&mut self, peer: Process, cost: Duration, now: Instant) -> Duration {
        let until = self.used_until.entry(peer).or_insert(now);
        *until = now.max(*until) + cost.min(COST_MAX) * PARTS * self.traitors;
        until.saturating_duration_since(now + BURST)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_peer_that_floods_gets_a_fifth_of_the_time_and_delays_no_other() {
        let (mut limit, began) = (PeerRateLimit::new(1), Instant::now());
        let (cost, mut now) = (Duration::from_millis(2), began);
        for _ in 0..10_000 {
            now += limit.charge(Process(2), cost, now).max(cost);
            assert_eq!(limit.charge(Process(1), cost / 10, now), Duration::ZERO);
        }
        assert_eq!(now - began + BURST, 5 * 10_000 * cost);
    }

    #[test]
    fn a_pause_of_this_process_delays_nobody() {
        let wait = PeerRateLimit::new(1).charge(Process(1), Duration::from_secs(9), Instant::now());
        assert_eq!(wait, Duration::ZERO);
    }
}
