//! The events that any implementation can write: `docs/implementers.md` describes them.

use crate::event::{Body, Event, Line, Message, Role, State, What};
use crate::names::{Names, named};
use crate::read::scan::Scan;
use crate::read::voters::Voters;

/// The fields that are read of a line.
#[derive(Default)]
struct Raw<'a> {
    node: Option<&'a [u8]>,
    event: &'a [u8],
    term: Option<u64>,
    vote: Option<&'a [u8]>,
    role: Option<&'a [u8]>,
    log: Option<u64>,
    commit: Option<u64>,
    voters: &'a [u8],
    message: Option<RawMessage<'a>>,
}

/// A message, with the names of the paper.
#[derive(Default)]
struct RawMessage<'a> {
    kind: &'a [u8],
    from: Option<&'a [u8]>,
    to: Option<&'a [u8]>,
    term: Option<u64>,
    last_log_index: u64,
    last_log_term: u64,
    vote_granted: bool,
    prev_log_index: u64,
    prev_log_term: u64,
    entries: u64,
    leader_commit: u64,
    success: bool,
    match_index: u64,
    last_included_index: u64,
}

/// The event of a line.
pub(crate) fn read(
    text: &[u8],
    line: Line,
    names: &mut Names,
    voters: &mut Voters,
) -> Result<Event, String> {
    let mut scan = Scan::new(text);
    let Some(raw) = event(&mut scan) else {
        return Err(format!("the value of `{}` is not what it should be", scan.field()));
    };
    let node = named(names, given(raw.node, "node")?)?;
    let state = State {
        signed: None,
        term: given(raw.term, "term")?,
        vote: raw.vote.map(|name| named(names, name)).transpose()?,
        commit: given(raw.commit, "commit")?,
        last: given(raw.log, "log")?,
        role: match given(raw.role, "role")? {
            b"leader" => Role::Leader,
            b"candidate" => Role::Candidate,
            b"follower" => Role::Follower,
            other => return Err(unknown(other, "role", "follower, candidate, leader")),
        },
        voters: if raw.voters.is_empty() { [0, 0] } else { voters.read(raw.voters, names)? },
    };
    let mut message = || given(raw.message.as_ref(), "message")?.read(names);
    let what = match raw.event {
        b"start" => What::Start,
        b"state" => What::Step,
        b"send" => What::Send(message()?),
        b"receive" => What::Receive(message()?),
        other => return Err(unknown(other, "event", "start, state, send, receive")),
    };
    Ok(Event { line, node, what, state })
}

fn given<T>(value: Option<T>, name: &str) -> Result<T, String> {
    value.ok_or_else(|| format!("the field `{name}` is missing"))
}

fn unknown(word: &[u8], field: &str, known: &str) -> String {
    format!("`{}` is no value of `{field}`: use {known}", String::from_utf8_lossy(word))
}

fn event<'a>(scan: &mut Scan<'a>) -> Option<Raw<'a>> {
    let mut raw = Raw::default();
    scan.object(|scan, name| {
        match name {
            b"node" => raw.node = scan.name()?,
            b"event" => raw.event = scan.string()?,
            b"term" => raw.term = Some(scan.number()?),
            b"vote" => raw.vote = scan.name()?,
            b"role" => raw.role = Some(scan.string()?),
            b"log" => raw.log = Some(scan.number()?),
            b"commit" => raw.commit = Some(scan.number()?),
            b"voters" => raw.voters = scan.skip()?,
            b"message" => raw.message = Some(message(scan)?),
            _ => drop(scan.skip()?),
        }
        Some(())
    })?;
    Some(raw)
}

fn message<'a>(scan: &mut Scan<'a>) -> Option<RawMessage<'a>> {
    let mut raw = RawMessage::default();
    scan.object(|scan, name| {
        match name {
            b"type" => raw.kind = scan.string()?,
            b"from" => raw.from = scan.name()?,
            b"to" => raw.to = scan.name()?,
            b"term" => raw.term = Some(scan.number()?),
            b"last_log_index" => raw.last_log_index = scan.number()?,
            b"last_log_term" => raw.last_log_term = scan.number()?,
            b"vote_granted" => raw.vote_granted = scan.truth()?,
            b"prev_log_index" => raw.prev_log_index = scan.number()?,
            b"prev_log_term" => raw.prev_log_term = scan.number()?,
            b"entries" => raw.entries = scan.number()?,
            b"leader_commit" => raw.leader_commit = scan.number()?,
            b"success" => raw.success = scan.truth()?,
            b"match_index" => raw.match_index = scan.number()?,
            b"last_included_index" => raw.last_included_index = scan.number()?,
            _ => drop(scan.skip()?),
        }
        Some(())
    })?;
    Some(raw)
}

impl RawMessage<'_> {
    fn read(&self, names: &mut Names) -> Result<Message, String> {
        let body = match self.kind {
            b"request_vote" => {
                Body::RequestVote { last: self.last_log_index, last_term: self.last_log_term }
            }
            b"request_vote_reply" => Body::Vote { granted: self.vote_granted },
            b"append_entries" => Body::Append {
                before: self.prev_log_index,
                before_term: self.prev_log_term,
                entries: self.entries,
                commit: self.leader_commit,
            },
            b"install_snapshot" => Body::Snapshot { last: self.last_included_index },
            b"append_entries_reply" if self.success => Body::Stored { upto: self.match_index },
            b"append_entries_reply" => Body::Rejected,
            other => {
                let known = "request_vote, request_vote_reply, append_entries, \
                             append_entries_reply, install_snapshot";
                return Err(unknown(other, "type", known));
            }
        };
        let from = named(names, given(self.from, "from")?)?;
        let to = named(names, given(self.to, "to")?)?;
        Ok(Message { from, to, term: given(self.term, "term")?, body })
    }
}
