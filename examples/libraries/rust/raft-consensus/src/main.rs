//! An adapter for `raft-consensus`, with its own log in memory, which survives no restart.
//!
//! The library names no model of links, so messages stay in order and are never repeated. Its
//! `Debug` text has hash maps, so there is no `state`.

use std::collections::BTreeMap;
use std::sync::mpsc::Receiver;

use quorate_node::{Node, Out, say};
use raft_consensus::message::{ClientRequest, ClientResponse, ConsensusTimeout, PeerMessage};
use raft_consensus::{ClientId, Consensus, ConsensusHandler, ServerId};
use raft_consensus::{persistent_log::MemLog, state_machine::ChannelStateMachine};

#[derive(Debug, Default)]
struct Handler {
    messages: Vec<(ServerId, PeerMessage)>,
    timers: BTreeMap<String, ConsensusTimeout>,
    /// The last term in which the member was a candidate. The library has no getter for its term.
    term: u64,
}

impl ConsensusHandler for Handler {
    fn send_peer_message(&mut self, to: ServerId, message: PeerMessage) {
        if let PeerMessage::RequestVoteRequest(request) = &message {
            self.term = request.term.0;
        }
        self.messages.push((to, message));
    }

    fn send_client_response(&mut self, _: ClientId, _: ClientResponse) {}

    fn set_timeout(&mut self, timeout: ConsensusTimeout) {
        let name = match timeout {
            ConsensusTimeout::Election => "election".into(),
            ConsensusTimeout::Heartbeat(peer) => format!("heartbeat-p{peer}"),
        };
        self.timers.insert(name, timeout);
    }

    fn clear_timeout(&mut self, timeout: ConsensusTimeout) {
        self.timers.retain(|_, it| *it != timeout);
    }
}

struct Member {
    node: Consensus<MemLog, ChannelStateMachine>,
    handler: Handler,
    commands: Receiver<Vec<u8>>,
    applied: u64,
}

impl Node for Member {
    type Message = PeerMessage;
    type Disk = ();

    const NAME: &str = "raft-consensus 0.4.0";
    const LINKS: &str = "tcp";
    const RESTARTS: bool = false;
    const CALLS: &[&str] = &["put"];

    fn boot(me: u64, n: u64, _: Option<()>) -> Self {
        let peers = (0..n).filter(|&it| it != me).map(ServerId).collect();
        let (machine, commands) = ChannelStateMachine::new();
        let mut node = Consensus::new(ServerId(me), peers, MemLog::new(), machine).unwrap();
        let mut handler = Handler::default();
        node.init(&mut handler);
        Self { node, handler, commands, applied: 0 }
    }

    fn receive(&mut self, from: u64, message: PeerMessage, _: &mut Out<Self>) {
        let _ = self.node.apply_peer_message(&mut self.handler, ServerId(from), message);
    }

    fn timer(&mut self, name: &str, _: &mut Out<Self>) {
        let timeout = self.handler.timers.remove(name).unwrap();
        let _ = self.node.apply_timeout(&mut self.handler, timeout);
    }

    fn call(&mut self, _: &str, id: u64, _: &mut Out<Self>) {
        let put = ClientRequest::Proposal(id.to_string().into());
        let _ =
            self.node.apply_client_message(&mut self.handler, ClientId(Default::default()), put);
    }

    fn flush(&mut self, out: &mut Out<Self>) {
        self.handler.messages.drain(..).for_each(|(to, message)| out.send(to.0, message));
        for command in self.commands.try_iter() {
            self.applied += 1;
            say!(out, "agree log/{} put {}", self.applied, command.escape_ascii());
        }
    }

    fn describe(&self, out: &mut Out<Self>) {
        for name in self.handler.timers.keys() {
            say!(out, "timer {name} {}", if name == "election" { 100 } else { 50 });
        }
        say!(out, "round {}", self.handler.term);
    }
}

fn main() -> std::io::Result<()> {
    quorate_node::serve::<Member>()
}
