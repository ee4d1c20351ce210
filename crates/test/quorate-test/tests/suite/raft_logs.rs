//! Logs of implementations of Raft, judged by the program.

use std::io::Write as _;
use std::process::{Command, Stdio};

use serde_json::{Value as Json, json};

use crate::program::{file, folder, pasted, words};

/// The first lines of a node of etcd-io/raft that votes, in a term in which it is asked twice.
fn log(is_refused: bool) -> String {
    let event = |name: &str, term: u32, vote: u32, message: Option<Json>| {
        let state = json!({"term": term, "vote": vote.to_string(), "commit": 0});
        let event = json!({
            "name": name, "nid": "1", "state": state, "role": "StateFollower", "log": 0,
            "conf": [["1", "2", "3"], []], "msg": message.unwrap_or(json!({"type": "none"})),
        });
        format!("{}\n", json!({"tag": "trace", "event": event}))
    };
    let answer = |to: &str, is_refused: bool| {
        let kind = "MsgVoteResp";
        Some(json!({"type": kind, "term": 4, "from": "1", "to": to, "reject": is_refused}))
    };
    [
        "a line of text that the program prints\n".into(),
        event("InitState", 0, 0, None),
        event("BecomeFollower", 0, 0, None),
        event("BecomeFollower", 4, 0, None),
        event("SendRequestVoteResponse", 4, 0, answer("3", false)),
        event("Ready", 4, 3, None),
        event("SendRequestVoteResponse", 4, 3, answer("2", is_refused)),
    ]
    .concat()
}

#[test]
fn a_log_is_a_run_of_raft_or_says_where_it_departs() {
    let at = folder("raft-logs");
    let right = file(&at, "right.ndjson", log(true));
    let said = words(&["trace", &right]);
    assert_eq!((said.code, &*said.err), (0, ""), "{}", said.out);
    assert!(said.out.starts_with("holds: raft (") && said.out.contains("5 events, 1 node"));
    assert!(said.out.contains("not checked: what entries contain"), "{}", said.out);

    let wrong = file(&at, "wrong.ndjson", log(false));
    let picture = at.join("wrong.svg").display().to_string();
    let said = words(&["trace", &wrong, "--svg", &picture]);
    assert_eq!((said.code, &*said.err), (10, ""));
    assert!(said.out.starts_with("violated: 5.2 vote (raft, "), "{}", said.out);
    assert_eq!(said.line("  shown:"), Some("node 1 votes for 2 in term 4, but voted for 3"));
    assert!(said.out.contains("line 5  1 sends to 3: vote for 3 in term 4"), "{}", said.out);
    assert!(std::fs::read_to_string(picture).expect("a picture").contains("vote for 2 in term 4"));
    assert_eq!(pasted(said.line("reproduce:").expect("a command")).out, said.out);

    let verdict = words(&["trace", &wrong, "--format", "json"]).json();
    assert_eq!(verdict["verdict"], "violated");
    assert_eq!(verdict["requirements"][0]["witness"]["line"], 7);
}

#[test]
fn a_log_is_read_while_it_is_written() {
    let mut child = Command::new(crate::PROGRAM)
        .arg("trace")
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .expect("the program starts");
    // It stays open: the answer comes with the line that departs.
    let mut input = child.stdin.take().expect("a pipe");
    input.write_all(log(false).as_bytes()).expect("the program reads");
    let ended = child.wait().expect("it ends");
    assert_eq!(ended.code(), Some(10));
    drop(input);
}

#[test]
fn what_is_no_log_is_named_with_its_line() {
    let at = folder("raft-logs-bad");
    let log = log(true);
    for (name, text, why) in [
        ("cut", &log[..log.len() - 40], "line 7: the line is cut off"),
        ("text", "hello\n", "there is no event of Raft"),
        ("empty", "", "there is no event of Raft"),
        ("role", &log.replace("StateFollower", "King"), "line 2: `King` is no role of a node"),
        ("kind", &log.replace("\"log\":0", "\"log\":[]"), "line 2: the value of `log`"),
    ] {
        let said = words(&["trace", &file(&at, name, text)]);
        assert_eq!((said.code, &*said.out), (3, ""), "{name}");
        assert!(said.err.contains(why), "{name}: {}", said.err);
    }
    let nothing = log.lines().take(3).map(|line| format!("{line}\n")).collect::<String>();
    let said = words(&["trace", &file(&at, "nothing", &nothing)]);
    assert_eq!(said.code, 20, "{}", said.out);
    let right = file(&at, "right", &log);
    let said = words(&["trace", &right, &right]);
    assert_eq!((said.code, said.err.contains("is named twice")), (2, true), "{}", said.err);
}
