//! The implementation-independent form of Raft events that the rules check.

/// A node, identified by its index in [`NodeNames`](crate::NodeNames).
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct NodeId(pub u8);

impl NodeId {
    /// Returns the set that contains only this node.
    pub(crate) fn singleton(self) -> NodeBitSet {
        1 << self.0
    }

    pub(crate) fn index(self) -> usize {
        usize::from(self.0)
    }
}

/// A set of nodes as a bit mask.
pub type NodeBitSet = u128;

/// The file and line at which an event was read.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub struct TraceLocation {
    /// The index of the file among the run's files, from 0.
    pub file: u16,
    /// The line number, from 1.
    pub number: u64,
}

/// A node's Raft role in a term.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Role {
    /// A follower, or a pre-candidate in a PreVote round.
    #[default]
    Follower,
    /// The Raft role of a node that is requesting votes to become leader.
    Candidate,
    /// The Raft role of the node that won the term's election.
    Leader,
}

/// The Raft state that a node logs with each event.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct RaftState {
    /// The current term; 0 before the first.
    pub term: u64,
    /// The candidate voted for in the current term. It is `None` if the node has not voted, and
    /// always in CCF, which does not log it.
    pub vote: Option<NodeId>,
    /// The commit index; 0 if nothing is committed.
    pub commit: u64,
    /// The index of the last log entry; 0 if the log is empty.
    pub last: u64,
    /// In CCF, the index of the last signature entry; otherwise `None`. Elections ignore later
    /// entries.
    pub signed: Option<u64>,
    /// The node's Raft role: follower, candidate or leader.
    pub role: Role,
    /// The voters. During joint consensus there are two sets, each of which must have a majority;
    /// otherwise the second is empty. Both are empty if the configuration is unknown.
    pub voters: [NodeBitSet; 2],
}

impl RaftState {
    /// Returns whether this node's trace logs a vote only at the candidate that receives it, not at
    /// the voter, as CCF's does.
    pub(crate) fn hides_votes(&self) -> bool {
        self.signed.is_some()
    }
}

/// A message between two nodes, or from a node to itself.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Message {
    /// The node that sent the Raft message.
    pub from: NodeId,
    /// The node to which the Raft message is addressed.
    pub to: NodeId,
    /// The sender's term.
    pub term: u64,
    /// The message's type and arguments.
    pub body: MessageBody,
}

/// The type and arguments of a Raft message.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum MessageBody {
    /// A candidate asks for a vote.
    RequestVote {
        /// The index of the candidate's last log entry.
        last: u64,
        /// The term of the candidate's last log entry.
        last_term: u64,
    },
    /// The response to `RequestVote`.
    Vote {
        /// True if the vote is granted.
        granted: bool,
    },
    /// An AppendEntries request, possibly without entries.
    Append {
        /// The log index of the entry that precedes the new ones in an AppendEntries request
        /// (`prevLogIndex`).
        prev_index: u64,
        /// The term of the log entry that precedes the new ones in an AppendEntries request
        /// (`prevLogTerm`).
        prev_term: u64,
        /// The number of log entries in the AppendEntries request.
        entries: u64,
        /// The leader's commit index.
        commit: u64,
    },
    /// A heartbeat without entries or a log consistency check, as in etcd.
    Heartbeat {
        /// The commit index in a leader's heartbeat, up to which the follower may commit.
        commit: u64,
    },
    /// An InstallSnapshot request.
    Snapshot {
        /// The index of the last entry that the snapshot covers.
        last: u64,
    },
    /// A successful response to AppendEntries or InstallSnapshot.
    AppendAccepted {
        /// The index up to which the follower's durable log matches the leader's.
        match_index: u64,
    },
    /// A rejection of an AppendEntries request.
    AppendRejected,
    /// The response to a heartbeat.
    HeartbeatResponse,
}

impl MessageBody {
    /// Returns whether only a leader may send this message.
    pub(crate) fn is_from_leader(self) -> bool {
        matches!(self, Self::Append { .. } | Self::Heartbeat { .. } | Self::Snapshot { .. })
    }
}

/// The kind of a Raft event.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum RaftEventKind {
    /// The node starts or restarts from its stable storage.
    Start,
    /// The node logs its state after an internal step, which may have changed nothing.
    Step,
    /// The node queues a message, which leaves only after the state that it reflects is durable.
    Send(Message),
    /// The node receives a message, and has not handled it yet.
    Receive(Message),
}

/// One event of a Raft trace.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct RaftEvent {
    /// The location of the event in the trace.
    pub line: TraceLocation,
    /// The node that logged the event.
    pub node: NodeId,
    /// Whether the event is a start, an internal step, a send or a receipt, with its Raft message
    /// if it has one.
    pub kind: RaftEventKind,
    /// The Raft state that the node logged with this event.
    pub state: RaftState,
}
