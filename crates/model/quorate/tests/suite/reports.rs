//! Errors of other systems, as their public reports describe them: each is a scenario in which Raft
//! goes on. A story is who leads when, who crashes and is back, how the members change, and when
//! the last command that was given has been applied by everybody who can.

use serde_json::Value as Json;

use crate::partitions::breaks;
use crate::program::{folder, quorate};

/// What happens in a scenario, a line for each event, with its time in ms.
fn story(name: &str) -> String {
    let saved = folder(&format!("reports-{name}")).join("run.jsonl").display().to_string();
    let path = format!("{}/../../../scenarios/{name}.toml", env!("CARGO_MANIFEST_DIR"));
    let said = quorate(&format!("run {path} --trace {saved} -q"));
    assert_eq!((said.code, said.err.as_str()), (0, ""), "{name}: {said:#?}");
    let trace = std::fs::read_to_string(&saved).expect("the trace is there");
    let events: Vec<Json> =
        trace.lines().map(|line| serde_json::from_str(line).expect("a line is JSON")).collect();
    let mut told: Vec<String> = Vec::new();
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
                if told.iter().any(|line| line.ends_with(&format!("members are {members}"))) {
                    continue;
                }
                told.push(format!("{} ms: the members are {members}", at / 1000));
                continue;
            }
            _ => continue,
        };
        told.push(format!("{} ms: p{process} {what}", at / 1000));
    }
    told.push(last);
    told.join("\n")
}

/// The stories. Why each is told stands at the top of its file.
const STORIES: &[(&str, &str)] = &[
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
fn what_others_reported_comes_to_a_good_end() {
    for (name, told) in STORIES {
        assert_eq!(story(name), *told, "{name}");
    }
}

/// What the scenarios are about: without the rule, they end as the reports say.
#[test]
fn without_its_rule_each_ends_as_it_was_reported() {
    for name in ["raft-plain-out-alone", "raft-plain-demoted-alone"] {
        breaks(name, "rests-outside", "termination");
    }
    breaks("raft-change-undone", "undoes-more", "log-agreement");
}
