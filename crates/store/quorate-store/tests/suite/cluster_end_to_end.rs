//! End-to-end tests of groups of real store processes.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::path::{Path, PathBuf};
use std::process::{Child, ChildStdout, Command, Stdio};
use std::time::{Duration, Instant};

use crate::program::run_args;

/// The deadline for any wait. It is reached only if something is broken.
pub(crate) const TEST_TIMEOUT: Duration = Duration::from_secs(60);

/// A cluster of real store processes that a test has started with `up`. It is stopped on drop.
pub(crate) struct TestCluster {
    up: Child,
    out: BufReader<ChildStdout>,
    pub(crate) folder: PathBuf,
    /// The PID, leader flag and client address of each process.
    pub(crate) processes: Vec<(u32, bool, String)>,
}

impl TestCluster {
    pub(crate) fn start(line: &str, folder: &Path) -> Self {
        let mut up = Command::new(crate::PROGRAM)
            .args(line.split(' '))
            .arg("--keep")
            .arg(folder)
            .stdin(Stdio::null())
            .stdout(Stdio::piped())
            .spawn()
            .expect("the program starts");
        let out = BufReader::new(up.stdout.take().expect("it prints"));
        let mut group = Self { up, out, folder: folder.into(), processes: Vec::new() };
        group.read_startup_output();
        group
    }

    /// Parses the process list that `up` prints, up to its final Ctrl-C hint.
    fn read_startup_output(&mut self) {
        loop {
            let line = self.line();
            let parts: Vec<&str> = line.split_whitespace().collect();
            if let [_, "process", pid, role, "clients", "at", address] = parts[..] {
                let pid = pid.parse().expect("a number");
                self.processes.push((pid, role == "leader", address.into()));
            }
            if line.starts_with("Ctrl-C") {
                return;
            }
        }
    }

    fn line(&mut self) -> String {
        let mut line = String::new();
        let read = self.out.read_line(&mut line).expect("it prints text");
        assert!(read > 0, "the cluster has ended");
        line
    }

    /// Kills the leader and returns its index.
    pub(crate) fn kill_leader(&mut self) -> usize {
        let leader = self.processes.iter().position(|(_, leader, _)| *leader).expect("one leads");
        self.kill(leader);
        leader
    }

    /// Kills a process and waits until `up` reports it.
    pub(crate) fn kill(&mut self, which: usize) {
        let pid = self.processes[which].0.to_string();
        let killed = Command::new("kill").args(["-9", &pid]).status().expect("there is kill");
        assert!(killed.success());
        let message = self.line();
        assert!(message.starts_with(&format!("p{which} (process {pid}) has ended")), "{message}");
    }

    /// Restarts a process with `serve`.
    pub(crate) fn restart(&self, which: usize) -> Child {
        let config = self.folder.join(format!("p{which}.toml"));
        Command::new(crate::PROGRAM)
            .args(["serve", "--config"])
            .arg(&config)
            .stderr(Stdio::null())
            .spawn()
            .expect("the program starts")
    }

    fn status(&self) -> serde_json::Value {
        let folder = self.folder.display().to_string();
        run_args(&["status", &folder, "--format", "json"]).json()
    }

    /// Waits until all processes report the same hash, revision and leader. Returns that status.
    pub(crate) fn wait_for_convergence(&self) -> serde_json::Value {
        let until = Instant::now() + TEST_TIMEOUT;
        loop {
            let output = self.status();
            let all = output["processes"].as_array().expect("a list").clone();
            let of = |key: &str| all.iter().map(|one| one[key].clone()).collect::<Vec<_>>();
            let same = |key: &str| of(key).windows(2).all(|two| two[0] == two[1]);
            let there = all.iter().all(|one| one["hash"].is_number());
            if there && same("hash") && same("revision") && same("leader") {
                return output;
            }
            assert!(Instant::now() < until, "{output:#}");
            std::thread::sleep(Duration::from_millis(50));
        }
    }
}

impl Drop for TestCluster {
    fn drop(&mut self) {
        // If `up` was already killed, the error from `kill` is discarded.
        let kill =
            Command::new("kill").arg(self.up.id().to_string()).stderr(Stdio::null()).status();
        let _ = kill.and_then(|_| self.up.wait());
    }
}

/// Retries an `etcdctl` command until it succeeds, because a request to a crashed leader has an
/// unknown outcome.
pub(crate) fn etcdctl(group: &TestCluster, line: &[&str]) -> String {
    let endpoints: Vec<&str> = group.processes.iter().map(|(_, _, at)| at.as_str()).collect();
    let until = Instant::now() + TEST_TIMEOUT;
    loop {
        let out = Command::new("etcdctl")
            .env("ETCDCTL_API", "3")
            .arg(format!("--endpoints={}", endpoints.join(",")))
            .args(line)
            .output()
            .expect("etcdctl is installed");
        let text = String::from_utf8_lossy(&out.stdout).into_owned();
        if out.status.success() {
            return text;
        }
        let stderr = String::from_utf8_lossy(&out.stderr);
        assert!(Instant::now() < until, "{line:?}: {text}{stderr}");
    }
}

/// Follows the README's cluster walkthrough: write, kill the leader, read, and restart it.
fn check_writes_survive_leader_crash(protocol: &str) {
    let folder = tempfile::tempdir().expect("there is room");
    let mut group = TestCluster::start(&format!("up {protocol} --nodes 3"), folder.path());
    assert_eq!(group.processes.len(), 3, "three processes are told of");
    let put = etcdctl(&group, &["put", "greeting", "hello"]);
    assert_eq!(put, "OK\n");
    let leader = group.kill_leader();
    let got = etcdctl(&group, &["get", "greeting", "--print-value-only"]);
    assert_eq!(got, "hello\n");
    etcdctl(&group, &["put", "after", "the fall"]);
    let mut restarted = group.restart(leader);
    let output = group.wait_for_convergence();
    assert!(output["processes"][leader]["revision"].as_u64() >= Some(3), "{output:#}");
    let _ = Command::new("kill").arg(restarted.id().to_string()).status();
    let ended = restarted.wait().expect("it was started here");
    assert!(ended.success(), "told to end, it ends as it should: {ended}");
}

#[test]
#[ignore = "needs etcdctl"]
fn raft_writes_survive_leader_crash() {
    check_writes_survive_leader_crash("raft");
}

#[test]
#[ignore = "slow: a real cluster with faults; needs etcdctl"]
fn restarted_group_has_its_keys() {
    let folder = tempfile::tempdir().expect("there is room");
    let group = TestCluster::start("up raft --nodes 3", folder.path());
    etcdctl(&group, &["put", "greeting", "hello"]);
    drop(group);
    let group = TestCluster::start("up raft --nodes 3", folder.path());
    assert_eq!(etcdctl(&group, &["get", "greeting", "--print-value-only"]), "hello\n");
}

#[test]
fn existing_group_is_reused_and_must_match() {
    let folder = tempfile::tempdir().expect("there is room");
    let group = TestCluster::start("up raft --nodes 3", folder.path());
    drop(group);
    let _group = TestCluster::start("up raft --nodes 3", folder.path());
    let path = folder.path().display().to_string();
    let other = run_args(&["up", "raft-plain", "--keep", &path]);
    assert_eq!(other.code, 2);
    assert!(other.err.contains("has a cluster of 3 processes of raft"), "{}", other.err);
}

/// A lease survives a leadership transfer and the leader's crash. Its key exists while it is
/// renewed, and is deleted afterwards.
#[test]
#[ignore = "slow: a real cluster with faults; needs etcdctl"]
fn lease_survives_leader_changes() {
    let folder = tempfile::tempdir().expect("there is room");
    let mut group = TestCluster::start("up raft --nodes 3", folder.path());
    let granted = etcdctl(&group, &["lease", "grant", "2"]);
    let lease = granted.split(' ').nth(1).expect("it names the lease").to_owned();
    etcdctl(&group, &["put", "mortal", "x", &format!("--lease={lease}")]);
    let status = etcdctl(&group, &["endpoint", "status"]);
    let follows = status.lines().find(|line| line.contains("false, false")).expect("one follows");
    let (address, rest) = follows.split_once(", ").expect("it has an address");
    let next = rest.split(", ").next().expect("it has a number").to_owned();
    group.processes.iter_mut().for_each(|process| process.1 = process.2 == address);
    let moved = etcdctl(&group, &["move-leader", &next]);
    assert!(moved.contains(&format!("to {next}")), "{moved}");
    assert_eq!(etcdctl(&group, &["defrag"]).lines().count(), 3);
    let renew = |group: &TestCluster| {
        let renewed = etcdctl(group, &["lease", "keep-alive", "--once", &lease]);
        assert!(renewed.contains("keepalived with TTL(2)"));
    };
    renew(&group);
    group.kill_leader();
    renew(&group);
    let read = || etcdctl(&group, &["get", "mortal", "--print-value-only"]);
    assert_eq!(read(), "x\n");
    let until = Instant::now() + TEST_TIMEOUT;
    while !read().is_empty() {
        assert!(Instant::now() < until, "the lease does not end");
        std::thread::sleep(Duration::from_millis(100));
    }
}

/// The leader of an idle group crashes, and no client request needs a leader. The group must still
/// elect one, or its leases would never expire.
#[test]
#[ignore = "slow: a real cluster with faults; needs etcdctl"]
fn an_idle_group_replaces_its_leader_and_ends_leases() {
    for protocol in ["raft", "raft-plain"] {
        let folder = tempfile::tempdir().expect("there is room");
        let mut group = TestCluster::start(&format!("up {protocol} --nodes 3"), folder.path());
        let granted = etcdctl(&group, &["lease", "grant", "3"]);
        let lease = granted.split(' ').nth(1).expect("it names the lease");
        etcdctl(&group, &["put", "mortal", "x", &format!("--lease={lease}")]);
        group.wait_for_convergence();
        group.kill_leader();
        let until = Instant::now() + TEST_TIMEOUT;
        while !etcdctl(&group, &["get", "mortal", "--consistency=s"]).is_empty() {
            assert!(Instant::now() < until, "the lease does not end with {protocol}");
            std::thread::sleep(Duration::from_millis(100));
        }
    }
}

/// p0 serves clients on the chosen port, p1 on that plus 10 and p2 plus 20. If one is taken, `up`
/// reports it and the test tries another port.
#[test]
fn group_listens_on_the_chosen_ports() {
    for port in (21_000..30_000).step_by(101) {
        let output = run_args(&["up", "raft", "--port", &port.to_string(), "--once"]);
        if output.code == 2 {
            assert!(output.err.contains("choose another --port"), "{}", output.err);
            continue;
        }
        assert_eq!(output.code, 0, "{}", output.err);
        for port in [port, port + 10, port + 20] {
            assert!(
                output.out.contains(&format!("clients at 127.0.0.1:{port}\n")),
                "{}",
                output.out
            );
        }
        return;
    }
    panic!("no port can be had");
}

/// The cluster keeps working after bytes that are not a request are sent to every peer and client
/// port.
#[test]
fn garbage_on_a_socket_is_harmless() {
    let folder = tempfile::tempdir().expect("there is room");
    let group = TestCluster::start("up raft --nodes 3", folder.path());
    let config = std::fs::read_to_string(folder.path().join("p0.toml")).expect("it was written");
    let sockets = config
        .lines()
        .filter_map(|line| line.split('"').nth(1))
        .filter(|text| text.starts_with("127.0.0.1:"));
    for address in sockets {
        let mut noise = TcpStream::connect(address).expect("somebody listens");
        // The server may close the connection before everything is written.
        let _ = noise.write_all(&[0xff; 4_096]);
        let _ = noise.write_all(b"GET / HTTP/9.9\r\n\r\n");
    }
    group.wait_for_convergence();
}

#[test]
fn certificates_are_made_once() {
    let folder = tempfile::tempdir().expect("there is room");
    let at = folder.path().join("certificates").display().to_string();
    let made = run_args(&["certs", &at, "--nodes", "2", "--cluster", "2a"]);
    assert_eq!(made.code, 0, "{}", made.err);
    for name in ["ca.pem", "ca.key", "p0.pem", "p0.key", "p1.pem", "p1.key"] {
        assert!(Path::new(&at).join(name).exists(), "{name}");
    }
    let again = run_args(&["certs", &at, "--nodes", "2"]);
    assert_ne!(again.code, 0);
    assert!(again.err.contains("there already"), "{}", again.err);
}

#[test]
fn a_renewal_replaces_only_the_certificate_that_is_named() {
    let folder = tempfile::tempdir().expect("there is room");
    let at = folder.path().display().to_string();
    let certs = |line: &str| run_args(&[vec!["certs", &at], line.split(' ').collect()].concat());
    let read = |name: &str| std::fs::read(folder.path().join(name)).expect("it is there");
    assert!(certs("--member p1").err.contains("have to be made first"));
    for line in ["--nodes 1", "--member p1", "--server localhost"] {
        assert_eq!(certs(line).code, 0, "{line}");
    }
    let files = ["ca.pem", "p0.pem", "p1.key", "server.key", "p1.pem", "server.pem"];
    let before = files.map(read);
    for (line, message) in [
        ("--member p1", "--renew replaces it"),
        ("--renew --user p0", "another authority"),
        ("--renew --user ca", "another authority"),
        ("--renew --member p2", "have to be made first"),
        ("--renew", "required"),
    ] {
        let refused = certs(line);
        assert!(refused.code != 0 && refused.err.contains(message), "{line}: {refused:?}");
    }
    assert_eq!(certs("--renew --member p1").code, 0);
    assert_eq!(certs("--renew --server localhost,10.0.0.1").code, 0);
    let is_same: Vec<bool> =
        files.iter().zip(before).map(|(file, old)| read(file) == old).collect();
    assert_eq!(is_same, [true, true, true, true, false, false]);
}

/// Starts a process with an unsuitable data directory, and returns the error with which it exits.
fn startup_error(folder: &Path, which: &str) -> String {
    let config = folder.join(format!("{which}.toml")).display().to_string();
    let output = run_args(&["serve", "--config", &config]);
    assert_eq!(output.code, 3, "{which}: {}", output.err);
    output.err
}

/// p0 and p1 swap data directories. Then p1 gets an older copy of its own, an empty one, and that
/// of another group's p1. Each is rejected; with the right directory the group recovers.
#[test]
fn misplaced_data_directory_is_rejected() {
    let (here, there) = (tempfile::tempdir(), tempfile::tempdir());
    let (here, there) = (here.expect("there is room"), there.expect("there is room"));
    let at = |name: &str| here.path().join(name);
    let copy = |from: &Path, to: &Path| {
        let copied = Command::new("cp").arg("-a").args([from, to]).status();
        assert!(copied.expect("there is cp").success());
    };
    drop(TestCluster::start("up raft --nodes 3", here.path()));
    copy(&at("p1"), &at("older"));
    drop(TestCluster::start("up raft --nodes 3", here.path()));
    drop(TestCluster::start("up raft --nodes 3", there.path()));
    for (from, to) in [("p0", "x"), ("p1", "p0"), ("x", "p1")] {
        std::fs::rename(at(from), at(to)).expect("it is there");
    }
    assert!(startup_error(here.path(), "p0").contains("the log is that of p1, and this is p0"));
    assert!(startup_error(here.path(), "p1").contains("the log is that of p0, and this is p1"));
    for (from, to) in [("p0", "own"), ("p1", "p0"), ("older", "p1")] {
        std::fs::rename(at(from), at(to)).expect("it is there");
    }
    assert!(startup_error(here.path(), "p1").contains("it is an older copy"));
    std::fs::remove_dir_all(at("p1")).expect("it is there");
    std::fs::create_dir(at("p1")).expect("there is room");
    assert!(startup_error(here.path(), "p1").contains("p1 has no log there"));
    assert_eq!(std::fs::read_dir(at("p1")).expect("it is there").count(), 0, "nothing is written");
    std::fs::remove_dir(at("p1")).expect("it is empty");
    copy(&there.path().join("p1"), &at("p1"));
    assert!(startup_error(here.path(), "p1").contains("the log is that of p1 in cluster"));
    std::fs::remove_dir_all(at("p1")).expect("it is there");
    std::fs::rename(at("own"), at("p1")).expect("it is there");
    TestCluster::start("up raft --nodes 3", here.path()).wait_for_convergence();
}

/// `up` is killed while its processes keep running. A second `up` detects and names them.
#[test]
fn a_group_that_runs_already_is_recognised() {
    let folder = tempfile::tempdir().expect("there is room");
    let mut group = TestCluster::start("up raft --nodes 3", folder.path());
    group.up.kill().expect("it runs");
    group.up.wait().expect("it was started here");
    let path = folder.path().display().to_string();
    let again = run_args(&["up", "raft", "--keep", &path]);
    let pids: Vec<String> = group.processes.iter().map(|(pid, ..)| pid.to_string()).collect();
    let killed = Command::new("kill").args(&pids).status().expect("there is kill");
    assert!(killed.success(), "they have stayed");
    assert_eq!(again.code, 3, "{}", again.err);
    assert!(again.err.contains("already running: p0 is process"), "{}", again.err);
    assert!(pids.iter().all(|pid| again.err.contains(pid)), "{}", again.err);
}

/// The state of p2 is modified outside the log. All members report the alarm and p2 stops serving.
/// After p2 restarts, the alarm clears.
#[test]
fn diverged_state_raises_the_corrupt_alarm() {
    let folder = tempfile::tempdir().expect("there is room");
    drop(TestCluster::start("up raft --nodes 3", folder.path()));
    let config = folder.path().join("p2.toml");
    let text = std::fs::read_to_string(&config).expect("it was written");
    std::fs::write(&config, format!("corrupt_state = \"spoil\"\n{text}")).expect("there is room");
    let group = TestCluster::start("up raft --nodes 3", folder.path());
    let path = folder.path().display().to_string();
    let until = |expected: i32| {
        let until = Instant::now() + TEST_TIMEOUT;
        loop {
            let output = run_args(&["status", &path]);
            if output.code == expected {
                return output.out;
            }
            assert!(Instant::now() < until, "{}", output.out);
            std::thread::sleep(Duration::from_millis(50));
        }
    };
    until(0);
    std::fs::write(folder.path().join("spoil"), "").expect("there is room");
    let mut output = until(1);
    let odd = format!("ALARM: the state of {} differs", group.processes[2].2);
    while !output.contains(&odd) {
        output = until(1);
    }
    // The other members may learn of the alarm before p2 does.
    let deadline = Instant::now() + TEST_TIMEOUT;
    loop {
        let health = http(&group.processes[2].2, "/health");
        if health.contains("503")
            && health.contains(r#"{"health":"false","reason":"ALARM CORRUPT"}"#)
        {
            break;
        }
        assert!(Instant::now() < deadline, "{health}");
        std::thread::sleep(Duration::from_millis(50));
    }
    assert!(http(&group.processes[0].2, "/metrics").contains("\netcd_server_has_leader 1\n"));
    while !http(&group.processes[0].2, "/metrics").contains("quorate_alarmed 1") {
        assert!(Instant::now() < deadline, "p0 hears of it too");
        std::thread::sleep(Duration::from_millis(50));
    }
    let pid = group.processes[2].0.to_string();
    assert!(Command::new("kill").arg(pid).status().expect("there is kill").success());
    while quorate_wal::lock_holder(&folder.path().join("p2/log")).is_some() {
        std::thread::sleep(Duration::from_millis(20));
    }
    let mut restarted = group.restart(2);
    until(0);
    let _ = Command::new("kill").arg(restarted.id().to_string()).status();
    let _ = restarted.wait();
}

/// Sends a plain HTTP GET to a process and returns the raw response.
pub(crate) fn http(address: &str, path: &str) -> String {
    let request = format!("GET {path} HTTP/1.1\r\nhost: {address}\r\nconnection: close\r\n\r\n");
    exchange(address, &request)
}

fn exchange(address: &str, request: &str) -> String {
    let mut stream = TcpStream::connect(address).expect("somebody listens");
    stream.write_all(request.as_bytes()).expect("it takes requests");
    let mut response = String::new();
    stream.read_to_string(&mut response).expect("it answers with text");
    response
}

/// A store that rejects every write must not look healthy in `status`.
#[test]
fn status_reports_an_exceeded_quota() {
    let folder = tempfile::tempdir().expect("there is room");
    let group = TestCluster::start("up raft --nodes 1 --quota 1KiB", folder.path());
    let path = folder.path().display().to_string();
    let until = Instant::now() + TEST_TIMEOUT;
    // The quota takes effect once the leader has committed it.
    let body = format!(r#"{{"key":"a2V5","value":"{}"}}"#, "AAAA".repeat(1_000));
    while !post(&group.processes[0].2, "/v3/kv/put", &body).contains("space exceeded") {
        assert!(Instant::now() < until, "the quota is not kept");
    }
    let output = run_args(&["status", &path]);
    assert!(output.code == 1 && output.out.contains("reached its quota"), "{output:#?}");
    let hash = post(&group.processes[0].2, "/v3/maintenance/hashkv", "{}");
    assert!(hash.contains(r#""hash":"#), "{hash}");
}

/// Posts a JSON request to a process and returns the raw response.
fn post(address: &str, path: &str, body: &str) -> String {
    let head = format!("host: {address}\r\nconnection: close\r\ncontent-length: {}", body.len());
    exchange(address, &format!("POST {path} HTTP/1.1\r\n{head}\r\n\r\n{body}"))
}
