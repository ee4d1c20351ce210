//! Distributed locks, acquired on the client's behalf: the service `v3lockpb.Lock`.

use quorate_mvcc::{Command, Delete, KeyRange};
use tonic::{Request, Response, Status};

use crate::access::caller;
use crate::api_server::ApiServer;
use crate::lock_queue::{LockWaitError, as_unknown};
use crate::proto::v3lockpb as pb;
use crate::proto::v3lockpb::lock_server::Lock;
use crate::replica::Replica;

/// The TTL in seconds of the lease that is granted to a client that supplies none.
const DEFAULT_LEASE_TTL: i64 = 60;

#[tonic::async_trait]
impl<R: Replica> Lock for ApiServer<R> {
    /// Waits until all earlier waiters have released the lock. If the client's lease expires
    /// meanwhile, this returns an error, whereas etcd 3.4 reports that the client holds the lock.
    async fn lock(
        &self,
        request: Request<pb::LockRequest>,
    ) -> Result<Response<pb::LockResponse>, Status> {
        self.precheck(request.metadata(), false).map_err(as_unknown)?;
        let caller = caller(request.extensions());
        let pb::LockRequest { name, lease } = request.into_inner();
        let lease = match lease {
            0 => self.grant(&caller, 0, DEFAULT_LEASE_TTL).await.map_err(as_unknown)?.0,
            lease => lease,
        };
        let entry = self.enqueue(&caller, &name, lease, b"").await.map_err(as_unknown)?;
        match self.wait_for_turn(&caller, &entry).await {
            Ok(revision) => {
                let header = self.header(revision);
                Ok(Response::new(pb::LockResponse { header, key: entry.key }))
            }
            Err(LockWaitError::KeyDeleted) => Err(Status::unknown("mutex: session is expired")),
            Err(LockWaitError::Status(status)) => Err(as_unknown(status)),
        }
    }

    /// Deletes the key of a lock. It is not an error if the key is already gone.
    async fn unlock(
        &self,
        request: Request<pb::UnlockRequest>,
    ) -> Result<Response<pb::UnlockResponse>, Status> {
        self.precheck(request.metadata(), false).map_err(as_unknown)?;
        let caller = caller(request.extensions());
        let key_range = KeyRange { key: request.into_inner().key, end: Vec::new() };
        let delete = Command::Delete(Delete { key_range, previous: false });
        let (_, header) = self.propose(&caller, &delete).await.map_err(as_unknown)?;
        Ok(Response::new(pb::UnlockResponse { header }))
    }
}
