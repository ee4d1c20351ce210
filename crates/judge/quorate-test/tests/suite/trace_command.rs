//! Tests of the `trace` command, which checks the event logs of Raft implementations against the
//! rules of Raft.

use std::io::Write as _;
use std::process::{Command, Stdio};

use serde_json::{Value as Json, json};

use crate::program::{run_args, run_printed, temp_folder, write_file};

/// Returns the log of an etcd-io/raft node that answers two vote requests in one term. It grants
/// the first, and rejects the second if `is_refused`.
fn log(is_refused: bool) -> String {
    let event = |name: &str, term: u32, vote: u32, message: Option<Json>| {
        let state = json!({"term": term, "vote": vote.to_string(), "commit": 0});
        let event = json!({
            "name": name, "nid": "1", "state": state, "role": "StateFollower", "log": 0,
            "conf": [["1", "2", "3"], []], "msg": message.unwrap_or(json!({"type": "none"})),
        });
        format!("{}\n", json!({"tag": "trace", "event": event}))
    };
    let vote_response = |to: &str, is_refused: bool| {
        let kind = "MsgVoteResp";
        Some(json!({"type": kind, "term": 4, "from": "1", "to": to, "reject": is_refused}))
    };
    [
        "a line of text that the program prints\n".into(),
        event("InitState", 0, 0, None),
        event("BecomeFollower", 0, 0, None),
        event("BecomeFollower", 4, 0, None),
        event("SendRequestVoteResponse", 4, 0, vote_response("3", false)),
        event("Ready", 4, 3, None),
        event("SendRequestVoteResponse", 4, 3, vote_response("2", is_refused)),
    ]
    .concat()
}

#[test]
fn valid_log_passes_and_double_vote_is_located() {
    let at = temp_folder("raft-logs");
    let right = write_file(&at, "right.ndjson", log(true));
    let output = run_args(&["trace", &right]);
    assert_eq!((output.code, &*output.err), (0, ""), "{}", output.out);
    assert!(output.out.starts_with("holds: raft (") && output.out.contains("5 events, 1 node"));
    assert!(output.out.contains("not checked: the contents of entries"), "{}", output.out);

    let wrong = write_file(&at, "wrong.ndjson", log(false));
    let picture = at.join("wrong.svg").display().to_string();
    let output = run_args(&["trace", &wrong, "--svg", &picture]);
    assert_eq!((output.code, &*output.err), (10, ""));
    assert!(output.out.starts_with("violated: 5.2 vote (raft, "), "{}", output.out);
    assert_eq!(output.line("  shown:"), Some("node 1 votes for 2 in term 4, but voted for 3"));
    assert!(output.out.contains("line 5  1 sends to 3: vote for 3 in term 4"), "{}", output.out);
    assert!(std::fs::read_to_string(picture).expect("a picture").contains("vote for 2 in term 4"));
    assert_eq!(run_printed(output.line("reproduce:").expect("a command")).out, output.out);

    let verdict = run_args(&["trace", &wrong, "--format", "json"]).json();
    assert_eq!(verdict["verdict"], "violated");
    assert_eq!(verdict["requirements"][0]["witness"]["line"], 7);
}

#[test]
fn violation_is_reported_before_the_input_ends() {
    let mut child = Command::new(crate::PROGRAM)
        .arg("trace")
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .expect("the program starts");
    // The pipe stays open, so the verdict must come as soon as the violating line is read.
    let mut input = child.stdin.take().expect("a pipe");
    input.write_all(log(false).as_bytes()).expect("the program reads");
    let ended = child.wait().expect("it ends");
    assert_eq!(ended.code(), Some(10));
    drop(input);
}

#[test]
fn malformed_logs_are_rejected_with_a_line_number() {
    let at = temp_folder("raft-logs-bad");
    let log = log(true);
    for (name, text, why) in [
        ("cut", &log[..log.len() - 40], "line 7: the line is cut off"),
        ("text", "hello\n", "there is no event of Raft"),
        ("empty", "", "there is no event of Raft"),
        ("role", &log.replace("StateFollower", "King"), "line 2: `King` is no role of a node"),
        ("kind", &log.replace("\"log\":0", "\"log\":[]"), "line 2: the value of `log`"),
    ] {
        let output = run_args(&["trace", &write_file(&at, name, text)]);
        assert_eq!((output.code, &*output.out), (3, ""), "{name}");
        assert!(output.err.contains(why), "{name}: {}", output.err);
    }
    let nothing = log.lines().take(3).map(|line| format!("{line}\n")).collect::<String>();
    let output = run_args(&["trace", &write_file(&at, "nothing", &nothing)]);
    assert_eq!(output.code, 20, "{}", output.out);
    let right = write_file(&at, "right", &log);
    let output = run_args(&["trace", &right, &right]);
    assert_eq!((output.code, output.err.contains("is named twice")), (2, true), "{}", output.err);
}
