//! Tests of `up` for protocols that decide once, beyond what their transcript shows.

use std::path::Path;
use std::process::Command;

use quorate::{Experiment, Method, Question};
use quorate_seeds::size;
use quorate_server::replication::STORE_PROTOCOLS;

use crate::program::run_args;

/// Each protocol runs at the size of its simulated example. The fast tier takes every twentieth.
#[test]
fn every_protocol_runs_to_a_verdict() {
    let step = size(20, 1);
    let protocols = quorate_built_in::catalogue().descriptors();
    let protocols = protocols.filter(|protocol| !STORE_PROTOCOLS.contains(&protocol.name));
    for protocol in protocols.step_by(step) {
        let question = Question::default().method(Method::Run).protocol(protocol.name);
        let example =
            Experiment::new(quorate_built_in::catalogue(), &question).expect(protocol.name);
        let output = run_args(&["up", protocol.name, "--format", "json"]);
        assert_eq!(output.code, 0, "{output:#?}");
        assert_eq!(output.json()["verdict"], "holds", "{output:#?}");
        assert_eq!(output.json()["n"], example.group.n);
    }
}

#[test]
#[ignore = "needs the built programs"]
fn quorate_passes_up_on_and_refuses_to_replay_its_run() {
    let folder = tempfile::tempdir().expect("a folder can be made");
    let quorate = |line: &str| {
        let mut command = Command::new(Path::new(crate::PROGRAM).with_file_name("quorate"));
        command.args(line.split(' ')).current_dir(&folder).output().expect("the program starts")
    };
    let line = "up paxos --nodes 3 --trace real.json --svg real.svg --format json";
    let up = quorate(line);
    let json: serde_json::Value = serde_json::from_slice(&up.stdout).expect("it prints JSON");
    assert!(up.status.success() && json["command"] == "up" && json["verdict"] == "holds", "{json}");
    assert_eq!(json["reproduce"], format!("quorate {line}"));
    assert!(folder.path().join("real.svg").exists());
    let replay = quorate("replay real.json");
    let refusal =
        "quorate: real.json: the run could not be repeated: it is a run of real processes";
    assert!(replay.stderr.starts_with(refusal.as_bytes()), "{replay:?}");
    assert_eq!(replay.status.code(), Some(3));
    assert!(replay.stdout.starts_with(b"The run as it was saved"), "{replay:?}");
}
