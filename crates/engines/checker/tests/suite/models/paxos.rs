//! Single-decree Paxos (Lamport 2001, section 2) with three acceptors. Each proposer uses one
//! ballot, given by its own number. Proposers come first in the group.

use std::collections::BTreeMap;

use quorate_checker::network::{InitialConfig, NetworkQuestion, SearchScope};
use quorate_kernel::{
    Context, Data, Domain, Group, Links, Process, ProcessSet, Protocol, Value, rules,
};
use quorate_problems::Consensus;

rules! {
    PREPARE = "1a": "a proposer asks the acceptors to promise";
    PROMISE = "1b": "an acceptor promises, and says what it accepted last";
    PROPOSE = "2a": "with a majority of promises, the last value accepted is proposed";
    ACCEPT = "2b": "an acceptor that has promised nothing higher accepts";
    DECIDE = "decide": "what a majority accepted is decided";
}

const ACCEPTORS: u16 = 3;
const MAJORITY: usize = 2;

/// A ballot: its proposer's number, from 1.
type Ballot = u16;
/// The ballot and value that an acceptor last accepted, if any.
type AcceptedProposal = Option<(Ballot, Value)>;

#[derive(Clone, Data)]
pub(crate) enum PaxosMessage {
    Prepare(Ballot),
    Promise(AcceptedProposal),
    Propose(Ballot, Value),
    Accepted,
}

#[derive(Clone, Default, Data)]
pub(crate) struct Paxos {
    // Proposer state.
    promises: BTreeMap<Process, AcceptedProposal>,
    proposed: Option<Value>,
    accepted_by: ProcessSet,
    // Acceptor state.
    promised: Ballot,
    vote: AcceptedProposal,
}

impl Protocol for Paxos {
    type Problem = Consensus;
    /// The number of proposers.
    type Config = u16;
    type Message = PaxosMessage;
    type Timer = ();
    type Stable = ();

    fn domain(proposers: &u16) -> Domain {
        Domain { size: *proposers }
    }

    fn start(cx: &mut Context<'_, Self>) -> Self {
        if cx.me.0 < *cx.config {
            cx.set_timer((), 1);
        }
        Self::default()
    }

    fn on_input(&mut self, _: Value, _: &mut Context<'_, Self>) {}

    fn on_timer(&mut self, (): (), cx: &mut Context<'_, Self>) {
        cx.cite(PREPARE);
        send_to_acceptors(&PaxosMessage::Prepare(cx.me.0 + 1), cx);
    }

    fn on_message(&mut self, from: Process, message: PaxosMessage, cx: &mut Context<'_, Self>) {
        match message {
            PaxosMessage::Prepare(ballot) if ballot > self.promised => {
                cx.cite(PROMISE);
                self.promised = ballot;
                cx.send(from, PaxosMessage::Promise(self.vote));
            }
            PaxosMessage::Promise(vote) if self.proposed.is_none() => {
                self.promises.insert(from, vote);
                if self.promises.len() == MAJORITY {
                    self.propose(cx);
                }
            }
            PaxosMessage::Propose(ballot, value) if ballot >= self.promised => {
                cx.cite(ACCEPT);
                self.promised = ballot;
                self.vote = Some((ballot, value));
                cx.send(from, PaxosMessage::Accepted);
            }
            PaxosMessage::Accepted if self.accepted_by.len() < MAJORITY => {
                self.accepted_by.insert(from);
                if let Some(value) = self.proposed
                    && self.accepted_by.len() == MAJORITY
                {
                    cx.cite(DECIDE);
                    cx.output(value);
                }
            }
            _ => {}
        }
    }
}

impl Paxos {
    fn propose(&mut self, cx: &mut Context<'_, Self>) {
        cx.cite(PROPOSE);
        let last = self.promises.values().max().copied().flatten();
        let value = last.map_or(Value(cx.me.0), |(_, value)| value);
        self.proposed = Some(value);
        send_to_acceptors(&PaxosMessage::Propose(cx.me.0 + 1, value), cx);
    }
}

fn send_to_acceptors(message: &PaxosMessage, cx: &mut Context<'_, Paxos>) {
    let proposers = *cx.config;
    for acceptor in 0..ACCEPTORS {
        cx.send(Process(proposers + acceptor), message.clone());
    }
}

/// Returns the model-checking problem for single-decree Paxos with the given number of proposers.
pub(crate) fn question(proposers: &u16) -> NetworkQuestion<'_, Paxos> {
    let group = Group { n: proposers + ACCEPTORS, f: 0 };
    NetworkQuestion {
        group,
        config: proposers,
        scope: SearchScope { timeouts_max: None, ..SearchScope::of(Links::Lossy) },
        initial_configs: vec![InitialConfig {
            traitors: ProcessSet::new(),
            crash_stop: ProcessSet::new(),
            origin: None,
            requests: vec![(0, Vec::new()); group.size()],
        }],
        requirements: super::named(&["agreement", "irrevocability"]),
        budget: Default::default(),
        wide_fingerprints: false,
    }
}
