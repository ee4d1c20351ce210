//! The messages of the interface, its clients, and what a server of it has to be.
//!
//! They are generated from the texts in `proto/`, which say what a field is, and kept in
//! `generated/`: whoever builds the program does not need the generators. A test makes them anew
//! and compares; with `UPDATE_GOLDEN=1` it writes them.
#![allow(missing_docs, unreachable_pub, clippy::all)]

use std::sync::OnceLock;

use prost_reflect::{DescriptorPool, MethodDescriptor};

/// The texts of the interface, as the compiler of protobuf has read them.
static TEXTS: &[u8] = include_bytes!("generated/interface.bin");

/// All services with their messages; `None` never, since a test reads them.
pub(crate) fn pool() -> Option<&'static DescriptorPool> {
    static POOL: OnceLock<Option<DescriptorPool>> = OnceLock::new();
    POOL.get_or_init(|| DescriptorPool::decode(TEXTS).ok()).as_ref()
}

/// Every method of the interface.
pub(crate) fn methods() -> impl Iterator<Item = MethodDescriptor> {
    let services = pool().into_iter().flat_map(DescriptorPool::services);
    services.flat_map(|service| service.methods().collect::<Vec<_>>())
}

/// What is asked and answered.
pub mod etcdserverpb {
    include!("generated/etcdserverpb.rs");
}

/// What users may do.
pub mod authpb {
    include!("generated/authpb.rs");
}

/// What is stored.
pub mod mvccpb {
    include!("generated/mvccpb.rs");
}

/// Locks.
pub mod v3lockpb {
    include!("generated/v3lockpb.rs");
}

/// Elections among clients.
pub mod v3electionpb {
    include!("generated/v3electionpb.rs");
}

/// True if a server is well.
pub mod health {
    include!("generated/grpc.health.v1.rs");
}
