//! What is asked over plain HTTP: probes, `/metrics` and `/version`.

use std::sync::Arc;

use axum::Router;
use axum::extract::State;
use axum::http::{HeaderMap, StatusCode, Uri, header};
use axum::response::{IntoResponse, Response};
use axum::routing::get;

use crate::counts::Counts;
use crate::gate::Gate;
use crate::metrics::Scrape;
use crate::replica::Replica;
use crate::{CLUSTER_VERSION, VERSION, refused};

/// A check of `/livez` or `/readyz`.
#[derive(Clone, Copy)]
enum Check {
    DataCorruption,
    SerializableRead,
    LinearizableRead,
    NonLearner,
}

const LIVE: &[Check] = &[Check::SerializableRead];
const READY: &[Check] =
    &[Check::DataCorruption, Check::SerializableRead, Check::LinearizableRead, Check::NonLearner];

impl Check {
    fn name(self) -> &'static str {
        match self {
            Self::DataCorruption => "data_corruption",
            Self::SerializableRead => "serializable_read",
            Self::LinearizableRead => "linearizable_read",
            Self::NonLearner => "non_learner",
        }
    }

    /// The reason why the check fails, if it does.
    async fn failure(self, replica: &impl Replica) -> Option<String> {
        match self {
            Self::DataCorruption => {
                replica.status().corrupt.then(|| "alarm activated: CORRUPT".into())
            }
            // It passes once the store can be read, also without a leader: a restart brings none.
            Self::SerializableRead => replica.read(|_| None),
            Self::LinearizableRead => replica.barrier().await.err().map(|why| why.to_string()),
            Self::NonLearner => {
                replica.status().learner.then(|| "not supported for learner".into())
            }
        }
    }
}

/// The probes and `/metrics`. None of them tells what is stored.
pub(crate) fn monitoring<R: Replica>(gate: Gate<R>, counts: Arc<Counts>) -> Router {
    let metrics = |State(gate): State<Gate<R>>| async move {
        let mut scrape = Scrape::default();
        counts.scrape(&mut scrape);
        scrape.process();
        let help = "The version of etcd whose interface is served.";
        scrape.gauge("etcd_server_version", help, &[("server_version", VERSION)], 1);
        let kind = [(header::CONTENT_TYPE, "text/plain; version=0.0.4; charset=utf-8")];
        (kind, gate.replica.metrics() + &scrape.text())
    };
    let mut router =
        Router::new().route("/health", get(health::<R>)).route("/metrics", get(metrics));
    for (root, all) in [("/livez", LIVE), ("/readyz", READY)] {
        let each = all.chunks(1).map(|one| (format!("{root}/{}", one[0].name()), one));
        for (path, checks) in each.chain([(root.into(), all)]) {
            router = router.route(
                &path,
                get(move |State(gate): State<Gate<R>>, uri| probe(gate, checks, uri)),
            );
        }
    }
    router.with_state(gate)
}

/// The values of a parameter in the query of a URI.
fn values<'a>(uri: &'a Uri, name: &str) -> Vec<&'a str> {
    let pairs = uri.query().unwrap_or_default().split('&');
    let pairs = pairs.map(|pair| pair.split_once('=').unwrap_or((pair, "")));
    pairs.filter(|(key, _)| *key == name).map(|(_, value)| value).collect()
}

/// Runs checks. `?exclude=NAME` leaves one out, and `?verbose` lists them also if all pass.
async fn probe<R: Replica>(gate: Gate<R>, checks: &[Check], uri: Uri) -> (StatusCode, String) {
    let (excluded, mut lines, mut passes) = (values(&uri, "exclude"), String::new(), true);
    for check in checks {
        let name = check.name();
        if excluded.contains(&name) {
            continue;
        }
        let failure = check.failure(&*gate.replica).await;
        passes &= failure.is_none();
        lines += &match failure {
            None => format!("[+]{name} ok\n"),
            Some(why) => format!("[-]{name} failed: {why}\n"),
        };
    }
    match passes {
        false => (StatusCode::SERVICE_UNAVAILABLE, lines + "\n"),
        true if values(&uri, "verbose").is_empty() => (StatusCode::OK, "ok\n".into()),
        true => (StatusCode::OK, lines + "ok\n"),
    }
}

/// A member is healthy if it knows a leader and no alarm, and can answer a linearizable read.
/// `?exclude=NOSPACE` leaves that alarm out, and `?serializable=true` asks for no leader.
async fn health<R: Replica>(State(gate): State<Gate<R>>, uri: Uri) -> (StatusCode, String) {
    let (excluded, alarms) = (values(&uri, "exclude"), gate.alarms());
    let mut alarms = alarms.iter().map(|alarm| alarm.alarm().as_str_name());
    let alarm = alarms.find(|alarm| !excluded.contains(alarm));
    let read = match values(&uri, "serializable").first() {
        Some(&"true") => Check::SerializableRead,
        _ => Check::LinearizableRead,
    };
    let failure = match (alarm, read) {
        (Some(alarm), _) => Some(format!("ALARM {alarm}")),
        (_, Check::LinearizableRead) if gate.replica.status().leader == 0 => {
            Some("RAFT NO LEADER".into())
        }
        _ => read.failure(&*gate.replica).await.map(|why| format!("RANGE ERROR:{why}")),
    };
    match failure {
        None => (StatusCode::OK, r#"{"health":"true","reason":""}"#.into()),
        // etcd ends a line only where something is wrong.
        Some(why) => {
            let json = format!(r#"{{"health":"false","reason":"{why}"}}"#);
            (StatusCode::SERVICE_UNAVAILABLE, json + "\n")
        }
    }
}

/// What nobody offers, in the words of whoever asks.
pub(crate) async fn missing(uri: Uri, headers: HeaderMap) -> Response {
    let kind = headers.get(header::CONTENT_TYPE).map_or(&b""[..], |kind| kind.as_bytes());
    if kind.starts_with(b"application/grpc") {
        return refused::missing(uri.path()).into_http();
    }
    (StatusCode::NOT_FOUND, "404 page not found\n").into_response()
}

pub(crate) async fn version() -> impl IntoResponse {
    let cluster = format!(r#""etcdcluster":"{CLUSTER_VERSION}","storage":"{CLUSTER_VERSION}""#);
    let json = format!(r#"{{"etcdserver":"{VERSION}",{cluster}}}"#);
    ([(header::CONTENT_TYPE, "application/json")], json)
}
