//! Tests auth and client certificates with real processes.

use crate::cluster_end_to_end::{TestCluster, etcdctl};
use crate::program::run_args;

/// Authentication survives a leader crash: ann (by certificate) and bob (by password) can still
/// read, and the restarted process has the same users.
#[test]
#[ignore = "slow: a real cluster with faults; needs etcdctl"]
fn auth_survives_a_leader_crash() {
    let folder = tempfile::tempdir().expect("there is room");
    let keys = folder.path().join("keys").display().to_string();
    let made =
        run_args(&["certs", &keys, "--server", "127.0.0.1", "--user", "root", "--user", "ann"]);
    assert_eq!(made.code, 0, "{}", made.err);
    let line = format!(
        "up raft --nodes 3 --cert-file {keys}/server.pem --key-file {keys}/server.key \
         --trusted-ca-file {keys}/clients.pem"
    );
    let mut group = TestCluster::start(&line, &folder.path().join("group"));
    let as_user = |group: &TestCluster, user: &str, args: &str| {
        let cert_args = format!("--cacert={keys}/clients.pem --cert={keys}/{user}.pem");
        let line = format!("{cert_args} --key={keys}/{user}.key {args}");
        etcdctl(group, &line.split(' ').collect::<Vec<_>>())
    };
    for args in [
        "user add root --no-password",
        "user add ann --no-password",
        "user add bob:secret",
        "role add r",
        "role grant-permission r readwrite a",
        "user grant-role ann r",
        "user grant-role bob r",
        "auth enable",
    ] {
        as_user(&group, "root", args);
    }
    assert_eq!(as_user(&group, "ann", "put a 1"), "OK\n");
    // Only root may request the store's hash.
    let at: Vec<&str> = group.processes.iter().map(|(.., at)| &**at).collect();
    let status = |user: &str| {
        let (cert, key) = (format!("{keys}/{user}.pem"), format!("{keys}/{user}.key"));
        let tls = ["--cacert", &format!("{keys}/clients.pem"), "--cert", &cert, "--key", &key];
        let args = ["status", "--format", "json", "--endpoints", &at.join(",")];
        run_args(&[&args[..], &tls].concat()).json()
    };
    for (user, has_hash) in [("root", true), ("ann", false)] {
        let output = status(user);
        let all = output["processes"].as_array().expect("a list");
        assert!(all.iter().all(|one| one["hash"].is_number() == has_hash), "{output:#}");
    }
    let leader = group.kill_leader();
    let bob = "--user=bob:secret get a --print-value-only";
    assert_eq!(as_user(&group, "ann", bob), "1\n");
    let mut restarted = group.restart(leader);
    let alone = vec![group.processes[leader].clone()];
    let others = std::mem::replace(&mut group.processes, alone);
    assert_eq!(as_user(&group, "ann", "get a --print-value-only"), "1\n");
    assert_eq!(as_user(&group, "root", "user list"), "ann\nbob\nroot\n");
    group.processes = others;
    restarted.kill().and_then(|()| restarted.wait()).expect("it was started here");
}
