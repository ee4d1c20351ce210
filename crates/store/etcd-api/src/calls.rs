//! The calls of gRPC: each is counted, goes through the guard, and then to its service.

use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use axum::http::{HeaderMap, Request, Response};
use bytes::Bytes;
use tonic::Status;
use tonic::body::Body;
use tonic::codegen::{BoxFuture, Service, StdError};
use tonic::server::NamedService;

use crate::counts::{Answered, Counts};
use crate::gate::Gate;
use crate::guard::{Rule, rule};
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

/// The bytes that a message may have beyond the largest request, as etcd has it.
const OVERHEAD: usize = 512 << 10;

type Answer = BoxFuture<Response<Body>, Infallible>;
type Handler = Arc<dyn Fn(Request<Body>) -> Answer + Send + Sync>;

/// A method of the interface.
pub(crate) struct Method {
    /// Its position in the counts.
    place: usize,
    rule: Rule,
    handler: Handler,
}

/// All methods, over one replica.
pub(crate) struct Calls<R> {
    pub(crate) gate: Gate<R>,
    pub(crate) counts: Arc<Counts>,
    /// In the order of their paths.
    methods: Vec<(String, Method)>,
}

/// A service with its name.
fn named<S>(service: S) -> (&'static str, Handler)
where
    S: Service<Request<Body>, Future = Answer> + NamedService + Clone + Send + Sync + 'static,
{
    (S::NAME, Arc::new(move |request| service.clone().call(request)))
}

impl<R: Replica> Calls<R> {
    pub(crate) fn new(gate: Gate<R>) -> Self {
        let shared = || gate.clone();
        let message_bytes = gate.options.max_request_bytes.saturating_add(OVERHEAD);
        let services = [
            named(KvServer::new(shared()).max_decoding_message_size(message_bytes)),
            named(WatchServer::new(shared())),
            named(LeaseServer::new(shared())),
            named(LockServer::new(shared())),
            named(ElectionServer::new(shared())),
            named(ClusterServer::new(shared())),
            named(MaintenanceServer::new(shared())),
            named(AuthServer::new(shared())),
            named(HealthServer::new(shared())),
        ];
        let counts = Arc::new(Counts::new(methods()));
        let method = |(place, path): (usize, &str)| {
            let service = path.split('/').nth(1)?;
            let (_, handler) = services.iter().find(|(name, _)| *name == service)?;
            Some((path.into(), Method { place, rule: rule(path), handler: handler.clone() }))
        };
        let mut methods: Vec<(String, _)> = counts.paths().enumerate().filter_map(method).collect();
        methods.sort_by(|(one, _), (other, _)| one.cmp(other));
        Self { gate, counts, methods }
    }

    /// The method that a path names.
    pub(crate) fn method(&self, path: &str) -> Option<&Method> {
        let at = self.methods.binary_search_by(|(known, _)| known.as_str().cmp(path)).ok()?;
        Some(&self.methods[at].1)
    }

    /// Answers a call of a method.
    pub(crate) async fn call<B>(&self, method: &Method, request: Request<B>) -> Response<Answered>
    where
        B: http_body::Body<Data = Bytes, Error: Into<StdError>> + Unpin + Send + 'static,
    {
        let call = self.counts.begin(method.place);
        let mut request = request.map(|body| Body::new(call.asked(body)));
        let deadline = deadline(request.headers());
        if let Err(status) = self.gate.admit(method.rule, &mut request).await {
            return call.answered(status.into_http());
        }
        let answer = (method.handler)(request);
        let late = |_| Ok(Status::deadline_exceeded("context deadline exceeded").into_http());
        let Ok(response) = match deadline {
            None => answer.await,
            Some(deadline) => tokio::time::timeout(deadline, answer).await.unwrap_or_else(late),
        };
        call.answered(response)
    }
}

/// The time that a client waits for an answer, if it says so: up to eight digits and a unit.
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
    fn a_deadline_is_a_number_and_a_unit() {
        let read = |text: &str| {
            let header = ("grpc-timeout".try_into().ok()?, text.try_into().ok()?);
            deadline(&HeaderMap::from_iter([header]))
        };
        assert_eq!(read("4999m"), Some(Duration::from_millis(4_999)));
        assert_eq!(read("99999999H"), Some(Duration::from_secs(99_999_999 * 3_600)));
        assert_eq!(["", "S", "5", "5s", "-1S", "100000000n"].map(read), [None; 6]);
    }
}
