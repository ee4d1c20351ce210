//! The state shared by the clients in one test round with a randomised workload: connections,
//! acknowledged writes and counters.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, AtomicI64, AtomicUsize, Ordering::SeqCst};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use quorate_etcd_api::proto::etcdserverpb::kv_client::KvClient;
use quorate_etcd_api::proto::etcdserverpb::{
    PutRequest, RangeRequest, RangeResponse, ResponseHeader,
};
use tokio::time::{sleep, timeout};
use tonic::transport::{Channel, Endpoint};
use tonic::{Code, Response, Status};

use super::workload_spec::RandomWorkloadSpec;
use crate::nemesis::POLL_INTERVAL;

/// The timeout of a request of the randomised workload. Only the small requests that measure
/// latency have a tight bound.
pub(super) const REQUEST_TIMEOUT: Duration = Duration::from_secs(30);

/// The statistics of a test round, such as its numbers of puts and retries, by name.
pub(super) type NamedCounters = BTreeMap<&'static str, u64>;

/// The result of a check; an error describes the violation.
pub(super) type CheckResult<T = ()> = Result<T, String>;

pub(super) struct SharedWorkloadState {
    pub(super) spec: RandomWorkloadSpec,
    pub(super) endpoints: Vec<Endpoint>,
    channels: Mutex<Vec<Channel>>,
    next_channel: AtomicUsize,
    /// For each batch of keys that one transaction writes together, the store revision at which
    /// each version was written.
    pub(super) written: Mutex<Vec<Vec<i64>>>,
    /// The revision at which all keys were deleted, or 0.
    pub(super) deleted: AtomicI64,
    /// The highest revision for which a compaction was requested, or 0.
    pub(super) compacted: AtomicI64,
    /// Set to stop the test round's concurrent writers, readers and maintenance requests.
    pub(super) stop: AtomicBool,
    pub(super) counts: Mutex<NamedCounters>,
    /// The name of the test round's current phase, such as loading keys, which is reported if the
    /// round fails or hangs.
    pub(super) phase: Mutex<&'static str>,
}

pub(super) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

pub(super) fn kv(channel: Channel) -> KvClient<Channel> {
    KvClient::new(channel).max_decoding_message_size(usize::MAX)
}

pub(super) fn revision(header: Option<ResponseHeader>) -> i64 {
    header.map_or(0, |header| header.revision)
}

/// Builds a range request for all keys with the prefix `name/`.
pub(super) fn prefix_range(name: &str) -> RangeRequest {
    let (key, range_end) = (format!("{name}/").into(), format!("{name}0").into());
    RangeRequest { key, range_end, ..Default::default() }
}

pub(super) fn refused(status: Status) -> String {
    format!("a request was refused: {}", status.message())
}

impl SharedWorkloadState {
    pub(super) fn new(spec: RandomWorkloadSpec, urls: Vec<String>) -> CheckResult<Self> {
        let endpoints: Result<Vec<_>, _> = urls.into_iter().map(Endpoint::from_shared).collect();
        let endpoints = endpoints.map_err(|error| error.to_string())?;
        Ok(Self {
            spec,
            channels: Mutex::new(endpoints.iter().map(Endpoint::connect_lazy).collect()),
            endpoints,
            next_channel: AtomicUsize::new(0),
            written: Mutex::default(),
            deleted: AtomicI64::new(0),
            compacted: AtomicI64::new(0),
            stop: AtomicBool::new(false),
            counts: Mutex::default(),
            phase: Mutex::new("the start"),
        })
    }

    pub(super) fn is_running(&self) -> bool {
        !self.stop.load(SeqCst)
    }

    pub(super) fn count(&self, name: &'static str, more: u64) {
        *lock(&self.counts).entry(name).or_default() += more;
    }

    /// Returns a connection to the next member, round robin.
    pub(super) fn channel(&self) -> Channel {
        lock(&self.channels)[self.next_channel.fetch_add(1, SeqCst) % self.endpoints.len()].clone()
    }

    /// Replaces the gRPC connections to all members, which a restart of the cluster has closed.
    pub(super) fn reconnect(&self) {
        *lock(&self.channels) = self.endpoints.iter().map(Endpoint::connect_lazy).collect();
    }

    /// Counts a retryable failure and backs off. Without faults, any cause but backpressure is a
    /// violation.
    pub(super) async fn failed(&self, what: &str, status: &Status) -> CheckResult {
        let backpressure = status.message().ends_with("too many requests");
        if !backpressure && !self.spec.faults {
            return Err(format!("{what} failed without a fault: {}", status.message()));
        }
        self.count(if backpressure { "requests pushed back" } else { "retries" }, 1);
        sleep(POLL_INTERVAL).await;
        Ok(())
    }

    /// Repeats a request until it is answered. The inner error is a refusal that depends on the
    /// store's state, such as a compacted revision or an unknown lease.
    pub(super) async fn retry<T, F: Future<Output = Result<Response<T>, Status>>>(
        &self,
        what: &str,
        request: impl Fn(Channel) -> F,
    ) -> CheckResult<Result<T, Status>> {
        loop {
            let answer = timeout(REQUEST_TIMEOUT, request(self.channel())).await;
            let status = match answer.unwrap_or(Err(Status::deadline_exceeded("no answer"))) {
                Ok(answer) => return Ok(Ok(answer.into_inner())),
                Err(status) => status,
            };
            let of_state = [Code::OutOfRange, Code::NotFound, Code::FailedPrecondition];
            if of_state.contains(&status.code()) {
                return Ok(Err(status));
            }
            self.failed(what, &status).await?;
        }
    }

    /// Reads a range of keys linearizably. Returns `None` if the workload has already compacted the
    /// requested revision.
    pub(super) async fn range(&self, range: &RangeRequest) -> CheckResult<Option<RangeResponse>> {
        match self.retry("a read", |to| async { kv(to).range(range.clone()).await }).await? {
            Ok(answer) => Ok(Some(answer)),
            Err(_) if (1..self.compacted.load(SeqCst)).contains(&range.revision) => Ok(None),
            Err(status) => Err(refused(status)),
        }
    }

    /// Returns the number of keys with the prefix `name/`, and the store's revision.
    pub(super) async fn keys_in(&self, name: &str) -> CheckResult<(u64, i64)> {
        let answer = self.range(&RangeRequest { count_only: true, ..prefix_range(name) }).await?;
        let answer = answer.unwrap_or_default();
        Ok((answer.count as u64, revision(answer.header)))
    }

    /// Writes a key to create a new revision, since the last may be compacted and so have no hash.
    pub(super) async fn next_revision(&self) -> CheckResult {
        let put = PutRequest { key: b"last".to_vec(), ..PutRequest::default() };
        let answer = self.retry("a put", |to| async { kv(to).put(put.clone()).await }).await?;
        answer.map(drop).map_err(refused)
    }

    /// Returns the store's current revision.
    pub(super) async fn revision(&self) -> CheckResult<i64> {
        Ok(self.keys_in("nothing").await?.1)
    }
}
