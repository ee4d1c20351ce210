//! The events that CCF writes if it is built with `CCF_RAFT_TRACING`.
//!
//! CCF differs from Raft in three ways that matter here. Only a signature commits the entries
//! before it, and a node drops the entries after its last signature when it changes its role. A
//! vote is logged by its receiver alone. And an event is logged before its effect.

use std::collections::BTreeMap;

use serde::Deserialize;
use serde::de::IgnoredAny;

use crate::event::{Body, Event, Line, Message, Role, State, What};
use crate::names::{Names, named};

#[derive(Deserialize)]
struct Raw {
    function: String,
    state: RawState,
    packet: Option<Packet>,
    #[serde(default)]
    from_node_id: String,
    #[serde(default)]
    to_node_id: String,
    #[serde(default)]
    configurations: Vec<Configuration>,
    args: Option<Arguments>,
}

#[derive(Deserialize)]
struct RawState {
    node_id: String,
    leadership_state: String,
    current_view: u64,
    last_idx: u64,
    commit_idx: u64,
    #[serde(default)]
    committable_indices: Vec<u64>,
}

#[derive(Deserialize)]
struct Configuration {
    nodes: BTreeMap<String, IgnoredAny>,
}

#[derive(Deserialize)]
struct Arguments {
    idx: Option<u64>,
}

#[derive(Deserialize)]
#[serde(tag = "msg")]
enum Packet {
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
        election_type: Election,
    },
    #[serde(rename = "raft_request_vote_response")]
    Vote {
        term: u64,
        vote_granted: bool,
        #[serde(default)]
        election_type: Election,
    },
    #[serde(other)]
    Other,
}

/// The kind of an election. No rule is about the others, which only ask whether it could be won.
#[derive(Deserialize, Default)]
enum Election {
    #[default]
    RegularVote,
    #[serde(other)]
    Other,
}

impl Packet {
    /// The term and the content, if the rules are about such messages.
    fn read(self) -> Option<(u64, Body)> {
        Some(match self {
            Self::Append { term, idx, prev_idx: before, prev_term, leader_commit_idx: commit } => {
                let entries = idx.saturating_sub(before);
                (term, Body::Append { before, before_term: prev_term, entries, commit })
            }
            Self::Response { term, last_log_idx: upto, success } => {
                (term, if success == "OK" { Body::Stored { upto } } else { Body::Rejected })
            }
            Self::RequestVote {
                term,
                last_committable_idx: last,
                term_of_last_committable_idx: last_term,
                election_type: Election::RegularVote,
            } => (term, Body::RequestVote { last, last_term }),
            Self::Vote { term, vote_granted: granted, election_type: Election::RegularVote } => {
                (term, Body::Vote { granted })
            }
            _ => return None,
        })
    }
}

/// The event that a line has as the value of `msg`; `None` if it is in the middle of a step.
pub(crate) fn read(text: &[u8], line: Line, names: &mut Names) -> Result<Option<Event>, String> {
    let raw: Raw = serde_json::from_slice(text).map_err(|error| {
        let why = error.to_string();
        format!("this is no event of CCF: {}", why.split(" at line ").next().unwrap_or_default())
    })?;
    let mut name = |text: &str| named(names, text.as_bytes());
    let (node, own) = (name(&raw.state.node_id)?, raw.state);
    let role = match own.leadership_state.as_str() {
        "Leader" => Role::Leader,
        "Candidate" => Role::Candidate,
        _ => Role::Follower,
    };
    let verb = raw.function.split('_').next().unwrap_or_default();
    let what = match (verb, raw.packet.and_then(Packet::read)) {
        ("send", Some((term, body))) => {
            What::Send(Message { from: node, to: name(&raw.to_node_id)?, term, body })
        }
        ("recv", Some((term, body))) => {
            What::Receive(Message { from: name(&raw.from_node_id)?, to: node, term, body })
        }
        ("become", _) => What::Step,
        ("replicate" | "commit" | "bootstrap", _) if role == Role::Leader => What::Step,
        _ => return Ok(None),
    };
    // Each configuration needs a majority. Of more than two, the oldest and the newest are checked.
    let mut voters = [0; 2];
    let ends = [raw.configurations.first(), raw.configurations.iter().skip(1).next_back()];
    for (set, configuration) in voters.iter_mut().zip(ends.into_iter().flatten()) {
        for voter in configuration.nodes.keys() {
            *set |= name(voter)?.alone();
        }
    }
    let state = State {
        term: own.current_view,
        vote: None,
        commit: raw.args.and_then(|args| args.idx).unwrap_or(own.commit_idx),
        last: own.last_idx,
        signed: own.committable_indices.into_iter().chain([own.commit_idx]).max(),
        role,
        voters,
    };
    Ok(Some(Event { line, node, what, state }))
}
