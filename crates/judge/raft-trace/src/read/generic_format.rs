//! Parses the generic trace format for any Raft implementation, described in
//! `docs/implementers.md`.

use crate::event::{
    Message, MessageBody, RaftEvent, RaftEventKind, RaftState, Role, TraceLocation,
};
use crate::node_names::{NodeNames, intern_node};
use crate::read::json_scanner::JsonScanner;
use crate::read::voters::ParsedVoterSetCache;

/// The fields of a line in the generic trace format.
#[derive(Default)]
struct GenericTraceEventFields<'a> {
    node: Option<&'a [u8]>,
    event: &'a [u8],
    term: Option<u64>,
    vote: Option<&'a [u8]>,
    role: Option<&'a [u8]>,
    log: Option<u64>,
    commit: Option<u64>,
    voters: &'a [u8],
    message: Option<GenericMessageFields<'a>>,
}

/// A Raft message as parsed from the generic trace format, with the field names of the Raft paper.
#[derive(Default)]
struct GenericMessageFields<'a> {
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

/// Parses a line in the generic trace format.
pub(crate) fn read(
    text: &[u8],
    line: TraceLocation,
    names: &mut NodeNames,
    voters: &mut ParsedVoterSetCache,
) -> Result<RaftEvent, String> {
    let mut scan = JsonScanner::new(text);
    let Some(raw) = event(&mut scan) else {
        return Err(format!("the value of `{}` is not what it should be", scan.field()));
    };
    let node = intern_node(names, required(raw.node, "node")?)?;
    let state = RaftState {
        signed: None,
        term: required(raw.term, "term")?,
        vote: raw.vote.map(|name| intern_node(names, name)).transpose()?,
        commit: required(raw.commit, "commit")?,
        last: required(raw.log, "log")?,
        role: match required(raw.role, "role")? {
            b"leader" => Role::Leader,
            b"candidate" => Role::Candidate,
            b"follower" => Role::Follower,
            other => return Err(unknown(other, "role", "follower, candidate, leader")),
        },
        voters: if raw.voters.is_empty() { [0, 0] } else { voters.read(raw.voters, names)? },
    };
    let mut message = || required(raw.message.as_ref(), "message")?.read(names);
    let what = match raw.event {
        b"start" => RaftEventKind::Start,
        b"state" => RaftEventKind::Step,
        b"send" => RaftEventKind::Send(message()?),
        b"receive" => RaftEventKind::Receive(message()?),
        other => return Err(unknown(other, "event", "start, state, send, receive")),
    };
    Ok(RaftEvent { line, node, kind: what, state })
}

fn required<T>(value: Option<T>, name: &str) -> Result<T, String> {
    value.ok_or_else(|| format!("the field `{name}` is missing"))
}

fn unknown(value: &[u8], field: &str, known: &str) -> String {
    format!("`{}` is no value of `{field}`: use {known}", String::from_utf8_lossy(value))
}

fn event<'a>(scan: &mut JsonScanner<'a>) -> Option<GenericTraceEventFields<'a>> {
    let mut raw = GenericTraceEventFields::default();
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

fn message<'a>(scan: &mut JsonScanner<'a>) -> Option<GenericMessageFields<'a>> {
    let mut raw = GenericMessageFields::default();
    scan.object(|scan, name| {
        match name {
            b"type" => raw.kind = scan.string()?,
            b"from" => raw.from = scan.name()?,
            b"to" => raw.to = scan.name()?,
            b"term" => raw.term = Some(scan.number()?),
            b"last_log_index" => raw.last_log_index = scan.number()?,
            b"last_log_term" => raw.last_log_term = scan.number()?,
            b"vote_granted" => raw.vote_granted = scan.boolean()?,
            b"prev_log_index" => raw.prev_log_index = scan.number()?,
            b"prev_log_term" => raw.prev_log_term = scan.number()?,
            b"entries" => raw.entries = scan.number()?,
            b"leader_commit" => raw.leader_commit = scan.number()?,
            b"success" => raw.success = scan.boolean()?,
            b"match_index" => raw.match_index = scan.number()?,
            b"last_included_index" => raw.last_included_index = scan.number()?,
            _ => drop(scan.skip()?),
        }
        Some(())
    })?;
    Some(raw)
}

impl GenericMessageFields<'_> {
    fn read(&self, names: &mut NodeNames) -> Result<Message, String> {
        let body = match self.kind {
            b"request_vote" => MessageBody::RequestVote {
                last: self.last_log_index,
                last_term: self.last_log_term,
            },
            b"request_vote_reply" => MessageBody::Vote { granted: self.vote_granted },
            b"append_entries" => MessageBody::Append {
                prev_index: self.prev_log_index,
                prev_term: self.prev_log_term,
                entries: self.entries,
                commit: self.leader_commit,
            },
            b"install_snapshot" => MessageBody::Snapshot { last: self.last_included_index },
            b"append_entries_reply" if self.success => {
                MessageBody::AppendAccepted { match_index: self.match_index }
            }
            b"append_entries_reply" => MessageBody::AppendRejected,
            other => {
                let known = "request_vote, request_vote_reply, append_entries, \
                             append_entries_reply, install_snapshot";
                return Err(unknown(other, "type", known));
            }
        };
        let from = intern_node(names, required(self.from, "from")?)?;
        let to = intern_node(names, required(self.to, "to")?)?;
        Ok(Message { from, to, term: required(self.term, "term")?, body })
    }
}
