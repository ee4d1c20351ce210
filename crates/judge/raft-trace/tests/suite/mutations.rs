//! Mutation tests of the checker: changes one field or drops one line of a correct trace, and
//! expects a violation at the exact line.

use std::collections::BTreeMap;

use quorate_raft_trace::{Checker, RaftEvent, TraceLineParser, TraceLocation, Violation};
use serde_json::{Value, json};

use crate::simulated;
use crate::trace::EtcdRaftTrace;

/// The number of lines after a mutation within which it must be detected.
const DETECTION_LINES: usize = 400;

/// A trace line that may be mutated, with its context.
struct MutationSite<'a> {
    /// All events of the Raft trace that contains the line to be mutated.
    events: &'a [Value],
    /// The index, from 0, of the trace line to be mutated.
    at: usize,
    /// The Raft event, as JSON, on the trace line to be mutated.
    event: &'a Value,
    /// The node's previous event in the same incarnation; `None` while it is starting.
    before: Option<&'a Value>,
}

/// A mutation of one line: returns the changed event, or `None` if it does not apply.
type TraceLineMutation = fn(&MutationSite<'_>) -> Option<Value>;

fn number(event: &Value, field: &str) -> u64 {
    event.pointer(field).and_then(Value::as_u64).unwrap_or_default()
}

fn text_at<'v>(event: &'v Value, field: &str) -> &'v str {
    event.pointer(field).and_then(Value::as_str).unwrap_or_default()
}

fn with(event: &Value, field: &str, value: impl Into<Value>) -> Option<Value> {
    let mut event = event.clone();
    *event.pointer_mut(field)? = value.into();
    Some(event)
}

fn is_leader(site: &MutationSite<'_>) -> bool {
    text_at(site.event, "/role") == "StateLeader"
}

/// Returns whether `field` has the same value as in the node's previous event.
fn is_unchanged(site: &MutationSite<'_>, field: &str) -> bool {
    site.before.is_some_and(|before| before.pointer(field) == site.event.pointer(field))
}

/// Returns whether the node knows several voters, so that it cannot lead alone.
fn has_voters(site: &MutationSite<'_>) -> bool {
    site.event["conf"][0].as_array().is_some_and(|voters| voters.len() > 1)
}

/// Returns whether the node has just received entries, so that its log and commit index may change.
fn may_change(site: &MutationSite<'_>) -> bool {
    site.before.is_some_and(|before| before["name"] == "ReceiveAppendEntriesRequest")
}

fn second_vote(site: &MutationSite<'_>) -> Option<Value> {
    let vote = text_at(site.event, "/state/vote");
    let other = if vote == "1" { "2" } else { "1" };
    let applies = site.before.is_some() && vote != "0";
    applies.then(|| with(site.event, "/state/vote", other))?
}

fn second_granted_vote(site: &MutationSite<'_>) -> Option<Value> {
    let (event, message) = (site.event, &site.event["msg"]);
    let voted = text_at(event, "/state/vote");
    let applies = event["name"] == "SendRequestVoteResponse" && message["reject"] == true;
    (applies && voted != "0").then(|| with(event, "/msg/reject", false))?
}

fn second_leader(site: &MutationSite<'_>) -> Option<Value> {
    let applies = site.before.is_some() && !is_leader(site) && has_voters(site);
    applies.then(|| with(site.event, "/role", "StateLeader"))?
}

fn earlier_term(site: &MutationSite<'_>) -> Option<Value> {
    let term = number(site.event, "/state/term");
    let applies = is_unchanged(site, "/state/term") && term > 0;
    applies.then(|| with(site.event, "/state/term", term - 1))?
}

fn earlier_commit(site: &MutationSite<'_>) -> Option<Value> {
    let commit = number(site.event, "/state/commit");
    let applies = is_unchanged(site, "/state/commit") && commit > 0;
    applies.then(|| with(site.event, "/state/commit", commit - 1))?
}

fn commit_beyond_log(site: &MutationSite<'_>) -> Option<Value> {
    site.before?;
    with(site.event, "/state/commit", number(site.event, "/log") + 1)
}

/// Advances a leader's commit index by one, which is always premature since leaders commit eagerly.
fn early_commit(site: &MutationSite<'_>) -> Option<Value> {
    let commit = number(site.event, "/state/commit");
    let applies = is_leader(site) && site.before.is_some() && commit < number(site.event, "/log");
    applies.then(|| with(site.event, "/state/commit", commit + 1))?
}

fn commit_without_leader(site: &MutationSite<'_>) -> Option<Value> {
    let commit = number(site.event, "/state/commit");
    let applies = !is_leader(site) && is_unchanged(site, "/state/commit") && has_voters(site);
    let applies = applies && !may_change(site) && commit < number(site.event, "/log");
    applies.then(|| with(site.event, "/state/commit", commit + 1))?
}

fn shorter_log(site: &MutationSite<'_>) -> Option<Value> {
    let log = number(site.event, "/log");
    (is_unchanged(site, "/log") && log > 0).then(|| with(site.event, "/log", log - 1))?
}

fn leader_truncates(site: &MutationSite<'_>) -> Option<Value> {
    if is_leader(site) { shorter_log(site) } else { None }
}

fn follower_loses(site: &MutationSite<'_>) -> Option<Value> {
    if is_leader(site) { None } else { shorter_log(site) }
}

fn entry_from_nowhere(site: &MutationSite<'_>) -> Option<Value> {
    let applies = !is_leader(site) && is_unchanged(site, "/log") && has_voters(site);
    let applies = applies && !may_change(site);
    applies.then(|| with(site.event, "/log", number(site.event, "/log") + 1))?
}

fn acknowledged_beyond_log(site: &MutationSite<'_>) -> Option<Value> {
    let message = &site.event["msg"];
    let applies =
        site.event["name"] == "SendAppendEntriesResponse" && message["type"] == "MsgAppResp";
    let applies = applies && message["reject"] == false;
    applies.then(|| with(site.event, "/msg/index", number(site.event, "/log") + 1))?
}

fn sent_beyond_log(site: &MutationSite<'_>) -> Option<Value> {
    let applies = site.event["name"] == "SendAppendEntriesRequest";
    let applies = applies && site.event["msg"]["type"] == "MsgApp";
    applies.then(|| with(site.event, "/msg/entries", number(site.event, "/log") + 1))?
}

fn wrong_term_of_entry(site: &MutationSite<'_>) -> Option<Value> {
    let applies = site.event["name"] == "SendAppendEntriesRequest";
    let applies =
        applies && site.event["msg"]["type"] == "MsgApp" && number(site.event, "/msg/index") > 0;
    applies.then(|| with(site.event, "/msg/logTerm", number(site.event, "/msg/logTerm") + 1))?
}

fn promised_commit(site: &MutationSite<'_>) -> Option<Value> {
    let applies = site.event["name"] == "SendAppendEntriesRequest";
    let applies = applies && site.event["msg"]["type"] != "MsgSnap";
    applies.then(|| with(site.event, "/msg/commit", number(site.event, "/state/commit") + 1))?
}

fn candidate_in_old_term(site: &MutationSite<'_>) -> Option<Value> {
    let term = number(site.event, "/state/term");
    let applies = site.event["name"] == "BecomeCandidate";
    let applies = applies && site.before.is_some_and(|before| before["role"] != "StateCandidate");
    applies.then(|| with(site.event, "/state/term", term - 1))?
}

fn candidate_for_another(site: &MutationSite<'_>) -> Option<Value> {
    let other = if site.event["nid"] == "1" { "2" } else { "1" };
    let applies = site.event["name"] == "BecomeCandidate";
    applies.then(|| with(site.event, "/state/vote", other))?
}

fn acknowledgement_from_nowhere(site: &MutationSite<'_>) -> Option<Value> {
    let applies = site.event["name"] == "ReceiveAppendEntriesResponse" && is_leader(site);
    let applies = applies && site.event["msg"]["type"] == "MsgAppResp";
    let applies = applies && site.event["msg"]["reject"] == false;
    applies.then(|| with(site.event, "/msg/index", number(site.event, "/log") + 1))?
}

/// Returns whether a response of the node in its current term that satisfies `is_this` must be
/// durable: a peer received it, and the node has since received a message that the peer can only
/// have sent afterwards.
fn response_is_confirmed(site: &MutationSite<'_>, is_this: impl Fn(&Value) -> bool) -> bool {
    let (node, term) = (&site.event["nid"], &site.event["state"]["term"]);
    let earlier = &site.events[..site.at];
    let reaches = |one: &Value| number(one, "/index") + number(one, "/entries");
    earlier.iter().enumerate().any(|(at, event)| {
        let message = &event["msg"];
        let is_answer = event["name"]
            .as_str()
            .is_some_and(|name| name.starts_with("Receive") && name.ends_with("Response"));
        let is_answer = is_answer && message["from"] == *node && message["term"] == *term;
        let is_later = |later: &Value| {
            let request = &later["msg"];
            later["name"] == "ReceiveAppendEntriesRequest"
                && later["nid"] == *node
                && (&request["from"], &request["term"]) == (&event["nid"], term)
                && request["type"] != "MsgSnap"
                && (event["role"] == "StateCandidate"
                    || number(request, "/commit") > number(event, "/state/commit")
                    || reaches(request) > number(event, "/log"))
        };
        is_answer
            && is_this(message)
            && (event["nid"] == *node || earlier[at..].iter().any(is_later))
    })
}

fn is_restart(site: &MutationSite<'_>) -> bool {
    let is_own = |event: &&Value| event["nid"] == site.event["nid"];
    let mut earlier = site.events[..site.at].iter().rev().filter(is_own);
    let begins = earlier.find(|event| event["name"] != "ApplyConfChange");
    site.event["name"] == "BecomeFollower" && begins.is_some_and(|one| one["name"] == "InitState")
}

fn forgotten_vote(site: &MutationSite<'_>) -> Option<Value> {
    let is_vote = |one: &Value| one["type"] == "MsgVoteResp" && one["reject"] == false;
    let applies = is_restart(site) && response_is_confirmed(site, is_vote);
    applies.then(|| with(site.event, "/state/vote", "0"))?
}

fn forgotten_term(site: &MutationSite<'_>) -> Option<Value> {
    let applies =
        is_restart(site) && response_is_confirmed(site, |one| one["type"] != "MsgHeartbeatResp");
    applies.then(|| with(site.event, "/state/term", number(site.event, "/state/term") - 1))?
}

fn forgotten_entry(site: &MutationSite<'_>) -> Option<Value> {
    let log = number(site.event, "/log");
    let stored = |one: &Value| {
        one["type"] == "MsgAppResp" && one["reject"] == false && number(one, "/index") == log
    };
    (is_restart(site) && response_is_confirmed(site, stored))
        .then(|| with(site.event, "/log", log - 1))?
}

const ALL: &[(&str, TraceLineMutation)] = &[
    ("a second vote", second_vote),
    ("a second answer to candidates", second_granted_vote),
    ("a leader without votes", second_leader),
    ("a term that goes back", earlier_term),
    ("a commit index that goes back", earlier_commit),
    ("a commit beyond the log", commit_beyond_log),
    ("a commit without a majority", early_commit),
    ("a commit that no leader told", commit_without_leader),
    ("a leader that cuts its log", leader_truncates),
    ("a follower that loses an entry", follower_loses),
    ("an entry that no leader sent", entry_from_nowhere),
    ("an acknowledgement beyond the log", acknowledged_beyond_log),
    ("entries sent beyond the log", sent_beyond_log),
    ("an entry sent with another term", wrong_term_of_entry),
    ("a commit promised too early", promised_commit),
    ("a candidate in an old term", candidate_in_old_term),
    ("a candidate that votes for another", candidate_for_another),
    ("an acknowledgement that nobody sent", acknowledgement_from_nowhere),
    ("a vote forgotten at a restart", forgotten_vote),
    ("a term forgotten at a restart", forgotten_term),
    ("an entry forgotten at a restart", forgotten_entry),
];

/// The checker and parser after a prefix of a trace.
#[derive(Clone, Default)]
struct CheckerAfterTracePrefix {
    checker: Checker,
    lines: TraceLineParser,
}

impl CheckerAfterTracePrefix {
    fn push(&mut self, number: usize, event: &Value) -> Result<(), Box<Violation>> {
        let text = json!({ "event": event }).to_string();
        let line = TraceLocation { file: 0, number: number as u64 + 1 };
        let names = self.checker.names_mut();
        let event: Option<RaftEvent> =
            self.lines.read(text.as_bytes(), line, names).expect("an event");
        event.map_or(Ok(()), |event| self.checker.push(event))
    }

    /// Feeds the checker at most `DETECTION_LINES` of the trace `events` from index `from` on, and
    /// returns the line of the first violation, if any.
    fn violation_line(mut self, from: usize, events: &[Value]) -> Option<u64> {
        for (number, event) in events.iter().enumerate().skip(from).take(DETECTION_LINES) {
            if let Err(violation) = self.push(number, event) {
                return Some(violation.event.line.number);
            }
        }
        let violation = self.checker.finish().err()?;
        Some(violation.event.line.number)
    }
}

/// Parses the events of a trace, in order.
fn events(text: &str) -> Vec<Value> {
    let lines = text.lines().map(|line| serde_json::from_str::<Value>(line).expect("a line"));
    lines.filter_map(|mut line| line.get_mut("event").map(Value::take)).collect()
}

#[test]
fn every_mutation_is_detected_at_its_line() {
    check_damage(&simulated::traces(), 11);
}

/// Applies each kind of mutation to the first five trace lines where it is possible and to one in
/// `every` of the rest, and asserts that the checker reports a violation on that line.
pub(crate) fn check_damage(traces: &[EtcdRaftTrace], every: usize) {
    let mut found: BTreeMap<&str, (usize, Vec<String>)> = BTreeMap::new();
    for trace in traces {
        let events = events(&trace.text);
        let mut run = CheckerAfterTracePrefix::default();
        let mut last: BTreeMap<&str, &Value> = BTreeMap::new();
        for (at, event) in events.iter().enumerate() {
            let node = text_at(event, "/nid");
            if event["name"] == "InitState" {
                last.remove(node);
            }
            let site = MutationSite { events: &events, at, event, before: last.get(node).copied() };
            for (name, damage) in ALL {
                let Some(damaged) = damage(&site) else { continue };
                let (count, missed) = found.entry(name).or_default();
                *count += 1;
                if *count % every != 0 && *count > 5 {
                    continue;
                }
                let mut other = run.clone();
                let violation_line = match other.push(at, &damaged) {
                    Err(violation) => Some(violation.event.line.number),
                    Ok(()) => other.violation_line(at + 1, &events),
                };
                if violation_line != Some(at as u64 + 1) {
                    missed.push(format!("{}:{}: {violation_line:?} {damaged}", trace.name, at + 1));
                }
            }
            run.push(at, event).expect("a correct run");
            let is_loaded = last.contains_key(node) || event["name"] == "BecomeFollower";
            if is_loaded {
                last.insert(node, event);
            }
        }
    }
    assert_eq!(found.len(), ALL.len(), "some damage has no place");
    let mut report = String::new();
    for (name, (count, missed)) in &found {
        report.push_str(&format!("{name}: {count} places, {} missed\n", missed.len()));
        missed.iter().take(4).for_each(|line| report.push_str(&format!("  {line}\n")));
    }
    assert!(found.values().all(|(_, missed)| missed.is_empty()), "{report}");
}

/// Returns the index of the next trace event after `from` that belongs to the same node and
/// satisfies `is_it`.
fn next(events: &[Value], from: usize, is_it: impl Fn(&Value) -> bool) -> Option<usize> {
    let node = &events[from]["nid"];
    let own = |at: &usize| events[*at]["nid"] == *node;
    (from + 1..events.len()).filter(own).find(|at| is_it(&events[*at]))
}

/// If the vote or acknowledgement at index `at` completes a quorum, returns the index of the
/// election or commit event that becomes a violation without it.
fn line_needing_quorum(events: &[Value], at: usize) -> Option<usize> {
    let (event, message) = (&events[at], &events[at]["msg"]);
    if message["from"] == event["nid"] || message["reject"] == true {
        return None;
    }
    let after = next(events, at, |_| true)?;
    let is_vote = message["type"] == "MsgVoteResp" && events[after]["name"] == "BecomeLeader";
    let commits = |event: &Value| number(event, "/state/commit");
    let is_commit = message["type"] == "MsgAppResp" && events[after]["name"] == "Commit";
    let is_commit = is_commit && commits(&events[after]) > commits(event);
    (is_vote || is_commit).then_some(after)
}

#[test]
fn missing_vote_or_acknowledgement_breaks_the_quorum() {
    check_majorities(&simulated::traces());
}

pub(crate) fn check_majorities(traces: &[EtcdRaftTrace]) {
    for trace in traces {
        let events = events(&trace.text);
        let mut run = CheckerAfterTracePrefix::default();
        let mut sites = 0;
        for (at, event) in events.iter().enumerate() {
            if let Some(line) = line_needing_quorum(&events, at) {
                sites += 1;
                let violation_line = run.clone().violation_line(at + 1, &events);
                assert_eq!(violation_line, Some(line as u64 + 1), "{}:{}", trace.name, at + 1);
            }
            run.push(at, event).expect("a correct run");
        }
        assert!(sites > 20, "{sites} places in {}", trace.name);
    }
}

#[test]
fn nobody_votes_for_a_candidate_whose_log_is_behind() {
    check_election_restriction(&simulated::traces());
}

pub(crate) fn check_election_restriction(traces: &[EtcdRaftTrace]) {
    let mut sites = 0;
    for trace in traces {
        let events = events(&trace.text);
        let mut run = CheckerAfterTracePrefix::default();
        for (at, event) in events.iter().enumerate() {
            // The response is the node's next line, except for a term change. An unanswered request
            // may be followed by a duplicate that is answered.
            let answers = |event: &Value| event["name"] != "BecomeFollower";
            let answer = next(&events, at, answers).filter(|answer| {
                let (asked, answer) = (&event["msg"], &events[*answer]["msg"]);
                event["name"] == "ReceiveRequestVoteRequest"
                    && (&answer["type"], &answer["from"]) == (&json!("MsgVoteResp"), &event["nid"])
                    && (&asked["from"], &asked["term"]) == (&answer["to"], &answer["term"])
                    && answer["reject"] == false
            });
            if let Some(answer) = answer {
                sites += 1;
                let behind = with(event, "/msg/logTerm", 0).expect("a request");
                let mut other = run.clone();
                other.push(at, &behind).expect("nothing is wrong so far");
                let violation_line = other.violation_line(at + 1, &events);
                let expected = Some(answer as u64 + 1);
                assert_eq!(violation_line, expected, "{}:{}", trace.name, at + 1);
            }
            run.push(at, event).expect("a correct run");
        }
    }
    assert!(sites > 20, "{sites} places");
}
