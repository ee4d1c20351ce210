//! A gRPC client for the etcd API of one node.

use std::time::Duration;

use quorate_etcd_api::proto::etcdserverpb::compare::{CompareResult, CompareTarget, TargetUnion};
use quorate_etcd_api::proto::etcdserverpb::kv_client::KvClient;
use quorate_etcd_api::proto::etcdserverpb::maintenance_client::MaintenanceClient;
use quorate_etcd_api::proto::etcdserverpb::{
    Compare, DeleteRangeRequest, HashKvRequest, PutRequest, RangeRequest, RangeResponse, RequestOp,
    ResponseHeader, StatusRequest, TxnRequest, request_op, response_op,
};
use quorate_etcd_api::proto::mvccpb::KeyValue;
use tokio::time::timeout;
use tonic::transport::{Channel, Endpoint};
use tonic::{Code, Status};

/// The timeout for connecting to a node.
const CONNECT_TIMEOUT: Duration = Duration::from_millis(500);
/// The timeout of a status request.
const STATUS_TIMEOUT: Duration = Duration::from_millis(500);
/// The maximum number of operations that the test puts in one etcd transaction; servers allow up to
/// 128.
pub(crate) const TXN_OPS_MAX: usize = 100;

/// The way in which a request failed, like Jepsen's `:fail` and `:info`.
#[derive(Debug)]
pub(crate) enum RequestFailure {
    /// The request definitely had no effect, or its response was malformed. Holds the reason.
    Refused(String),
    /// The request may or may not have taken effect.
    Indeterminate,
}

/// A key's value, if it exists, and its modification revision.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct ValueAndModRevision {
    pub(crate) value: Option<String>,
    pub(crate) modified: i64,
}

/// The Raft status that a node reports.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct MemberStatus {
    pub(crate) leads: bool,
    pub(crate) knows_leader: bool,
    pub(crate) term: u64,
    /// The node's commit index.
    pub(crate) committed: u64,
}

/// A client connection to one node.
#[derive(Clone, Debug)]
pub(crate) struct EtcdNodeClient {
    channel: Channel,
    request_timeout: Duration,
}

fn classify_failure(status: &Status) -> RequestFailure {
    let message = status.message();
    match status.code() {
        Code::ResourceExhausted | Code::InvalidArgument | Code::OutOfRange | Code::DataLoss => {
            RequestFailure::Refused(message.into())
        }
        _ if message == "etcdserver: no leader" => RequestFailure::Refused(message.into()),
        _ => RequestFailure::Indeterminate,
    }
}

fn revision(header: Option<ResponseHeader>) -> i64 {
    header.map_or(0, |header| header.revision)
}

fn key_state(answer: &RangeResponse) -> ValueAndModRevision {
    let Some(kv) = answer.kvs.first() else { return ValueAndModRevision::default() };
    let value = Some(String::from_utf8_lossy(&kv.value).into_owned());
    ValueAndModRevision { value, modified: kv.mod_revision }
}

fn read(key: &str, revision: i64) -> RangeRequest {
    // A read at a past revision need not be linearizable.
    RangeRequest { key: key.into(), revision, serializable: revision != 0, ..Default::default() }
}

fn put(key: &str, value: &str) -> PutRequest {
    PutRequest { key: key.into(), value: value.into(), ..Default::default() }
}

impl EtcdNodeClient {
    /// Opens a gRPC connection to the etcd API of the node at `endpoint`.
    pub(crate) async fn connect(endpoint: &str, request_timeout: Duration) -> Result<Self, String> {
        let known = Endpoint::from_shared(endpoint.to_string()).map_err(|why| why.to_string())?;
        let known = known.connect_timeout(CONNECT_TIMEOUT);
        let channel = timeout(CONNECT_TIMEOUT, known.connect()).await;
        let channel = channel.map_err(|_| "does not answer".to_string())?;
        Ok(Self { channel: channel.map_err(|why| why.to_string())?, request_timeout })
    }

    /// Awaits a response within the timeout, and classifies a failure.
    pub(crate) async fn wait<T>(
        &self,
        request: impl Future<Output = Result<tonic::Response<T>, Status>>,
    ) -> Result<T, RequestFailure> {
        match timeout(self.request_timeout, request).await {
            Ok(Ok(answer)) => Ok(answer.into_inner()),
            Ok(Err(status)) => Err(classify_failure(&status)),
            Err(_) => Err(RequestFailure::Indeterminate),
        }
    }

    /// Returns the gRPC channel to the node, for use with other etcd services such as leases and
    /// watches.
    pub(crate) fn channel(&self) -> Channel {
        self.channel.clone()
    }

    pub(crate) fn kv(&self) -> KvClient<Channel> {
        KvClient::new(self.channel.clone())
    }

    /// Reads all keys at each of `revisions`.
    pub(crate) async fn all_at(
        &self,
        revisions: &[i64],
    ) -> Result<Vec<Vec<KeyValue>>, RequestFailure> {
        let all = |revision| RangeRequest { range_end: "\0".into(), ..read("\0", revision) };
        let reads = revisions
            .iter()
            .map(|at| RequestOp { request: Some(request_op::Request::RequestRange(all(*at))) });
        let request = TxnRequest { success: reads.collect(), ..Default::default() };
        let answer = self.wait(self.kv().txn(request)).await?;
        let keys = answer.responses.into_iter().filter_map(|one| match one.response {
            Some(response_op::Response::ResponseRange(range)) => Some(range.kvs),
            _ => None,
        });
        let keys: Vec<Vec<KeyValue>> = keys.collect();
        let fewer = || RequestFailure::Refused("the transaction returned too few ranges".into());
        (keys.len() == revisions.len()).then_some(keys).ok_or_else(fewer)
    }

    /// Reads a key linearizably, and returns it with the store's revision.
    pub(crate) async fn get(
        &self,
        key: &str,
    ) -> Result<(ValueAndModRevision, i64), RequestFailure> {
        let answer = self.wait(self.kv().range(read(key, 0))).await?;
        Ok((key_state(&answer), revision(answer.header)))
    }

    /// Reads the revision of the store, linearizably.
    pub(crate) async fn revision(&self) -> Result<i64, RequestFailure> {
        Ok(self.get("nothing").await?.1)
    }

    /// Writes a key, and returns the revision of the write.
    pub(crate) async fn put(&self, key: &str, value: &str) -> Result<i64, RequestFailure> {
        let answer = self.wait(self.kv().put(put(key, value))).await?;
        Ok(revision(answer.header))
    }

    /// Deletes a key. Returns whether it existed, and the store's revision.
    pub(crate) async fn delete(&self, key: &str) -> Result<(bool, i64), RequestFailure> {
        let request = DeleteRangeRequest { key: key.into(), ..Default::default() };
        let answer = self.wait(self.kv().delete_range(request)).await?;
        Ok((answer.deleted > 0, revision(answer.header)))
    }

    /// Writes a key if it still matches `old`, by value or by modification revision. Returns `None`
    /// on success and otherwise the key's current value and modification revision, together with
    /// the store's revision.
    pub(crate) async fn compare_and_swap(
        &self,
        key: &str,
        old: &ValueAndModRevision,
        value: &str,
        by_revision: bool,
    ) -> Result<(Option<ValueAndModRevision>, i64), RequestFailure> {
        let (target, union) = match (&old.value, by_revision) {
            (None, _) => (CompareTarget::Create, TargetUnion::CreateRevision(0)),
            (Some(old), false) => (CompareTarget::Value, TargetUnion::Value(old.clone().into())),
            (Some(_), true) => (CompareTarget::Mod, TargetUnion::ModRevision(old.modified)),
        };
        let compare = Compare {
            result: CompareResult::Equal.into(),
            target: target.into(),
            key: key.into(),
            target_union: Some(union),
            ..Default::default()
        };
        let operation = |one| vec![RequestOp { request: Some(one) }];
        let request = TxnRequest {
            compare: vec![compare],
            success: operation(request_op::Request::RequestPut(put(key, value))),
            failure: operation(request_op::Request::RequestRange(read(key, 0))),
        };
        let answer = self.wait(self.kv().txn(request)).await?;
        let revision = revision(answer.header);
        if answer.succeeded {
            return Ok((None, revision));
        }
        match answer.responses.first().and_then(|one| one.response.as_ref()) {
            Some(response_op::Response::ResponseRange(range)) => {
                Ok((Some(key_state(range)), revision))
            }
            _ => Err(RequestFailure::Refused("an answer to another request".into())),
        }
    }

    /// Reads each key at its given revision.
    pub(crate) async fn read_at_revisions(
        &self,
        request: &[(String, i64)],
    ) -> Result<Vec<ValueAndModRevision>, RequestFailure> {
        let reads = request.iter().map(|(key, revision)| RequestOp {
            request: Some(request_op::Request::RequestRange(read(key, *revision))),
        });
        let request = TxnRequest { success: reads.collect(), ..Default::default() };
        let answer = self.wait(self.kv().txn(request)).await?;
        let key_state = answer.responses.iter().filter_map(|one| match &one.response {
            Some(response_op::Response::ResponseRange(range)) => Some(key_state(range)),
            _ => None,
        });
        Ok(key_state.collect())
    }

    /// Returns the hash of the store at `revision`.
    pub(crate) async fn hash(&self, revision: i64) -> Result<u32, RequestFailure> {
        let mut client = MaintenanceClient::new(self.channel.clone());
        Ok(self.wait(client.hash_kv(HashKvRequest { revision })).await?.hash)
    }

    pub(crate) async fn status(&self) -> Result<MemberStatus, RequestFailure> {
        let mut client = MaintenanceClient::new(self.channel.clone());
        let status = self.wait(client.status(StatusRequest::default())).await?;
        let me = status.header.map_or(0, |header| header.member_id);
        Ok(MemberStatus {
            leads: status.leader == me,
            knows_leader: status.leader != 0,
            term: status.raft_term,
            committed: status.raft_index,
        })
    }
}

/// Returns the status of each node, or `None` where it does not respond.
pub(crate) async fn all_statuses(endpoints: &[String]) -> Vec<Option<MemberStatus>> {
    let ask = |endpoint: String| async move {
        EtcdNodeClient::connect(&endpoint, STATUS_TIMEOUT).await.ok()?.status().await.ok()
    };
    let request: Vec<_> = endpoints.iter().cloned().map(|at| tokio::spawn(ask(at))).collect();
    let mut all = Vec::new();
    for one in request {
        all.push(one.await.ok().flatten());
    }
    all
}
