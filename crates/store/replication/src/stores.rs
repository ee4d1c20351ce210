//! The protocols that can drive the store.

pub use quorate_protocols::log::STORES;
use quorate_protocols::log::multi_paxos::MultiPaxos;
use quorate_protocols::log::raft::Raft;

use crate::{Item, Log};

/// Something to do with a protocol that drives the store, whichever it is.
pub trait StoreVisitor {
    /// The result.
    type Out;
    /// Does it with `L`.
    fn visit<L: Log>(self) -> Self::Out;
}

/// Does something with the protocol of [`STORES`] of that name; `None` if there is none.
pub fn visit_store<V: StoreVisitor>(name: &str, visitor: V) -> Option<V::Out> {
    Some(match name {
        "raft" | "raft-plain" | "raft-no-prevote" | "raft-single-server" => {
            visitor.visit::<Raft<Item>>()
        }
        "multi-paxos" => visitor.visit::<MultiPaxos<Item>>(),
        _ => return None,
    })
}
