//! A write-once register implemented by Paxos (Lamport 2001, section 2). The server that receives a
//! write leads its own ballot. A server answers reads only once a value is decided.

use std::collections::BTreeMap;

use quorate_kernel::{Data, Process, ProcessSet};

use super::register::{RegisterMessage, RegisterServer, ServerContext, majority, others};

/// A ballot: a round number and its leader.
type Ballot = (u32, Process);
/// A Paxos proposal for the register: the id of the client that wants to write, which is also the
/// value written.
type Proposal = Process;

#[derive(Clone, Data)]
pub(crate) enum PaxosMessage {
    Prepare(Ballot),
    Prepared(Ballot, Option<(Ballot, Proposal)>),
    Accept(Ballot, Proposal),
    Accepted(Ballot),
    Decided(Ballot, Proposal),
}

#[derive(Clone, Default, Data)]
pub(crate) struct Paxos {
    ballot: Ballot,
    // Leader state.
    proposal: Option<Proposal>,
    prepared: BTreeMap<Process, Option<(Ballot, Proposal)>>,
    accepted_by: ProcessSet,
    // Acceptor state.
    accepted: Option<(Ballot, Proposal)>,
    decided: bool,
}

impl RegisterServer for Paxos {
    type PeerMessage = PaxosMessage;

    fn start(_: Process) -> Self {
        Self::default()
    }

    fn handle(
        &mut self,
        from: Process,
        message: RegisterMessage<PaxosMessage>,
        cx: &mut ServerContext<'_, Self>,
    ) {
        match message {
            RegisterMessage::Read if self.decided => {
                cx.send(from, RegisterMessage::ReadOk(self.accepted.map(|(_, writer)| writer)));
            }
            _ if self.decided => {}
            RegisterMessage::Write if self.proposal.is_none() => self.lead(from, cx),
            RegisterMessage::Internal(message) => self.on_peer_message(from, message, cx),
            _ => {}
        }
    }
}

impl Paxos {
    /// Starts phase 1a, and records the leader's own phase 1b promise.
    fn lead(&mut self, client: Process, cx: &mut ServerContext<'_, Self>) {
        self.proposal = Some(client);
        self.ballot = (self.ballot.0 + 1, cx.me);
        self.prepared = BTreeMap::from([(cx.me, self.accepted)]);
        self.accepted_by = ProcessSet::new();
        broadcast(&PaxosMessage::Prepare(self.ballot), cx);
    }

    fn on_peer_message(
        &mut self,
        from: Process,
        message: PaxosMessage,
        cx: &mut ServerContext<'_, Self>,
    ) {
        match message {
            PaxosMessage::Prepare(ballot) if ballot > self.ballot => {
                self.ballot = ballot;
                let message = PaxosMessage::Prepared(ballot, self.accepted);
                cx.send(from, RegisterMessage::Internal(message));
            }
            PaxosMessage::Prepared(ballot, accepted) if ballot == self.ballot => {
                self.prepared.insert(from, accepted);
                if self.prepared.len() == majority(cx) {
                    self.propose(cx);
                }
            }
            PaxosMessage::Accept(ballot, proposal) if ballot >= self.ballot => {
                self.ballot = ballot;
                self.accepted = Some((ballot, proposal));
                cx.send(from, RegisterMessage::Internal(PaxosMessage::Accepted(ballot)));
            }
            PaxosMessage::Accepted(ballot) if ballot == self.ballot => {
                self.accepted_by.insert(from);
                if let Some(writer) = self.proposal
                    && self.accepted_by.len() == majority(cx)
                {
                    self.decided = true;
                    broadcast(&PaxosMessage::Decided(ballot, writer), cx);
                    cx.send(writer, RegisterMessage::WriteOk);
                }
            }
            PaxosMessage::Decided(ballot, proposal) => {
                self.ballot = ballot;
                self.accepted = Some((ballot, proposal));
                self.decided = true;
            }
            _ => {}
        }
    }

    /// Starts phase 2a with the most recently accepted value, and records the leader's own phase 2b
    /// vote.
    fn propose(&mut self, cx: &mut ServerContext<'_, Self>) {
        let last = self.prepared.values().max().copied().flatten();
        let Some(proposal) = last.map(|(_, proposal)| proposal).or(self.proposal) else { return };
        self.proposal = Some(proposal);
        self.accepted = Some((self.ballot, proposal));
        self.accepted_by.insert(cx.me);
        broadcast(&PaxosMessage::Accept(self.ballot, proposal), cx);
    }
}

fn broadcast(message: &PaxosMessage, cx: &mut ServerContext<'_, Paxos>) {
    for other in others(cx) {
        cx.send(other, RegisterMessage::Internal(message.clone()));
    }
}
