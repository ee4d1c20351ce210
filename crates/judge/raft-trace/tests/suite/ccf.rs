//! Tests of the Raft trace checker on traces in the format of Microsoft's CCF.

use std::io::Cursor;

use quorate_raft_trace::{Checker, RaftRule, TraceFile, TraceVerdict, check_traces};
use serde_json::{Value, json};

/// Builds a trace line with a node's term, last index, last signature and commit index.
fn line(
    who: &str,
    function: &str,
    [term, last, signed, commit]: [u64; 4],
    mut more: Value,
) -> Value {
    let (node, role) = who.split_once(' ').expect("a name and a role");
    more["function"] = function.into();
    more["configurations"] = json!([{"nodes": {"a": {}, "b": {}, "c": {}}}]);
    more["state"] = json!({
        "node_id": node, "leadership_state": role, "current_view": term, "last_idx": last,
        "committable_indices": [signed], "commit_idx": commit,
    });
    json!({"tag": "raft_trace", "msg": more})
}

/// Returns the lines of a CCF trace in which node a commits the signature entry at index 2, and
/// node b is then elected and drops the unsigned entry 3.
fn run() -> Vec<Value> {
    let message =
        |from, to, packet| json!({"from_node_id": from, "to_node_id": to, "packet": packet});
    let append = json!({
        "msg": "raft_append_entries", "term": 2, "idx": 3, "prev_idx": 0, "prev_term": 0,
        "leader_commit_idx": 0,
    });
    let stored = json!({
        "msg": "raft_append_entries_response", "term": 2, "last_log_idx": 3, "success": "OK",
    });
    let vote = json!({"msg": "raft_request_vote_response", "term": 3, "vote_granted": true});
    let (append, stored) = (message("a", "b", append), message("b", "a", stored));
    vec![
        json!({"tag": "raft_trace", "cmd": "start_node,a"}),
        line("a Leader", "become_leader", [2, 0, 0, 0], json!({})),
        line("a Leader", "send_append_entries", [2, 3, 2, 0], append.clone()),
        line("b None", "recv_append_entries", [0, 0, 0, 0], append),
        line("b Follower", "execute_append_entries_sync", [2, 1, 0, 0], json!({})),
        line("b Follower", "send_append_entries_response", [2, 3, 2, 0], stored.clone()),
        line("a Leader", "recv_append_entries_response", [2, 3, 2, 0], stored),
        line("a Leader", "commit", [2, 3, 2, 0], json!({"args": {"idx": 2}})),
        line("b Candidate", "become_candidate", [3, 3, 2, 0], json!({})),
        line("b Candidate", "recv_request_vote_response", [3, 3, 2, 0], message("c", "b", vote)),
        line("b Leader", "become_leader", [3, 2, 2, 0], json!({})),
    ]
}

/// Applies `change` to the lines of the sample CCF trace, and returns the rule of Raft that it then
/// violates, if any.
fn violated_rule(change: impl FnOnce(&mut Vec<Value>)) -> Option<RaftRule> {
    let mut lines = run();
    change(&mut lines);
    let text: String = lines.iter().map(|line| format!("{line}\n")).collect();
    let source = TraceFile::new(Cursor::new(text), 0).expect("it is in memory");
    match check_traces(&mut Checker::default(), &mut [source]).expect("the lines are events") {
        TraceVerdict::Conforms(_) => None,
        TraceVerdict::Violates(violation) => Some(violation.rule),
    }
}

#[test]
fn only_entries_after_the_last_signature_may_be_dropped() {
    assert_eq!(violated_rule(|_| {}), None);
    assert_eq!(
        violated_rule(|run| run[10]["msg"]["state"]["last_idx"] = 1.into()),
        Some(RaftRule::Append)
    );
}

#[test]
fn commits_and_elections_need_majorities() {
    assert_eq!(violated_rule(|run| drop(run.remove(6))), Some(RaftRule::Commit));
    assert_eq!(violated_rule(|run| drop(run.remove(9))), Some(RaftRule::Lead));
    let pre_vote =
        |run: &mut Vec<Value>| run[9]["msg"]["packet"]["election_type"] = "PreVote".into();
    assert_eq!(violated_rule(pre_vote), Some(RaftRule::Lead));
}

#[test]
fn double_vote_is_detected_at_its_receiver() {
    let again = |run: &mut Vec<Value>| {
        let vote = run[9]["msg"].clone();
        run.push(line("a Candidate", "recv_request_vote_response", [3, 3, 2, 2], vote));
    };
    assert_eq!(violated_rule(again), Some(RaftRule::Vote));
}
