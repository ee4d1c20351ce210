//! Tests that a real store process survives more client connections than its limit on open files,
//! and still serves its metrics port.

use std::io::Read;
use std::net::{SocketAddr, TcpStream};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use quorate_cluster::processes::addresses;

use crate::cluster_end_to_end::{TEST_TIMEOUT, http};
use crate::program::run_args;

/// A process that is killed when this is dropped.
struct KillOnDrop(Child);

impl Drop for KillOnDrop {
    fn drop(&mut self) {
        let _ = self.0.kill().and_then(|()| self.0.wait());
    }
}

#[test]
fn member_survives_more_connections_than_its_file_limit() {
    let folder = tempfile::tempdir().expect("there is room");
    let free = addresses(1, None).expect("a port is free").remove(0);
    let probes: SocketAddr = free.clients.parse().expect("it is an address");
    let (keep, port) = (folder.path().display().to_string(), probes.port().to_string());
    let made =
        run_args(&["up", "raft", "-n", "1", "--once", "--keep", &keep, "--metrics-port", &port]);
    assert_eq!(made.code, 0, "{}", made.err);
    let config = folder.path().join("p0.toml");
    let read = quorate_server::Config::read(&config).expect("it was written");
    let _member = KillOnDrop(
        Command::new("sh")
            .args(["-c", r#"ulimit -Sn 100 && ulimit -Hn 256 && exec "$0" serve --config "$1""#])
            .arg(crate::PROGRAM)
            .arg(&config)
            .stderr(Stdio::null())
            .spawn()
            .expect("the program starts"),
    );
    let (probes, until) = (probes.to_string(), Instant::now() + TEST_TIMEOUT);
    while TcpStream::connect(&probes).is_err() || !http(&probes, "/readyz").ends_with("\nok\n") {
        assert!(Instant::now() < until, "it does not get ready");
        std::thread::sleep(Duration::from_millis(50));
    }
    let connect = |_| TcpStream::connect(&read.members[0].clients).expect("it listens");
    let idle: Vec<TcpStream> = (0..300).map(connect).collect();
    assert_eq!((&idle[299]).read(&mut [0]).ok(), Some(0), "the last one is closed");
    let metrics = http(&probes, "/metrics");
    let value =
        |name| metrics.lines().find_map(|line| line.strip_prefix(name)?.parse::<u32>().ok());
    assert_eq!(value("process_max_fds "), Some(256), "{metrics}");
    assert!(value("process_open_fds ").is_some_and(|open| open < 128), "{metrics}");
    assert_eq!(metrics.matches("# HELP ").count(), metrics.matches("# TYPE ").count());
    assert!(http(&probes, "/readyz").ends_with("\nok\n"));
}
