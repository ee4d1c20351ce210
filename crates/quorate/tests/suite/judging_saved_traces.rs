//! Tests `quorate judge` on timed traces: a genuine trace is accepted, and a tampered one is
//! rejected at the changed step.

use std::collections::BTreeMap;
use std::path::Path;

use serde_json::{Value as Json, json};

use crate::program::{assert_rejected, file_names, quorate, run_args, temp_folder, write_file};

/// Arguments of `quorate run` for runs in simulated time that together cover every kind of fault.
const RUNS: &[&str] = &[
    "paxos -n 3 -f 1 --loss 20 --duplicate 20 --slow 20 --seed 3",
    "paxos -n 3 -f 1 --crash p0@5ms --restart p0@90ms --seed 4",
    "paxos -n 3 -f 1 --pause p1@5ms..40ms --clock p0@20ms+5ms --clock p2@10ms*1.1",
    "multi-paxos -n 3 -f 1 --partition p0|p1,p2@10ms..200ms --seed 2",
    "raft -n 3 -f 1 --partition p0|p1,p2@10ms..200ms --set reads=index --seed 2",
    "raft -n 4 -f 1 --inputs -,-,-,- --set members=3 --set change=+3@100ms,~3@300ms",
    "raft -n 3 -f 1 --set sessions=yes --set expire=10 --set each=8 --loss 30 --seed 6",
    "raft -n 3 -f 1 --set witness=p2 --set reads=index --loss 20 --gst 300ms --seed 3",
    "ben-or -n 3 -f 1 --inputs 0,1,1 --seed 9",
    "ben-or-byzantine -n 6 -f 1 --traitor p0=random --seed 5",
    "bracha -n 4 -f 1 --traitor p0=equivocate",
    "bracha -n 4 -f 1 --traitor p3=silent",
    "mmr -n 4 -f 1 --traitor p1=flip --seed 6",
    "flood-set -n 4 -f 1 --timing partial --faults general-omission --omit p0>p1#0 --omit-receive p2>p0#0",
    "paxos -n 3 -f 1 --crash p0@1ms:p1 --restart p0@50ms",
    "ben-or -n 3 -f 1 --crash p1@1ms:p0 --message p0>p1#1=twice",
    "isis -n 3 -f 1 --crash p1@4ms",
    "chandra-toueg -n 3 -f 1 --timing partial --slow 30 --seed 8",
    "om -n 4 -f 1 --timing partial --traitor p0=random --seed 7",
    "sm -n 4 -f 1 --timing partial --traitor p0=equivocate",
    "flood-set -n 4 -f 1 --timing asynchronous --slow 40 --seed 2",
    "two-generals --loss 30 --seed 3",
    "uniform -n 3 -f 1 --flip p1@3ms#1 --seed 4",
];

/// Arguments of `quorate sweep` (random runs), each with a protocol mutant in which the sweep finds
/// a violation.
const SWEEPS: &[(&str, &str)] = &[
    ("paxos -n 3 -f 1 --inputs 0,1,1 --require termination", "without-2a"),
    ("ben-or -n 4 -f 1 --inputs 0,1,1,0 --require agreement", "majority-of-received"),
    ("chandra-toueg -n 3 -f 1 --inputs 0,1,1 --require agreement", "half-estimates"),
    ("mmr -n 4 -f 1 --inputs 0,1,1,0 --require agreement", "one-vote-fewer"),
    ("fifo -n 2 -f 0 --set each=4 --inputs 1,- --require agreement", "without-hold-back"),
    ("paxos -n 3 -f 1 --inputs 0,1,1 --require termination", "without-1b"),
];

/// Reads a saved trace as JSON values: the header, the events and the footer.
fn lines(path: &str) -> Vec<Json> {
    let text = std::fs::read_to_string(path).expect("the trace is there");
    text.lines().map(|line| serde_json::from_str(line).expect("it is JSON")).collect()
}

fn to_jsonl(lines: &[Json]) -> String {
    lines.iter().map(|line| format!("{line}\n")).collect()
}

/// Runs `quorate judge` on a file and returns the exit code and the verdict.
fn judge_file(path: &str) -> (i32, Json) {
    let result = run_args(&["judge", path, "--format", "json"]);
    assert_eq!(result.err, "", "{path}");
    (result.code, result.json())
}

fn assert_accepted(path: &str, what: &str) {
    let (_, verdict) = judge_file(path);
    assert_eq!(verdict["step"], Json::Null, "{what}");
    let closing = lines(path).pop().expect("there is a closing");
    assert_eq!(verdict["verdict"], closing["verdict"], "{what}");
    let judged_entry = verdict["requirements"].as_array().expect("a list").iter().skip(1);
    let recorded = closing["requirements"].as_array().expect("a list");
    for (judged_entry, recorded) in judged_entry.zip(recorded) {
        assert_eq!(
            (&judged_entry["name"], &judged_entry["verdict"]),
            (&recorded["name"], &recorded["verdict"]),
            "{what}"
        );
    }
    assert_eq!(verdict["cost"]["messages"], closing["messages"], "{what}");
    assert_eq!(verdict["cost"]["bits"], closing["bits"], "{what}");
}

#[test]
fn trace_of_every_timed_scenario_is_accepted() {
    let at = temp_folder("judged-scenarios");
    let scenarios = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../scenarios");
    let mut timed = 0;
    for name in file_names(&scenarios) {
        let saved = at.join(&name).with_extension("jsonl").display().to_string();
        let scenario = scenarios.join(&name).display().to_string();
        run_args(&["run", &scenario, "--trace", &saved]);
        if lines(&saved)[0].get("time").is_some() {
            assert_accepted(&saved, &name);
            timed += 1;
        } else {
            let result = run_args(&["judge", &saved]);
            assert_rejected(&result, 3, &name);
            assert!(result.err.contains("quorate replay"), "{name}: {}", result.err);
        }
    }
    assert!(timed >= 15, "{timed} scenarios are runs in time");
}

#[test]
fn runs_with_every_kind_of_fault_are_allowed() {
    let at = temp_folder("judged-runs");
    for (k, line) in RUNS.iter().enumerate() {
        let saved = at.join(format!("{k}.jsonl")).display().to_string();
        let run: Vec<&str> = ["run"].into_iter().chain(line.split(' ')).collect();
        let run = run_args(&[&run[..], &["--trace", &saved]].concat());
        assert!([0, 10, 11, 12, 20].contains(&run.code), "{line}: {run:#?}");
        assert_accepted(&saved, line);
    }
}

#[test]
fn undeclared_mutant_is_rejected_where_it_deviates() {
    let at = temp_folder("judged-mutants");
    for (k, (line, mutant)) in SWEEPS.iter().enumerate() {
        let saved = at.join(format!("{k}.jsonl")).display().to_string();
        let sweep = format!("sweep {line} --runs 2000 --mutant {mutant} --trace {saved}");
        let run = quorate(&sweep);
        assert!([10, 12].contains(&run.code), "{line}: {run:#?}");
        assert_accepted(&saved, line);
        let mut unnamed = lines(&saved);
        unnamed[0].as_object_mut().expect("an object").remove("mutant").expect("it was named");
        let path = write_file(&at, &format!("{k}.unnamed.jsonl"), to_jsonl(&unnamed));
        let (code, verdict) = judge_file(&path);
        assert_eq!((code, &verdict["requirements"][0]["name"]), (10, &json!("allowed")), "{line}");
        assert_ne!(verdict["step"], Json::Null, "{line}");
    }
    let saved = at.join("idle.jsonl").display().to_string();
    quorate(&format!("run paxos -n 3 -f 1 --mutant without-nack --trace {saved}"));
    let mut idle = lines(&saved);
    idle[0].as_object_mut().expect("an object").remove("mutant").expect("it was named");
    assert_accepted(
        &write_file(&at, "idle.unnamed.jsonl", to_jsonl(&idle)),
        "a mutant that never acts",
    );
}

/// Runs the Paxos crash-and-restart scenario and returns its trace.
fn crash_and_restart(at: &Path) -> Vec<Json> {
    let scenario = concat!(env!("CARGO_MANIFEST_DIR"), "/../../scenarios");
    let saved = at.join("good.jsonl").display().to_string();
    run_args(&["run", &format!("{scenario}/paxos-crash-and-restart.toml"), "--trace", &saved]);
    lines(&saved)
}

/// Inserts the event `put` at `line` of a trace, or removes that line if `put` is `None`, and
/// renumbers the later events and the references to them.
fn insert_or_remove(lines: &mut Vec<Json>, line: usize, put: Option<Json>) {
    let by: i64 = if put.is_some() { 1 } else { -1 };
    match put {
        Some(new) => lines.insert(line, new),
        None => _ = lines.remove(line),
    }
    let from = line as i64 - 1;
    let last = lines.len() - 1;
    for (k, event) in lines.iter_mut().enumerate().take(last).skip(1) {
        event["i"] = json!(k - 1);
        if let Some(sent) = event.get("sent").and_then(Json::as_i64).filter(|sent| *sent >= from) {
            event["sent"] = json!(sent + by);
        }
    }
}

#[test]
fn every_corruption_is_refused_at_the_step_that_was_changed() {
    let at = temp_folder("judged-corruptions");
    let good = crash_and_restart(&at);
    let find = |kind: &str, nth: usize| {
        let mut all = good.iter().enumerate().filter(|(_, line)| line["event"] == kind);
        all.nth(nth).unwrap_or_else(|| panic!("there is no {kind} {nth}")).0
    };
    let mut cases: Vec<(String, Vec<Json>, usize)> = Vec::new();
    let mut change = |what: &str, line: usize, key: &str, value: Json| {
        let mut bad = good.clone();
        assert_ne!(bad[line][key], value, "{what} changes nothing");
        bad[line][key] = value;
        cases.push((what.into(), bad, line));
    };
    change("another message", find("send", 1), "message", json!("prepare 9.0"));
    change("another receiver", find("send", 1), "to", json!(0));
    change("another decision", find("decide", 0), "value", json!("7"));
    change("another record", find("store", 1), "records", json!(["promised 9.2"]));
    change("no records", find("store", 1), "records", json!([]));
    change("never sent", find("receive", 1), "sent", json!(100_000));
    change("sent later", find("receive", 0), "sent", json!(find("send", 8) - 1));
    change("sent by another", find("receive", 1), "from", json!(7));
    change("another timer", find("timer", 0), "timer", json!("lunch"));
    change("another request", find("request", 0), "request", json!("99"));
    change("another state", find("state", 2), "fields", json!([]));
    change("another rule", find("send", 2), "rules", json!(["2b"]));
    change("fewer records", find("restart", 0), "records", json!(0));
    change("no process", find("send", 3), "process", json!(60_000));
    change("a lie", find("send", 2), "honest", json!("prepare 1.0"));
    change("a flip", find("send", 2), "flipped", json!({"bit": 0, "before": "prepare 1.0"}));
    change("no time", find("receive", 2), "at", Json::Null);
    for (kind, nth) in [("store", 0), ("decide", 0), ("send", 0), ("state", 1), ("receive", 0)] {
        let line = find(kind, nth);
        let mut bad = good.clone();
        insert_or_remove(&mut bad, line, None);
        cases.push((format!("without its {kind}"), bad, line));
    }
    for kind in ["decide", "store", "send", "receive", "crash", "restart"] {
        let line = find(kind, 0) + 1;
        let mut bad = good.clone();
        insert_or_remove(&mut bad, line, Some(good[line - 1].clone()));
        cases.push((format!("{kind} twice"), bad, line));
    }
    for (what, bad, line) in cases {
        let path = write_file(&at, "bad.jsonl", to_jsonl(&bad));
        let (code, verdict) = judge_file(&path);
        assert_eq!((code, &verdict["verdict"]), (10, &json!("violated")), "{what}: {verdict}");
        // A missing event is detected no later than the next event of its process.
        let event = verdict["step"]["event"].as_u64().expect("an index") as usize + 1;
        let process = &bad[line]["process"];
        let next = bad.iter().skip(line).position(|l| l["process"] == good[line]["process"]);
        let latest = if what.starts_with("without") { line + next.unwrap_or(0) } else { line };
        assert!((line..=latest).contains(&event), "{what} ({process}, line {line}): {verdict}");
    }
}

#[test]
fn the_files_of_nodes_are_judged_together_and_without_a_plan() {
    let at = temp_folder("judged-nodes");
    let mut good = crash_and_restart(&at);
    good[0]["time"].as_object_mut().expect("an object").remove("plan").expect("there is a plan");
    assert_accepted(&write_file(&at, "planless.jsonl", to_jsonl(&good)), "without a plan");
    let mut nodes: BTreeMap<u64, Vec<Json>> = BTreeMap::new();
    let closing = good.last().cloned().expect("there is a closing");
    for event in &good[1..good.len() - 1] {
        let who = event["process"].as_u64().expect("a number");
        nodes.entry(who).or_insert_with(|| vec![good[0].clone()]).push(event.clone());
    }
    let mut files = vec!["judge".to_string()];
    for (who, mut node) in nodes {
        node.push(closing.clone());
        files.push(write_file(&at, &format!("node{who}.jsonl"), to_jsonl(&node)));
    }
    let result = run_args(&files);
    assert_eq!(result.code, 0, "{result:#?}");
    files.swap(1, 3);
    assert_eq!(run_args(&files).out, result.out.replace("node0", "node2"), "in any order");
    assert_rejected(&run_args(&files[..2]), 3, "one node alone");
    let missing = run_args(&files[..3]);
    assert_eq!(missing.code, 10, "{missing:#?}");
    files.push(files[1].clone());
    assert_rejected(&run_args(&files), 3, "a node twice");
}

#[test]
fn only_a_traitor_may_lie() {
    let at = temp_folder("judged-liars");
    let saved = at.join("lies.jsonl").display().to_string();
    quorate(&format!("run bracha -n 4 -f 1 --traitor p0=equivocate --trace {saved}"));
    let mut lies = lines(&saved);
    let first = lies.iter().position(|line| line.get("honest").is_some()).expect("p0 lies");
    let mut other = lies.clone();
    other[first]["lie_index"] = json!([9_999]);
    lies[0]["faulty"] = json!([]);
    for (bad, what) in [(lies, "no traitor"), (other, "is not a lie that")] {
        let (code, verdict) = judge_file(&write_file(&at, "bad.jsonl", to_jsonl(&bad)));
        assert_eq!((code, &verdict["step"]["event"]), (10, &json!(first - 1)), "{what}");
        let because = verdict["step"]["because"].as_str().expect("a sentence");
        assert!(because.contains(what), "{because}");
    }
}

#[test]
fn any_flipped_byte_is_judged_or_refused() {
    let at = temp_folder("judged-bytes");
    let good = to_jsonl(&crash_and_restart(&at));
    let mut random = crate::fuzz::Random::new(11);
    for _ in 0..150 {
        let mut bytes = good.clone().into_bytes();
        let offset = random.below(bytes.len());
        bytes[offset] ^= 1 << random.below(8);
        let path = write_file(&at, "byte.jsonl", &bytes);
        let result = run_args(&["judge", &path]);
        assert!([0, 3, 10, 11, 12, 20].contains(&result.code), "byte {offset}: {result:#?}");
        assert!(!result.err.contains("panicked") && !result.err.contains("defect"), "{result:#?}");
    }
}

/// A mutant leader serves a read without confirming its leadership, which the trace alone reveals.
#[test]
fn a_trace_is_judged_for_linearizability() {
    let trace = temp_folder("judged-reads").join("run.jsonl").display().to_string();
    let linearizability = || {
        let (code, verdict) = judge_file(&trace);
        let all = verdict["requirements"].as_array().expect("a list");
        let line = all.iter().find(|one| one["name"] == "linearizability").expect("it is judged");
        (code, line["verdict"].clone())
    };
    let sweep = "sweep raft -n 3 -f 1 --inputs 0,1,1 --set each=20 --set reads=index --seed 3 \
                 --runs 9 --require linearizability --mutant reads-before-term";
    assert_eq!(quorate(&format!("{sweep} --trace {trace}")).code, 10);
    assert_eq!(linearizability(), (10, json!("violated")));
    // With sessions and message loss, a client may get its response before its own process applies
    // the command.
    let sessions = "--set sessions=yes --set expire=10 --set each=8 --loss 30 --gst 300ms";
    for options in ["--set reads=index --set each=3", &format!("{sessions} --seed 6")] {
        assert_eq!(quorate(&format!("run raft -n 3 {options} --trace {trace}")).code, 0);
        assert_eq!(linearizability(), (0, json!("holds")), "{options}");
    }
    let events = std::fs::read_to_string(&trace).expect("the trace is there");
    assert!(events.contains("\"told slot "), "an answer came first");
}

#[test]
fn a_trace_is_not_judged_as_a_history() {
    let at = temp_folder("judged-mixed");
    let trace = write_file(&at, "trace.jsonl", format!("{}\n", json!({"schema": "quorate/trace"})));
    let result = run_args(&["judge", &trace, &write_file(&at, "history", "0 :invoke :read nil\n")]);
    assert_rejected(&result, 3, "a trace and a history");
    assert!(result.err.contains("one after the other"), "{}", result.err);
    assert_rejected(&run_args(&["judge", &trace, "--model", "log"]), 2, "an option for histories");
}
