//! Elections among clients: `v3electionpb.Election`.

use quorate_mvcc::{Caller, Done, KeyValue, Operation, Order, Put};
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Request, Response, Status};

use crate::answers;
use crate::gate::Gate;
use crate::guard::caller;
use crate::proto::v3electionpb as pb;
use crate::proto::v3electionpb::election_server::Election;
use crate::refused;
use crate::replica::{Replica, Unavailable};
use crate::rivals::{Lost, Place, first, prefix, rivals, unknown};

/// For how many seconds somebody leads who names no lease.
const SECONDS: i64 = 60;

/// The place that a client says it has.
fn place(leader: Option<pb::LeaderKey>) -> Result<Place, Status> {
    let missing = || Status::unknown("\"leader\" field must be provided");
    let pb::LeaderKey { name, key, rev, lease } = leader.ok_or_else(missing)?;
    Ok(Place { name, key, created: rev, lease, value: Vec::new() })
}

fn not_leader() -> Status {
    Status::unknown("election: not leader")
}

impl<R: Replica> Gate<R> {
    /// Gives the leader another value.
    async fn proclaimed(
        &self,
        caller: &Caller,
        place: &Place,
        value: Vec<u8>,
    ) -> Result<Option<crate::proto::etcdserverpb::ResponseHeader>, Status> {
        let (key, lease, value) = (place.key.clone(), place.lease, value.into());
        let put = Operation::Put(Put { key, value, lease, ..Put::default() });
        match self.done(caller, &place.if_there(put)).await.map_err(unknown)? {
            (Done::Txn(done), header) if done.succeeded => Ok(header),
            (Done::Txn(_), _) => Err(not_leader()),
            _ => Err(refused::other()),
        }
    }

    /// Whoever leads, if the caller may know.
    fn leads(&self, caller: &Caller, name: &[u8]) -> Result<Option<KeyValue>, Status> {
        let found = self.replica.read(|store| {
            store.users().allow_read(caller, &prefix(&rivals(name)))?;
            Ok(first(store, name, Order::Ascending, 0))
        });
        found.map_err(|error| unknown(refused::user(error)))
    }
}

#[tonic::async_trait]
impl<R: Replica> Election for Gate<R> {
    type ObserveStream = ReceiverStream<Result<pb::LeaderResponse, Status>>;

    /// Waits until nobody leads who came before. Whoever has a place by this lease keeps it, with
    /// the new value.
    async fn campaign(
        &self,
        request: Request<pb::CampaignRequest>,
    ) -> Result<Response<pb::CampaignResponse>, Status> {
        self.pass(request.metadata(), false).map_err(unknown)?;
        let caller = caller(request.extensions());
        let pb::CampaignRequest { name, lease, value } = request.into_inner();
        let lease = match lease {
            0 => self.grant(&caller, 0, SECONDS).await.map_err(unknown)?.0,
            lease => lease,
        };
        let place = self.place(&caller, &name, lease, &value).await.map_err(unknown)?;
        if place.value != value {
            self.proclaimed(&caller, &place, value).await?;
        }
        let revision = match self.wait(&caller, &place).await {
            Ok(revision) => revision,
            Err(Lost::Key) => return Err(not_leader()),
            Err(Lost::Status(status)) => return Err(unknown(status)),
        };
        let Place { name, key, created: rev, lease, .. } = place;
        let leader = Some(pb::LeaderKey { name, key, rev, lease });
        Ok(Response::new(pb::CampaignResponse { header: self.header(revision), leader }))
    }

    async fn proclaim(
        &self,
        request: Request<pb::ProclaimRequest>,
    ) -> Result<Response<pb::ProclaimResponse>, Status> {
        self.pass(request.metadata(), false).map_err(unknown)?;
        let caller = caller(request.extensions());
        let pb::ProclaimRequest { leader, value } = request.into_inner();
        let header = self.proclaimed(&caller, &place(leader)?, value).await?;
        Ok(Response::new(pb::ProclaimResponse { header }))
    }

    async fn leader(
        &self,
        request: Request<pb::LeaderRequest>,
    ) -> Result<Response<pb::LeaderResponse>, Status> {
        self.pass(request.metadata(), false).map_err(unknown)?;
        self.barrier().await.map_err(unknown)?;
        let leads = self.leads(&caller(request.extensions()), &request.get_ref().name)?;
        let leads = leads.ok_or_else(|| Status::unknown("election: no leader"))?;
        let kv = Some(answers::key_value(leads));
        Ok(Response::new(pb::LeaderResponse { header: self.header_now(), kv }))
    }

    /// Tells who leads, and with which value, whenever that changes. It is silent while nobody
    /// does.
    async fn observe(
        &self,
        request: Request<pb::LeaderRequest>,
    ) -> Result<Response<Self::ObserveStream>, Status> {
        self.pass(request.metadata(), false).map_err(unknown)?;
        let caller = caller(request.extensions());
        let (gate, name) = (self.clone(), request.into_inner().name);
        gate.leads(&caller, &name)?;
        let (to, answers) = mpsc::channel(1);
        tokio::spawn(async move {
            let (mut revisions, mut told) = (gate.replica.revisions(), None);
            loop {
                revisions.mark_unchanged();
                let leads = match gate.leads(&caller, &name) {
                    Ok(leads) => leads,
                    // It may not know any more.
                    Err(status) => return drop(to.send(Err(status)).await),
                };
                if leads.is_some() && leads != told {
                    let kv = leads.clone().map(answers::key_value);
                    let answer = pb::LeaderResponse { header: gate.header_now(), kv };
                    if to.send(Ok(answer)).await.is_err() {
                        return;
                    }
                    told = leads;
                }
                tokio::select! {
                    changed = revisions.changed() => if changed.is_err() { return },
                    () = to.closed() => return,
                    () = gate.ends() => {
                        let _ = to.try_send(Err(refused::unavailable(Unavailable::Stopped)));
                        return;
                    }
                }
            }
        });
        Ok(Response::new(ReceiverStream::new(answers)))
    }

    /// Gives the lead up. Whoever does not lead any more has nothing to do.
    async fn resign(
        &self,
        request: Request<pb::ResignRequest>,
    ) -> Result<Response<pb::ResignResponse>, Status> {
        self.pass(request.metadata(), false).map_err(unknown)?;
        let caller = caller(request.extensions());
        let place = place(request.into_inner().leader)?;
        let (_, header) = self.done(&caller, &place.leave()).await.map_err(unknown)?;
        Ok(Response::new(pb::ResignResponse { header }))
    }
}
