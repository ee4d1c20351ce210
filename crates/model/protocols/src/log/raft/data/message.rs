//! The messages of Raft: see the table at the top of the protocol.

use alloc::format;
use alloc::string::String;
use alloc::sync::Arc;

use quorate_kernel::{Data, Process, Value};
use quorate_problems::{Change, Payload, Refusal};

use super::ids::{ReplyTo, RequestId};
use crate::log::batch;
use crate::log::pace::Pace;
use crate::log::raft::{ActiveConfig, Entry, LogId, Reply, Snapshot};

/// The entries that a candidate's log may lack, sent with a vote. An answer to PreVote has the
/// configuration only.
#[derive(Clone, Default, Data)]
pub struct MissingLog<C: Payload = Value> {
    /// The last entry of the voter's log.
    pub last: LogId,
    /// The latest configuration in it.
    pub active: ActiveConfig,
    /// The voter's snapshot, if it is ahead of the candidate's commit index.
    pub snapshot: Option<Arc<Snapshot<C>>>,
    /// The index of the first entry.
    pub first: u64,
    /// The log from there on.
    pub entries: Arc<[Entry<C>]>,
}

/// AppendEntries: entries to append, or a heartbeat if there are none.
#[derive(Clone, Data)]
pub struct AppendEntries<C: Payload = Value> {
    /// The leader's term.
    pub term: u32,
    /// The number that the answer returns.
    pub reply_to: ReplyTo,
    /// The entry before the new ones: prevLogIndex and prevLogTerm.
    pub prev: LogId,
    /// The entries.
    pub entries: Arc<[Entry<C>]>,
    /// The leader's commit index.
    pub commit: u64,
    /// The time to the next heartbeat.
    pub pace: Pace,
}

/// RequestVote, or PreVote.
#[derive(Clone, Copy, Data)]
pub struct VoteRequest {
    /// The term of the election.
    pub term: u32,
    /// True if it is a PreVote: nobody votes yet.
    pub pre: bool,
    /// True if the leader sent TimeoutNow, so that voters do not stick to it.
    pub called: bool,
    /// The last entry of the candidate's log: lastLogIndex and lastLogTerm.
    pub last: LogId,
    /// The candidate's commit index.
    pub commit: u64,
}

/// A message between two servers.
#[derive(Clone, Data)]
#[data(except(Message))]
pub enum Message<C: Payload = Value> {
    /// RequestVote, or PreVote before an election.
    RequestVote(VoteRequest),
    /// The answer to a RequestVote or PreVote.
    Vote {
        /// The term of the request if the vote is granted, and the voter's own if not.
        term: u32,
        /// True if it answers a PreVote.
        pre: bool,
        /// True if the vote is granted.
        granted: bool,
        /// The entries that the candidate lacks.
        missing: Option<Arc<MissingLog<C>>>,
    },
    /// AppendEntries.
    AppendEntries(AppendEntries<C>),
    /// AppendEntries or InstallSnapshot succeeded.
    AppendAccepted {
        /// The leader's term.
        term: u32,
        /// The number from the request.
        reply_to: ReplyTo,
        /// The last index at which the follower's log is known to match the leader's.
        through: u64,
        /// The follower's last applied index.
        applied: u64,
    },
    /// AppendEntries failed: the term is old, or the entry before the new ones does not match.
    AppendRejected {
        /// The follower's term.
        term: u32,
        /// The number from the request.
        reply_to: ReplyTo,
        /// The index before the rejected entries.
        at: u64,
        /// The term at that index in the follower's log, and the first index of that term; term 0
        /// and the first free index if the log is shorter.
        conflict: LogId,
    },
    /// InstallSnapshot: a snapshot in place of deleted entries.
    InstallSnapshot {
        /// The leader's term.
        term: u32,
        /// The number that the answer returns.
        reply_to: ReplyTo,
        /// The snapshot.
        snapshot: Arc<Snapshot<C>>,
    },
    /// Client commands for the leader; without any, a request for a session.
    Forward {
        /// The number of the first command.
        first: u32,
        /// The sender's session, or the last one that it had.
        session: u64,
        /// The commands.
        payloads: Arc<[C]>,
    },
    /// The result of commands that were sent again.
    Reply(Reply),
    /// Asks the leader from which index on a read may be served.
    ReadIndex(RequestId),
    /// The index from which on that read may be served.
    ReadIndexReply(RequestId, u64),
    /// Asks the leader of this term to transfer its leadership to the sender.
    TransferLeadership(u32),
    /// TimeoutNow of the leader of this term: start an election at once.
    TimeoutNow(u32),
    /// Asks the leader of this term for a change of the members.
    ChangeMembers(u32, RequestId, Change),
    /// The leader of this term has made the change, or refuses it.
    ChangeResult(u32, RequestId, Option<Refusal>),
    /// Asks who leads, with the last entry of the sender's log.
    FindLeader(LogId),
    /// The receiver was removed, or has no vote any more; with the last entry of the sender's log.
    Removed(LogId),
}

fn show<C: Payload>(append: &AppendEntries<C>, name: &dyn Fn(Value) -> String) -> String {
    let AppendEntries { term, prev, entries, commit, pace, .. } = append;
    let first = prev.index.saturating_add(1);
    let what = match &entries[..] {
        [] if *pace == Pace::Quiesce => return format!("quiesce {term}"),
        [] => return format!("heartbeat {term}, commit {commit}"),
        [Entry { members: Some(members), .. }] => {
            format!("{first} = members {}", members.shown().show())
        }
        [Entry { batch: None, .. }] => format!("{first} = no-op"),
        [Entry { batch: Some(batch), .. }] => {
            format!("{first} = {}", batch::show(&batch.payloads, name))
        }
        more => format!("{first}-{}", prev.index.saturating_add(more.len() as u64)),
    };
    format!("AppendEntries {term}: {what}")
}

impl<C: Payload> quorate_kernel::Message for Message<C> {
    fn label(&self, name: &dyn Fn(Value) -> String) -> String {
        match self {
            Self::RequestVote(VoteRequest { term, pre: true, .. }) => format!("PreVote {term}"),
            Self::RequestVote(VoteRequest { term, .. }) => format!("RequestVote {term}"),
            Self::Vote { term, granted: false, .. } => format!("no vote {term}"),
            Self::Vote { term, pre: true, .. } => format!("would vote {term}"),
            Self::Vote { term, missing: None, .. } => format!("vote {term}"),
            Self::Vote { term, missing: Some(missing), .. } => {
                format!("vote {term}, entries to {}", missing.last.index)
            }
            Self::AppendEntries(append) => show(append, name),
            Self::AppendAccepted { through, .. } => format!("matches to {through}"),
            Self::AppendRejected { at, .. } => format!("rejected after {at}"),
            Self::InstallSnapshot { term, snapshot, .. } => {
                format!("InstallSnapshot {term}, to {}", snapshot.last.index)
            }
            Self::Forward { payloads, .. } if payloads.is_empty() => "new session?".into(),
            Self::Forward { payloads, .. } => format!("command {}", batch::show(payloads, name)),
            Self::Reply(reply) => format!("command {} was executed", reply.last()),
            Self::ReadIndex(_) => "ReadIndex?".into(),
            Self::ReadIndexReply(_, index) => format!("ReadIndex {index}"),
            Self::TransferLeadership(term) => format!("TransferLeadership {term}"),
            Self::TimeoutNow(term) => format!("TimeoutNow {term}"),
            Self::ChangeMembers(_, _, change) => format!("change members {}?", change.show()),
            Self::ChangeResult(_, _, None) => "members changed".into(),
            Self::ChangeResult(_, _, Some(why)) => format!("members not changed: {}", why.text()),
            Self::FindLeader(_) => "who leads?".into(),
            Self::Removed(_) => "you were removed".into(),
        }
    }

    fn items(&self, _: Process) -> u64 {
        match self {
            Self::AppendEntries(append) => {
                append.entries.iter().map(|one| one.weight() as u64).sum()
            }
            Self::Forward { payloads, .. } => payloads.len().max(1) as u64,
            _ => 1,
        }
    }
}
