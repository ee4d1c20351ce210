//! The protobuf messages, gRPC clients and server traits of the etcd API.
//!
//! `build.rs` generates them from the files in `proto/`, which document the fields.
#![allow(missing_docs, unreachable_pub, clippy::all, clippy::too_many_lines)]

use std::sync::OnceLock;

use prost_reflect::{DescriptorPool, MethodDescriptor};

/// The encoded `FileDescriptorSet` of the API's `.proto` files.
pub static DESCRIPTORS: &[u8] = tonic::include_file_descriptor_set!("descriptors");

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
    tonic::include_proto!("etcdserverpb");
}

/// The messages for users, roles and permissions.
pub mod authpb {
    tonic::include_proto!("authpb");
}

/// The messages for key-value pairs and watch events.
pub mod mvccpb {
    tonic::include_proto!("mvccpb");
}

/// The distributed lock service.
pub mod v3lockpb {
    tonic::include_proto!("v3lockpb");
}

/// The service for leader election among clients.
pub mod v3electionpb {
    tonic::include_proto!("v3electionpb");
}

/// The standard gRPC health check service.
pub mod health {
    tonic::include_proto!("grpc.health.v1");
}
