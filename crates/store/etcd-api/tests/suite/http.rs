//! Tests the plain HTTP endpoints: probes, metrics and version.

use quorate_etcd_api::Unavailable;
use quorate_etcd_api::proto::etcdserverpb::PutRequest;
use quorate_etcd_api::proto::etcdserverpb::kv_client::KvClient;
use quorate_etcd_api::proto::health::HealthCheckRequest;
use quorate_etcd_api::proto::health::health_check_response::ServingStatus;
use quorate_etcd_api::proto::health::health_client::HealthClient;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tonic::Code;

use crate::etcd::EtcdProcess;
use crate::local::{InjectedReplicaFaults, TestServer};

/// Sends a GET request and returns the status line and the body.
async fn get(running: &TestServer, path: &str) -> (String, String) {
    get_at(&running.url, path).await
}

pub(crate) async fn get_at(url: &str, path: &str) -> (String, String) {
    let address = url.strip_prefix("http://").expect("it is a URL");
    let mut stream = TcpStream::connect(address).await.expect("it listens");
    let request = format!("GET {path} HTTP/1.1\r\nHost: {address}\r\nConnection: close\r\n\r\n");
    stream.write_all(request.as_bytes()).await.expect("it reads");
    let mut response = String::new();
    stream.read_to_string(&mut response).await.expect("it answers");
    let (head, body) = response.split_once("\r\n\r\n").expect("a head and a body");
    let first = head.lines().next().expect("a line");
    (first.into(), body.into())
}

fn with(code: &str, body: &str) -> (String, String) {
    (format!("HTTP/1.1 {code}"), body.into())
}

#[tokio::test]
async fn plain_http_is_answered_on_the_same_port() {
    let running = TestServer::start(InjectedReplicaFaults::default()).await;
    assert_eq!(get(&running, "/health").await, with("200 OK", r#"{"health":"true","reason":""}"#));
    let version = r#"{"etcdserver":"3.5.30","etcdcluster":"3.5.0"}"#;
    assert_eq!(get(&running, "/version").await, with("200 OK", version));
    let (code, metrics) = get(&running, "/metrics").await;
    assert_eq!(code, "HTTP/1.1 200 OK");
    assert!(metrics.starts_with("applied 0\n"), "{metrics}");
    let process = ["process_cpu_seconds_total", "process_open_fds", "process_max_fds"];
    for name in process.iter().filter(|_| cfg!(target_os = "linux")) {
        assert!(metrics.contains(&format!("# HELP {name} ")), "{name} is not in {metrics}");
    }
    assert!(metrics.contains("etcd_server_version{server_version=\"3.5.30\"} 1\n"), "{metrics}");
    assert_eq!(get(&running, "/x").await, with("404 Not Found", "404 page not found\n"));
    running.stop().await;
}

/// `/metrics` counts gRPC calls by method and status code, under the names that etcd's dashboards
/// query.
#[tokio::test]
async fn calls_are_counted_by_status_code() {
    let running = TestServer::start(InjectedReplicaFaults::default()).await;
    let mut client = KvClient::connect(running.url.clone()).await.expect("it listens");
    let put = PutRequest { key: b"a".into(), ..PutRequest::default() };
    client.put(put).await.expect("it is done");
    let refused = client.put(PutRequest::default()).await;
    assert_eq!(refused.map_err(|status| status.code()).err(), Some(Code::InvalidArgument));
    let (_, metrics) = get(&running, "/metrics").await;
    let of = "grpc_method=\"Put\",grpc_service=\"etcdserverpb.KV\",grpc_type=\"unary\"";
    for line in [
        format!("grpc_server_started_total{{{of}}} 2"),
        format!("grpc_server_handled_total{{grpc_code=\"OK\",{of}}} 1"),
        format!("grpc_server_handled_total{{grpc_code=\"InvalidArgument\",{of}}} 1"),
        format!("grpc_server_handling_seconds_count{{{of}}} 2"),
    ] {
        assert!(metrics.lines().any(|one| one == line), "{line} is not in {metrics}");
    }
    // One key byte with its length and field tag, plus two gRPC prefixes of 5 bytes.
    assert!(metrics.contains("etcd_network_client_grpc_received_bytes_total 13\n"), "{metrics}");
    running.stop().await;
}

#[tokio::test]
async fn member_that_cannot_read_is_unhealthy() {
    let stale = Some(Unavailable::TimedOut);
    for (faults, reason) in [
        (
            InjectedReplicaFaults { leaderless: true, ..InjectedReplicaFaults::default() },
            "RAFT NO LEADER",
        ),
        (
            InjectedReplicaFaults { barrier_error: stale, ..InjectedReplicaFaults::default() },
            "RANGE ERROR:etcdserver: request timed out",
        ),
        (
            InjectedReplicaFaults { corrupt: true, ..InjectedReplicaFaults::default() },
            "ALARM CORRUPT",
        ),
    ] {
        let running = TestServer::start(faults).await;
        let unhealthy = format!("{{\"health\":\"false\",\"reason\":\"{reason}\"}}\n");
        assert_eq!(get(&running, "/health").await, with("503 Service Unavailable", &unhealthy));
        let (code, _) = get(&running, "/health?serializable=true&exclude=CORRUPT").await;
        assert_eq!(code, "HTTP/1.1 200 OK");
        running.stop().await;
    }
}

#[tokio::test]
async fn unready_member_is_still_live() {
    let stale = Some(Unavailable::NoLeader);
    for (faults, check) in [
        (
            InjectedReplicaFaults {
                barrier_error: stale,
                awaits_leader: true,
                ..InjectedReplicaFaults::default()
            },
            "linearizable_read",
        ),
        (
            InjectedReplicaFaults { corrupt: true, ..InjectedReplicaFaults::default() },
            "data_corruption",
        ),
        (
            InjectedReplicaFaults { learner: true, ..InjectedReplicaFaults::default() },
            "non_learner",
        ),
    ] {
        let running = TestServer::start(faults).await;
        for path in ["/readyz".into(), format!("/readyz/{check}")] {
            let (code, lines) = get(&running, &path).await;
            assert_eq!(code, "HTTP/1.1 503 Service Unavailable");
            assert!(lines.contains(&format!("[-]{check} failed: ")), "{lines}");
        }
        for path in ["/livez".into(), format!("/readyz?exclude={check}")] {
            assert_eq!(get(&running, &path).await, with("200 OK", "ok\n"));
        }
        running.stop().await;
    }
}

#[tokio::test]
#[ignore = "needs etcd"]
async fn probes_are_answered_as_by_etcd() {
    let etcd = EtcdProcess::start().await.expect("etcd is installed");
    let running = TestServer::start(InjectedReplicaFaults::default()).await;
    // etcd lists its checks in arbitrary order.
    let sorted = |(code, body): (String, String)| {
        (code, body.split('\n').map(String::from).collect::<std::collections::BTreeSet<_>>())
    };
    for path in [
        "/health",
        "/health?serializable=true",
        "/livez",
        "/livez?verbose",
        "/livez/serializable_read?verbose=1",
        "/livez/non_learner",
        "/readyz",
        "/readyz?verbose",
        "/readyz?verbose&exclude=non_learner&exclude=other",
        "/readyz/linearizable_read",
    ] {
        assert_eq!(
            sorted(get(&running, path).await),
            sorted(get_at(&etcd.url, path).await),
            "{path}"
        );
    }
    running.stop().await;
}

#[tokio::test]
async fn the_health_check_of_grpc_is_answered() {
    let running = TestServer::start(InjectedReplicaFaults::default()).await;
    let mut client = HealthClient::connect(running.url.clone()).await.expect("it listens");
    for service in ["", "etcdserverpb.KV"] {
        let request = HealthCheckRequest { service: service.into() };
        let response = client.check(request).await.expect("it is known").into_inner();
        assert_eq!(response.status(), ServingStatus::Serving);
    }
    let request = HealthCheckRequest { service: "etcdserverpb.Nothing".into() };
    let refused = client.check(request).await.expect_err("it is not offered");
    assert_eq!(refused.code(), Code::NotFound);
    running.stop().await;
}
