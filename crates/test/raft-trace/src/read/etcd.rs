//! The events that etcd-io/raft writes if it is built with the tag `with_tla`.
//!
//! Its log shows what a node is about to send, not what has left: whatever nobody has received may
//! be forgotten in a crash.

use crate::event::{Body, Event, Line, Message, Nodes, Role, State, What};
use crate::names::{Names, named};
use crate::read::scan::Scan;
use crate::read::voters::Voters;

/// The fields that are read of an event.
#[derive(Default)]
struct Raw<'a> {
    name: &'a [u8],
    node: &'a [u8],
    term: u64,
    vote: &'a [u8],
    commit: u64,
    role: &'a [u8],
    last: u64,
    voters: &'a [u8],
    message: Option<RawMessage<'a>>,
}

#[derive(Default)]
struct RawMessage<'a> {
    kind: &'a [u8],
    term: u64,
    from: &'a [u8],
    to: &'a [u8],
    entries: u64,
    log_term: u64,
    index: u64,
    commit: u64,
    is_rejected: bool,
}

/// The state that is kept from line to line.
#[derive(Clone, Debug, Default)]
pub(crate) struct Etcd {
    /// The nodes that are being created: their state is not loaded yet.
    starting: Nodes,
    /// The nodes that have had a line.
    seen: Nodes,
}

impl Etcd {
    /// The event that a line has as the value of `event`; `None` if it says nothing new.
    pub(crate) fn read(
        &mut self,
        scan: &mut Scan<'_>,
        line: Line,
        names: &mut Names,
        voters: &mut Voters,
    ) -> Result<Option<Event>, String> {
        let Some(raw) = event(scan) else {
            return Err(format!("the value of `{}` is not one of etcd's events", scan.field()));
        };
        let node = named(names, raw.node)?;
        let state = State {
            term: raw.term,
            vote: if raw.vote == b"0" { None } else { Some(named(names, raw.vote)?) },
            commit: raw.commit,
            last: raw.last,
            signed: None,
            role: match raw.role {
                b"StateLeader" => Role::Leader,
                b"StateCandidate" => Role::Candidate,
                b"StateFollower" | b"StatePreCandidate" => Role::Follower,
                other => {
                    let other = String::from_utf8_lossy(other);
                    return Err(format!("`{other}` is no role of a node"));
                }
            },
            voters: voters.read(raw.voters, names)?,
        };
        let is_first = self.seen & node.alone() == 0;
        self.seen |= node.alone();
        let what = match (raw.name, raw.message) {
            // The log begins during a restart, before the term and the commit index are loaded.
            (b"ApplyConfChange", _) if is_first && raw.term == 0 => return Ok(None),
            (b"InitState", _) => {
                self.starting |= node.alone();
                return Ok(None);
            }
            (b"BecomeFollower", _) if self.starting & node.alone() != 0 => {
                self.starting &= !node.alone();
                What::Start
            }
            _ if self.starting & node.alone() != 0 => return Ok(None),
            // The log begins within a step. Its cause is not shown, and its effects are to come.
            (b"BecomeFollower", _) if is_first && raw.term > 0 => return Ok(None),
            (name, Some(message)) => match message.read(names)? {
                Some(message) if name.starts_with(b"Send") => What::Send(message),
                Some(message) if name.starts_with(b"Receive") => What::Receive(message),
                _ => What::Step,
            },
            _ => What::Step,
        };
        Ok(Some(Event { line, node, what, state }))
    }
}

fn event<'a>(scan: &mut Scan<'a>) -> Option<Raw<'a>> {
    let mut raw = Raw::default();
    scan.object(|scan, name| {
        match name {
            b"name" => raw.name = scan.string()?,
            b"nid" => raw.node = scan.string()?,
            b"role" => raw.role = scan.string()?,
            b"log" => raw.last = scan.number()?,
            b"conf" => raw.voters = scan.skip()?,
            b"msg" => raw.message = Some(message(scan)?),
            b"state" => scan.object(|scan, name| {
                match name {
                    b"term" => raw.term = scan.number()?,
                    b"vote" => raw.vote = scan.string()?,
                    b"commit" => raw.commit = scan.number()?,
                    _ => drop(scan.skip()?),
                }
                Some(())
            })?,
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
            b"term" => raw.term = scan.number()?,
            b"from" => raw.from = scan.string()?,
            b"to" => raw.to = scan.string()?,
            b"entries" => raw.entries = scan.number()?,
            b"logTerm" => raw.log_term = scan.number()?,
            b"index" => raw.index = scan.number()?,
            b"commit" => raw.commit = scan.number()?,
            b"reject" => raw.is_rejected = scan.truth()?,
            _ => drop(scan.skip()?),
        }
        Some(())
    })?;
    Some(raw)
}

impl RawMessage<'_> {
    /// The message, if it is one of those that the rules are about.
    fn read(&self, names: &mut Names) -> Result<Option<Message>, String> {
        let body = match self.kind {
            b"MsgVote" => Body::RequestVote { last: self.index, last_term: self.log_term },
            b"MsgVoteResp" => Body::Vote { granted: !self.is_rejected },
            b"MsgApp" => Body::Append {
                before: self.index,
                before_term: self.log_term,
                entries: self.entries,
                commit: self.commit,
            },
            b"MsgHeartbeat" => Body::Heartbeat { commit: self.commit },
            // Its entries are the index up to which it reaches.
            b"MsgSnap" => Body::Snapshot { last: self.entries },
            b"MsgAppResp" if self.is_rejected => Body::Rejected,
            b"MsgAppResp" => Body::Stored { upto: self.index },
            b"MsgHeartbeatResp" => Body::Alive,
            _ => return Ok(None),
        };
        let (from, to) = (named(names, self.from)?, named(names, self.to)?);
        Ok(Some(Message { from, to, term: self.term, body }))
    }
}
