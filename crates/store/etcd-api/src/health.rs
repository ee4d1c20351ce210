//! The standard gRPC health check service, `grpc.health.v1.Health`.

use tonic::{Request, Response, Status};

use crate::api_server::ApiServer;
use crate::proto::health::health_check_response::ServingStatus;
use crate::proto::health::health_server::Health;
use crate::proto::health::{HealthCheckRequest, HealthCheckResponse};
use crate::replica::Replica;

/// The gRPC services that the health check knows; the empty name is the server itself.
const SERVICES: [&str; 9] = [
    "",
    "etcdserverpb.KV",
    "etcdserverpb.Watch",
    "etcdserverpb.Lease",
    "etcdserverpb.Cluster",
    "etcdserverpb.Maintenance",
    "etcdserverpb.Auth",
    "v3lockpb.Lock",
    "v3electionpb.Election",
];

#[tonic::async_trait]
impl<R: Replica> Health for ApiServer<R> {
    /// Always reports `SERVING` for a known service. Requests that need a leader report its absence
    /// themselves.
    async fn check(
        &self,
        request: Request<HealthCheckRequest>,
    ) -> Result<Response<HealthCheckResponse>, Status> {
        if !SERVICES.contains(&request.get_ref().service.as_str()) {
            return Err(Status::not_found("unknown service"));
        }
        Ok(Response::new(HealthCheckResponse { status: ServingStatus::Serving as i32 }))
    }
}
