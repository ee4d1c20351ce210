//! The state that all etcd services share, and the checks that precede every request.

use std::sync::Arc;

use tokio::sync::{Semaphore, watch};
use tonic::metadata::MetadataMap;

use crate::grpc_errors;
use crate::login::{PasswordHasher, SessionRenewals};
use crate::options::Options;
use crate::proto::etcdserverpb::ResponseHeader;
use crate::replica::{Replica, Unavailable};
use crate::response_conversion;
use crate::watch_index::WatchIndex;

/// The maximum number of database snapshots streamed to clients at once. Each uses a file and a
/// thread.
const SNAPSHOTS_MAX: usize = 8;

/// The number of long commands that a member has in the log at once. Everything waits behind them,
/// also the end of a lease.
const LONG_WRITES_MAX: usize = 4;

/// Returns whether the client set `hasleader`, which asks to fail fast if there is no leader.
pub(crate) fn requires_leader(metadata: &MetadataMap) -> bool {
    metadata.get("hasleader").is_some_and(|wants| wants == "true")
}

/// Implements all etcd services over one replica. Clones share their state.
pub(crate) struct ApiServer<R> {
    pub(crate) replica: Arc<R>,
    /// Becomes true at shutdown, which ends all streams.
    pub(crate) stopped: watch::Receiver<bool>,
    pub(crate) passwords: Arc<PasswordHasher>,
    pub(crate) sessions: Arc<SessionRenewals>,
    pub(crate) watches: Arc<WatchIndex>,
    pub(crate) options: Arc<Options>,
    /// Limits the number of database snapshots streamed to clients at once.
    pub(crate) snapshots: Arc<Semaphore>,
    /// Limits the number of expensive range reads that run at once to one per core.
    pub(crate) long_reads: Arc<Semaphore>,
    pub(crate) long_writes: Arc<Semaphore>,
}

impl<R> Clone for ApiServer<R> {
    fn clone(&self) -> Self {
        Self {
            replica: Arc::clone(&self.replica),
            stopped: self.stopped.clone(),
            passwords: Arc::clone(&self.passwords),
            sessions: Arc::clone(&self.sessions),
            watches: Arc::clone(&self.watches),
            options: Arc::clone(&self.options),
            snapshots: Arc::clone(&self.snapshots),
            long_reads: Arc::clone(&self.long_reads),
            long_writes: Arc::clone(&self.long_writes),
        }
    }
}

impl<R: Replica> ApiServer<R> {
    pub(crate) fn new(replica: Arc<R>, stopped: watch::Receiver<bool>) -> Self {
        let (passwords, sessions, watches) = Default::default();
        let (options, snapshots) = (replica.options().into(), Semaphore::new(SNAPSHOTS_MAX).into());
        let cores = std::thread::available_parallelism().map_or(1, usize::from);
        let long_reads = Semaphore::new(cores).into();
        Self {
            replica,
            stopped,
            passwords,
            sessions,
            watches,
            options,
            snapshots,
            long_reads,
            long_writes: Semaphore::new(LONG_WRITES_MAX).into(),
        }
    }

    /// Checks that this member can serve a request.
    ///
    /// # Errors
    /// Fails if it is a learner and `learner_allowed` is false, or if the request has `hasleader:
    /// true` and no leader is known.
    pub(crate) fn precheck(
        &self,
        metadata: &MetadataMap,
        learner_allowed: bool,
    ) -> Result<(), tonic::Status> {
        let status = self.replica.status();
        if status.learner && !learner_allowed {
            return Err(grpc_errors::not_for_learners());
        }
        if requires_leader(metadata) && status.leader == 0 {
            return Err(grpc_errors::unavailable(Unavailable::NoLeader));
        }
        Ok(())
    }

    /// Builds the header of a response at `revision`.
    pub(crate) fn header(&self, revision: i64) -> Option<ResponseHeader> {
        response_conversion::header(&self.replica.status(), revision)
    }

    /// Waits until this member has applied every acknowledged write (a read barrier).
    ///
    /// # Errors
    /// Fails if that cannot be confirmed.
    pub(crate) async fn barrier(&self) -> Result<(), tonic::Status> {
        self.replica.barrier().await.map_err(grpc_errors::unavailable)
    }

    /// Waits until the server shuts down.
    pub(crate) async fn shutdown(&self) {
        let mut stopped = self.stopped.clone();
        // An error means that the sender was dropped, which also counts as shutdown.
        let _ = stopped.wait_for(|stopped| *stopped).await;
    }
}
