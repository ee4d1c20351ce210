//! What happens to keys: `etcdserverpb.Watch`.

mod stream;

use tonic::{Request, Response, Status, Streaming};

use crate::gate::{Gate, wants_leader};
use crate::guard::caller;
use crate::proto::etcdserverpb as pb;
use crate::proto::etcdserverpb::watch_server::Watch;
use crate::refused;
use crate::replica::{Replica, Unavailable};
use crate::watch::stream::Watches;

#[tonic::async_trait]
impl<R: Replica> Watch for Gate<R> {
    type WatchStream = Watches<R>;

    async fn watch(
        &self,
        request: Request<Streaming<pb::WatchRequest>>,
    ) -> Result<Response<Self::WatchStream>, Status> {
        self.pass(request.metadata(), false)?;
        // A member that does not know what there is would tell the past as news.
        if self.replica.status().waits {
            return Err(refused::unavailable(Unavailable::NoLeader));
        }
        let asks = (caller(request.extensions()), wants_leader(request.metadata()));
        Ok(Response::new(Watches::new(self.clone(), request.into_inner(), asks)))
    }
}
