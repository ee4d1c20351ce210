//! Leader election among clients: the service `v3electionpb.Election`.

use quorate_mvcc::{Caller, CommandResult, KeyValue, Put, SortDirection, TxnOperation};
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Request, Response, Status};

use crate::access::caller;
use crate::api_server::ApiServer;
use crate::grpc_errors;
use crate::lock_queue::{
    LockQueueEntry, LockWaitError, as_unknown, first_entry, prefix_range, queue_prefix,
};
use crate::proto::v3electionpb as pb;
use crate::proto::v3electionpb::election_server::Election;
use crate::replica::{Replica, Unavailable};
use crate::response_conversion;

/// The TTL in seconds of the lease that is granted to a candidate that supplies none.
const DEFAULT_LEASE_TTL: i64 = 60;

/// Converts a client's `LeaderKey` to the entry that the client claims to hold in the election's
/// queue of candidates.
fn entry_from_leader_key(leader: Option<pb::LeaderKey>) -> Result<LockQueueEntry, Status> {
    let missing = || Status::unknown("\"leader\" field must be provided");
    let pb::LeaderKey { name, key, rev, lease } = leader.ok_or_else(missing)?;
    Ok(LockQueueEntry { name, key, created: rev, lease, value: Vec::new() })
}

fn not_leader() -> Status {
    Status::unknown("election: not leader")
}

impl<R: Replica> ApiServer<R> {
    /// Replaces the value of an election leader's key, provided that its entry in the queue of
    /// candidates still exists.
    async fn update_leader_value(
        &self,
        caller: &Caller,
        entry: &LockQueueEntry,
        value: Vec<u8>,
    ) -> Result<Option<crate::proto::etcdserverpb::ResponseHeader>, Status> {
        let (key, lease, value) = (entry.key.clone(), entry.lease, value.into());
        let put = TxnOperation::Put(Put { key, value, lease, ..Put::default() });
        match self.propose(caller, &entry.if_exists(put)).await.map_err(as_unknown)? {
            (CommandResult::Txn(result), header) if result.succeeded => Ok(header),
            (CommandResult::Txn(_), _) => Err(not_leader()),
            _ => Err(grpc_errors::unexpected_result()),
        }
    }

    /// Returns the key of the current leader of election `name`, if the caller may read it.
    fn current_leader(&self, caller: &Caller, name: &[u8]) -> Result<Option<KeyValue>, Status> {
        let found = self.replica.read(|store| {
            store.users().check_read(caller, &prefix_range(&queue_prefix(name)))?;
            Ok(first_entry(store, name, SortDirection::Ascending, 0))
        });
        found.map_err(|error| as_unknown(grpc_errors::auth_error(error)))
    }
}

#[tonic::async_trait]
impl<R: Replica> Election for ApiServer<R> {
    type ObserveStream = ReceiverStream<Result<pb::LeaderResponse, Status>>;

    /// Joins the election and waits until all earlier candidates are gone. A candidate that is
    /// already queued with this lease keeps its position and gets the new value.
    async fn campaign(
        &self,
        request: Request<pb::CampaignRequest>,
    ) -> Result<Response<pb::CampaignResponse>, Status> {
        self.precheck(request.metadata(), false).map_err(as_unknown)?;
        let caller = caller(request.extensions());
        let pb::CampaignRequest { name, lease, value } = request.into_inner();
        let lease = match lease {
            0 => self.grant(&caller, 0, DEFAULT_LEASE_TTL).await.map_err(as_unknown)?.0,
            lease => lease,
        };
        let entry = self.enqueue(&caller, &name, lease, &value).await.map_err(as_unknown)?;
        if entry.value != value {
            self.update_leader_value(&caller, &entry, value).await?;
        }
        let revision = match self.wait_for_turn(&caller, &entry).await {
            Ok(revision) => revision,
            Err(LockWaitError::KeyDeleted) => return Err(not_leader()),
            Err(LockWaitError::Status(status)) => return Err(as_unknown(status)),
        };
        let LockQueueEntry { name, key, created: rev, lease, .. } = entry;
        let leader = Some(pb::LeaderKey { name, key, rev, lease });
        Ok(Response::new(pb::CampaignResponse { header: self.header(revision), leader }))
    }

    async fn proclaim(
        &self,
        request: Request<pb::ProclaimRequest>,
    ) -> Result<Response<pb::ProclaimResponse>, Status> {
        self.precheck(request.metadata(), false).map_err(as_unknown)?;
        let caller = caller(request.extensions());
        let pb::ProclaimRequest { leader, value } = request.into_inner();
        let header =
            self.update_leader_value(&caller, &entry_from_leader_key(leader)?, value).await?;
        Ok(Response::new(pb::ProclaimResponse { header }))
    }

    async fn leader(
        &self,
        request: Request<pb::LeaderRequest>,
    ) -> Result<Response<pb::LeaderResponse>, Status> {
        self.precheck(request.metadata(), false).map_err(as_unknown)?;
        self.barrier().await.map_err(as_unknown)?;
        let leader = self.current_leader(&caller(request.extensions()), &request.get_ref().name)?;
        let leader = leader.ok_or_else(|| Status::unknown("election: no leader"))?;
        let kv = Some(response_conversion::key_value(leader));
        Ok(Response::new(pb::LeaderResponse { header: self.current_header(), kv }))
    }

    /// Streams the leader's key and value whenever they change. Sends nothing while there is no
    /// leader.
    async fn observe(
        &self,
        request: Request<pb::LeaderRequest>,
    ) -> Result<Response<Self::ObserveStream>, Status> {
        self.precheck(request.metadata(), false).map_err(as_unknown)?;
        let caller = caller(request.extensions());
        let (api, name) = (self.clone(), request.into_inner().name);
        api.current_leader(&caller, &name)?;
        let (to, responses) = mpsc::channel(1);
        tokio::spawn(async move {
            let (mut revisions, mut last_sent) = (api.replica.revisions(), None);
            loop {
                revisions.mark_unchanged();
                let leader = match api.current_leader(&caller, &name) {
                    Ok(leader) => leader,
                    // The caller has lost its read permission.
                    Err(status) => return drop(to.send(Err(status)).await),
                };
                if leader.is_some() && leader != last_sent {
                    let kv = leader.clone().map(response_conversion::key_value);
                    let response = pb::LeaderResponse { header: api.current_header(), kv };
                    if to.send(Ok(response)).await.is_err() {
                        return;
                    }
                    last_sent = leader;
                }
                tokio::select! {
                    changed = revisions.changed() => if changed.is_err() { return },
                    () = to.closed() => return,
                    () = api.shutdown() => {
                        let _ = to.try_send(Err(grpc_errors::unavailable(Unavailable::Stopped)));
                        return;
                    }
                }
            }
        });
        Ok(Response::new(ReceiverStream::new(responses)))
    }

    /// Gives up the caller's leadership of a client election by deleting its key. Does nothing if
    /// that key is gone.
    async fn resign(
        &self,
        request: Request<pb::ResignRequest>,
    ) -> Result<Response<pb::ResignResponse>, Status> {
        self.precheck(request.metadata(), false).map_err(as_unknown)?;
        let caller = caller(request.extensions());
        let entry = entry_from_leader_key(request.into_inner().leader)?;
        let (_, header) =
            self.propose(&caller, &entry.delete_command()).await.map_err(as_unknown)?;
        Ok(Response::new(pb::ResignResponse { header }))
    }
}
