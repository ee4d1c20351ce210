//! Real processes: a group that keeps a store, and groups that agree once.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::path::{Path, PathBuf};
use std::process::{Child, ChildStdout, Command, Stdio};
use std::time::{Duration, Instant};

use crate::program::{quorate, words};

/// How long anything may take at most: it never does, unless something is wrong.
pub(crate) const PATIENCE: Duration = Duration::from_secs(60);

/// A group that `up` has started; it ends with this.
pub(crate) struct Group {
    up: Child,
    out: BufReader<ChildStdout>,
    pub(crate) folder: PathBuf,
    /// Of each process its number in the system, whether it leads, and where clients find it.
    pub(crate) processes: Vec<(u32, bool, String)>,
}

impl Group {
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
        group.hear();
        group
    }

    /// Reads what is printed until it says how to end.
    fn hear(&mut self) {
        loop {
            let line = self.line();
            let parts: Vec<&str> = line.split_whitespace().collect();
            if let ["p0" | "p1" | "p2", "process", pid, part, "clients", "at", address] = parts[..]
            {
                let pid = pid.parse().expect("a number");
                self.processes.push((pid, part == "leader", address.into()));
            }
            if line.starts_with("Ctrl-C") {
                return;
            }
        }
    }

    fn line(&mut self) -> String {
        let mut line = String::new();
        let read = self.out.read_line(&mut line).expect("it prints text");
        assert!(read > 0, "the group has ended");
        line
    }

    /// Kills the process that leads.
    pub(crate) fn kill_leader(&mut self) -> usize {
        let leads = self.processes.iter().position(|(_, leads, _)| *leads).expect("one leads");
        self.kill(leads);
        leads
    }

    /// Kills a process.
    pub(crate) fn kill(&mut self, which: usize) {
        let pid = self.processes[which].0.to_string();
        let killed = Command::new("kill").args(["-9", &pid]).status().expect("there is kill");
        assert!(killed.success());
        let told = self.line();
        assert!(told.starts_with(&format!("p{which} (process {pid}) has ended")), "{told}");
    }

    /// Starts a process again.
    pub(crate) fn back(&self, which: usize) -> Child {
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
        words(&["status", &folder, "--format", "json"]).json()
    }

    /// Waits until all processes say the same hash at the same revision.
    pub(crate) fn agrees(&self) -> serde_json::Value {
        let until = Instant::now() + PATIENCE;
        loop {
            let said = self.status();
            let all = said["processes"].as_array().expect("a list").clone();
            let of = |key: &str| all.iter().map(|one| one[key].clone()).collect::<Vec<_>>();
            let same = |key: &str| of(key).windows(2).all(|two| two[0] == two[1]);
            let there = all.iter().all(|one| one["hash"].is_number());
            if there && same("hash") && same("revision") && same("leader") {
                return said;
            }
            assert!(Instant::now() < until, "{said:#}");
            std::thread::sleep(Duration::from_millis(50));
        }
    }
}

impl Drop for Group {
    fn drop(&mut self) {
        // One that was killed has nothing to say.
        let kill =
            Command::new("kill").arg(self.up.id().to_string()).stderr(Stdio::null()).status();
        let _ = kill.and_then(|_| self.up.wait());
    }
}

/// Runs `etcdctl` against a group until that succeeds: whether a leader that is gone has done what
/// it was asked is not always known.
pub(crate) fn etcdctl(group: &Group, line: &[&str]) -> String {
    let endpoints: Vec<&str> = group.processes.iter().map(|(_, _, at)| at.as_str()).collect();
    let until = Instant::now() + PATIENCE;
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
        let why = String::from_utf8_lossy(&out.stderr);
        assert!(Instant::now() < until, "{line:?}: {text}{why}");
    }
}

/// The cluster section of the README.
fn keeps_what_it_acknowledged(protocol: &str) {
    let folder = tempfile::tempdir().expect("there is room");
    let mut group = Group::start(&format!("up {protocol} --nodes 3"), folder.path());
    assert_eq!(group.processes.len(), 3, "three processes are told of");
    let put = etcdctl(&group, &["put", "greeting", "hello"]);
    assert_eq!(put, "OK\n");
    let leads = group.kill_leader();
    let got = etcdctl(&group, &["get", "greeting", "--print-value-only"]);
    assert_eq!(got, "hello\n");
    etcdctl(&group, &["put", "after", "the fall"]);
    let mut back = group.back(leads);
    let said = group.agrees();
    assert!(said["processes"][leads]["revision"].as_u64() >= Some(3), "{said:#}");
    let _ = Command::new("kill").arg(back.id().to_string()).status();
    let ended = back.wait().expect("it was started here");
    assert!(ended.success(), "told to end, it ends as it should: {ended}");
}

#[test]
#[ignore = "needs etcdctl"]
fn raft_keeps_what_it_acknowledged() {
    keeps_what_it_acknowledged("raft");
}

#[test]
#[ignore = "needs etcdctl"]
fn multi_paxos_keeps_what_it_acknowledged() {
    keeps_what_it_acknowledged("multi-paxos");
}

#[test]
#[ignore = "needs etcdctl"]
fn a_group_that_was_kept_has_its_keys() {
    let folder = tempfile::tempdir().expect("there is room");
    let group = Group::start("up raft --nodes 3", folder.path());
    etcdctl(&group, &["put", "greeting", "hello"]);
    drop(group);
    let group = Group::start("up raft --nodes 3", folder.path());
    assert_eq!(etcdctl(&group, &["get", "greeting", "--print-value-only"]), "hello\n");
}

#[test]
fn a_group_that_was_kept_is_found_again() {
    let folder = tempfile::tempdir().expect("there is room");
    let group = Group::start("up raft --nodes 3", folder.path());
    drop(group);
    let _group = Group::start("up raft --nodes 3", folder.path());
    let kept = folder.path().display().to_string();
    let other = words(&["up", "multi-paxos", "--keep", &kept]);
    assert_eq!(other.code, 2);
    assert!(other.err.contains("has a group of 3 processes of raft"), "{}", other.err);
}

/// A lease, a lock and a watch go on while the leader hands over and is killed: the key of the
/// lease is there as long as it is renewed, and goes after that.
#[test]
#[ignore = "needs etcdctl"]
fn leases_and_leaders_change_hands() {
    let folder = tempfile::tempdir().expect("there is room");
    let mut group = Group::start("up raft --nodes 3", folder.path());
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
    let renew = |group: &Group| {
        let renewed = etcdctl(group, &["lease", "keep-alive", "--once", &lease]);
        assert!(renewed.contains("keepalived with TTL(2)"));
    };
    renew(&group);
    group.kill_leader();
    renew(&group);
    let read = || etcdctl(&group, &["get", "mortal", "--print-value-only"]);
    assert_eq!(read(), "x\n");
    let until = Instant::now() + PATIENCE;
    while !read().is_empty() {
        assert!(Instant::now() < until, "the lease does not end");
        std::thread::sleep(Duration::from_millis(100));
    }
}

/// The leader of an idle group dies, and no client asks for anything that needs a leader. A group
/// of Multi-Paxos once elected nobody then, and kept its leases for ever.
#[test]
#[ignore = "needs etcdctl"]
fn an_idle_group_replaces_its_leader_and_ends_leases() {
    for protocol in ["raft", "multi-paxos"] {
        let folder = tempfile::tempdir().expect("there is room");
        let mut group = Group::start(&format!("up {protocol} --nodes 3"), folder.path());
        let granted = etcdctl(&group, &["lease", "grant", "3"]);
        let lease = granted.split(' ').nth(1).expect("it names the lease");
        etcdctl(&group, &["put", "mortal", "x", &format!("--lease={lease}")]);
        group.agrees();
        group.kill_leader();
        let until = Instant::now() + PATIENCE;
        while !etcdctl(&group, &["get", "mortal", "--consistency=s"]).is_empty() {
            assert!(Instant::now() < until, "the lease does not end with {protocol}");
            std::thread::sleep(Duration::from_millis(100));
        }
    }
}

/// Clients find p0 at the port that was chosen, p1 ten higher and p2 twenty. Somebody else may have
/// one of them: then that is said, and the next port is tried.
#[test]
fn a_group_answers_at_the_port_that_is_chosen() {
    for port in (21_000..30_000).step_by(101) {
        let said = words(&["up", "raft", "--port", &port.to_string(), "--once"]);
        if said.code == 2 {
            assert!(said.err.contains("choose another --port"), "{}", said.err);
            continue;
        }
        assert_eq!(said.code, 0, "{}", said.err);
        for port in [port, port + 10, port + 20] {
            assert!(said.out.contains(&format!("clients at 127.0.0.1:{port}\n")), "{}", said.out);
        }
        return;
    }
    panic!("no port can be had");
}

/// What a client may send that is no request at all.
#[test]
fn noise_on_a_socket_is_no_end() {
    let folder = tempfile::tempdir().expect("there is room");
    let group = Group::start("up raft --nodes 3", folder.path());
    let config = std::fs::read_to_string(folder.path().join("p0.toml")).expect("it was written");
    let sockets = config
        .lines()
        .filter_map(|line| line.split('"').nth(1))
        .filter(|text| text.starts_with("127.0.0.1:"));
    for address in sockets {
        let mut noise = TcpStream::connect(address).expect("somebody listens");
        // Whoever gets it may close the connection before all is written.
        let _ = noise.write_all(&[0xff; 4_096]);
        let _ = noise.write_all(b"GET / HTTP/9.9\r\n\r\n");
    }
    group.agrees();
}

#[test]
fn what_does_not_fit_is_said_before_anything_starts() {
    for (line, told) in [
        ("up nonsense", "nonsense"),
        ("up raft --nodes 0", "between 1 and 64"),
        ("up raft --traitor p1", "--traitor"),
        ("up raft --set nonsense=1", "nonsense"),
        ("up raft --set snapshot", "KEY=VALUE"),
        ("up raft --set witness=p2", "not for a store"),
        ("serve --config /nowhere/at/all.toml", "cannot be read"),
        ("status /nowhere", "cannot be read"),
        ("certs /tmp --nodes 0", "between 1 and 64"),
        ("certs /tmp --cluster xyz", "hexadecimal"),
    ] {
        let said = quorate(line);
        assert_eq!(said.code, 2, "{line}: {}", said.err);
        assert!(said.err.contains(told), "{line}: {}", said.err);
    }
}

#[test]
fn certificates_are_made_once() {
    let folder = tempfile::tempdir().expect("there is room");
    let at = folder.path().join("certificates").display().to_string();
    let made = words(&["certs", &at, "--nodes", "2", "--cluster", "2a"]);
    assert_eq!(made.code, 0, "{}", made.err);
    for name in ["ca.pem", "ca.key", "p0.pem", "p0.key", "p1.pem", "p1.key"] {
        assert!(Path::new(&at).join(name).exists(), "{name}");
    }
    let again = words(&["certs", &at, "--nodes", "2"]);
    assert_ne!(again.code, 0);
    assert!(again.err.contains("there already"), "{}", again.err);
}

/// The last words of a process with a folder that does not fit: it ends by itself.
fn refused(folder: &Path, which: &str) -> String {
    let config = folder.join(format!("{which}.toml")).display().to_string();
    let said = words(&["serve", "--config", &config]);
    assert_eq!(said.code, 3, "{which}: {}", said.err);
    said.err
}

/// p1 gets p0's folder, and p0 p1's; then p1 an older copy of its own, an empty one, and that of
/// another group's p1. Each is refused; with its own folder back, the group goes on.
#[test]
fn a_folder_in_the_wrong_place_is_refused() {
    let (here, there) = (tempfile::tempdir(), tempfile::tempdir());
    let (here, there) = (here.expect("there is room"), there.expect("there is room"));
    let at = |name: &str| here.path().join(name);
    let copy = |from: &Path, to: &Path| {
        let copied = Command::new("cp").arg("-a").args([from, to]).status();
        assert!(copied.expect("there is cp").success());
    };
    drop(Group::start("up raft --nodes 3", here.path()));
    copy(&at("p1"), &at("older"));
    drop(Group::start("up raft --nodes 3", here.path()));
    drop(Group::start("up raft --nodes 3", there.path()));
    for (from, to) in [("p0", "x"), ("p1", "p0"), ("x", "p1")] {
        std::fs::rename(at(from), at(to)).expect("it is there");
    }
    assert!(refused(here.path(), "p0").contains("the log is that of p1, and this is p0"));
    assert!(refused(here.path(), "p1").contains("the log is that of p0, and this is p1"));
    for (from, to) in [("p0", "own"), ("p1", "p0"), ("older", "p1")] {
        std::fs::rename(at(from), at(to)).expect("it is there");
    }
    assert!(refused(here.path(), "p1").contains("it is an older copy"));
    std::fs::remove_dir_all(at("p1")).expect("it is there");
    std::fs::create_dir(at("p1")).expect("there is room");
    assert!(refused(here.path(), "p1").contains("p1 has no log there"));
    assert_eq!(std::fs::read_dir(at("p1")).expect("it is there").count(), 0, "nothing is written");
    std::fs::remove_dir(at("p1")).expect("it is empty");
    copy(&there.path().join("p1"), &at("p1"));
    assert!(refused(here.path(), "p1").contains("the log is that of p1 in group"));
    std::fs::remove_dir_all(at("p1")).expect("it is there");
    std::fs::rename(at("own"), at("p1")).expect("it is there");
    Group::start("up raft --nodes 3", here.path()).agrees();
}

/// `up` is killed, and its processes stay: the next one says so, and names them.
#[test]
fn a_group_that_runs_already_is_recognised() {
    let folder = tempfile::tempdir().expect("there is room");
    let mut group = Group::start("up raft --nodes 3", folder.path());
    group.up.kill().expect("it runs");
    group.up.wait().expect("it was started here");
    let kept = folder.path().display().to_string();
    let again = words(&["up", "raft", "--keep", &kept]);
    let pids: Vec<String> = group.processes.iter().map(|(pid, ..)| pid.to_string()).collect();
    let killed = Command::new("kill").args(&pids).status().expect("there is kill");
    assert!(killed.success(), "they have stayed");
    assert_eq!(again.code, 3, "{}", again.err);
    assert!(again.err.contains("runs already: p0 is process"), "{}", again.err);
    assert!(pids.iter().all(|pid| again.err.contains(pid)), "{}", again.err);
}

/// The state of p2 is changed behind the log's back: everybody says so, and p2 serves no more. Once
/// it has begun anew, all is well.
#[test]
fn states_that_differ_are_an_alarm() {
    let folder = tempfile::tempdir().expect("there is room");
    drop(Group::start("up raft --nodes 3", folder.path()));
    let config = folder.path().join("p2.toml");
    let text = std::fs::read_to_string(&config).expect("it was written");
    std::fs::write(&config, format!("spoil = \"spoil\"\n{text}")).expect("there is room");
    let group = Group::start("up raft --nodes 3", folder.path());
    let kept = folder.path().display().to_string();
    let until = |due: i32| {
        let until = Instant::now() + PATIENCE;
        loop {
            let said = words(&["status", &kept]);
            if said.code == due {
                return said.out;
            }
            assert!(Instant::now() < until, "{}", said.out);
            std::thread::sleep(Duration::from_millis(50));
        }
    };
    until(0);
    std::fs::write(folder.path().join("spoil"), "").expect("there is room");
    let mut said = until(1);
    let odd = format!("ALARM: the state of {} differs", group.processes[2].2);
    while !said.contains(&odd) {
        said = until(1);
    }
    // The others may know it before itself.
    let heard = Instant::now() + PATIENCE;
    loop {
        let health = http(&group.processes[2].2, "/health");
        if health.contains("503")
            && health.contains(r#"{"health":"false","reason":"ALARM CORRUPT"}"#)
        {
            break;
        }
        assert!(Instant::now() < heard, "{health}");
        std::thread::sleep(Duration::from_millis(50));
    }
    assert!(http(&group.processes[0].2, "/metrics").contains("\netcd_server_has_leader 1\n"));
    while !http(&group.processes[0].2, "/metrics").contains("quorate_alarmed 1") {
        assert!(Instant::now() < heard, "p0 hears of it too");
        std::thread::sleep(Duration::from_millis(50));
    }
    let pid = group.processes[2].0.to_string();
    assert!(Command::new("kill").arg(pid).status().expect("there is kill").success());
    while quorate_wal::holder(&folder.path().join("p2/log")).is_some() {
        std::thread::sleep(Duration::from_millis(20));
    }
    let mut back = group.back(2);
    until(0);
    let _ = Command::new("kill").arg(back.id().to_string()).status();
    let _ = back.wait();
}

/// The answer of a process over plain HTTP.
pub(crate) fn http(address: &str, path: &str) -> String {
    let asked = format!("GET {path} HTTP/1.1\r\nhost: {address}\r\nconnection: close\r\n\r\n");
    exchange(address, &asked)
}

fn exchange(address: &str, asked: &str) -> String {
    let mut stream = TcpStream::connect(address).expect("somebody listens");
    stream.write_all(asked.as_bytes()).expect("it takes requests");
    let mut answer = String::new();
    stream.read_to_string(&mut answer).expect("it answers with text");
    answer
}

/// A store that refused every write once looked healthy in `status`.
#[test]
fn a_full_store_is_an_alarm() {
    let folder = tempfile::tempdir().expect("there is room");
    let group = Group::start("up raft --nodes 1 --quota 1KiB", folder.path());
    let kept = folder.path().display().to_string();
    let until = Instant::now() + PATIENCE;
    // The quota holds once the leader has put it into the log.
    let body = format!(r#"{{"key":"a2V5","value":"{}"}}"#, "AAAA".repeat(1_000));
    while !post(&group.processes[0].2, "/v3/kv/put", &body).contains("space exceeded") {
        assert!(Instant::now() < until, "the quota is not kept");
    }
    let said = words(&["status", &kept]);
    assert!(said.code == 1 && said.out.contains("reached its quota"), "{said:#?}");
    let hash = post(&group.processes[0].2, "/v3/maintenance/hashkv", "{}");
    assert!(hash.contains(r#""hash":"#), "{hash}");
}

/// The answer of a process to a request in JSON.
fn post(address: &str, path: &str, body: &str) -> String {
    let head = format!("host: {address}\r\nconnection: close\r\ncontent-length: {}", body.len());
    exchange(address, &format!("POST {path} HTTP/1.1\r\n{head}\r\n\r\n{body}"))
}
