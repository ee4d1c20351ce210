//! The time of leases and sessions, as whoever counts it knows it.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use crate::store::Store;

/// How long it takes until a lease whose time is over is found again, if it is still there.
const AGAIN: Duration = Duration::from_secs(1);

/// Counts the time of leases. It reads no clock: now and then it is told how long it has counted,
/// and whatever happens between is as late as the next time that it is told. So no lease ends
/// early.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Lessor {
    now: Duration,
    /// Leases that have their full time from the next moment on.
    renewed: BTreeMap<i64, Duration>,
    /// When the time of each other lease is over.
    ends: BTreeMap<i64, Duration>,
    /// The same, by time.
    order: BTreeSet<(Duration, i64)>,
    /// Leases whose time is over, and when each is named again.
    over: BTreeMap<i64, Duration>,
}

impl Lessor {
    /// Begins to count: each lease of a store has its full time, since whoever counted before may
    /// have renewed it.
    pub fn new(store: &Store, now: Duration) -> Self {
        let mut new = Self { now, ..Self::default() };
        for (id, ttl) in store.counted() {
            new.renew(id, ttl);
        }
        new
    }

    /// A lease has so many seconds from now on; false if its time was over before.
    pub fn renew(&mut self, id: i64, ttl: i64) -> bool {
        if self.over.contains_key(&id) {
            return false;
        }
        self.renewed.insert(id, Duration::from_secs(ttl.try_into().unwrap_or(0)));
        true
    }

    /// A lease has ended.
    pub fn ended(&mut self, id: i64) {
        self.renewed.remove(&id);
        self.over.remove(&id);
        if let Some(end) = self.ends.remove(&id) {
            self.order.remove(&(end, id));
        }
    }

    /// How long a lease lives if nobody renews it; nothing if its time is over.
    pub fn left(&self, id: i64) -> Duration {
        let end = || self.ends.get(&id).map(|end| end.saturating_sub(self.now));
        self.renewed.get(&id).copied().or_else(end).unwrap_or_default()
    }

    /// It is so late. The leases whose time is over, not more than `most`: they are to be ended,
    /// and are named again after a while if they are not.
    pub fn tick(&mut self, now: Duration, most: usize) -> Vec<i64> {
        self.now = self.now.max(now);
        for (id, time) in std::mem::take(&mut self.renewed) {
            let end = self.now + time;
            if let Some(before) = self.ends.insert(id, end) {
                self.order.remove(&(before, id));
            }
            self.order.insert((end, id));
        }
        let later = self.order.split_off(&(self.now, i64::MAX));
        for (_, id) in std::mem::replace(&mut self.order, later) {
            self.ends.remove(&id);
            self.over.insert(id, self.now);
        }
        let due = self.over.iter_mut().filter(|(_, at)| **at <= self.now).take(most);
        due.map(|(id, at)| {
            *at = self.now + AGAIN;
            *id
        })
        .collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn seconds(many: u64) -> Duration {
        Duration::from_secs(many)
    }

    /// Two leases of 10 s; one is renewed after 8 s and lives until 18 s. What is over cannot be
    /// renewed, and is named again until it has ended.
    #[test]
    fn a_lease_lives_from_when_it_was_renewed() {
        let mut store = Store::default();
        for id in [1, 2] {
            store.grant(id, 10).expect("the number is free");
        }
        let mut lessor = Lessor::new(&store, seconds(99));
        let tick = |lessor: &mut Lessor, now| lessor.tick(seconds(now), 9);
        assert_eq!(tick(&mut lessor, 100), []);
        assert!(lessor.renew(2, 10));
        assert_eq!(lessor.left(2), seconds(10));
        assert_eq!(tick(&mut lessor, 108), []);
        assert_eq!(tick(&mut lessor, 109), []);
        assert_eq!((lessor.left(1), lessor.left(2)), (seconds(1), seconds(9)));
        assert_eq!(tick(&mut lessor, 110), [1]);
        assert!(!lessor.renew(1, 10));
        assert_eq!((lessor.left(1), tick(&mut lessor, 110)), (Duration::ZERO, vec![]));
        assert_eq!(tick(&mut lessor, 118), [1, 2]);
        lessor.ended(1);
        lessor.ended(2);
        assert_eq!(tick(&mut lessor, 200), []);
    }
}
