//! Leader election among clients: the service `v3electionpb.Election`.

use quorate_mvcc::{Caller, CommandResult, Error, KeyValue, Put, Store, TxnOperation, WatchFilter};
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
use crate::replica::Replica;
use crate::response_conversion;
use crate::watch_index::{Cursor, read_from};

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

/// Follows the leader of an election through the history.
struct Observer {
    name: Vec<u8>,
    filter: WatchFilter,
    cursor: Cursor,
    leader: Option<KeyValue>,
}

impl Observer {
    /// Reads the next events. Returns each new leader or value, with the revision that made it.
    fn advance(&mut self, store: &Store) -> Result<Vec<(i64, KeyValue)>, Error> {
        let (batch, mut leaders) = (store.events(&self.filter, self.cursor.next)?, Vec::new());
        self.cursor.next = batch.next;
        for event in batch.events {
            let leader = match (&self.leader, event.value) {
                (Some(leader), _) if leader.key != event.key => continue,
                (Some(_), Some(proclaimed)) => Some(proclaimed),
                _ => first_entry(store, &self.name, event.revision),
            };
            if leader != self.leader {
                leaders.extend(leader.clone().map(|leader| (event.revision, leader)));
            }
            self.leader = leader;
        }
        Ok(leaders)
    }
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
            Ok(first_entry(store, name, 0))
        });
        found.map_err(|error| as_unknown(grpc_errors::auth_error(error)))
    }

    /// Sends the present leader of an election, and then each one that a revision makes. Fails if
    /// the caller loses its rights, or reads so slowly that a compaction overtakes it.
    fn tell_leaders(
        self,
        caller: Caller,
        name: Vec<u8>,
        to: mpsc::Sender<Result<pb::LeaderResponse, Status>>,
    ) -> impl Future<Output = Result<(), Status>> {
        let key_range = prefix_range(&queue_prefix(&name));
        let mut subscription = self.watches.subscribe(&self.replica, &self.stopped);
        let indexed = subscription.add(0, &key_range);
        let (leader, revision) = self.replica.read(|it| (first_entry(it, &name, 0), it.revision()));
        let mut untold = Vec::from_iter(leader.clone().map(|leader| (revision, leader)));
        let filter = WatchFilter { key_range, ..WatchFilter::default() };
        let mut observer =
            Observer { name, filter, cursor: Cursor { next: revision + 1, indexed }, leader };
        async move {
            loop {
                let authorised = self
                    .replica
                    .read(|it| it.users().check_read(&caller, &observer.filter.key_range));
                authorised.map_err(|error| as_unknown(grpc_errors::auth_error(error)))?;
                for (revision, leader) in untold {
                    let kv = Some(response_conversion::key_value(leader));
                    let _ =
                        to.send(Ok(pb::LeaderResponse { header: self.header(revision), kv })).await;
                }
                if observer.cursor.next > observer.cursor.indexed {
                    let changes = subscription.changed().await.map_err(grpc_errors::unavailable)?;
                    observer.cursor.skip_unchanged(0, &changes);
                }
                let read =
                    read_from(&*self.replica, observer.cursor.next, |it| observer.advance(it));
                untold = read.map_err(|error| as_unknown(grpc_errors::store_error(error)))?;
            }
        }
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

    /// Streams each key and value that leads from now on. Sends nothing while there is no
    /// leader.
    async fn observe(
        &self,
        request: Request<pb::LeaderRequest>,
    ) -> Result<Response<Self::ObserveStream>, Status> {
        self.precheck(request.metadata(), false).map_err(as_unknown)?;
        let caller = caller(request.extensions());
        let (api, name) = (self.clone(), request.into_inner().name);
        api.barrier().await.map_err(as_unknown)?;
        api.current_leader(&caller, &name)?;
        let (to, responses) = mpsc::channel(1);
        let telling = api.tell_leaders(caller, name, to.clone());
        tokio::spawn(async move {
            tokio::select! {
                Err(status) = telling => drop(to.send(Err(status)).await),
                () = to.closed() => {}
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
