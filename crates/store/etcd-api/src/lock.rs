//! Locks that a server waits for: `v3lockpb.Lock`.

use quorate_mvcc::{Command, Delete, Wanted};
use tonic::{Request, Response, Status};

use crate::gate::Gate;
use crate::guard::caller;
use crate::proto::v3lockpb as pb;
use crate::proto::v3lockpb::lock_server::Lock;
use crate::replica::Replica;
use crate::rivals::{Lost, unknown};

/// For how many seconds a lock is held by somebody who names no lease.
const SECONDS: i64 = 60;

#[tonic::async_trait]
impl<R: Replica> Lock for Gate<R> {
    /// Waits until nobody holds the lock who came before. In etcd 3.4 somebody whose lease ends
    /// meanwhile is told that it holds the lock; here it is told the truth.
    async fn lock(
        &self,
        request: Request<pb::LockRequest>,
    ) -> Result<Response<pb::LockResponse>, Status> {
        self.pass(request.metadata(), false).map_err(unknown)?;
        let caller = caller(request.extensions());
        let pb::LockRequest { name, lease } = request.into_inner();
        let lease = match lease {
            0 => self.grant(&caller, 0, SECONDS).await.map_err(unknown)?.0,
            lease => lease,
        };
        let place = self.place(&caller, &name, lease, b"").await.map_err(unknown)?;
        match self.wait(&caller, &place).await {
            Ok(revision) => {
                let header = self.header(revision);
                Ok(Response::new(pb::LockResponse { header, key: place.key }))
            }
            Err(Lost::Key) => Err(Status::unknown("mutex: session is expired")),
            Err(Lost::Status(status)) => Err(unknown(status)),
        }
    }

    /// Removes the key of a lock. One that is gone is no error.
    async fn unlock(
        &self,
        request: Request<pb::UnlockRequest>,
    ) -> Result<Response<pb::UnlockResponse>, Status> {
        self.pass(request.metadata(), false).map_err(unknown)?;
        let caller = caller(request.extensions());
        let wanted = Wanted { key: request.into_inner().key, end: Vec::new() };
        let delete = Command::Delete(Delete { wanted, previous: false });
        let (_, header) = self.done(&caller, &delete).await.map_err(unknown)?;
        Ok(Response::new(pb::UnlockResponse { header }))
    }
}
