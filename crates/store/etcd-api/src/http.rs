//! The plain HTTP endpoints: health probes, `/metrics` and `/version`.

use std::sync::Arc;

use axum::Router;
use axum::extract::State;
use axum::http::{HeaderMap, StatusCode, Uri, header};
use axum::response::{IntoResponse, Response};
use axum::routing::get;

use crate::api_server::ApiServer;
use crate::grpc_metrics::GrpcMetrics;
use crate::metrics::MetricsScrape;
use crate::replica::Replica;
use crate::{CLUSTER_VERSION, VERSION, grpc_errors};

/// One of the health checks behind the HTTP endpoints `/livez` and `/readyz`.
#[derive(Clone, Copy)]
enum HealthCheck {
    DataCorruption,
    SerializableRead,
    LinearizableRead,
    NonLearner,
}

const LIVE: &[HealthCheck] = &[HealthCheck::SerializableRead];
const READY: &[HealthCheck] = &[
    HealthCheck::DataCorruption,
    HealthCheck::SerializableRead,
    HealthCheck::LinearizableRead,
    HealthCheck::NonLearner,
];

impl HealthCheck {
    fn name(self) -> &'static str {
        match self {
            Self::DataCorruption => "data_corruption",
            Self::SerializableRead => "serializable_read",
            Self::LinearizableRead => "linearizable_read",
            Self::NonLearner => "non_learner",
        }
    }

    /// Runs this health check on the replica, and returns the reason if it fails.
    async fn failure(self, replica: &impl Replica) -> Option<String> {
        match self {
            Self::DataCorruption => {
                replica.status().corrupt.then(|| "alarm activated: CORRUPT".into())
            }
            // This passes even without a leader, because restarting the member would not produce
            // one.
            Self::SerializableRead => replica.read(|_| None),
            Self::LinearizableRead => {
                replica.barrier().await.err().map(|reason| reason.to_string())
            }
            Self::NonLearner => {
                replica.status().learner.then(|| "not supported for learner".into())
            }
        }
    }
}

/// Returns the routes of the probes and `/metrics`. None of them reveals stored data.
pub(crate) fn monitoring<R: Replica>(api: ApiServer<R>, grpc_metrics: Arc<GrpcMetrics>) -> Router {
    let metrics = |State(api): State<ApiServer<R>>| async move {
        let mut scrape = MetricsScrape::default();
        grpc_metrics.scrape(&mut scrape);
        scrape.process();
        let help = "The version of etcd whose interface is served.";
        scrape.gauge("etcd_server_version", help, &[("server_version", VERSION)], 1);
        let kind = [(header::CONTENT_TYPE, "text/plain; version=0.0.4; charset=utf-8")];
        (kind, api.replica.metrics() + &scrape.text())
    };
    let mut router =
        Router::new().route("/health", get(health::<R>)).route("/metrics", get(metrics));
    for (root, all) in [("/livez", LIVE), ("/readyz", READY)] {
        let each = all.chunks(1).map(|one| (format!("{root}/{}", one[0].name()), one));
        for (path, checks) in each.chain([(root.into(), all)]) {
            router = router.route(
                &path,
                get(move |State(api): State<ApiServer<R>>, uri| probe(api, checks, uri)),
            );
        }
    }
    router.with_state(api)
}

/// Returns the values of the query parameter `name`.
fn query_values<'a>(uri: &'a Uri, name: &str) -> Vec<&'a str> {
    let pairs = uri.query().unwrap_or_default().split('&');
    let pairs = pairs.map(|pair| pair.split_once('=').unwrap_or((pair, "")));
    pairs.filter(|(key, _)| *key == name).map(|(_, value)| value).collect()
}

/// Serves `/livez` or `/readyz` by running health checks. `?exclude=NAME` leaves one out, and
/// `?verbose` lists them even if all pass.
async fn probe<R: Replica>(
    api: ApiServer<R>,
    checks: &[HealthCheck],
    uri: Uri,
) -> (StatusCode, String) {
    let (excluded, mut lines, mut passes) = (query_values(&uri, "exclude"), String::new(), true);
    for check in checks {
        let name = check.name();
        if excluded.contains(&name) {
            continue;
        }
        let failure = check.failure(&*api.replica).await;
        passes &= failure.is_none();
        lines += &match failure {
            None => format!("[+]{name} ok\n"),
            Some(reason) => format!("[-]{name} failed: {reason}\n"),
        };
    }
    match passes {
        false => (StatusCode::SERVICE_UNAVAILABLE, lines + "\n"),
        true if query_values(&uri, "verbose").is_empty() => (StatusCode::OK, "ok\n".into()),
        true => (StatusCode::OK, lines + "ok\n"),
    }
}

/// Serves `/health`. A member is healthy if it knows a leader, has no alarm and can serve a
/// linearizable read. `?exclude=NOSPACE` ignores that alarm, and `?serializable=true` requires no
/// leader.
async fn health<R: Replica>(State(api): State<ApiServer<R>>, uri: Uri) -> (StatusCode, String) {
    let (excluded, alarms) = (query_values(&uri, "exclude"), api.alarms());
    let mut alarms = alarms.iter().map(|alarm| alarm.alarm().as_str_name());
    let alarm = alarms.find(|alarm| !excluded.contains(alarm));
    let read = match query_values(&uri, "serializable").first() {
        Some(&"true") => HealthCheck::SerializableRead,
        _ => HealthCheck::LinearizableRead,
    };
    let failure = match (alarm, read) {
        (Some(alarm), _) => Some(format!("ALARM {alarm}")),
        (_, HealthCheck::LinearizableRead) if api.replica.status().leader == 0 => {
            Some("RAFT NO LEADER".into())
        }
        _ => read.failure(&*api.replica).await.map(|reason| format!("RANGE ERROR:{reason}")),
    };
    match failure {
        None => (StatusCode::OK, r#"{"health":"true","reason":""}"#.into()),
        // etcd appends a newline only to the unhealthy response.
        Some(reason) => {
            let json = format!(r#"{{"health":"false","reason":"{reason}"}}"#);
            (StatusCode::SERVICE_UNAVAILABLE, json + "\n")
        }
    }
}

/// Responds to an unknown path: `Unimplemented` for a gRPC client, 404 otherwise.
pub(crate) async fn not_found(uri: Uri, headers: HeaderMap) -> Response {
    let kind = headers.get(header::CONTENT_TYPE).map_or(&b""[..], |kind| kind.as_bytes());
    if kind.starts_with(b"application/grpc") {
        return grpc_errors::unimplemented(uri.path()).into_http();
    }
    (StatusCode::NOT_FOUND, "404 page not found\n").into_response()
}

pub(crate) async fn version() -> impl IntoResponse {
    let json = format!(r#"{{"etcdserver":"{VERSION}","etcdcluster":"{CLUSTER_VERSION}"}}"#);
    ([(header::CONTENT_TYPE, "application/json")], json)
}
