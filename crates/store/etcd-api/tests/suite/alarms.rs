//! The alarm that there is no room, beside etcd.

use quorate_etcd_api::proto::etcdserverpb::alarm_request::AlarmAction;
use quorate_etcd_api::proto::etcdserverpb::maintenance_client::MaintenanceClient;
use quorate_etcd_api::proto::etcdserverpb::{AlarmRequest, AlarmType, StatusRequest};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

use crate::etcd::Etcd;
use crate::etcdctl::{etcdctl, place};
use crate::local::{Running, Trouble};

/// Words, and what is typed, while there is the alarm, and after it has ended.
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

/// What `/health` answers: the code, and the text.
async fn health(url: &str, query: &str) -> (String, String) {
    let mut stream = TcpStream::connect(place(url)).await.expect("it listens");
    let request = format!("GET /health{query} HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n");
    stream.write_all(request.as_bytes()).await.expect("it reads");
    let mut answer = String::new();
    stream.read_to_string(&mut answer).await.expect("it answers");
    let (head, body) = answer.split_once("\r\n\r\n").expect("it has a head");
    let code = head.split(' ').nth(1).expect("it has a code");
    (code.into(), body.into())
}

/// All that a server says of an alarm that somebody raises.
async fn told(url: &str) -> Vec<String> {
    let mut client = MaintenanceClient::connect(url.to_string()).await.expect("it listens");
    let status = client.status(StatusRequest::default()).await.expect("it answers").into_inner();
    let member_id = status.header.expect("there is one").member_id;
    let mut all = vec![etcdctl(place(url), "put a 0", "").out];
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
        let asked = AlarmRequest { action: action.into(), member_id, alarm: alarm.into() };
        let said = client.alarm(asked).await.expect("it answers").into_inner();
        all.push(format!("{:?} {:?}", said.header.map(|header| header.revision), said.alarms));
    }
    let status = client.status(StatusRequest::default()).await.expect("it answers").into_inner();
    all.push(format!("{:?}", status.errors));
    for query in ["", "?exclude=NOSPACE", "?exclude=CORRUPT"] {
        all.push(format!("{:?}", health(url, query).await));
    }
    for (words, input) in SESSION {
        all.push(format!("etcdctl {words}: {:?}", etcdctl(place(url), words, input)));
    }
    all.into_iter().map(|one| one.replace(&member_id.to_string(), "ID")).collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs etcd, etcdctl"]
async fn an_alarm_holds_up_what_etcd_holds_up() {
    let etcd = Etcd::start().await.expect("etcd is installed");
    let running = Running::start(Trouble::default()).await;
    let (ours, theirs) = (told(&running.url).await, told(&etcd.url).await);
    for (ours, theirs) in ours.iter().zip(&theirs) {
        assert_eq!(ours, theirs);
    }
    running.stop().await;
}
