//! What is asked of every request before it is looked at.

use std::sync::Arc;

use tokio::sync::{Semaphore, watch};
use tonic::metadata::MetadataMap;

use crate::answers;
use crate::login::{Passwords, Sessions};
use crate::options::Options;
use crate::proto::etcdserverpb::ResponseHeader;
use crate::refused;
use crate::replica::{Replica, Unavailable};
use crate::watch_index::Index;

/// The number of snapshots that are sent at once. Each takes a file and a thread.
const SNAPSHOTS: usize = 8;

/// True if somebody wants to hear at once that there is no leader.
pub(crate) fn wants_leader(metadata: &MetadataMap) -> bool {
    metadata.get("hasleader").is_some_and(|wants| wants == "true")
}

/// A replica, and the part of the interface that asks it.
pub(crate) struct Gate<R> {
    pub(crate) replica: Arc<R>,
    /// True once the server ends: then its streams do.
    pub(crate) stopped: watch::Receiver<bool>,
    pub(crate) passwords: Arc<Passwords>,
    pub(crate) sessions: Arc<Sessions>,
    pub(crate) watches: Arc<Index>,
    pub(crate) options: Arc<Options>,
    /// A permit for each snapshot that may be sent now.
    pub(crate) snapshots: Arc<Semaphore>,
    /// A permit for each long read that may run now: one for each core.
    pub(crate) long_reads: Arc<Semaphore>,
}

impl<R> Clone for Gate<R> {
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
        }
    }
}

impl<R: Replica> Gate<R> {
    pub(crate) fn new(replica: Arc<R>, stopped: watch::Receiver<bool>) -> Self {
        let (passwords, sessions, watches) = Default::default();
        let (options, snapshots) = (replica.options().into(), Semaphore::new(SNAPSHOTS).into());
        let cores = std::thread::available_parallelism().map_or(1, usize::from);
        let long_reads = Semaphore::new(cores).into();
        Self { replica, stopped, passwords, sessions, watches, options, snapshots, long_reads }
    }

    /// True if a request is taken. A learner takes only what it can answer by itself; whoever says
    /// `hasleader: true` wants to hear at once that there is none.
    ///
    /// # Errors
    /// If it is not.
    pub(crate) fn pass(
        &self,
        metadata: &MetadataMap,
        learner_can: bool,
    ) -> Result<(), tonic::Status> {
        let status = self.replica.status();
        if status.learner && !learner_can {
            return Err(refused::not_for_learners());
        }
        if wants_leader(metadata) && status.leader == 0 {
            return Err(refused::unavailable(Unavailable::NoLeader));
        }
        Ok(())
    }

    /// The header of an answer that was given at a revision.
    pub(crate) fn header(&self, revision: i64) -> Option<ResponseHeader> {
        answers::header(&self.replica.status(), revision)
    }

    /// Everything that was acknowledged is here.
    ///
    /// # Errors
    /// If that cannot be said.
    pub(crate) async fn barrier(&self) -> Result<(), tonic::Status> {
        self.replica.barrier().await.map_err(refused::unavailable)
    }

    /// Waits until the server ends.
    pub(crate) async fn ends(&self) {
        let mut stopped = self.stopped.clone();
        // An error says that nobody is left who could say so.
        let _ = stopped.wait_for(|stopped| *stopped).await;
    }
}
