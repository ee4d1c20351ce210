//! Selects by name one of the replication protocols that can drive the key-value store.

pub use quorate_protocols::log::STORE_PROTOCOLS;
use quorate_protocols::log::raft::Raft;
use quorate_protocols::log::simplex::Simplex;

use crate::replication::{LogCommand, LogProtocol};

/// An operation that is generic over the store's replication protocol.
pub(crate) trait StoreProtocolVisitor {
    /// The value that the visitor returns after running with the selected replication protocol.
    type Out;
    /// Runs the visitor's generic operation with `L` as the store's replication protocol.
    fn visit<L: LogProtocol>(self) -> Self::Out;
}

/// Runs `visitor` with the protocol in [`STORE_PROTOCOLS`] called `name`. Returns `None` for an
/// unknown name.
pub(crate) fn visit_store<V: StoreProtocolVisitor>(name: &str, visitor: V) -> Option<V::Out> {
    Some(match name {
        "raft" | "raft-plain" | "raft-no-prevote" | "raft-single-server" => {
            visitor.visit::<Raft<LogCommand>>()
        }
        "simplex" => visitor.visit::<Simplex<LogCommand>>(),
        _ => return None,
    })
}
