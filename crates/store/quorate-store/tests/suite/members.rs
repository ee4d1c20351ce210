//! Members of real groups that come and go.

use std::process::{Child, Command, Stdio};
use std::thread::sleep;
use std::time::{Duration, Instant};

use crate::groups::{Group, etcdctl};
use crate::program::words;

const PATIENCE: Duration = Duration::from_secs(60);

fn kill(pid: u32) {
    let killed = Command::new("kill").args(["-9", &pid.to_string()]).status();
    assert!(killed.expect("there is kill").success());
}

/// Waits until something holds.
fn until(what: &str, holds: impl Fn() -> bool) {
    let until = Instant::now() + PATIENCE;
    while !holds() {
        assert!(Instant::now() < until, "{what}");
        sleep(Duration::from_millis(50));
    }
}

/// The identifier of the member with a name.
fn member(group: &Group, name: &str) -> Option<String> {
    let all = etcdctl(group, &["member", "list"]);
    let line = all.lines().find(|line| line.contains(&format!(", {name}, ")))?;
    Some(line.split(", ").next().expect("it has one").into())
}

/// Ends a process that the test has started, however the test ends.
struct Joined(Child);

impl Drop for Joined {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// p2's machine is gone for good. p3 joins, p2 is taken out of the list, and then p1 dies: p0 and
/// p3 are a majority, so nothing that was confirmed is lost, and writes go on. When p2 comes back
/// with its old data it is told that it is no member, and ends.
#[test]
#[ignore = "needs etcdctl"]
fn a_dead_member_is_replaced() {
    let folder = tempfile::tempdir().expect("there is room");
    let mut group = Group::start("up raft --nodes 3", folder.path());
    etcdctl(&group, &["put", "greeting", "hello"]);
    until("the members are in the list", || member(&group, "p2").is_some());
    let dead = member(&group, "p2").expect("it is a member");
    kill(group.processes[2].0);
    let like = folder.path().join("p0.toml").display().to_string();
    let joined = words(&["join", &like]);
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
    let _p3 = Joined(serve(3));
    let config = std::fs::read_to_string(folder.path().join("p3.toml")).expect("it was written");
    let address = config.lines().filter_map(|line| line.strip_prefix("clients = ")).next_back();
    let address = address.expect("it has one").trim_matches('"').to_string();
    group.processes.push((0, false, address));
    etcdctl(&group, &["member", "remove", &dead]);
    assert_eq!(member(&group, "p2"), None);
    // p3 votes once it has everything: only then can p1 be spared.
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
    let mut back = Joined(serve(2));
    let ended = back.0.wait().expect("it ends by itself");
    assert!(ended.success(), "a member that was removed ends as it should: {ended}");
}
