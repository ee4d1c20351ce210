//! Tests authentication with TLS client certificates.

use std::path::Path;
use std::process::Command;
use std::sync::Arc;
use std::time::Duration;

use quorate_etcd_api::proto::etcdserverpb::auth_client::AuthClient;
use quorate_etcd_api::proto::etcdserverpb::{self as pb};
use quorate_etcd_api::{Listener, connect};
use quorate_transport::certs::client_api::{ServerTlsFiles, make_for_clients};
use tokio::net::TcpListener;
use tonic::transport::Channel;

use crate::etcdctl::etcdctl;
use crate::local::{InjectedReplicaFaults, TestServer};

const TIMEOUT: Duration = Duration::from_secs(5);

/// Generates certificates in `dir` and starts a server that requires client certificates.
async fn start(dir: &Path) -> (TestServer, String, Channel) {
    let names = ["127.0.0.1", "localhost"].map(String::from);
    make_for_clients(dir, &names, &["ann".into()], false).expect("the folder is empty");
    let files = ServerTlsFiles {
        certificate: dir.join("server.pem"),
        key: dir.join("server.key"),
        authority: Some(dir.join("clients.pem")),
    };
    let tcp = TcpListener::bind("127.0.0.1:0").await.expect("a port is free");
    let address = tcp.local_addr().expect("it is bound").to_string();
    let server = files.server().expect("they were made so");
    let listener = Listener::tls(tcp, Arc::new(move || server.clone()));
    let running = TestServer::start_on(
        listener,
        format!("https://{address}"),
        InjectedReplicaFaults::default(),
    );
    let client = files.client().expect("they were made so");
    let channel = connect(&address, Some(client), TIMEOUT).await.expect("it listens");
    (running, address, channel)
}

/// Enables auth, with a user ann who may read and write the key a.
async fn add_ann(channel: Channel) {
    let mut users = AuthClient::new(channel);
    for name in ["root", "ann"] {
        // These users have no password.
        let options = Some(quorate_etcd_api::proto::authpb::UserAddOptions { no_password: true });
        let (name, password) = (name.into(), String::new());
        let user = pb::AuthUserAddRequest { name, password, options, ..Default::default() };
        users.user_add(user).await.expect("there is none yet");
    }
    users.role_add(pb::AuthRoleAddRequest { name: "r".into() }).await.expect("there is none yet");
    let a = quorate_etcd_api::proto::authpb::Permission {
        perm_type: quorate_etcd_api::proto::authpb::permission::Type::Readwrite.into(),
        key: b"a".into(),
        range_end: Vec::new(),
    };
    let grant = pb::AuthRoleGrantPermissionRequest { name: "r".into(), perm: Some(a) };
    users.role_grant_permission(grant).await.expect("the role is there");
    for (user, role) in [("root", "root"), ("ann", "r")] {
        let grant = pb::AuthUserGrantRoleRequest { user: user.into(), role: role.into() };
        users.user_grant_role(grant).await.expect("both are there");
    }
    users.auth_enable(pb::AuthEnableRequest {}).await.expect("root is there");
}

/// With only her certificate, ann gets exactly her permissions over gRPC, and none over JSON,
/// which a browser could send for any page. A client without a certificate is rejected.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs etcdctl, curl"]
async fn client_certificate_authenticates_a_user() {
    let dir = tempfile::tempdir().expect("there is room for a folder");
    let (running, address, channel) = start(dir.path()).await;
    add_ann(channel).await;
    let at = dir.path().display();
    let cert_args = format!("--cert {at}/ann.pem --key {at}/ann.key");
    for url in [&address, &running.url] {
        let ask = |args: &str| etcdctl(url, &format!("--cacert {at}/clients.pem {args}"), "");
        let output = ask(&format!("{cert_args} put a 1"));
        assert_eq!((&*output.out, &*output.stderr), ("OK\n", ""));
        let denied = ask(&format!("{cert_args} put b 1"));
        assert_eq!(denied.stderr, "Error: etcdserver: permission denied");
        let status = ask(&format!("{cert_args} endpoint status"));
        assert!(status.out.starts_with(&**url), "{status:?}");
    }
    let args = format!("--cacert {at}/clients.pem --command-timeout=1s get a");
    let refused = etcdctl(&address, &args, "");
    assert!(refused.stderr.starts_with("Error: context deadline"), "{refused:?}");
    let curl = |args: &str| {
        let all = format!("-s --cacert {at}/clients.pem {args}");
        Command::new("curl").args(all.split(' ')).output().expect("curl is installed")
    };
    let range = format!("{cert_args} https://{address}/v3/kv/range -d {{\"key\":\"YQ==\"}}");
    let output = curl(&range);
    let text = String::from_utf8_lossy(&output.stdout).into_owned();
    assert!(text.contains("user name is empty"), "{text}");
    let health = curl(&format!("{cert_args} https://{address}/health"));
    assert_eq!(health.stdout, br#"{"health":"true","reason":""}"#);
    assert!(!curl(&format!("https://{address}/health")).status.success());
    running.stop().await;
}
