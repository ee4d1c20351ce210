//! Keys: `etcdserverpb.KV`.

use quorate_mvcc::{
    Caller, Command, Done, Error, LONG_WORK, Order, Range, Ranged, Store, Target, Txn,
};
use tonic::codegen::BoxStream;
use tonic::{Request, Response, Status};

use crate::blocking::{self, respond, size, size_of_all};
use crate::gate::Gate;
use crate::guard::caller;
use crate::proto::etcdserverpb as pb;
use crate::proto::etcdserverpb::kv_server::Kv;
use crate::proto::etcdserverpb::request_op;
use crate::range_stream::{self, Parts};
use crate::replica::{Outcome, Replica, Unavailable};
use crate::{answers, refused, requests};

impl<R: Replica> Gate<R> {
    /// Has a command done everywhere, if its caller may give it. What is refused whatever is stored
    /// goes nowhere, nor does what comes from nobody who is known.
    pub(crate) async fn done(
        &self,
        caller: &Caller,
        command: &Command,
    ) -> Result<(Done, Option<pb::ResponseHeader>), Status> {
        command.check().map_err(refused::error)?;
        if !matches!(caller, Caller::User { .. }) {
            self.replica.read(|store| store.permit(caller, command)).map_err(refused::error)?;
        }
        let bytes = command.encode_by(caller);
        if bytes.len() > self.options.max_request_bytes {
            return Err(refused::too_large());
        }
        let outcome = self.replica.propose(bytes).await.map_err(refused::unavailable)?;
        let Outcome { answer, revision, term } = outcome;
        let done = answer.map_err(refused::error)?;
        let header = self.header(revision);
        Ok((done, header.map(|header| pb::ResponseHeader { raft_term: term, ..header })))
    }

    /// What only reads is read here, once everything is here that has to be.
    async fn read_txn(
        &self,
        caller: &Caller,
        txn: &Txn,
        serializable: bool,
    ) -> Result<Response<pb::TxnResponse>, Status> {
        let may = |store: &Store| store.permit_txn(caller, txn).map(|()| store.txn_work(txn));
        let done = self.read(serializable, may, |store| store.read_txn(txn)).await?;
        let done = done.ok_or_else(refused::other)?.map_err(refused::error)?;
        Ok(respond(size_of_all(&done.done), || answers::txn(self.header(done.revision), done)))
    }

    async fn read_range(
        &self,
        caller: &Caller,
        range: &Range,
        serializable: bool,
    ) -> Result<Ranged, Status> {
        range.check().map_err(refused::error)?;
        let may =
            |store: &Store| store.permit_range(caller, range).map(|()| store.range_work(range));
        let done = self.read(serializable, may, |store| store.range(range)).await?;
        done.map_err(refused::error)
    }

    /// Reads, if the caller may. `may` also gives the work of the read.
    async fn read<T: Send>(
        &self,
        serializable: bool,
        may: impl Fn(&Store) -> Result<u64, Error> + Send + Sync,
        read: impl Fn(&Store) -> T + Send + Sync,
    ) -> Result<T, Status> {
        let current = if serializable { Ok(()) } else { self.barrier().await };
        // One that has other keys than the rest says nothing of them, not even what may be old.
        let current = current.and_then(|()| match self.replica.status() {
            status if status.corrupt => Err(refused::unavailable(Unavailable::Corrupt)),
            status if status.waits => Err(refused::unavailable(Unavailable::NoLeader)),
            _ => Ok(()),
        });
        let read = |is_long: bool| {
            let done = self
                .replica
                .read(|store| Ok((may(store)? <= LONG_WORK || is_long).then(|| read(store))));
            done.map_err(refused::error).transpose()
        };
        match current.map_or_else(|status| Some(Err(status)), |()| read(false)) {
            Some(done) => done,
            None => {
                let _turn = self.long_reads.acquire().await;
                blocking::run(true, || read(true)).unwrap_or_else(|| Err(refused::other()))
            }
        }
    }
}

/// True if every read says that what this member has is enough. Where there is none, nothing says
/// so, and what is compared has to be up to date.
fn is_serializable(txn: &pb::TxnRequest) -> bool {
    let mut reads = txn.success.iter().chain(&txn.failure).peekable();
    let says = |operation: &pb::RequestOp| match &operation.request {
        Some(request_op::Request::RequestRange(range)) => range.serializable,
        _ => false,
    };
    reads.peek().is_some() && reads.all(says)
}

#[tonic::async_trait]
impl<R: Replica> Kv for Gate<R> {
    type RangeStreamStream = BoxStream<pb::RangeStreamResponse>;

    async fn range(
        &self,
        request: Request<pb::RangeRequest>,
    ) -> Result<Response<pb::RangeResponse>, Status> {
        let (metadata, extensions, asked) = request.into_parts();
        let serializable = asked.serializable;
        self.pass(&metadata, serializable)?;
        let range = requests::range(asked).map_err(refused::error)?;
        let done = self.read_range(&caller(&extensions), &range, serializable).await?;
        Ok(respond(size(&done.found), || answers::range(self.header(done.revision), done)))
    }

    async fn range_stream(
        &self,
        request: Request<pb::RangeRequest>,
    ) -> Result<Response<Self::RangeStreamStream>, Status> {
        let (metadata, extensions, asked) = request.into_parts();
        let serializable = asked.serializable;
        self.pass(&metadata, serializable)?;
        let range = requests::range(asked).map_err(refused::error)?;
        let caller = caller(&extensions);
        let filters =
            [range.modified_min, range.modified_max, range.created_min, range.created_max];
        if range.target != Target::Key || range.order == Order::Descending || filters != [0; 4] {
            self.replica
                .read(|store| store.permit_range(&caller, &range))
                .map_err(refused::error)?;
            return Err(refused::missing("RangeStream with sorting or with a filter by revision"));
        }
        let range = Range { order: Order::None, ..range };
        let first = self.read_range(&caller, &range_stream::first(&range), serializable).await?;
        let parts = Parts::new(self.clone(), caller, range, first);
        Ok(Response::new(Box::pin(tokio_stream::iter(parts))))
    }

    async fn put(
        &self,
        request: Request<pb::PutRequest>,
    ) -> Result<Response<pb::PutResponse>, Status> {
        let (metadata, extensions, asked) = request.into_parts();
        self.pass(&metadata, false)?;
        match self.done(&caller(&extensions), &Command::Put(requests::put(asked))).await? {
            (Done::Put(done), header) => Ok(Response::new(answers::put(header, done))),
            _ => Err(refused::other()),
        }
    }

    async fn delete_range(
        &self,
        request: Request<pb::DeleteRangeRequest>,
    ) -> Result<Response<pb::DeleteRangeResponse>, Status> {
        let (metadata, extensions, asked) = request.into_parts();
        self.pass(&metadata, false)?;
        match self.done(&caller(&extensions), &Command::Delete(requests::delete(asked))).await? {
            (Done::Delete(done), header) => {
                Ok(respond(size(&done.previous), || answers::delete(header, done)))
            }
            _ => Err(refused::other()),
        }
    }

    async fn txn(
        &self,
        request: Request<pb::TxnRequest>,
    ) -> Result<Response<pb::TxnResponse>, Status> {
        let (metadata, extensions, asked) = request.into_parts();
        self.pass(&metadata, false)?;
        let serializable = is_serializable(&asked);
        let txn = requests::txn(asked).map_err(refused::error)?;
        let caller = caller(&extensions);
        txn.check_with_limit(self.options.max_txn_ops).map_err(refused::error)?;
        if txn.only_reads() {
            return self.read_txn(&caller, &txn, serializable).await;
        }
        match self.done(&caller, &Command::Txn(txn)).await? {
            (Done::Txn(done), header) => {
                Ok(respond(size_of_all(&done.done), || answers::txn(header, done)))
            }
            _ => Err(refused::other()),
        }
    }

    async fn compact(
        &self,
        request: Request<pb::CompactionRequest>,
    ) -> Result<Response<pb::CompactionResponse>, Status> {
        let (metadata, extensions, asked) = request.into_parts();
        self.pass(&metadata, false)?;
        match self.done(&caller(&extensions), &Command::Compact(asked.revision)).await? {
            (Done::Compact(_), header) => Ok(Response::new(pb::CompactionResponse { header })),
            _ => Err(refused::other()),
        }
    }
}
