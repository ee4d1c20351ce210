//! The protobuf messages, gRPC clients and server traits of the etcd API.
//!
//! They are generated from the files in `proto/`, which document the fields, and are checked in
//! under `generated/` so that a build needs no generators. A test regenerates and compares them;
//! with `UPDATE_GOLDEN=1` it rewrites them.
#![allow(missing_docs, unreachable_pub, clippy::all)]

use std::sync::OnceLock;

use prost_reflect::{DescriptorPool, MethodDescriptor};

/// The encoded `FileDescriptorSet` of the API's `.proto` files.
static DESCRIPTORS: &[u8] = include_bytes!("generated/interface.bin");

/// Returns the protobuf descriptors of all services and messages of the etcd API. A test ensures
/// that this is never `None`.
pub(crate) fn pool() -> Option<&'static DescriptorPool> {
    static POOL: OnceLock<Option<DescriptorPool>> = OnceLock::new();
    POOL.get_or_init(|| DescriptorPool::decode(DESCRIPTORS).ok()).as_ref()
}

/// Returns the descriptors of all gRPC methods.
pub(crate) fn methods() -> impl Iterator<Item = MethodDescriptor> {
    let services = pool().into_iter().flat_map(DescriptorPool::services);
    services.flat_map(|service| service.methods().collect::<Vec<_>>())
}

/// The core etcd services, with their requests and responses.
pub mod etcdserverpb {
    include!("generated/etcdserverpb.rs");
}

/// The messages for users, roles and permissions.
pub mod authpb {
    include!("generated/authpb.rs");
}

/// The messages for key-value pairs and watch events.
pub mod mvccpb {
    include!("generated/mvccpb.rs");
}

/// The distributed lock service.
pub mod v3lockpb {
    include!("generated/v3lockpb.rs");
}

/// The service for leader election among clients.
pub mod v3electionpb {
    include!("generated/v3electionpb.rs");
}

/// The standard gRPC health check service.
pub mod health {
    include!("generated/grpc.health.v1.rs");
}
