//! Tests of the generic trace format described in `docs/implementers.md`.

use std::path::Path;

use quorate_raft_trace::{NodeNames, RaftEvent, TraceLineParser, TraceLocation};
use serde_json::{Value, json};

fn document(name: &str) -> String {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../docs").join(name);
    std::fs::read_to_string(path).expect("the document is there")
}

fn schema() -> Value {
    serde_json::from_str(&document("raft-log.schema.json")).expect("a schema")
}

fn read(line: &Value) -> Result<Option<RaftEvent>, String> {
    read_text(&line.to_string())
}

fn read_text(line: &str) -> Result<Option<RaftEvent>, String> {
    TraceLineParser::default()
        .read(line.as_bytes(), TraceLocation::default(), &mut NodeNames::default())
        .map_err(|error| error.reason)
}

/// Returns a sample line of the generic Raft trace format that has every field of its JSON schema.
fn full_line() -> Value {
    json!({
        "node": "a", "event": "send", "term": 3, "vote": null, "role": "leader", "log": 7,
        "commit": 6, "voters": [["a", "b"], ["b", "c"]],
        "message": {
            "type": "append_entries", "from": "a", "to": "b", "term": 3, "last_log_index": 1,
            "last_log_term": 1, "vote_granted": true, "prev_log_index": 6, "prev_log_term": 2,
            "entries": 1, "leader_commit": 6, "success": true, "match_index": 1,
            "last_included_index": 1,
        },
    })
}

#[test]
fn documented_example_lines_parse() {
    let page = document("implementers.md");
    let block = page.split("```json\n").nth(1).and_then(|rest| rest.split("```").next());
    let lines: Vec<&str> = block.expect("it has an example").lines().collect();
    assert!(lines.len() > 1);
    for line in lines {
        assert!(matches!(read_text(line), Ok(Some(_))), "{line}: {:?}", read_text(line));
    }
}

#[test]
fn the_schema_has_the_fields_that_are_read() {
    let (schema, line) = (schema(), full_line());
    assert!(read(&line).is_ok());
    let own = |value: &Value| -> Vec<String> {
        value.as_object().expect("an object").keys().cloned().collect()
    };
    let message = &schema["$defs"]["message"];
    assert_eq!(own(&schema["properties"]), own(&line));
    assert_eq!(own(&message["properties"]), own(&line["message"]));
    for (required, path) in [(&schema["required"], ""), (&message["required"], "/message")] {
        for name in required.as_array().expect("names").iter().filter_map(Value::as_str) {
            let mut without = line.clone();
            without.pointer_mut(path).and_then(Value::as_object_mut).expect("it").remove(name);
            // A missing `vote` means no vote, and a line without `event` is other log output.
            let may = ["vote", "event"].contains(&name);
            assert_eq!(read(&without).is_err(), !may, "{name}");
        }
    }
}

#[test]
fn unknown_enum_values_are_rejected_with_the_valid_ones() {
    let (schema, line) = (schema(), full_line());
    let kinds = &schema["$defs"]["message"]["properties"]["type"]["enum"];
    let values = [
        ("/event", &schema["properties"]["event"]["enum"]),
        ("/role", &schema["properties"]["role"]["enum"]),
        ("/message/type", kinds),
    ];
    for (path, values) in values {
        let with = |value: &Value| {
            let mut line = line.clone();
            *line.pointer_mut(path).expect("a field") = value.clone();
            read(&line)
        };
        let why = with(&json!("king")).expect_err("it is unknown");
        for value in values.as_array().expect("words") {
            assert!(with(value).is_ok(), "{value}");
            assert!(why.contains(value.as_str().expect("a word")), "{why}");
        }
    }
}

#[test]
fn malformed_lines_give_specific_errors() {
    let line = full_line().to_string();
    for (from, to, why) in [
        ("\"log\":7", "\"log\":-7", "the value of `log` is not what it should be"),
        ("\"role\":\"leader\",", "", "the field `role` is missing"),
        ("]]}", "]]", "the line is cut off"),
        ("\"node\":\"a\"", "\"node\":null", "the field `node` is missing"),
        ("[[\"a\",\"b\"],", "[7.5,{},", "the voters are neither a list of names nor two of them"),
    ] {
        let wrong = line.replace(from, to);
        assert_ne!(wrong, line, "{from}");
        assert_eq!(read_text(&wrong).expect_err(to), why);
    }
    assert_eq!(read_text("{\"level\":\"info\"}"), Ok(None));
    assert_eq!(read_text("some text"), Ok(None));
}

/// An event as "node event role", its term, last index and commit index, and its message.
type RaftEventTuple<'b> = (&'b str, [u64; 3], &'b Value);

fn expect_no_alarm(run: &[RaftEventTuple<'_>]) {
    let mut checker = quorate_raft_trace::Checker::default();
    for (values, [term, log, commit], message) in run {
        let values: Vec<&str> = values.split(' ').collect();
        let line = json!({
            "node": values[0], "event": values[1], "role": values[2], "term": term, "vote": null,
            "log": log, "commit": commit, "voters": [], "message": message,
        });
        let read = TraceLineParser::default().read(
            line.to_string().as_bytes(),
            TraceLocation::default(),
            checker.names_mut(),
        );
        assert_eq!(checker.push(read.expect("it is read").expect("an event")), Ok(()));
    }
    assert_eq!(checker.finish().map(|summary| summary.unsent), Ok(0));
}

/// Checks that a snapshot may change the contents of a log but not its length, without a false
/// alarm: node a has an entry of term 1 that leader b overwrites and sends as a snapshot.
#[test]
fn a_snapshot_replaces_a_log_of_the_same_length() {
    let snapshot = &json!({
        "type": "install_snapshot", "from": "b", "to": "a", "term": 2, "last_included_index": 1,
    });
    expect_no_alarm(&[
        ("a state leader", [1, 0, 0], snapshot),
        ("a state leader", [1, 1, 0], snapshot),
        ("b state leader", [2, 0, 0], snapshot),
        ("b send leader", [2, 1, 1], snapshot),
        ("a receive follower", [2, 1, 0], snapshot),
        ("a state follower", [2, 1, 1], snapshot),
    ]);
}

/// Checks that no false alarm is raised when leader c overwrites both entries of node a, but the
/// trace does not show the term of c's first entry. The checker must not assume that a keeps its
/// own first entry.
#[test]
fn entries_of_unknown_term_replace_those_before_a_conflict() {
    let append = &json!({
        "type": "append_entries", "from": "c", "to": "a", "term": 3, "prev_log_index": 0,
        "prev_log_term": 0, "entries": 2, "leader_commit": 2,
    });
    expect_no_alarm(&[
        ("a state leader", [1, 0, 0], append),
        ("a state leader", [1, 2, 0], append),
        ("b state leader", [2, 0, 0], append),
        ("b state leader", [2, 1, 1], append),
        ("c state leader", [3, 1, 0], append),
        ("c send leader", [3, 2, 2], append),
        ("a receive follower", [3, 2, 0], append),
        ("a state follower", [3, 2, 2], append),
    ]);
}
