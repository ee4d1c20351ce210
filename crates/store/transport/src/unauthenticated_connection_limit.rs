//! A bound on the number of connections that have not completed the handshake.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use tokio::sync::Notify;

/// The eviction signals of connections that are still in the handshake, oldest first.
#[derive(Default, Debug)]
pub(crate) struct UnauthenticatedConnections {
    pending: Mutex<VecDeque<Arc<Notify>>>,
}

impl UnauthenticatedConnections {
    /// Registers a connection and returns its eviction signal. At the limit the oldest is evicted;
    /// a genuine peer authenticates quickly, so it is rarely the oldest.
    pub(crate) fn enter(&self, max: usize) -> Arc<Notify> {
        let mut pending = self.pending();
        while pending.len() >= max.max(1) {
            if let Some(oldest) = pending.pop_front() {
                oldest.notify_one();
            }
        }
        let evict = Arc::new(Notify::new());
        pending.push_back(evict.clone());
        evict
    }

    pub(crate) fn leave(&self, connection: &Arc<Notify>) {
        self.pending().retain(|other| !Arc::ptr_eq(other, connection));
    }

    fn pending(&self) -> MutexGuard<'_, VecDeque<Arc<Notify>>> {
        self.pending.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
