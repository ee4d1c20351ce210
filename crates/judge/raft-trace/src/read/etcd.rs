//! Parses the events that etcd-io/raft logs when built with the tag `with_tla`.
//!
//! The trace shows messages when they are queued, not when they leave, so a crash may undo any that
//! nobody has received.

use crate::event::{
    Message, MessageBody, NodeBitSet, RaftEvent, RaftEventKind, RaftState, Role, TraceLocation,
};
use crate::node_names::{NodeNames, intern_node};
use crate::read::json_scanner::JsonScanner;
use crate::read::voters::ParsedVoterSetCache;

/// The fields of an etcd trace event that the rules need.
#[derive(Default)]
struct EtcdTraceEventFields<'a> {
    name: &'a [u8],
    node: &'a [u8],
    term: u64,
    vote: &'a [u8],
    commit: u64,
    role: &'a [u8],
    last: u64,
    voters: &'a [u8],
    message: Option<EtcdMessageFields<'a>>,
}

#[derive(Default)]
struct EtcdMessageFields<'a> {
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

/// A parser of etcd's trace events, with the state that it keeps between lines.
#[derive(Clone, Debug, Default)]
pub(crate) struct EtcdRaftTraceParser {
    /// The nodes that are starting and have not loaded their state yet.
    starting: NodeBitSet,
    /// The nodes that have appeared in the trace.
    seen: NodeBitSet,
}

impl EtcdRaftTraceParser {
    /// Parses the `event` field of a line of an etcd trace into a Raft event. Returns `None` for an
    /// event that should be skipped, such as one during a node's start.
    pub(crate) fn read(
        &mut self,
        scan: &mut JsonScanner<'_>,
        line: TraceLocation,
        names: &mut NodeNames,
        voters: &mut ParsedVoterSetCache,
    ) -> Result<Option<RaftEvent>, String> {
        let Some(raw) = event(scan) else {
            return Err(format!("the value of `{}` is not one of etcd's events", scan.field()));
        };
        let node = intern_node(names, raw.node)?;
        let state = RaftState {
            term: raw.term,
            vote: if raw.vote == b"0" { None } else { Some(intern_node(names, raw.vote)?) },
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
        let is_first = self.seen & node.singleton() == 0;
        self.seen |= node.singleton();
        let what = match (raw.name, raw.message) {
            // The trace starts during a restart, before the term and the commit index are loaded.
            (b"ApplyConfChange", _) if is_first && raw.term == 0 => return Ok(None),
            (b"InitState", _) => {
                self.starting |= node.singleton();
                return Ok(None);
            }
            (b"BecomeFollower", _) if self.starting & node.singleton() != 0 => {
                self.starting &= !node.singleton();
                RaftEventKind::Start
            }
            _ if self.starting & node.singleton() != 0 => return Ok(None),
            // The trace starts within a step, whose cause is missing and whose effects follow.
            (b"BecomeFollower", _) if is_first && raw.term > 0 => return Ok(None),
            (name, Some(message)) => match message.read(names)? {
                Some(message) if name.starts_with(b"Send") => RaftEventKind::Send(message),
                Some(message) if name.starts_with(b"Receive") => RaftEventKind::Receive(message),
                _ => RaftEventKind::Step,
            },
            _ => RaftEventKind::Step,
        };
        Ok(Some(RaftEvent { line, node, kind: what, state }))
    }
}

fn event<'a>(scan: &mut JsonScanner<'a>) -> Option<EtcdTraceEventFields<'a>> {
    let mut raw = EtcdTraceEventFields::default();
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

fn message<'a>(scan: &mut JsonScanner<'a>) -> Option<EtcdMessageFields<'a>> {
    let mut raw = EtcdMessageFields::default();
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
            b"reject" => raw.is_rejected = scan.boolean()?,
            _ => drop(scan.skip()?),
        }
        Some(())
    })?;
    Some(raw)
}

impl EtcdMessageFields<'_> {
    /// Converts the fields of a message in an etcd trace to a Raft message, or returns `None` if
    /// the checker ignores its type.
    fn read(&self, names: &mut NodeNames) -> Result<Option<Message>, String> {
        let body = match self.kind {
            b"MsgVote" => MessageBody::RequestVote { last: self.index, last_term: self.log_term },
            b"MsgVoteResp" => MessageBody::Vote { granted: !self.is_rejected },
            b"MsgApp" => MessageBody::Append {
                prev_index: self.index,
                prev_term: self.log_term,
                entries: self.entries,
                commit: self.commit,
            },
            b"MsgHeartbeat" => MessageBody::Heartbeat { commit: self.commit },
            // For a snapshot, the `entries` field holds its last index.
            b"MsgSnap" => MessageBody::Snapshot { last: self.entries },
            b"MsgAppResp" if self.is_rejected => MessageBody::AppendRejected,
            b"MsgAppResp" => MessageBody::AppendAccepted { match_index: self.index },
            b"MsgHeartbeatResp" => MessageBody::HeartbeatResponse,
            _ => return Ok(None),
        };
        let (from, to) = (intern_node(names, self.from)?, intern_node(names, self.to)?);
        Ok(Some(Message { from, to, term: self.term, body }))
    }
}
