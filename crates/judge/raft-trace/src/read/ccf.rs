//! Parses the events that Microsoft's CCF logs when built with `CCF_RAFT_TRACING`.
//!
//! CCF differs from Raft in three relevant ways. Entries are committed only by a later signature
//! entry, and a node drops those after its last signature when its role changes. A vote is logged
//! only by its receiver. And an event is logged before it takes effect.

use std::collections::BTreeMap;

use serde::Deserialize;
use serde::de::IgnoredAny;

use crate::event::{
    Message, MessageBody, RaftEvent, RaftEventKind, RaftState, Role, TraceLocation,
};
use crate::node_names::{NodeNames, intern_node};

#[derive(Deserialize)]
struct CcfTraceEvent {
    function: String,
    state: CcfNodeState,
    packet: Option<CcfRaftMessage>,
    #[serde(default)]
    from_node_id: String,
    #[serde(default)]
    to_node_id: String,
    #[serde(default)]
    configurations: Vec<CcfMembershipConfiguration>,
    args: Option<CcfEventArguments>,
}

#[derive(Deserialize)]
struct CcfNodeState {
    node_id: String,
    leadership_state: String,
    current_view: u64,
    last_idx: u64,
    commit_idx: u64,
    #[serde(default)]
    committable_indices: Vec<u64>,
}

#[derive(Deserialize)]
struct CcfMembershipConfiguration {
    nodes: BTreeMap<String, IgnoredAny>,
}

#[derive(Deserialize)]
struct CcfEventArguments {
    idx: Option<u64>,
}

#[derive(Deserialize)]
#[serde(tag = "msg")]
enum CcfRaftMessage {
    #[serde(rename = "raft_append_entries")]
    Append { term: u64, idx: u64, prev_idx: u64, prev_term: u64, leader_commit_idx: u64 },
    #[serde(rename = "raft_append_entries_response")]
    Response { term: u64, last_log_idx: u64, success: String },
    #[serde(rename = "raft_request_vote")]
    RequestVote {
        term: u64,
        last_committable_idx: u64,
        term_of_last_committable_idx: u64,
        #[serde(default)]
        election_type: CcfElectionType,
    },
    #[serde(rename = "raft_request_vote_response")]
    Vote {
        term: u64,
        vote_granted: bool,
        #[serde(default)]
        election_type: CcfElectionType,
    },
    #[serde(other)]
    Other,
}

/// The type of an election in a CCF trace. The checker considers only regular votes, and ignores
/// others such as PreVote.
#[derive(Deserialize, Default)]
enum CcfElectionType {
    #[default]
    RegularVote,
    #[serde(other)]
    Other,
}

impl CcfRaftMessage {
    /// Returns the term and body of a Raft message from a CCF trace, or `None` if the checker
    /// ignores such messages.
    fn read(self) -> Option<(u64, MessageBody)> {
        Some(match self {
            Self::Append { term, idx, prev_idx: before, prev_term, leader_commit_idx: commit } => {
                let entries = idx.saturating_sub(before);
                (term, MessageBody::Append { prev_index: before, prev_term, entries, commit })
            }
            Self::Response { term, last_log_idx: upto, success } => (
                term,
                if success == "OK" {
                    MessageBody::AppendAccepted { match_index: upto }
                } else {
                    MessageBody::AppendRejected
                },
            ),
            Self::RequestVote {
                term,
                last_committable_idx: last,
                term_of_last_committable_idx: last_term,
                election_type: CcfElectionType::RegularVote,
            } => (term, MessageBody::RequestVote { last, last_term }),
            Self::Vote {
                term,
                vote_granted: granted,
                election_type: CcfElectionType::RegularVote,
            } => (term, MessageBody::Vote { granted }),
            _ => return None,
        })
    }
}

/// Parses the `msg` field of a line of a CCF trace into a Raft event. Returns `None` for an event
/// that the checker ignores, such as one in the middle of a step.
pub(crate) fn read(
    text: &[u8],
    line: TraceLocation,
    names: &mut NodeNames,
) -> Result<Option<RaftEvent>, String> {
    let raw: CcfTraceEvent = serde_json::from_slice(text).map_err(|error| {
        let why = error.to_string();
        format!("this is no event of CCF: {}", why.split(" at line ").next().unwrap_or_default())
    })?;
    let mut name = |text: &str| intern_node(names, text.as_bytes());
    let (node, own) = (name(&raw.state.node_id)?, raw.state);
    let role = match own.leadership_state.as_str() {
        "Leader" => Role::Leader,
        "Candidate" => Role::Candidate,
        _ => Role::Follower,
    };
    let verb = raw.function.split('_').next().unwrap_or_default();
    let what = match (verb, raw.packet.and_then(CcfRaftMessage::read)) {
        ("send", Some((term, body))) => {
            RaftEventKind::Send(Message { from: node, to: name(&raw.to_node_id)?, term, body })
        }
        ("recv", Some((term, body))) => {
            RaftEventKind::Receive(Message { from: name(&raw.from_node_id)?, to: node, term, body })
        }
        ("become", _) => RaftEventKind::Step,
        ("replicate" | "commit" | "bootstrap", _) if role == Role::Leader => RaftEventKind::Step,
        _ => return Ok(None),
    };
    // Each configuration needs a majority. Of more than two, the oldest and the newest are checked.
    let mut voters = [0; 2];
    let ends = [raw.configurations.first(), raw.configurations.iter().skip(1).next_back()];
    for (set, configuration) in voters.iter_mut().zip(ends.into_iter().flatten()) {
        for voter in configuration.nodes.keys() {
            *set |= name(voter)?.singleton();
        }
    }
    let state = RaftState {
        term: own.current_view,
        vote: None,
        commit: raw.args.and_then(|args| args.idx).unwrap_or(own.commit_idx),
        last: own.last_idx,
        signed: own.committable_indices.into_iter().chain([own.commit_idx]).max(),
        role,
        voters,
    };
    Ok(Some(RaftEvent { line, node, kind: what, state }))
}
