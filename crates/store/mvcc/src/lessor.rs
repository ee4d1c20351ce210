//! Tracks the expiry of leases and auth sessions on the leader.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use crate::store::Store;

/// The delay after which an expired lease that has not been revoked is reported again.
const EXPIRY_RETRY: Duration = Duration::from_secs(1);

/// Tracks lease deadlines on the leader. It reads no clock: `tick` supplies the time, and a renewal
/// takes effect at the following tick, so no lease expires early.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Lessor {
    now: Duration,
    /// The TTLs of the leases renewed since the last tick, which start to run at the next one.
    renewed: BTreeMap<i64, Duration>,
    /// The deadline of each running lease, by ID.
    deadlines: BTreeMap<i64, Duration>,
    /// The deadline and ID of each running lease, ordered by deadline so that the expired ones are
    /// found first.
    by_deadline: BTreeSet<(Duration, i64)>,
    /// The expired leases that are not yet revoked, by ID, each with the time at which `tick` next
    /// returns it for revocation.
    expired: BTreeMap<i64, Duration>,
}

impl Lessor {
    /// Starts tracking the leases of `store`. Each gets its full TTL, because the previous leader
    /// may have just renewed it.
    pub fn new(store: &Store, now: Duration) -> Self {
        let mut new = Self { now, ..Self::default() };
        for (id, ttl) in store.ttls() {
            new.renew(id, ttl);
        }
        new
    }

    /// Restarts a lease with a TTL of `ttl` seconds. Returns false if it has already expired.
    pub fn renew(&mut self, id: i64, ttl: i64) -> bool {
        if self.expired.contains_key(&id) {
            return false;
        }
        self.renewed.insert(id, Duration::from_secs(ttl.try_into().unwrap_or(0)));
        true
    }

    /// Stops tracking a lease that has been revoked.
    pub fn remove(&mut self, id: i64) {
        self.renewed.remove(&id);
        self.expired.remove(&id);
        if let Some(end) = self.deadlines.remove(&id) {
            self.by_deadline.remove(&(end, id));
        }
    }

    /// Returns the remaining TTL of a lease; zero if it has expired or is not tracked.
    pub fn remaining(&self, id: i64) -> Duration {
        let end = || self.deadlines.get(&id).map(|end| end.saturating_sub(self.now));
        self.renewed.get(&id).copied().or_else(end).unwrap_or_default()
    }

    /// Advances the time to `now` and returns at most `limit` expired leases. The caller should
    /// revoke them; otherwise they are returned again after a delay.
    pub fn tick(&mut self, now: Duration, limit: usize) -> Vec<i64> {
        self.now = self.now.max(now);
        for (id, time) in std::mem::take(&mut self.renewed) {
            let end = self.now + time;
            if let Some(before) = self.deadlines.insert(id, end) {
                self.by_deadline.remove(&(before, id));
            }
            self.by_deadline.insert((end, id));
        }
        let later = self.by_deadline.split_off(&(self.now, i64::MAX));
        for (_, id) in std::mem::replace(&mut self.by_deadline, later) {
            self.deadlines.remove(&id);
            self.expired.insert(id, self.now);
        }
        let due = self.expired.iter_mut().filter(|(_, at)| **at <= self.now).take(limit);
        due.map(|(id, at)| {
            *at = self.now + EXPIRY_RETRY;
            *id
        })
        .collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn seconds(count: u64) -> Duration {
        Duration::from_secs(count)
    }

    /// Of two leases of 10 s, one is renewed after 8 s and lives until 18 s. An expired lease
    /// cannot be renewed, and is reported again until it is removed.
    #[test]
    fn ttl_runs_from_the_last_renewal() {
        let mut store = Store::default();
        for id in [1, 2] {
            store.grant(id, 10).expect("the number is free");
        }
        let mut lessor = Lessor::new(&store, seconds(99));
        let tick = |lessor: &mut Lessor, now| lessor.tick(seconds(now), 9);
        assert_eq!(tick(&mut lessor, 100), []);
        assert!(lessor.renew(2, 10));
        assert_eq!(lessor.remaining(2), seconds(10));
        assert_eq!(tick(&mut lessor, 108), []);
        assert_eq!(tick(&mut lessor, 109), []);
        assert_eq!((lessor.remaining(1), lessor.remaining(2)), (seconds(1), seconds(9)));
        assert_eq!(tick(&mut lessor, 110), [1]);
        assert!(!lessor.renew(1, 10));
        assert_eq!((lessor.remaining(1), tick(&mut lessor, 110)), (Duration::ZERO, vec![]));
        assert_eq!(tick(&mut lessor, 118), [1, 2]);
        lessor.remove(1);
        lessor.remove(2);
        assert_eq!(tick(&mut lessor, 200), []);
    }
}
