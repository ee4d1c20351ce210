//! The facts about revisions of etcd that answers tell, whatever the order of the operations was.
//!
//! Each revision is made by one request. So a request without a response can have made only a
//! revision that no response claims, and must have put there what anybody saw of that revision.

use std::collections::{HashMap, HashSet};

use rustc_hash::FxBuildHasher;

use crate::models::etcd::requests::{
    Condition, Exchange, Found, Request, Response, Shown, Step, UNSEEN,
};
use crate::search::Span;

type Map<K, V> = HashMap<K, V, FxBuildHasher>;

/// The most revisions of which it is looked at whether a request can have made them.
const BLANK_MAX: usize = 256;

#[derive(Default)]
pub(super) struct Told {
    /// Revisions that a response claims to have made, with the keys and values put there.
    made: Map<u32, Vec<(u32, u32)>>,
    /// For each key, the revisions that a response claims to have put, in order.
    puts: Map<u32, Vec<u32>>,
    /// The keys and values that were seen with a mod revision.
    seen: Map<u32, Vec<(u32, u32)>>,
    /// All keys and values that anybody put, with the last revision that was seen of them, or 0.
    last_seen: Map<(u32, u32), u32>,
    /// For each key, revisions between which it was not changed: behind the first, up to the
    /// second. They are in order, and the second is the greatest so far.
    same: Map<u32, Vec<(u32, u32)>>,
    /// For each key, revisions at which its version is known.
    versions: Map<u32, Vec<(u32, u32)>>,
    /// Keys and mod revisions that a transaction asks about.
    expected: HashSet<(u32, u32), FxBuildHasher>,
    /// The last revision that matters to anybody.
    last: u32,
    /// The last ones that nobody claims and nobody saw anything of, from the last on.
    blank: Vec<u32>,
    /// Revisions in order, each with the first answer behind which the store must have it.
    reached: Vec<(u32, u32)>,
    last_answer: u32,
    /// Somebody compacted, or read a revision of the past.
    looks_back: bool,
    /// A lease may be there without its grant: not all requests have to be explained.
    pub(super) any_lease: bool,
}

/// What a transaction put, as its response says; none if it made no revision.
fn puts(exchange: &Exchange) -> Option<Vec<(u32, u32)>> {
    let put = |(step, _): (&Step, &Found)| match step {
        Step::Put { key, value, .. } => Some((*key, *value)),
        _ => None,
    };
    let puts: Vec<(u32, u32)> = exchange.taken().filter_map(put).collect();
    let changed = !puts.is_empty() || exchange.taken().any(|(_, found)| found.deleted > 0);
    changed.then_some(puts)
}

impl Told {
    /// What the answers to some exchanges tell. Those without an answer may only ask.
    pub(super) fn new(all: &[(&Exchange, Span)], any_lease: bool) -> Self {
        let mut told = Self { any_lease, ..Self::default() };
        all.iter().for_each(|(exchange, _)| told.enter_puts(&exchange.request));
        let mut reached = Vec::new();
        for (exchange, span) in all {
            if let Request::Txn { conditions, .. } = &exchange.request {
                let asked = conditions.iter().filter_map(|one| Some((one.key, one.revision?)));
                told.expected.extend(asked);
            }
            if let Request::Compact(revision) = exchange.request {
                told.last = told.last.max(revision);
            }
            let Some(returned) = span.returned else { continue };
            told.last_answer = told.last_answer.max(returned);
            told.looks_back |= match &exchange.request {
                Request::Range(asked) => asked.revision > 0,
                request => matches!(request, Request::Compact(_)),
            };
            let revision = match (&exchange.request, &exchange.response) {
                (Request::Compact(revision), Response::Seen { .. }) => *revision,
                (_, Response::Unseen { revision } | Response::Seen { revision, .. }) => *revision,
                _ => continue,
            };
            reached.push((revision, returned));
            if let Response::Seen { succeeded, results, .. } = &exchange.response {
                told.enter_results(&exchange.request, results, revision);
                let makes = puts(exchange).filter(|_| revision > 0);
                if let (Request::Txn { conditions, .. }, true) = (&exchange.request, *succeeded) {
                    let until = revision.saturating_sub(u32::from(makes.is_some()));
                    let found = conditions.iter().filter_map(|one| Some((one.key, one.revision?)));
                    found.for_each(|(key, since)| told.keep(key, since, until));
                }
                makes.map(|puts| told.made.entry(revision).or_insert(puts));
            }
        }
        told.order(reached);
        told
    }

    /// Enters what can be seen at all.
    fn enter_puts(&mut self, request: &Request) {
        let Request::Txn { success, failure, .. } = request else { return };
        for step in success.iter().chain(failure) {
            if let Step::Put { key, value, .. } = step {
                self.last_seen.entry((*key, *value)).or_default();
                self.last_seen.entry((*key, UNSEEN)).or_default();
            }
        }
    }

    /// Enters what a response shows of the keys at a revision.
    fn enter_results(&mut self, request: &Request, results: &[Found], revision: u32) {
        let (keys_only, revision) = match request {
            Request::Range(asked) if asked.revision > 0 => (asked.keys_only, asked.revision),
            Request::Range(asked) => (asked.keys_only, revision),
            _ => (false, revision),
        };
        for one in results.iter().flat_map(|found| &found.shown) {
            self.show(one, keys_only);
            self.keep(one.key, one.revision, revision);
            if one.version > 0 {
                self.versions.entry(one.key).or_default().push((one.revision, one.version));
            }
        }
    }

    fn keep(&mut self, key: u32, since: u32, until: u32) {
        if since > 0 && since < until {
            self.same.entry(key).or_default().push((since, until));
        }
    }

    fn show(&mut self, one: &Shown, keys_only: bool) {
        let pair = (one.key, if keys_only { UNSEEN } else { one.value });
        // What nobody put explains nothing.
        let Some(last) = self.last_seen.get_mut(&pair) else { return };
        *last = one.revision.max(*last);
        let pairs = self.seen.entry(one.revision).or_default();
        if !pairs.contains(&pair) {
            pairs.push(pair);
        }
    }

    fn order(&mut self, mut reached: Vec<(u32, u32)>) {
        self.compare_versions();
        for spans in self.same.values_mut() {
            spans.sort_unstable();
            let mut last = 0;
            for (_, until) in spans {
                last = last.max(*until);
                *until = last;
            }
        }
        reached.sort_unstable();
        let mut first = u32::MAX;
        for (_, place) in reached.iter_mut().rev() {
            first = first.min(*place);
            *place = first;
        }
        self.last = self.last.max(reached.last().map_or(0, |(revision, _)| *revision));
        let known =
            |revision: &u32| self.made.contains_key(revision) || self.seen.contains_key(revision);
        let blank = (2..=self.last).rev().filter(|revision| !known(revision));
        self.blank = blank.take(BLANK_MAX).collect();
        self.reached = reached;
    }

    /// Finds where the versions of a key leave no room for a put that nobody claims.
    fn compare_versions(&mut self) {
        let mut made: Vec<u32> = self.made.keys().copied().collect();
        made.sort_unstable();
        let mut puts: Map<u32, Vec<u32>> = Map::default();
        for revision in &made {
            for (key, _) in &self.made[revision] {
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
                // With fewer puts than versions, the key was there all the time.
                let stayed = new > claimed.saturating_add(free);
                let unclaimed = new.checked_sub(old.saturating_add(claimed));
                match unclaimed.filter(|_| stayed) {
                    Some(0) => self.keep(key, since, until),
                    Some(1) if !self.made.contains_key(&until) => self.keep(key, since, until - 1),
                    _ => {}
                }
            }
        }
    }

    /// True if an operation that nobody needs can have made a revision.
    pub(super) fn is_free(&self, revision: u32) -> bool {
        revision <= self.last && !self.made.contains_key(&revision)
    }

    /// True if an operation that nobody needs can have made a revision with these puts.
    pub(super) fn allows(&self, revision: u32, put: impl Fn(u32) -> Option<u32>) -> bool {
        let fits = |(key, value): &(u32, u32)| {
            put(*key).is_some_and(|found| *value == UNSEEN || found == *value)
        };
        self.is_free(revision)
            && self.seen.get(&revision).is_none_or(|pairs| pairs.iter().all(fits))
    }

    /// True if a key can have been changed in a revision.
    pub(super) fn lets_change(&self, key: u32, revision: u32) -> bool {
        let Some(spans) = self.same.get(&key) else { return true };
        let before = spans.partition_point(|(since, _)| *since < revision);
        before.checked_sub(1).is_none_or(|at| spans[at].1 < revision)
    }

    /// True if an answer to a read of the past agrees with the request that made what it shows.
    pub(super) fn agrees(&self, shown: &Shown, keys_only: bool) -> bool {
        let Some(puts) = self.made.get(&shown.revision) else { return true };
        puts.iter().any(|(key, value)| *key == shown.key && (keys_only || *value == shown.value))
    }

    /// True if anybody saw this value of a key.
    pub(super) fn shows(&self, key: u32, value: u32) -> bool {
        self.last_seen.get(&(key, value)).is_some_and(|last| *last > 0)
    }

    /// True if it makes a difference that a key has this mod revision.
    pub(super) fn tells(&self, key: u32, revision: u32) -> bool {
        self.seen.contains_key(&revision) || self.expected.contains(&(key, revision))
    }

    /// The last revision that nobody saw anything of and that a request can have made, or one
    /// behind it; 0 if there is none.
    fn last_blank(&self, request: &Request) -> u32 {
        let Request::Txn { conditions, success, failure } = request else { return 0 };
        let writes = |steps: &[Step], revision| {
            let fits = |step: &Step| match step {
                Step::Put { key, .. } => self.lets_change(*key, revision),
                _ => true,
            };
            let changes = |step: &Step| match step {
                Step::Put { .. } => true,
                Step::Delete { key } => self.lets_change(*key, revision),
                Step::Range(_) => false,
            };
            steps.iter().all(fits) && steps.iter().any(changes)
        };
        // A key keeps its mod revision until somebody puts it again.
        let holds = |condition: &Condition, revision| {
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
        let unknown = self.blank.last().filter(|_| self.blank.len() == BLANK_MAX);
        self.blank.iter().find(fits).or(unknown).copied().unwrap_or(0)
    }

    /// The place of the last answer that can depend on a request without one: the first behind
    /// which the store has every revision that the request can have made.
    pub(super) fn matters_until(&self, exchange: &Exchange) -> u32 {
        let latest = match (&exchange.request, &exchange.response) {
            (Request::Range(_) | Request::Defragment, _) => return 0,
            (Request::Compact(_), _) if !self.looks_back => return 0,
            (Request::Grant(_), _) if self.any_lease => return 0,
            (Request::Compact(_) | Request::Grant(_), _) => return self.last_answer,
            (_, Response::Unseen { revision } | Response::Seen { revision, .. })
                if *revision > 0 =>
            {
                *revision
            }
            (Request::Revoke(_), _) => return self.last_answer,
            (Request::Txn { success, failure, .. }, _) => {
                let seen = |step: &Step| match step {
                    Step::Put { key, value, .. } => {
                        let last = |value| self.last_seen.get(&(*key, value)).copied();
                        last(*value).max(last(UNSEEN)).unwrap_or(0)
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
        self.reached.get(at).map_or(self.last_answer, |(_, place)| *place)
    }
}
