//! Implements etcd's gRPC watch service (`etcdserverpb.Watch`), which streams changes of keys to
//! clients.

mod stream;

use tonic::{Request, Response, Status, Streaming};

use crate::access::caller;
use crate::api_server::{ApiServer, requires_leader};
use crate::grpc_errors;
use crate::proto::etcdserverpb as pb;
use crate::proto::etcdserverpb::watch_server::Watch;
use crate::replica::{Replica, Unavailable};
use crate::watch::stream::WatcherStream;

#[tonic::async_trait]
impl<R: Replica> Watch for ApiServer<R> {
    type WatchStream = WatcherStream<R>;

    async fn watch(
        &self,
        request: Request<Streaming<pb::WatchRequest>>,
    ) -> Result<Response<Self::WatchStream>, Status> {
        self.precheck(request.metadata(), false)?;
        // A member that has not caught up would deliver old changes as new events.
        if self.replica.status().awaits_leader {
            return Err(grpc_errors::unavailable(Unavailable::NoLeader));
        }
        if self.replica.status().corrupt {
            return Err(grpc_errors::unavailable(Unavailable::Corrupt));
        }
        let client = (caller(request.extensions()), requires_leader(request.metadata()));
        Ok(Response::new(WatcherStream::new(self.clone(), request.into_inner(), client)))
    }
}
