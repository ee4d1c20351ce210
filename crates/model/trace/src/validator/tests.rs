//! Tests the validator on hand-written two-process runs that are inside or outside their models.

use alloc::string::String;
use alloc::vec::Vec;

use crate::Trace;
use serde_json::{Value as Json, json};

use crate::validator::{CounterexampleKind, validate};

/// Parses one event: `s01` p0 sends to p1; `r0` and `l0` the message of event 0 is received or
/// lost; `x01` p0 lies to p1; `c0` and `u0` p0 crashes or restarts; `t0` a timer of p0 fires.
fn event(i: usize, token: &str, before: &[Json]) -> Json {
    let digits: Vec<usize> = token.bytes().skip(1).map(|digit| usize::from(digit - b'0')).collect();
    let mut event = match (&token[..1], &digits[..]) {
        ("s", [p, to]) => json!({"process": p, "event": "send", "to": to, "message": "m"}),
        ("x", [p, to]) => {
            json!({"process": p, "event": "send", "to": to, "message": "m", "honest": "n"})
        }
        (kind @ ("r" | "l"), [sent]) => {
            let (from, to) = (&before[*sent]["process"], &before[*sent]["to"]);
            let name = if kind == "r" { "receive" } else { "lost" };
            json!({"process": to, "event": name, "from": from, "sent": sent, "cause": "link"})
        }
        ("c", [p]) => json!({"process": p, "event": "crash", "reached": []}),
        ("u", [p]) => json!({"process": p, "event": "restart", "records": 0}),
        ("t", [p]) => json!({"process": p, "event": "timer", "timer": "t"}),
        _ => panic!("{token} is no event"),
    };
    (event["i"], event["at"]) = (json!(i), json!(i));
    event
}

/// Validates a two-process run, written as tokens such as `s01 r0`, with f = 1. `model` names the
/// faults, the links, and perhaps `fifo` and `no-duplicates`.
fn validated(model: &str, run: &str, ending: CounterexampleKind) -> Result<(), String> {
    let parts: Vec<&str> = model.split(' ').collect();
    let mut events = Vec::new();
    for (i, token) in run.split(' ').enumerate() {
        events.push(event(i, token, &events));
    }
    let time = json!({
        "ticks_per_ms": 1, "delay_ticks": 1, "gst": 0, "end_time": 9, "links": parts[1],
        "fifo": parts.contains(&"fifo"), "restarts": parts[0] == "crash-recovery",
        "lossy_disks": false, "complete": false,
        "no_duplicates": parts.contains(&"no-duplicates"),
    });
    let traitors = (parts[0] == "byzantine").then(|| json!({"process": 0, "kind": "traitor"}));
    let header = json!({
        "schema": "", "version": 1, "protocol": "", "problem": "", "n": 2, "f": 1, "seed": 1,
        "model": {"timing": "asynchronous", "faults": parts[0], "signed": false}, "build": "",
        "rounds": 0, "values": [], "settings": {}, "special": null, "rules": [], "reproduce": "",
        "faulty": Vec::from_iter(traitors), "time": time,
    });
    let closing =
        json!({"verdict": "holds", "requirements": [], "rounds": 0, "messages": 0, "bits": 0});
    let trace = Trace {
        header: serde_json::from_value(header).expect("it is a header"),
        events: serde_json::from_value(events.into()).expect("they are events"),
        footer: serde_json::from_value(closing).expect("it is a footer"),
    };
    validate(&trace, ending)
}

/// Each example run passes the trace validator under the first system model, and is rejected under
/// the second for the given reason.
#[test]
fn a_run_is_valid_only_where_its_faults_are_allowed() {
    for (run, inside, outside, why) in [
        ("s01 l0", "crash lossy", "crash reliable", "lost on a reliable link"),
        ("s01 l0 c0", "crash reliable", "crash strong", "lost on a reliable link"),
        ("s01 r0 r0", "none lossy", "none reliable", "repeats"),
        ("s01 r0 r0", "none lossy fifo", "none lossy fifo no-duplicates", "repeats"),
        ("s01 s01 l0 r1", "none lossy fifo no-duplicates", "none reliable fifo", "skips"),
        ("s01 s01 r1 r0", "none reliable", "none reliable fifo", "reorders"),
        ("s01 s01 c0 r1", "crash reliable", "crash reliable fifo", "skips"),
        ("c0", "crash reliable", "none reliable", "it crashes"),
        ("c0 u0 t0", "crash-recovery reliable", "crash reliable", "it restarts"),
        ("c0 c1", "crash-recovery reliable", "crash reliable", "more than f"),
        ("x01 r0", "byzantine reliable", "crash reliable", "no traitor"),
    ] {
        assert_eq!(validated(inside, run, CounterexampleKind::Prefix), Ok(()), "{run}");
        let refusal = validated(outside, run, CounterexampleKind::Prefix).expect_err(run);
        assert!(refusal.contains(why), "{run}: {refusal}");
    }
}

#[test]
fn a_process_that_is_down_does_nothing() {
    for run in ["c0 t0", "c0 s01", "s10 c0 r0", "c0 c0"] {
        let refusal =
            validated("crash-recovery lossy", run, CounterexampleKind::Prefix).expect_err(run);
        assert!(refusal.contains("while it is down"), "{run}: {refusal}");
    }
}

#[test]
fn a_violation_of_liveness_needs_a_fair_run() {
    let complete = CounterexampleKind::Fair(u64::MAX);
    assert_eq!(validated("crash reliable", "s01", CounterexampleKind::Prefix), Ok(()));
    assert!(validated("crash reliable", "s01", complete).is_err());
    assert_eq!(validated("crash reliable", "s01 c1", complete), Ok(()));
    assert!(validated("crash-recovery reliable", "c0 c1", complete).is_err());
}

#[test]
fn a_run_of_a_larger_group_is_refused() {
    let refusal = validated("none reliable", "t2", CounterexampleKind::Prefix);
    assert_eq!(refusal, Err("event 0 at p2: it is not in the group".into()));
}
