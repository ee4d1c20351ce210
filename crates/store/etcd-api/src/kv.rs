//! The key-value service, `etcdserverpb.KV`.

use quorate_mvcc::{
    Caller, Command, CommandResult, Error, LONG_WORK, Range, RangeResult, SortDirection, SortField,
    Store, Txn,
};
use tokio::time::Instant;
use tonic::codegen::BoxStream;
use tonic::{Request, Response, Status};

use crate::access::caller;
use crate::api_server::ApiServer;
use crate::blocking::{self, respond, size, size_of_results};
use crate::grpc_dispatch::DEADLINE;
use crate::proto::etcdserverpb as pb;
use crate::proto::etcdserverpb::kv_server::Kv;
use crate::proto::etcdserverpb::request_op;
use crate::range_stream::{self, RangeChunks};
use crate::replica::{ProposalOutcome, Replica, Unavailable};
use crate::{grpc_errors, request_conversion, response_conversion};

impl<R: Replica> ApiServer<R> {
    /// Replicates a command on behalf of `caller` and returns its result. An invalid or oversized
    /// command is rejected before it reaches the log. So is a command that needs a user, if the
    /// caller is not authenticated.
    pub(crate) async fn propose(
        &self,
        caller: &Caller,
        command: &Command,
    ) -> Result<(CommandResult, Option<pb::ResponseHeader>), Status> {
        command.check().map_err(grpc_errors::store_error)?;
        if !matches!(caller, Caller::User { .. }) {
            self.replica
                .read(|store| store.authorise(caller, command))
                .map_err(grpc_errors::store_error)?;
        }
        let bytes = command.encode_as(caller);
        if bytes.len() > self.options.max_request_bytes {
            return Err(grpc_errors::too_large());
        }
        let is_long = !matches!(command, Command::Put(_))
            && self.replica.read(|store| store.work(command)) > LONG_WORK;
        let deadline = DEADLINE.try_with(|deadline| *deadline).ok();
        let outcome = match is_long {
            true => self.propose_long(bytes, deadline).await,
            false => self.replica.propose(bytes, deadline).await,
        };
        let outcome = outcome.map_err(grpc_errors::unavailable)?;
        let ProposalOutcome { result: answer, revision, term } = outcome;
        let result = answer.map_err(grpc_errors::store_error)?;
        let header = self.header(revision);
        Ok((result, header.map(|header| pb::ResponseHeader { raft_term: term, ..header })))
    }

    /// Replicates a long command when it is its turn. It keeps its place in the log's backlog even
    /// if its client gives up.
    async fn propose_long(
        &self,
        command: Vec<u8>,
        deadline: Option<Instant>,
    ) -> Result<ProposalOutcome, Unavailable> {
        let (replica, permit) =
            (self.replica.clone(), self.long_writes.clone().acquire_owned().await);
        let proposed = tokio::spawn(async move {
            let _permit = permit;
            replica.propose(command, deadline).await
        });
        proposed.await.unwrap_or(Err(Unavailable::Stopped))
    }

    /// Executes a read-only transaction locally, after a read barrier unless it is serializable.
    async fn read_txn(
        &self,
        caller: &Caller,
        txn: &Txn,
        serializable: bool,
    ) -> Result<Response<pb::TxnResponse>, Status> {
        let authorise =
            |store: &Store| store.authorise_txn(caller, txn).map(|()| store.txn_work(txn));
        let result = self.read(serializable, authorise, |store| store.read_txn(txn)).await?;
        let result =
            result.ok_or_else(grpc_errors::unexpected_result)?.map_err(grpc_errors::store_error)?;
        Ok(respond(size_of_results(&result.results), || {
            response_conversion::txn(self.header(result.revision), result)
        }))
    }

    async fn read_range(
        &self,
        caller: &Caller,
        range: &Range,
        serializable: bool,
    ) -> Result<RangeResult, Status> {
        range.check().map_err(grpc_errors::store_error)?;
        let authorise =
            |store: &Store| store.authorise_range(caller, range).map(|()| store.range_work(range));
        let result = self.read(serializable, authorise, |store| store.range(range)).await?;
        result.map_err(grpc_errors::store_error)
    }

    /// Executes a read on the local replica, after a read barrier unless it is serializable.
    /// `authorise` checks the caller's permission and returns the estimated cost; an expensive read
    /// runs without blocking the worker's other tasks.
    async fn read<T: Send>(
        &self,
        serializable: bool,
        authorise: impl Fn(&Store) -> Result<u64, Error> + Send + Sync,
        read: impl Fn(&Store) -> T + Send + Sync,
    ) -> Result<T, Status> {
        let current = if serializable { Ok(()) } else { self.barrier().await };
        // A member whose state has diverged serves no reads, not even serializable ones.
        let current = current.and_then(|()| match self.replica.status() {
            status if status.corrupt => Err(grpc_errors::unavailable(Unavailable::Corrupt)),
            status if status.awaits_data => Err(grpc_errors::unavailable(Unavailable::NoLeader)),
            _ => Ok(()),
        });
        let read = |is_long: bool| {
            let result = self
                .replica
                .read(|store| Ok((authorise(store)? <= LONG_WORK || is_long).then(|| read(store))));
            result.map_err(grpc_errors::store_error).transpose()
        };
        match current.map_or_else(|status| Some(Err(status)), |()| read(false)) {
            Some(result) => result,
            None => {
                let _permit = self.long_reads.acquire().await;
                blocking::run(true, || read(true))
                    .unwrap_or_else(|| Err(grpc_errors::unexpected_result()))
            }
        }
    }
}

/// Returns whether the transaction has operations and all are serializable ranges. With no
/// operations, its comparisons must be linearizable.
fn is_serializable(txn: &pb::TxnRequest) -> bool {
    let mut reads = txn.success.iter().chain(&txn.failure).peekable();
    let is_serializable_range = |operation: &pb::RequestOp| match &operation.request {
        Some(request_op::Request::RequestRange(range)) => range.serializable,
        _ => false,
    };
    reads.peek().is_some() && reads.all(is_serializable_range)
}

#[tonic::async_trait]
impl<R: Replica> Kv for ApiServer<R> {
    type RangeStreamStream = BoxStream<pb::RangeStreamResponse>;

    async fn range(
        &self,
        request: Request<pb::RangeRequest>,
    ) -> Result<Response<pb::RangeResponse>, Status> {
        let (metadata, extensions, message) = request.into_parts();
        let serializable = message.serializable;
        self.precheck(&metadata, serializable)?;
        let range = request_conversion::range(message).map_err(grpc_errors::store_error)?;
        let result = self.read_range(&caller(&extensions), &range, serializable).await?;
        Ok(respond(size(&result.found), || {
            response_conversion::range(self.header(result.revision), result)
        }))
    }

    async fn range_stream(
        &self,
        request: Request<pb::RangeRequest>,
    ) -> Result<Response<Self::RangeStreamStream>, Status> {
        let (metadata, extensions, message) = request.into_parts();
        let serializable = message.serializable;
        self.precheck(&metadata, serializable)?;
        let range = request_conversion::range(message).map_err(grpc_errors::store_error)?;
        let caller = caller(&extensions);
        let filters =
            [range.modified_min, range.modified_max, range.created_min, range.created_max];
        if range.target != SortField::Key
            || range.order == SortDirection::Descending
            || filters != [0; 4]
        {
            self.replica
                .read(|store| store.authorise_range(&caller, &range))
                .map_err(grpc_errors::store_error)?;
            return Err(grpc_errors::unimplemented(
                "RangeStream with sorting or with a filter by revision",
            ));
        }
        let range = Range { order: SortDirection::None, ..range };
        let first = self
            .read_range(&caller, &range_stream::first_chunk_range(&range), serializable)
            .await?;
        let chunks = RangeChunks::new(self.clone(), caller, range, first);
        Ok(Response::new(Box::pin(tokio_stream::iter(chunks))))
    }

    async fn put(
        &self,
        request: Request<pb::PutRequest>,
    ) -> Result<Response<pb::PutResponse>, Status> {
        let (metadata, extensions, message) = request.into_parts();
        self.precheck(&metadata, false)?;
        match self
            .propose(&caller(&extensions), &Command::Put(request_conversion::put(message)))
            .await?
        {
            (CommandResult::Put(result), header) => {
                Ok(Response::new(response_conversion::put(header, result)))
            }
            _ => Err(grpc_errors::unexpected_result()),
        }
    }

    async fn delete_range(
        &self,
        request: Request<pb::DeleteRangeRequest>,
    ) -> Result<Response<pb::DeleteRangeResponse>, Status> {
        let (metadata, extensions, message) = request.into_parts();
        self.precheck(&metadata, false)?;
        match self
            .propose(&caller(&extensions), &Command::Delete(request_conversion::delete(message)))
            .await?
        {
            (CommandResult::Delete(result), header) => {
                Ok(respond(size(&result.previous), || response_conversion::delete(header, result)))
            }
            _ => Err(grpc_errors::unexpected_result()),
        }
    }

    async fn txn(
        &self,
        request: Request<pb::TxnRequest>,
    ) -> Result<Response<pb::TxnResponse>, Status> {
        let (metadata, extensions, message) = request.into_parts();
        self.precheck(&metadata, false)?;
        let serializable = is_serializable(&message);
        let txn = request_conversion::txn(message).map_err(grpc_errors::store_error)?;
        let caller = caller(&extensions);
        txn.check_with_limit(self.options.max_txn_ops).map_err(grpc_errors::store_error)?;
        if txn.is_read_only() {
            return self.read_txn(&caller, &txn, serializable).await;
        }
        match self.propose(&caller, &Command::Txn(txn)).await? {
            (CommandResult::Txn(result), header) => {
                Ok(respond(size_of_results(&result.results), || {
                    response_conversion::txn(header, result)
                }))
            }
            _ => Err(grpc_errors::unexpected_result()),
        }
    }

    async fn compact(
        &self,
        request: Request<pb::CompactionRequest>,
    ) -> Result<Response<pb::CompactionResponse>, Status> {
        let (metadata, extensions, message) = request.into_parts();
        self.precheck(&metadata, false)?;
        match self.propose(&caller(&extensions), &Command::Compact(message.revision)).await? {
            (CommandResult::Compact(_), header) => {
                Ok(Response::new(pb::CompactionResponse { header }))
            }
            _ => Err(grpc_errors::unexpected_result()),
        }
    }
}
