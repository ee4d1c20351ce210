//! The messages of Raft. The parent module's comment has a table of their senders and receivers.

use alloc::format;
use alloc::string::String;
use alloc::sync::Arc;

use quorate_kernel::{Data, Process, Value};
use quorate_problems::{ChangeRefusal, MembershipChange, Payload};

use super::ids::{ReplyTag, RequestId};
use crate::log::batch;
use crate::log::heartbeat_backoff::HeartbeatMode;
use crate::log::raft::{ActiveClusterConfig, LogEntry, LogId, Snapshot};

/// The entries that a candidate's log may lack, which a voter sends with its vote. An answer to
/// PreVote carries only the voter's last entry id and cluster configuration.
#[derive(Clone, Default, Data)]
pub struct VoterLogSuffix<C: Payload = Value> {
    /// The term and index of the last entry of the voter's log.
    pub last: LogId,
    /// The latest configuration in the voter's log.
    pub active_config: ActiveClusterConfig,
    /// The voter's snapshot, if it is ahead of the candidate's commit index.
    pub snapshot: Option<Arc<Snapshot<C>>>,
    /// The log index of the first entry that the voter sends to the candidate.
    pub first: u64,
    /// The voter's log entries from index `first` on, which the candidate may lack.
    pub entries: Arc<[LogEntry<C>]>,
}

/// AppendEntries: entries to append, or a heartbeat if there are none.
#[derive(Clone, Data)]
pub struct AppendEntries<C: Payload = Value> {
    /// The leader's term.
    pub term: u32,
    /// The tag that the follower echoes in its reply, so that the leader can match the reply to
    /// this request.
    pub reply_to: ReplyTag,
    /// The entry before the new ones: prevLogIndex and prevLogTerm.
    pub prev: LogId,
    /// The log entries for the follower to append; none in a heartbeat.
    pub entries: Arc<[LogEntry<C>]>,
    /// The leader's commit index.
    pub commit: u64,
    /// The leader's hint of when its next heartbeat will come, if at all.
    pub pace: HeartbeatMode,
}

/// A candidate's request for a vote (RequestVote) or a pre-vote (PreVote).
#[derive(Clone, Copy, Data)]
pub struct VoteRequest {
    /// The term of the election.
    pub term: u32,
    /// True for a PreVote, which changes no term or vote.
    pub pre: bool,
    /// True if the leader triggered this election with TimeoutNow, so that voters do not ignore the
    /// request.
    pub transfer: bool,
    /// The last entry of the candidate's log: lastLogIndex and lastLogTerm.
    pub last: LogId,
    /// The candidate's commit index.
    pub commit: u64,
}

/// A message between two Raft servers.
#[derive(Clone, Data)]
#[data(except(Message))]
pub enum Message<C: Payload = Value> {
    /// A candidate's request for a vote (RequestVote), or for a pre-vote before an election
    /// (PreVote).
    RequestVote(VoteRequest),
    /// The answer to a RequestVote or PreVote.
    Vote {
        /// The term of the request if the vote is granted, and the voter's own if not.
        term: u32,
        /// True if this vote answers a PreVote instead of a RequestVote.
        pre: bool,
        /// True if the vote is granted.
        granted: bool,
        /// The voter's log entries that the candidate lacks, if the voter's log is more up to date.
        missing: Option<Arc<VoterLogSuffix<C>>>,
    },
    /// The leader's AppendEntries request: log entries to append, or a heartbeat if there are none.
    AppendEntries(AppendEntries<C>),
    /// A follower's reply that an AppendEntries or InstallSnapshot succeeded.
    AppendAccepted {
        /// The follower's term, which is also that of the leader whose request it accepted.
        term: u32,
        /// The tag echoed from the leader's request, by which the leader matches this reply to it.
        reply_to: ReplyTag,
        /// The last index at which the follower's log is known to match the leader's.
        through: u64,
        /// The follower's last applied index.
        applied: u64,
    },
    /// A follower's reply that a request failed: the term of an AppendEntries or InstallSnapshot is
    /// stale, or the entry before the new ones does not match.
    AppendRejected {
        /// The follower's term.
        term: u32,
        /// The tag echoed from the leader's request, by which the leader matches this rejection to
        /// it.
        reply_to: ReplyTag,
        /// The prevLogIndex of the rejected AppendEntries (the index before its entries), or 0 if
        /// the request's term was stale.
        at: u64,
        /// The follower's hint for backtracking: the term of its entry at the rejected
        /// prevLogIndex, and the first index of that term. It is term 0 and the first free index if
        /// the follower's log is shorter, and all 0 if the request's term was stale.
        conflict: LogId,
    },
    /// The leader's InstallSnapshot request, which sends a lagging follower a snapshot in place of
    /// compacted entries.
    InstallSnapshot {
        /// The leader's term.
        term: u32,
        /// The tag that the follower echoes in its reply, so that the leader can match the reply to
        /// this request.
        reply_to: ReplyTag,
        /// The leader's snapshot, which the follower is to install.
        snapshot: Arc<Snapshot<C>>,
    },
    /// Message that forwards client commands to the leader.
    Forward {
        /// The client's sequence number of the first forwarded command.
        first: u64,
        /// The client commands that are forwarded to the leader.
        payloads: Arc<[C]>,
    },
    /// Asks the leader for a read index: the index that must be applied before the read is served.
    ReadIndex(RequestId),
    /// The leader's reply to a ReadIndex request: the request's id, and the log index that must be
    /// applied before the read is served.
    ReadIndexReply(RequestId, u64),
    /// Asks the leader of this term to transfer its leadership to the sender.
    TransferLeadership(u32),
    /// Message by which the leader of this term hands over leadership: it tells the receiver to
    /// start an election at once.
    TimeoutNow(u32),
    /// Asks the leader of this term for a cluster membership change.
    ChangeMembers(u32, RequestId, MembershipChange),
    /// The leader's reply to a membership change request: its term, the request's id, and the
    /// reason for a refusal, or `None` if the change is made.
    ChangeResult(u32, RequestId, Option<ChangeRefusal>),
    /// Asks for the current leader. Carries the last entry of the sender's log.
    FindLeader(LogId),
    /// Tells the receiver that it was removed from the cluster, or is no longer a voter. Carries
    /// the id of the last entry of the sender's log.
    Removed(LogId),
    /// Forwards commands that the sender keeps in memory only, and may give up.
    Submit {
        /// The term of the only leader that may append the commands.
        term: u32,
        /// The sequence number of the sender's pending command before these, or 0 if it has none.
        after: u64,
        /// The sender's sequence number of the first command.
        first: u64,
        /// The commands, whose sequence numbers are consecutive.
        payloads: Arc<[C]>,
    },
}

fn append_label<C: Payload>(append: &AppendEntries<C>, name: &dyn Fn(Value) -> String) -> String {
    let AppendEntries { term, prev, entries, commit, pace, .. } = append;
    let first = prev.index.saturating_add(1);
    let what = match &entries[..] {
        [] if *pace == HeartbeatMode::Quiesce => return format!("quiesce (term {term})"),
        [] => return format!("heartbeat (term {term}, commit {commit})"),
        [LogEntry { members: Some(members), .. }] => {
            format!("entry {first} = members {}", members.to_membership().show())
        }
        [LogEntry { batch: None, .. }] => format!("entry {first} = no-op"),
        [LogEntry { batch: Some(batch), .. }] => {
            format!("entry {first} = {}", batch::show(&batch.payloads, name))
        }
        more => format!("entries {first}-{}", prev.index.saturating_add(more.len() as u64)),
    };
    format!("AppendEntries (term {term}): {what}")
}

impl<C: Payload> quorate_kernel::Message for Message<C> {
    fn label(&self, name: &dyn Fn(Value) -> String) -> String {
        match self {
            Self::RequestVote(VoteRequest { term, pre: true, .. }) => {
                format!("PreVote (term {term})")
            }
            Self::RequestVote(VoteRequest { term, .. }) => format!("RequestVote (term {term})"),
            Self::Vote { term, granted: false, .. } => format!("vote refused (term {term})"),
            Self::Vote { term, pre: true, .. } => format!("pre-vote (term {term})"),
            Self::Vote { term, missing: None, .. } => format!("vote (term {term})"),
            Self::Vote { term, missing: Some(missing), .. } => {
                format!("vote (term {term}) with entries up to {}", missing.last.index)
            }
            Self::AppendEntries(append) => append_label(append, name),
            Self::AppendAccepted { through, .. } => format!("ack up to entry {through}"),
            Self::AppendRejected { at, .. } => format!("reject (prevLogIndex {at})"),
            Self::InstallSnapshot { term, snapshot, .. } => {
                format!("InstallSnapshot (term {term}) up to entry {}", snapshot.last.index)
            }
            Self::Forward { payloads, .. } | Self::Submit { payloads, .. } => {
                format!("command {}", batch::show(payloads, name))
            }
            Self::ReadIndex(_) => "ReadIndex request".into(),
            Self::ReadIndexReply(_, index) => format!("ReadIndex {index}"),
            Self::TransferLeadership(term) => format!("TransferLeadership (term {term})"),
            Self::TimeoutNow(term) => format!("TimeoutNow (term {term})"),
            Self::ChangeMembers(_, _, change) => format!("membership change {}", change.show()),
            Self::ChangeResult(_, _, None) => "members changed".into(),
            Self::ChangeResult(_, _, Some(reason)) => {
                format!("members not changed: {}", reason.text())
            }
            Self::FindLeader(_) => "leader query".into(),
            Self::Removed(_) => "removal notice".into(),
        }
    }

    fn items(&self, _: Process) -> u64 {
        match self {
            Self::AppendEntries(append) => {
                append.entries.iter().map(|one| one.weight() as u64).sum()
            }
            Self::Forward { payloads, .. } | Self::Submit { payloads, .. } => {
                payloads.len().max(1) as u64
            }
            _ => 1,
        }
    }
}
