//! The state of the etcd model (revision, keys and leases) as a flat vector of integers, and its
//! transitions.

use crate::models::etcd::requests::{
    KeyValue, OpResult, RangeRequest, Request, RequestResponse, Response, TxnCondition, TxnOp,
    UNOBSERVED,
};
use crate::models::etcd::revision_constraints::RevisionConstraints;

/// An etcd state: the current revision, the revision after that of the last compaction (0 if there
/// was none), [`CELL_LEN`] integers per key, and then the granted leases.
pub(super) type EtcdState = Vec<u32>;

/// The number of integers that precede the first key in an encoded etcd state: the current revision
/// and the one after that of the last compaction.
const HEADER_LEN: usize = 2;
/// The number of integers per key: value, mod revision, version and lease. A key with mod revision
/// 0 is absent.
const CELL_LEN: usize = 4;

/// Returns the value, mod revision, version and lease of each key.
pub(super) fn cells(state: &EtcdState, keys: usize) -> impl Iterator<Item = &[u32]> {
    state[HEADER_LEN..HEADER_LEN + CELL_LEN * keys].chunks_exact(CELL_LEN)
}

/// An etcd model state to which one request is being applied, with the constraints on revisions
/// that the history's responses imply.
pub(super) struct EtcdStateTransition<'s> {
    facts: &'s RevisionConstraints,
    /// The index in the encoded state vector at which the keys end and the leases begin.
    end: usize,
    before: &'s EtcdState,
    state: EtcdState,
}

impl<'s> EtcdStateTransition<'s> {
    /// Returns the initial state: no keys, at revision 1.
    pub(super) fn start(keys: usize) -> EtcdState {
        let mut start = vec![0; HEADER_LEN + CELL_LEN * keys];
        start[0] = 1;
        start
    }

    pub(super) fn new(facts: &'s RevisionConstraints, keys: usize, before: &'s EtcdState) -> Self {
        Self { facts, end: HEADER_LEN + CELL_LEN * keys, before, state: before.clone() }
    }

    /// Applies a request and returns the new state, or `None` if its response is illegal here.
    /// Unless `is_required`, the request is also pruned where other responses contradict the
    /// revision that it would create.
    pub(super) fn apply(
        mut self,
        exchange: &RequestResponse,
        is_required: bool,
    ) -> Option<EtcdState> {
        let RequestResponse { request, response } = exchange;
        let results = match response {
            Response::Received { results, .. } => Some(&results[..]),
            _ => None,
        };
        match request {
            Request::Defragment => return Some(self.state),
            Request::Compact(revision) => return self.compact(*revision, response),
            _ if matches!(
                response,
                Response::Compacted | Response::FutureRevision | Response::Refused
            ) =>
            {
                return Some(self.state);
            }
            Request::Range(range) => {
                let result = results.and_then(<[OpResult]>::first);
                result
                    .is_none_or(|result| self.is_legal_range_result(range, result))
                    .then_some(())?;
            }
            Request::Txn { conditions, success, failure } => {
                let holds = conditions.iter().all(|one| self.holds(one));
                if matches!(response, Response::Received { succeeded, .. } if *succeeded != holds) {
                    return None;
                }
                self.run_txn_ops(if holds { success } else { failure }, results)?;
                if *response == (Response::Missing { revision: 0 }) {
                    self.merge_unobserved_revisions();
                }
            }
            Request::Grant(lease) => self.grant(*lease),
            Request::Revoke(lease) => self.revoke(*lease),
        }
        let after = self.state[0];
        if let Response::Received { revision, .. } | Response::Missing { revision } = response
            && *revision != 0
            && *revision != after
        {
            return None;
        }
        (is_required || after == self.before[0] || self.is_allowed()).then_some(self.state)
    }

    /// Returns whether the revision just created is consistent with all responses in the history.
    fn is_allowed(&self) -> bool {
        let revision = self.state[0];
        let put = |key: u32| {
            let cell = self.cell(key);
            (cell[1] == revision).then_some(cell[0])
        };
        let now = self.state[HEADER_LEN..self.end].chunks_exact(CELL_LEN);
        let mut both = (0..).zip(self.before[HEADER_LEN..self.end].chunks_exact(CELL_LEN).zip(now));
        self.facts.allows_puts(revision, put)
            && both.all(|(key, (old, new))| old == new || self.facts.may_change(key, revision))
    }

    fn at(key: u32) -> usize {
        HEADER_LEN + CELL_LEN * key as usize
    }

    /// Returns the value, mod revision, version and lease of `key`.
    fn cell(&self, key: u32) -> &[u32] {
        &self.state[Self::at(key)..][..CELL_LEN]
    }

    fn holds(&self, condition: &TxnCondition) -> bool {
        let cell = self.cell(condition.key);
        match condition.revision {
            Some(revision) => cell[1] == revision,
            None => cell[2] == condition.version,
        }
    }

    /// Executes the operations of a transaction. All its puts share the next revision.
    fn run_txn_ops(&mut self, steps: &[TxnOp], results: Option<&[OpResult]>) -> Option<()> {
        if results.is_some_and(|results| results.len() != steps.len()) {
            return None;
        }
        let revision = self.state[0].saturating_add(1);
        let mut changed = false;
        for (number, step) in steps.iter().enumerate() {
            let result = results.map(|results| &results[number]);
            match *step {
                TxnOp::Range(ref range) => {
                    result
                        .is_none_or(|result| self.matches_current_range(range, result, true))
                        .then_some(())?;
                }
                TxnOp::Put { key, value, lease } => {
                    // etcd rejects the whole transaction if a put names a missing lease.
                    let present = self.state[self.end..].binary_search(&lease).is_ok();
                    if lease != 0 && !present && !self.facts.any_lease {
                        return None;
                    }
                    let version = self.cell(key)[2].saturating_add(1);
                    let cell = [value, revision, version, lease];
                    self.state[Self::at(key)..][..CELL_LEN].copy_from_slice(&cell);
                    changed = true;
                }
                TxnOp::Delete { key } => {
                    let present = self.cell(key)[1] != 0;
                    if result.is_some_and(|result| result.deleted != u32::from(present)) {
                        return None;
                    }
                    self.state[Self::at(key)..][..CELL_LEN].fill(0);
                    changed |= present;
                }
            }
        }
        self.state[0] += u32::from(changed);
        Some(())
    }

    /// Replaces new mod revisions that no operation observes or compares by one placeholder, so
    /// that equivalent states merge.
    fn merge_unobserved_revisions(&mut self) {
        let (before, after) = (self.before[0], self.state[0]);
        for (key, cell) in (0..).zip(self.state[HEADER_LEN..self.end].chunks_exact_mut(CELL_LEN)) {
            if after > before && cell[1] == after && !self.facts.is_revision_observed(key, after) {
                cell[1] = UNOBSERVED;
            }
        }
    }

    fn grant(&mut self, lease: u32) {
        if let Err(at) = self.state[self.end..].binary_search(&lease)
            && lease != 0
        {
            self.state.insert(self.end + at, lease);
        }
    }

    /// Revokes a lease and deletes its keys in one revision.
    fn revoke(&mut self, lease: u32) {
        if lease == 0 {
            return;
        }
        if let Ok(at) = self.state[self.end..].binary_search(&lease) {
            self.state.remove(self.end + at);
        }
        let cells = self.state[HEADER_LEN..self.end].chunks_exact_mut(CELL_LEN);
        let held: Vec<&mut [u32]> = cells.filter(|cell| cell[3] == lease).collect();
        let changed = !held.is_empty();
        held.into_iter().for_each(|cell| cell.fill(0));
        self.state[0] += u32::from(changed);
    }

    /// Applies a compaction. Any revision from 0 up to the current one can be compacted, each at
    /// most once.
    fn compact(mut self, revision: u32, response: &Response) -> Option<EtcdState> {
        let next = revision.saturating_add(1);
        let (compacted, future) = (next <= self.state[1], revision > self.state[0]);
        let fits = match response {
            Response::Compacted => compacted,
            Response::FutureRevision => future && !compacted,
            Response::Refused | Response::Missing { .. } => true,
            Response::Received { .. } => !compacted && !future,
        };
        if matches!(response, Response::Missing { .. } | Response::Received { .. })
            && !compacted
            && !future
        {
            self.state[1] = next;
        }
        fits.then_some(self.state)
    }

    fn is_legal_range_result(&self, range: &RangeRequest, result: &OpResult) -> bool {
        match range.revision {
            0 => self.matches_current_range(range, result, false),
            revision if revision == self.state[0] => {
                self.matches_current_range(range, result, false)
            }
            revision if revision > self.state[0] || revision + 1 < self.state[1] => false,
            _ => self.matches_past_range(range, result),
        }
    }

    /// Returns whether `result` is the result of the range in the current state. `any_limit`
    /// accepts a truncated result, because ranges in transactions are recorded without their
    /// limits.
    fn matches_current_range(
        &self,
        range: &RangeRequest,
        result: &OpResult,
        any_limit: bool,
    ) -> bool {
        let present = range.keys.clone().filter(|key| self.cell(*key)[1] != 0);
        let mut count = 0;
        for key in present {
            if let Some(returned) = result.kvs.get(count)
                && !(returned.key == key && self.matches_key(returned, range.keys_only))
            {
                return false;
            }
            count += 1;
        }
        let limit = if range.limit == 0 { usize::MAX } else { range.limit as usize };
        let all = result.kvs.len() == count.min(limit);
        let some = any_limit && result.kvs.len() < count;
        (all || some) && result.count as usize == count
    }

    fn matches_key(&self, returned: &KeyValue, keys_only: bool) -> bool {
        let cell = self.cell(returned.key);
        let same = |reported: u32, result: u32| reported == 0 || reported == result;
        (keys_only || returned.value == cell[0])
            && same(returned.revision, cell[1])
            && same(returned.version, cell[2])
    }

    /// Returns whether `result` is a possible result of the range at an earlier revision.
    fn matches_past_range(&self, range: &RangeRequest, result: &OpResult) -> bool {
        let returned = &result.kvs;
        let fits = |one: &KeyValue| {
            range.keys.contains(&one.key)
                && one.revision <= range.revision
                && self.facts.agrees(one, range.keys_only)
        };
        let is_cut = range.limit != 0 && returned.len() == range.limit as usize;
        let last = returned.last().filter(|_| is_cut).map_or(range.keys.end, |last| last.key + 1);
        // The keys that have not changed since the requested revision must all be returned.
        let mut same = (range.keys.start..last).filter(|key| {
            let revision = self.cell(*key)[1];
            revision != 0 && revision <= range.revision
        });
        returned.windows(2).all(|two| two[0].key < two[1].key)
            && returned.iter().all(fits)
            && (is_cut || result.count as usize == returned.len())
            && same.all(|key| {
                let present = returned.binary_search_by_key(&key, |one| one.key);
                present.is_ok_and(|at| self.matches_key(&returned[at], range.keys_only))
            })
    }
}
