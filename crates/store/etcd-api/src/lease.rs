//! Implements etcd's gRPC lease service (`etcdserverpb.Lease`): grant, revoke, keep-alive, time to
//! live and list.

use quorate_mvcc::{Caller, Command, CommandResult, Expirable};
use tokio::sync::mpsc;
use tokio_stream::StreamExt;
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Request, Response, Status, Streaming};

use crate::access::caller;
use crate::api_server::ApiServer;
use crate::grpc_errors;
use crate::proto::etcdserverpb as pb;
use crate::proto::etcdserverpb::lease_server::Lease;
use crate::replica::{LeaseTtl, Replica, Unavailable};

/// The maximum number of concurrent renewals per keep-alive stream. Responses stay in request
/// order.
const KEEP_ALIVE_PIPELINE: usize = 256;

/// The TTL reported for a lease that has expired or does not exist.
const EXPIRED_TTL: i64 = -1;

/// Returns a random positive lease ID, which is unique with high probability.
fn random_lease_id() -> i64 {
    use std::hash::{BuildHasher, RandomState};
    // Each `RandomState` has its own random keys.
    let random = RandomState::new().hash_one(std::time::SystemTime::now());
    ((random >> 1) as i64).max(1)
}

impl<R: Replica> ApiServer<R> {
    /// Grants a lease, with a random ID if `id` is 0. Returns the ID, the granted TTL in seconds
    /// and the response header.
    ///
    /// # Errors
    /// Fails if the ID is taken, the TTL is too large, or the cluster is unavailable.
    pub(crate) async fn grant(
        &self,
        caller: &Caller,
        id: i64,
        ttl: i64,
    ) -> Result<(i64, i64, Option<pb::ResponseHeader>), Status> {
        let id = if id == 0 { random_lease_id() } else { id };
        let ttl = ttl.max(self.replica.lease_seconds_min());
        match self.propose(caller, &Command::Grant { id, ttl }).await? {
            (CommandResult::Lease(_), header) => Ok((id, ttl, header)),
            _ => Err(grpc_errors::unexpected_result()),
        }
    }

    /// Returns the granted and the remaining TTL of a client's lease, renewing it first if `renew`
    /// is set.
    async fn lease_time(&self, id: i64, renew: bool) -> Result<Option<LeaseTtl>, Status> {
        self.replica.lease(Expirable::Lease(id), renew).await.map_err(grpc_errors::unavailable)
    }

    async fn renew(&self, caller: &Caller, id: i64) -> Result<pb::LeaseKeepAliveResponse, Status> {
        let authorised = self.replica.read(|store| store.authorise_lease(caller, id));
        authorised.map_err(grpc_errors::store_error)?;
        let time = self.lease_time(id, true).await?;
        let header = self.header(self.replica.read(|store| store.revision()));
        let ttl = time.map_or(0, |time| time.granted);
        Ok(pb::LeaseKeepAliveResponse { header, id, ttl })
    }
}

#[tonic::async_trait]
impl<R: Replica> Lease for ApiServer<R> {
    type LeaseKeepAliveStream = ReceiverStream<Result<pb::LeaseKeepAliveResponse, Status>>;

    async fn lease_grant(
        &self,
        request: Request<pb::LeaseGrantRequest>,
    ) -> Result<Response<pb::LeaseGrantResponse>, Status> {
        self.precheck(request.metadata(), false)?;
        let pb::LeaseGrantRequest { ttl, id } = *request.get_ref();
        let (id, ttl, header) = self.grant(&caller(request.extensions()), id, ttl).await?;
        let error = String::new();
        Ok(Response::new(pb::LeaseGrantResponse { header, id, ttl, error }))
    }

    async fn lease_revoke(
        &self,
        request: Request<pb::LeaseRevokeRequest>,
    ) -> Result<Response<pb::LeaseRevokeResponse>, Status> {
        self.precheck(request.metadata(), false)?;
        let revoke = Command::Revoke(request.get_ref().id);
        match self.propose(&caller(request.extensions()), &revoke).await? {
            (CommandResult::Lease(_), header) => {
                Ok(Response::new(pb::LeaseRevokeResponse { header }))
            }
            _ => Err(grpc_errors::unexpected_result()),
        }
    }

    /// Renews each requested lease and responds in request order. An expired lease gets TTL 0, not
    /// an error.
    async fn lease_keep_alive(
        &self,
        request: Request<Streaming<pb::LeaseKeepAliveRequest>>,
    ) -> Result<Response<Self::LeaseKeepAliveStream>, Status> {
        self.precheck(request.metadata(), false)?;
        let caller = caller(request.extensions());
        let (api, mut requests) = (self.clone(), request.into_inner());
        let (to, responses) = mpsc::channel(KEEP_ALIVE_PIPELINE);
        let (begun, mut renewals) = mpsc::channel(KEEP_ALIVE_PIPELINE);
        tokio::spawn(async move {
            let receive = async {
                while let Some(Ok(request)) = requests.next().await {
                    let (api, caller) = (api.clone(), caller.clone());
                    let renewal = tokio::spawn(async move { api.renew(&caller, request.id).await });
                    if begun.send(renewal).await.is_err() {
                        return;
                    }
                }
            };
            tokio::select! {
                () = receive => {}
                () = api.shutdown() => {}
            }
        });
        tokio::spawn(async move {
            while let Some(renewal) = renewals.recv().await {
                let stopped = |_| Err(grpc_errors::unavailable(Unavailable::Stopped));
                let response = renewal.await.unwrap_or_else(stopped);
                let failed = response.is_err();
                if to.send(response).await.is_err() || failed {
                    return;
                }
            }
        });
        Ok(Response::new(ReceiverStream::new(responses)))
    }

    async fn lease_time_to_live(
        &self,
        request: Request<pb::LeaseTimeToLiveRequest>,
    ) -> Result<Response<pb::LeaseTimeToLiveResponse>, Status> {
        self.precheck(request.metadata(), false)?;
        let pb::LeaseTimeToLiveRequest { id, keys } = *request.get_ref();
        let time = self.lease_time(id, false).await?;
        let caller = caller(request.extensions());
        let found = self.replica.read(|store| {
            let attached = store.lease(id).filter(|_| keys);
            match attached {
                Some(_) => store.authorise_lease_keys(&caller, id)?,
                None => store.users().check_authenticated(&caller)?,
            }
            let attached =
                attached.map(|lease| lease.keys.iter().map(|key| key.to_vec()).collect());
            Ok((store.revision(), attached.unwrap_or_default()))
        });
        let (revision, attached) = found.map_err(grpc_errors::store_error)?;
        let (ttl, granted_ttl) =
            time.map_or((EXPIRED_TTL, 0), |LeaseTtl { granted, remaining: left }| {
                (i64::try_from(left.as_secs()).unwrap_or(i64::MAX), granted)
            });
        let header = self.header(revision);
        Ok(Response::new(pb::LeaseTimeToLiveResponse {
            header,
            id,
            ttl,
            granted_ttl,
            keys: attached,
        }))
    }

    async fn lease_leases(
        &self,
        request: Request<pb::LeaseLeasesRequest>,
    ) -> Result<Response<pb::LeaseLeasesResponse>, Status> {
        self.precheck(request.metadata(), false)?;
        let caller = caller(request.extensions());
        let found = self.replica.read(|store| {
            let listed =
                |(id, _)| store.authorise_lease_keys(&caller, id).map(|()| pb::LeaseStatus { id });
            Ok((store.revision(), store.leases().map(listed).collect::<Result<_, _>>()?))
        });
        let (revision, leases) = found.map_err(grpc_errors::store_error)?;
        Ok(Response::new(pb::LeaseLeasesResponse { header: self.header(revision), leases }))
    }
}
