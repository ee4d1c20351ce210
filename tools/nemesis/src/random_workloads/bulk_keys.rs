//! The part of a randomised test round that works on a large set of numbered keys: writes,
//! paginated reads and long transactions, with their checks.

use std::sync::Arc;
use std::sync::atomic::Ordering::SeqCst;
use std::time::{Duration, Instant};

use quorate_etcd_api::proto::etcdserverpb::compare::{CompareTarget, TargetUnion};
use quorate_etcd_api::proto::etcdserverpb::request_op::Request;
use quorate_etcd_api::proto::etcdserverpb::response_op::Response;
use quorate_etcd_api::proto::etcdserverpb::{
    Compare, DeleteRangeRequest, PutRequest, RangeRequest, RangeResponse, RequestOp, TxnRequest,
    TxnResponse,
};
use tokio::time::sleep;

use super::shared_round_state::{
    CheckResult, SharedWorkloadState, kv, lock, prefix_range, refused, revision,
};
use super::workload_spec::{SeededRng, TXN_OPS_MAX};
use super::{WorkloadTaskSet, join};

/// The prefix of the numbered keys that a randomised workload writes in bulk.
pub(super) const DATA: &str = "data";

pub(super) fn key(number: u64) -> Vec<u8> {
    format!("{DATA}/{number:07}").into()
}

pub(super) fn number(key: &[u8]) -> Option<u64> {
    str::from_utf8(key.get(DATA.len() + 1..)?).ok()?.parse().ok()
}

pub(super) fn put(key: Vec<u8>, value: Vec<u8>, lease: i64) -> RequestOp {
    let put = PutRequest { key, value, lease, ..Default::default() };
    RequestOp { request: Some(Request::RequestPut(put)) }
}

fn read(range: RangeRequest) -> RequestOp {
    RequestOp { request: Some(Request::RequestRange(range)) }
}

fn ranges(answer: &TxnResponse) -> impl Iterator<Item = &RangeResponse> {
    answer.responses.iter().filter_map(|one| match &one.response {
        Some(Response::ResponseRange(range)) => Some(range),
        _ => None,
    })
}

impl SharedWorkloadState {
    /// Returns the number of keys that the test round's initial bulk load has written.
    pub(super) fn keys(&self) -> u64 {
        self.spec.keys.min(lock(&self.written).len() as u64 * self.spec.batch_keys())
    }

    async fn txn(&self, txn: &TxnRequest) -> CheckResult<TxnResponse> {
        let answer = self.retry("a transaction", |to| async { kv(to).txn(txn.clone()).await });
        answer.await?.map_err(refused)
    }

    /// Runs a transaction exactly once despite retries, and returns its revision. The version of a
    /// guard key shows whether it has run.
    async fn txn_exactly_once(
        &self,
        guard: String,
        version: i64,
        mut success: Vec<RequestOp>,
    ) -> CheckResult<i64> {
        let key = guard.clone().into_bytes();
        success.push(put(key.clone(), Vec::new(), 0));
        let compare = vec![Compare {
            key: key.clone(),
            target: CompareTarget::Version.into(),
            target_union: Some(TargetUnion::Version(version - 1)),
            ..Default::default()
        }];
        let failure = vec![read(RangeRequest { key, ..Default::default() })];
        let answer = self.txn(&TxnRequest { compare, success, failure }).await?;
        match ranges(&answer).next().and_then(|range| range.kvs.first()) {
            _ if answer.succeeded => Ok(revision(answer.header)),
            Some(found) if found.version == version && self.spec.faults => Ok(found.mod_revision),
            found => Err(format!("{guard} should be before version {version}, and is {found:?}")),
        }
    }

    /// Writes the next version of a batch of keys. A batch has only one writer at a time.
    async fn write(&self, batch: u64) -> CheckResult {
        let version = lock(&self.written)[batch as usize].len() as i64 + 1;
        let mut puts = Vec::new();
        for number in self.spec.batch(batch) {
            let value = self.spec.value(number, version);
            self.count("bytes written", value.len() as u64);
            puts.push(put(key(number), value, 0));
        }
        self.count("puts", puts.len() as u64);
        let revision = self.txn_exactly_once(format!("guard/{batch}"), version, puts).await?;
        lock(&self.written)[batch as usize].push(revision);
        Ok(())
    }

    /// Performs the initial bulk load: writes each key of the workload once, in order, until all
    /// are written or the time limit passes.
    pub(super) async fn fill(self: &Arc<Self>) -> CheckResult {
        let until = Instant::now() + self.spec.fill_time;
        let writer = |round: Arc<Self>| async move {
            loop {
                let batch = {
                    let mut written = lock(&round.written);
                    let batch = written.len() as u64;
                    if round.spec.batch(batch).is_empty() || Instant::now() > until {
                        return Ok(());
                    }
                    written.push(Vec::new());
                    batch
                };
                round.write(batch).await?;
            }
        };
        // A few writers would not load a million keys in time.
        let writers = self.spec.writers.max(self.spec.keys / 40_000);
        join((0..writers).map(|_| writer(self.clone())).collect()).await
    }

    /// Overwrites the batches of keys assigned to the client `writer`, until they have all their
    /// versions or the workload stops. Only every third batch is overwritten if keys have at most
    /// two versions.
    pub(super) async fn overwrite(self: Arc<Self>, writer: u64) -> CheckResult {
        let batches = lock(&self.written).len() as u64;
        let stride = if self.spec.versions > 2 { 1 } else { 3 };
        let own = (writer * stride..batches).step_by((self.spec.writers * stride) as usize);
        for batch in (1..self.spec.versions).flat_map(|_| own.clone()) {
            if self.is_running() {
                self.write(batch).await?;
            }
        }
        Ok(())
    }

    /// Checks the response to a paginated range read that starts at key number `first` against the
    /// writes acknowledged up to revision `at`.
    fn check_page(&self, page: &RangeResponse, first: u64, limit: u64, at: i64) -> CheckResult {
        let rest = self.keys() - first;
        let found = (page.count as u64, page.kvs.len() as u64, page.more);
        let expected = (rest, rest.min(limit), rest > limit);
        if found != expected {
            return Err(format!(
                "a page has (count, keys, more) {found:?} instead of {expected:?}"
            ));
        }
        for (number, found) in (first..).zip(&page.kvs) {
            let (known, next) = {
                let written = lock(&self.written);
                let revisions = &written[(number / self.spec.batch_keys()) as usize];
                let of = |version: i64| revisions.get((version - 1) as usize).copied();
                (of(found.version), of(found.version + 1))
            };
            if found.key != key(number)
                || found.value != self.spec.value(number, found.version)
                || found.mod_revision > at
                || known.is_some_and(|known| known != found.mod_revision)
                || next.is_some_and(|next| next <= at)
            {
                return Err(format!(
                    "key {number} is wrong at revision {at}: version {} of revision {}; \
                     acknowledged were {known:?} and then {next:?}",
                    found.version, found.mod_revision
                ));
            }
        }
        Ok(())
    }

    /// Reads up to `limit` keys from key number `first` on, at revision `at` or at the current one
    /// if that is 0, and checks them against the acknowledged writes.
    async fn page(self: Arc<Self>, first: u64, limit: u64, at: i64) -> CheckResult {
        let range = RangeRequest {
            key: key(first),
            limit: limit as i64,
            revision: at,
            ..prefix_range(DATA)
        };
        let Some(page) = self.range(&range).await? else { return Ok(()) };
        self.count("pages", 1);
        self.check_page(&page, first, limit, if at == 0 { revision(page.header) } else { at })
    }

    /// Repeatedly issues and checks many concurrent paginated range reads, half of them at an
    /// earlier revision.
    pub(super) async fn pages(self: Arc<Self>) -> CheckResult {
        let mut random = SeededRng::new(self.spec.seed, 1);
        let mut earlier = vec![self.revision().await?];
        while self.is_running() {
            let mut tasks = WorkloadTaskSet::new();
            for _ in 0..self.spec.pages {
                let fixed = earlier[random.below(earlier.len() as u64) as usize];
                let limit = random.size(self.spec.page_keys().min(500));
                let at = if random.coin() { fixed } else { 0 };
                tasks.spawn(self.clone().page(random.below(self.keys()), limit, at));
            }
            join(tasks).await?;
            earlier.push(self.revision().await?);
            sleep(Duration::from_millis(random.below(500))).await;
        }
        Ok(())
    }

    /// Repeatedly sends etcd transactions of up to 127 reads and checks their results. Half of them
    /// also write, and so go through the replicated log.
    pub(super) async fn long_transactions(self: Arc<Self>) -> CheckResult {
        let mut random = SeededRng::new(self.spec.seed, 2);
        let reads = self.spec.page_keys().min(TXN_OPS_MAX - 1);
        while self.is_running() {
            let firsts: Vec<u64> = (0..reads).map(|_| random.below(self.keys())).collect();
            let page =
                |first: &u64| RangeRequest { key: key(*first), limit: 1, ..prefix_range(DATA) };
            let mut success: Vec<_> = firsts.iter().map(page).map(read).collect();
            success.extend(random.coin().then(|| put("long".into(), Vec::new(), 0)));
            let answer = self.txn(&TxnRequest { success, ..Default::default() }).await?;
            if ranges(&answer).count() != firsts.len() {
                return Err("a transaction has not answered each of its reads".into());
            }
            for (first, page) in firsts.iter().zip(ranges(&answer)) {
                self.check_page(page, *first, 1, revision(answer.header))?;
            }
            self.count("long transactions", 1);
            sleep(Duration::from_millis(random.below(500))).await;
        }
        Ok(())
    }

    /// Reads back and checks every key, while no writer is active.
    pub(super) async fn scan(self: &Arc<Self>) -> CheckResult {
        if self.deleted.load(SeqCst) > 0 {
            let (left, _) = self.keys_in(DATA).await?;
            return if left == 0 { Ok(()) } else { Err(format!("{left} deleted keys are there")) };
        }
        let newest = lock(&self.written).iter().flatten().copied().max().unwrap_or(0);
        if self.revision().await? < newest {
            return Err(format!("the acknowledged revision {newest} is lost"));
        }
        let limit = self.spec.page_keys();
        for first in (0..self.keys()).step_by(limit as usize) {
            self.clone().page(first, limit, 0).await?;
        }
        self.count("keys read back", self.keys());
        Ok(())
    }

    /// Deletes all bulk-loaded keys of the workload with one request, and records the revision of
    /// the deletion.
    pub(super) async fn delete(&self) -> CheckResult {
        let RangeRequest { key, range_end, .. } = prefix_range(DATA);
        let delete = DeleteRangeRequest { key, range_end, prev_kv: false };
        let delete = RequestOp { request: Some(Request::RequestDeleteRange(delete)) };
        self.deleted
            .store(self.txn_exactly_once("guard/delete".into(), 1, vec![delete]).await?, SeqCst);
        self.count("keys deleted", self.keys());
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use quorate_etcd_api::proto::mvccpb::KeyValue;

    use super::super::workload_spec::RandomWorkloadSpec;
    use super::{RangeResponse, SharedWorkloadState, key, lock};

    #[test]
    fn a_stale_or_wrong_page_is_found() {
        let shape = RandomWorkloadSpec {
            keys: 1,
            value_bytes: 8,
            sizes_vary: false,
            ..RandomWorkloadSpec::draw(1, true)
        };
        let round =
            SharedWorkloadState::new(shape.clone(), Vec::new()).expect("there is no address");
        lock(&round.written).push(vec![5, 9]);
        let value = shape.value(0, 1);
        let first =
            KeyValue { key: key(0), value, version: 1, mod_revision: 5, ..Default::default() };
        let holds = |kvs: Vec<KeyValue>, at| {
            round
                .check_page(&RangeResponse { kvs, count: 1, ..Default::default() }, 0, 1, at)
                .is_ok()
        };
        assert!(holds(vec![first.clone()], 8));
        assert!(!holds(vec![first.clone()], 9), "it was overwritten");
        assert!(!holds(vec![first.clone()], 4), "it was not written yet");
        assert!(!holds(vec![KeyValue { mod_revision: 6, ..first.clone() }], 8));
        assert!(!holds(vec![KeyValue { value: shape.value(0, 2), ..first }], 8));
        assert!(!holds(Vec::new(), 8));
    }
}
