//! Differential testing: sends the same requests to two servers and compares their responses.

use std::collections::BTreeSet;

use quorate_etcd_api::proto::etcdserverpb as pb;
use quorate_etcd_api::proto::etcdserverpb::kv_client::KvClient;
use quorate_etcd_api::proto::etcdserverpb::lease_client::LeaseClient;
use quorate_etcd_api::proto::etcdserverpb::maintenance_client::MaintenanceClient;
use quorate_etcd_api::proto::etcdserverpb::watch_client::WatchClient;
use quorate_etcd_api::proto::etcdserverpb::watch_request::RequestUnion;
use quorate_etcd_api::proto::mvccpb;
use quorate_mvcc::Command;
use tokio_stream::StreamExt;
use tonic::transport::Channel;
use tonic::{Code, Request, Streaming};

use crate::request_generator::{self, RequestGenerator};
use crate::{historical_watches, messages};

/// A request to any of the etcd RPCs that the differential test compares between two servers.
#[derive(Clone, PartialEq, Debug)]
pub(crate) enum ComparedRequest {
    Range(pb::RangeRequest),
    Put(pb::PutRequest),
    Delete(pb::DeleteRangeRequest),
    Txn(pb::TxnRequest),
    Compact(pb::CompactionRequest),
    Hash(pb::HashKvRequest),
    Grant(pb::LeaseGrantRequest),
    Revoke(pb::LeaseRevokeRequest),
    Lease(pb::LeaseTimeToLiveRequest),
    Leases(pb::LeaseLeasesRequest),
}

/// A response or error, with the header's cluster ID, member ID and term zeroed.
#[derive(Clone, PartialEq, Debug)]
pub(crate) enum ComparedResponse {
    Range(pb::RangeResponse),
    Put(pb::PutResponse),
    Delete(pb::DeleteRangeResponse),
    Txn(pb::TxnResponse),
    Compact(pb::CompactionResponse),
    Hash(pb::HashKvResponse),
    Grant(pb::LeaseGrantResponse),
    Revoke(pb::LeaseRevokeResponse),
    Lease(pb::LeaseTimeToLiveResponse),
    Leases(pb::LeaseLeasesResponse),
    Refused(Code, String),
}

/// The numbers of requests, errors, hashes and events compared, and the final revision.
#[derive(Default, Debug)]
pub(crate) struct ComparisonCounts {
    pub(crate) requests: u64,
    pub(crate) refused: u64,
    pub(crate) hashes: u64,
    pub(crate) events: u64,
    pub(crate) revision: i64,
}

/// The gRPC clients of one server under comparison.
pub(crate) struct ComparedServerClient {
    keys: KvClient<Channel>,
    leases: LeaseClient<Channel>,
    url: String,
    member: MaintenanceClient<Channel>,
    /// The auth token sent with each request, if any.
    pub(crate) token: Option<String>,
    /// The revisions to which the server has been compacted.
    compactions: BTreeSet<i64>,
}

impl ComparedResponse {
    fn header(&mut self) -> Option<&mut pb::ResponseHeader> {
        let header = match self {
            Self::Range(answer) => &mut answer.header,
            Self::Put(answer) => &mut answer.header,
            Self::Delete(answer) => &mut answer.header,
            Self::Txn(answer) => &mut answer.header,
            Self::Compact(answer) => &mut answer.header,
            Self::Hash(answer) => &mut answer.header,
            Self::Grant(answer) => &mut answer.header,
            Self::Revoke(answer) => &mut answer.header,
            Self::Lease(answer) => &mut answer.header,
            Self::Leases(answer) => &mut answer.header,
            Self::Refused(..) => return None,
        };
        header.as_mut()
    }

    /// Returns the header's revision, or 0 for an error.
    pub(crate) fn revision(&mut self) -> i64 {
        self.header().map_or(0, |header| header.revision)
    }

    /// Removes what legitimately differs between servers. The presence of a header is still
    /// compared.
    fn normalised(mut self) -> Self {
        if let Some(header) = self.header() {
            (header.cluster_id, header.member_id, header.raft_term) = (0, 0, 0);
        }
        match &mut self {
            // Time passes between the two requests, and etcd lists keys and leases unordered.
            Self::Lease(answer) => {
                answer.ttl = answer.ttl.min(1);
                answer.keys.sort_unstable();
            }
            Self::Leases(answer) => answer.leases.sort_unstable_by_key(|lease| lease.id),
            // etcd has this field from 3.6 on.
            Self::Hash(answer) => answer.hash_revision = 0,
            _ => {}
        }
        self
    }
}

fn to_response<T>(
    got: Result<tonic::Response<T>, tonic::Status>,
    of: fn(T) -> ComparedResponse,
) -> ComparedResponse {
    match got {
        Ok(answer) => of(answer.into_inner()).normalised(),
        Err(status) => ComparedResponse::Refused(status.code(), status.message().into()),
    }
}

impl ComparedServerClient {
    pub(crate) async fn connect(url: &str) -> Result<Self, tonic::transport::Error> {
        let channel = Channel::from_shared(url.to_owned()).expect("it is a URL").connect().await?;
        let (keys, leases) = (KvClient::new(channel.clone()), LeaseClient::new(channel.clone()));
        let (url, member) = (url.to_owned(), MaintenanceClient::new(channel));
        Ok(Self { keys, leases, url, member, token: None, compactions: BTreeSet::new() })
    }

    pub(crate) async fn send(&mut self, message: &ComparedRequest) -> ComparedResponse {
        let token = self.token.clone();
        let token = token.as_deref();
        match message.clone() {
            ComparedRequest::Range(message) => to_response(
                self.keys.range(with_metadata(message, token)).await,
                ComparedResponse::Range,
            ),
            ComparedRequest::Put(message) => to_response(
                self.keys.put(with_metadata(message, token)).await,
                ComparedResponse::Put,
            ),
            ComparedRequest::Delete(message) => to_response(
                self.keys.delete_range(with_metadata(message, token)).await,
                ComparedResponse::Delete,
            ),
            ComparedRequest::Txn(message) => to_response(
                self.keys.txn(with_metadata(message, token)).await,
                ComparedResponse::Txn,
            ),
            ComparedRequest::Compact(message) => {
                let done = self.keys.compact(with_metadata(message, token)).await;
                self.compactions.extend(done.is_ok().then_some(message.revision));
                to_response(done, ComparedResponse::Compact)
            }
            ComparedRequest::Hash(message) => to_response(
                self.member.hash_kv(with_metadata(message, token)).await,
                ComparedResponse::Hash,
            ),
            ComparedRequest::Grant(message) => to_response(
                self.leases.lease_grant(with_metadata(message, token)).await,
                ComparedResponse::Grant,
            ),
            ComparedRequest::Revoke(message) => to_response(
                self.leases.lease_revoke(with_metadata(message, token)).await,
                ComparedResponse::Revoke,
            ),
            ComparedRequest::Lease(message) => to_response(
                self.leases.lease_time_to_live(with_metadata(message, token)).await,
                ComparedResponse::Lease,
            ),
            ComparedRequest::Leases(message) => to_response(
                self.leases.lease_leases(with_metadata(message, token)).await,
                ComparedResponse::Leases,
            ),
        }
    }

    /// Returns whether etcd may answer from its cache of the hashes computed just before its last
    /// compactions. This server reports such a revision as compacted.
    pub(crate) fn is_cached(&self, message: &ComparedRequest) -> bool {
        matches!(message, ComparedRequest::Hash(it) if self.compactions.contains(&it.revision))
    }

    /// Opens a watch on all keys from the current revision on, and returns its response stream.
    pub(crate) async fn watch_all(&mut self) -> Streaming<pb::WatchResponse> {
        let create = pb::WatchCreateRequest {
            key: vec![0],
            range_end: vec![0],
            ..pb::WatchCreateRequest::default()
        };
        let mut answers = self.watch(vec![RequestUnion::CreateRequest(create)]).await;
        let created = answers.message().await.expect("it is answered").expect("it goes on");
        assert!(created.created && !created.canceled, "{created:?}");
        answers
    }

    /// Opens a watch stream with these requests, which stays open while its responses are read. It
    /// uses its own connection, because h2 0.4.20 closes a connection on which many streams were
    /// dropped while the peer still wrote to them.
    pub(crate) async fn watch(
        &mut self,
        message: Vec<RequestUnion>,
    ) -> Streaming<pb::WatchResponse> {
        let request = |one| pb::WatchRequest { request_union: Some(one) };
        let requests = tokio_stream::iter(message.into_iter().map(request));
        let requests = requests.chain(tokio_stream::pending());
        let client = WatchClient::connect(self.url.clone()).await;
        let mut client = client.expect("it listens");
        client.watch(requests).await.expect("it watches").into_inner()
    }

    /// Returns the store's revision, or 0 if the read fails.
    pub(crate) async fn revision(&mut self) -> i64 {
        let range = pb::RangeRequest { key: b"x".into(), ..pb::RangeRequest::default() };
        self.send(&ComparedRequest::Range(range)).await.revision()
    }
}

/// Wraps a message in a request with `hasleader` and, if given, the auth token.
fn with_metadata<T>(message: T, token: Option<&str>) -> Request<T> {
    let mut request = Request::new(message);
    request.metadata_mut().insert("hasleader", "true".parse().expect("it is a word"));
    if let Some(token) = token {
        request.metadata_mut().insert("token", token.parse().expect("it is a word"));
    }
    request
}

pub(crate) fn random_request(generator: &mut RequestGenerator) -> ComparedRequest {
    if generator.odds(3) {
        let back = generator.below(20) as i64;
        let revision = if generator.odds(50) { 0 } else { generator.revision + 1 - back };
        return ComparedRequest::Hash(pb::HashKvRequest { revision });
    }
    if generator.odds(3) {
        let id = 1 + generator.below(5) as i64;
        return match generator.odds(80) {
            true => ComparedRequest::Lease(pb::LeaseTimeToLiveRequest { id, keys: true }),
            false => ComparedRequest::Leases(pb::LeaseLeasesRequest {}),
        };
    }
    match generator.random_request() {
        request_generator::Request::Read(range) => {
            let serializable = generator.odds(20);
            ComparedRequest::Range(pb::RangeRequest { serializable, ..messages::range(range) })
        }
        request_generator::Request::Change(Command::Put(put)) => {
            ComparedRequest::Put(messages::put(put))
        }
        request_generator::Request::Change(Command::Delete(delete)) => {
            ComparedRequest::Delete(messages::delete(delete))
        }
        request_generator::Request::Change(Command::Txn(txn)) => {
            ComparedRequest::Txn(messages::txn(txn))
        }
        request_generator::Request::Change(Command::Compact(revision)) => {
            // Unless the compaction is physical, etcd's hash of an empty keyspace includes data not
            // yet removed.
            ComparedRequest::Compact(pb::CompactionRequest { revision, physical: true })
        }
        request_generator::Request::Change(Command::Grant { id, ttl }) => {
            // The TTL is long enough that no lease expires during the comparison.
            ComparedRequest::Grant(pb::LeaseGrantRequest { id, ttl: ttl + 100_000 })
        }
        request_generator::Request::Change(Command::Revoke(id)) => {
            ComparedRequest::Revoke(pb::LeaseRevokeRequest { id })
        }
        // Clients cannot send the other commands.
        request_generator::Request::Change(_) => random_request(generator),
    }
}

/// Collects watch events up to and including `revision`.
async fn events_through(
    watch: &mut Streaming<pb::WatchResponse>,
    revision: i64,
) -> Vec<mvccpb::Event> {
    let mut all: Vec<mvccpb::Event> = Vec::new();
    let is_last =
        |event: &mvccpb::Event| event.kv.as_ref().is_some_and(|kv| kv.mod_revision >= revision);
    while !all.last().is_some_and(is_last) {
        all.extend(watch.message().await.expect("it is told").expect("it goes on").events);
    }
    all
}

/// Sends the same sequence of random requests to both servers, while watching all keys of both.
///
/// # Errors
/// Describes the first response or event that differs.
pub(crate) async fn compare(
    one: &mut ComparedServerClient,
    other: &mut ComparedServerClient,
    seed: u64,
    requests: u64,
) -> Result<ComparisonCounts, String> {
    let (mut generator, mut count) = (RequestGenerator::new(seed), ComparisonCounts::default());
    generator.leases = true;
    let (mut ours, mut theirs) = (one.watch_all().await, other.watch_all().await);
    // etcd 3.5.30 has ended with a fatal error in a long comparison, so it is spared some requests.
    let mut mixed_revisions = BTreeSet::new();
    for at in 0..requests {
        let mut call = random_request(&mut generator);
        let is_spared = |call: &ComparedRequest| match call {
            ComparedRequest::Compact(call) => mixed_revisions.contains(&call.revision),
            _ => false,
        };
        while other.is_cached(&call) || is_spared(&call) {
            call = random_request(&mut generator);
        }
        let (mut actual, expected) = tokio::join!(one.send(&call), other.send(&call));
        if actual != expected {
            return Err(format!(
                "request {at} of seed {seed}: {call:#?}\nquorate: {actual:#?}\netcd: {expected:#?}"
            ));
        }
        count.requests += 1;
        count.hashes += u64::from(matches!(actual, ComparedResponse::Hash(_)));
        count.refused += u64::from(matches!(actual, ComparedResponse::Refused(..)));
        let before = generator.revision;
        generator.revision = before.max(actual.revision());
        if generator.revision > before {
            let (actual, expected) = tokio::join!(
                events_through(&mut ours, generator.revision),
                events_through(&mut theirs, generator.revision)
            );
            if actual != expected {
                return Err(format!(
                    "events after request {at} of seed {seed}: {call:#?}\nquorate: {actual:#?}\n\
                     etcd: {expected:#?}"
                ));
            }
            count.events += actual.len() as u64;
            if actual.iter().any(|event| event.r#type != actual[0].r#type) {
                mixed_revisions.insert(generator.revision);
            }
        }
        if let (ComparedRequest::Compact(call), ComparedResponse::Compact(_)) = (&call, &actual) {
            generator.compacted = call.revision;
        }
        if generator.odds(1) {
            let events = historical_watches::compare(one, other, &mut generator).await;
            count.events += events
                .map_err(|reason| format!("a watch after request {at} of seed {seed}: {reason}"))?;
        }
    }
    count.revision = generator.revision;
    Ok(count)
}
