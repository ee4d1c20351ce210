//! The same requests to two servers, and whether they answer alike.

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

use crate::draw::{self, Draw};
use crate::{messages, pasts};

/// What is asked.
#[derive(Clone, PartialEq, Debug)]
pub(crate) enum Asked {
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

/// What is answered, with no header's cluster, member and term.
#[derive(Clone, PartialEq, Debug)]
pub(crate) enum Answer {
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

/// What was compared.
#[derive(Default, Debug)]
pub(crate) struct Count {
    pub(crate) requests: u64,
    pub(crate) refused: u64,
    pub(crate) hashes: u64,
    pub(crate) events: u64,
    pub(crate) revision: i64,
}

/// A server, by its clients.
pub(crate) struct Server {
    keys: KvClient<Channel>,
    leases: LeaseClient<Channel>,
    url: String,
    member: MaintenanceClient<Channel>,
    /// The token that is shown, if there is one.
    pub(crate) token: Option<String>,
    /// The revisions that it was compacted to.
    compactions: BTreeSet<i64>,
}

impl Answer {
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

    /// The revision of the header; 0 for what was refused.
    pub(crate) fn revision(&mut self) -> i64 {
        self.header().map_or(0, |header| header.revision)
    }

    /// Leaves out who answered. That there is a header is compared.
    fn anonymous(mut self) -> Self {
        if let Some(header) = self.header() {
            (header.cluster_id, header.member_id, header.raft_term) = (0, 0, 0);
        }
        match &mut self {
            // Time goes on between the two, and etcd tells keys and leases in no order.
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

fn answer<T>(got: Result<tonic::Response<T>, tonic::Status>, of: fn(T) -> Answer) -> Answer {
    match got {
        Ok(answer) => of(answer.into_inner()).anonymous(),
        Err(status) => Answer::Refused(status.code(), status.message().into()),
    }
}

impl Server {
    pub(crate) async fn connect(url: &str) -> Result<Self, tonic::transport::Error> {
        let channel = Channel::from_shared(url.to_owned()).expect("it is a URL").connect().await?;
        let (keys, leases) = (KvClient::new(channel.clone()), LeaseClient::new(channel.clone()));
        let (url, member) = (url.to_owned(), MaintenanceClient::new(channel));
        Ok(Self { keys, leases, url, member, token: None, compactions: BTreeSet::new() })
    }

    pub(crate) async fn ask(&mut self, asked: &Asked) -> Answer {
        let token = self.token.clone();
        let token = token.as_deref();
        match asked.clone() {
            Asked::Range(asked) => answer(self.keys.range(led(asked, token)).await, Answer::Range),
            Asked::Put(asked) => answer(self.keys.put(led(asked, token)).await, Answer::Put),
            Asked::Delete(asked) => {
                answer(self.keys.delete_range(led(asked, token)).await, Answer::Delete)
            }
            Asked::Txn(asked) => answer(self.keys.txn(led(asked, token)).await, Answer::Txn),
            Asked::Compact(asked) => {
                let done = self.keys.compact(led(asked, token)).await;
                self.compactions.extend(done.is_ok().then_some(asked.revision));
                answer(done, Answer::Compact)
            }
            Asked::Hash(asked) => {
                answer(self.member.hash_kv(led(asked, token)).await, Answer::Hash)
            }
            Asked::Grant(asked) => {
                answer(self.leases.lease_grant(led(asked, token)).await, Answer::Grant)
            }
            Asked::Revoke(asked) => {
                answer(self.leases.lease_revoke(led(asked, token)).await, Answer::Revoke)
            }
            Asked::Lease(asked) => {
                answer(self.leases.lease_time_to_live(led(asked, token)).await, Answer::Lease)
            }
            Asked::Leases(asked) => {
                answer(self.leases.lease_leases(led(asked, token)).await, Answer::Leases)
            }
        }
    }

    /// True if etcd may answer from its cache of hashes: it keeps those of its last compactions,
    /// as they were before each. Here such a revision is compacted.
    pub(crate) fn is_cached(&self, asked: &Asked) -> bool {
        matches!(asked, Asked::Hash(asked) if self.compactions.contains(&asked.revision))
    }

    /// Watches all keys from now on.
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

    /// A stream with these requests, which stays open for as long as the answers are read. It has a
    /// connection of its own: h2 0.4.20 gives up one on which many streams were dropped that others
    /// still wrote to.
    pub(crate) async fn watch(&mut self, asked: Vec<RequestUnion>) -> Streaming<pb::WatchResponse> {
        let request = |one| pb::WatchRequest { request_union: Some(one) };
        let requests = tokio_stream::iter(asked.into_iter().map(request));
        let requests = requests.chain(tokio_stream::pending());
        let client = WatchClient::connect(self.url.clone()).await;
        let mut client = client.expect("it listens");
        client.watch(requests).await.expect("it watches").into_inner()
    }

    /// The revision of the store.
    pub(crate) async fn revision(&mut self) -> i64 {
        let range = pb::RangeRequest { key: b"x".into(), ..pb::RangeRequest::default() };
        self.ask(&Asked::Range(range)).await.revision()
    }
}

/// With the wish for a leader: both have one; and with a token, if there is one.
fn led<T>(asked: T, token: Option<&str>) -> Request<T> {
    let mut request = Request::new(asked);
    request.metadata_mut().insert("hasleader", "true".parse().expect("it is a word"));
    if let Some(token) = token {
        request.metadata_mut().insert("token", token.parse().expect("it is a word"));
    }
    request
}

pub(crate) fn next(draw: &mut Draw) -> Asked {
    if draw.odds(3) {
        let back = draw.below(20) as i64;
        let revision = if draw.odds(50) { 0 } else { draw.revision + 1 - back };
        return Asked::Hash(pb::HashKvRequest { revision });
    }
    if draw.odds(3) {
        let id = 1 + draw.below(5) as i64;
        return match draw.odds(80) {
            true => Asked::Lease(pb::LeaseTimeToLiveRequest { id, keys: true }),
            false => Asked::Leases(pb::LeaseLeasesRequest {}),
        };
    }
    match draw.next() {
        draw::Request::Read(range) => {
            let serializable = draw.odds(20);
            Asked::Range(pb::RangeRequest { serializable, ..messages::range(range) })
        }
        draw::Request::Change(Command::Put(put)) => Asked::Put(messages::put(put)),
        draw::Request::Change(Command::Delete(delete)) => Asked::Delete(messages::delete(delete)),
        draw::Request::Change(Command::Txn(txn)) => Asked::Txn(messages::txn(txn)),
        draw::Request::Change(Command::Compact(revision)) => {
            // What etcd has not removed from its file yet is in its hash if no key is left.
            Asked::Compact(pb::CompactionRequest { revision, physical: true })
        }
        draw::Request::Change(Command::Grant { id, ttl }) => {
            // None ends while the two are compared.
            Asked::Grant(pb::LeaseGrantRequest { id, ttl: ttl + 100_000 })
        }
        draw::Request::Change(Command::Revoke(id)) => Asked::Revoke(pb::LeaseRevokeRequest { id }),
        // Nobody can ask for the others.
        draw::Request::Change(_) => next(draw),
    }
}

/// The events through a revision.
async fn told(watch: &mut Streaming<pb::WatchResponse>, revision: i64) -> Vec<mvccpb::Event> {
    let mut all: Vec<mvccpb::Event> = Vec::new();
    let is_last =
        |event: &mvccpb::Event| event.kv.as_ref().is_some_and(|kv| kv.mod_revision >= revision);
    while !all.last().is_some_and(is_last) {
        all.extend(watch.message().await.expect("it is told").expect("it goes on").events);
    }
    all
}

/// Sends random requests to both, one after the other, and watches all keys of both.
///
/// # Errors
/// With the first that was answered otherwise.
pub(crate) async fn compare(
    one: &mut Server,
    other: &mut Server,
    seed: u64,
    requests: u64,
) -> Result<Count, String> {
    let (mut draw, mut count) = (Draw::new(seed), Count::default());
    draw.leases = true;
    let (mut ours, mut theirs) = (one.watch_all().await, other.watch_all().await);
    for at in 0..requests {
        let mut asked = next(&mut draw);
        while other.is_cached(&asked) {
            asked = next(&mut draw);
        }
        let (mut said, expected) = tokio::join!(one.ask(&asked), other.ask(&asked));
        if said != expected {
            return Err(format!(
                "request {at} of seed {seed}: {asked:#?}\nquorate: {said:#?}\netcd: {expected:#?}"
            ));
        }
        count.requests += 1;
        count.hashes += u64::from(matches!(said, Answer::Hash(_)));
        count.refused += u64::from(matches!(said, Answer::Refused(..)));
        let before = draw.revision;
        draw.revision = before.max(said.revision());
        if draw.revision > before {
            let (said, expected) =
                tokio::join!(told(&mut ours, draw.revision), told(&mut theirs, draw.revision));
            if said != expected {
                return Err(format!(
                    "events after request {at} of seed {seed}: {asked:#?}\nquorate: {said:#?}\n\
                     etcd: {expected:#?}"
                ));
            }
            count.events += said.len() as u64;
        }
        if let (Asked::Compact(asked), Answer::Compact(_)) = (&asked, &said) {
            draw.compacted = asked.revision;
        }
        if draw.odds(1) {
            let told = pasts::compare(one, other, &mut draw).await;
            count.events +=
                told.map_err(|why| format!("a watch after request {at} of seed {seed}: {why}"))?;
        }
    }
    count.revision = draw.revision;
    Ok(count)
}
