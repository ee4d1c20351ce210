//! Users and certificates, on real processes.

use crate::groups::{Group, etcdctl};
use crate::program::words;

/// ann shows a certificate, bob a password. The leader is killed: both are known all the same, and
/// the process that comes back has the same users.
#[test]
#[ignore = "needs etcdctl"]
fn users_outlive_the_leader() {
    let folder = tempfile::tempdir().expect("there is room");
    let keys = folder.path().join("keys").display().to_string();
    let made = words(&["certs", &keys, "--server", "127.0.0.1", "--user", "root", "--user", "ann"]);
    assert_eq!(made.code, 0, "{}", made.err);
    let line = format!(
        "up raft --nodes 3 --cert-file {keys}/server.pem --key-file {keys}/server.key \
         --trusted-ca-file {keys}/clients.pem"
    );
    let mut group = Group::start(&line, &folder.path().join("group"));
    let by = |group: &Group, user: &str, asked: &str| {
        let shown = format!("--cacert={keys}/clients.pem --cert={keys}/{user}.pem");
        let line = format!("{shown} --key={keys}/{user}.key {asked}");
        etcdctl(group, &line.split(' ').collect::<Vec<_>>())
    };
    for asked in [
        "user add root --no-password",
        "user add ann --no-password",
        "user add bob:secret",
        "role add r",
        "role grant-permission r readwrite a",
        "user grant-role ann r",
        "user grant-role bob r",
        "auth enable",
    ] {
        by(&group, "root", asked);
    }
    assert_eq!(by(&group, "ann", "put a 1"), "OK\n");
    // The hash of everything is for root.
    let at: Vec<&str> = group.processes.iter().map(|(.., at)| &**at).collect();
    let status = |user: &str| {
        let (cert, key) = (format!("{keys}/{user}.pem"), format!("{keys}/{user}.key"));
        let tls = ["--cacert", &format!("{keys}/clients.pem"), "--cert", &cert, "--key", &key];
        let asked = ["status", "--format", "json", "--endpoints", &at.join(",")];
        words(&[&asked[..], &tls].concat()).json()
    };
    for (user, may) in [("root", true), ("ann", false)] {
        let said = status(user);
        let all = said["processes"].as_array().expect("a list");
        assert!(all.iter().all(|one| one["hash"].is_number() == may), "{said:#}");
    }
    let leads = group.kill_leader();
    let bob = "--user=bob:secret get a --print-value-only";
    assert_eq!(by(&group, "ann", bob), "1\n");
    let mut back = group.back(leads);
    let alone = vec![group.processes[leads].clone()];
    let others = std::mem::replace(&mut group.processes, alone);
    assert_eq!(by(&group, "ann", "get a --print-value-only"), "1\n");
    assert_eq!(by(&group, "root", "user list"), "ann\nbob\nroot\n");
    group.processes = others;
    back.kill().and_then(|()| back.wait()).expect("it was started here");
}
