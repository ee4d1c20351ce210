//! The per-member maintenance service, `etcdserverpb.Maintenance`.

use std::sync::Arc;

use tonic::codegen::BoxStream;
use tonic::{Request, Response, Status};

use crate::access::caller;
use crate::api_server::ApiServer;
use crate::proto::etcdserverpb as pb;
use crate::proto::etcdserverpb::alarm_request::AlarmAction;
use crate::proto::etcdserverpb::downgrade_request::DowngradeAction;
use crate::proto::etcdserverpb::maintenance_server::Maintenance;
use crate::replica::{Member, Replica, Unavailable};
use crate::{CLUSTER_VERSION, alarms, grpc_errors};

fn size(bytes: u64) -> i64 {
    i64::try_from(bytes).unwrap_or(i64::MAX)
}

#[tonic::async_trait]
impl<R: Replica> Maintenance for ApiServer<R> {
    type SnapshotStream = BoxStream<pb::SnapshotResponse>;

    async fn alarm(
        &self,
        request: Request<pb::AlarmRequest>,
    ) -> Result<Response<pb::AlarmResponse>, Status> {
        self.precheck(request.metadata(), false)?;
        if request.get_ref().action() != AlarmAction::Get {
            let caller = caller(request.extensions());
            let check_root = || self.replica.read(|store| store.users().check_root(&caller));
            // The role may have just been granted through another member.
            if check_root().is_err() {
                self.barrier().await?;
            }
            check_root().map_err(grpc_errors::auth_error)?;
        }
        let alarms = self.handle_alarm(*request.get_ref()).await?;
        let header = self.header(self.replica.read(|store| store.revision()));
        Ok(Response::new(pb::AlarmResponse { header, alarms }))
    }

    async fn status(
        &self,
        request: Request<pb::StatusRequest>,
    ) -> Result<Response<pb::StatusResponse>, Status> {
        self.precheck(request.metadata(), true)?;
        let status = self.replica.status();
        let leaderless = (status.leader == 0).then(|| Unavailable::NoLeader.to_string());
        let alarms = self.alarms().into_iter().map(alarms::text);
        Ok(Response::new(pb::StatusResponse {
            header: self.header(self.replica.read(|store| store.revision())),
            version: status.version.into(),
            db_size: size(status.size),
            leader: status.leader,
            raft_index: status.committed,
            raft_term: status.term,
            raft_applied_index: status.applied,
            errors: leaderless.into_iter().chain(alarms).chain(self.replica.warnings()).collect(),
            db_size_in_use: size(status.size_used),
            is_learner: status.learner,
            storage_version: CLUSTER_VERSION.into(),
            db_size_quota: size(self.replica.read(|store| store.quota().limit())),
            downgrade_info: Some(pb::DowngradeInfo::default()),
        }))
    }

    async fn hash_kv(
        &self,
        request: Request<pb::HashKvRequest>,
    ) -> Result<Response<pb::HashKvResponse>, Status> {
        self.precheck(request.metadata(), false)?;
        let requested = request.get_ref().revision;
        let replica = Arc::clone(&self.replica);
        // Hashing scans the whole retained history, so it runs on a blocking thread.
        let read = move || {
            replica.read(|store| (store.hash(requested), store.revision(), store.compacted()))
        };
        let (hash, revision, compacted) = tokio::task::spawn_blocking(read)
            .await
            .map_err(|error| Status::internal(error.to_string()))?;
        Ok(Response::new(pb::HashKvResponse {
            header: self.header(revision),
            hash: hash.map_err(grpc_errors::store_error)?,
            // etcd reports -1 if the store was never compacted.
            compact_revision: compacted.unwrap_or(-1),
            hash_revision: if requested == 0 { revision } else { requested },
        }))
    }

    async fn hash(
        &self,
        _: Request<pb::HashRequest>,
    ) -> Result<Response<pb::HashResponse>, Status> {
        Err(grpc_errors::unimplemented("a hash of the file of the database (ask for HashKV)"))
    }

    async fn snapshot(
        &self,
        request: Request<pb::SnapshotRequest>,
    ) -> Result<Response<Self::SnapshotStream>, Status> {
        self.precheck(request.metadata(), false)?;
        Ok(Response::new(self.clone().snapshot()?))
    }

    /// Answers etcd's `Defragment` request without doing anything, because the disk space of
    /// compacted data is reclaimed automatically with the log.
    async fn defragment(
        &self,
        request: Request<pb::DefragmentRequest>,
    ) -> Result<Response<pb::DefragmentResponse>, Status> {
        self.precheck(request.metadata(), true)?;
        Ok(Response::new(pb::DefragmentResponse { header: None }))
    }

    /// Transfers leadership to another voter. The request must be sent to the leader.
    async fn move_leader(
        &self,
        request: Request<pb::MoveLeaderRequest>,
    ) -> Result<Response<pb::MoveLeaderResponse>, Status> {
        self.precheck(request.metadata(), false)?;
        let (to, status) = (request.get_ref().target_id, self.replica.status());
        let is_voting_target = |member: &Member| member.id == to && !member.learner;
        if status.leader != status.member {
            return Err(Status::failed_precondition("etcdserver: not leader"));
        }
        if !self.replica.members().iter().any(is_voting_target) {
            return Err(Status::failed_precondition("etcdserver: bad leader transferee"));
        }
        self.replica.transfer_leadership(to).await.map_err(grpc_errors::unavailable)?;
        Ok(Response::new(pb::MoveLeaderResponse { header: None }))
    }

    /// Always fails: there is no older etcd version to downgrade to, so no downgrade is valid or in
    /// progress.
    async fn downgrade(
        &self,
        request: Request<pb::DowngradeRequest>,
    ) -> Result<Response<pb::DowngradeResponse>, Status> {
        self.precheck(request.metadata(), false)?;
        let requested = request.get_ref();
        let numbers: Option<Vec<u64>> =
            requested.version.split('.').map(|n| n.parse().ok()).collect();
        Err(match (requested.action(), numbers.as_deref()) {
            (DowngradeAction::Cancel, _) => {
                Status::failed_precondition("etcdserver: no inflight downgrade job")
            }
            (_, Some([_, _] | [_, _, _])) => {
                Status::invalid_argument("etcdserver: invalid downgrade target version")
            }
            _ => Status::invalid_argument("etcdserver: wrong downgrade target version format"),
        })
    }
}
