//! One wrong field or one missing line, at every place of a correct run where it can be: each is
//! found, at the line where the run departs.

use std::collections::BTreeMap;

use quorate_raft_trace::{Checker, Event, Line, Lines, Violation};
use serde_json::{Value, json};

use crate::simulated;
use crate::trace::Trace;

/// The number of lines after the damage within which it has to be found.
const SOON: usize = 400;

/// A line, and what is around it.
struct Place<'a> {
    /// The whole run.
    events: &'a [Value],
    /// The number of the line, from 0.
    at: usize,
    /// The event.
    event: &'a Value,
    /// The last event of the same node in the same life; `None` in the first lines of a life.
    before: Option<&'a Value>,
}

/// The damage that can be done to a line: the event as it is then.
type Damage = fn(&Place<'_>) -> Option<Value>;

fn number(event: &Value, field: &str) -> u64 {
    event.pointer(field).and_then(Value::as_u64).unwrap_or_default()
}

fn word<'v>(event: &'v Value, field: &str) -> &'v str {
    event.pointer(field).and_then(Value::as_str).unwrap_or_default()
}

fn with(event: &Value, field: &str, value: impl Into<Value>) -> Option<Value> {
    let mut event = event.clone();
    *event.pointer_mut(field)? = value.into();
    Some(event)
}

fn is_led(place: &Place<'_>) -> bool {
    word(place.event, "/role") == "StateLeader"
}

/// True if a field is the same as in the node's last event.
fn is_kept(place: &Place<'_>, field: &str) -> bool {
    place.before.is_some_and(|before| before.pointer(field) == place.event.pointer(field))
}

/// True if the node knows members, so that it needs others to lead.
fn has_voters(place: &Place<'_>) -> bool {
    place.event["conf"][0].as_array().is_some_and(|voters| voters.len() > 1)
}

/// True if the node has just received entries: then its log and its commit index may change.
fn may_change(place: &Place<'_>) -> bool {
    place.before.is_some_and(|before| before["name"] == "ReceiveAppendEntriesRequest")
}

fn second_vote(place: &Place<'_>) -> Option<Value> {
    let vote = word(place.event, "/state/vote");
    let other = if vote == "1" { "2" } else { "1" };
    let may = place.before.is_some() && vote != "0";
    may.then(|| with(place.event, "/state/vote", other))?
}

fn second_answer(place: &Place<'_>) -> Option<Value> {
    let (event, message) = (place.event, &place.event["msg"]);
    let voted = word(event, "/state/vote");
    let may = event["name"] == "SendRequestVoteResponse" && message["reject"] == true;
    (may && voted != "0").then(|| with(event, "/msg/reject", false))?
}

fn second_leader(place: &Place<'_>) -> Option<Value> {
    let may = place.before.is_some() && !is_led(place) && has_voters(place);
    may.then(|| with(place.event, "/role", "StateLeader"))?
}

fn earlier_term(place: &Place<'_>) -> Option<Value> {
    let term = number(place.event, "/state/term");
    let may = is_kept(place, "/state/term") && term > 0;
    may.then(|| with(place.event, "/state/term", term - 1))?
}

fn earlier_commit(place: &Place<'_>) -> Option<Value> {
    let commit = number(place.event, "/state/commit");
    let may = is_kept(place, "/state/commit") && commit > 0;
    may.then(|| with(place.event, "/state/commit", commit - 1))?
}

fn commit_beyond_log(place: &Place<'_>) -> Option<Value> {
    place.before?;
    with(place.event, "/state/commit", number(place.event, "/log") + 1)
}

/// A leader commits as soon as it may: one entry more is always one too many.
fn early_commit(place: &Place<'_>) -> Option<Value> {
    let commit = number(place.event, "/state/commit");
    let may = is_led(place) && place.before.is_some() && commit < number(place.event, "/log");
    may.then(|| with(place.event, "/state/commit", commit + 1))?
}

fn untold_commit(place: &Place<'_>) -> Option<Value> {
    let commit = number(place.event, "/state/commit");
    let may = !is_led(place) && is_kept(place, "/state/commit") && has_voters(place);
    let may = may && !may_change(place) && commit < number(place.event, "/log");
    may.then(|| with(place.event, "/state/commit", commit + 1))?
}

fn shorter_log(place: &Place<'_>) -> Option<Value> {
    let log = number(place.event, "/log");
    (is_kept(place, "/log") && log > 0).then(|| with(place.event, "/log", log - 1))?
}

fn leader_cuts(place: &Place<'_>) -> Option<Value> {
    if is_led(place) { shorter_log(place) } else { None }
}

fn follower_loses(place: &Place<'_>) -> Option<Value> {
    if is_led(place) { None } else { shorter_log(place) }
}

fn entry_from_nowhere(place: &Place<'_>) -> Option<Value> {
    let may = !is_led(place) && is_kept(place, "/log") && has_voters(place);
    let may = may && !may_change(place);
    may.then(|| with(place.event, "/log", number(place.event, "/log") + 1))?
}

fn acknowledged_beyond_log(place: &Place<'_>) -> Option<Value> {
    let message = &place.event["msg"];
    let may = place.event["name"] == "SendAppendEntriesResponse" && message["type"] == "MsgAppResp";
    let may = may && message["reject"] == false;
    may.then(|| with(place.event, "/msg/index", number(place.event, "/log") + 1))?
}

fn sent_beyond_log(place: &Place<'_>) -> Option<Value> {
    let may = place.event["name"] == "SendAppendEntriesRequest";
    let may = may && place.event["msg"]["type"] == "MsgApp";
    may.then(|| with(place.event, "/msg/entries", number(place.event, "/log") + 1))?
}

fn wrong_term_of_entry(place: &Place<'_>) -> Option<Value> {
    let may = place.event["name"] == "SendAppendEntriesRequest";
    let may =
        may && place.event["msg"]["type"] == "MsgApp" && number(place.event, "/msg/index") > 0;
    may.then(|| with(place.event, "/msg/logTerm", number(place.event, "/msg/logTerm") + 1))?
}

fn promised_commit(place: &Place<'_>) -> Option<Value> {
    let may = place.event["name"] == "SendAppendEntriesRequest";
    let may = may && place.event["msg"]["type"] != "MsgSnap";
    may.then(|| with(place.event, "/msg/commit", number(place.event, "/state/commit") + 1))?
}

fn candidate_in_old_term(place: &Place<'_>) -> Option<Value> {
    let term = number(place.event, "/state/term");
    let may = place.event["name"] == "BecomeCandidate";
    let may = may && place.before.is_some_and(|before| before["role"] != "StateCandidate");
    may.then(|| with(place.event, "/state/term", term - 1))?
}

fn candidate_for_another(place: &Place<'_>) -> Option<Value> {
    let other = if place.event["nid"] == "1" { "2" } else { "1" };
    let may = place.event["name"] == "BecomeCandidate";
    may.then(|| with(place.event, "/state/vote", other))?
}

fn acknowledgement_from_nowhere(place: &Place<'_>) -> Option<Value> {
    let may = place.event["name"] == "ReceiveAppendEntriesResponse" && is_led(place);
    let may = may && place.event["msg"]["type"] == "MsgAppResp";
    let may = may && place.event["msg"]["reject"] == false;
    may.then(|| with(place.event, "/msg/index", number(place.event, "/log") + 1))?
}

/// True if somebody received an answer of the node in its term, and the node has heard from that
/// one what it can only have said since.
fn was_heard(place: &Place<'_>, is_this: impl Fn(&Value) -> bool) -> bool {
    let (node, term) = (&place.event["nid"], &place.event["state"]["term"]);
    let earlier = &place.events[..place.at];
    let reaches = |one: &Value| number(one, "/index") + number(one, "/entries");
    earlier.iter().enumerate().any(|(at, event)| {
        let message = &event["msg"];
        let is_answer = event["name"]
            .as_str()
            .is_some_and(|name| name.starts_with("Receive") && name.ends_with("Response"));
        let is_answer = is_answer && message["from"] == *node && message["term"] == *term;
        let is_later = |later: &Value| {
            let said = &later["msg"];
            later["name"] == "ReceiveAppendEntriesRequest"
                && later["nid"] == *node
                && (&said["from"], &said["term"]) == (&event["nid"], term)
                && said["type"] != "MsgSnap"
                && (event["role"] == "StateCandidate"
                    || number(said, "/commit") > number(event, "/state/commit")
                    || reaches(said) > number(event, "/log"))
        };
        is_answer
            && is_this(message)
            && (event["nid"] == *node || earlier[at..].iter().any(is_later))
    })
}

fn starts(place: &Place<'_>) -> bool {
    let is_own = |event: &&Value| event["nid"] == place.event["nid"];
    let mut earlier = place.events[..place.at].iter().rev().filter(is_own);
    let begins = earlier.find(|event| event["name"] != "ApplyConfChange");
    place.event["name"] == "BecomeFollower" && begins.is_some_and(|one| one["name"] == "InitState")
}

fn forgotten_vote(place: &Place<'_>) -> Option<Value> {
    let is_vote = |one: &Value| one["type"] == "MsgVoteResp" && one["reject"] == false;
    let may = starts(place) && was_heard(place, is_vote);
    may.then(|| with(place.event, "/state/vote", "0"))?
}

fn forgotten_term(place: &Place<'_>) -> Option<Value> {
    let may = starts(place) && was_heard(place, |one| one["type"] != "MsgHeartbeatResp");
    may.then(|| with(place.event, "/state/term", number(place.event, "/state/term") - 1))?
}

fn forgotten_entry(place: &Place<'_>) -> Option<Value> {
    let log = number(place.event, "/log");
    let stored = |one: &Value| {
        one["type"] == "MsgAppResp" && one["reject"] == false && number(one, "/index") == log
    };
    (starts(place) && was_heard(place, stored)).then(|| with(place.event, "/log", log - 1))?
}

const ALL: &[(&str, Damage)] = &[
    ("a second vote", second_vote),
    ("a second answer to candidates", second_answer),
    ("a leader without votes", second_leader),
    ("a term that goes back", earlier_term),
    ("a commit index that goes back", earlier_commit),
    ("a commit beyond the log", commit_beyond_log),
    ("a commit without a majority", early_commit),
    ("a commit that no leader told", untold_commit),
    ("a leader that cuts its log", leader_cuts),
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

/// A run up to some line.
#[derive(Clone, Default)]
struct Run {
    checker: Checker,
    lines: Lines,
}

impl Run {
    fn push(&mut self, number: usize, event: &Value) -> Result<(), Box<Violation>> {
        let text = json!({ "event": event }).to_string();
        let line = Line { file: 0, number: number as u64 + 1 };
        let names = self.checker.names_mut();
        let event: Option<Event> = self.lines.read(text.as_bytes(), line, names).expect("an event");
        event.map_or(Ok(()), |event| self.checker.push(event))
    }

    /// The number of the line at which a run departs that goes on like this.
    fn departs(mut self, from: usize, events: &[Value]) -> Option<u64> {
        for (number, event) in events.iter().enumerate().skip(from).take(SOON) {
            if let Err(violation) = self.push(number, event) {
                return Some(violation.event.line.number);
            }
        }
        let violation = self.checker.finish().err()?;
        Some(violation.event.line.number)
    }
}

/// The events of a log, in order.
fn events(text: &str) -> Vec<Value> {
    let lines = text.lines().map(|line| serde_json::from_str::<Value>(line).expect("a line"));
    lines.filter_map(|mut line| line.get_mut("event").map(Value::take)).collect()
}

#[test]
fn each_damage_is_found() {
    check_damage(&simulated::traces(), 11);
}

/// Does each damage at one place of so many, and expects it to be found there.
pub(crate) fn check_damage(traces: &[Trace], every: usize) {
    let mut found: BTreeMap<&str, (usize, Vec<String>)> = BTreeMap::new();
    for trace in traces {
        let events = events(&trace.text);
        let mut run = Run::default();
        let mut last: BTreeMap<&str, &Value> = BTreeMap::new();
        for (at, event) in events.iter().enumerate() {
            let node = word(event, "/nid");
            if event["name"] == "InitState" {
                last.remove(node);
            }
            let place = Place { events: &events, at, event, before: last.get(node).copied() };
            for (name, damage) in ALL {
                let Some(damaged) = damage(&place) else { continue };
                let (count, missed) = found.entry(name).or_default();
                *count += 1;
                if *count % every != 0 && *count > 5 {
                    continue;
                }
                let mut other = run.clone();
                let departs = match other.push(at, &damaged) {
                    Err(violation) => Some(violation.event.line.number),
                    Ok(()) => other.departs(at + 1, &events),
                };
                if departs != Some(at as u64 + 1) {
                    missed.push(format!("{}:{}: {departs:?} {damaged}", trace.name, at + 1));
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

/// The next line of the same node that is like this, from a line on.
fn next(events: &[Value], from: usize, is_it: impl Fn(&Value) -> bool) -> Option<usize> {
    let node = &events[from]["nid"];
    let own = |at: &usize| events[*at]["nid"] == *node;
    (from + 1..events.len()).filter(own).find(|at| is_it(&events[*at]))
}

/// The line at which a run departs if this one is missing, because a majority needed it.
fn needed(events: &[Value], at: usize) -> Option<usize> {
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
fn no_majority_lacks_a_vote_or_an_acknowledgement() {
    check_majorities(&simulated::traces());
}

pub(crate) fn check_majorities(traces: &[Trace]) {
    for trace in traces {
        let events = events(&trace.text);
        let mut run = Run::default();
        let mut places = 0;
        for (at, event) in events.iter().enumerate() {
            if let Some(line) = needed(&events, at) {
                places += 1;
                let departs = run.clone().departs(at + 1, &events);
                assert_eq!(departs, Some(line as u64 + 1), "{}:{}", trace.name, at + 1);
            }
            run.push(at, event).expect("a correct run");
        }
        assert!(places > 20, "{places} places in {}", trace.name);
    }
}

#[test]
fn nobody_votes_for_a_candidate_whose_log_is_behind() {
    check_election_restriction(&simulated::traces());
}

pub(crate) fn check_election_restriction(traces: &[Trace]) {
    let mut places = 0;
    for trace in traces {
        let events = events(&trace.text);
        let mut run = Run::default();
        for (at, event) in events.iter().enumerate() {
            // The answer is the node's next line, but for a change of its term. A request that
            // has none may be followed by a duplicate that has one.
            let answers = |event: &Value| event["name"] != "BecomeFollower";
            let answer = next(&events, at, answers).filter(|answer| {
                let (asked, answer) = (&event["msg"], &events[*answer]["msg"]);
                event["name"] == "ReceiveRequestVoteRequest"
                    && (&answer["type"], &answer["from"]) == (&json!("MsgVoteResp"), &event["nid"])
                    && (&asked["from"], &asked["term"]) == (&answer["to"], &answer["term"])
                    && answer["reject"] == false
            });
            if let Some(answer) = answer {
                places += 1;
                let behind = with(event, "/msg/logTerm", 0).expect("a request");
                let mut other = run.clone();
                other.push(at, &behind).expect("nothing is wrong so far");
                let departs = other.departs(at + 1, &events);
                let expected = Some(answer as u64 + 1);
                assert_eq!(departs, expected, "{}:{}", trace.name, at + 1);
            }
            run.push(at, event).expect("a correct run");
        }
    }
    assert!(places > 20, "{places} places");
}
