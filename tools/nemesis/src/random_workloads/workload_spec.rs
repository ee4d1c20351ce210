//! The parameters of a test round's workload, drawn from a seed. Outside the quick mode, each
//! optional feature is omitted in about half of the rounds, as in swarm testing (Groce et al.
//! 2012).

use std::fmt;
use std::ops::Range;
use std::time::Duration;

use quorate_etcd_api::REQUEST_MAX;
use rand_core::{Rng, SeedableRng};
use rand_pcg::Pcg32;

/// The maximum size in bytes of a value that the workload writes. The rest of the request size
/// limit is left for keys and comparisons.
const VALUE_MAX: u64 = REQUEST_MAX as u64 - 512;
/// The maximum number of operations in a transaction.
pub(super) const TXN_OPS_MAX: u64 = 128;
/// The maximum number of keys that one of the workload's small-range watches covers.
pub(super) const WATCH_WIDTH: u64 = 4;

/// A seeded pseudo-random generator for the choices of a randomised workload.
pub(super) struct SeededRng(Pcg32);

impl SeededRng {
    /// Creates a generator. Different streams of one seed are independent.
    pub(super) fn new(seed: u64, stream: u64) -> Self {
        Self(Pcg32::seed_from_u64(seed ^ (stream << 32)))
    }

    pub(super) fn below(&mut self, bound: u64) -> u64 {
        self.0.next_u64() % bound
    }

    pub(super) fn coin(&mut self) -> bool {
        self.below(2) == 0
    }

    /// Returns `max` with probability 1/3, and otherwise a log-uniform number from 1 to `max`.
    pub(super) fn size(&mut self, max: u64) -> u64 {
        let exponent = (self.below(1_500) as f64 / 1_000.0).min(1.0);
        ((max as f64).powf(exponent).round() as u64).max(1)
    }
}

/// The parameters of one test round's randomised workload. A count of 0 disables that feature.
#[derive(Clone, Debug)]
pub(super) struct RandomWorkloadSpec {
    pub(super) seed: u64,
    pub(super) keys: u64,
    /// The maximum size of a value, in bytes.
    pub(super) value_bytes: u64,
    /// True if the sizes of written values are uniform from 0 to `value_bytes`, and false if all
    /// equal `value_bytes`.
    pub(super) sizes_vary: bool,
    /// The maximum number of writes to each key.
    pub(super) versions: u64,
    pub(super) writers: u64,
    /// The number of paginated range reads that the workload issues concurrently.
    pub(super) pages: u64,
    /// The number of watches on a few keys. `wide_watches` is the number of those that cover all
    /// keys.
    pub(super) watches: u64,
    pub(super) wide_watches: u64,
    pub(super) slow_readers: u64,
    /// The number of leases with one key each.
    pub(super) leases: u64,
    /// The maximum number of keys attached to the workload's one many-key lease. That lease expires
    /// if `expires` is set, and is revoked otherwise.
    pub(super) leased_keys: u64,
    pub(super) expires: bool,
    pub(super) busy_threads: u64,
    pub(super) long_transactions: bool,
    pub(super) compactions: bool,
    pub(super) hashes: bool,
    pub(super) snapshots: bool,
    /// True if one request deletes all keys in the end.
    pub(super) delete: bool,
    /// True if all cluster members are killed and restarted after the workload, before the final
    /// checks.
    pub(super) restart: bool,
    pub(super) faults: bool,
    /// The time limit for the initial bulk load of the keys. The concurrent workload then runs for
    /// `mix_time`.
    pub(super) fill_time: Duration,
    pub(super) mix_time: Duration,
}

impl RandomWorkloadSpec {
    /// Draws a workload. Six consecutive seeds cover small, large and mixed value sizes, each with
    /// and without faults. A `quick` workload has every feature, scaled down for a debug build.
    pub(super) fn draw(seed: u64, quick: bool) -> Self {
        let mut random = SeededRng::new(seed, 0);
        let scale = if quick { 200 } else { 1 };
        let (keys_max, bytes_max) = (1_000_000 / scale, 1_000_000_000 / scale);
        let value_bytes = match seed % 3 {
            0 => random.size(257) - 1,
            1 => VALUE_MAX + 1 - random.size(VALUE_MAX / 2),
            _ => random.size(VALUE_MAX / 8),
        };
        let cost = value_bytes + 64;
        let fit = keys_max.min(bytes_max / cost);
        let keys = if quick || random.coin() { fit } else { random.size(fit) };
        let mut some = |max: u64| match quick {
            true => max.div_ceil(20),
            false => u64::from(random.coin()) * random.size(max),
        };
        let width = WATCH_WIDTH.min(keys);
        let watches = some(5_000).min(bytes_max / 4 / width / cost);
        // Overwrites add at most a third to the store, and to the events that watches get.
        let events = keys + watches * width;
        let versions = 2 + (keys_max.min(bytes_max / cost) / 3 / events).min(1_000);
        Self {
            seed,
            keys,
            value_bytes,
            versions,
            watches,
            pages: some(64),
            wide_watches: some(3),
            slow_readers: some(10),
            leases: some(5_000),
            leased_keys: some(300_000 / scale.min(10)),
            busy_threads: some(4),
            long_transactions: some(1) > 0,
            compactions: some(1) > 0,
            hashes: some(1) > 0,
            snapshots: some(1) > 0,
            delete: some(1) > 0,
            restart: some(1) > 0,
            writers: random.size(16),
            sizes_vary: random.coin(),
            expires: random.coin(),
            faults: seed.is_multiple_of(2),
            fill_time: Duration::from_secs(if quick { 5 } else { 45 }),
            mix_time: Duration::from_secs(if quick { 3 } else { 5 + random.below(16) }),
        }
    }

    /// Returns the maximum number of keys that one transaction writes. One operation is left for
    /// the guard key, which makes retries idempotent.
    pub(super) fn batch_keys(&self) -> u64 {
        (VALUE_MAX / (self.value_bytes + 64)).clamp(1, TXN_OPS_MAX - 1)
    }

    /// Returns the range of key numbers that are written together in the transaction for batch
    /// number `batch`.
    pub(super) fn batch(&self, batch: u64) -> Range<u64> {
        batch * self.batch_keys()..self.keys.min((batch + 1) * self.batch_keys())
    }

    /// Returns the number of keys per page that keeps a response within 4 MB.
    pub(super) fn page_keys(&self) -> u64 {
        (4_000_000 / (self.value_bytes + 1)).min(10_000)
    }

    /// Returns the value of `key` in `version`, which is derived from the seed.
    pub(super) fn value(&self, key: u64, version: i64) -> Vec<u8> {
        let mut random = SeededRng::new(self.seed ^ key, version as u64);
        let max = self.value_bytes;
        let bytes = if self.sizes_vary { random.below(max + 1) } else { max } as usize;
        let mut value = random.below(u64::MAX).to_le_bytes().repeat(bytes.div_ceil(8));
        value.truncate(bytes);
        value
    }
}

impl fmt::Display for RandomWorkloadSpec {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let from = if self.sizes_vary { "0 to " } else { "" };
        write!(out, "{} keys of {from}{} bytes", self.keys, self.value_bytes)?;
        let ends = if self.expires { "keys expire" } else { "keys revoked" };
        let counts = [
            (self.writers, "writers"),
            (self.pages, "pages at once"),
            (self.watches + self.wide_watches, "watches"),
            (self.slow_readers, "slow readers"),
            (self.leases, "leases"),
            (self.leased_keys, ends),
            (self.busy_threads, "busy threads"),
        ];
        for (count, name) in counts.into_iter().filter(|(count, _)| *count > 0) {
            write!(out, ", {count} {name}")?;
        }
        let parts = [
            (self.long_transactions, "long transactions"),
            (self.compactions, "compactions"),
            (self.hashes, "hashes"),
            (self.snapshots, "snapshots"),
            (self.delete, "delete"),
            (self.restart, "restart"),
            (self.faults, "faults"),
        ];
        parts.iter().filter(|(is, _)| *is).try_for_each(|(_, name)| write!(out, ", {name}"))
    }
}
