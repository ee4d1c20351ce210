//! Compares the NOSPACE alarm with etcd's.

use quorate_etcd_api::proto::etcdserverpb::alarm_request::AlarmAction;
use quorate_etcd_api::proto::etcdserverpb::maintenance_client::MaintenanceClient;
use quorate_etcd_api::proto::etcdserverpb::{AlarmRequest, AlarmType, StatusRequest};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

use crate::etcd::EtcdProcess;
use crate::etcdctl::{etcdctl, host_port};
use crate::local::{InjectedReplicaFaults, TestServer};

/// The etcdctl arguments and standard input to run during the alarm and after it is disarmed.
const SESSION: &[(&str, &str)] = &[
    ("alarm list", ""),
    ("put a 1", ""),
    ("txn -i", "\nget a\n\nput b 1\n\n"),
    ("txn -i", "\nget a\n\ndel b\n\n"),
    ("lease grant 100", ""),
    ("get a", ""),
    ("del a", ""),
    ("compaction 2", ""),
    ("put a 1", ""),
    ("alarm disarm", ""),
    ("alarm list", ""),
    ("alarm disarm", ""),
    ("put a 1", ""),
    ("get a --rev=2", ""),
];

/// Returns the status code and body of `/health`.
async fn health(url: &str, query: &str) -> (String, String) {
    let mut stream = TcpStream::connect(host_port(url)).await.expect("it listens");
    let request = format!("GET /health{query} HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n");
    stream.write_all(request.as_bytes()).await.expect("it reads");
    let mut response = String::new();
    stream.read_to_string(&mut response).await.expect("it answers");
    let (head, body) = response.split_once("\r\n\r\n").expect("it has a head");
    let code = head.split(' ').nth(1).expect("it has a code");
    (code.into(), body.into())
}

/// Raises an alarm manually and returns a transcript of the server's responses.
async fn alarm_transcript(url: &str) -> Vec<String> {
    let mut client = MaintenanceClient::connect(url.to_string()).await.expect("it listens");
    let status = client.status(StatusRequest::default()).await.expect("it answers").into_inner();
    let member_id = status.header.expect("there is one").member_id;
    let mut all = vec![etcdctl(host_port(url), "put a 0", "").out];
    for (action, alarm, member_id) in [
        (AlarmAction::Deactivate, AlarmType::Nospace, member_id),
        (AlarmAction::Activate, AlarmType::Nospace, member_id),
        (AlarmAction::Activate, AlarmType::Nospace, member_id),
        (AlarmAction::Deactivate, AlarmType::Nospace, 0),
        (AlarmAction::Deactivate, AlarmType::Corrupt, member_id),
        (AlarmAction::Get, AlarmType::Corrupt, 0),
        (AlarmAction::Get, AlarmType::Nospace, 0),
        (AlarmAction::Get, AlarmType::None, 0),
    ] {
        let request = AlarmRequest { action: action.into(), member_id, alarm: alarm.into() };
        let response = client.alarm(request).await.expect("it answers").into_inner();
        all.push(format!(
            "{:?} {:?}",
            response.header.map(|header| header.revision),
            response.alarms
        ));
    }
    let status = client.status(StatusRequest::default()).await.expect("it answers").into_inner();
    all.push(format!("{:?}", status.errors));
    for query in ["", "?exclude=NOSPACE", "?exclude=CORRUPT"] {
        all.push(format!("{:?}", health(url, query).await));
    }
    for (args, input) in SESSION {
        all.push(format!("etcdctl {args}: {:?}", etcdctl(host_port(url), args, input)));
    }
    all.into_iter().map(|one| one.replace(&member_id.to_string(), "ID")).collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs etcd, etcdctl"]
async fn nospace_alarm_blocks_the_same_requests_as_in_etcd() {
    let etcd = EtcdProcess::start().await.expect("etcd is installed");
    let running = TestServer::start(InjectedReplicaFaults::default()).await;
    let (ours, theirs) = (alarm_transcript(&running.url).await, alarm_transcript(&etcd.url).await);
    for (ours, theirs) in ours.iter().zip(&theirs) {
        assert_eq!(ours, theirs);
    }
    running.stop().await;
}
