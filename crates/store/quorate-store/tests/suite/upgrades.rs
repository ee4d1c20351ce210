//! A group whose programs are replaced one after the other.

use std::fs;
use std::io::{Read, Write};
use std::net::TcpStream;
use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};

use crate::groups::{Group, PATIENCE};
use crate::program::words;

/// The version of the group, as the process at an address has it in its metrics; `None` if that
/// does not answer.
fn version(address: &str) -> Option<u32> {
    let mut stream = TcpStream::connect(address).ok()?;
    let asked = format!("GET /metrics HTTP/1.1\r\nHost: {address}\r\nConnection: close\r\n\r\n");
    stream.write_all(asked.as_bytes()).ok()?;
    let mut text = String::new();
    stream.read_to_string(&mut text).ok()?;
    text.lines().find_map(|line| line.strip_prefix("quorate_version ")?.trim().parse().ok())
}

fn until_version(group: &Group, due: u32) {
    let until = Instant::now() + PATIENCE;
    while group.processes.iter().any(|(.., address)| version(address) != Some(due)) {
        assert!(Instant::now() < until, "not all are at version {due}");
        std::thread::sleep(Duration::from_millis(50));
    }
}

/// Lets a process take part in version 1 only, as an older program does, or in all that it knows.
fn make_older(config: &Path, older: bool) {
    let text = fs::read_to_string(config).expect("it was written");
    let rest = text.strip_prefix("version = 1\n").unwrap_or(&text);
    let line = if older { "version = 1\n" } else { "" };
    fs::write(config, format!("{line}{rest}")).expect("there is room");
}

/// p1 has an older program than the others, and the group stays at its version. Then p1 gets the
/// new one, and the version rises. With the old program it may not come back: it is told why.
#[test]
fn the_version_of_a_group_rises_with_its_last_member() {
    let folder = tempfile::tempdir().expect("there is room");
    let at = |name: &str| folder.path().join(name).display().to_string();
    let (file, new) = (at("store.db"), at("new"));
    let group = Group::start("up raft --nodes 3", &folder.path().join("old"));
    let saved = words(&["backup", "--from", &group.processes[0].2, &file]);
    assert_eq!(saved.code, 0, "{}", saved.err);
    drop(group);
    let restored = words(&["restore", &file, "--data", &new]);
    assert_eq!(restored.code, 0, "{}", restored.err);
    let config = Path::new(&new).join("p1.toml");
    make_older(&config, true);
    let mut group = Group::start("up raft --nodes 3", Path::new(&new));
    // Each has heard from all others by then.
    std::thread::sleep(Duration::from_secs(1));
    until_version(&group, 1);
    group.kill(1);
    make_older(&config, false);
    let mut back = group.back(1);
    until_version(&group, 3);
    back.kill().and_then(|()| back.wait()).expect("it was started here");
    make_older(&config, true);
    let refused = Command::new(crate::PROGRAM)
        .args(["serve", "--config"])
        .arg(&config)
        .output()
        .expect("the program starts");
    let told = String::from_utf8_lossy(&refused.stderr).into_owned();
    assert_eq!(refused.status.code(), Some(3), "{told}");
    assert!(told.contains("this program can take part in version 1 of a group"), "{told}");
    assert!(told.contains("start the older of the two processes with a newer program"), "{told}");
}
