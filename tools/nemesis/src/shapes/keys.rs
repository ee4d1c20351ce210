//! The bulk of a round's keys: writes, pages and long transactions, and what they must return.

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

use super::round::{Checked, Round, folder, kv, lock, refused, revision};
use super::shape::{OPERATIONS, Random};
use super::{Tasks, join};

/// The folder of the keys.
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

impl Round {
    /// The number of keys that were loaded.
    pub(super) fn keys(&self) -> u64 {
        self.shape.keys.min(lock(&self.written).len() as u64 * self.shape.batch_keys())
    }

    async fn txn(&self, txn: &TxnRequest) -> Checked<TxnResponse> {
        let answer = self.ask("a transaction", |to| async { kv(to).txn(txn.clone()).await });
        answer.await?.map_err(refused)
    }

    /// Runs operations exactly once, however often they are sent, and returns their revision. The
    /// version of a guard key says whether they have run.
    async fn once(&self, guard: String, version: i64, mut success: Vec<RequestOp>) -> Checked<i64> {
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
            Some(found) if found.version == version && self.shape.faults => Ok(found.mod_revision),
            found => Err(format!("{guard} should be before version {version}, and is {found:?}")),
        }
    }

    /// Writes the next version of a batch of keys. A batch has only one writer at a time.
    async fn write(&self, batch: u64) -> Checked {
        let version = lock(&self.written)[batch as usize].len() as i64 + 1;
        let mut puts = Vec::new();
        for number in self.shape.batch(batch) {
            let value = self.shape.value(number, version);
            self.count("bytes written", value.len() as u64);
            puts.push(put(key(number), value, 0));
        }
        self.count("puts", puts.len() as u64);
        let revision = self.once(format!("guard/{batch}"), version, puts).await?;
        lock(&self.written)[batch as usize].push(revision);
        Ok(())
    }

    /// Writes each key once, in order, as far as the time allows.
    pub(super) async fn fill(self: &Arc<Self>) -> Checked {
        let until = Instant::now() + self.shape.fill_time;
        let writer = |round: Arc<Self>| async move {
            loop {
                let batch = {
                    let mut written = lock(&round.written);
                    let batch = written.len() as u64;
                    if round.shape.batch(batch).is_empty() || Instant::now() > until {
                        return Ok(());
                    }
                    written.push(Vec::new());
                    batch
                };
                round.write(batch).await?;
            }
        };
        // A few writers would not load a million keys in time.
        let writers = self.shape.writers.max(self.shape.keys / 40_000);
        join((0..writers).map(|_| writer(self.clone())).collect()).await
    }

    /// Overwrites the batches of one writer. If no key may be written often, it takes every third.
    pub(super) async fn overwrite(self: Arc<Self>, writer: u64) -> Checked {
        let batches = lock(&self.written).len() as u64;
        let stride = if self.shape.versions > 2 { 1 } else { 3 };
        let own = (writer * stride..batches).step_by((self.shape.writers * stride) as usize);
        for batch in (1..self.shape.versions).flat_map(|_| own.clone()) {
            if self.goes_on() {
                self.write(batch).await?;
            }
        }
        Ok(())
    }

    /// Checks a page that begins at a key against the writes that were acknowledged up to `at`.
    fn check(&self, page: &RangeResponse, first: u64, limit: u64, at: i64) -> Checked {
        let rest = self.keys() - first;
        let found = (page.count as u64, page.kvs.len() as u64, page.more);
        let due = (rest, rest.min(limit), rest > limit);
        if found != due {
            return Err(format!("a page has (count, keys, more) {found:?} instead of {due:?}"));
        }
        for (number, found) in (first..).zip(&page.kvs) {
            let (known, next) = {
                let written = lock(&self.written);
                let revisions = &written[(number / self.shape.batch_keys()) as usize];
                let of = |version: i64| revisions.get((version - 1) as usize).copied();
                (of(found.version), of(found.version + 1))
            };
            if found.key != key(number)
                || found.value != self.shape.value(number, found.version)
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

    /// Reads and checks a page at a revision, or at the current one if that is 0.
    async fn page(self: Arc<Self>, first: u64, limit: u64, at: i64) -> Checked {
        let range =
            RangeRequest { key: key(first), limit: limit as i64, revision: at, ..folder(DATA) };
        let Some(page) = self.range(&range).await? else { return Ok(()) };
        self.count("pages", 1);
        self.check(&page, first, limit, if at == 0 { revision(page.header) } else { at })
    }

    /// Asks for many pages at once, again and again. Half of them are of an earlier revision.
    pub(super) async fn pages(self: Arc<Self>) -> Checked {
        let mut random = Random::new(self.shape.seed, 1);
        let mut earlier = vec![self.revision().await?];
        while self.goes_on() {
            let mut tasks = Tasks::new();
            for _ in 0..self.shape.pages {
                let fixed = earlier[random.below(earlier.len() as u64) as usize];
                let limit = random.size(self.shape.page_keys().min(500));
                let at = if random.coin() { fixed } else { 0 };
                tasks.spawn(self.clone().page(random.below(self.keys()), limit, at));
            }
            join(tasks).await?;
            earlier.push(self.revision().await?);
            sleep(Duration::from_millis(random.below(500))).await;
        }
        Ok(())
    }

    /// Sends transactions of up to 127 reads. Half of them also write, and so go through the log.
    pub(super) async fn long_transactions(self: Arc<Self>) -> Checked {
        let mut random = Random::new(self.shape.seed, 2);
        let reads = self.shape.page_keys().min(OPERATIONS - 1);
        while self.goes_on() {
            let firsts: Vec<u64> = (0..reads).map(|_| random.below(self.keys())).collect();
            let page = |first: &u64| RangeRequest { key: key(*first), limit: 1, ..folder(DATA) };
            let mut success: Vec<_> = firsts.iter().map(page).map(read).collect();
            success.extend(random.coin().then(|| put("long".into(), Vec::new(), 0)));
            let answer = self.txn(&TxnRequest { success, ..Default::default() }).await?;
            if ranges(&answer).count() != firsts.len() {
                return Err("a transaction has not answered each of its reads".into());
            }
            for (first, page) in firsts.iter().zip(ranges(&answer)) {
                self.check(page, *first, 1, revision(answer.header))?;
            }
            self.count("long transactions", 1);
            sleep(Duration::from_millis(random.below(500))).await;
        }
        Ok(())
    }

    /// Checks every key. Nobody writes them meanwhile.
    pub(super) async fn scan(self: &Arc<Self>) -> Checked {
        if self.deleted.load(SeqCst) > 0 {
            let (left, _) = self.keys_in(DATA).await?;
            return if left == 0 { Ok(()) } else { Err(format!("{left} deleted keys are there")) };
        }
        let newest = lock(&self.written).iter().flatten().copied().max().unwrap_or(0);
        if self.revision().await? < newest {
            return Err(format!("the acknowledged revision {newest} is lost"));
        }
        let limit = self.shape.page_keys();
        for first in (0..self.keys()).step_by(limit as usize) {
            self.clone().page(first, limit, 0).await?;
        }
        self.count("keys read back", self.keys());
        Ok(())
    }

    /// Deletes all keys with one request.
    pub(super) async fn delete(&self) -> Checked {
        let RangeRequest { key, range_end, .. } = folder(DATA);
        let delete = DeleteRangeRequest { key, range_end, prev_kv: false };
        let delete = RequestOp { request: Some(Request::RequestDeleteRange(delete)) };
        self.deleted.store(self.once("guard/delete".into(), 1, vec![delete]).await?, SeqCst);
        self.count("keys deleted", self.keys());
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use quorate_etcd_api::proto::mvccpb::KeyValue;

    use super::super::shape::Shape;
    use super::{RangeResponse, Round, key, lock};

    #[test]
    fn a_stale_or_wrong_page_is_found() {
        let shape = Shape { keys: 1, value_bytes: 8, sizes_vary: false, ..Shape::draw(1, true) };
        let round = Round::new(shape.clone(), Vec::new()).expect("there is no address");
        lock(&round.written).push(vec![5, 9]);
        let value = shape.value(0, 1);
        let first =
            KeyValue { key: key(0), value, version: 1, mod_revision: 5, ..Default::default() };
        let holds = |kvs: Vec<KeyValue>, at| {
            round.check(&RangeResponse { kvs, count: 1, ..Default::default() }, 0, 1, at).is_ok()
        };
        assert!(holds(vec![first.clone()], 8));
        assert!(!holds(vec![first.clone()], 9), "it was overwritten");
        assert!(!holds(vec![first.clone()], 4), "it was not written yet");
        assert!(!holds(vec![KeyValue { mod_revision: 6, ..first.clone() }], 8));
        assert!(!holds(vec![KeyValue { value: shape.value(0, 2), ..first }], 8));
        assert!(!holds(Vec::new(), 8));
    }
}
