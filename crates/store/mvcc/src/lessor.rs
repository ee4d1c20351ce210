//! The timers of leases and auth sessions.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use crate::lease::Expirable;
use crate::store::Store;

/// Tracks deadlines. It reads no clock: `tick` supplies the time, and a timer starts to run at the
/// following tick, so none expires early.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Lessor {
    now: Duration,
    /// The TTLs of the timers that were started since the last tick.
    started: BTreeMap<Expirable, Duration>,
    /// The deadlines of the other timers, without the grace period.
    deadlines: BTreeMap<Expirable, Duration>,
    by_deadline: BTreeSet<(Duration, Expirable)>,
}

impl Lessor {
    /// A lease outlives its TTL by this time, in which the answer to a renewal can travel.
    pub const GRACE: Duration = Duration::from_millis(500);

    /// Starts a timer for each lease of `store`. Each gets its full TTL, because the previous
    /// leader may have just renewed it.
    pub fn new(store: &Store) -> Self {
        let mut new = Self::default();
        store.ttls().for_each(|(id, ttl)| new.start(id, ttl));
        new
    }

    /// Starts or restarts a timer of `ttl` seconds.
    pub fn start(&mut self, id: Expirable, ttl: i64) {
        self.remove(id);
        self.started.insert(id, Duration::from_secs(ttl.try_into().unwrap_or(0)));
    }

    /// Restarts a timer unless it has expired. Returns whether it did.
    pub fn renew(&mut self, id: Expirable, ttl: i64) -> bool {
        let is_running = self.started.contains_key(&id) || self.deadlines.contains_key(&id);
        if is_running {
            self.start(id, ttl);
        }
        is_running
    }

    /// Cancels a timer.
    pub fn remove(&mut self, id: Expirable) {
        self.started.remove(&id);
        if let Some(end) = self.deadlines.remove(&id) {
            self.by_deadline.remove(&(end, id));
        }
    }

    /// Returns the remaining TTL; zero if no timer runs.
    pub fn remaining(&self, id: Expirable) -> Duration {
        let end = || self.deadlines.get(&id).map(|end| end.saturating_sub(self.now));
        self.started.get(&id).copied().or_else(end).unwrap_or_default()
    }

    /// Advances the time to `now`, and removes and returns the timers that have expired.
    pub fn tick(&mut self, now: Duration) -> Vec<Expirable> {
        self.now = self.now.max(now);
        for (id, ttl) in std::mem::take(&mut self.started) {
            self.deadlines.insert(id, self.now + ttl);
            self.by_deadline.insert((self.now + ttl, id));
        }
        let due = self.by_deadline.iter().take_while(|(end, _)| *end + Self::GRACE <= self.now);
        let expired: Vec<_> = due.map(|(_, id)| *id).collect();
        expired.iter().for_each(|id| self.remove(*id));
        expired
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Of two leases of 10 s, one is renewed after 8 s. An expired lease cannot be renewed.
    #[test]
    fn ttl_runs_from_the_last_renewal() {
        let (mut store, ms) = (Store::default(), Duration::from_millis);
        let [left, renewed] = [1, -1].map(|id| {
            store.grant(id, 10).expect("the number is free");
            Expirable::Lease(id)
        });
        let mut lessor = Lessor::new(&store);
        assert_eq!(lessor.tick(ms(100_000)), []);
        assert!(lessor.renew(renewed, 10));
        assert_eq!(lessor.tick(ms(108_000)), []);
        assert_eq!((lessor.remaining(left), lessor.remaining(renewed)), (ms(2_000), ms(10_000)));
        assert_eq!(lessor.tick(ms(110_499)), []);
        assert_eq!(lessor.tick(ms(110_500)), [left]);
        assert!(!lessor.renew(left, 10));
        assert_eq!(lessor.tick(ms(118_500)), [renewed]);
        assert_eq!(lessor.tick(ms(200_000)), []);
    }
}
