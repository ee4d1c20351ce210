//! Tests membership changes with real processes.

use std::process::{Child, Command, Stdio};
use std::thread::sleep;
use std::time::{Duration, Instant};

use crate::cluster_end_to_end::{TestCluster, etcdctl};
use crate::program::run_args;

const TEST_TIMEOUT: Duration = Duration::from_secs(60);

fn kill(pid: u32) {
    let killed = Command::new("kill").args(["-9", &pid.to_string()]).status();
    assert!(killed.expect("there is kill").success());
}

/// Polls until `holds` returns true, and fails with `message` after the timeout.
fn until(message: &str, holds: impl Fn() -> bool) {
    let until = Instant::now() + TEST_TIMEOUT;
    while !holds() {
        assert!(Instant::now() < until, "{message}");
        sleep(Duration::from_millis(50));
    }
}

/// Returns the ID of the member with this name.
fn member_id(group: &TestCluster, name: &str) -> Option<String> {
    let all = etcdctl(group, &["member", "list"]);
    let line = all.lines().find(|line| line.contains(&format!(", {name}, ")))?;
    Some(line.split(", ").next().expect("it has one").into())
}

/// Kills a child process when the test ends, even by a panic.
struct KillOnDrop(Child);

impl Drop for KillOnDrop {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// p2 fails permanently. p3 joins, p2 is removed, and then p1 crashes. p0 and p3 form a majority,
/// so no acknowledged write is lost and writes continue. When p2 restarts with its old data, it
/// learns that it was removed and exits.
#[test]
#[ignore = "slow: a real cluster with faults; needs etcdctl"]
fn a_dead_member_is_replaced() {
    let folder = tempfile::tempdir().expect("there is room");
    let mut group = TestCluster::start("up raft --nodes 3", folder.path());
    etcdctl(&group, &["put", "greeting", "hello"]);
    until("the members are in the list", || member_id(&group, "p2").is_some());
    let dead = member_id(&group, "p2").expect("it is a member");
    kill(group.processes[2].0);
    let config_file = folder.path().join("p0.toml").display().to_string();
    let joined = run_args(&["join", &config_file]);
    assert_eq!(joined.code, 0, "{}", joined.err);
    assert!(joined.out.starts_with("p3 is member "), "{}", joined.out);
    let serve = |which: u16| {
        Command::new(crate::PROGRAM)
            .args(["serve", "--config"])
            .arg(folder.path().join(format!("p{which}.toml")))
            .stderr(Stdio::null())
            .spawn()
            .expect("the program starts")
    };
    let _p3 = KillOnDrop(serve(3));
    let config = std::fs::read_to_string(folder.path().join("p3.toml")).expect("it was written");
    let address = config.lines().filter_map(|line| line.strip_prefix("clients = ")).next_back();
    let address = address.expect("it has one").trim_matches('"').to_string();
    group.processes.push((0, false, address));
    etcdctl(&group, &["member", "remove", &dead]);
    assert_eq!(member_id(&group, "p2"), None);
    // p3 becomes a voter once it has caught up. Only then may p1 fail.
    until("p3 votes", || {
        let line = format!("--endpoints={}", group.processes[3].2);
        let status = Command::new("etcdctl")
            .env("ETCDCTL_API", "3")
            .args([&line, "endpoint", "status"])
            .output()
            .expect("it is there");
        String::from_utf8_lossy(&status.stdout).contains(", false, false, ")
    });
    kill(group.processes[1].0);
    group.processes.swap_remove(2);
    etcdctl(&group, &["put", "after", "p1 and p2"]);
    let got = etcdctl(&group, &["get", "greeting", "--print-value-only"]);
    assert_eq!(got, "hello\n");
    let mut restarted = KillOnDrop(serve(2));
    let ended = restarted.0.wait().expect("it ends by itself");
    assert!(ended.success(), "a member that was removed ends as it should: {ended}");
}
