//! What is asked of a single member: `etcdserverpb.Maintenance`.

use std::sync::Arc;

use tonic::codegen::BoxStream;
use tonic::{Request, Response, Status};

use crate::gate::Gate;
use crate::guard::caller;
use crate::proto::etcdserverpb as pb;
use crate::proto::etcdserverpb::alarm_request::AlarmAction;
use crate::proto::etcdserverpb::downgrade_request::DowngradeAction;
use crate::proto::etcdserverpb::maintenance_server::Maintenance;
use crate::replica::{Member, Replica, Unavailable};
use crate::{CLUSTER_VERSION, alarms, refused};

fn size(bytes: u64) -> i64 {
    i64::try_from(bytes).unwrap_or(i64::MAX)
}

#[tonic::async_trait]
impl<R: Replica> Maintenance for Gate<R> {
    type SnapshotStream = BoxStream<pb::SnapshotResponse>;

    async fn alarm(
        &self,
        request: Request<pb::AlarmRequest>,
    ) -> Result<Response<pb::AlarmResponse>, Status> {
        self.pass(request.metadata(), false)?;
        if request.get_ref().action() != AlarmAction::Get {
            let caller = caller(request.extensions());
            let may = || self.replica.read(|store| store.users().check_root(&caller));
            // The role may have been granted at another member.
            if may().is_err() {
                self.barrier().await?;
            }
            may().map_err(refused::user)?;
        }
        let alarms = self.answer_alarm(*request.get_ref()).await?;
        let header = self.header(self.replica.read(|store| store.revision()));
        Ok(Response::new(pb::AlarmResponse { header, alarms }))
    }

    async fn status(
        &self,
        request: Request<pb::StatusRequest>,
    ) -> Result<Response<pb::StatusResponse>, Status> {
        self.pass(request.metadata(), true)?;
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
        self.pass(request.metadata(), false)?;
        let asked = request.get_ref().revision;
        let replica = Arc::clone(&self.replica);
        // It goes through all that is kept of the past, which others do not wait for.
        let read =
            move || replica.read(|store| (store.hash(asked), store.revision(), store.compacted()));
        let (hash, revision, compacted) = tokio::task::spawn_blocking(read)
            .await
            .map_err(|error| Status::internal(error.to_string()))?;
        Ok(Response::new(pb::HashKvResponse {
            header: self.header(revision),
            hash: hash.map_err(refused::error)?,
            // As etcd says that it never was.
            compact_revision: compacted.unwrap_or(-1),
            hash_revision: if asked == 0 { revision } else { asked },
        }))
    }

    async fn hash(
        &self,
        _: Request<pb::HashRequest>,
    ) -> Result<Response<pb::HashResponse>, Status> {
        Err(refused::missing("a hash of the file of the database (ask for HashKV)"))
    }

    async fn snapshot(
        &self,
        request: Request<pb::SnapshotRequest>,
    ) -> Result<Response<Self::SnapshotStream>, Status> {
        self.pass(request.metadata(), false)?;
        Ok(Response::new(self.clone().snapshot()?))
    }

    /// There is nothing to do: what is compacted leaves the disk by itself, with the log.
    async fn defragment(
        &self,
        request: Request<pb::DefragmentRequest>,
    ) -> Result<Response<pb::DefragmentResponse>, Status> {
        self.pass(request.metadata(), true)?;
        Ok(Response::new(pb::DefragmentResponse { header: None }))
    }

    /// Lets another member lead: only the leader can.
    async fn move_leader(
        &self,
        request: Request<pb::MoveLeaderRequest>,
    ) -> Result<Response<pb::MoveLeaderResponse>, Status> {
        self.pass(request.metadata(), false)?;
        let (to, status) = (request.get_ref().target_id, self.replica.status());
        let votes = |member: &Member| member.id == to && !member.learner;
        if status.leader != status.member {
            return Err(Status::failed_precondition("etcdserver: not leader"));
        }
        if !self.replica.members().iter().any(votes) {
            return Err(Status::failed_precondition("etcdserver: bad leader transferee"));
        }
        self.replica.hand_over(to).await.map_err(refused::unavailable)?;
        Ok(Response::new(pb::MoveLeaderResponse { header: None }))
    }

    /// There is no older version of etcd to go to, so no downgrade is valid or in progress.
    async fn downgrade(
        &self,
        request: Request<pb::DowngradeRequest>,
    ) -> Result<Response<pb::DowngradeResponse>, Status> {
        self.pass(request.metadata(), false)?;
        let asked = request.get_ref();
        let numbers: Option<Vec<u64>> = asked.version.split('.').map(|n| n.parse().ok()).collect();
        Err(match (asked.action(), numbers.as_deref()) {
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
