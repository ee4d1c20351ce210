//! Tests rolling upgrades of a group.

use std::fs;
use std::io::{Read, Write};
use std::net::TcpStream;
use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};

use crate::cluster_end_to_end::{TEST_TIMEOUT, TestCluster};
use crate::program::run_args;

/// Returns the cluster version from the metrics of the process at `address`, or `None` if it does
/// not respond.
fn version(address: &str) -> Option<u32> {
    let mut stream = TcpStream::connect(address).ok()?;
    let request = format!("GET /metrics HTTP/1.1\r\nHost: {address}\r\nConnection: close\r\n\r\n");
    stream.write_all(request.as_bytes()).ok()?;
    let mut text = String::new();
    stream.read_to_string(&mut text).ok()?;
    text.lines().find_map(|line| line.strip_prefix("quorate_version ")?.trim().parse().ok())
}

fn until_version(group: &TestCluster, expected: u32) {
    let until = Instant::now() + TEST_TIMEOUT;
    while group.processes.iter().any(|(.., address)| version(address) != Some(expected)) {
        assert!(Instant::now() < until, "not all are at version {expected}");
        std::thread::sleep(Duration::from_millis(50));
    }
}

/// Limits a process to version 1, like an older binary, or removes that limit.
fn make_older(config: &Path, older: bool) {
    let text = fs::read_to_string(config).expect("it was written");
    let rest = text.strip_prefix("version = 1\n").unwrap_or(&text);
    let line = if older { "version = 1\n" } else { "" };
    fs::write(config, format!("{line}{rest}")).expect("there is room");
}

/// While p1 runs an older binary, the cluster stays at its version. When p1 is upgraded, the
/// version rises. A later downgrade of p1 is rejected with an explanation.
#[test]
fn cluster_version_rises_when_the_last_member_upgrades() {
    let folder = tempfile::tempdir().expect("there is room");
    let at = |name: &str| folder.path().join(name).display().to_string();
    let (file, new) = (at("store.db"), at("new"));
    let group = TestCluster::start("up raft --nodes 3", &folder.path().join("old"));
    let saved = run_args(&["backup", "--from", &group.processes[0].2, &file]);
    assert_eq!(saved.code, 0, "{}", saved.err);
    drop(group);
    let restored = run_args(&["restore", &file, "--data", &new]);
    assert_eq!(restored.code, 0, "{}", restored.err);
    let config = Path::new(&new).join("p1.toml");
    make_older(&config, true);
    let mut group = TestCluster::start("up raft --nodes 3", Path::new(&new));
    // By then every member has heard from all others.
    std::thread::sleep(Duration::from_secs(1));
    until_version(&group, 1);
    group.kill(1);
    make_older(&config, false);
    let mut restarted = group.restart(1);
    until_version(&group, 3);
    restarted.kill().and_then(|()| restarted.wait()).expect("it was started here");
    make_older(&config, true);
    let refused = Command::new(crate::PROGRAM)
        .args(["serve", "--config"])
        .arg(&config)
        .output()
        .expect("the program starts");
    let stderr = String::from_utf8_lossy(&refused.stderr).into_owned();
    assert_eq!(refused.status.code(), Some(3), "{stderr}");
    assert!(stderr.contains("this program can take part in version 1 of a group"), "{stderr}");
    assert!(
        stderr.contains("start the older of the two processes with a newer program"),
        "{stderr}"
    );
}
