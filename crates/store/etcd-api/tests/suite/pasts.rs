//! Watches that begin in the past, of two servers that have the same in them.

use std::time::Duration;

use quorate_etcd_api::proto::etcdserverpb as pb;
use quorate_etcd_api::proto::etcdserverpb::watch_create_request::FilterType;
use quorate_etcd_api::proto::etcdserverpb::watch_request::RequestUnion;
use quorate_etcd_api::proto::mvccpb;
use quorate_mvcc::Wanted;
use tokio::time::timeout;
use tonic::Streaming;

use crate::beside::Server;
use crate::draw::Draw;

/// The longest time in which a server tells the past.
const PATIENCE: Duration = Duration::from_secs(20);

/// The messages of a watch: that it was made or has ended, and events.
#[derive(Default, PartialEq, Debug)]
struct Told {
    answers: Vec<pb::WatchResponse>,
    events: Vec<mvccpb::Event>,
}

impl Told {
    /// Takes an answer; false if it says that everything is told.
    fn take(&mut self, mut answer: pb::WatchResponse) -> bool {
        let has_events = !answer.events.is_empty();
        self.events.append(&mut answer.events);
        let is_own = answer.created || answer.canceled;
        if is_own {
            if let Some(header) = &mut answer.header {
                (header.cluster_id, header.member_id, header.raft_term) = (0, 0, 0);
            }
            self.answers.push(answer);
        }
        is_own || has_events
    }

    fn has_as_much_as(&self, other: &Self) -> bool {
        self.answers.len() >= other.answers.len() && self.events.len() >= other.events.len()
    }
}

async fn next(watch: &mut Streaming<pb::WatchResponse>) -> Result<pb::WatchResponse, String> {
    let answer = timeout(PATIENCE, watch.message()).await.map_err(|_| "nothing more is told")?;
    answer.map_err(|status| status.to_string())?.ok_or_else(|| "the stream has ended".into())
}

/// Some keys from one of the last revisions on.
fn drawn(draw: &mut Draw) -> pb::WatchCreateRequest {
    let Wanted { key, end: range_end } = draw.wanted();
    let from = draw.revision + 1 - draw.below(40) as i64;
    let filters = [FilterType::Noput, FilterType::Nodelete];
    pb::WatchCreateRequest {
        key,
        range_end,
        start_revision: if draw.odds(2) { -1 } else { from.max(1) },
        prev_kv: draw.odds(50),
        filters: filters.into_iter().filter(|_| draw.odds(10)).map(Into::into).collect(),
        ..pb::WatchCreateRequest::default()
    }
}

/// Makes a watch from the past at both servers, and compares what they tell; how many events.
///
/// # Errors
/// If it is not the same.
pub(crate) async fn compare(
    one: &mut Server,
    other: &mut Server,
    draw: &mut Draw,
) -> Result<u64, String> {
    let asked = drawn(draw);
    let create = RequestUnion::CreateRequest(asked.clone());
    // Only here the answer comes after all events: etcd drops a request that comes before.
    let progress = RequestUnion::ProgressRequest(pb::WatchProgressRequest {});
    let mut ours = one.watch(vec![create.clone(), progress]).await;
    let mut theirs = other.watch(vec![create]).await;
    let (mut said, mut expected) = (Told::default(), Told::default());
    while said.take(next(&mut ours).await?) {}
    while !expected.has_as_much_as(&said) {
        let answer = next(&mut theirs).await;
        expected
            .take(answer.map_err(|why| format!("{asked:#?}\nquorate: {said:#?}\netcd: {why}"))?);
    }
    if said != expected {
        return Err(format!("{asked:#?}\nquorate: {said:#?}\netcd: {expected:#?}"));
    }
    Ok(said.events.len() as u64)
}
