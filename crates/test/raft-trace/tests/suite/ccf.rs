//! Logs in the form of CCF.

use std::io::Cursor;

use quorate_raft_trace::{Checker, Outcome, Rule, Source, judge};
use serde_json::{Value, json};

/// A line of a node with its term, last entry, last signature and commit index.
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

/// Node a commits a signature, entry 2. Node b is elected, and drops entry 3, which has none.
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

/// The rule that the run breaks after a change.
fn broken(change: impl FnOnce(&mut Vec<Value>)) -> Option<Rule> {
    let mut lines = run();
    change(&mut lines);
    let text: String = lines.iter().map(|line| format!("{line}\n")).collect();
    let source = Source::new(Cursor::new(text), 0).expect("it is in memory");
    match judge(&mut Checker::default(), &mut [source]).expect("the lines are events") {
        Outcome::Follows(_) => None,
        Outcome::Departs(violation) => Some(violation.rule),
    }
}

#[test]
fn only_entries_after_the_last_signature_may_be_dropped() {
    assert_eq!(broken(|_| {}), None);
    assert_eq!(broken(|run| run[10]["msg"]["state"]["last_idx"] = 1.into()), Some(Rule::Append));
}

#[test]
fn commits_and_elections_need_majorities() {
    assert_eq!(broken(|run| drop(run.remove(6))), Some(Rule::Commit));
    assert_eq!(broken(|run| drop(run.remove(9))), Some(Rule::Lead));
    let pre_vote =
        |run: &mut Vec<Value>| run[9]["msg"]["packet"]["election_type"] = "PreVote".into();
    assert_eq!(broken(pre_vote), Some(Rule::Lead));
}

#[test]
fn a_second_vote_is_found_where_it_arrives() {
    let again = |run: &mut Vec<Value>| {
        let vote = run[9]["msg"].clone();
        run.push(line("a Candidate", "recv_request_vote_response", [3, 3, 2, 2], vote));
    };
    assert_eq!(broken(again), Some(Rule::Vote));
}
