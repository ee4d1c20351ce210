//! A bound on the number of connections that have not completed the handshake.

use std::collections::VecDeque;
use std::net::IpAddr;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use tokio::sync::Notify;

/// The sources and eviction signals of connections that are still in the handshake, oldest first.
#[derive(Default, Debug)]
pub(crate) struct UnauthenticatedConnections {
    pending: Mutex<VecDeque<(IpAddr, Arc<Notify>)>>,
}

impl UnauthenticatedConnections {
    /// Registers a connection and returns its eviction signal. At the limit it evicts the oldest
    /// of the address that has most, so one host cannot keep the others out.
    pub(crate) fn enter(&self, source: IpAddr, max: usize) -> Arc<Notify> {
        let mut pending = self.pending();
        while pending.len() >= max.max(1) {
            let count = |at: &usize| pending.iter().filter(|it| it.0 == pending[*at].0).count();
            let oldest = (0..pending.len()).rev().max_by_key(count);
            if let Some((_, oldest)) = oldest.and_then(|at| pending.remove(at)) {
                oldest.notify_one();
            }
        }
        let evict = Arc::new(Notify::new());
        pending.push_back((source, evict.clone()));
        evict
    }

    pub(crate) fn leave(&self, connection: &Arc<Notify>) {
        self.pending().retain(|(_, other)| !Arc::ptr_eq(other, connection));
    }

    fn pending(&self) -> MutexGuard<'_, VecDeque<(IpAddr, Arc<Notify>)>> {
        self.pending.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_host_that_floods_evicts_only_its_own_connections() {
        let (connections, peer) = (UnauthenticatedConnections::default(), [10, 0, 0, 1].into());
        connections.enter(peer, 4);
        for _ in 0..100 {
            connections.enter([10, 0, 0, 2].into(), 4);
        }
        let pending = connections.pending();
        assert_eq!((pending.len(), pending[0].0), (4, peer));
    }
}
