//! Background load from operators and misbehaving clients: compactions, hashes, snapshots and
//! unread responses.

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::Ordering::SeqCst;
use std::time::Duration;

use quorate_etcd_api::proto::etcdserverpb::maintenance_client::MaintenanceClient;
use quorate_etcd_api::proto::etcdserverpb::{
    CompactionRequest, HashKvRequest, RangeRequest, RangeResponse, SnapshotRequest,
};
use tokio::time::{sleep, timeout};
use tonic::client::Grpc;
use tonic::codegen::http::uri::PathAndQuery;
use tonic::{Request, Status};
use tonic_prost::ProstCodec;

use super::bulk_keys::DATA;
use super::shared_round_state::{
    CheckResult, REQUEST_TIMEOUT, SharedWorkloadState, kv, prefix_range, refused,
};
use crate::nemesis::POLL_INTERVAL;

/// The base interval between two background maintenance requests of one kind: compactions, hashes
/// or snapshots.
const PAUSE: Duration = Duration::from_secs(1);

impl SharedWorkloadState {
    pub(super) async fn compact(&self, revision: i64) -> CheckResult {
        if self.compacted.fetch_max(revision, SeqCst) >= revision {
            return Ok(());
        }
        let request = CompactionRequest { revision, physical: revision % 2 == 0 };
        self.count("compactions", 1);
        match self.retry("a compaction", |to| async move { kv(to).compact(request).await }).await? {
            // After a fault an earlier attempt may have compacted it.
            Err(status) if !self.spec.faults => Err(refused(status)),
            _ => Ok(()),
        }
    }

    /// Repeatedly compacts the history up to a recent revision.
    pub(super) async fn compactions(self: Arc<Self>) -> CheckResult {
        while self.is_running() {
            let revision = self.revision().await?;
            sleep(2 * PAUSE).await;
            self.compact(revision).await?;
        }
        Ok(())
    }

    /// Checks repeatedly that members with the same compaction point have the same hash at a
    /// revision.
    pub(super) async fn hashes(self: Arc<Self>) -> CheckResult {
        while self.is_running() {
            let (revision, mut hashes) = (self.revision().await?, HashMap::new());
            for endpoint in &self.endpoints {
                let mut client = MaintenanceClient::new(endpoint.connect_lazy());
                let answer = timeout(REQUEST_TIMEOUT, client.hash_kv(HashKvRequest { revision }));
                match answer.await.map_err(|_| "a hash was not answered")? {
                    Ok(answer) => {
                        let (since, hash) =
                            (answer.get_ref().compact_revision, answer.get_ref().hash);
                        if *hashes.entry(since).or_insert(hash) != hash {
                            return Err(format!("hashes differ at revision {revision}"));
                        }
                        self.count("hashes", 1);
                    }
                    // This member is behind, or the revision is compacted.
                    Err(status) if status.message().contains("required revision") => {}
                    Err(status) => self.failed("a hash", &status).await?,
                }
            }
            sleep(PAUSE).await;
        }
        Ok(())
    }

    /// Repeatedly downloads a whole snapshot of the store through etcd's maintenance API.
    pub(super) async fn snapshots(self: Arc<Self>) -> CheckResult {
        while self.is_running() {
            let read = async {
                let mut client = MaintenanceClient::new(self.channel());
                let mut parts = client.snapshot(SnapshotRequest {}).await?.into_inner();
                while let Some(part) = parts.message().await? {
                    self.count("bytes of snapshots", part.blob.len() as u64);
                }
                Ok::<_, Status>(())
            };
            match read.await {
                Ok(()) => self.count("snapshots", 1),
                Err(status) => self.failed("a snapshot", &status).await?,
            }
            sleep(3 * PAUSE).await;
        }
        Ok(())
    }

    /// Acts as a stalled client: requests a large range of keys on a separate connection, and never
    /// reads the response.
    pub(super) async fn slow_reader(self: Arc<Self>, number: u64) -> CheckResult {
        let endpoint = self.endpoints[number as usize % self.endpoints.len()].clone();
        let mut client = Grpc::new(endpoint.initial_stream_window_size(1 << 14).connect_lazy());
        let range = RangeRequest { limit: self.spec.page_keys() as i64, ..prefix_range(DATA) };
        let path = PathAndQuery::from_static("/etcdserverpb.KV/Range");
        let codec = ProstCodec::<RangeRequest, RangeResponse>::default();
        if client.ready().await.is_ok()
            && let Ok(_unread) = client.server_streaming(Request::new(range), path, codec).await
        {
            self.count("unread answers", 1);
            while self.is_running() {
                sleep(POLL_INTERVAL).await;
            }
        }
        Ok(())
    }
}
