//! The remote calls that openraft asks an application for, as requests and answers.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use openraft::errors::{NetworkError, RPCError, ReplicationClosed, StreamingError};
use openraft::network::RPCOption;
use openraft::raft::{AppendEntriesRequest, AppendResult, SnapshotResponse};
use openraft::raft::{TransferLeaderRequest, TransferLeaderResponse, VoteRequest, VoteResponse};
use openraft::type_config::alias::{SnapshotOf, VoteOf};
use openraft::{AnyError, OptionalSend, Raft, RaftNetworkFactory, RaftNetworkV2, Snapshot};
use tokio::sync::oneshot;

use crate::store::{Machine, Store};
use crate::{BEAT, Types};

#[derive(Clone, Debug)]
pub enum Body {
    Append(AppendEntriesRequest<Types>),
    Vote(VoteRequest<Types>),
    Snapshot(VoteOf<Types>, Machine),
    Transfer(TransferLeaderRequest<Types>),
    Appended(AppendResult<Types>),
    Voted(VoteResponse<Types>),
    Installed(VoteOf<Types>),
    Transferred(TransferLeaderResponse<Types>),
}

impl Body {
    pub fn is_request(&self) -> bool {
        matches!(self, Self::Append(_) | Self::Vote(_) | Self::Snapshot(..) | Self::Transfer(_))
    }

    /// Handles a request. There is no answer if the node has stopped.
    pub async fn serve(self, raft: &Raft<Types, Store>) -> Option<Self> {
        Some(match self {
            Self::Append(it) => Self::Appended(raft.append_entries(it).await.ok()?),
            Self::Vote(it) => Self::Voted(raft.vote(it).await.ok()?),
            Self::Snapshot(vote, (meta, snapshot)) => {
                let answer = raft.install_full_snapshot(vote, Snapshot { meta, snapshot }).await;
                Self::Installed(answer.ok()?.vote)
            }
            Self::Transfer(it) => Self::Transferred(raft.handle_transfer_leader(it).await.ok()?),
            _ => return None,
        })
    }

    pub fn text(&self) -> String {
        match self {
            Self::Append(it) => {
                // The text of a request leaves out some entries if there are many.
                let entries = Vec::from_iter(it.entries.iter().map(ToString::to_string));
                format!("Append {it} {}", entries.join(" "))
            }
            Self::Vote(it) => format!("Vote {it}"),
            Self::Snapshot(vote, (meta, commands)) => {
                format!("Snapshot {vote} {meta} {commands:?}")
            }
            Self::Transfer(it) => format!("Transfer {it}"),
            Self::Appended(Ok(Some(last))) => format!("Appended {last}"),
            Self::Appended(Ok(None)) => "Appended nothing".into(),
            Self::Appended(Err(why)) => format!("Refused {why}"),
            Self::Voted(it) => format!("Voted {it}"),
            Self::Installed(vote) => format!("Installed {vote}"),
            Self::Transferred(it) => format!("Transferred {it:?}"),
        }
    }
}

/// The requests that are still to be sent, each with its receiver and the way back.
pub type Requests = Arc<Mutex<Vec<(u64, Body, oneshot::Sender<Body>)>>>;

/// Both the factory and the client for one receiver.
pub struct Client(pub Requests, pub u64);

impl Client {
    /// A request is given up after two and a half heartbeats.
    async fn ask(&self, request: Body) -> Result<Body, NetworkError<Types>> {
        let (sender, answer) = oneshot::channel();
        self.0.lock().unwrap().push((self.1, request, sender));
        let answer = tokio::time::timeout(Duration::from_millis(BEAT * 5 / 2), answer).await;
        answer.ok().and_then(Result::ok).ok_or_else(|| NetworkError::new(&AnyError::error("late")))
    }
}

impl RaftNetworkFactory<Types> for Client {
    type Network = Self;

    async fn new_client(&mut self, to: u64, _: &()) -> Self {
        Self(self.0.clone(), to)
    }
}

impl RaftNetworkV2<Types> for Client {
    type SnapshotData = Vec<u64>;

    async fn append_entries(
        &mut self,
        it: AppendEntriesRequest<Types>,
        _: RPCOption,
    ) -> Result<AppendResult<Types>, RPCError<Types>> {
        let Body::Appended(answer) = self.ask(Body::Append(it)).await? else { unreachable!() };
        Ok(answer)
    }

    async fn vote(
        &mut self,
        it: VoteRequest<Types>,
        _: RPCOption,
    ) -> Result<VoteResponse<Types>, RPCError<Types>> {
        let Body::Voted(answer) = self.ask(Body::Vote(it)).await? else { unreachable!() };
        Ok(answer)
    }

    async fn full_snapshot(
        &mut self,
        vote: VoteOf<Types>,
        it: SnapshotOf<Types, Vec<u64>>,
        _: impl Future<Output = ReplicationClosed> + OptionalSend + 'static,
        _: RPCOption,
    ) -> Result<SnapshotResponse<Types>, StreamingError<Types>> {
        let request = Body::Snapshot(vote, (it.meta, it.snapshot));
        let Body::Installed(vote) = self.ask(request).await? else { unreachable!() };
        Ok(SnapshotResponse::new(vote))
    }

    async fn transfer_leader(
        &mut self,
        it: TransferLeaderRequest<Types>,
        _: RPCOption,
    ) -> Result<TransferLeaderResponse<Types>, RPCError<Types>> {
        let Body::Transferred(answer) = self.ask(Body::Transfer(it)).await? else { unreachable!() };
        Ok(answer)
    }
}
