//! Extracts the facts about etcd revisions that hold in every linearization, to prune the search.
//!
//! Each revision is created by exactly one request. A request without a response can therefore only
//! have created a revision that no response claims, and it must have put every value observed at
//! that revision.

use std::collections::{HashMap, HashSet};

use rustc_hash::FxBuildHasher;

use crate::models::etcd::requests::{
    KeyValue, OpResult, Request, RequestResponse, Response, TxnCondition, TxnOp, UNOBSERVED,
};
use crate::search::RealTimeInterval;

type FastHashMap<K, V> = HashMap<K, V, FxBuildHasher>;

/// The maximum number of etcd revisions, among those that no response creates or reads, that are
/// tested as having been created by an indeterminate request.
const MAX_BLANK_REVISIONS: usize = 256;

#[derive(Default)]
pub(super) struct RevisionConstraints {
    /// The revisions that responses claim to have created, with the keys and values put in each.
    created: FastHashMap<u32, Vec<(u32, u32)>>,
    /// For each key, the revisions in which a response shows that it was put, in ascending order.
    puts: FastHashMap<u32, Vec<u32>>,
    /// For each mod revision, the keys and values that reads returned with it.
    observed: FastHashMap<u32, Vec<(u32, u32)>>,
    /// For each key and value that any request puts, the highest mod revision at which it was read,
    /// or 0.
    last_seen: FastHashMap<(u32, u32), u32>,
    /// For each key, the revision ranges `(since, until]` in which it did not change. They are
    /// sorted by `since`, and `until` is a running maximum.
    unchanged: FastHashMap<u32, Vec<(u32, u32)>>,
    /// For each key, the known pairs of mod revision and version.
    versions: FastHashMap<u32, Vec<(u32, u32)>>,
    /// The pairs of key and mod revision that transactions compare against.
    expected: HashSet<(u32, u32), FxBuildHasher>,
    /// The highest revision that any response reports as the store's, or that any compaction names.
    last: u32,
    /// The highest revisions that no response reports as created and no read returned, in
    /// descending order.
    blank: Vec<u32>,
    /// Revisions in ascending order, each with the earliest completion by which the store must have
    /// reached it.
    reached: Vec<(u32, u32)>,
    last_completion: u32,
    /// Whether any completed request compacts, or reads at an explicit revision.
    uses_old_revisions: bool,
    /// Whether a lease may exist without a grant, because only a subset of the history is checked.
    pub(super) any_lease: bool,
}

/// Returns the keys and values that a transaction put, or `None` if it created no revision.
fn puts(exchange: &RequestResponse) -> Option<Vec<(u32, u32)>> {
    let put = |(step, _): (&TxnOp, &OpResult)| match step {
        TxnOp::Put { key, value, .. } => Some((*key, *value)),
        _ => None,
    };
    let puts: Vec<(u32, u32)> = exchange.executed_ops().filter_map(put).collect();
    let changed = !puts.is_empty() || exchange.executed_ops().any(|(_, found)| found.deleted > 0);
    changed.then_some(puts)
}

impl RevisionConstraints {
    /// Collects the constraints on etcd revisions that the completed operations imply. Of
    /// indeterminate operations, only the requests are used.
    pub(super) fn new(all: &[(&RequestResponse, RealTimeInterval)], any_lease: bool) -> Self {
        let mut facts = Self { any_lease, ..Self::default() };
        all.iter().for_each(|(exchange, _)| facts.record_puts(&exchange.request));
        let mut reached = Vec::new();
        for (exchange, span) in all {
            if let Request::Txn { conditions, .. } = &exchange.request {
                let range = conditions.iter().filter_map(|one| Some((one.key, one.revision?)));
                facts.expected.extend(range);
            }
            if let Request::Compact(revision) = exchange.request {
                facts.last = facts.last.max(revision);
            }
            let Some(returned) = span.returned else { continue };
            facts.last_completion = facts.last_completion.max(returned);
            facts.uses_old_revisions |= match &exchange.request {
                Request::Range(range) => range.revision > 0,
                request => matches!(request, Request::Compact(_)),
            };
            let revision = match (&exchange.request, &exchange.response) {
                (Request::Compact(revision), Response::Received { .. }) => *revision,
                (_, Response::Missing { revision } | Response::Received { revision, .. }) => {
                    *revision
                }
                _ => continue,
            };
            reached.push((revision, returned));
            if let Response::Received { succeeded, results, .. } = &exchange.response {
                facts.record_results(&exchange.request, results, revision);
                let makes = puts(exchange).filter(|_| revision > 0);
                if let (Request::Txn { conditions, .. }, true) = (&exchange.request, *succeeded) {
                    let until = revision.saturating_sub(u32::from(makes.is_some()));
                    let found = conditions.iter().filter_map(|one| Some((one.key, one.revision?)));
                    found.for_each(|(key, since)| facts.record_unchanged(key, since, until));
                }
                makes.map(|puts| facts.created.entry(revision).or_insert(puts));
            }
        }
        facts.finish(reached);
        facts
    }

    /// Records the keys and values that `request` may put, which are the only ones that can be
    /// observed.
    fn record_puts(&mut self, request: &Request) {
        let Request::Txn { success, failure, .. } = request else { return };
        for step in success.iter().chain(failure) {
            if let TxnOp::Put { key, value, .. } = step {
                self.last_seen.entry((*key, *value)).or_default();
                self.last_seen.entry((*key, UNOBSERVED)).or_default();
            }
        }
    }

    /// Records what the results of a request reveal about the keys at `revision`.
    fn record_results(&mut self, request: &Request, results: &[OpResult], revision: u32) {
        let (keys_only, revision) = match request {
            Request::Range(range) if range.revision > 0 => (range.keys_only, range.revision),
            Request::Range(range) => (range.keys_only, revision),
            _ => (false, revision),
        };
        for one in results.iter().flat_map(|found| &found.kvs) {
            self.record_observed(one, keys_only);
            self.record_unchanged(one.key, one.revision, revision);
            if one.version > 0 {
                self.versions.entry(one.key).or_default().push((one.revision, one.version));
            }
        }
    }

    fn record_unchanged(&mut self, key: u32, since: u32, until: u32) {
        if since > 0 && since < until {
            self.unchanged.entry(key).or_default().push((since, until));
        }
    }

    fn record_observed(&mut self, one: &KeyValue, keys_only: bool) {
        let pair = (one.key, if keys_only { UNOBSERVED } else { one.value });
        // A value that no request put yields no fact.
        let Some(last) = self.last_seen.get_mut(&pair) else { return };
        *last = one.revision.max(*last);
        let pairs = self.observed.entry(one.revision).or_default();
        if !pairs.contains(&pair) {
            pairs.push(pair);
        }
    }

    fn finish(&mut self, mut reached: Vec<(u32, u32)>) {
        self.compare_versions();
        for spans in self.unchanged.values_mut() {
            spans.sort_unstable();
            let mut last = 0;
            for (_, until) in spans {
                last = last.max(*until);
                *until = last;
            }
        }
        reached.sort_unstable();
        let mut first = u32::MAX;
        for (_, position) in reached.iter_mut().rev() {
            first = first.min(*position);
            *position = first;
        }
        self.last = self.last.max(reached.last().map_or(0, |(revision, _)| *revision));
        let known = |revision: &u32| {
            self.created.contains_key(revision) || self.observed.contains_key(revision)
        };
        let blank = (2..=self.last).rev().filter(|revision| !known(revision));
        self.blank = blank.take(MAX_BLANK_REVISIONS).collect();
        self.reached = reached;
    }

    /// Marks the revision ranges in which the observed versions of a key rule out any put by a
    /// request without a response.
    fn compare_versions(&mut self) {
        let mut made: Vec<u32> = self.created.keys().copied().collect();
        made.sort_unstable();
        let mut puts: FastHashMap<u32, Vec<u32>> = FastHashMap::default();
        for revision in &made {
            for (key, _) in &self.created[revision] {
                puts.entry(*key).or_default().push(*revision);
            }
        }
        self.puts = puts;
        for (key, mut known) in std::mem::take(&mut self.versions) {
            known.sort_unstable();
            known.dedup();
            let puts = self.puts.get(&key).cloned().unwrap_or_default();
            for two in known.windows(2) {
                let [(since, old), (until, new)] = [two[0], two[1]];
                let between = |all: &[u32]| {
                    let before = |revision| all.partition_point(|one| *one <= revision) as u32;
                    before(until) - before(since)
                };
                let (claimed, free) = (between(&puts), until - since - between(&made));
                // If the version exceeds the number of possible puts in the range, the key was not
                // deleted in it.
                let stayed = new > claimed.saturating_add(free);
                let unclaimed = new.checked_sub(old.saturating_add(claimed));
                match unclaimed.filter(|_| stayed) {
                    Some(0) => self.record_unchanged(key, since, until),
                    Some(1) if !self.created.contains_key(&until) => {
                        self.record_unchanged(key, since, until - 1)
                    }
                    _ => {}
                }
            }
        }
    }

    /// Returns whether an indeterminate operation can have created `revision`.
    pub(super) fn is_unclaimed(&self, revision: u32) -> bool {
        revision <= self.last && !self.created.contains_key(&revision)
    }

    /// Returns whether an indeterminate operation can have created `revision` with the values that
    /// `put` gives for each key.
    pub(super) fn allows_puts(&self, revision: u32, put: impl Fn(u32) -> Option<u32>) -> bool {
        let fits = |(key, value): &(u32, u32)| {
            put(*key).is_some_and(|found| *value == UNOBSERVED || found == *value)
        };
        self.is_unclaimed(revision)
            && self.observed.get(&revision).is_none_or(|pairs| pairs.iter().all(fits))
    }

    /// Returns whether `key` can have changed in `revision`.
    pub(super) fn may_change(&self, key: u32, revision: u32) -> bool {
        let Some(spans) = self.unchanged.get(&key) else { return true };
        let before = spans.partition_point(|(since, _)| *since < revision);
        before.checked_sub(1).is_none_or(|at| spans[at].1 < revision)
    }

    /// Returns whether a key-value pair read at an old revision matches the request that created
    /// its mod revision.
    pub(super) fn agrees(&self, returned: &KeyValue, keys_only: bool) -> bool {
        let Some(puts) = self.created.get(&returned.revision) else { return true };
        puts.iter()
            .any(|(key, value)| *key == returned.key && (keys_only || *value == returned.value))
    }

    /// Returns whether any read returned `value` for `key` together with its mod revision.
    pub(super) fn is_value_observed(&self, key: u32, value: u32) -> bool {
        self.last_seen.get(&(key, value)).is_some_and(|last| *last > 0)
    }

    /// Returns whether a read returned any key with this mod revision, or a transaction compares
    /// the mod revision of `key` with it.
    pub(super) fn is_revision_observed(&self, key: u32, revision: u32) -> bool {
        self.observed.contains_key(&revision) || self.expected.contains(&(key, revision))
    }

    /// Returns an upper bound on the highest unobserved revision that `request` can have created,
    /// or 0 if there is none.
    fn last_blank(&self, request: &Request) -> u32 {
        let Request::Txn { conditions, success, failure } = request else { return 0 };
        let writes = |steps: &[TxnOp], revision| {
            let fits = |step: &TxnOp| match step {
                TxnOp::Put { key, .. } => self.may_change(*key, revision),
                _ => true,
            };
            let changes = |step: &TxnOp| match step {
                TxnOp::Put { .. } => true,
                TxnOp::Delete { key } => self.may_change(*key, revision),
                TxnOp::Range(_) => false,
            };
            steps.iter().all(fits) && steps.iter().any(changes)
        };
        // A key keeps its mod revision until the next put to it.
        let holds = |condition: &TxnCondition, revision| {
            let since = condition.revision.filter(|since| *since > 0);
            let puts = self.puts.get(&condition.key);
            since.zip(puts).is_none_or(|(since, puts)| {
                let next = puts.get(puts.partition_point(|put| *put <= since));
                since < revision && next.is_none_or(|next| revision < *next)
            })
        };
        let fits = |revision: &&u32| {
            writes(success, **revision) && conditions.iter().all(|one| holds(one, **revision))
                || !conditions.is_empty() && writes(failure, **revision)
        };
        let unknown = self.blank.last().filter(|_| self.blank.len() == MAX_BLANK_REVISIONS);
        self.blank.iter().find(fits).or(unknown).copied().unwrap_or(0)
    }

    /// Returns the event index of the last completion that can depend on an indeterminate request,
    /// or 0 if none can. For a write, it is the first by which the store has reached every revision
    /// that the request can have created.
    pub(super) fn matters_until(&self, exchange: &RequestResponse) -> u32 {
        let latest = match (&exchange.request, &exchange.response) {
            (Request::Range(_) | Request::Defragment, _) => return 0,
            (Request::Compact(_), _) if !self.uses_old_revisions => return 0,
            (Request::Grant(_), _) if self.any_lease => return 0,
            (Request::Compact(_) | Request::Grant(_), _) => return self.last_completion,
            (_, Response::Missing { revision } | Response::Received { revision, .. })
                if *revision > 0 =>
            {
                *revision
            }
            (Request::Revoke(_), _) => return self.last_completion,
            (Request::Txn { success, failure, .. }, _) => {
                let seen = |step: &TxnOp| match step {
                    TxnOp::Put { key, value, .. } => {
                        let last = |value| self.last_seen.get(&(*key, value)).copied();
                        last(*value).max(last(UNOBSERVED)).unwrap_or(0)
                    }
                    _ => 0,
                };
                let seen = success.iter().chain(failure).map(seen).max().unwrap_or(0);
                seen.max(self.last_blank(&exchange.request))
            }
        };
        if latest == 0 {
            return 0;
        }
        let at = self.reached.partition_point(|(revision, _)| *revision < latest);
        self.reached.get(at).map_or(self.last_completion, |(_, position)| *position)
    }
}
