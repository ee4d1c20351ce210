//! Regression tests with short traces in the format of etcd-io/raft, for cases found by simulation.

use std::io::Cursor;

use quorate_raft_trace::{Checker, RaftRule, TraceFile, TraceVerdict, check_traces};
use serde_json::{Value, json};

/// Builds an event of follower 1 with its term, commit index and last index.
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

/// Returns the rule that the events violate, if any.
fn violated_rule(events: &[Value]) -> Option<RaftRule> {
    let text: String = events.iter().map(|one| format!("{}\n", json!({"event": one}))).collect();
    let source = TraceFile::new(Cursor::new(text), 0).expect("it is in memory");
    match check_traces(&mut Checker::default(), &mut [source]).expect("the lines are events") {
        TraceVerdict::Conforms(_) => None,
        TraceVerdict::Violates(violation) => Some(violation.rule),
    }
}

/// Checks that an etcd trace may start in the middle of a restart, after `InitState`: the commit
/// index that the node loads from disk needs no leader's message.
#[test]
fn a_log_may_begin_during_a_restart() {
    let mut run = vec![
        event("ApplyConfChange", [0, 0, 9]),
        event("BecomeFollower", [4, 8, 9]),
        event("Ready", [4, 8, 9]),
    ];
    assert_eq!(violated_rule(&run), None);
    run.push(event("Ready", [4, 9, 9]));
    assert_eq!(violated_rule(&run), Some(RaftRule::FollowerCommit));
}

/// Checks that a trace may start just after a node received a new leader's request, which makes it
/// a follower and appends an entry.
#[test]
fn a_log_may_begin_between_a_request_and_its_answer() {
    let answer = json!({"type": "MsgAppResp", "term": 4, "from": "1", "to": "2", "index": 10});
    let mut run = vec![
        event("BecomeFollower", [4, 8, 9]),
        with_message("SendAppendEntriesResponse", [4, 8, 10], answer),
    ];
    assert_eq!(violated_rule(&run), None);
    run.push(event("Ready", [4, 8, 11]));
    assert_eq!(violated_rule(&run), Some(RaftRule::Store));
}

/// Checks that a late acknowledgement from an earlier term does not prove an entry durable. The
/// node led term 3 and acknowledged entry 12 to itself, but before the trace starts, the leader of
/// term 4 overwrote that entry.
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
    assert_eq!(violated_rule(&run(3, 12, 10)), None);
    assert_eq!(violated_rule(&run(4, 10, 9)), Some(RaftRule::Durability));
}

/// Checks that a vote for a candidate with an outdated log is detected even if the term of the
/// voter's last entry is unknown, as also happens after a restart. The voter's entry 7 is of term
/// 3, so its entry 9 is of term 3 or later.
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
    assert_eq!(violated_rule(&run(2, 20)), Some(RaftRule::UpToDate));
    assert_eq!(violated_rule(&run(3, 8)), Some(RaftRule::UpToDate));
    assert_eq!(violated_rule(&run(3, 9)), None);
    assert_eq!(violated_rule(&run(4, 8)), None);
}

/// Checks that a restart may bring back an overwritten log entry: before the trace starts, entry 9
/// of term 3 was overwritten by one of term 4, but only in memory.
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
    assert_eq!(violated_rule(&[&[ask(4)], &restart[..], &[ask(3)]].concat()), None);
    assert_eq!(violated_rule(&[ask(4), ask(3)]), Some(RaftRule::Append));
}

/// Checks that a follower's response can be proved durable after a restart. The leader receives the
/// response, and the follower restarts. Only then does it receive the leader's next message, which
/// proves that term 4 must survive the next restart.
#[test]
fn response_may_be_confirmed_after_a_restart() {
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
    assert_eq!(violated_rule(&run(4)), None);
    assert_eq!(violated_rule(&run(3)), Some(RaftRule::Term));
}

/// Checks that a follower must keep entry 9 when a duplicate snapshot of its committed entries up
/// to 8 arrives.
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
    assert_eq!(violated_rule(&run(8, 9)), None);
    assert_eq!(violated_rule(&run(8, 8)), Some(RaftRule::Store));
    // An entry that is not committed may differ from the leader's.
    assert_eq!(violated_rule(&run(7, 8)), None);
}
