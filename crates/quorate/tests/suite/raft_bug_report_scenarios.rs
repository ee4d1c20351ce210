//! Runs scenarios modelled on public bug reports of other systems, in which Raft must make
//! progress. Each is compared with a timeline of leaders, crashes, restarts, membership changes and
//! the last applied command.

use serde_json::Value as Json;

use crate::program::{quorate, temp_folder};
use crate::raft_partial_partitions::assert_mutant_violates;

/// Runs the named scenario file and returns its timeline of new leaders, crashes, restarts and
/// membership changes, one event per line with its time in ms. The final line gives the time at
/// which a command was last applied.
fn timeline(name: &str) -> String {
    let saved = temp_folder(&format!("reports-{name}")).join("run.jsonl").display().to_string();
    let path = format!("{}/../../scenarios/{name}.toml", env!("CARGO_MANIFEST_DIR"));
    let result = quorate(&format!("run {path} --trace {saved} -q"));
    assert_eq!((result.code, result.err.as_str()), (0, ""), "{name}: {result:#?}");
    let trace = std::fs::read_to_string(&saved).expect("the trace is there");
    let events: Vec<Json> =
        trace.lines().map(|line| serde_json::from_str(line).expect("a line is JSON")).collect();
    let mut events_text: Vec<String> = Vec::new();
    let mut last = String::new();
    for event in &events {
        let (Some(at), Some(process)) = (event["at"].as_u64(), event["process"].as_u64()) else {
            continue;
        };
        let value = event["value"].as_str().unwrap_or_default();
        let what = match event["event"].as_str() {
            Some("crash") => "crashes",
            Some("restart") => "is back",
            Some("output") if value.contains("'s command") => {
                last = format!("{} ms: all is applied", at / 1000);
                continue;
            }
            Some("output") if value.starts_with("leads") => value,
            Some("output") if value.starts_with("slot") && value.contains("members") => {
                let members = value.split_once("members ").map_or(value, |(_, members)| members);
                if events_text.iter().any(|line| line.ends_with(&format!("members are {members}")))
                {
                    continue;
                }
                events_text.push(format!("{} ms: the members are {members}", at / 1000));
                continue;
            }
            _ => continue,
        };
        events_text.push(format!("{} ms: p{process} {what}", at / 1000));
    }
    events_text.push(last);
    events_text.join("\n")
}

/// The expected timeline of each scenario. The top of each scenario file explains its origin.
const TIMELINES: &[(&str, &str)] = &[
    (
        "raft-behind-and-needed",
        "20 ms: p0 leads term 1\n\
         90 ms: p3 crashes\n\
         180 ms: p0 crashes\n\
         600 ms: p3 is back\n\
         615 ms: p1 leads term 2\n\
         1920 ms: all is applied",
    ),
    (
        "raft-candidate-takes-state",
        "20 ms: p0 leads term 1\n\
         456 ms: p0 crashes\n\
         695 ms: p1 leads term 2\n\
         1220 ms: all is applied",
    ),
    (
        "raft-change-undone",
        "20 ms: p0 leads term 1\n\
         140 ms: the members are p0 p1 p2 and p0 p3 p4\n\
         150 ms: the members are p0 p3 p4\n\
         320 ms: p0 crashes\n\
         370 ms: p0 is back\n\
         550 ms: p3 leads term 2\n\
         3030 ms: all is applied",
    ),
    (
        "raft-first-companion",
        "0 ms: p0 leads term 1\n\
         180 ms: the members are p0 and p0 p1\n\
         190 ms: the members are p0 p1\n\
         720 ms: all is applied",
    ),
    (
        "raft-heard-and-deaf",
        "20 ms: p0 leads term 1\n\
         80 ms: p4 crashes\n\
         215 ms: p1 leads term 2\n\
         2020 ms: all is applied",
    ),
    (
        "raft-heir-behind",
        "20 ms: p0 leads term 1\n\
         285 ms: all is applied",
    ),
    (
        "raft-plain-demoted-alone",
        "10 ms: p0 leads term 1\n\
         130 ms: the members are p0 p1 p2 p3 and p0 p2 p3, learning p1\n\
         160 ms: p0 crashes\n\
         255 ms: p1 leads term 4\n\
         275 ms: the members are p0 p2 p3, learning p1\n\
         330 ms: p3 leads term 5\n\
         920 ms: all is applied",
    ),
    (
        "raft-plain-out-alone",
        "10 ms: p0 leads term 1\n\
         130 ms: the members are p0 p1 p2 p3 and p1 p2 p3\n\
         160 ms: p0 crashes\n\
         160 ms: p1 crashes\n\
         250 ms: p0 is back\n\
         380 ms: p0 leads term 7\n\
         400 ms: the members are p1 p2 p3\n\
         485 ms: p3 leads term 8\n\
         920 ms: all is applied",
    ),
    (
        "raft-voter-back-at-once",
        "20 ms: p0 leads term 1\n\
         137 ms: p3 crashes\n\
         139 ms: p3 is back\n\
         155 ms: the members are p0 p1 p2 and p0 p1 p2 p3\n\
         165 ms: the members are p0 p1 p2 p3\n\
         170 ms: p0 crashes\n\
         220 ms: p3 leads term 2\n\
         720 ms: all is applied",
    ),
];

#[test]
fn raft_survives_each_reported_scenario() {
    for (name, events_text) in TIMELINES {
        assert_eq!(timeline(name), *events_text, "{name}");
    }
}

/// A Raft mutant that lacks the protocol rule that a scenario exercises fails as the original bug
/// report describes.
#[test]
fn mutants_reproduce_the_reported_failures() {
    for name in ["raft-plain-out-alone", "raft-plain-demoted-alone"] {
        assert_mutant_violates(name, "rests-outside", "termination");
    }
    assert_mutant_violates("raft-change-undone", "undoes-more", "log-agreement");
}
