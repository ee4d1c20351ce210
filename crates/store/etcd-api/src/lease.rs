//! Leases: `etcdserverpb.Lease`.

use quorate_mvcc::{Caller, Command, Done};
use tokio::sync::mpsc;
use tokio_stream::StreamExt;
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Request, Response, Status, Streaming};

use crate::gate::Gate;
use crate::guard::caller;
use crate::proto::etcdserverpb as pb;
use crate::proto::etcdserverpb::lease_server::Lease;
use crate::refused;
use crate::replica::{LeaseTime, Replica, Unavailable};

/// The number of leases of one stream that are renewed at once; answers keep the order.
const AT_ONCE: usize = 256;

/// The time that is told of a lease that has ended.
const ENDED: i64 = -1;

/// A number that a server gives to a lease: positive, and taken by no other with all likelihood.
fn drawn() -> i64 {
    use std::hash::{BuildHasher, RandomState};
    // Each state has keys of its own, which are random.
    let drawn = RandomState::new().hash_one(std::time::SystemTime::now());
    ((drawn >> 1) as i64).max(1)
}

impl<R: Replica> Gate<R> {
    /// Grants a lease, whose number is drawn if it is 0: the number, and for how many seconds.
    ///
    /// # Errors
    /// If the number is negative or taken, the time is too long, or the group does not answer.
    pub(crate) async fn grant(
        &self,
        caller: &Caller,
        id: i64,
        ttl: i64,
    ) -> Result<(i64, i64, Option<pb::ResponseHeader>), Status> {
        if id < 0 {
            let advice = "quorate: a lease ID must be positive: pass 0 to have one chosen";
            return Err(Status::invalid_argument(advice));
        }
        let id = if id == 0 { drawn() } else { id };
        let ttl = ttl.max(self.replica.lease_seconds_min());
        match self.done(caller, &Command::Grant { id, ttl }).await? {
            (Done::Lease(_), header) => Ok((id, ttl, header)),
            _ => Err(refused::other()),
        }
    }

    /// The time of a lease of clients, whose numbers are above 0.
    async fn time(&self, id: i64, renew: bool) -> Result<Option<LeaseTime>, Status> {
        if id <= 0 {
            return Ok(None);
        }
        self.replica.lease(id, renew).await.map_err(refused::unavailable)
    }

    async fn renewed(
        &self,
        caller: &Caller,
        id: i64,
    ) -> Result<pb::LeaseKeepAliveResponse, Status> {
        let may = self.replica.read(|store| store.permit_lease(caller, id));
        may.map_err(refused::error)?;
        let time = self.time(id, true).await?;
        let header = self.header(self.replica.read(|store| store.revision()));
        let ttl = time.map_or(0, |time| time.granted);
        Ok(pb::LeaseKeepAliveResponse { header, id, ttl })
    }
}

#[tonic::async_trait]
impl<R: Replica> Lease for Gate<R> {
    type LeaseKeepAliveStream = ReceiverStream<Result<pb::LeaseKeepAliveResponse, Status>>;

    async fn lease_grant(
        &self,
        request: Request<pb::LeaseGrantRequest>,
    ) -> Result<Response<pb::LeaseGrantResponse>, Status> {
        self.pass(request.metadata(), false)?;
        let pb::LeaseGrantRequest { ttl, id } = *request.get_ref();
        let (id, ttl, header) = self.grant(&caller(request.extensions()), id, ttl).await?;
        let error = String::new();
        Ok(Response::new(pb::LeaseGrantResponse { header, id, ttl, error }))
    }

    async fn lease_revoke(
        &self,
        request: Request<pb::LeaseRevokeRequest>,
    ) -> Result<Response<pb::LeaseRevokeResponse>, Status> {
        self.pass(request.metadata(), false)?;
        let revoke = Command::Revoke(request.get_ref().id);
        match self.done(&caller(request.extensions()), &revoke).await? {
            (Done::Lease(_), header) => Ok(Response::new(pb::LeaseRevokeResponse { header })),
            _ => Err(refused::other()),
        }
    }

    /// Renews each lease that is named, in that order. One that has ended is no error.
    async fn lease_keep_alive(
        &self,
        request: Request<Streaming<pb::LeaseKeepAliveRequest>>,
    ) -> Result<Response<Self::LeaseKeepAliveStream>, Status> {
        self.pass(request.metadata(), false)?;
        let caller = caller(request.extensions());
        let (gate, mut requests) = (self.clone(), request.into_inner());
        let (to, answers) = mpsc::channel(AT_ONCE);
        let (begun, mut renewals) = mpsc::channel(AT_ONCE);
        tokio::spawn(async move {
            let asks = async {
                while let Some(Ok(request)) = requests.next().await {
                    let (gate, caller) = (gate.clone(), caller.clone());
                    let renewal =
                        tokio::spawn(async move { gate.renewed(&caller, request.id).await });
                    if begun.send(renewal).await.is_err() {
                        return;
                    }
                }
            };
            tokio::select! {
                () = asks => {}
                () = gate.ends() => {}
            }
        });
        tokio::spawn(async move {
            while let Some(renewal) = renewals.recv().await {
                let stopped = |_| Err(refused::unavailable(Unavailable::Stopped));
                let answer = renewal.await.unwrap_or_else(stopped);
                let failed = answer.is_err();
                if to.send(answer).await.is_err() || failed {
                    return;
                }
            }
        });
        Ok(Response::new(ReceiverStream::new(answers)))
    }

    async fn lease_time_to_live(
        &self,
        request: Request<pb::LeaseTimeToLiveRequest>,
    ) -> Result<Response<pb::LeaseTimeToLiveResponse>, Status> {
        self.pass(request.metadata(), false)?;
        let pb::LeaseTimeToLiveRequest { id, keys } = *request.get_ref();
        let time = self.time(id, false).await?;
        let caller = caller(request.extensions());
        let found = self.replica.read(|store| {
            let has = store.lease(id).filter(|_| keys);
            match has {
                Some(_) => store.permit_lease_keys(&caller, id)?,
                None => store.users().check(&caller)?,
            }
            let has = has.map(|lease| lease.keys.iter().map(|key| key.to_vec()).collect());
            Ok((store.revision(), has.unwrap_or_default()))
        });
        let (revision, has) = found.map_err(refused::error)?;
        let (ttl, granted_ttl) = time.map_or((ENDED, 0), |LeaseTime { granted, left }| {
            (i64::try_from(left.as_secs()).unwrap_or(i64::MAX), granted)
        });
        let header = self.header(revision);
        Ok(Response::new(pb::LeaseTimeToLiveResponse { header, id, ttl, granted_ttl, keys: has }))
    }

    async fn lease_leases(
        &self,
        request: Request<pb::LeaseLeasesRequest>,
    ) -> Result<Response<pb::LeaseLeasesResponse>, Status> {
        self.pass(request.metadata(), false)?;
        let (revision, leases) = self.replica.read(|store| {
            let all = store.leases().map(|(id, _)| pb::LeaseStatus { id }).collect();
            (store.revision(), all)
        });
        Ok(Response::new(pb::LeaseLeasesResponse { header: self.header(revision), leases }))
    }
}
