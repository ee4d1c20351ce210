//! Clients that show certificates.

use std::path::Path;
use std::process::Command;
use std::sync::Arc;
use std::time::Duration;

use quorate_etcd_api::proto::etcdserverpb::auth_client::AuthClient;
use quorate_etcd_api::proto::etcdserverpb::{self as pb};
use quorate_etcd_api::{Listener, connect};
use quorate_transport::certs::clients::{ClientFiles, make_for_clients};
use tokio::net::TcpListener;
use tonic::transport::Channel;

use crate::etcdctl::etcdctl;
use crate::local::{Running, Trouble};

const PATIENCE: Duration = Duration::from_secs(5);

/// A server that asks for certificates, as the files in a folder have it.
async fn start(folder: &Path) -> (Running, String, Channel) {
    let names = ["127.0.0.1", "localhost"].map(String::from);
    make_for_clients(folder, &names, &["ann".into()]).expect("the folder is empty");
    let files = ClientFiles {
        certificate: folder.join("server.pem"),
        key: folder.join("server.key"),
        authority: Some(folder.join("clients.pem")),
    };
    let tcp = TcpListener::bind("127.0.0.1:0").await.expect("a port is free");
    let address = tcp.local_addr().expect("it is bound").to_string();
    let server = files.server().expect("they were made so");
    let listener = Listener::tls(tcp, Arc::new(move || server.clone()));
    let running = Running::start_on(listener, format!("https://{address}"), Trouble::default());
    let client = files.client().expect("they were made so");
    let channel = connect(&address, Some(client), PATIENCE).await.expect("it listens");
    (running, address, channel)
}

/// Switches users on: ann may write a.
async fn add_ann(channel: Channel) {
    let mut users = AuthClient::new(channel);
    for name in ["root", "ann"] {
        // Nobody logs in by a password.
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

/// ann shows her certificate and no password. She is let in by her rights, and nobody is who shows
/// none; the same holds for JSON.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs etcdctl, curl"]
async fn a_certificate_names_a_user() {
    let folder = tempfile::tempdir().expect("there is room for a folder");
    let (running, address, channel) = start(folder.path()).await;
    add_ann(channel).await;
    let at = folder.path().display();
    let shown = format!("--cert {at}/ann.pem --key {at}/ann.key");
    for url in [&address, &running.url] {
        let ask = |words: &str| etcdctl(url, &format!("--cacert {at}/clients.pem {words}"), "");
        let said = ask(&format!("{shown} put a 1"));
        assert_eq!((&*said.out, &*said.complaint), ("OK\n", ""));
        let denied = ask(&format!("{shown} put b 1"));
        assert_eq!(denied.complaint, "Error: etcdserver: permission denied");
        let status = ask(&format!("{shown} endpoint status"));
        assert!(status.out.starts_with(&**url), "{status:?}");
    }
    let words = format!("--cacert {at}/clients.pem --command-timeout=1s get a");
    let refused = etcdctl(&address, &words, "");
    assert!(refused.complaint.starts_with("Error: context deadline"), "{refused:?}");
    let curl = |words: &str| {
        let all = format!("-s --cacert {at}/clients.pem {words}");
        Command::new("curl").args(all.split(' ')).output().expect("curl is installed")
    };
    let range = format!("{shown} https://{address}/v3/kv/range -d {{\"key\":\"YQ==\"}}");
    let said = curl(&range);
    let text = String::from_utf8_lossy(&said.stdout).into_owned();
    assert!(text.contains(r#""value":"MQ==""#), "{text}");
    let health = curl(&format!("{shown} https://{address}/health"));
    assert_eq!(health.stdout, br#"{"health":"true","reason":""}"#);
    assert!(!curl(&format!("https://{address}/health")).status.success());
    running.stop().await;
}
