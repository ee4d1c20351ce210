//! Tests a search distributed over several processes on the loopback interface.

use std::net::TcpListener;
use std::path::Path;
use std::process::{Child, Command, Stdio};

use serde_json::Value as Json;

use crate::program::{quorate, split, temp_folder, write_file};

const PAXOS: &str =
    "check paxos --no-theorem --inputs 0,1,- --set start=all --timing asynchronous --format json";

/// Starts one process per command line. `address` must be unique to the test.
fn start<const N: usize>(at: &Path, address: &str, lines: [&str; N]) -> [Child; N] {
    let free = lines.map(|_| TcpListener::bind((address, 0)).expect("a port is free"));
    let hosts = free.map(|port| port.local_addr().expect("it is bound").to_string());
    let hosts = write_file(at, "hosts", hosts.join("\n"));
    lines.map(|line| {
        let mut command = Command::new(env!("CARGO_BIN_EXE_quorate"));
        command.args(split(line)).args(["--hosts", &hosts]).current_dir(at);
        command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("the program starts")
    })
}

fn answer(host: Child) -> Json {
    let output = host.wait_with_output().expect("it ends");
    let errors = String::from_utf8_lossy(&output.stderr);
    assert!(!errors.contains("defect"), "{errors}");
    serde_json::from_slice(&output.stdout).expect(&errors)
}

#[test]
fn three_hosts_match_a_single_host() {
    for more in ["", "--mutant ignores-report --require agreement"] {
        let line = format!("{PAXOS} --max-timeouts 0 --max-crashes 0 {more}");
        let brief = |verdict: Json| {
            ["/verdict", "/work/states", "/work/transitions"].map(|at| verdict.pointer(at).cloned())
        };
        // A checkpoint selects the breadth-first search, as several hosts do.
        let unused = temp_folder("hosts-one").join("kept").display().to_string();
        let alone = brief(quorate(&format!("{line} --checkpoint {unused}")).json());
        for host in start(&temp_folder("hosts-three"), "127.0.27.1", [&*line; 3]) {
            assert_eq!(brief(answer(host)), alone);
        }
    }
}

#[test]
fn a_killed_host_ends_the_search_without_a_proof() {
    let (at, line) =
        (temp_folder("hosts-killed"), format!("{PAXOS} --max-timeouts 9 --checkpoint kept"));
    let [mut killed, other] = start(&at, "127.0.27.2", [&*line; 2]);
    while !(at.join("kept.1").exists() && at.join("kept.2").exists()) {
        assert!(matches!(killed.try_wait(), Ok(None)), "it ended too early");
        std::thread::sleep(std::time::Duration::from_millis(10));
    }
    killed.kill().and_then(|()| killed.wait()).expect("it can be killed");
    let verdict = answer(other);
    assert_eq!(verdict["verdict"], "inconclusive");
    assert!(verdict.to_string().contains("another host has ended"), "{verdict}");
}

#[test]
fn hosts_with_different_questions_do_not_search() {
    let at = temp_folder("hosts-different");
    for mut host in
        start(&at, "127.0.27.3", ["check paxos --no-theorem --max-timeouts 0", "check paxos --no-theorem --max-timeouts 1"])
    {
        assert_eq!(host.wait().expect("it ends").code(), Some(2));
    }
}
