//! A violation: the first event that no run of Raft has.

use crate::event::{Body, Event, Message, Node, Role, What};
use crate::names::Names;

/// A rule or requirement that an event can break, by its name in the catalogue: the rules of the
/// protocol `raft`, and the requirements of a replicated log.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Rule {
    /// Terms only grow, and are stored.
    Term,
    /// An election begins a new term, with a vote for oneself.
    Stand,
    /// One vote in a term, stored before it is given.
    Vote,
    /// No vote for a candidate whose log is less up to date.
    UpToDate,
    /// A leader has the votes of a majority.
    Lead,
    /// A leader only appends to its log, and sends what is in it.
    Append,
    /// A follower removes entries only where they differ from the leader's.
    Store,
    /// A follower refuses entries that do not continue its log.
    Refuse,
    /// A leader commits an entry of its term that a majority has stored.
    Commit,
    /// A follower commits what the leader has committed.
    Heard,
    /// A message was sent before it is received.
    Sent,
    /// One leader in a term.
    ElectionSafety,
    /// A leader has all that was committed before.
    LeaderCompleteness,
    /// The commit index grows, and is in the log.
    MonotoneCommit,
    /// Acknowledged votes and entries stay.
    Durability,
    /// Nodes commit the same entries.
    LogAgreement,
}

impl Rule {
    /// All of them.
    pub const ALL: [Self; 16] = [
        Self::Term,
        Self::Stand,
        Self::Vote,
        Self::UpToDate,
        Self::Lead,
        Self::Append,
        Self::Store,
        Self::Refuse,
        Self::Commit,
        Self::Heard,
        Self::Sent,
        Self::ElectionSafety,
        Self::LeaderCompleteness,
        Self::MonotoneCommit,
        Self::Durability,
        Self::LogAgreement,
    ];

    /// The name in the catalogue, which has the sentence. `no-creation` is the property of links
    /// that all protocols rely on.
    pub fn name(self) -> &'static str {
        match self {
            Self::Term => "5.1 term",
            Self::Stand => "5.2 stand",
            Self::Vote => "5.2 vote",
            Self::UpToDate => "5.4.1 log",
            Self::Lead => "5.2 lead",
            Self::Append => "5.3 append",
            Self::Store => "5.3 store",
            Self::Refuse => "5.3 refuse",
            Self::Commit => "5.4.2 commit",
            Self::Heard => "5.3 heard",
            Self::Sent => "no-creation",
            Self::ElectionSafety => "election-safety",
            Self::LeaderCompleteness => "leader-completeness",
            Self::MonotoneCommit => "monotone-commit",
            Self::Durability => "durability",
            Self::LogAgreement => "log-agreement",
        }
    }
}

/// An event that no run of Raft has.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Violation {
    /// The rule that it breaks.
    pub rule: Rule,
    /// The event.
    pub event: Event,
    /// The violation in one sentence.
    pub says: String,
    /// The events that led to it, in the order in which they were read.
    pub causes: Vec<Event>,
}

/// Nothing, or a violation.
pub(crate) type Checked = Result<(), Box<Violation>>;

/// A violation with those of its causes that are known.
pub(crate) fn broken(
    rule: Rule,
    event: &Event,
    says: String,
    causes: impl IntoIterator<Item = Option<Event>>,
) -> Checked {
    let mut causes: Vec<Event> = causes.into_iter().flatten().collect();
    causes.retain(|cause| cause.line != event.line);
    causes.sort_by_key(|cause| cause.line);
    causes.dedup_by_key(|cause| cause.line);
    Err(Box::new(Violation { rule, event: *event, says, causes }))
}

/// The event, in a few words that follow the name of the node.
pub fn describe(event: &Event, names: &Names) -> String {
    let state = &event.state;
    match event.what {
        What::Start => format!(
            "starts in term {}, with {}",
            state.term,
            counted(state.last, "entry", "entries")
        ),
        What::Send(message) => sent(&message, names),
        What::Receive(message) if message.from == message.to => match message.body {
            Body::Stored { upto } => format!("has stored its log up to {upto}"),
            _ => format!("has stored its {}", said(&message, names)),
        },
        What::Receive(message) => {
            format!("receives from {}: {}", names.name(message.from), said(&message, names))
        }
        What::Step => {
            let part = match state.role {
                Role::Leader => "leads",
                Role::Candidate => "is a candidate",
                Role::Follower => "follows",
            };
            format!(
                "{part} in term {}, has {}, has committed {}",
                state.term,
                counted(state.last, "entry", "entries"),
                state.commit
            )
        }
    }
}

fn sent(message: &Message, names: &Names) -> String {
    if message.from == message.to {
        return match message.body {
            Body::Stored { upto } => format!("stores its log up to {upto}"),
            _ => format!("stores its {}", said(message, names)),
        };
    }
    format!("sends to {}: {}", names.name(message.to), said(message, names))
}

/// The content of a message, in a few words.
pub fn said(message: &Message, names: &Names) -> String {
    let term = message.term;
    match message.body {
        Body::RequestVote { last, last_term } => {
            format!("vote for me in term {term}; my last entry is {last} of term {last_term}")
        }
        Body::Vote { granted: true } => {
            format!("vote for {} in term {term}", names.name(message.to))
        }
        Body::Vote { granted: false } => format!("no vote in term {term}"),
        Body::Append { before, entries: 0, commit, .. } => {
            format!("no entries after {before} in term {term}, committed {commit}")
        }
        Body::Append { before, entries, commit, .. } => {
            let range = range(before + 1, before.saturating_add(entries));
            format!("{range} in term {term}, committed {commit}")
        }
        Body::Heartbeat { commit } => format!("heartbeat of term {term}, committed {commit}"),
        Body::Snapshot { last } => format!("snapshot up to {last} in term {term}"),
        Body::Stored { upto } => format!("stored up to {upto} in term {term}"),
        Body::Rejected => format!("entries rejected in term {term}"),
        Body::Alive => format!("heartbeat answered in term {term}"),
    }
}

/// `entry 4` or `entries 4 to 6`.
pub(crate) fn range(first: u64, last: u64) -> String {
    if last <= first { format!("entry {first}") } else { format!("entries {first} to {last}") }
}

fn counted(count: u64, one: &str, many: &str) -> String {
    match count {
        0 => format!("no {many}"),
        1 => format!("1 {one}"),
        _ => format!("{count} {many}"),
    }
}

/// `node 3`; a name that is not a number stands as it is.
pub(crate) fn called(names: &Names, node: Node) -> String {
    let name = names.name(node);
    if name.starts_with(|first: char| first.is_ascii_digit()) {
        format!("node {name}")
    } else {
        name.to_string()
    }
}
