//! What operators and bad clients do meanwhile: compactions, hashes, snapshots, unread answers.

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

use super::keys::DATA;
use super::round::{Checked, REQUEST_TIMEOUT, Round, folder, kv, refused};
use crate::stage::LOOK;

/// The pause between two requests of one kind.
const PAUSE: Duration = Duration::from_secs(1);

impl Round {
    pub(super) async fn compact(&self, revision: i64) -> Checked {
        if self.compacted.fetch_max(revision, SeqCst) >= revision {
            return Ok(());
        }
        let request = CompactionRequest { revision, physical: revision % 2 == 0 };
        self.count("compactions", 1);
        match self.ask("a compaction", |to| async move { kv(to).compact(request).await }).await? {
            // After a fault an earlier attempt may have compacted it.
            Err(status) if !self.shape.faults => Err(refused(status)),
            _ => Ok(()),
        }
    }

    /// Compacts to the revision of a moment ago, again and again.
    pub(super) async fn compactions(self: Arc<Self>) -> Checked {
        while self.goes_on() {
            let revision = self.revision().await?;
            sleep(2 * PAUSE).await;
            self.compact(revision).await?;
        }
        Ok(())
    }

    /// Members that are equally compacted must have the same hash of a revision.
    pub(super) async fn hashes(self: Arc<Self>) -> Checked {
        while self.goes_on() {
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

    /// Reads whole snapshots.
    pub(super) async fn snapshots(self: Arc<Self>) -> Checked {
        while self.goes_on() {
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

    /// Asks for a large page on a connection of its own, and does not read the answer.
    pub(super) async fn unread(self: Arc<Self>, number: u64) -> Checked {
        let endpoint = self.endpoints[number as usize % self.endpoints.len()].clone();
        let mut client = Grpc::new(endpoint.initial_stream_window_size(1 << 14).connect_lazy());
        let range = RangeRequest { limit: self.shape.page_keys() as i64, ..folder(DATA) };
        let path = PathAndQuery::from_static("/etcdserverpb.KV/Range");
        let codec = ProstCodec::<RangeRequest, RangeResponse>::default();
        if client.ready().await.is_ok()
            && let Ok(_unread) = client.server_streaming(Request::new(range), path, codec).await
        {
            self.count("unread answers", 1);
            while self.goes_on() {
                sleep(LOOK).await;
            }
        }
        Ok(())
    }
}
