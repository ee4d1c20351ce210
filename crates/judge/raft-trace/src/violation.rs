//! Violations of Raft's rules, and descriptions of events for reporting them.

use crate::event::{Message, MessageBody, NodeId, RaftEvent, RaftEventKind, Role};
use crate::node_names::NodeNames;

/// A rule that an event of a Raft trace can violate: a rule of Quorate's own `raft` protocol, or a
/// safety property of a replicated log.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum RaftRule {
    /// A node's term never decreases, even across a crash.
    Term,
    /// A candidate starts a new term and votes for itself.
    Campaign,
    /// A node votes at most once per term, and persists the vote before sending it.
    Vote,
    /// A node never votes for a candidate whose log is less up to date.
    UpToDate,
    /// A leader has the votes of a majority.
    Lead,
    /// A leader only appends to its log, and sends only entries that it has.
    Append,
    /// A follower appends only the leader's entries, and removes only those that conflict with
    /// them.
    Store,
    /// A follower rejects entries that fail the log consistency check.
    Refuse,
    /// A leader commits an entry of its term that a majority has stored.
    Commit,
    /// A follower commits only what a leader has told it is committed.
    FollowerCommit,
    /// Every received message was sent before.
    Sent,
    /// Each term has at most one leader.
    ElectionSafety,
    /// A leader has every entry committed in earlier terms.
    LeaderCompleteness,
    /// The commit index never decreases, and never exceeds the log.
    MonotoneCommit,
    /// Acknowledged entries survive a crash. A lost vote or term is reported under `Vote` or
    /// `Term`.
    Durability,
    /// Nodes commit the same entries.
    LogAgreement,
}

impl RaftRule {
    /// All rules of Raft against which a trace is checked.
    pub const ALL: [Self; 16] = [
        Self::Term,
        Self::Campaign,
        Self::Vote,
        Self::UpToDate,
        Self::Lead,
        Self::Append,
        Self::Store,
        Self::Refuse,
        Self::Commit,
        Self::FollowerCommit,
        Self::Sent,
        Self::ElectionSafety,
        Self::LeaderCompleteness,
        Self::MonotoneCommit,
        Self::Durability,
        Self::LogAgreement,
    ];

    /// Returns the name under which Quorate's protocol catalogue states this Raft rule in full.
    /// `no-creation` is the property of links that all protocols rely on.
    pub fn name(self) -> &'static str {
        match self {
            Self::Term => "5.1 term",
            Self::Campaign => "5.2 stand",
            Self::Vote => "5.2 vote",
            Self::UpToDate => "5.4.1 log",
            Self::Lead => "5.2 lead",
            Self::Append => "5.3 append",
            Self::Store => "5.3 store",
            Self::Refuse => "5.3 refuse",
            Self::Commit => "5.4.2 commit",
            Self::FollowerCommit => "5.3 heard",
            Self::Sent => "no-creation",
            Self::ElectionSafety => "election-safety",
            Self::LeaderCompleteness => "leader-completeness",
            Self::MonotoneCommit => "monotone-commit",
            Self::Durability => "durability",
            Self::LogAgreement => "log-agreement",
        }
    }
}

/// An event that violates a rule of Raft, with its explanation.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Violation {
    /// The rule of Raft that the trace violates.
    pub rule: RaftRule,
    /// The trace event that violates the rule of Raft.
    pub event: RaftEvent,
    /// A one-sentence description of how the event violates the rule of Raft.
    pub description: String,
    /// The other trace events that led to the violation, sorted by file and line.
    pub causes: Vec<RaftEvent>,
}

/// The result of checking a trace event against a rule of Raft: success, or the violation found.
pub(crate) type CheckResult = Result<(), Box<Violation>>;

/// Returns a violation of `rule` by `event`, with the known `causes` sorted by file and line.
pub(crate) fn violation(
    rule: RaftRule,
    event: &RaftEvent,
    description: String,
    causes: impl IntoIterator<Item = Option<RaftEvent>>,
) -> CheckResult {
    let mut causes: Vec<RaftEvent> = causes.into_iter().flatten().collect();
    causes.retain(|cause| cause.line != event.line);
    causes.sort_by_key(|cause| cause.line);
    causes.dedup_by_key(|cause| cause.line);
    Err(Box::new(Violation { rule, event: *event, description, causes }))
}

/// Describes an event as a phrase that follows the node's name.
pub fn describe(event: &RaftEvent, names: &NodeNames) -> String {
    let state = &event.state;
    match event.kind {
        RaftEventKind::Start => format!(
            "starts in term {}, with {}",
            state.term,
            counted(state.last, "entry", "entries")
        ),
        RaftEventKind::Send(message) => describe_send(&message, names),
        RaftEventKind::Receive(message) if message.from == message.to => match message.body {
            MessageBody::AppendAccepted { match_index: upto } => {
                format!("has stored its log up to {upto}")
            }
            _ => format!("has stored its {}", describe_message(&message, names)),
        },
        RaftEventKind::Receive(message) => {
            format!(
                "receives from {}: {}",
                names.name(message.from),
                describe_message(&message, names)
            )
        }
        RaftEventKind::Step => {
            let role = match state.role {
                Role::Leader => "leads",
                Role::Candidate => "is a candidate",
                Role::Follower => "follows",
            };
            format!(
                "{role} in term {}, has {}, has committed {}",
                state.term,
                counted(state.last, "entry", "entries"),
                state.commit
            )
        }
    }
}

fn describe_send(message: &Message, names: &NodeNames) -> String {
    if message.from == message.to {
        return match message.body {
            MessageBody::AppendAccepted { match_index: upto } => {
                format!("stores its log up to {upto}")
            }
            _ => format!("stores its {}", describe_message(message, names)),
        };
    }
    format!("sends to {}: {}", names.name(message.to), describe_message(message, names))
}

/// Describes a Raft message in a few words, for violation reports.
pub fn describe_message(message: &Message, names: &NodeNames) -> String {
    let term = message.term;
    match message.body {
        MessageBody::RequestVote { last, last_term } => {
            format!("vote for me in term {term}; my last entry is {last} of term {last_term}")
        }
        MessageBody::Vote { granted: true } => {
            format!("vote for {} in term {term}", names.name(message.to))
        }
        MessageBody::Vote { granted: false } => format!("no vote in term {term}"),
        MessageBody::Append { prev_index: before, entries: 0, commit, .. } => {
            format!("no entries after {before} in term {term}, committed {commit}")
        }
        MessageBody::Append { prev_index: before, entries, commit, .. } => {
            let entry_range = entry_range(before + 1, before.saturating_add(entries));
            format!("{entry_range} in term {term}, committed {commit}")
        }
        MessageBody::Heartbeat { commit } => {
            format!("heartbeat of term {term}, committed {commit}")
        }
        MessageBody::Snapshot { last } => format!("snapshot up to {last} in term {term}"),
        MessageBody::AppendAccepted { match_index: upto } => {
            format!("stored up to {upto} in term {term}")
        }
        MessageBody::AppendRejected => format!("entries rejected in term {term}"),
        MessageBody::HeartbeatResponse => format!("heartbeat answered in term {term}"),
    }
}

/// Formats a range of indices as `entry 4` or `entries 4 to 6`.
pub(crate) fn entry_range(first: u64, last: u64) -> String {
    if last <= first { format!("entry {first}") } else { format!("entries {first} to {last}") }
}

fn counted(count: u64, one: &str, many: &str) -> String {
    match count {
        0 => format!("no {many}"),
        1 => format!("1 {one}"),
        _ => format!("{count} {many}"),
    }
}

/// Formats a name that starts with a digit as `node 3`, and any other name unchanged.
pub(crate) fn node_label(names: &NodeNames, node: NodeId) -> String {
    let name = names.name(node);
    if name.starts_with(|first: char| first.is_ascii_digit()) {
        format!("node {name}")
    } else {
        name.to_string()
    }
}
