//! An event of a log, in the form that the rules read.

/// A node, by its place in [`Names`](crate::Names).
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Node(pub u8);

impl Node {
    /// The set that has only this node.
    pub(crate) fn alone(self) -> Nodes {
        1 << self.0
    }

    pub(crate) fn at(self) -> usize {
        usize::from(self.0)
    }
}

/// A set of nodes: one bit for each.
pub type Nodes = u128;

/// The place of an event in what was read.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub struct Line {
    /// The file, by its place among all files; 0 for the first.
    pub file: u16,
    /// The line of this file; 1 for the first.
    pub number: u64,
}

/// The part that a node plays in a term.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Role {
    /// A follower, or a node that asks whether it could win an election.
    #[default]
    Follower,
    /// A candidate.
    Candidate,
    /// A leader.
    Leader,
}

/// The state that a node writes of itself.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct State {
    /// Its term; 0 before the first.
    pub term: u64,
    /// The candidate for which it voted in this term.
    pub vote: Option<Node>,
    /// The index of the last entry that it knows to be committed; 0 if there is none.
    pub commit: u64,
    /// The index of the last entry of its log; 0 if it is empty.
    pub last: u64,
    /// In CCF, the index of its last signature: later entries count for nothing in elections.
    pub signed: Option<u64>,
    /// Its part.
    pub role: Role,
    /// The members that may vote. While members change there may be two such sets, and both have
    /// to agree; the second is empty otherwise. If both are empty, the members are not known.
    pub voters: [Nodes; 2],
}

impl State {
    /// True if the log shows a vote only where it is received, as that of CCF does.
    pub(crate) fn hides_votes(&self) -> bool {
        self.signed.is_some()
    }
}

/// A message between two nodes, or from a node to itself.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Message {
    /// The sender.
    pub from: Node,
    /// The receiver.
    pub to: Node,
    /// The sender's term.
    pub term: u64,
    /// The content.
    pub body: Body,
}

/// The content of a message.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Body {
    /// A candidate asks for a vote.
    RequestVote {
        /// The index of the last entry of its log.
        last: u64,
        /// The term of that entry.
        last_term: u64,
    },
    /// The answer to that.
    Vote {
        /// True if the receiver has the vote.
        granted: bool,
    },
    /// A leader sends entries, or none.
    Append {
        /// The index of the entry before the first that is sent.
        before: u64,
        /// The term of that entry.
        before_term: u64,
        /// The number of entries.
        entries: u64,
        /// The leader's commit index.
        commit: u64,
    },
    /// A leader sends no entries and says nothing of the log.
    Heartbeat {
        /// The index up to which the receiver may commit.
        commit: u64,
    },
    /// A leader sends its state instead of entries.
    Snapshot {
        /// The index of the last entry that the state covers.
        last: u64,
    },
    /// The answer to entries and to a snapshot.
    Stored {
        /// The index up to which the logs of both are the same, and stored.
        upto: u64,
    },
    /// The answer to entries that do not fit.
    Rejected,
    /// The answer to a heartbeat.
    Alive,
}

impl Body {
    /// True if only a leader sends it.
    pub(crate) fn is_leaders(self) -> bool {
        matches!(self, Self::Append { .. } | Self::Heartbeat { .. } | Self::Snapshot { .. })
    }
}

/// The event.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum What {
    /// The node starts, with the state that it had stored.
    Start,
    /// Something has changed in it, or nothing.
    Step,
    /// It has a message to send. What it says is stored before the message leaves.
    Send(Message),
    /// It receives a message, and has not handled it yet.
    Receive(Message),
}

/// An event of a log.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Event {
    /// The line.
    pub line: Line,
    /// The node that wrote it.
    pub node: Node,
    /// The event.
    pub what: What,
    /// The node's state at this moment.
    pub state: State,
}
