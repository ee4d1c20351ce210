//! Dispatches gRPC calls: each is counted, checked against its access rule, and passed to its
//! service.

use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use axum::http::{HeaderMap, Request, Response};
use bytes::Bytes;
use tokio::time::{Instant, timeout_at};
use tonic::Status;
use tonic::body::Body;
use tonic::codec::CompressionEncoding;
use tonic::codegen::{BoxFuture, Service, StdError};
use tonic::server::NamedService;

use crate::access::{AccessRule, rule};
use crate::api_server::ApiServer;
use crate::grpc_metrics::{CountedResponseBody, GrpcMetrics};
use crate::message_limit::LimitedMessages;
use crate::proto::etcdserverpb::auth_server::AuthServer;
use crate::proto::etcdserverpb::cluster_server::ClusterServer;
use crate::proto::etcdserverpb::kv_server::KvServer;
use crate::proto::etcdserverpb::lease_server::LeaseServer;
use crate::proto::etcdserverpb::maintenance_server::MaintenanceServer;
use crate::proto::etcdserverpb::watch_server::WatchServer;
use crate::proto::health::health_server::HealthServer;
use crate::proto::methods;
use crate::proto::v3electionpb::election_server::ElectionServer;
use crate::proto::v3lockpb::lock_server::LockServer;
use crate::replica::Replica;

tokio::task_local! {
    /// The time at which the client of the present call times out, if it has named one.
    pub(crate) static DEADLINE: Instant;
}

type ResponseFuture = BoxFuture<Response<Body>, Infallible>;
type GrpcHandler = Arc<dyn Fn(Request<Body>) -> ResponseFuture + Send + Sync>;

/// A gRPC method with its access rule and handler.
pub(crate) struct GrpcMethod {
    /// The index of this gRPC method in the table of per-method metrics.
    index: usize,
    rule: AccessRule,
    handler: GrpcHandler,
}

/// Routes gRPC calls to the services of one replica.
pub(crate) struct GrpcDispatcher<R> {
    pub(crate) api: ApiServer<R>,
    pub(crate) metrics: Arc<GrpcMetrics>,
    /// The gRPC methods that are served, each with its path, sorted by path.
    methods: Vec<(String, GrpcMethod)>,
}

/// Returns the name of a gRPC service and a type-erased handler for it.
fn named<S>(service: S) -> (&'static str, GrpcHandler)
where
    S: Service<Request<Body>, Future = ResponseFuture>
        + NamedService
        + Clone
        + Send
        + Sync
        + 'static,
{
    (S::NAME, Arc::new(move |request| service.clone().call(request)))
}

impl<R: Replica> GrpcDispatcher<R> {
    pub(crate) fn new(api: ApiServer<R>) -> Self {
        // The limit applies here too, because a message may grow when it is decompressed. Responses
        // are never compressed: most clients offer gzip unasked, and it would slow them down.
        macro_rules! service {
            ($server:ident) => {
                named(
                    $server::new(api.clone())
                        .accept_compressed(CompressionEncoding::Gzip)
                        .max_decoding_message_size(api.options.max_message_bytes()),
                )
            };
        }
        let services = [
            service!(KvServer),
            service!(WatchServer),
            service!(LeaseServer),
            service!(LockServer),
            service!(ElectionServer),
            service!(ClusterServer),
            service!(MaintenanceServer),
            service!(AuthServer),
            service!(HealthServer),
        ];
        let metrics = Arc::new(GrpcMetrics::new(methods()));
        let method = |(index, path): (usize, &str)| {
            let service = path.split('/').nth(1)?;
            let (_, handler) = services.iter().find(|(name, _)| *name == service)?;
            Some((path.into(), GrpcMethod { index, rule: rule(path), handler: handler.clone() }))
        };
        let mut methods: Vec<(String, _)> =
            metrics.paths().enumerate().filter_map(method).collect();
        methods.sort_by(|(one, _), (other, _)| one.cmp(other));
        Self { api, metrics, methods }
    }

    /// Looks up a method by its gRPC path.
    pub(crate) fn method(&self, path: &str) -> Option<&GrpcMethod> {
        let at = self.methods.binary_search_by(|(known, _)| known.as_str().cmp(path)).ok()?;
        Some(&self.methods[at].1)
    }

    /// Handles one call: checks access, enforces the client's deadline and records metrics.
    pub(crate) async fn call<B>(
        &self,
        method: &GrpcMethod,
        request: Request<B>,
    ) -> Response<CountedResponseBody>
    where
        B: http_body::Body<Data = Bytes, Error: Into<StdError>> + Unpin + Send + 'static,
    {
        let call = self.metrics.begin(method.index);
        let bytes_max = self.api.options.max_message_bytes();
        let mut request =
            request.map(|body| Body::new(LimitedMessages::new(call.wrap_request(body), bytes_max)));
        let deadline = deadline(request.headers()).map(|timeout| Instant::now() + timeout);
        if let Err(status) = self.api.authenticate_call(method.rule, &mut request).await {
            return call.wrap_response(status.into_http());
        }
        let response_future = (method.handler)(request);
        let timed_out = |_| Ok(Status::deadline_exceeded("context deadline exceeded").into_http());
        let Ok(response) = match deadline {
            None => response_future.await,
            Some(deadline) => {
                let response_future = DEADLINE.scope(deadline, response_future);
                timeout_at(deadline, response_future).await.unwrap_or_else(timed_out)
            }
        };
        call.wrap_response(response)
    }
}

/// Parses the `grpc-timeout` header, which is up to eight digits followed by a unit.
fn deadline(headers: &HeaderMap) -> Option<Duration> {
    let text = headers.get("grpc-timeout")?.to_str().ok().filter(|text| text.len() <= 9)?;
    let (number, unit) = text.split_at_checked(text.len().checked_sub(1)?)?;
    let unit = match unit {
        "H" => Duration::from_secs(3_600),
        "M" => Duration::from_secs(60),
        "S" => Duration::from_secs(1),
        "m" => Duration::from_millis(1),
        "u" => Duration::from_micros(1),
        "n" => Duration::from_nanos(1),
        _ => return None,
    };
    Some(unit * number.parse().ok()?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn grpc_timeout_header_is_parsed() {
        let read = |text: &str| {
            let header = ("grpc-timeout".try_into().ok()?, text.try_into().ok()?);
            deadline(&HeaderMap::from_iter([header]))
        };
        assert_eq!(read("4999m"), Some(Duration::from_millis(4_999)));
        assert_eq!(read("99999999H"), Some(Duration::from_secs(99_999_999 * 3_600)));
        assert_eq!(["", "S", "5", "5s", "-1S", "100000000n"].map(read), [None; 6]);
    }
}
