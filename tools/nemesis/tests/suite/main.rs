//! Tests of the fault injection tool's command line that need no network namespaces.

use std::process::{Command, Output};

fn program(args: &[&str]) -> Output {
    Command::new(env!("CARGO_BIN_EXE_quorate-nemesis")).args(args).output().expect("it starts")
}

#[test]
fn all_scenarios_are_listed() {
    let listed = program(&["--list"]);
    assert!(listed.status.success());
    let text = String::from_utf8_lossy(&listed.stdout).into_owned();
    for name in ["kill-leader", "stop-leader", "partition-s3", "disk-full", "bit-state"] {
        assert!(text.lines().any(|line| line.starts_with(name)), "{name} in {text}");
    }
}

#[test]
fn each_scenario_and_each_traitor_is_in_a_soak_unit() {
    let units = include_str!("../../../../.ci/soak.toml");
    let listed = String::from_utf8_lossy(&program(&["--list"]).stdout).into_owned();
    let scenarios = listed.lines().filter_map(|line| line.split(' ').next());
    let traitors = quorate_server::TraitorStrategy::ALL.map(|(_, name)| name);
    for name in scenarios.chain(traitors) {
        assert!(units.contains(&format!("\"{name}\",")), "add {name} to .ci/soak.toml");
    }
}

#[test]
fn an_unknown_scenario_is_refused() {
    let refused = program(&["--skip-if-impossible", "kill-nobody"]);
    let text = String::from_utf8_lossy(&refused.stderr).into_owned();
    assert_eq!(refused.status.code(), Some(2), "{text}");
    assert!(text.contains("there is no scenario kill-nobody"), "{text}");
}

#[test]
fn five_node_scenario_rejects_three_nodes() {
    let refused = program(&["--skip-if-impossible", "--nodes", "3", "partition-s4"]);
    let text = String::from_utf8_lossy(&refused.stderr).into_owned();
    assert_eq!(refused.status.code(), Some(2), "{text}");
    assert!(text.contains("partition-s4 needs five nodes"), "{text}");
}
