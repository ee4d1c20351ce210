//! Short logs in the form of etcd-io/raft, each for one case that simulated runs have shown.

use std::io::Cursor;

use quorate_raft_trace::{Checker, Outcome, Rule, Source, judge};
use serde_json::{Value, json};

/// An event of follower 1 with its term, commit index and last entry.
fn event(name: &str, [term, commit, last]: [u64; 3]) -> Value {
    json!({
        "name": name, "nid": "1", "state": {"term": term, "vote": "0", "commit": commit},
        "role": "StateFollower", "log": last, "conf": [["1", "2", "3"], []],
    })
}

fn with_message(name: &str, state: [u64; 3], message: Value) -> Value {
    let mut event = event(name, state);
    event["msg"] = message;
    event
}

/// The rule that a run breaks.
fn broken(events: &[Value]) -> Option<Rule> {
    let text: String = events.iter().map(|one| format!("{}\n", json!({"event": one}))).collect();
    let source = Source::new(Cursor::new(text), 0).expect("it is in memory");
    match judge(&mut Checker::default(), &mut [source]).expect("the lines are events") {
        Outcome::Follows(_) => None,
        Outcome::Departs(violation) => Some(violation.rule),
    }
}

/// The log lacks `InitState`. The commit index that the node then loads needs no leader.
#[test]
fn a_log_may_begin_during_a_restart() {
    let mut run = vec![
        event("ApplyConfChange", [0, 0, 9]),
        event("BecomeFollower", [4, 8, 9]),
        event("Ready", [4, 8, 9]),
    ];
    assert_eq!(broken(&run), None);
    run.push(event("Ready", [4, 9, 9]));
    assert_eq!(broken(&run), Some(Rule::Heard));
}

/// A new leader's request makes the node a follower and gives it an entry. The log lacks only the
/// line in which the request is received.
#[test]
fn a_log_may_begin_between_a_request_and_its_answer() {
    let answer = json!({"type": "MsgAppResp", "term": 4, "from": "1", "to": "2", "index": 10});
    let mut run = vec![
        event("BecomeFollower", [4, 8, 9]),
        with_message("SendAppendEntriesResponse", [4, 8, 10], answer),
    ];
    assert_eq!(broken(&run), None);
    run.push(event("Ready", [4, 8, 11]));
    assert_eq!(broken(&run), Some(Rule::Store));
}

/// The node led in term 3 and acknowledged entry 12 to itself. Before the log begins, the leader of
/// term 4 replaced that entry. The late acknowledgement does not prove that it is on the disk.
#[test]
fn entries_may_have_been_replaced_before_a_log_begins() {
    let run = |term: u64, index: u64, loaded: u64| {
        let late =
            json!({"type": "MsgAppResp", "term": term, "from": "1", "to": "1", "index": index});
        [
            with_message("ReceiveAppendEntriesResponse", [4, 8, 10], late),
            event("InitState", [0, 0, loaded]),
            event("BecomeFollower", [4, 8, loaded]),
        ]
    };
    assert_eq!(broken(&run(3, 12, 10)), None);
    assert_eq!(broken(&run(4, 10, 9)), Some(Rule::Durability));
}

/// The term of the voter's last entry is not known, as also happens after a restart. But its entry
/// 7 is of term 3, so its entry 9 is of term 3 or later.
#[test]
fn an_earlier_entry_shows_that_a_candidate_is_behind() {
    let run = |last_term: u64, last: u64| {
        let append = json!({
            "type": "MsgApp", "term": 4, "from": "2", "to": "1", "index": 7, "logTerm": 3,
        });
        let stored = json!({"type": "MsgAppResp", "term": 4, "from": "1", "to": "2", "index": 7});
        let request = json!({
            "type": "MsgVote", "term": 5, "from": "3", "to": "1", "index": last,
            "logTerm": last_term,
        });
        let vote = json!({"type": "MsgVoteResp", "term": 5, "from": "1", "to": "3"});
        [
            with_message("ReceiveAppendEntriesRequest", [4, 6, 9], append),
            with_message("SendAppendEntriesResponse", [4, 6, 9], stored),
            with_message("ReceiveRequestVoteRequest", [4, 6, 9], request),
            event("BecomeFollower", [5, 6, 9]),
            with_message("SendRequestVoteResponse", [5, 6, 9], vote),
        ]
    };
    assert_eq!(broken(&run(2, 20)), Some(Rule::UpToDate));
    assert_eq!(broken(&run(3, 8)), Some(Rule::UpToDate));
    assert_eq!(broken(&run(3, 9)), None);
    assert_eq!(broken(&run(4, 8)), None);
}

/// Before the log begins, entry 9 of term 3 was replaced by one of term 4, but not on the disk.
#[test]
fn a_restart_may_bring_back_an_entry_that_was_replaced_before_a_log_begins() {
    let ask = |last_term: u64| {
        let request = json!({
            "type": "MsgVote", "term": 5, "from": "1", "to": "2", "index": 9, "logTerm": last_term,
        });
        let mut event = with_message("SendRequestVoteRequest", [5, 8, 9], request);
        (event["role"], event["state"]["vote"]) = ("StateCandidate".into(), "1".into());
        event
    };
    let restart = [event("InitState", [0, 0, 9]), event("BecomeFollower", [4, 8, 9])];
    assert_eq!(broken(&[&[ask(4)], &restart[..], &[ask(3)]].concat()), None);
    assert_eq!(broken(&[ask(4), ask(3)]), Some(Rule::Append));
}

/// The leader receives an answer, and the node restarts. Only then does the node hear what the
/// leader sent after the answer. That proves that term 4 is on the disk at the next restart.
#[test]
fn an_answer_may_be_proved_after_a_restart() {
    let leader = |name: &str, last: u64, message: &Value| {
        let mut event = with_message(name, [4, 8, last], message.clone());
        (event["nid"], event["role"]) = ("2".into(), "StateLeader".into());
        event
    };
    let answer = json!({"type": "MsgAppResp", "term": 4, "from": "1", "to": "2", "index": 9});
    let append = json!({
        "type": "MsgApp", "term": 4, "from": "2", "to": "1", "index": 9, "logTerm": 4, "entries": 1,
    });
    let run = |term: u64| {
        [
            with_message("SendAppendEntriesResponse", [4, 8, 9], answer.clone()),
            leader("ReceiveAppendEntriesResponse", 9, &answer),
            leader("SendAppendEntriesRequest", 10, &append),
            event("InitState", [0, 0, 9]),
            event("BecomeFollower", [4, 8, 9]),
            with_message("ReceiveAppendEntriesRequest", [4, 8, 9], append.clone()),
            event("InitState", [0, 0, 9]),
            event("BecomeFollower", [term, 8, 9]),
        ]
    };
    assert_eq!(broken(&run(4)), None);
    assert_eq!(broken(&run(3)), Some(Rule::Term));
}

/// A snapshot comes a second time, after the node has appended entry 9. The node must keep that.
#[test]
fn a_snapshot_of_committed_entries_removes_no_later_ones() {
    let run = |commit: u64, kept: u64| {
        let snapshot = json!({"type": "MsgSnap", "term": 4, "from": "2", "to": "1", "entries": 8});
        let answer = json!({"type": "MsgAppResp", "term": 4, "from": "1", "to": "2", "index": 8});
        [
            with_message("ReceiveAppendEntriesRequest", [4, commit, 9], snapshot),
            with_message("SendAppendEntriesResponse", [4, 8, kept], answer),
        ]
    };
    assert_eq!(broken(&run(8, 9)), None);
    assert_eq!(broken(&run(8, 8)), Some(Rule::Store));
    // An entry that is not committed may differ from the leader's.
    assert_eq!(broken(&run(7, 8)), None);
}
