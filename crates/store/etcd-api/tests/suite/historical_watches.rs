//! Compares two servers with equal contents on watches that start at a past revision.

use std::time::Duration;

use quorate_etcd_api::proto::etcdserverpb as pb;
use quorate_etcd_api::proto::etcdserverpb::watch_create_request::FilterType;
use quorate_etcd_api::proto::etcdserverpb::watch_request::RequestUnion;
use quorate_etcd_api::proto::mvccpb;
use quorate_mvcc::KeyRange;
use tokio::time::timeout;
use tonic::Streaming;

use crate::differential::ComparedServerClient;
use crate::request_generator::RequestGenerator;

/// The time within which a server must deliver the next watch response.
const WATCH_TIMEOUT: Duration = Duration::from_secs(20);

/// The creation and cancellation responses of a watch, and its events.
#[derive(Default, PartialEq, Debug)]
struct WatchTranscript {
    responses: Vec<pb::WatchResponse>,
    events: Vec<mvccpb::Event>,
}

impl WatchTranscript {
    /// Adds a watch response to the transcript. Returns false for a progress notification, which
    /// means that the watcher is synced.
    fn record(&mut self, mut response: pb::WatchResponse) -> bool {
        let has_events = !response.events.is_empty();
        self.events.append(&mut response.events);
        let is_control = response.created || response.canceled;
        if is_control {
            if let Some(header) = &mut response.header {
                (header.cluster_id, header.member_id, header.raft_term) = (0, 0, 0);
            }
            self.responses.push(response);
        }
        is_control || has_events
    }

    fn has_as_much_as(&self, other: &Self) -> bool {
        self.responses.len() >= other.responses.len() && self.events.len() >= other.events.len()
    }
}

async fn next(watch: &mut Streaming<pb::WatchResponse>) -> Result<pb::WatchResponse, String> {
    let response =
        timeout(WATCH_TIMEOUT, watch.message()).await.map_err(|_| "nothing more is told")?;
    response.map_err(|status| status.to_string())?.ok_or_else(|| "the stream has ended".into())
}

/// Generates a watch on a random key range, starting at a recent revision.
fn random_watch(generator: &mut RequestGenerator) -> pb::WatchCreateRequest {
    let KeyRange { key, end: range_end } = generator.key_range();
    let from = generator.revision + 1 - generator.below(40) as i64;
    let filters = [FilterType::Noput, FilterType::Nodelete];
    pb::WatchCreateRequest {
        key,
        range_end,
        start_revision: if generator.odds(2) { -1 } else { from.max(1) },
        prev_kv: generator.odds(50),
        filters: filters.into_iter().filter(|_| generator.odds(10)).map(Into::into).collect(),
        ..pb::WatchCreateRequest::default()
    }
}

/// Creates the same historical watch on both servers and compares the responses. Returns the number
/// of events.
///
/// # Errors
/// Describes the difference, if there is one.
pub(crate) async fn compare(
    one: &mut ComparedServerClient,
    other: &mut ComparedServerClient,
    generator: &mut RequestGenerator,
) -> Result<u64, String> {
    let request = random_watch(generator);
    let create = RequestUnion::CreateRequest(request.clone());
    // Only this server answers the progress request after the events; etcd drops one that arrives
    // early.
    let progress = RequestUnion::ProgressRequest(pb::WatchProgressRequest {});
    let mut ours = one.watch(vec![create.clone(), progress]).await;
    let mut theirs = other.watch(vec![create]).await;
    let (mut actual, mut expected) = (WatchTranscript::default(), WatchTranscript::default());
    while actual.record(next(&mut ours).await?) {}
    while !expected.has_as_much_as(&actual) {
        let response = next(&mut theirs).await;
        expected.record(
            response
                .map_err(|reason| format!("{request:#?}\nquorate: {actual:#?}\netcd: {reason}"))?,
        );
    }
    if actual != expected {
        return Err(format!("{request:#?}\nquorate: {actual:#?}\netcd: {expected:#?}"));
    }
    Ok(actual.events.len() as u64)
}
