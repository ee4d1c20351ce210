//! What the clients of a round share: connections, the acknowledged writes, and counts.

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

use super::shape::Shape;
use crate::stage::LOOK;

/// How long a request of the load may take. Only the probe has a tight bound.
pub(super) const REQUEST_TIMEOUT: Duration = Duration::from_secs(30);

/// How often each thing was done.
pub(super) type Counts = BTreeMap<&'static str, u64>;

/// An error is a sentence about what was violated.
pub(super) type Checked<T = ()> = Result<T, String>;

pub(super) struct Round {
    pub(super) shape: Shape,
    pub(super) endpoints: Vec<Endpoint>,
    channels: Mutex<Vec<Channel>>,
    next_channel: AtomicUsize,
    /// For each batch of keys, the revision at which each version was written.
    pub(super) written: Mutex<Vec<Vec<i64>>>,
    /// The revision at which all keys were deleted, or 0.
    pub(super) deleted: AtomicI64,
    /// The highest revision to which a compaction was asked for, or 0.
    pub(super) compacted: AtomicI64,
    /// True once the mixed load is to end.
    pub(super) stop: AtomicBool,
    pub(super) counts: Mutex<Counts>,
    /// What the round waits for, to be shown if it does not end.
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

/// A read of all keys in a folder, which is named without its slash.
pub(super) fn folder(name: &str) -> RangeRequest {
    let (key, range_end) = (format!("{name}/").into(), format!("{name}0").into());
    RangeRequest { key, range_end, ..Default::default() }
}

pub(super) fn refused(status: Status) -> String {
    format!("a request was refused: {}", status.message())
}

impl Round {
    pub(super) fn new(shape: Shape, urls: Vec<String>) -> Checked<Self> {
        let endpoints: Result<Vec<_>, _> = urls.into_iter().map(Endpoint::from_shared).collect();
        let endpoints = endpoints.map_err(|error| error.to_string())?;
        Ok(Self {
            shape,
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

    pub(super) fn goes_on(&self) -> bool {
        !self.stop.load(SeqCst)
    }

    pub(super) fn count(&self, name: &'static str, more: u64) {
        *lock(&self.counts).entry(name).or_default() += more;
    }

    /// A connection to each member in turn.
    pub(super) fn channel(&self) -> Channel {
        lock(&self.channels)[self.next_channel.fetch_add(1, SeqCst) % self.endpoints.len()].clone()
    }

    /// Replaces the connections, which a restart has closed.
    pub(super) fn reconnect(&self) {
        *lock(&self.channels) = self.endpoints.iter().map(Endpoint::connect_lazy).collect();
    }

    /// Notes a failure after which a client tries again. Without faults only backpressure may be
    /// the reason.
    pub(super) async fn failed(&self, what: &str, status: &Status) -> Checked {
        let backpressure = status.message().ends_with("too many requests");
        if !backpressure && !self.shape.faults {
            return Err(format!("{what} failed without a fault: {}", status.message()));
        }
        self.count(if backpressure { "requests pushed back" } else { "retries" }, 1);
        sleep(LOOK).await;
        Ok(())
    }

    /// Repeats a request until it is answered. The inner error is a refusal that depends on the
    /// store's state, such as a compacted revision or an unknown lease.
    pub(super) async fn ask<T, F: Future<Output = Result<Response<T>, Status>>>(
        &self,
        what: &str,
        request: impl Fn(Channel) -> F,
    ) -> Checked<Result<T, Status>> {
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

    /// Reads linearizably. There is no answer if this round has compacted the revision.
    pub(super) async fn range(&self, range: &RangeRequest) -> Checked<Option<RangeResponse>> {
        match self.ask("a read", |to| async { kv(to).range(range.clone()).await }).await? {
            Ok(answer) => Ok(Some(answer)),
            Err(_) if (1..self.compacted.load(SeqCst)).contains(&range.revision) => Ok(None),
            Err(status) => Err(refused(status)),
        }
    }

    /// The number of keys in a folder, and the revision of the store.
    pub(super) async fn keys_in(&self, name: &str) -> Checked<(u64, i64)> {
        let answer = self.range(&RangeRequest { count_only: true, ..folder(name) }).await?;
        let answer = answer.unwrap_or_default();
        Ok((answer.count as u64, revision(answer.header)))
    }

    /// Writes a key. A revision that is compacted has no hash, and the last one may be.
    pub(super) async fn next_revision(&self) -> Checked {
        let put = PutRequest { key: b"last".to_vec(), ..PutRequest::default() };
        let answer = self.ask("a put", |to| async { kv(to).put(put.clone()).await }).await?;
        answer.map(drop).map_err(refused)
    }

    /// The current revision of the store.
    pub(super) async fn revision(&self) -> Checked<i64> {
        Ok(self.keys_in("nothing").await?.1)
    }
}
